import { type GuardedTopologyAction, loadingMasters } from '../../core/model/conditions';
import { joinNames } from '../../core/model/node-names';
import { isLoadingData } from '../../core/model/poll-results/poll-results';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import type { TopologyOperationScope } from './operation-scope';
import { ConditionNotMet, waitUntil } from './wait';
import { waitForSlowNodes } from './wait-for-slow-nodes';

const LOADING_TIMEOUT_MS = 1_800_000;

/** A replica that has loaded its own files still has to connect, and its master may delay a synchronization. */
const LINK_GRACE_MS = 10_000;

const ACTIONS_NEEDING_ALL_NODES: readonly GuardedTopologyAction[] = [
  'verify',
  'failOver',
  'drill',
  'moveSlots',
  'addNodes',
  'apply',
  'restore',
  'export',
];

const ACTIONS_NEEDING_MASTERS: readonly GuardedTopologyAction[] = ['backUp', 'sendTraffic'];

/** The nodes that are loading their data, and that an action should wait for. */
export function loadingNodesBlocking(
  topology: TopologySnapshot,
  action: GuardedTopologyAction,
): NodeSnapshot[] {
  // Clients are waiting for the promotion.
  if (action === 'failOver' && hasLostMaster(topology)) return [];
  if (ACTIONS_NEEDING_ALL_NODES.includes(action)) return topology.nodes.filter(isLoadingData);
  return ACTIONS_NEEDING_MASTERS.includes(action) ? loadingMasters(topology) : [];
}

const hasLostMaster = (topology: TopologySnapshot): boolean =>
  topology.nodes.some((node) => {
    const master = masterOf(node, topology);
    return master !== undefined && !observedRole(master) && !isLoadingData(master);
  });

/**
 * Waits until nodes have loaded their data, and the replicas among them are connected.
 * @returns the topology after that; the given one if there are no such nodes
 * @throws Failure, Cancelled
 */
export async function waitForNodesToLoad(
  { monitor, topology, operation: { signal, reportStep: step } }: TopologyOperationScope<TopologyReader>,
  loadingNodes: readonly NodeSnapshot[],
): Promise<TopologySnapshot> {
  if (loadingNodes.length === 0) return topology;
  const what = text('Waiting for {0} to finish loading', joinNames(loadingNodes));
  step(what);
  let lastBusyAt = performance.now();
  const check = async (): Promise<TopologySnapshot | ConditionNotMet> => {
    const currentTopology = await waitForSlowNodes(monitor, topology.id, signal);
    const nodes = currentTopology.nodes.filter(({ id }) => loadingNodes.some((one) => one.id === id));
    const replicaStates = nodes.map(replicationOf).filter((facts) => facts?.role === 'replica');
    const loadingPollResult = nodes.find(isLoadingData)?.pollResult;
    if (loadingPollResult || replicaStates.some(({ syncInProgress }) => syncInProgress))
      lastBusyAt = performance.now();
    if (loadingPollResult?.kind === 'unreachable') return new ConditionNotMet(loadingPollResult.cause);
    const isConnectingToMaster =
      replicaStates.some(({ linkStatus: link }) => link === 'down') &&
      performance.now() - lastBusyAt < LINK_GRACE_MS;
    return isConnectingToMaster ? new ConditionNotMet('master_link_status:down') : currentTopology;
  };
  return waitUntil(what, check, {
    signal,
    reportStep: step,
    timeoutMs: LOADING_TIMEOUT_MS,
    pollIntervalMs: 200,
  });
}
