import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { parseClientList } from '../../core/model/parse/client-list';
import {
  RESTORE_CLIENT,
  SAMPLE_CLIENT,
  SENDER_KEY,
  STOPPED_BY_RESTORE,
} from '../../core/model/sample-traffic';
import { text } from '../../core/model/text';
import type { NodeConnection } from '../../core/redis/connection';
import { timeLimits } from '../../core/time-limits';
import { rest } from '../../core/wait';
import type { KeyRouter } from './key-router';

/** A sender notices within a second that it should stop, unless its process stands still. ms */
const STOP_MS = 5000;

/** False if the server does not list its clients. */
async function hasClient(connection: NodeConnection, prefix: string): Promise<boolean> {
  const [list] = await connection.batch([['CLIENT', 'LIST', 'TYPE', 'normal']], timeLimits.slowReply);
  return typeof list === 'string' && parseClientList(list).some(({ name }) => name.startsWith(prefix));
}

/** A restore would take added or deleted sample keys for its own failure. @throws Failure, NoRoute, NoReply */
export async function refuseDuringRestore(router: KeyRouter): Promise<void> {
  const found = await Promise.all(router.masters.map((node) => hasClient(router.to(node), RESTORE_CLIENT)));
  if (found.includes(true))
    throw new Failure(text('Sample data cannot be changed during a restore'), {
      next: text('Try again when the restore has finished.'),
      remedies: ['retry'],
    });
}

/**
 * Stops the sample traffic of any window, so that a restore does not blame differences on other clients. A sender that
 * does not react is no reason to fail, because its writes change no data.
 * @param connection to the master that has `SENDER_KEY`
 * @throws NoRoute, NoReply, Cancelled
 */
export async function stopTrafficForRestore(
  connection: NodeConnection,
  operation: OperationContext,
): Promise<void> {
  const end = performance.now() + STOP_MS;
  while (performance.now() < end && (await hasClient(connection, SAMPLE_CLIENT))) {
    operation.step(text('Stopping the sample traffic'));
    await connection.batch([['SET', SENDER_KEY, STOPPED_BY_RESTORE, 'XX']], timeLimits.slowReply);
    await rest(250, operation.signal);
  }
}
