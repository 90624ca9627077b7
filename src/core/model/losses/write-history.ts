import type { WriteCounters } from '../snapshot';

/** How many writes a server had run when it was at a replication offset. */
interface WriteSample {
  readonly offset: number;
  readonly writes: number;
}

/** `most` is Infinity if there is no bound. */
interface WriteBounds {
  readonly least: number;
  readonly most: number;
}

/** No write takes less of a replication stream than FLUSHDB. A PING takes 14 bytes. */
const MIN_WRITE_BYTES = 17;

/** This many samples are kept, and older ones only around the offsets that matter. */
const RECENT_SAMPLE_COUNT = 60;

const maxWritesIn = (bytes: number): number => Math.floor(bytes / MIN_WRITE_BYTES);

/**
 * The writes between two replies of one process. A command such as SET NX may change nothing, and one such as MSET
 * changes several keys, so the lower count is taken. A save resets the changes, and CONFIG RESETSTAT the commands.
 */
export function writesBetween(before: WriteCounters, after: WriteCounters): number {
  const commands = (after.writeCommandCount ?? Number.NaN) - (before.writeCommandCount ?? Number.NaN);
  const changes =
    after.lastSaveMarker === before.lastSaveMarker
      ? after.changesSinceSave - before.changesSinceSave
      : Number.NaN;
  const validCounts = [commands, changes].filter((growth) => growth >= 0);
  return validCounts.length > 0
    ? Math.min(...validCounts)
    : Math.min(after.writeCommandCount ?? after.changesSinceSave, after.changesSinceSave);
}

/** Tells where in one replication stream a server's writes lie. Offsets alone do not: pings and messages advance them too. */
export class WriteHistory {
  /** In the order of their offsets. */
  #samples: WriteSample[];
  /** How many of its writes may lie before the first sample. */
  readonly #earlierWrites: number;
  #last: WriteSample;

  constructor(offset: number, earlierWrites: number) {
    this.#earlierWrites = earlierWrites;
    this.#last = { offset, writes: 0 };
    this.#samples = [this.#last];
  }

  get offset(): number {
    return this.#last.offset;
  }

  /** All that the server has written under this replication id. */
  get totalWrites(): WriteBounds {
    return { least: this.#last.writes, most: this.#last.writes + this.#earlierWrites };
  }

  /** @param getDivergenceOffsets returns the offsets at which another node may continue the stream */
  add(offset: number, writes: number, getDivergenceOffsets: () => readonly number[]): void {
    const samples = this.#samples;
    this.#last = { offset, writes: this.#last.writes + writes };
    // For a time without writes, the first and the last sample are enough.
    if (samples.at(-2)?.writes === this.#last.writes) samples.pop();
    samples.push(this.#last);
    if (samples.length < 2 * RECENT_SAMPLE_COUNT) return;
    const divergenceSampleIndexes = new Set(
      getDivergenceOffsets().map((at) => samples.findLastIndex((one) => one.offset <= at)),
    );
    this.#samples = samples.filter(
      (_, i) =>
        i === 0 ||
        i >= RECENT_SAMPLE_COUNT ||
        divergenceSampleIndexes.has(i) ||
        divergenceSampleIndexes.has(i - 1),
    );
  }

  /**
   * The writes after an offset, as far as they were sampled.
   * @param follower the history of the replica that stopped at that offset
   */
  writesAfter(offset: number, follower?: WriteHistory): WriteBounds {
    const nextIndex = this.#samples.findIndex((one) => one.offset > offset);
    const from = this.#samples[nextIndex - 1];
    const to = this.#samples[nextIndex];
    if (!to) return { least: 0, most: 0 };
    const certainWrites = this.#last.writes - to.writes;
    const maxAfterOffset = maxWritesIn(to.offset - offset);
    if (!from)
      return { least: certainWrites, most: certainWrites + (maxAfterOffset > 0 ? this.#earlierWrites : 0) };
    // The writes between two polls may lie on either side of the offset.
    const writesBetweenSamples = to.writes - from.writes;
    const hasFollowerNoWrites =
      follower && follower.offset >= offset && follower.writesAfter(from.offset).most === 0;
    const maxBeforeOffset = hasFollowerNoWrites ? 0 : maxWritesIn(offset - from.offset);
    const most = Math.min(writesBetweenSamples, maxAfterOffset);
    return {
      least: certainWrites + Math.min(most, Math.max(0, writesBetweenSamples - maxBeforeOffset)),
      most: certainWrites + most,
    };
  }
}
