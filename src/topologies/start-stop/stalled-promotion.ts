/**
 * A sentinel can choose a replica that has just gone down: a pending attempt to connect counts as a connection (sentinel.c,
 * sentinelReconnectInstance). It promotes that replica as soon as it returns, even if the master is back by then. What that
 * master has and the replica lacks is then lost.
 */

import { errorMessage } from '../../core/model/failure';
import { allSentinelViews } from '../../core/model/health/node-health';
import { isPaused, isRunningAndConnected } from '../../core/model/node-presence';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  dataNodes,
  isNodeAtAddress,
  masterChosenBySentinels,
  promotedNodeInSentinelView,
  promotedReplicaIn,
  sentinelViewsOf,
} from '../../core/model/topology';
import type { RedisServerAccess, TopologyReader } from '../../core/monitor/monitor-interfaces';
import { waitWhile } from '../../core/wait';
import {
  isFailoverBeforePromotion,
  isFailoverBeforeReplicaSelection,
  sentinelResetCommand,
} from '../failover/sentinel-reset';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isExpectedError, wrapServerError } from '../nodes/server-errors';
import { waitWithProgress } from '../nodes/wait';
import { runLockedStep } from '../operations/locks';

/** Whether a sentinel is in a failover that can go on only when a node comes back. */
function isFailoverStalled(view: SentinelView, currentTopology: TopologySnapshot): boolean {
  if (!isFailoverBeforePromotion(view.failoverState) && view.failoverState !== 'wait_promotion') return false;
  const runningNodes = dataNodes(currentTopology).filter(isRunningAndConnected);
  return promotedReplicaIn(view)
    ? !runningNodes.some((node) => node === promotedNodeInSentinelView(view, currentTopology))
    : runningNodes.length === 1;
}

/**
 * Cancels stalled failovers if the sentinels' master is running.
 * @param returningNode a data node that is about to come back, and must not while such a failover goes on
 * @returns a remark for each failover
 * @throws Failure
 */
export async function cancelStalledPromotions(
  scope: TopologyOperationScope<RedisServerAccess>,
  returningNode?: NodeSnapshot,
): Promise<Remark[]> {
  const { monitor, topology: currentTopology, operation } = scope;
  const master = masterChosenBySentinels(currentTopology);
  const remarks: Remark[] = [];
  for (const sentinel of currentTopology.nodes) {
    const [view] = sentinelViewsOf(sentinel);
    if (!master || !view || !isFailoverStalled(view, currentTopology)) continue;
    const { name } = sentinel;
    const cancel = async ({ assertLockHeld }: OperationContext): Promise<unknown> => {
      await assertLockHeld?.();
      return (await monitor.connectionTo(sentinel.id)).run(sentinelResetCommand(view.masterName));
    };
    let what = text(
      '{0} was about to promote a replica that was down, which loses writes now that the master is back. That failover was canceled with SENTINEL RESET.',
      name,
    );
    try {
      await runLockedStep(operation, cancel);
    } catch (error) {
      if (error instanceof LockLostFailure || !isExpectedError(error)) throw error;
      if (returningNode) {
        const refusalMessage = text(
          '{0} was not started, because {1} would promote a replica although the master is back',
          returningNode.name,
          name,
        );
        throw wrapServerError(refusalMessage, error);
      }
      what = text(
        '{0} will promote a replica that is down as soon as that returns, which loses the writes of {1}. That failover could not be canceled ({2}). Leave the replica down until the sentinel has given up.',
        name,
        master.name,
        errorMessage(error),
      );
    }
    remarks.push({ node: master.id, what, reportsFateOfData: true });
  }
  return remarks;
}

/** Sentinels give up an election after 10 s (sentinel.c, sentinel_election_timeout). */
const ELECTION_TIMEOUT_MS = 12_000;

/**
 * For a replica that is about to come back without a master that has more. No block stops the promotion of a chosen
 * replica, and after a reset the sentinel would know no other until that master is back.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function refuseIfChosenForPromotion(
  scope: TopologyOperationScope<TopologyReader>,
  replica: NodeSnapshot,
): Promise<void> {
  const { monitor, topology, operation } = scope;
  let currentTopology = topology;
  const isSelectingReplica = async (): Promise<boolean> => {
    currentTopology = await monitor.queryNodesOrThrow(topology.id);
    return allSentinelViews(currentTopology).some(({ view }) =>
      isFailoverBeforeReplicaSelection(view.failoverState),
    );
  };
  await waitWithProgress(
    operation.reportStep,
    text('Waiting for the sentinels to finish their failover'),
    () =>
      waitWhile(isSelectingReplica, {
        timeoutMs: ELECTION_TIMEOUT_MS,
        intervalMs: 100,
        signal: operation.signal,
      }),
  );
  const isChosenIn = (view: SentinelView) =>
    promotedReplicaIn(view) &&
    (promotedNodeInSentinelView(view, currentTopology) ?? replica).id === replica.id;
  const risk = text('It would promote {0}, which may lack writes of its master.', replica.name);
  for (const { node } of allSentinelViews(currentTopology).filter(({ view }) => isChosenIn(view))) {
    const chosenMessage = text('{0} has chosen {1} for a failover.', node, replica.name);
    assertLossAccepted(operation, [chosenMessage, risk], text('Bring the master back first.'));
  }
  for (const { name } of currentTopology.nodes.filter(
    (node) => node.intendedRole === 'sentinel' && isPaused(node),
  )) {
    const pausedMessage = text('{0} is paused, and may have chosen {1} for a failover.', name, replica.name);
    assertLossAccepted(operation, [pausedMessage, risk], text('Unpause {0} first.', name));
  }
}

/** A reset makes a sentinel forget a paused replica, in whose socket the order to become master may still be waiting. */
export const mayWakeAsMaster = (node: NodeSnapshot, currentTopology: TopologySnapshot): boolean =>
  allSentinelViews(currentTopology).some(
    ({ view }) =>
      isFailoverStalled(view, currentTopology) ||
      !view.replicas.some(({ ip, port }) => isNodeAtAddress(node, ip, port)),
  );
