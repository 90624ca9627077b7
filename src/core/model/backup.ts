import type { StreamPosition } from './copies/copy';
import type { SlotRange } from './slot-ranges';
import type { Spec, TopologyShape } from './spec';

/** The data of one master at the time of the backup: the RDB file its server wrote. */
export interface BackupShard {
  /** The master it was taken from. */
  readonly node: string;
  /** File name within the shard's folder. */
  readonly file: string;
  readonly keys: number;
  /** Size of the file. */
  readonly bytes: number;
  /** The master's maxmemory in bytes; 0: none. Undefined if it was not recorded. */
  readonly limit?: number;
  /** The slots of the master's shard, as the master saw them. Recorded only in the backup of a single cluster node. */
  readonly slots?: readonly SlotRange[];
  /**
   * Slots of other masters in which this master may have had keys. Set only after an unfinished or failed slot move.
   */
  readonly foreignSlots?: readonly SlotRange[];
}

/** How many writes follow a replication offset at which another node has left the master's stream. */
interface WritesAfterOffset {
  readonly offset: number;
  /** The id of that node. */
  readonly node: string;
  /** Undefined if the backlog does not reach back that far. */
  readonly count: number | undefined;
}

/**
 * The writes that a master has and other nodes lack, as a backup's record counts them. The summary names no keys,
 * because anyone can read labels.
 */
export interface UnreplicatedWritesSummary {
  /** Where the master's stream ended. */
  readonly end: StreamPosition;
  /**
   * One entry for each other node that shares a replication history with the master. Any of these nodes may yet be
   * elected.
   */
  readonly after: readonly WritesAfterOffset[];
  /** The size of the backlog in bytes, if writes have been pushed out of it. */
  readonly overflowedBacklog?: number | undefined;
}

/**
 * The data of a topology at one point in time, kept on its engine. Holds no passwords, and no slot assignment: a
 * restore sends each key to the current owner of its slot.
 */
export interface Backup {
  readonly id: string;
  readonly name: string;
  /** The topology it was taken from. */
  readonly topology: { readonly id: string; readonly name: string };
  readonly shape: TopologyShape;
  /** For creating a topology like the original; undefined if that was discovered. */
  readonly spec: Spec | undefined;
  /** Such as "valkey 9.1.0". */
  readonly server: string;
  /** When it was taken, ms since 1970 on the clock of the machine that took it. */
  readonly at: number;
  readonly shards: readonly BackupShard[];
  /** How many shards of its cluster served slots then. Undefined for other shapes, and if it was not recorded. */
  readonly clusterShards?: number | undefined;
  /**
   * Set if the backup was taken of one master whose data was about to be replaced. The backup's volume then has the
   * list of these writes.
   */
  readonly ownWrites?: UnreplicatedWritesSummary | undefined;
}
