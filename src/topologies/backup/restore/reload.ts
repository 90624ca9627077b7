/** Makes a running master load its snapshot file. Unlike a restart, that keeps its role, clients, users and settings. */

import { Failure } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import { parseInfo } from '../../../core/model/parse/info';
import { text } from '../../../core/model/text';
import type { ServerAccess } from '../../../core/monitor/roles';
import { NodeConnection } from '../../../core/redis/connection';
import { NoRoute } from '../../../core/redis/dial';
import { infoOf, keyCounts, runIn, type Server, settingOf, sum, tryIn } from '../../compare-data/keyspace';
import { targetOf } from '../../nodes/node-handle';
import { NotYet, waitUntil } from '../../nodes/wait';
import { LOADED_MS } from '../../servers/temporary-server';
import { idle, isSaving } from '../snapshots/consistent-save';
import type { Master } from './restore-target';

/** How long replicas may take to receive the last writes, or to begin a synchronization, in ms. */
export const REPLICAS_MS = 30_000;

/**
 * Connects from inside the container, as `enable-debug-command local` requires. Not as the loader of a lockout: deleting
 * that user would drop the commands that wait behind a reload.
 */
async function locally<T>(
  monitor: ServerAccess,
  { name, node }: Master,
  act: (server: Server) => Promise<T>,
): Promise<T> {
  const target = targetOf(monitor, node);
  const connection = new NodeConnection({ ...target, address: undefined, published: undefined });
  try {
    return await act({ name, connection });
  } finally {
    connection.close();
  }
}

export async function allowsDebug(monitor: ServerAccess, master: Master): Promise<boolean> {
  try {
    const [help] = await locally(monitor, master, (server) => tryIn(server, 0, [['DEBUG', 'HELP']]));
    return Array.isArray(help);
  } catch (error) {
    // It does not listen on its loopback address.
    if (error instanceof NoRoute && error.how === 'refused') return false;
    throw error;
  }
}

/** Not all versions count a snapshot that is saved in the foreground. */
const SAVE_FIELDS = ['rdb_saves', 'rdb_last_save_time'];

export interface Reloaded {
  /** The master's new replication id. */
  readonly history: string;
  /**
   * The keys that it had right after loading, and those in the file that had expired. Undefined if it may have replaced the
   * file by a snapshot of its own, or does not verify checksums.
   */
  readonly counts: { readonly keys: number; readonly expired: number } | undefined;
}

/**
 * What is loaded reaches neither replicas nor the append-only file, so both have to start over. All of that is sent at
 * once: the master then finishes it even if this process dies.
 * @param putFile puts the snapshot in place
 * @param isExpendable lets replicas synchronize first, and leaves the rewrite to {@link rewriteAfterSync}
 * @throws Failure, Cancelled
 */
export function reload(
  monitor: ServerAccess,
  master: Master,
  putFile: () => Promise<void>,
  { signal, proveLock }: OperationContext,
  isExpendable = false,
): Promise<Reloaded> {
  return locally(monitor, master, async (server) => {
    const verifies = (await settingOf(server, 'rdbchecksum')) === 'yes';
    await idle(master, signal);
    const before = await infoOf(server, 'persistence');
    const hasAof = before.get('aof_enabled') === '1';
    await proveLock?.();
    await putFile();
    await proveLock?.();
    // As the loader, which fails if clients have been let in again.
    historyOf(master, await infoOf(master, 'replication'));
    const commands = [
      // First, so that a master that is replaced while it loads cannot continue its successor's history.
      ['DEBUG', 'CHANGE-REPL-ID'],
      ['DEBUG', 'RELOAD', 'NOSAVE'],
      ['CLIENT', 'KILL', 'TYPE', 'replica'],
      ...(hasAof && !isExpendable ? [['BGREWRITEAOF']] : []),
      ['INFO'],
    ];
    const after = parseInfo(String((await runIn(server, 0, commands, LOADED_MS)).at(-1)));
    const isUntouched =
      !isSaving(before) && SAVE_FIELDS.every((field) => before.get(field) === after.get(field));
    const counts = {
      keys: sum(keyCounts(after).values()),
      expired: Number(after.get('rdb_last_load_keys_expired')),
    };
    return { history: historyOf(master, after), counts: verifies && isUntouched ? counts : undefined };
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

/**
 * A server saves one file at a time. If the replicas' snapshot comes first, they load it during the rewrite.
 * @throws Failure, Cancelled
 */
export async function rewriteAfterSync(master: Server, replicas: number, signal: AbortSignal): Promise<void> {
  const info = await waitUntil(
    text('Waiting for the nodes to store the data'),
    async () => {
      const now = await infoOf(master);
      return Number(now.get('connected_slaves')) >= replicas
        ? now
        : new NotYet('a replica has not reconnected');
    },
    { signal, timeoutMs: REPLICAS_MS, everyMs: 10 },
  );
  if (info.get('aof_enabled') === '1') await runIn(master, 0, [['BGREWRITEAOF']]);
}

/** Waits until what was reloaded is in the append-only file, if there is one. @throws Failure, Cancelled */
export async function rewritten(master: Server, signal: AbortSignal): Promise<void> {
  await idle(master, signal);
  if (!hasFailedRewrite(await infoOf(master, 'persistence'))) return;
  throw new Failure(text('{0} could not write its snapshot', master.name), {
    why: 'aof_last_bgrewrite_status:err',
    next: text('A full disk is the usual cause. The node’s log has the exact error.'),
  });
}

export const hasFailedRewrite = (info: ReadonlyMap<string, string>): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_bgrewrite_status') !== 'ok';
