import { Failure, warnOnError } from '../../core/model/failure';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import type { NodeInTopology } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { readPersistence } from '../nodes/persistence';
import { isServerRequestError } from '../nodes/server-errors';
import { describeUnownedSlotKeyLoss } from '../nodes/stranded-keys';
import { awaitAllThenThrow } from '../nodes/wait';
import { saveRdbWithoutWritePause } from './stopping-server';

/**
 * Refuses what no precaution can make safe, before the first of several servers is stopped.
 * @throws LossNotAcceptedFailure, Failure
 */
export async function assertStoppable(
  scope: OperationScope,
  servers: readonly NodeInTopology[],
): Promise<void> {
  const { monitor, operation } = scope;
  const check = async (server: NodeInTopology): Promise<Text[]> => {
    await assertCanExit(monitor, server);
    return describeUnownedSlotKeyLoss(monitor, server.node, 'start');
  };
  // A server that does not respond must still be stoppable.
  const warnUnchecked = ({ node }: NodeInTopology) =>
    warnOnError(monitor.log, `${node.name} could not be checked before its stop`, isServerRequestError);
  const losses = await awaitAllThenThrow(
    servers.map(async (one) => (await check(one).catch(warnUnchecked(one))) ?? []),
  );
  const next = text('Use {0} first, which moves them to their owners.', userActionTitle('repair'));
  assertLossAccepted(operation, losses.flat(), next);
}

/** A server that is configured to save does not exit until it has. */
async function assertCanExit(
  monitor: ServerAndContainerAccess,
  { node, topology }: NodeInTopology,
): Promise<void> {
  if (
    node.pollResult.kind !== 'data' ||
    node.pollResult.server.failedSaveInfoField !== 'rdb_last_bgsave_status'
  )
    return;
  if ((await readPersistence(monitor, { node, topology })) !== 'rdb') return;
  try {
    await saveRdbWithoutWritePause(monitor, node);
  } catch (error) {
    if (!(error instanceof ServerError)) throw error;
    throw new Failure(text('{0} was not stopped, because it cannot save its data', node.name), {
      why: `rdb_last_bgsave_status:err, and SAVE replied ${error.message}`,
      next:
        observedRole(node) === 'master'
          ? text(
              'Fix the cause, which its log shows. Or use {0} to make a replica master, and then kill the node.',
              userActionTitle('failover'),
            )
          : text('Fix the cause, which its log shows. Or kill the node, if its master has all the data.'),
      remedies: ['showLog'],
    });
  }
}
