import type { SlotRange } from './slot-ranges';
import type { Shape, Spec } from './spec';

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
  /** Slots of other masters in which it may have had keys. Set only after an unfinished or failed slot move. */
  readonly foreignSlots?: readonly SlotRange[];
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
  readonly shape: Shape;
  /** For creating a topology like the original; undefined if that was discovered. */
  readonly spec: Spec | undefined;
  /** Such as "valkey 9.1.0". */
  readonly server: string;
  /** When it was taken, ms since 1970 on the clock of the machine that took it. */
  readonly at: number;
  readonly shards: readonly BackupShard[];
  /** How many shards of its cluster served slots then. Undefined for other shapes, and if it was not recorded. */
  readonly clusterShards?: number | undefined;
}
