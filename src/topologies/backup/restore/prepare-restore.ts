import { inspectContainer } from '../../../core/docker/containers/containers';
import type { Engine } from '../../../core/docker/engine';
import type { BackupShard } from '../../../core/model/backup';
import { Failure } from '../../../core/model/failure';
import { type Text, text } from '../../../core/model/text';
import { hasContainer } from '../../../core/model/topology';
import { ServerError } from '../../../core/redis/reply';
import { type FunctionLibraries, readFunctionLibraryCode } from '../../compare-data/non-key-data';
import { type ConnectedServer, runInDatabase, scanKeys, sum, tryInDatabase } from '../../nodes/keyspace';
import {
  describeContainerMemoryShortage,
  describeMemoryShortage,
  type ServerMemory,
} from '../../nodes/memory-limits';
import { readServerMemory } from '../../nodes/read-memory';
import type { LoadedBackupServer } from './loaded-server';
import { type ModuleDataPlan, planModuleData } from './module-data';
import type { LoadedModule } from './modules';
import { assertKeysReadable } from './restore-keys';
import type { RestoreScope, RestoreTarget, RestoreTargetMaster } from './restore-target';
import { dropUnrestorableCompactionRules } from './time-series';

/** What a restore puts into its target, and what it cannot carry over. */
export interface RestorePlan {
  readonly sourceServers: readonly LoadedBackupServer[];
  readonly keyCount: number;
  readonly functionLibraries: FunctionLibraries;
  readonly moduleData: ModuleDataPlan;
  /** The data that cannot be carried over, in whole sentences. */
  readonly losses: readonly Text[];
  /** The lowest maxmemory under which the data was saved; 0: none. Undefined if unknown. */
  readonly savedMaxMemory: number | undefined;
}

/** Finds out what can be restored, and how. Changes nothing in the target. @throws Failure, Cancelled */
export async function prepareRestore(
  restore: RestoreScope,
  sources: readonly LoadedBackupServer[],
  modules: readonly LoadedModule[],
  shards: readonly BackupShard[],
): Promise<RestorePlan> {
  await assertDatabasesExist(sources, restore.target);
  for (const server of sources) await assertKeysReadable(server, restore.operation.signal);
  const functions = await planFunctions(sources);
  const moduleData = await planModuleData(restore, sources, modules);
  const ruleLosses = await dropUnrestorableCompactionRules(restore, sources, modules);
  return {
    sourceServers: sources,
    keyCount: sum(sources.map(({ keyCountByDatabase: keys }) => sum(keys.values()))),
    functionLibraries: functions.libraries,
    moduleData: moduleData.plan,
    savedMaxMemory: shards.some(({ limit }) => limit === undefined)
      ? undefined
      : Math.min(...shards.map(({ limit = 0 }) => limit)),
    losses: [
      ...sources.flatMap(({ aofReplayLosses: losses }) => losses),
      ...functions.losses,
      ...moduleData.losses,
      ...ruleLosses,
    ],
  };
}

/** Rejects data in databases that the target lacks: clusters usually have only database 0. */
async function assertDatabasesExist(
  sources: readonly LoadedBackupServer[],
  { masters }: RestoreTarget,
): Promise<void> {
  const highestDb = Math.max(0, ...sources.flatMap(({ keyCountByDatabase: keys }) => [...keys.keys()]));
  if (highestDb === 0) return;
  for (const master of masters) {
    const [reply] = await tryInDatabase(master, 0, [['SELECT', String(highestDb)]]);
    if (!(reply instanceof ServerError)) continue;
    throw new Failure(text('{0} has no database {1}, but the data has keys in it', master.name, highestDb), {
      why: reply.message,
      next: text(
        'Nothing was changed. Choose a topology that has this database; most clusters have only database 0.',
      ),
    });
  }
}

/** The libraries of all shards together, since any key may end up on any master. */
async function planFunctions(
  sources: readonly ConnectedServer[],
): Promise<{ libraries: FunctionLibraries; losses: Text[] }> {
  const allLibraries = (await Promise.all(sources.map(readFunctionLibraryCode))).flatMap((libraries) => [
    ...libraries,
  ]);
  const libraries = new Map(allLibraries);
  const conflicts = new Set(
    allLibraries.filter(([name, code]) => libraries.get(name) !== code).map(([name]) => name),
  );
  const losses = [...conflicts].map((name) =>
    text(
      'The shards have different versions of the function library {0}; only the last one is restored.',
      name,
    ),
  );
  return { libraries, losses };
}

/** A sentence for each shard that has too little memory for its share of the data. @throws Failure, Cancelled */
export async function findRestoreMemoryProblems(restore: RestoreScope, plan: RestorePlan): Promise<Text[]> {
  const { monitor, target } = restore;
  const sources = plan.sourceServers;
  const engine = await monitor.connect();
  const dataBytes = sum(sources.map(({ memoryBytes: bytes }) => bytes));
  const shards = await Promise.all(
    target.masters.map(async (master) => ({
      master,
      check: await createShardMemoryCheck(engine, plan, master),
    })),
  );
  const problemsWithAllData = shards.flatMap(({ check }) => check(dataBytes) ?? []);
  if (problemsWithAllData.length === 0 || shards.length === 1) return problemsWithAllData;
  const usage = await measureMemoryByMaster(restore, sources);
  const scale = dataBytes / Math.max(1, sum(usage.values()));
  return shards.flatMap(({ master, check }) => check(scale * (usage.get(master) ?? 0)) ?? []);
}

/**
 * Whether a master evicts keys, and has at least the limit under which the data was saved. A full cache has no room to
 * spare, and drops a few keys for any client's buffers: that is its normal state, not a loss. Where the limit was not
 * recorded, a master counts that is evicting already.
 */
export const isCacheWithSufficientLimit = (
  { savedMaxMemory }: RestorePlan,
  { evictionPolicy, maxmemoryBytes: limit, evictedKeys }: ServerMemory,
): boolean =>
  evictionPolicy !== 'noeviction' &&
  (savedMaxMemory === undefined ? evictedKeys > 0 : savedMaxMemory > 0 && limit >= savedMaxMemory);

/**
 * Returns a function that says why a shard cannot take some bytes. Replicas ignore maxmemory, but not the limits of
 * their containers.
 */
export async function createShardMemoryCheck(
  engine: Engine,
  plan: RestorePlan,
  master: RestoreTargetMaster,
): Promise<(bytes: number) => Text | undefined> {
  const memory = await readServerMemory(master.connection);
  const memoryAfterFlush = { ...memory, usedBytes: Math.max(0, memory.usedBytes - memory.data) };
  const containers = await Promise.all(
    [master.node, ...master.replicas].filter(hasContainer).map(async ({ name, container }) => ({
      name,
      limit: (await inspectContainer(engine, container.id)).HostConfig.Memory ?? 0,
    })),
  );
  return (bytes) =>
    (bytes <= memory.maxmemoryBytes && isCacheWithSufficientLimit(plan, memory)
      ? undefined
      : describeMemoryShortage(master.name, memoryAfterFlush, bytes)) ??
    containers.flatMap(
      ({ name, limit }) => describeContainerMemoryShortage(name, memoryAfterFlush, bytes, limit) ?? [],
    )[0];
}

/** Measures every key: with hash tags or a few large values, a master's number of slots says little. */
async function measureMemoryByMaster(
  { target, operation }: RestoreScope,
  sources: readonly LoadedBackupServer[],
): Promise<Map<RestoreTargetMaster, number>> {
  const usage = new Map<RestoreTargetMaster, number>();
  for (const server of sources) {
    for await (const { db, keys } of scanKeys(server, operation.signal)) {
      const sizes = await runInDatabase(
        server,
        db,
        keys.map((key) => ['MEMORY', 'USAGE', key, 'SAMPLES', '0']),
      );
      for (const [i, master] of keys.map(target.masterOfKey).entries())
        usage.set(master, (usage.get(master) ?? 0) + Number(sizes[i]));
    }
  }
  return usage;
}
