import type { WriteCounters } from '../snapshot';

/** How many writes a server had run when it was at a replication offset. */
interface Sample {
  readonly offset: number;
  readonly writes: number;
}

/** `most` is Infinity if there is no bound. */
interface Range {
  readonly least: number;
  readonly most: number;
}

/** No write takes less of a replication stream than FLUSHDB. A PING takes 14 bytes. */
const MIN_WRITE_BYTES = 17;

/** This many samples are kept, and older ones only around the offsets that matter. */
const RECENT = 60;

const fittingInto = (bytes: number): number => Math.floor(bytes / MIN_WRITE_BYTES);

/**
 * The writes between two replies of one process. A command such as SET NX may change nothing, and one such as MSET
 * changes several keys, so the lower count is taken. A save resets the changes, and CONFIG RESETSTAT the commands.
 */
export function writesBetween(before: WriteCounters, now: WriteCounters): number {
  const commands = (now.commands ?? Number.NaN) - (before.commands ?? Number.NaN);
  const changes = now.lastSave === before.lastSave ? now.changes - before.changes : Number.NaN;
  const known = [commands, changes].filter((growth) => growth >= 0);
  return known.length > 0 ? Math.min(...known) : Math.min(now.commands ?? now.changes, now.changes);
}

/** Tells where in one replication stream a server's writes lie. Offsets alone do not: pings and messages advance them too. */
export class WriteHistory {
  /** In the order of their offsets. */
  #samples: Sample[];
  /** How many of its writes may lie before the first sample. */
  readonly #earlier: number;
  #last: Sample;

  constructor(offset: number, earlier: number) {
    this.#earlier = earlier;
    this.#last = { offset, writes: 0 };
    this.#samples = [this.#last];
  }

  get offset(): number {
    return this.#last.offset;
  }

  /** All that the server has written under this replication id. */
  get all(): Range {
    return { least: this.#last.writes, most: this.#last.writes + this.#earlier };
  }

  /** @param mattering returns the offsets at which another node may continue the stream */
  add(offset: number, writes: number, mattering: () => readonly number[]): void {
    const samples = this.#samples;
    this.#last = { offset, writes: this.#last.writes + writes };
    // Of a quiet time, its first and last sample tell all.
    if (samples.at(-2)?.writes === this.#last.writes) samples.pop();
    samples.push(this.#last);
    if (samples.length < 2 * RECENT) return;
    const edges = new Set(mattering().map((at) => samples.findLastIndex((one) => one.offset <= at)));
    this.#samples = samples.filter((_, i) => i === 0 || i >= RECENT || edges.has(i) || edges.has(i - 1));
  }

  /**
   * The writes after an offset, as far as they were sampled.
   * @param follower the history of the replica that stopped at that offset
   */
  after(offset: number, follower?: WriteHistory): Range {
    const next = this.#samples.findIndex((one) => one.offset > offset);
    const from = this.#samples[next - 1];
    const to = this.#samples[next];
    if (!to) return { least: 0, most: 0 };
    const certain = this.#last.writes - to.writes;
    const room = fittingInto(to.offset - offset);
    if (!from) return { least: certain, most: certain + (room > 0 ? this.#earlier : 0) };
    // The writes between two polls may lie on either side of the offset.
    const between = to.writes - from.writes;
    const isQuiet = follower && follower.offset >= offset && follower.after(from.offset).most === 0;
    const before = isQuiet ? 0 : fittingInto(offset - from.offset);
    const most = Math.min(between, room);
    return { least: certain + Math.min(most, Math.max(0, between - before)), most: certain + most };
  }
}
