import { errorMessage, throwIfCancelled } from '../../../core/model/failure';
import type { OperationContext } from '../../../core/model/operation-context';
import { parseInfo } from '../../../core/model/parse/info';
import type { Text } from '../../../core/model/text';
import { text } from '../../../core/model/text';
import { containerOf } from '../../../core/model/topology';
import type { NodeControl, TopologyReader } from '../../../core/monitor/roles';
import { rest } from '../../../core/wait';
import { infoOf, type Server, settingOf } from '../../compare-data/keyspace';
import { ownConnection } from '../../nodes/node-handle';
import { settleAll } from '../../nodes/wait';
import { LOADED_MS } from '../../servers/temporary-server';
import { isSaving, tidy } from '../snapshots/consistent-save';
import {
  hasFailedRewrite,
  historyOf,
  REPLICAS_MS,
  type Reloaded,
  reload,
  rewriteAfterSync,
  rewritten,
} from './reload';
import type { Master } from './restore-target';
import type { StagedShard } from './stage-snapshots';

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
  monitor: NodeControl,
  shard: Pick<StagedShard, 'master' | 'replicas' | 'file' | 'dumpFile' | 'compresses'>,
  operation: OperationContext,
  isExpendable = false,
): Promise<LoadedShard> {
  const { master, file, dumpFile } = shard;
  const replicas = shard.replicas.map((node) => ({
    name: node.name,
    connection: ownConnection(monitor, node),
  }));
  const resume = await pauseCompression(monitor, shard.compresses ? [] : [master, ...replicas]);
  try {
    operation.step(text('{0} is loading its snapshot', master.name));
    const loaded = await reload(monitor, master, file.install, operation, isExpendable);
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
    await resume();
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

/** Only speed and the size of files depend on this, so failures are just logged. @returns what turns it on again */
async function pauseCompression(
  { log }: Pick<TopologyReader, 'log'>,
  servers: readonly Server[],
): Promise<() => Promise<unknown>> {
  const paused = new Map<Server, string>();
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
    const compression = (await settingOf(server, 'rdbcompression')) ?? 'no';
    if (compression === 'no') return;
    paused.set(server, compression);
    await set(server, 'no');
  });
  return () => onEach([...paused.keys()], (server) => set(server, paused.get(server) ?? 'yes'));
}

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
