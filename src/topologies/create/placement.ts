import { isLoopback, isPublicAddress } from '../../core/model/addresses/addresses';
import { type SwarmMachineInfo, swarmMachinesOf } from '../../core/model/machines';
import type { IntendedRole, NodeSnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';

/** The properties of a node that decide which machine it gets. */
interface SchedulableNode {
  readonly role: IntendedRole;
  /** Undefined for sentinels. */
  readonly shard: number | undefined;
  readonly machine?: string | undefined;
}

/** Whether all traffic of a new topology is encrypted. An encrypted network does not cover published ports. */
export const isAllTrafficEncrypted = (
  { tls }: Pick<Spec, 'tls'>,
  settings: { readonly encryptNetwork?: boolean | undefined; readonly publishOn: string },
): boolean => tls === true || (settings.encryptNetwork === true && isLoopback(settings.publishOn));

/** Warns about the machines that a topology is to be spread over. @param encrypted see {@link isAllTrafficEncrypted} */
export function swarmMachineWarnings(
  machines: readonly SwarmMachineInfo[],
  encrypted: boolean,
): { readonly what: Text; readonly detail: Text }[] {
  if (machines.length < 2) return [];
  const warnings = [];
  const publicMachineNames = machines
    .filter(({ address }) => isPublicAddress(address))
    .map(({ name }) => name);
  if (publicMachineNames.length > 0 && !encrypted)
    warnings.push({
      what: text('Data and passwords may cross the internet unencrypted'),
      detail: text(
        'Use {0}. Machines with a public address: {1}',
        userActionTitle('enableTls'),
        publicMachineNames.join(', '),
      ),
    });
  if (new Set(machines.map(({ version }) => version.split('.')[0])).size > 1)
    warnings.push({
      what: text('The machines run different major versions of Docker'),
      detail: text(
        'Update Docker on these machines if nodes cannot reach each other: {0}',
        machines.map(({ name, version }) => `${name} (${version})`).join(', '),
      ),
    });
  return warnings;
}

type WithMachine<T> = T & { readonly machine?: string | undefined };

/**
 * Distributes nodes over the machines of a Swarm, so that the failure of one costs as little as possible: nodes of the
 * same shard are on different machines, and so are sentinels, then masters, then all nodes, as far as there are enough
 * machines. Without machines, the nodes are returned unchanged.
 * @param existingNodes nodes that have a machine already
 */
export function assignNodesToMachines<T extends SchedulableNode>(
  nodes: readonly T[],
  machines: readonly string[],
  existingNodes: readonly SchedulableNode[] = [],
): WithMachine<T>[] {
  const placedNodes: WithMachine<T>[] = [];
  for (const node of nodes) {
    const costsByMachine = machines.map((machine) => {
      const nodesOnMachine = [...existingNodes, ...placedNodes].filter((one) => one.machine === machine);
      const sameShardCount = nodesOnMachine.filter(({ shard }) => shard === node.shard).length;
      const masterCount =
        node.role === 'master' ? nodesOnMachine.filter(({ role }) => role === 'master').length : 0;
      return { machine, order: [sameShardCount, masterCount, nodesOnMachine.length] };
    });
    const [best] = costsByMachine.sort((a, b) => compareLexically(a.order, b.order));
    placedNodes.push(best ? { ...node, machine: best.machine } : node);
  }
  return placedNodes;
}

function compareLexically(a: readonly number[], b: readonly number[]): number {
  const firstDifference = a.findIndex((value, i) => value !== b[i]);
  return (a[firstDifference] ?? 0) - (b[firstDifference] ?? 0);
}

/** The first node on each machine; without machines, the first node. */
export const firstOnEachMachine = <T extends { readonly machine?: string | undefined }>(
  nodes: readonly T[],
): T[] => nodes.filter(({ machine }, i) => nodes.findIndex((one) => one.machine === machine) === i);

/** The machines whose failure would leave fewer than `minNodeCount` of the given nodes. */
export function singlePointOfFailureMachines(nodes: readonly NodeSnapshot[], minNodeCount: number): string[] {
  const nodesNotOn = (machine: string) => nodes.filter(({ container }) => container?.machine !== machine);
  return swarmMachinesOf(nodes).filter((machine) => nodesNotOn(machine).length < minNodeCount);
}
