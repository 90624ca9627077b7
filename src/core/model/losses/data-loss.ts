import type { WriteCount } from '../write-count';

/** Data that a master had acknowledged, and that its topology no longer serves. Nodes are given by id. */
export type DataLoss = {
  readonly node: string;
  /** The replication id under which it was written. A stream is lost only once, so this identifies the loss. */
  readonly stream: string;
  /** When it happened, or else when it was noticed, ms since 1970. */
  readonly at: number;
} & (
  | ({
      /** The node stayed a master beside its successor, and has since copied the successor's data. */
      readonly kind: 'discarded';
      /** Set if the backup lists the writes: those after this replication offset are the lost ones. */
      readonly listedAfter?: number | undefined;
      /** Set if there is no list because the writes did not fit into the backlog. */
      readonly hasOverflowed?: boolean | undefined;
      /** Whether SENTINEL FAILOVER replaced it while it worked. */
      readonly wasRequested?: boolean | undefined;
      /** Set if this record only proves that the node took no writes between a restart and its demotion. */
      readonly wasIdleAfterRestart?: boolean | undefined;
    } & TakeoverLoss)
  | ({
      readonly kind: 'crashed';
      /**
       * Set if the node's writes could not reach its successor before the crash, because it was cut off or had been
       * replaced.
       */
      readonly wasSplit?: boolean | undefined;
    } & TakeoverLoss)
  | { readonly kind: 'restartedStale'; readonly writes: WriteCount }
  | {
      readonly kind: 'restartedEmpty';
      /** Undefined if nobody had counted the keys, so there may have been none. */
      readonly keys?: number | undefined;
      readonly isEverywhere: boolean;
    }
);

interface TakeoverLoss {
  readonly heir: string;
  readonly writes: WriteCount;
  /** Set if only the size of the lost part of the replication stream is known. `writes` then only says whether it had any. */
  readonly bytes?: number | undefined;
  /** The name of a backup of the node's data. */
  readonly backup?: string | undefined;
}

export const isCertainLoss = (loss: DataLoss): boolean =>
  loss.kind === 'restartedEmpty' ? loss.keys !== undefined : loss.writes.least > 0;

export const backupNameOf = (loss: DataLoss): string | undefined =>
  'heir' in loss ? loss.backup : undefined;

/** Whether the record only proves that a replaced master had no writes of its own. */
export const isZeroLoss = (loss: DataLoss): boolean =>
  loss.kind !== 'restartedEmpty' && loss.writes.most === 0;

/** How well the writes are counted: from the backlog, by polling, as a size in the logs, or not at all. */
function precisionOf(loss: DataLoss): number {
  if (isZeroLoss(loss) || (loss.kind === 'discarded' && loss.listedAfter !== undefined)) return 4;
  const isSize = 'bytes' in loss && loss.bytes !== undefined;
  if (isCertainLoss(loss)) return isSize ? 2 : 3;
  return isSize ? 1 : 0;
}

/** A score that is higher for the more detailed of two records of a loss. */
export function lossDetailScore(loss: DataLoss): number {
  const detailFlags = loss.kind === 'discarded' ? [true, loss.hasOverflowed, loss.wasRequested] : [];
  return precisionOf(loss) * 10 + [...detailFlags, backupNameOf(loss)].filter(Boolean).length;
}

/** Merges two records of the same loss. */
export function mergeLosses(existing: DataLoss, incoming: DataLoss): DataLoss {
  const [better, other] =
    precisionOf(incoming) > precisionOf(existing) ? [incoming, existing] : [existing, incoming];
  if (!('heir' in better && 'heir' in other)) return { ...better, at: existing.at };
  const { writes, bytes } = better;
  const merged = { at: existing.at, writes, bytes, backup: better.backup ?? other.backup };
  if (other.kind !== 'discarded') return { ...better, ...merged };
  // A master that was first taken for crashed has turned out to have stayed a master beside its successor.
  if (better.kind !== 'discarded') return { ...other, ...merged };
  const hasOverflowed = better.hasOverflowed || other.hasOverflowed;
  return { ...better, ...merged, hasOverflowed, wasRequested: better.wasRequested || other.wasRequested };
}
