import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { parseClientList } from '../../core/model/parse/client-list';
import {
  RESTORE_CLIENT_PREFIX,
  SAMPLE_TRAFFIC_CLIENT_PREFIX,
  TRAFFIC_SENDER_ID_KEY,
  TRAFFIC_STOPPED_BY_RESTORE_VALUE,
} from '../../core/model/sample-traffic';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import type { KeyRouter } from './key-router';

/** A sender notices within a second that it should stop, unless its process is stalled. */
const SENDER_STOP_TIMEOUT_MS = 5000;

/** False if the server does not list its clients. */
async function hasClientNamed(connection: NodeConnection, prefix: string): Promise<boolean> {
  const [clientList] = await connection.runAllSettled(
    [['CLIENT', 'LIST', 'TYPE', 'normal']],
    timeLimits.slowReply,
  );
  return (
    typeof clientList === 'string' && parseClientList(clientList).some(({ name }) => name.startsWith(prefix))
  );
}

/** A restore would take added or deleted sample keys for its own failure. @throws Failure, NoRouteError, NoReplyError */
export async function assertNoRestoreRunning(router: KeyRouter): Promise<void> {
  const hasRestoreClient = await Promise.all(
    router.masters.map((node) => hasClientNamed(router.connectionTo(node), RESTORE_CLIENT_PREFIX)),
  );
  if (hasRestoreClient.includes(true))
    throw new Failure(text('Sample data cannot be changed during a restore'), {
      next: text('Try again when the restore has finished.'),
      remedies: ['retry'],
    });
}

/**
 * Stops the sample traffic of any window, so that a restore does not blame differences on other clients. A sender that
 * does not react is no reason to fail, because its writes change no data.
 * @param connection to the master that has `TRAFFIC_SENDER_ID_KEY`
 * @throws NoRouteError, NoReplyError, Cancelled
 */
export async function stopTrafficForRestore(
  connection: NodeConnection,
  operation: OperationContext,
): Promise<void> {
  const deadline = performance.now() + SENDER_STOP_TIMEOUT_MS;
  while (performance.now() < deadline && (await hasClientNamed(connection, SAMPLE_TRAFFIC_CLIENT_PREFIX))) {
    operation.reportStep(text('Stopping the sample traffic'));
    await connection.runAllSettled(
      [['SET', TRAFFIC_SENDER_ID_KEY, TRAFFIC_STOPPED_BY_RESTORE_VALUE, 'XX']],
      timeLimits.slowReply,
    );
    await cancelableDelay(250, operation.signal);
  }
}
