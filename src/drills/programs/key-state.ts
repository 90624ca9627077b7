import { errorMessage } from '../../core/model/failure';
import type { ServerAccess } from '../../core/monitor/roles';
import { NodeConnection } from '../../core/redis/connection';
import { ServerError } from '../../core/redis/reply';
import type { KeyPlace, KeyState } from './locks/watched-lock';

/** Asks a node for the type and expiry of a key. Undefined if it does not tell. */
export async function readKeyState(
  monitor: ServerAccess,
  topologyId: string,
  { node, database, key }: KeyPlace,
): Promise<KeyState | undefined> {
  const id = monitor.store.get(topologyId)?.nodes.find(({ name }) => name === node)?.id;
  const target = id === undefined ? undefined : monitor.targetTo(id);
  if (!target) return undefined;
  // The shared connection has to stay in database 0.
  const connection = new NodeConnection(target);
  const bytes = Buffer.from(key, 'latin1');
  try {
    if (database > 0) await connection.run(['SELECT', String(database)]);
    const replies = await connection.batchBytes([
      ['PTTL', bytes],
      ['TYPE', bytes],
    ]);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    const expiresInMs = Number(replies[0]);
    return { type: expiresInMs === -2 ? 'none' : String(replies[1]), expiresInMs };
  } catch (error) {
    monitor.log.warn(`the expiry of a lock on ${node} could not be read: ${errorMessage(error)}`);
    return undefined;
  } finally {
    connection.close();
  }
}
