import { errorMessage, throwIfCancelled } from '../../domain/failure';
import { NEVER, type OperationContext } from '../../domain/operation-context';
import { parseInfo } from '../../domain/parse/info';
import { text } from '../../domain/text';
import { containerOf } from '../../domain/topology';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { ownConnection } from '../node-handle';
import { LOADED_MS } from '../temporary-server';
import { rest, settleAll } from '../wait';
import { compareValues } from './compare-keys';
import { isSaving, tidy } from './consistent-save';
import { digestOf, digestsMatch } from './data-digest';
import { infoOf, listOf, runIn, type Server, settingOf } from './keyspace';
import { hasFailedRewrite, historyOf, reload, rewritten } from './reload';
import type { Master } from './restore-target';
import type { StagedShard } from './stage-snapshots';

/** How long replicas may take to receive the last writes, or to begin a synchronization, in ms. */
export const REPLICAS_MS = 30_000;

export interface LoadedShard {
  readonly master: Master;
  /** False if only a comparison of each key can tell. */
  readonly isSame: boolean;
  /** The number of module values of which only type and expiry were compared. */
  readonly unchecked: number;
  /** The number of its replicas, and of those that have loaded and stored the data. */
  readonly replicas: number;
  readonly synchronized: number;
}

/**
 * Has an empty master load its snapshot, and checks its keys while its replicas synchronize. A cancellation waits for the
 * servers, which cannot be interrupted, so that the previous data can be put back on all of them.
 * @param compared called with the number of keys in each batch
 * @throws Failure, Cancelled
 */
export async function loadSnapshot(
  monitor: EngineMonitor,
  shard: StagedShard,
  compared: (keys: number) => void,
  operation: OperationContext,
): Promise<LoadedShard> {
  const { master, file, dumpFile } = shard;
  const replicas = shard.replicas.map((node) => ({
    name: node.name,
    connection: ownConnection(monitor, node),
  }));
  const resume = await pauseCompression(monitor, shard.compresses ? [] : [master, ...replicas]);
  try {
    operation.step(text('{0} is loading its snapshot', master.name));
    const history = await reload(monitor, master, file.install, operation);
    const following = settleAll(replicas.map((replica) => follows(monitor, replica, master, history)));
    const checking = check(shard, compared, operation.signal).finally(() =>
      operation.step(text('Waiting for the nodes to store the data')),
    );
    await Promise.allSettled([checking, following]);
    // Also after a failure or cancellation: the synchronization has left a snapshot of the new data.
    await operation.proveLock?.();
    await tidy(await monitor.connect(), containerOf(master.node).id, master, dumpFile, monitor.log);
    await Promise.all([checking, following]);
    await rewritten(master, operation.signal);
    historyOf(master, await infoOf(master, 'replication'), history);
    // Keys are quicker to compare one by one if both sides compress them alike.
    await runIn(shard.source, 0, [['CONFIG', 'SET', 'rdbcompression', 'yes']]);
    throwIfCancelled(operation.signal);
    return {
      master,
      ...(await checking),
      replicas: replicas.length,
      synchronized: (await following).filter(Boolean).length,
    };
  } finally {
    await resume();
    for (const { connection } of replicas) connection.close();
  }
}

/** Only speed and the size of files depend on this, so failures are just logged. @returns what turns it on again */
async function pauseCompression(
  { log }: EngineMonitor,
  servers: readonly Server[],
): Promise<() => Promise<unknown>> {
  const paused: Server[] = [];
  const set = ({ connection }: Server, value: string): Promise<unknown> =>
    connection.run(['CONFIG', 'SET', 'rdbcompression', value], REPLICAS_MS);
  const onEach = (all: readonly Server[], act: (server: Server) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      all.map((server) =>
        act(server).catch((error: unknown) =>
          log.warn(`${server.name}: rdbcompression was not set: ${errorMessage(error)}`),
        ),
      ),
    );
  await onEach(servers, async (server) => {
    if ((await settingOf(server, 'rdbcompression')) !== 'yes') return;
    paused.push(server);
    await set(server, 'no');
  });
  return () => onEach(paused, (server) => set(server, 'yes'));
}

async function check(
  { source, master, expected, soon }: StagedShard,
  compared: (keys: number) => void,
  signal: AbortSignal,
): Promise<Pick<LoadedShard, 'isSame' | 'unchecked'>> {
  let isSame = true;
  let unchecked = 0;
  compared(0);
  const found = await digestOf(master, soon, signal, async ({ db, count, skipped }) => {
    for (const verdict of await compareValues(source, master, db, skipped)) {
      if (verdict === 'unchecked') unchecked++;
      else isSame &&= verdict === 'same';
    }
    compared(count);
  });
  const wanted = await expected;
  const [time] = await runIn(master, 0, [['TIME']]);
  return { isSame: isSame && digestsMatch(wanted, found, Number(listOf(time)[0])), unchecked };
}

/**
 * Waits until a replica reports its master's new history, and has stored the data.
 * @returns false if it stops working on that
 * @throws Failure if the master has been replaced or restarted
 */
async function follows(
  { log }: EngineMonitor,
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
    await rest(100, NEVER);
  }
  log.warn(`${replica.name} has not synchronized: ${why}`);
  return false;
}
