/**
 * The facts that a data node has in addition if cluster mode is on, from counting its keys and dialing its addresses.
 */
export interface ClusterEvidence {
  /** Keys in slots that have no owner or are open. */
  readonly keysInUnassignedOrOpenSlots?: readonly SlotKeyCount[] | undefined;
  /** Set for masters: keys in slots that it neither owns nor imports. */
  readonly keysOutsideOwnSlots?: KeysOutsideOwnSlots | undefined;
  /** Whether this machine can reach the container's own address; undefined: not tried. */
  readonly isContainerAddressReachable?: boolean | undefined;
  /** Set if it announces an address at which it cannot be reached. */
  readonly wrongAnnouncedAddress?: WrongAnnouncedAddress | undefined;
  /** The ports of masters that its module `search` dials at 127.0.0.1, where nothing listens on them. */
  readonly portsUnreachableBySearch?: readonly number[] | undefined;
  /** Whether a container beside it runs `--cluster create` for all nodes, without replicas. */
  readonly isMeantAsMaster?: boolean | undefined;
}

/** The address a node announces, and what is there instead of the node. */
export interface WrongAnnouncedAddress {
  readonly ip: string;
  readonly port: number;
  /** Quotes whoever answered there, or the connection error. */
  readonly replyOrError: string;
}

export interface SlotKeyCount {
  readonly slot: number;
  readonly keys: number;
}

export interface KeyCountsOutsideOwnSlots {
  readonly kind: 'found';
  readonly keys: number;
  /** Undefined if the server does not tell in which slots they are. */
  readonly slots: readonly SlotKeyCount[] | undefined;
}

/** `moving`: a migration may explain such keys. `unknown`: the server did not count them. */
export type KeysOutsideOwnSlots = KeyCountsOutsideOwnSlots | { readonly kind: 'none' | 'moving' | 'unknown' };
