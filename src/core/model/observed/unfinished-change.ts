/** The spec that a topology should get. */
export interface ApplyRequest {
  /** As in a topology file. Null resets a field to its default. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Whether omitted fields get their defaults, as in a file, or stay as they are. */
  readonly omitted: 'default' | 'keep';
}

/** The facts about an unfinished change that the servers cannot tell, and that the next change needs to finish it. */
export interface UnfinishedChange {
  /** The fields that are being changed. */
  readonly fields: readonly string[];
  /** Directives that may be set on only some nodes, or not be saved yet. */
  readonly directives: readonly string[];
  /** Whether a rolling restart was begun, which may have left a node stopped. */
  readonly restarting: boolean;
  /** The image that some nodes may have already. */
  readonly image?: string | undefined;
  /** The nodes that are being removed, by their volumes, which are the last thing to go. */
  readonly leaving: readonly string[];
  /** Whether slots remain to be distributed. */
  readonly rebalance: boolean;
  /** The lease of the operation on it, if the record names one. */
  readonly creator?: string | undefined;
  /**
   * The request that a repair applies again. Undefined after a failure or a cancellation, where the user decides how to
   * go on.
   */
  readonly request?: ApplyRequest | undefined;
}
