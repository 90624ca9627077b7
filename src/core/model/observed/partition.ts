/** A cut that we have made between nodes. Clients still reach both sides. */
export interface Partition {
  /** The ids of the nodes that reach each other, but not the rest. A node is no longer among them once it has stopped. */
  readonly nodes: readonly string[];
  /** ms since 1970. */
  readonly since: number;
  /** It is being made or healed, or that was interrupted. Some of these nodes may then reach the rest. */
  readonly isUnfinished?: true;
}

type Parted = { readonly partition?: Partition | undefined };

type Identified = { readonly id: string };

export const isPartitioned = ({ partition }: Parted, { id }: Identified): boolean =>
  partition?.nodes.includes(id) === true;

/** Whether the partition is between two nodes. */
export const areSeparated = (topology: Parted, a: Identified, b: Identified): boolean =>
  isPartitioned(topology, a) !== isPartitioned(topology, b);
