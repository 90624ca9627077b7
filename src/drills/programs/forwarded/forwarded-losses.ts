import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';
import type { WaitingCommand } from '../evidence';
import { READ_AFTER_CLOSE_DURATION_MS } from '../workloads/dropped-writes';
import { formatCommandPattern } from '../workloads/pattern-trackers';

/** A later reply may not reach the program: GLIDE gives up after 250 ms by default, and keeps its connection. */
const CLIENT_REPLY_TIMEOUT_MS = 200;

/** A WAIT that follows a write more closely than this belongs to that write. */
const MAX_WAIT_COMMAND_DELAY_MS = 100;

/**
 * Command patterns that are told apart among lost writes. Further ones, as of random keys, are counted by their
 * command alone.
 */
const MAX_LOST_PATTERNS = 50;

/** Writes that a replaced master acknowledged, by command and key pattern. */
export class LostWriteCounts {
  readonly #counts = new Map<string, { certain: number; possible: number }>();

  get total(): number {
    return [...this.#counts.values()].reduce((sum, { certain, possible }) => sum + certain + possible, 0);
  }

  get programImpactFields(): Pick<ClientProgramImpact, 'lostWrites' | 'possiblyLostWrites' | 'lostCommands'> {
    const lostCommands = [...this.#counts]
      .map(([command, counts]) => ({ command, ...counts }))
      .sort((a, b) => b.certain + b.possible - a.certain - a.possible);
    const lostWrites = lostCommands.reduce((sum, one) => sum + one.certain, 0);
    return {
      lostWrites,
      ...(this.total > lostWrites && { possiblyLostWrites: this.total - lostWrites }),
      ...(lostCommands.length > 0 && { lostCommands }),
    };
  }

  add(pattern: string, certain: number, possible: number): void {
    const hasRoom = this.#counts.has(pattern) || this.#counts.size < MAX_LOST_PATTERNS;
    const label = hasRoom ? pattern : pattern.replace(/ .*/, '');
    const count = getOrCreate(this.#counts, label, () => ({ certain: 0, possible: 0 }));
    count.certain += certain;
    count.possible += possible;
  }

  addAll(other: LostWriteCounts): void {
    for (const [pattern, { certain, possible }] of other.#counts) this.add(pattern, certain, possible);
  }

  clear(): void {
    this.#counts.clear();
  }
}

/** The writes that a replaced master has acknowledged on one connection. */
export class ConnectionLostWrites {
  readonly #countedWrites = new LostWriteCounts();
  /** The latest writes, which a WAIT may still follow. */
  readonly #pendingWrites = new LostWriteCounts();
  #lastWriteReplyAt = Number.NEGATIVE_INFINITY;

  /**
   * @param isWrite false for a script, which may have changed nothing, as may a write that returns nothing
   * @param clientClosedAt when the client closed the connection, if it has
   */
  add(
    command: ForwardedCommand,
    { receivedAt: at, kind }: ForwardedReply,
    isWrite: boolean,
    clientClosedAt?: number,
  ): void {
    if (clientClosedAt !== undefined && at - clientClosedAt > READ_AFTER_CLOSE_DURATION_MS) return;
    this.#countPendingWritesBefore(command);
    const isCertain =
      isWrite &&
      kind === 'value' &&
      clientClosedAt === undefined &&
      at - command.sentAt < CLIENT_REPLY_TIMEOUT_MS;
    this.#pendingWrites.add(formatCommandPattern(command), Number(isCertain), Number(!isCertain));
    this.#lastWriteReplyAt = at;
  }

  /** A program that asks for replicas, and does not get them, knows that its last writes are not safe. */
  onWaitCommandEnd(waitCommand: ForwardedCommand, ackedReplicas = 0): void {
    this.#countPendingWritesBefore(waitCommand);
    if (ackedReplicas >= (waitCommand.requestedReplicaCount ?? 0))
      this.#countedWrites.addAll(this.#pendingWrites);
    this.#pendingWrites.clear();
  }

  addCountsTo(total: LostWriteCounts): void {
    total.addAll(this.#countedWrites);
    total.addAll(this.#pendingWrites);
  }

  #countPendingWritesBefore({ sentAt }: ForwardedCommand): void {
    if (sentAt - this.#lastWriteReplyAt < MAX_WAIT_COMMAND_DELAY_MS) return;
    this.#countedWrites.addAll(this.#pendingWrites);
    this.#pendingWrites.clear();
  }
}

/** A task that was waiting for a reply goes on within this time of getting it. */
const MAX_REACTION_DELAY_MS = 2000;

/** After this long, the forwarder has read what a client had written into a full socket buffer. */
const BACKLOG_DURATION_MS = 1000;

/**
 * A connection to the old master that still had commands on it when the fault was undone, while their work went on
 * elsewhere. Either the client had given up on them, or a task of the program hung there. Only the program's behavior
 * after the late replies tells which. Times are in ms since 1970.
 */
export class ConnectionStalledOnOldMaster {
  /** Whether the program turned out to have been waiting on it. */
  wasProgramWaiting = false;
  #answeredAt: number | undefined;

  constructor(
    readonly waits: readonly WaitingCommand[],
    /** Whether the forwarder had stopped reading from it, and so would not have seen it close. */
    readonly wasPaused: boolean,
    /** Whether it had been opened for one request. */
    readonly wasShortLived: boolean,
  ) {}

  noteReply(at: number): void {
    this.#answeredAt ??= at;
  }

  /** The client sends further work. It may use the node again later, as the replica that it has become. */
  noteNewCommand(at: number, isStaleMaster: boolean): void {
    const msSinceReply = at - (this.#answeredAt ?? at);
    if (!this.wasPaused || msSinceReply > BACKLOG_DURATION_MS)
      this.wasProgramWaiting ||= isStaleMaster || msSinceReply < MAX_REACTION_DELAY_MS;
  }

  noteClose(at: number): void {
    if (this.wasShortLived && !this.wasPaused && this.#answeredAt !== undefined)
      this.wasProgramWaiting ||= at - this.#answeredAt < MAX_REACTION_DELAY_MS;
  }
}
