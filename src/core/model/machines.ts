import type { NodeSnapshot } from './snapshot';

/** A machine of a Swarm, as its engine describes it. */
export interface SwarmMachineInfo {
  readonly name: string;
  /** Its address in the Swarm. */
  readonly address: string;
  /** The machine's Docker version, such as 27.3.1. */
  readonly version: string;
}

/** The machines of a Swarm that some nodes are on. */
export const swarmMachinesOf = (nodes: readonly Pick<NodeSnapshot, 'container'>[]): string[] => [
  ...new Set(nodes.flatMap(({ container }) => container?.machine ?? [])),
];
