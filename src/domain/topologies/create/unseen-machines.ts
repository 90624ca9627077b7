import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { nodeAt } from '../../model/topology';

function othersKnownTo({ answer }: NodeSnapshot): readonly { readonly ip: string; readonly port: number }[] {
  if (answer.kind === 'sentinel')
    return answer.views.flatMap((view) => [
      { ip: view.masterIp, port: view.masterPort },
      ...view.replicas,
      ...view.otherSentinels,
    ]);
  if (answer.kind !== 'data') return [];
  const { cluster, replication } = answer;
  if (cluster) return cluster.peers.filter(({ id }) => id !== cluster.myId);
  return replication.role === 'master'
    ? replication.replicas
    : [{ ip: replication.masterHost, port: replication.masterPort }];
}

/** The machines of a Swarm whose containers nobody has listed, if the labels or the servers know of further nodes. */
export function unseenMachinesOf(topology: TopologySnapshot): readonly string[] {
  const { unseenMachines, absentMachines = [], nodes } = topology;
  if (unseenMachines) return unseenMachines;
  const unlisted = absentMachines.filter(({ state }) => state !== 'silent').map(({ name }) => name);
  const knowsMore = (node: NodeSnapshot): boolean =>
    othersKnownTo(node).some(({ ip, port }) => !nodeAt(topology, ip, port));
  return unlisted.length > 0 && nodes.some(knowsMore) ? unlisted : [];
}

/**
 * An unseen machine that a change has to wait for. Outside of a cluster, anyone can attach a replica, so a further
 * node is no reason to wait for a machine that is up and merely has no Docker context.
 */
export function machineToWaitFor(topology: TopologySnapshot): string | undefined {
  const isUp = (machine: string): boolean =>
    topology.absentMachines?.find(({ name }) => name === machine)?.state === 'unreachable';
  return unseenMachinesOf(topology).find((machine) => topology.shape === 'cluster' || !isUp(machine));
}
