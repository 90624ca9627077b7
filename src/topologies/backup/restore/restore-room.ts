import { inspectContainer } from '../../../core/docker/containers/containers';
import type { Engine } from '../../../core/docker/engine';
import { containerRoomProblem, type Memory, roomProblem } from '../../../core/model/memory-limits';
import type { Text } from '../../../core/model/text';
import { hasContainer } from '../../../core/model/topology';
import { runIn, scanKeys, sum } from '../../compare-data/keyspace';
import { readMemory } from '../../nodes/read-memory';
import type { LoadedServer } from './loaded-server';
import type { RestorePlan } from './prepare-restore';
import type { Master, RestoreTarget } from './restore-target';

/** A sentence for each shard that has too little memory for its share of the data. @throws Failure, Cancelled */
export async function roomProblems(engine: Engine, plan: RestorePlan, signal: AbortSignal): Promise<Text[]> {
  const { from, to } = plan;
  const total = sum(from.map(({ bytes }) => bytes));
  const shards = await Promise.all(
    to.masters.map(async (master) => ({ master, check: await roomCheck(engine, plan, master) })),
  );
  const withAllData = shards.flatMap(({ check }) => check(total) ?? []);
  if (withAllData.length === 0 || shards.length === 1) return withAllData;
  const usage = await usageByOwner(from, to, signal);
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

/** A server that loads a snapshot ignores its maxmemory, and forks afterwards. */
const SPARE_FACTOR = 1.5;

/** Whether a shard can take this many bytes without coming near a limit. */
export const hasRoomToSpare = async (
  engine: Engine,
  plan: RestorePlan,
  master: Master,
  bytes: number,
): Promise<boolean> => (await roomCheck(engine, plan, master))(bytes * SPARE_FACTOR) === undefined;

/** Replicas ignore maxmemory, but not the limits of their containers. */
async function roomCheck(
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
async function usageByOwner(
  from: readonly LoadedServer[],
  to: RestoreTarget,
  signal: AbortSignal,
): Promise<Map<Master, number>> {
  const usage = new Map<Master, number>();
  for (const server of from) {
    for await (const { db, keys } of scanKeys(server, signal)) {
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
