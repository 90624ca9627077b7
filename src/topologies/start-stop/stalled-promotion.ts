/**
 * A sentinel can choose a replica that has just gone down: a pending attempt to connect counts as a connection (sentinel.c,
 * sentinelReconnectInstance). It promotes that replica as soon as it returns, even if the master is back by then. What that
 * master has and the replica lacks is then lost.
 */

import { errorMessage } from '../../core/model/failure';
import { sentinelViews } from '../../core/model/health/node-health';
import { isPaused, isPresent } from '../../core/model/node-presence';
import { LockLost, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { chosenIn, dataNodes, isAt, promotedIn, sentinelsMaster, viewsOf } from '../../core/model/topology';
import { waitWhile } from '../../core/wait';
import { isBeforeChoice, isBeforePromotion, resetCommand } from '../failover/sentinel-reset';
import { explained, isForeseen, type Remark, type Task } from '../nodes/node-handle';
import { reportingWait } from '../nodes/wait';

/** Whether a sentinel is in a failover that can go on only when a node comes back. */
function isStalled(view: SentinelView, now: TopologySnapshot): boolean {
  if (!isBeforePromotion(view.failoverState) && view.failoverState !== 'wait_promotion') return false;
  const present = dataNodes(now).filter(isPresent);
  return chosenIn(view) ? !present.some((node) => node === promotedIn(view, now)) : present.length === 1;
}

/**
 * Cancels such failovers if the sentinels' master is running.
 * @param returning a data node that is about to come back, and must not while such a failover goes on
 * @returns a remark for each
 * @throws Failure
 */
export async function cancelStalledPromotions(task: Task, returning?: NodeSnapshot): Promise<Remark[]> {
  const { monitor, topology: now, operation } = task;
  const master = sentinelsMaster(now);
  const remarks: Remark[] = [];
  for (const sentinel of now.nodes) {
    const [view] = viewsOf(sentinel);
    if (!master || !view || !isStalled(view, now)) continue;
    const { name } = sentinel;
    const cancel = async ({ proveLock }: OperationContext): Promise<unknown> => {
      await proveLock?.();
      return (await monitor.connectionTo(sentinel.id)).run(resetCommand(view.masterName));
    };
    let what = text(
      '{0} was about to promote a replica that was down, which loses writes now that the master is back. That failover was canceled with SENTINEL RESET.',
      name,
    );
    try {
      await (operation.withLock?.(cancel) ?? cancel(operation));
    } catch (error) {
      if (error instanceof LockLost || !isForeseen(error)) throw error;
      if (returning) {
        const refused = text(
          '{0} was not started, because {1} would promote a replica although the master is back',
          returning.name,
          name,
        );
        throw explained(refused, error);
      }
      what = text(
        '{0} will promote a replica that is down as soon as that returns, which loses the writes of {1}. That failover could not be canceled ({2}). Leave the replica down until the sentinel has given up.',
        name,
        master.name,
        errorMessage(error),
      );
    }
    remarks.push({ node: master.id, what, isAboutData: true });
  }
  return remarks;
}

/** Sentinels give up an election after 10 s (sentinel.c, sentinel_election_timeout). In ms. */
const ELECTION_MS = 12_000;

/**
 * For a replica that is about to come back without a master that has more. No hold stops the promotion of a chosen replica,
 * and after a reset the sentinel would know no other until that master is back.
 * @throws LossRefused, Failure, Cancelled
 */
export async function refuseIfChosen(task: Task, replica: NodeSnapshot): Promise<void> {
  const { monitor, topology, operation } = task;
  let now = topology;
  const isChoosing = async (): Promise<boolean> => {
    now = await monitor.query(topology.id);
    return sentinelViews(now).some(({ view }) => isBeforeChoice(view.failoverState));
  };
  await reportingWait(operation.step, text('Waiting for the sentinels to finish their failover'), () =>
    waitWhile(isChoosing, { timeoutMs: ELECTION_MS, everyMs: 100, signal: operation.signal }),
  );
  const isChosenIn = (view: SentinelView) =>
    chosenIn(view) && (promotedIn(view, now) ?? replica).id === replica.id;
  const risk = text('It would promote {0}, which may lack writes of its master.', replica.name);
  for (const { node } of sentinelViews(now).filter(({ view }) => isChosenIn(view))) {
    const chosen = text('{0} has chosen {1} for a failover.', node, replica.name);
    refuseLoss(operation, [chosen, risk], text('Bring the master back first.'));
  }
  for (const { name } of now.nodes.filter((node) => node.intended === 'sentinel' && isPaused(node))) {
    const unseen = text('{0} is paused, and may have chosen {1} for a failover.', name, replica.name);
    refuseLoss(operation, [unseen, risk], text('Unpause {0} first.', name));
  }
}

/** A reset makes a sentinel forget a paused replica, in whose socket the order to become master may still be waiting. */
export const mayWakeAsMaster = (node: NodeSnapshot, now: TopologySnapshot): boolean =>
  sentinelViews(now).some(
    ({ view }) => isStalled(view, now) || !view.replicas.some(({ ip, port }) => isAt(node, ip, port)),
  );
