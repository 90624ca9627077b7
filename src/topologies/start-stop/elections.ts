/** A master that comes back during an election accepts writes until it is demoted, and they are lost. */

import { peersById, selfPeer } from '../../core/model/cluster-facts';
import { sentinelViews } from '../../core/model/health/node-health';
import { isAbsent, isPresent } from '../../core/model/node-presence';
import { HELD } from '../../core/model/observed/hold';
import { isMajority } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { masterOf, nodeAt, sentinelsMaster, votingMasters } from '../../core/model/topology';
import { waitWhile } from '../../core/wait';
import { failingOver } from '../failover/plan-failover';
import { isBeforePromotion } from '../failover/sentinel-reset';
import type { Task } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';

/** By then sentinels have completed or abandoned a failover that is in progress. In ms. */
export const FAILED_OVER_MS = 60_000;

/** TILT mode may last for as long as the master is down. suspended-failover.ts cancels such a failover afterwards. */
const isSuspended = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'sentinel' &&
  answer.tilt &&
  answer.views.some((view) => isBeforePromotion(view.failoverState));

const activeFailover = (now: TopologySnapshot): string | undefined =>
  failingOver({ ...now, nodes: now.nodes.filter((node) => !isSuspended(node)) });

/** Sentinels that can reach a new master have done so by then. In ms. */
const CONNECTED_MS = 3000;

/**
 * A sentinel connects to a new master up to a second after the switch. With a shorter down-after-milliseconds, it takes
 * that master for dead meanwhile, and would promote the next node that starts.
 */
const doubtingSentinel = (now: TopologySnapshot, master: NodeSnapshot): string | undefined =>
  sentinelViews(now).find(
    ({ view }) =>
      nodeAt(now, view.masterIp, view.masterPort) !== master ||
      view.flags.some((flag) => ['disconnected', 's_down', 'failover_in_progress'].includes(flag)),
  )?.node;

/**
 * The topology, once its sentinels have either chosen a master or stopped trying.
 * @param onChosen is awaited when they first have a master that responds
 * @throws Failure, Cancelled
 */
export function afterFailover(task: Task, onChosen?: () => Promise<unknown>): Promise<TopologySnapshot> {
  const { signal, step } = task.operation;
  let chosenAt: number | undefined;
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const now = await task.monitor.query(task.topology.id);
    const master = sentinelsMaster(now);
    if (master && chosenAt === undefined) await onChosen?.();
    chosenAt = master && (chosenAt ?? performance.now());
    const isRecent = chosenAt !== undefined && performance.now() - chosenAt < CONNECTED_MS;
    const busy = master ? (isRecent ? doubtingSentinel(now, master) : undefined) : activeFailover(now);
    return busy === undefined ? now : new NotYet(`${busy} is failing over`);
  };
  const options = { signal, step, timeoutMs: FAILED_OVER_MS, everyMs: 200 };
  return waitUntil(text('Waiting for the sentinels to finish their failover'), look, options);
}

/** Whether sentinels could replace their master although they were told to wait, because it has been down for too long. */
export const outlastsHold = (topology: TopologySnapshot): boolean =>
  topology.nodes.some(isSuspended) ||
  sentinelViews(topology).some(
    ({ view }) => (view.downForMs ?? 0) > Number(HELD['down-after-milliseconds']) / 2,
  );

/** A replica stands for election within a second of its master's failure, and a second later for each better replica. In ms. */
const ELECTED_MS = 4000;

/**
 * Lets a cluster finish the elections that would replace some stopped masters. One that has not begun needs no wait: a
 * master rejects writes for two seconds after its start (cluster.c, CLUSTER_WRITABLE_DELAY), which outlasts an election.
 * @throws Failure, Cancelled
 */
export async function afterClusterElection(task: Task, nodeIds: readonly string[]): Promise<void> {
  const { monitor, topology, operation } = task;
  const isElecting = (now: TopologySnapshot): boolean =>
    now.nodes.some((node) => nodeIds.includes(masterOf(node, now)?.id ?? '') && isCandidate(node, now));
  if (!isElecting(await monitor.query(topology.id))) return;
  operation.step(text('Waiting for a replica to take over'));
  const pace = { timeoutMs: ELECTED_MS, everyMs: 100, signal: operation.signal };
  await waitWhile(async () => isElecting(await monitor.query(topology.id)), pace);
}

/** The running replicas of those of these cluster nodes that are paused or cut off. Such a master is writable at once. */
export const replicasOfAbsent = (now: TopologySnapshot, nodeIds: readonly string[]): NodeSnapshot[] =>
  now.nodes.filter((node) => {
    const master = masterOf(node, now);
    return master !== undefined && nodeIds.includes(master.id) && isAbsent(master);
  });

/** Whether a replica takes its missing master for failed, and enough masters are left to vote for it. */
function isCandidate(replica: NodeSnapshot, now: TopologySnapshot): boolean {
  const self = selfPeer(replica);
  const view = replica.answer.kind === 'data' ? replica.answer.cluster : undefined;
  const master = masterOf(replica, now);
  if (!self || !view || !master || isPresent(master) || self.flags.includes('nofailover')) return false;
  const hasFailed = peersById(view)
    .get(self.masterId ?? '')
    ?.flags.some((flag) => flag.startsWith('fail'));
  const owners = view.peers.filter(({ slots }) => slots.length > 0);
  return hasFailed === true && isMajority(votingMasters(now).length, owners.length);
}
