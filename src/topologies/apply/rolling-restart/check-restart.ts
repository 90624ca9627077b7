import { posix } from 'node:path';
import { readTakeDownRecords } from '../../../core/docker/records/take-down-records';
import { changedDirectives } from '../../../core/model/config/edit';
import { holdsIn } from '../../../core/model/copies/take-down-record';
import { Failure } from '../../../core/model/failure';
import { formatBytes } from '../../../core/model/format';
import { onUntestedVersion } from '../../../core/model/images/official-images';
import { isFullCache } from '../../../core/model/memory-limits';
import { NEVER, type OperationContext, refuseLoss } from '../../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { containerOf, dataNodes, topologyStructure, usesTls } from '../../../core/model/topology';
import { getOrCreate } from '../../../core/model/util/collections';
import type { NodeControl } from '../../../core/monitor/roles';
import { loadedModules } from '../../backup/restore/modules';
import { dumpFileOf, idle, tidy, written } from '../../backup/snapshots/consistent-save';
import { checkFailover } from '../../failover/check-readiness';
import { REWRITE } from '../../failover/failover-plan';
import { assertNoOpenSlots, planFailover } from '../../failover/plan-failover';
import { explained } from '../../nodes/node-handle';
import { readInfo, readMemory } from '../../nodes/node-state';
import { settleAll } from '../../nodes/wait';
import { assertTls, fetchImage, serverVersionOf } from '../../servers/inspect-image';
import { changedConfig, nodesLacking, readConfig, reportedValues } from '../../servers/node-config';
import { runningImage } from '../../servers/running-image';
import { LOADED_MS, type TemporaryServer } from '../../servers/temporary-server';
import {
  OVERRIDDEN,
  Rejected,
  TRIAL_DIR,
  type Trial,
  TrialExited,
  trialConf,
  UNTESTED,
  withTrialServer,
} from '../../servers/trial-server';
import type { Values } from '../settings';
import { type Carry, carryNotes, liveConfigReader, planCarries, withCarried } from './carry-settings';
import { interruptedMasters, type Rollout, settledTopology } from './hand-over';
import { returnOf } from './restart-node';
import {
  distinctTexts,
  isDataNode,
  loneMasters,
  type NodeChange,
  needsImage,
  pendingNodes,
  type RestartCheck,
  stoppedNodes,
} from './restart-plan';

/**
 * Tries a change on temporary servers with copies of the nodes' configuration and data, and then tries the old image on
 * what those write. The nodes themselves only write a snapshot, for which the topology must be locked.
 * @throws Failure if the change is impossible; LossRefused, Cancelled
 */
export async function checkRestart(
  monitor: NodeControl,
  topologyId: string,
  change: NodeChange,
  operation: OperationContext,
): Promise<RestartCheck> {
  const engine = await monitor.connect();
  const found = await monitor.query(topologyId, { relist: true });
  assertManaged(found);
  if (change.image !== undefined) {
    await fetchImage(engine, change.image, operation);
    await serverVersionOf(engine, change.image, operation.signal);
    if (usesTls(found)) await assertTls(engine, change.image, operation.signal);
  }
  // An interrupted restart may have left a replica that cannot be promoted yet. The restart sets that back first.
  const isInterrupted =
    holdsIn(await readTakeDownRecords(engine, found.id)).length > 0 ||
    (await interruptedMasters(engine, found)).length > 0;
  if (stoppedNodes(found).length > 0 || isInterrupted) {
    const note = text(
      'The change has not been tested yet. It will be tested once all nodes are running again, before any node is restarted.',
    );
    return { wayBack: undefined, notes: [note] };
  }
  const outdated = new Set(found.nodes.filter((node) => needsImage(node, change)).map(({ id }) => id));
  operation.step(text('Checking {0}', found.name));
  const topology = await settledTopology(monitor, found, outdated, operation.signal);
  return tryChange({ monitor, topology, change, operation }).catch(async (error: unknown) => {
    if (error instanceof TrialExited && change.image !== undefined)
      throw onUntestedVersion(error, change.image, await serverVersionOf(engine, change.image, NEVER));
    throw explained(UNTESTED, error);
  });
}

/** @throws Failure */
export function assertManaged({ origin, state, name }: TopologySnapshot): void {
  if (origin !== 'created' || state !== 'complete')
    throw new Failure(text('{0} cannot be changed: it is incomplete, or was created elsewhere.', name));
}

async function tryChange(rollout: Rollout): Promise<RestartCheck> {
  const { monitor, topology, change } = rollout;
  const { trials, returning, settings } = await tryConfigurations(rollout);
  const pending = await nodesLacking(monitor, topology, change, settings);
  const carries = await planCarries(rollout, pending);
  const notes = carries.flatMap(carryNotes);
  const wanted: { readonly trial: Trial; readonly master: NodeSnapshot }[] = [];
  for (const { master, replicas } of topologyStructure(topology).shards) {
    if (!master) continue;
    if (pending.has(master.id)) await assertRestartable(rollout, master, settings, carries);
    const family = [master, ...replicas].filter(({ id }) => pending.has(id) && !returning.has(id));
    if (family.length > 0) notes.push(...(await rejectedWrites(rollout, master, replicas.length)));
    // One node for each format in which the shard's data is stored; a replica if possible, to spare the master a fork.
    for (const node of new Map(family.map((one) => [containerOf(one).image, one])).values()) {
      const trial = trials.get(node.id);
      if (trial) wanted.push({ trial, master });
    }
  }
  const firstWays = new Map<string, Promise<WayBack>>();
  const results = await inBatches(wanted, await trialsAtATime(rollout), ({ trial, master }) =>
    tryData(rollout, trial, master, firstWays),
  );
  const verdict =
    results.find(({ way }) => way?.exists === false)?.way ?? results.find(({ way }) => way)?.way;
  const snapshots = results.map(({ source }) => source).join(', ');
  const all = [...results.flatMap((result) => result.notes), ...(verdict ? [verdict.note] : []), ...notes];
  return {
    wayBack: verdict?.exists,
    notes: distinctTexts(all),
    tried: distinctTexts([
      ...results.map(({ image }) =>
        text('A temporary server with {0} has loaded the configuration and the data.', image),
      ),
      ...(snapshots ? [text('For this test, these nodes wrote a snapshot (BGSAVE): {0}.', snapshots)] : []),
    ]),
    settings,
  };
}

/** More servers that start at once only compete for the processor. */
const AT_A_TIME = 4;

/** The results, and the error that is thrown, follow the order of the items, so that they are the same in every run. */
async function inBatches<T, R>(
  items: readonly T[],
  size: number,
  act: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < items.length; i += size)
    results.push(...(await settleAll(items.slice(i, i + size).map(act))));
  return results;
}

/** A trial holds two more copies of a node. Together with the nodes, the trials stay within half of the engine's memory. */
async function trialsAtATime({ monitor, topology }: Rollout): Promise<number> {
  const infos = await settleAll(dataNodes(topology).map((node) => readInfo(monitor, node, 'memory')));
  const bytes = (field: string): number[] => infos.map((info) => Number(info.get(field)));
  const sizes = bytes('used_memory_rss');
  const room = Math.min(...bytes('total_system_memory')) / 2 - sizes.reduce((sum, size) => sum + size, 0);
  return Math.min(AT_A_TIME, Math.max(1, Math.floor(room / (2 * Math.max(...sizes))) || 1));
}

interface TriedConfigurations {
  /** By the id of the node. */
  readonly trials: ReadonlyMap<string, Trial>;
  /** Ids of the replicas that go back to their previous image. They copy their master instead of loading their files. */
  readonly returning: ReadonlySet<string>;
  readonly settings: Values;
}

/** Nodes that differ only in their address and role are tried once. */
async function tryConfigurations(rollout: Rollout): Promise<TriedConfigurations> {
  const { monitor, topology, change, operation } = rollout;
  const engine = await monitor.connect();
  const directives = change.config
    ? changedDirectives(change.config).filter((name) => !OVERRIDDEN.includes(name))
    : [];
  const trials = new Map<string, Trial>();
  const distinct = new Map<string, Trial>();
  const returning = new Set<string>();
  const liveConfigOf = liveConfigReader(rollout);
  for (const node of pendingNodes(topology, change)) {
    const predecessor = await returnOf(engine, topology, node, change);
    if (predecessor) returning.add(node.id);
    const image = change.image ?? (await runningImage(engine, containerOf(node).id));
    const files = predecessor ?? (await liveConfigOf(node));
    const config = await changedConfig(engine, topology.spec, node, files, change, predecessor?.image);
    const trial = { topology, node, image, config };
    trials.set(node.id, trial);
    const essence = [image, ...trialConf(config.conf, 0).split('\n').sort()].join('\n');
    if (!distinct.has(essence)) distinct.set(essence, trial);
  }
  const reported = await inBatches([...distinct.values()], AT_A_TIME, (trial) => {
    const { node, image } = trial;
    operation.step(text('Testing the configuration of {0} with the image {1}', node.name, image));
    return withTrialServer(monitor, trial, operation.signal, async (server) => {
      await server.connection.run(['PING']);
      if (!isDataNode(node)) return undefined;
      await assertCommands(server);
      return reportedValues(server.connection, directives);
    });
  });
  return { trials, returning, settings: reported.findLast(Boolean) ?? new Map() };
}

/** What a rolling restart and replication need. `rename-command` can take them away. */
const COMMANDS = [
  'CONFIG',
  'INFO',
  'ROLE',
  'CLIENT',
  'CLUSTER',
  'REPLICAOF',
  'PSYNC',
  'REPLCONF',
  'SAVE',
  'BGSAVE',
];

async function assertCommands({ connection }: TemporaryServer): Promise<void> {
  const known = await connection.run(['COMMAND', 'INFO', ...COMMANDS]);
  const missing = COMMANDS.filter((_, i) => !(Array.isArray(known) && known[i]));
  if (missing.length > 0)
    throw new Failure(
      text('The change would remove commands that are needed to manage the nodes: {0}', missing.join(', ')),
      {
        next: text('No node was changed. Correct or remove the setting, or choose another image.'),
      },
    );
}

/** Settings that decide which files a server loads. */
const DATA_FILES = ['appendonly', 'dbfilename', 'appendfilename', 'appenddirname'];

/** A master has to be able to fail over or, without replicas, to find its data again. */
async function assertRestartable(
  rollout: Rollout,
  master: NodeSnapshot,
  settings: Values,
  carries: readonly Carry[],
): Promise<void> {
  const { monitor, topology } = rollout;
  assertNoOpenSlots(master, topology);
  if (loneMasters(topology).includes(master)) {
    const now = await reportedValues(await monitor.connectionTo(master.id), DATA_FILES);
    const moved = DATA_FILES.find((name) => settings.has(name) && settings.get(name) !== now.get(name));
    if (moved === undefined) return;
    throw new Failure(
      text('{0} might not find its data after a restart with a different value for {1}', master.name, moved),
      {
        next: text('No node was changed. Add a replica first.'),
      },
    );
  }
  const plan = planFailover(topology, master.id);
  if (plan.kind === 'cannot')
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  await checkFailover(rollout, plan, (replica) => withCarried(carries, replica));
}

async function rejectedWrites({ monitor }: Rollout, master: NodeSnapshot, replicas: number): Promise<Text[]> {
  const name = 'min-replicas-to-write';
  const needed = Number((await reportedValues(await monitor.connectionTo(master.id), [name])).get(name));
  return replicas > 0 && needed >= replicas
    ? [text('Writes are rejected while a replica restarts, because min-replicas-to-write is {0}.', needed)]
    : [];
}

interface WayBack {
  readonly exists: boolean;
  readonly note: Text;
}

interface DataResult {
  /** The name of the node whose snapshot was tried. */
  readonly source: string;
  readonly image: string;
  readonly notes: readonly Text[];
  /** Undefined if the image stays. */
  readonly way: WayBack | undefined;
}

/** @param firstWays the first test of a downgrade to each image */
async function tryData(
  rollout: Rollout,
  trial: Trial,
  master: NodeSnapshot,
  firstWays: Map<string, Promise<WayBack>>,
): Promise<DataResult> {
  const { monitor, operation } = rollout;
  const { node, image } = trial;
  const { signal } = operation;
  operation.step(text('Testing whether the image {1} can load the data of {0}', node.name, image));
  const source = { name: node.name, connection: await monitor.connectionTo(node.id) };
  const dump = await dumpFileOf(source);
  try {
    await idle(source, signal);
    await source.connection.run(['BGSAVE']);
    await written(source, signal);
    const snapshot = { container: containerOf(node).id, path: posix.join(dump.folder, dump.file) };
    return await withTrialServer(monitor, { ...trial, snapshot }, signal, async (server) => {
      const kept = (await loadedModules(server)).map(({ name }) => name);
      const gone = (await loadedModules(source)).filter(
        ({ name, load }) => load.length > 0 && !kept.includes(name),
      );
      const notes = [
        ...gone.map(({ name }) => text('The module {0} will no longer be loaded.', name)),
        ...(await assertEnoughRoom(rollout, server, master)),
      ];
      if (!needsImage(node, { image })) return { source: node.name, image, notes, way: undefined };
      const test = (): Promise<WayBack> => tryWayBack(rollout, trial, server, dump.file);
      const old = containerOf(node).image;
      const isFirst = !firstWays.has(old);
      const first = await getOrCreate(firstWays, old, test);
      // One shard settles that there is no way back. That there is one depends on the data of each.
      const way = isFirst || !first.exists ? first : await test();
      return { source: node.name, image, notes, way };
    });
  } finally {
    // Another operation may need the file to take the node's data through a restart.
    await operation.proveLock?.();
    await tidy(await monitor.connect(), containerOf(node).id, source, dump, monitor.log);
  }
}

/**
 * The same data may take more memory in another server.
 * @returns the loss, if it is accepted
 */
async function assertEnoughRoom(
  { monitor, operation }: Rollout,
  { name, connection }: TemporaryServer,
  master: NodeSnapshot,
): Promise<Text[]> {
  const now = await readMemory(await monitor.connectionTo(master.id));
  const { used, limit } = await readMemory(connection);
  if (limit === 0 || used <= limit) return [];
  // The temporary server has another policy, so that it keeps all keys.
  if (isFullCache({ ...now, limit }, [now]))
    return [text('The cache is full, so it goes on evicting keys ({0}).', now.policy)];
  const loss = text(
    '{0} would need {1} of memory, more than its maxmemory of {2}, so keys would be evicted or writes rejected.',
    name,
    formatBytes(used),
    formatBytes(limit),
  );
  refuseLoss(operation, [loss], text('No node was changed. Raise the memory limit first.'));
  return [loss];
}

/** Starts the node's present image with the files that the new server writes. */
async function tryWayBack(
  { monitor, topology, operation }: Rollout,
  { node, image }: Trial,
  { connection, containerId }: TemporaryServer,
  dumpFile: string,
): Promise<WayBack> {
  const engine = await monitor.connect();
  const old = await runningImage(engine, containerOf(node).id);
  operation.step(text('Testing a downgrade to {0}', old));
  await connection.run(['SAVE'], LOADED_MS);
  await connection.run(REWRITE, LOADED_MS);
  const files = await readConfig(engine, node, containerId, TRIAL_DIR);
  const config = await changedConfig(engine, topology.spec, node, files, { image: old }, image);
  const snapshot = { container: containerId, path: `${TRIAL_DIR}/${dumpFile}` };
  const trial = { topology, node, image: old, config, snapshot };
  try {
    await withTrialServer(monitor, trial, operation.signal, async () => {});
    const note = text(
      'You can downgrade later: {0} can read the data that {1} writes, as long as you use no newer features.',
      old,
      image,
    );
    return { exists: true, note };
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    const note = text(
      'You cannot downgrade in place later, because {0} cannot read the data or the configuration that {1} writes ({2}).',
      old,
      image,
      error.why ?? '',
    );
    return { exists: false, note };
  }
}
