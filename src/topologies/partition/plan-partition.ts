import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { swarmMachinesOf } from '../../core/model/machines';
import { joinNames } from '../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { mastersAtRisk, planHeal } from './plan-heal';

export interface PartitionPlan {
  readonly topology: TopologySnapshot;
  readonly nodesToCutOff: readonly NodeSnapshot[];
  readonly otherNodes: readonly NodeSnapshot[];
  /**
   * Set if all nodes meet at 127.0.0.1 in one network, where no route can separate them: the address at which clients
   * arrive. A master that listens only there is cut off, because it never dials other nodes itself.
   */
  readonly clientBindAddress: string | undefined;
}

/** @param ids the nodes that are to reach each other, but not the rest @throws Failure if that cannot be done */
export function planPartition(topology: TopologySnapshot, ids: readonly string[]): PartitionPlan {
  assertActionPossible(topology, 'partition');
  const { name } = topology;
  if (swarmMachinesOf(topology.nodes).length > 0)
    throw new Failure(text('{0} is on a Swarm, where nodes cannot be partitioned', name), {
      next: text('Create the topology on a single Docker engine.'),
    });
  const nodes = topology.nodes.filter(({ id }) => ids.includes(id));
  const otherNodes = topology.nodes.filter(({ id }) => !ids.includes(id));
  const [firstNode] = nodes;
  if (!firstNode || otherNodes.length === 0)
    throw new Failure(text('A partition needs nodes on both sides'), {
      next: text('Choose some, but not all, of these: {0}.', joinNames(topology.nodes)),
    });
  const unresponsive = topology.nodes.filter((node) => observedRole(node) === undefined);
  if (unresponsive.length > 0)
    throw new Failure(
      text('A partition needs all nodes, but these are not responding: {0}', joinNames(unresponsive)),
      {
        next: text('{0} shows the cause.', userActionTitle('showStatus')),
        remedies: ['openDashboard'],
        remedyTargetId: topology.id,
      },
    );
  const sharedNetwork = firstNode.container?.sharedNetwork;
  if (sharedNetwork && (nodes.length > 1 || observedRole(firstNode) !== 'master'))
    throw new Failure(
      text('The nodes of {0} share one network, so only its master can be cut off, alone', name),
      {
        next: text(
          'To cut off other nodes, create a topology whose clients are in containers (clients: containers).',
        ),
      },
    );
  return {
    topology,
    nodesToCutOff: nodes,
    otherNodes,
    clientBindAddress: sharedNetwork && (sharedNetwork.ip ?? ''),
  };
}

/** The masters that will have the majority, and a replica to elect, on the other side. */
export function mastersReplaceableInPartition({
  topology,
  nodesToCutOff: nodes,
}: PartitionPlan): NodeSnapshot[] {
  const partitionedTopology = {
    ...topology,
    partition: { cutOffNodeIds: nodes.map(({ id }) => id), since: 0 },
  };
  return mastersAtRisk(planHeal(partitionedTopology));
}
