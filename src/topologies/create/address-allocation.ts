/** Free addresses and ports on the engine, one of each per new node. */
export interface AddressAllocation {
  readonly addresses: readonly string[];
  readonly ports: readonly number[];
  /** The machines of a Swarm that respond; none for a single engine. */
  readonly machines: readonly string[];
}
