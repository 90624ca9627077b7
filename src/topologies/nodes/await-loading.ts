import { isLoadingData } from '../../core/model/answers/node-answers';
import { type Activity, loadingMasters } from '../../core/model/conditions';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, observedRole, replicationOf } from '../../core/model/topology';
import { awaitSlowNodes } from '../../core/monitor/await-slow-nodes';
import type { TopologyReader } from '../../core/monitor/roles';
import { NotYet, waitUntil } from './wait';

/** ms */
const LOADED_MS = 1_800_000;

/** A replica that has loaded its own files still has to connect, and its master may delay a synchronization. ms */
const LINKED_MS = 10_000;

const NEED_EVERY_NODE: readonly Activity[] = [
  'verify',
  'failOver',
  'drill',
  'moveSlots',
  'addNodes',
  'apply',
  'restore',
  'export',
];

const NEED_THE_MASTERS: readonly Activity[] = ['backUp', 'sendTraffic'];

/** The nodes that are loading their data, and that an activity should wait for. */
export function loadingNodesFor(topology: TopologySnapshot, activity: Activity): NodeSnapshot[] {
  // Clients are waiting for the promotion.
  if (activity === 'failOver' && hasLostMaster(topology)) return [];
  if (NEED_EVERY_NODE.includes(activity)) return topology.nodes.filter(isLoadingData);
  return NEED_THE_MASTERS.includes(activity) ? loadingMasters(topology) : [];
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
export async function awaitLoading(
  monitor: TopologyReader,
  topology: TopologySnapshot,
  loading: readonly NodeSnapshot[],
  { signal, step }: OperationContext,
): Promise<TopologySnapshot> {
  if (loading.length === 0) return topology;
  const what = text('Waiting for {0} to finish loading', namesOf(loading));
  step(what);
  let busyAt = performance.now();
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const now = await awaitSlowNodes(monitor, topology.id, signal);
    const nodes = now.nodes.filter(({ id }) => loading.some((one) => one.id === id));
    const links = nodes.map(replicationOf).filter((facts) => facts?.role === 'replica');
    const answer = nodes.find(isLoadingData)?.answer;
    if (answer || links.some(({ syncInProgress }) => syncInProgress)) busyAt = performance.now();
    if (answer?.kind === 'unreachable') return new NotYet(answer.cause);
    const isLinking = links.some(({ link }) => link === 'down') && performance.now() - busyAt < LINKED_MS;
    return isLinking ? new NotYet('master_link_status:down') : now;
  };
  return waitUntil(what, look, { signal, step, timeoutMs: LOADED_MS, everyMs: 200 });
}
