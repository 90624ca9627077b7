/**
 * A sentinel can choose a replica that has just gone down: a pending attempt to connect counts as a connection (sentinel.c,
 * sentinelReconnectInstance). It promotes that replica as soon as it returns, even if the master is back by then. What that
 * master has and the replica lacks is then lost.
 */

import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { dataNodes, isPresent, nodeAt, viewsOf } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { isBeforePromotion, resetCommand } from '../failover/sentinel-reset';
import { failWith } from '../nodes/node-handle';

/** Whether a sentinel is in a failover that can go on only when a node comes back. */
function isStalled({ failoverState, replicas }: SentinelView, now: TopologySnapshot): boolean {
  if (!isBeforePromotion(failoverState) && failoverState !== 'wait_promotion') return false;
  const present = dataNodes(now).filter(isPresent);
  const chosen = replicas.find(({ flags }) => flags.includes('promoted'));
  return chosen
    ? !present.some((node) => node === nodeAt(now, chosen.ip, chosen.port))
    : present.length === 1;
}

/**
 * Cancels such failovers before a data node comes back.
 * @param now in which the sentinels' master is running
 * @returns a remark for each
 * @throws Failure if one cannot be canceled
 */
export async function cancelStalledPromotions(
  monitor: NodeControl,
  now: TopologySnapshot,
  returning: NodeSnapshot,
  operation: OperationContext,
): Promise<Text[]> {
  const remarks: Text[] = [];
  for (const sentinel of now.nodes) {
    const [view] = viewsOf(sentinel);
    if (!view || !isStalled(view, now)) continue;
    const cancel = async ({ proveLock }: OperationContext): Promise<unknown> => {
      await proveLock?.();
      return (await monitor.connectionTo(sentinel.id)).run(resetCommand(view.masterName));
    };
    const refused = text(
      '{0} was not started, because {1} would promote a replica although the master is back',
      returning.name,
      sentinel.name,
    );
    await (operation.withLock?.(cancel) ?? cancel(operation)).catch(failWith(refused));
    const what = text(
      '{0} was about to promote a replica that was down, which loses writes now that the master is back. That failover was canceled with SENTINEL RESET.',
      sentinel.name,
    );
    remarks.push(what);
  }
  return remarks;
}
