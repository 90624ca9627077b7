import type { StreamPositionLink } from '../../core/model/copies/copy';
import { hasLostMostKeys, hasReachedPosition, provablyHasAllWrites } from '../../core/model/copies/proofs';
import {
  type DataComparisonResult,
  isRunningMaster,
  mayHaveData,
  type ShardFactRequest,
  type ShardMember,
  type ShardState,
  shardFactRequestKey,
} from './shard';

/** A replica reports the end of its link in whole seconds, and the engine notices an exit a moment late. */
const SAME_MOMENT_TOLERANCE_MS = 3000;

/**
 * The one judge of which copies of a shard have the writes of which others. It applies the proofs of copies/proofs.ts, the
 * cheapest first. Hints only ever choose which copy goes on, or ask for a backup.
 */
export class DataCopyComparer {
  /** The first fact that was needed but has not been read. The answers after it are worthless. */
  pendingFactRequest: ShardFactRequest | undefined;
  readonly #positionLinks: readonly StreamPositionLink[];

  constructor(private readonly shard: Pick<ShardState, 'members' | 'comparisonResults'>) {
    this.#positionLinks = shard.members.flatMap(({ dataCopy: copy }) => copy.positionLinks);
  }

  /** Whether it is proven that `a` has every write of `b`. Only then may `b` be dropped without a backup. */
  hasAllWritesOf(a: ShardMember, b: ShardMember): boolean {
    return this.hasAllWritesByHistory(a, b) || this.#compareForEquality(a, b) === true;
  }

  /** Like {@link hasAllWritesOf}, but without reading any keys. */
  hasAllWritesByHistory(a: ShardMember, b: ShardMember): boolean {
    if (a === b || provablyHasAllWrites(a.dataCopy, b.dataCopy, this.#positionLinks)) return true;
    if (a.state === 'silent' || b.state === 'silent') return false;
    // Say `a` and `b` are two failovers apart.
    // The log of the node that was master in between may link their replication ids.
    const unreadMember = [b, a, ...this.shard.members].find(
      ({ state, dataCopy: copy }) => state !== 'silent' && !copy.recencyHints,
    );
    if (unreadMember) this.pendingFactRequest ??= { aspect: 'replicationHistory', node: unreadMember.id };
    return false;
  }

  /**
   * Whether `a` has all that a master had when we were told to kill it. The writes of its very last moment may be missing,
   * which is what a kill is meant to show.
   */
  hasWritesUpToKill(a: ShardMember, { positionAtKill: killedAt }: ShardMember): boolean {
    return killedAt !== undefined && hasReachedPosition(a.dataCopy, killedAt, this.#positionLinks);
  }

  /** Whether the copy of `b` needs a backup before it goes in favor of `a`, whatever is proven. */
  needsBackupDespiteProof(a: ShardMember, b: ShardMember): boolean {
    const isFormerMaster = isRunningMaster(b) || b.exitedAsMasterAt !== undefined;
    return (
      isFormerMaster && this.#keyCountOf(b) > 0 && hasLostMostKeys(this.#keyCountOf(a), this.#keyCountOf(b))
    );
  }

  /**
   * Whether `a` rather than `b` should be kept, by proof or else by hints. It does not follow that `a` has every write
   * of `b`.
   */
  isPreferredOver(a: ShardMember, b: ShardMember): boolean {
    if (this.hasAllWritesByHistory(b, a)) return false;
    // Hints that contradict each other choose no copy.
    const isLater = this.hasAllWritesByHistory(a, b) || (this.#seemsNewer(a, b) && !this.#seemsNewer(b, a));
    return isLater && this.#compareForEquality(a, b) === false;
  }

  /** A hint: whether `a` has every key of `b`. Its further keys were either written there, or deleted in `b`. */
  hasAllKeysOf(a: ShardMember, b: ShardMember): boolean {
    return !mayHaveData(b) || this.#lookUpComparison('containsAllKeys', a, b) === true;
  }

  #keyCountOf({ id, state, dataCopy: copy }: ShardMember): number {
    if (copy.keyCount === undefined && state === 'stopped')
      this.pendingFactRequest ??= { aspect: copy.recencyHints ? 'keyCount' : 'replicationHistory', node: id };
    return copy.keyCount ?? Number.NaN;
  }

  #seemsNewer(a: ShardMember, b: ShardMember): boolean {
    if (a.state === 'silent' || b.state === 'silent' || !mayHaveData(a)) return false;
    // Say a master was killed between two snapshots. Any complete copy is the better guess, unless it is even older.
    if (b.dataCopy.kind === 'stale' && a.dataCopy.kind !== 'stale') return !wasDataChangedLater(b, a);
    const wasMasterLater = isRunningMaster(a) || (a.exitedAsMasterAt ?? 0) > (b.exitedAsMasterAt ?? 0);
    // Commands say more than file times: `redis-check-aof --fix` leaves a shorter file with a later time.
    if (wasMasterLater)
      return (
        wasDataChangedLater(a, b) &&
        (isChangeTimeFromWrite(a) || this.hasAllKeysOf(a, b)) &&
        !this.#continuesPastMasterAof(b, a)
      );
    if (b.exitedAsMasterAt === undefined || b.dataCopy.kind === 'stale')
      return wasDataChangedLater(a, b) && isChangeTimeFromWrite(a);
    // `b` was the last master, so its file normally wins.
    return this.#continuesPastMasterAof(a, b);
  }

  /** A hint: whether a replica's data goes on where the append-only file of its killed master ends. */
  #continuesPastMasterAof(replica: ShardMember, master: ShardMember): boolean {
    if (!wasLinkedAtKill(replica, master)) return false;
    if (!replica.dataCopy.recencyHints?.isAppendOnly) return this.hasAllKeysOf(replica, master);
    return (
      this.#lookUpComparison('containsAofTail', replica, master) === true &&
      !this.#lookUpComparison('containsAofTail', master, replica)
    );
  }

  #compareForEquality(a: ShardMember, b: ShardMember): DataComparisonResult {
    if (!mayHaveData(a) && !mayHaveData(b)) return true;
    return a.id < b.id ? this.#lookUpComparison('equal', a, b) : this.#lookUpComparison('equal', b, a);
  }

  #lookUpComparison(
    aspect: 'equal' | 'containsAofTail' | 'containsAllKeys',
    a: ShardMember,
    b: ShardMember,
  ): DataComparisonResult {
    if (a.state === 'silent' || b.state === 'silent') return false;
    if ([a, b].some(({ dataCopy: copy }) => copy.content === 'data') && ![a, b].every(mayHaveData))
      return false;
    const question = { aspect, node: a.id, otherNode: b.id };
    const comparisonResult = this.shard.comparisonResults.get(shardFactRequestKey(question));
    if (comparisonResult === undefined) this.pendingFactRequest ??= question;
    return comparisonResult ?? false;
  }
}

/** A replica that was connected when its master was killed may have writes that never reached the master's file. */
function wasLinkedAtKill(
  replica: ShardMember,
  { exitedAsMasterAt: masterUntil, dataCopy: copy }: ShardMember,
): boolean {
  if (masterUntil === undefined || copy.kind === 'whole' || copy.kind === 'stale') return false;
  return (
    replica.dataCopy.kind !== 'stale' &&
    (replica.dataCopy.recencyHints?.lastMasterContactAt ?? 0) > masterUntil - SAME_MOMENT_TOLERANCE_MS
  );
}

const isChangeTimeFromWrite = ({ dataCopy: copy }: ShardMember): boolean =>
  copy.recencyHints?.isTimeOfWrite === true;

export const wasDataChangedLater = (a: ShardMember, b: ShardMember): boolean =>
  (a.dataCopy.recencyHints?.changedAt ?? 0) >
  (b.dataCopy.recencyHints?.changedAt ?? Number.POSITIVE_INFINITY);
