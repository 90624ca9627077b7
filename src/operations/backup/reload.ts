/** Makes a running master load its snapshot file. Unlike a restart, that keeps its role, clients, users and settings. */

import { Failure } from '../../domain/failure';
import type { OperationContext } from '../../domain/operation-context';
import { parseInfo } from '../../domain/parse/info';
import { text } from '../../domain/text';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { NodeConnection } from '../../redis/connection';
import { NoRoute } from '../../redis/dial';
import { LOADED_MS } from '../temporary-server';
import { idle } from './consistent-save';
import { infoOf, runIn, type Server, tryIn } from './keyspace';
import type { Master } from './restore-target';

/** Connects from inside the container, as `enable-debug-command local` requires. */
async function locally<T>(
  monitor: EngineMonitor,
  { name, node }: Master,
  act: (server: Server) => Promise<T>,
): Promise<T> {
  const target = monitor.targetTo(node.id);
  if (!target) throw new Failure(text('Node {0} no longer exists.', name));
  const connection = new NodeConnection({ ...target, address: undefined, published: undefined });
  try {
    return await act({ name, connection });
  } finally {
    connection.close();
  }
}

export async function allowsDebug(monitor: EngineMonitor, master: Master): Promise<boolean> {
  try {
    const [help] = await locally(monitor, master, (server) => tryIn(server, 0, [['DEBUG', 'HELP']]));
    return Array.isArray(help);
  } catch (error) {
    // It does not listen on its loopback address.
    if (error instanceof NoRoute && error.how === 'refused') return false;
    throw error;
  }
}

/**
 * What is loaded reaches neither replicas nor the append-only file, so both have to start over. All of that is sent at
 * once: the master then finishes it even if this process dies.
 * @param putFile puts the snapshot in place
 * @returns the master's new replication id, once it has loaded the file
 * @throws Failure, Cancelled
 */
export function reload(
  monitor: EngineMonitor,
  master: Master,
  putFile: () => Promise<void>,
  { signal, proveLock }: OperationContext,
): Promise<string> {
  return locally(monitor, master, async (server) => {
    const hasAof = (await infoOf(server, 'persistence')).get('aof_enabled') === '1';
    await idle(master, signal);
    await proveLock?.();
    await putFile();
    await proveLock?.();
    historyOf(master, await infoOf(server, 'replication'));
    const commands = [
      // First, so that a master that is replaced while it loads cannot continue its successor's history.
      ['DEBUG', 'CHANGE-REPL-ID'],
      ['DEBUG', 'RELOAD', 'NOSAVE'],
      ['CLIENT', 'KILL', 'TYPE', 'replica'],
      ...(hasAof ? [['BGREWRITEAOF']] : []),
      ['INFO', 'replication'],
    ];
    return historyOf(master, parseInfo(String((await runIn(server, 0, commands, LOADED_MS)).at(-1))));
  });
}

/**
 * The replication id in a master's INFO.
 * @param expected the id that it has unless it has restarted, or was a replica for a while
 * @throws Failure if it has another id or role
 */
export function historyOf({ name }: Server, info: ReadonlyMap<string, string>, expected?: string): string {
  const id = info.get('master_replid') ?? '';
  if (info.get('role') === 'master' && id === (expected ?? id)) return id;
  throw new Failure(text('{0} stopped being master during the restore', name), { remedies: ['retry'] });
}

/** Waits until what was reloaded is in the append-only file, if there is one. @throws Failure, Cancelled */
export async function rewritten(master: Server, signal: AbortSignal): Promise<void> {
  await idle(master, signal);
  if (!hasFailedRewrite(await infoOf(master, 'persistence'))) return;
  throw new Failure(text('{0} could not write its snapshot', master.name), {
    why: 'aof_last_bgrewrite_status:err',
    next: text('Check its log; a full disk is the usual cause.'),
  });
}

export const hasFailedRewrite = (info: ReadonlyMap<string, string>): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_bgrewrite_status') !== 'ok';
