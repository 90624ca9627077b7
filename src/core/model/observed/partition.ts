/** A cut that we have made between nodes. Clients still reach both sides. */
export interface Partition {
  /** The ids of the nodes that reach each other, but not the rest. A node is no longer among them once it has stopped. */
  readonly cutOffNodeIds: readonly string[];
  /** ms since 1970. */
  readonly since: number;
  /** It is being made or healed, or that was interrupted. Some of these nodes may then reach the rest. */
  readonly isUnfinished?: true;
}

/** A partition that was never healed, whether or not restarts have ended its cut. */
export interface UnhealedPartition {
  /** ms since 1970. */
  readonly since: number;
  /** The masters that the other side was able to replace, by node id, with the replication id that they had at the cut. */
  readonly replaceableMasters: readonly { readonly id: string; readonly replicationId: string }[];
}

type WithPartition = { readonly partition?: Partition | undefined };

type WithId = { readonly id: string };

export const isNodeCutOffByPartition = ({ partition }: WithPartition, { id }: WithId): boolean =>
  partition?.cutOffNodeIds.includes(id) === true;

/** Whether the partition is between two nodes. */
export const areSeparatedByPartition = (topology: WithPartition, a: WithId, b: WithId): boolean =>
  isNodeCutOffByPartition(topology, a) !== isNodeCutOffByPartition(topology, b);
