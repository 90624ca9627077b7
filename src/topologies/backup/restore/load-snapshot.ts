/** Makes a running master load its snapshot file. Unlike a restart, that keeps its role, clients, users and settings. */

import type { StagedFile } from '../../../core/docker/files/file-streams';
import { errorMessage, Failure, throwIfCancelled, warnOf } from '../../../core/model/failure';
import { keysIn, parseInfo } from '../../../core/model/parse/info';
import { type Text, text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { ServerAccess, TopologyReader } from '../../../core/monitor/roles';
import { NodeConnection } from '../../../core/redis/connection';
import { NoRoute } from '../../../core/redis/dial';
import { rest } from '../../../core/wait';
import { infoOf, runIn, type Server, settingOf, tryIn } from '../../compare-data/keyspace';
import { ownConnection, targetOf, type Work } from '../../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../../nodes/wait';
import { LOADED_MS } from '../../servers/temporary-server';
import { changeSettings } from '../../temporary-changes/note-changes';
import { type DumpFile, idle, isSaving, tidy } from '../snapshots/consistent-save';
import type { Master } from './restore-target';

/** How long replicas may take to receive the last writes, or to begin a synchronization, in ms. */
export const REPLICAS_MS = 30_000;

/** A snapshot that waits in its master's folder. */
export interface StagedSnapshot {
  readonly master: Master;
  readonly file: StagedFile;
  readonly dumpFile: DumpFile;
  /** Whether the shard's nodes go on compressing snapshots during the restore. */
  readonly compresses: boolean;
}

export interface LoadedShard extends Pick<Reloaded, 'counts'> {
  readonly master: Master;
  /** The number of its replicas, and of those that have loaded and stored the data. */
  readonly replicas: number;
  readonly synchronized: number;
}

/**
 * Has an empty master load its snapshot, and its replicas synchronize. A cancellation waits for the
 * servers, which cannot be interrupted, so that the previous data can be put back on all of them.
 * @param isExpendable whether the topology counts as incomplete should this process die
 * @throws Failure, Cancelled
 */
export async function loadSnapshot(
  work: Work,
  shard: StagedSnapshot,
  isExpendable = false,
): Promise<LoadedShard> {
  const { monitor, operation } = work;
  const { master, file, dumpFile } = shard;
  const replicas = master.replicas.map((node) => ({
    name: node.name,
    connection: ownConnection(monitor, node),
  }));
  // Only speed and the size of files depend on this, so the errors of a node are just logged.
  await using _ = await changeSettings(
    monitor,
    shard.compresses ? [] : [master.node, ...master.replicas],
    { rdbcompression: 'no' },
    ({ name }, error) => warnOf(monitor.log, `${name}: rdbcompression was not set`)(error),
  );
  try {
    operation.step(text('{0} is loading its snapshot', master.name));
    const loaded = await reload(work, master, file.install, isExpendable);
    if (isExpendable) await rewriteAfterSync(master, replicas.length, operation.signal);
    const { history } = loaded;
    const following = settleAll(replicas.map((replica) => follows(monitor, replica, master, history)));
    operation.step(text('Waiting for the nodes to store the data'));
    await Promise.allSettled([following]);
    // Also after a failure or cancellation: the synchronization has left a snapshot of the new data.
    await operation.proveLock?.();
    await tidy(await monitor.connect(), containerOf(master.node).id, master, dumpFile, monitor.log);
    await following;
    await rewritten(master, operation.signal);
    historyOf(master, await infoOf(master, 'replication'), history);

    throwIfCancelled(operation.signal);
    return {
      master,
      counts: loaded.counts,
      replicas: replicas.length,
      synchronized: (await following).filter(Boolean).length,
    };
  } finally {
    for (const { connection } of replicas) connection.close();
  }
}

export const unconfirmedReplicas = ({ name }: Server, confirmed: number, all: number): Text =>
  text(
    'Only {0} of the {1} replicas of {2} have confirmed that they received the data.',
    confirmed,
    all,
    name,
  );

/**
 * Waits until a replica reports its master's new history, and has stored the data.
 * @returns false if it stops working on that
 * @throws Failure if the master has been replaced or restarted
 */
async function follows(
  { log }: Pick<TopologyReader, 'log'>,
  replica: Server,
  master: Server,
  history: string,
): Promise<boolean> {
  const end = performance.now() + LOADED_MS;
  let activeAt = performance.now();
  let why = 'it did not finish in time';
  while (performance.now() < Math.min(end, activeAt + REPLICAS_MS)) {
    const ofMaster = await infoOf(master);
    historyOf(master, ofMaster, history);
    try {
      const info = parseInfo(String(await replica.connection.run(['INFO'], REPLICAS_MS)));
      const hasData = info.get('master_replid') === history && info.get('master_link_status') === 'up';
      if (hasData && (hasFailedRewrite(info) || !isSaving(info))) return !hasFailedRewrite(info);
      if (info.get('master_sync_in_progress') === '1' || isSaving(info) || isSaving(ofMaster))
        activeAt = performance.now();
    } catch (error) {
      why = errorMessage(error);
    }
    await rest(100);
  }
  log.warn(`${replica.name} has not synchronized: ${why}`);
  return false;
}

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
  using connection = new NodeConnection({ ...target, address: undefined, published: undefined });
  return await act({ name, connection });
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

interface Reloaded {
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
  { monitor, operation: { signal, proveLock } }: Work,
  master: Master,
  putFile: () => Promise<void>,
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
    const counts = { keys: keysIn(after), expired: Number(after.get('rdb_last_load_keys_expired')) };
    return { history: historyOf(master, after), counts: verifies && isUntouched ? counts : undefined };
  });
}

/**
 * The replication id in a master's INFO.
 * @param expected the id that it has unless it has restarted, or was a replica for a while
 * @throws Failure if it has another id or role
 */
function historyOf({ name }: Server, info: ReadonlyMap<string, string>, expected?: string): string {
  const id = info.get('master_replid') ?? '';
  if (info.get('role') === 'master' && id === (expected ?? id)) return id;
  throw noLongerMaster(name);
}

export const noLongerMaster = (name: string): Failure =>
  new Failure(text('{0} stopped being master during the restore', name), { remedies: ['retry'] });

/**
 * A server saves one file at a time. If the replicas' snapshot comes first, they load it during the rewrite.
 * @throws Failure, Cancelled
 */
async function rewriteAfterSync(master: Server, replicas: number, signal: AbortSignal): Promise<void> {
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

const hasFailedRewrite = (info: ReadonlyMap<string, string>): boolean =>
  info.get('aof_enabled') === '1' && info.get('aof_last_bgrewrite_status') !== 'ok';
