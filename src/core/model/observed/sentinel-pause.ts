/**
 * Sentinels that we have paused around the start of an old master, because they may have missed that it was replaced. Nodes
 * are given by the ids of their containers, because the id of a discovered topology changes with what responds.
 */
export interface PausedSentinelsRecord {
  readonly kind: 'pause';
  readonly sentinels: readonly string[];
  /** The new master. If it has been started again since `masterStartedAt`, it may no longer have the newer data. */
  readonly master: string;
  readonly masterStartedAt: string;
  /** The data nodes that were stopped at the time, the old master among them. */
  readonly stopped: readonly string[];
}
