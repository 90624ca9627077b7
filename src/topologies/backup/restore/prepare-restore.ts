import { inspectContainer } from '../../../core/docker/containers/containers';
import type { Engine } from '../../../core/docker/engine';
import type { BackupShard } from '../../../core/model/backup';
import { Failure } from '../../../core/model/failure';
import { containerRoomProblem, type Memory, roomProblem } from '../../../core/model/memory-limits';
import { type Text, text } from '../../../core/model/text';
import { hasContainer } from '../../../core/model/topology';
import { ServerError } from '../../../core/redis/reply';
import { type Libraries, librariesOf } from '../../compare-data/beside-keys';
import { runIn, type Server, scanKeys, sum, tryIn } from '../../compare-data/keyspace';
import { readMemory } from '../../nodes/node-state';
import type { LoadedServer } from './loaded-server';
import { type ModuleDataPlan, planModuleData } from './module-data';
import type { Module } from './modules';
import { proveReadable } from './restore-keys';
import type { Master, Restore, RestoreTarget } from './restore-target';
import { dropUnrestorableRules } from './time-series';

export interface RestorePlan extends Restore {
  readonly from: readonly LoadedServer[];
  readonly keys: number;
  readonly libraries: Libraries;
  readonly moduleData: ModuleDataPlan;
  /** What cannot be carried over, in whole sentences. */
  readonly losses: readonly Text[];
  /** The lowest maxmemory under which the data was saved; 0: none. Undefined if unknown. */
  readonly savedLimit: number | undefined;
}

/** Finds out what can be restored, and how. Changes nothing in the target. @throws Failure, Cancelled */
export async function planRestore(
  restore: Restore,
  from: readonly LoadedServer[],
  modules: readonly Module[],
  shards: readonly BackupShard[],
): Promise<RestorePlan> {
  await refuseDatabases(from, restore.to);
  for (const server of from) await proveReadable(server, restore.operation.signal);
  const functions = await planFunctions(from);
  const moduleData = await planModuleData(restore, from, modules);
  const rules = await dropUnrestorableRules(restore, from, modules);
  return {
    ...restore,
    from,
    keys: sum(from.map(({ keys }) => sum(keys.values()))),
    libraries: functions.libraries,
    moduleData: moduleData.plan,
    savedLimit: shards.some(({ limit }) => limit === undefined)
      ? undefined
      : Math.min(...shards.map(({ limit = 0 }) => limit)),
    losses: [...from.flatMap(({ losses }) => losses), ...functions.losses, ...moduleData.losses, ...rules],
  };
}

/** Rejects data in databases that the target lacks: clusters usually have only database 0. */
async function refuseDatabases(from: readonly LoadedServer[], { masters }: RestoreTarget): Promise<void> {
  const highest = Math.max(0, ...from.flatMap(({ keys }) => [...keys.keys()]));
  if (highest === 0) return;
  for (const master of masters) {
    const [reply] = await tryIn(master, 0, [['SELECT', String(highest)]]);
    if (!(reply instanceof ServerError)) continue;
    throw new Failure(text('{0} has no database {1}, but the data has keys in it', master.name, highest), {
      why: reply.message,
      next: text(
        'Nothing was changed. Choose a topology that has this database; most clusters have only database 0.',
      ),
    });
  }
}

/** The libraries of all shards together, since any key may end up on any master. */
async function planFunctions(from: readonly Server[]): Promise<{ libraries: Libraries; losses: Text[] }> {
  const all = (await Promise.all(from.map(librariesOf))).flatMap((libraries) => [...libraries]);
  const libraries = new Map(all);
  const conflicts = new Set(all.filter(([name, code]) => libraries.get(name) !== code).map(([name]) => name));
  const losses = [...conflicts].map((name) =>
    text(
      'The shards have different versions of the function library {0}; only the last one is restored.',
      name,
    ),
  );
  return { libraries, losses };
}

/** A sentence for each shard that has too little memory for its share of the data. @throws Failure, Cancelled */
export async function roomProblems(plan: RestorePlan): Promise<Text[]> {
  const { monitor, from, to } = plan;
  const engine = await monitor.connect();
  const total = sum(from.map(({ bytes }) => bytes));
  const shards = await Promise.all(
    to.masters.map(async (master) => ({ master, check: await roomCheck(engine, plan, master) })),
  );
  const withAllData = shards.flatMap(({ check }) => check(total) ?? []);
  if (withAllData.length === 0 || shards.length === 1) return withAllData;
  const usage = await usageByOwner(plan);
  const scale = total / Math.max(1, sum(usage.values()));
  return shards.flatMap(({ master, check }) => check(scale * (usage.get(master) ?? 0)) ?? []);
}

/**
 * Whether a master evicts keys, and has at least the limit under which the data was saved. A full cache has no room to
 * spare, and drops a few keys for any client's buffers: that is its normal state, not a loss. Where the limit was not
 * recorded, a master counts that is evicting already.
 */
export const isSameCache = ({ savedLimit }: RestorePlan, { policy, limit, evictedKeys }: Memory): boolean =>
  policy !== 'noeviction' &&
  (savedLimit === undefined ? evictedKeys > 0 : savedLimit > 0 && limit >= savedLimit);

/** Tells why a shard cannot take some bytes. Replicas ignore maxmemory, but not the limits of their containers. */
export async function roomCheck(
  engine: Engine,
  plan: RestorePlan,
  master: Master,
): Promise<(bytes: number) => Text | undefined> {
  const memory = await readMemory(master.connection);
  const flushed = { ...memory, used: Math.max(0, memory.used - memory.data) };
  const containers = await Promise.all(
    [master.node, ...master.replicas].filter(hasContainer).map(async ({ name, container }) => ({
      name,
      limit: (await inspectContainer(engine, container.id)).HostConfig.Memory ?? 0,
    })),
  );
  return (bytes) =>
    (bytes <= memory.limit && isSameCache(plan, memory)
      ? undefined
      : roomProblem(master.name, flushed, bytes)) ??
    containers.flatMap(({ name, limit }) => containerRoomProblem(name, flushed, bytes, limit) ?? [])[0];
}

/** Measures every key: with hash tags or a few large values, a master's number of slots says little. */
async function usageByOwner({ from, to, operation }: RestorePlan): Promise<Map<Master, number>> {
  const usage = new Map<Master, number>();
  for (const server of from) {
    for await (const { db, keys } of scanKeys(server, operation.signal)) {
      const sizes = await runIn(
        server,
        db,
        keys.map((key) => ['MEMORY', 'USAGE', key, 'SAMPLES', '0']),
      );
      for (const [i, master] of keys.map(to.ownerOf).entries())
        usage.set(master, (usage.get(master) ?? 0) + Number(sizes[i]));
    }
  }
  return usage;
}
