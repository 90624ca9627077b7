/** Ends what earlier operations have done to block a promotion, and could not undo themselves. */

import type { Application } from '../../core/application';
import { readSentinelPauses, readShutdownRecords } from '../../core/docker/records/shutdown-records';
import { promotionBlocksIn } from '../../core/model/copies/shutdown-record';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { TopologyBusyFailure } from '../../core/sessions/topology-locks';
import type { Remark } from '../nodes/remark';
import { releasePromotionBlocks } from '../promotion-blocks/release-promotion-blocks';
import { runOperation } from '../run-operation';
import { resumePausedSentinels } from './outdated-sentinels';

/**
 * Ends a pause of sentinels that an interrupted operation has left. It locks the topology only if there is one.
 * @param wakingNodeIds the nodes that are about to be woken. If given, only a pause of one of those is ended
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function resumeLeftoverSentinelPauses(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
  wakingNodeIds?: readonly string[],
): Promise<Remark[]> {
  const pauses = await readSentinelPauses(await app.monitor.connect(), topology);
  const hasPause = topology.nodes.some(
    ({ id, container }) =>
      (wakingNodeIds?.includes(id) ?? true) &&
      pauses.some(({ sentinels }) => sentinels.includes(container?.id ?? '')),
  );
  if (!hasPause) return [];
  const progressTitle = text('Unpausing the sentinels of {0}', topology.name);
  const result = runOperation(app, topology, { progressTitle }, operation, (innerOperation) =>
    resumePausedSentinels({ monitor: app.monitor, operation: innerOperation }, topology.id, wakingNodeIds),
  );
  return wakingNodeIds ? result : result.catch(noRemarksIfBusy);
}

/** Scripts start nodes side by side. The operation that is at work ends its own pauses and promotion blocks. */
function noRemarksIfBusy(error: unknown): Remark[] {
  if (error instanceof TopologyBusyFailure) return [];
  throw error;
}

/**
 * Releases the replicas whose promotion was blocked for a master which somebody else has started since.
 * @returns remarks on those that stay blocked
 * @throws Failure, Cancelled
 */
export async function releaseLeftoverPromotionBlocks(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<Remark[]> {
  if (promotionBlocksIn(await readShutdownRecords(await app.monitor.connect(), topology.id)).length === 0)
    return [];
  const progressTitle = text('Allowing failovers in {0} again', topology.name);
  return runOperation(app, topology, { progressTitle }, operation, (innerOperation) =>
    releasePromotionBlocks({ monitor: app.monitor, operation: innerOperation }, topology.id, {
      waitMs: MASTER_RETURN_TIMEOUT_MS,
    }),
  ).catch(noRemarksIfBusy);
}

/** Within this time, sentinels and cluster nodes notice that a master is back. */
const MASTER_RETURN_TIMEOUT_MS = 3000;
