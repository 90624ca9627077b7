import type { WriteCount } from '../format';

/** Data that a master had acknowledged, and that its topology no longer serves. Nodes are given by id. */
export type DataLoss = {
  readonly node: string;
  /** The replication id under which it was written. */
  readonly stream: string;
  /** When it was noticed, ms since 1970. */
  readonly at: number;
} & (
  | {
      /** It went on as master beside `heir`, and has copied that now. `backup` names one that has the writes. */
      readonly kind: 'discarded';
      readonly heir: string;
      readonly writes: WriteCount;
      readonly backup?: string | undefined;
    }
  | { readonly kind: 'crashed'; readonly heir: string; readonly writes: WriteCount }
  | { readonly kind: 'restartedStale'; readonly writes: WriteCount }
  | { readonly kind: 'restartedEmpty'; readonly keys: number; readonly isEverywhere: boolean }
);
