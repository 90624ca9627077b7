import type { TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, peerAddressesOf } from '../../core/model/topology';

interface ServerAddress {
  readonly ip: string;
  readonly port: number;
}

const unlistedServers = (topology: TopologySnapshot): ServerAddress[] =>
  topology.nodes.flatMap(peerAddressesOf).filter(({ ip, port }) => !findNodeAt(topology, ip, port));

/** The machines of a Swarm whose containers could not be listed, if the labels or the servers know of further nodes. */
export function unlistedMachinesWithNodes(topology: TopologySnapshot): readonly string[] {
  const { machinesDownAtConnect: unseenMachines, unreachableMachines: absentMachines = [] } = topology;
  if (unseenMachines) return unseenMachines;
  const unlistedMachines = absentMachines.filter(({ state }) => state !== 'silent').map(({ name }) => name);
  return unlistedMachines.length > 0 && unlistedServers(topology).length > 0 ? unlistedMachines : [];
}

/**
 * Whether a server that is not listed may be a node that we created. Each such node has a distinct port, from the first
 * port on. The labels cannot tell: they still count removed nodes, and miss those that were added on an unlisted
 * machine.
 */
export function mayBeCreatedNode({ spec, nodes }: TopologySnapshot, { port }: ServerAddress): boolean {
  if (!spec) return true;
  const lowestPort = Math.min(
    spec.firstPort,
    spec.shape === 'sentinel' ? spec.firstSentinelPort : spec.firstPort,
  );
  return port >= lowestPort && !nodes.some((node) => node.port === port);
}

/** Whether a machine of a Swarm is up, and merely has no Docker context. */
export const lacksDockerContext = (
  { unreachableMachines: absentMachines = [] }: TopologySnapshot,
  machine: string,
): boolean => absentMachines.some(({ name, state }) => name === machine && state === 'unreachable');

/**
 * An unlisted machine that a change has to wait for. Outside of a cluster, anyone can attach a replica, which is no
 * reason to wait for a machine that merely has no Docker context.
 */
export function findMachineBlockingChange(topology: TopologySnapshot): string | undefined {
  const mayMissCreatedNode =
    topology.shape === 'cluster' ||
    unlistedServers(topology).some((server) => mayBeCreatedNode(topology, server));
  return unlistedMachinesWithNodes(topology).find(
    (machine) => mayMissCreatedNode || !lacksDockerContext(topology, machine),
  );
}
