/** A master that comes back during an election accepts writes until it is demoted, and they are lost. */

import { myselfEntryOf, peersById } from '../../core/model/cluster-facts';
import { allSentinelViews } from '../../core/model/health/node-health';
import { isPausedOrCutOff, isRunningAndConnected } from '../../core/model/node-presence';
import { PROMOTION_BLOCK_VALUES } from '../../core/model/observed/promotion-block';
import { isMajority } from '../../core/model/sizes';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findNodeAt, masterChosenBySentinels, masterOf, slotOwningMasters } from '../../core/model/topology';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { waitWhile } from '../../core/wait';
import { isFailoverBeforePromotion } from '../failover/sentinel-reset';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { findFailingOverSentinel } from '../nodes/shard-roles';
import { ConditionNotMet, waitUntil } from '../nodes/wait';

/** Within this time, sentinels complete or abandon a failover that is in progress. */
export const SENTINEL_FAILOVER_TIMEOUT_MS = 60_000;

/** TILT mode may last for as long as the master is down. suspended-failover.ts cancels such a failover afterwards. */
const hasSuspendedFailover = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'sentinel' &&
  pollResult.isInTilt &&
  pollResult.masterViews.some((view) => isFailoverBeforePromotion(view.failoverState));

const findActivelyFailingOverSentinel = (currentTopology: TopologySnapshot): string | undefined =>
  findFailingOverSentinel({
    ...currentTopology,
    nodes: currentTopology.nodes.filter((node) => !hasSuspendedFailover(node)),
  });

/** Sentinels that can reach a new master have connected to it within this time. */
const SENTINEL_CONNECT_GRACE_MS = 3000;

/**
 * A sentinel connects to a new master up to a second after the switch. With a shorter down-after-milliseconds, it takes
 * that master for dead meanwhile, and would promote the next node that starts.
 */
const findDisagreeingSentinel = (
  currentTopology: TopologySnapshot,
  master: NodeSnapshot,
): string | undefined =>
  allSentinelViews(currentTopology).find(
    ({ view }) =>
      findNodeAt(currentTopology, view.masterIp, view.masterPort) !== master ||
      view.flags.some((flag) => ['disconnected', 's_down', 'failover_in_progress'].includes(flag)),
  )?.node;

/**
 * The topology, once its sentinels have either chosen a master or stopped trying.
 * @param onMasterChosen is awaited when they first have a master that responds
 * @throws Failure, Cancelled
 */
export function waitForSentinelFailover(
  scope: TopologyOperationScope<TopologyReader>,
  onMasterChosen?: () => Promise<unknown>,
): Promise<TopologySnapshot> {
  const { signal, reportStep: step } = scope.operation;
  let masterChosenAt: number | undefined;
  const check = async (): Promise<TopologySnapshot | ConditionNotMet> => {
    const currentTopology = await scope.monitor.queryNodesOrThrow(scope.topology.id);
    const master = masterChosenBySentinels(currentTopology);
    if (master && masterChosenAt === undefined) await onMasterChosen?.();
    masterChosenAt = master && (masterChosenAt ?? performance.now());
    const isChoiceRecent =
      masterChosenAt !== undefined && performance.now() - masterChosenAt < SENTINEL_CONNECT_GRACE_MS;
    const failingOverSentinel = master
      ? isChoiceRecent
        ? findDisagreeingSentinel(currentTopology, master)
        : undefined
      : findActivelyFailingOverSentinel(currentTopology);
    return failingOverSentinel === undefined
      ? currentTopology
      : new ConditionNotMet(`${failingOverSentinel} is failing over`);
  };
  const options = { signal, reportStep: step, timeoutMs: SENTINEL_FAILOVER_TIMEOUT_MS, pollIntervalMs: 200 };
  return waitUntil(text('Waiting for the sentinels to finish their failover'), check, options);
}

/** Whether sentinels could replace their master although they were told to wait, because it has been down for too long. */
export const hasOutageOutlastedPromotionBlock = (topology: TopologySnapshot): boolean =>
  topology.nodes.some(hasSuspendedFailover) ||
  allSentinelViews(topology).some(
    ({ view }) => (view.downForMs ?? 0) > Number(PROMOTION_BLOCK_VALUES['down-after-milliseconds']) / 2,
  );

/**
 * A replica stands for election within a second of its master's failure, and a second later for each better replica.
 */
const ELECTION_TIMEOUT_MS = 4000;

/**
 * Lets a cluster finish the elections that would replace some stopped masters. One that has not begun needs no wait: a
 * master rejects writes for two seconds after its start (cluster.c, CLUSTER_WRITABLE_DELAY), which outlasts an election.
 * @throws Failure, Cancelled
 */
export async function waitForClusterElection(
  scope: TopologyOperationScope<TopologyReader>,
  nodeIds: readonly string[],
): Promise<void> {
  const { monitor, topology, operation } = scope;
  const isElecting = (currentTopology: TopologySnapshot): boolean =>
    currentTopology.nodes.some(
      (node) =>
        nodeIds.includes(masterOf(node, currentTopology)?.id ?? '') &&
        isElectionCandidate(node, currentTopology),
    );
  if (!isElecting(await monitor.queryNodesOrThrow(topology.id))) return;
  operation.reportStep(text('Waiting for a replica to take over'));
  const pollOptions = { timeoutMs: ELECTION_TIMEOUT_MS, intervalMs: 100, signal: operation.signal };
  await waitWhile(async () => isElecting(await monitor.queryNodesOrThrow(topology.id)), pollOptions);
}

/**
 * The running replicas of the given cluster masters that are paused or cut off. Such a master is writable at once when
 * it returns.
 */
export const replicasOfPausedOrCutOffMasters = (
  currentTopology: TopologySnapshot,
  nodeIds: readonly string[],
): NodeSnapshot[] =>
  currentTopology.nodes.filter((node) => {
    const master = masterOf(node, currentTopology);
    return master !== undefined && nodeIds.includes(master.id) && isPausedOrCutOff(master);
  });

/** Whether a replica takes its missing master for failed, and enough masters are left to vote for it. */
function isElectionCandidate(replica: NodeSnapshot, currentTopology: TopologySnapshot): boolean {
  const myselfEntry = myselfEntryOf(replica);
  const view = replica.pollResult.kind === 'data' ? replica.pollResult.cluster : undefined;
  const master = masterOf(replica, currentTopology);
  if (
    !myselfEntry ||
    !view ||
    !master ||
    isRunningAndConnected(master) ||
    myselfEntry.flags.includes('nofailover')
  )
    return false;
  const hasFailed = peersById(view)
    .get(myselfEntry.masterId ?? '')
    ?.flags.some((flag) => flag.startsWith('fail'));
  const owners = view.peers.filter(({ slots }) => slots.length > 0);
  return hasFailed === true && isMajority(slotOwningMasters(currentTopology).length, owners.length);
}
