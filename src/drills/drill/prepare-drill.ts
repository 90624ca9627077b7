import { assertNotAutoRemoved, inspectContainer } from '../../core/docker/containers/containers';
import { Failure } from '../../core/model/failure';
import type { Fault } from '../../core/model/observed/drill-report';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { readPersistence } from '../../topologies/nodes/persistence';
import { assertPartitionPossible } from '../../topologies/partition/cut-off-nodes';
import { planPartition } from '../../topologies/partition/plan-partition';
import { FAULT_DEFINITIONS } from '../faults/faults';
import { type DrillPlan, planDrill, whyClientsCannotWrite } from './plan-drill';
import { readNodeSettings } from './read-drill-settings';

/** Plans a drill, after asking the node how it keeps its data. @throws Failure saying why it is not possible; Cancelled */
export async function planDrillOrThrow(
  monitor: ServerAndContainerAccess,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  fault: Fault,
  holdMs?: number,
): Promise<DrillPlan> {
  if (fault === 'partition')
    await assertPartitionPossible(
      { monitor, operation: { signal: NEVER_ABORTED, reportStep() {} } },
      planPartition(topology, [node.id]),
    );
  const persistence = await readPersistence(monitor, { node, topology });
  const isInCluster = topology.shape === 'cluster' && observedRole(node) !== undefined;
  const timeout = isInCluster
    ? (await readNodeSettings(monitor, node)).config?.get('cluster-node-timeout')
    : undefined;
  const plan = planDrill(topology, node, fault, persistence, Number(timeout) || undefined, holdMs);
  if (!('steps' in plan))
    throw new Failure(text('A failure drill on {0} is not possible: {1}', node.name, plan), {
      next: adviceAfterRefusal(topology),
    });
  if (FAULT_DEFINITIONS[fault].stopsServer)
    assertNotAutoRemoved(await inspectContainer(await monitor.connect(), requireContainer(node).id));
  return plan;
}

function adviceAfterRefusal(topology: TopologySnapshot): Text | undefined {
  if (isSingleServer(topology)) return TRY_FAILOVER_ADVICE;
  if (whyClientsCannotWrite(topology))
    return text('Use {0} to see what is wrong.', userActionTitle('showStatus'));
  return undefined;
}

export const isSingleServer = ({ shape, nodes }: TopologySnapshot): boolean =>
  shape === 'replication' && nodes.length === 1;

export const TRY_FAILOVER_ADVICE: Text = text(
  'To test a failover with a program that knows only one address, put an endpoint in front of a Sentinel topology: use {0}.',
  userActionTitle('openEndpoint'),
);
