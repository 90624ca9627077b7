/** What is known of one node's data. Times are in ms since 1970. */

/** A point in a replication stream. */
export interface StreamPosition {
  readonly replicationId: string;
  /** In bytes. */
  readonly offset: number;
}

/** The offset that stands for the end of a stream. Unlike Infinity, it survives JSON. */
export const END_OF_STREAM_OFFSET = Number.MAX_SAFE_INTEGER;

/** After the last write of a stream, wherever that is. */
export const endOfStream = (replicationId: string): StreamPosition => ({
  replicationId,
  offset: END_OF_STREAM_OFFSET,
});

/**
 * A copy that has reached `from` has every write up to `to` as well. That stays true, whichever node has reported it.
 */
export interface StreamPositionLink {
  readonly from: StreamPosition;
  readonly to: StreamPosition;
}

export const positionLinksFrom = (
  from: StreamPosition,
  positions: readonly StreamPosition[],
): StreamPositionLink[] => positions.map((to) => ({ from, to }));

/** Where a copy lies in replication streams. */
export interface StreamBounds {
  /** The copy has every write up to each of these positions. */
  readonly reaches: readonly StreamPosition[];
  /** The copy has no write after any of these positions. */
  readonly endsAt: readonly StreamPosition[];
}

export const NO_STREAM_BOUNDS: StreamBounds = { reaches: [], endsAt: [] };

/** The data of a node: in its memory while it runs, and otherwise what it would load from disk. */
export interface DataCopy extends StreamBounds {
  /**
   * `whole`: all that the server has, or had when it exited. `cutShort`: the append-only file of a killed server, which
   * may lack its last writes. `stale`: whatever it saved earlier, if anything.
   */
  readonly kind: 'whole' | 'cutShort' | 'stale';
  /**
   * `data`: keys, functions or search indexes. `blank`: it has never had any. `empty`: they may have been deleted.
   * `unknown`: its files were not read, or it has nothing but what an unknown module may keep.
   */
  readonly content: 'blank' | 'empty' | 'data' | 'unknown';
  /** The number of keys. Undefined until they are counted, and NaN if they cannot be. */
  readonly keyCount?: number | undefined;
  readonly positionLinks: readonly StreamPositionLink[];
  /** The position that its snapshot itself records. */
  readonly rdbPosition?: StreamPosition | undefined;
  /** Its server runs, and continues an earlier stream, as after a promotion. */
  readonly hasFormerStream?: boolean;
  /** With `replica-read-only no`, clients can write to a replica, and no offset counts that. */
  readonly isWritableReplica?: boolean;
  /** Undefined until its log and its files have been read, which can add bounds and links too. */
  readonly recencyHints?: RecencyHints | undefined;
}

/** Facts that suggest which of two copies is the later one, but prove nothing. */
export interface RecencyHints {
  /** The copy got no write after this time. */
  readonly changedAt: number | undefined;
  /** Whether the copy got a write at `changedAt`. A snapshot or a rewrite may be from long after the last write. */
  readonly isTimeOfWrite: boolean;
  /** When it last heard from a master, unless it has been one since. */
  readonly lastMasterContactAt: number | undefined;
  readonly isAppendOnly: boolean;
  readonly hasReplicated: boolean;
}

export const UNKNOWN_DATA_COPY: DataCopy = {
  ...NO_STREAM_BOUNDS,
  kind: 'stale',
  content: 'unknown',
  positionLinks: [],
};
