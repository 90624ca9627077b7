import type { StreamPositionLink } from '../../core/model/copies/copy';
import { hasLostMostKeys, hasReachedPosition, provablyHasAllWrites } from '../../core/model/copies/proofs';
import {
  type DataComparisonResult,
  isRunningMaster,
  mayHaveData,
  type ShardMember,
  type ShardQuestion,
  type ShardState,
  shardQuestionKey,
} from './shard';

/** A replica reports the end of its link in whole seconds, and the engine notices an exit a moment late. */
const SAME_MOMENT_TOLERANCE_MS = 3000;

/**
 * The one judge of which copies of a shard have the writes of which others. It applies the proofs of copies/proofs.ts, the
 * cheapest first. Hints only ever choose which copy goes on, or ask for a backup.
 */
export class DataCopyComparer {
  /** The first fact that was needed but has not been read. The answers after it are worthless. */
  question: ShardQuestion | undefined;
  readonly #positionLinks: readonly StreamPositionLink[];

  constructor(private readonly shard: Pick<ShardState, 'members' | 'answers'>) {
    this.#positionLinks = shard.members.flatMap(({ copy }) => copy.links);
  }

  /** Whether it is proven that `a` has every write of `b`. Only then may `b` be dropped without a backup. */
  hasAllWritesOf(a: ShardMember, b: ShardMember): boolean {
    return this.hasAllWritesByHistory(a, b) || this.#compareForEquality(a, b) === true;
  }

  /** Like {@link hasAllWritesOf}, but without reading any keys. */
  hasAllWritesByHistory(a: ShardMember, b: ShardMember): boolean {
    if (a === b || provablyHasAllWrites(a.copy, b.copy, this.#positionLinks)) return true;
    if (a.state === 'silent' || b.state === 'silent') return false;
    // Say `a` and `b` are two failovers apart.
    // The log of the node that was master in between may link their replication ids.
    const unreadMember = [b, a, ...this.shard.members].find(
      ({ state, copy }) => state !== 'silent' && !copy.hints,
    );
    if (unreadMember) this.question ??= { about: 'details', node: unreadMember.id };
    return false;
  }

  /**
   * Whether `a` has all that a master had when we were told to kill it. The writes of its very last moment may be missing,
   * which is what a kill is meant to show.
   */
  hasWritesUpToKill(a: ShardMember, { killedAt }: ShardMember): boolean {
    return killedAt !== undefined && hasReachedPosition(a.copy, killedAt, this.#positionLinks);
  }

  /** Whether the copy of `b` needs a backup before it goes in favor of `a`, whatever is proven. */
  needsBackupDespiteProof(a: ShardMember, b: ShardMember): boolean {
    const isFormerMaster = isRunningMaster(b) || b.masterUntil !== undefined;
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
    return !mayHaveData(b) || this.#lookUpComparison('keys', a, b) === true;
  }

  #keyCountOf({ id, state, copy }: ShardMember): number {
    if (copy.keys === undefined && state === 'stopped')
      this.question ??= { about: copy.hints ? 'count' : 'details', node: id };
    return copy.keys ?? Number.NaN;
  }

  #seemsNewer(a: ShardMember, b: ShardMember): boolean {
    if (a.state === 'silent' || b.state === 'silent' || !mayHaveData(a)) return false;
    // Say a master was killed between two snapshots. Any complete copy is the better guess, unless it is even older.
    if (b.copy.kind === 'stale' && a.copy.kind !== 'stale') return !wasDataChangedLater(b, a);
    const wasMasterLater = isRunningMaster(a) || (a.masterUntil ?? 0) > (b.masterUntil ?? 0);
    // Commands say more than file times: `redis-check-aof --fix` leaves a shorter file with a later time.
    if (wasMasterLater)
      return (
        wasDataChangedLater(a, b) &&
        (isChangeTimeFromWrite(a) || this.hasAllKeysOf(a, b)) &&
        !this.#continuesPastMasterAof(b, a)
      );
    if (b.masterUntil === undefined || b.copy.kind === 'stale')
      return wasDataChangedLater(a, b) && isChangeTimeFromWrite(a);
    // `b` was the last master, so its file normally wins.
    return this.#continuesPastMasterAof(a, b);
  }

  /** A hint: whether a replica's data goes on where the append-only file of its killed master ends. */
  #continuesPastMasterAof(replica: ShardMember, master: ShardMember): boolean {
    if (!wasLinkedAtKill(replica, master)) return false;
    if (!replica.copy.hints?.isAppendOnly) return this.hasAllKeysOf(replica, master);
    return (
      this.#lookUpComparison('commands', replica, master) === true &&
      !this.#lookUpComparison('commands', master, replica)
    );
  }

  #compareForEquality(a: ShardMember, b: ShardMember): DataComparisonResult {
    if (!mayHaveData(a) && !mayHaveData(b)) return true;
    return a.id < b.id ? this.#lookUpComparison('equal', a, b) : this.#lookUpComparison('equal', b, a);
  }

  #lookUpComparison(
    aspect: 'equal' | 'commands' | 'keys',
    a: ShardMember,
    b: ShardMember,
  ): DataComparisonResult {
    if (a.state === 'silent' || b.state === 'silent') return false;
    if ([a, b].some(({ copy }) => copy.content === 'data') && ![a, b].every(mayHaveData)) return false;
    const question = { about: aspect, node: a.id, of: b.id };
    const answer = this.shard.answers.get(shardQuestionKey(question));
    if (answer === undefined) this.question ??= question;
    return answer ?? false;
  }
}

/** A replica that was connected when its master was killed may have writes that never reached the master's file. */
function wasLinkedAtKill(replica: ShardMember, { masterUntil, copy }: ShardMember): boolean {
  if (masterUntil === undefined || copy.kind === 'whole' || copy.kind === 'stale') return false;
  return (
    replica.copy.kind !== 'stale' &&
    (replica.copy.hints?.linkedUntil ?? 0) > masterUntil - SAME_MOMENT_TOLERANCE_MS
  );
}

const isChangeTimeFromWrite = ({ copy }: ShardMember): boolean => copy.hints?.isTimeOfWrite === true;

export const wasDataChangedLater = (a: ShardMember, b: ShardMember): boolean =>
  (a.copy.hints?.changedAt ?? 0) > (b.copy.hints?.changedAt ?? Number.POSITIVE_INFINITY);
