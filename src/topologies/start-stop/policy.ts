/** How one way of taking a server down differs from the others. Nodes are given by id. */
export interface Policy {
  /** It is started again at once, so the sentinels wait for it. Otherwise they are meant to replace a master. */
  readonly comesBack: boolean;
  /** It is the fault of a drill, so the sentinels are left to fail over. */
  readonly isFault?: boolean | undefined;
  /** It writes a snapshot first, whatever its settings are, because its next container gets a copy of its files. */
  readonly saves?: boolean;
  /** The nodes that this operation takes down too, now or later. */
  readonly alsoDown?: readonly string[];
  /** The nodes whose keys the user has agreed to lose. */
  readonly mayLoseData?: readonly string[];
}
