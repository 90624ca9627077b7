import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import {
  SAMPLE_TRAFFIC_CLIENT_PREFIX,
  TRAFFIC_SENDER_ID_KEY,
  TRAFFIC_STOPPED_VALUE,
} from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import type { RedisReply } from '../../core/redis/reply';
import { readServerMemory } from '../nodes/read-memory';
import { KeyRouter, rethrowIfUnexpected } from './key-router';
import { assertNoRestoreRunning } from './restore-exclusion';
import { type KeyCommand, sampleDataCommands } from './sample-data';

/** Generous for the keys, the connection's buffers and the statistics of commands that are new to a server. In bytes. */
const SAMPLE_DATA_BYTES = 2 ** 20;

/** The share of maxmemory that stays free, so that the sample is gone before growing data reaches the limit. */
const RESERVED_MEMORY_SHARE = 0.1;

/**
 * Returns a message if a master is too full for sample traffic, which in time fills the whole replication backlog.
 * @param incomingBytes bytes that are about to be written
 * @throws NoRouteError, NoReplyError, ServerError, Failure
 */
export async function findMemoryShortage(
  router: KeyRouter,
  master: NodeSnapshot,
  incomingBytes = 0,
): Promise<Text | undefined> {
  const {
    usedBytes: used,
    maxmemoryBytes: limit,
    backlogGrowthBytes = 0,
  } = await readServerMemory(router.connectionTo(master));
  const neededBytes = Math.ceil(
    incomingBytes + backlogGrowthBytes + Math.max(SAMPLE_DATA_BYTES, limit * RESERVED_MEMORY_SHARE),
  );
  if (limit === 0 || used + neededBytes <= limit) return undefined;
  return text(
    '{0} uses {1} of its maxmemory of {2}. Sample traffic needs {3} of free memory, so that there is still room for your keys',
    master.name,
    ...[used, limit, neededBytes].map(formatBytes),
  );
}

/** @throws the first error */
async function sendOrThrow(router: KeyRouter, commands: readonly KeyCommand[]): Promise<RedisReply[]> {
  return (await router.send(commands)).map((outcome) => {
    if (outcome instanceof Error) throw outcome;
    return outcome;
  });
}

const sampleDataKeys = (): string[] => sampleDataCommands().map(([, key]) => key);

/** Whether each key exists. EXISTS would put a spike into the chart, and add to the server's cache misses. */
async function keysExist(router: KeyRouter, keys: readonly string[]): Promise<boolean[]> {
  const commands = keys.map((key): KeyCommand => ['MEMORY USAGE', key]);
  return (await sendOrThrow(router, commands)).map((bytes) => bytes !== null);
}

/** @returns how many of the keys existed */
async function deleteKeys(router: KeyRouter, keys: readonly string[]): Promise<number> {
  const commands = keys.map((key): KeyCommand => ['DEL', key]);
  return (await sendOrThrow(router, commands)).filter((reply) => reply === 1).length;
}

/** Writes the sample data, and takes it over from any other sender. @throws Failure, Cancelled */
export async function writeSampleData(
  router: KeyRouter,
  senderId: string,
  signal: AbortSignal,
): Promise<void> {
  let advice = text('All masters have to accept writes. Check them with {0}.', userActionTitle('showStatus'));
  try {
    await assertNoRestoreRunning(router);
    for (const master of router.masters) {
      const memoryShortage = await findMemoryShortage(router, master, SAMPLE_DATA_BYTES);
      if (memoryShortage) throw new Failure(memoryShortage, { next: text('Raise the memory limit.') });
    }
    // Fails before anything is written if a shard is down.
    const isPresent = await keysExist(router, sampleDataKeys());
    const missingKeyCommands = sampleDataCommands().filter((_, i) => !isPresent[i]);
    throwIfCancelled(signal);
    await sendOrThrow(router, [['SET', TRAFFIC_SENDER_ID_KEY, senderId]]);
    advice = text('Some sample keys were written. Try again, or remove the sample data.');
    await sendOrThrow(router, missingKeyCommands);
  } catch (error) {
    throw toFailure(text('Sample traffic could not be started'), error, advice);
  }
}

/**
 * Stops the sender, wherever it runs, deletes the sample keys, and checks that they are gone.
 * @param senderId if given, data that another sender has taken over is left alone
 * @returns the number of deleted keys
 * @throws Failure
 */
export async function deleteSampleData(
  monitor: RedisServerAccess,
  topologyId: string,
  senderId?: string,
): Promise<number> {
  const router = new KeyRouter(monitor, topologyId, SAMPLE_TRAFFIC_CLIENT_PREFIX);
  try {
    await monitor.queryNodes(topologyId);
    await assertNoRestoreRunning(router);
    if (
      senderId !== undefined &&
      (await sendOrThrow(router, [['GET', TRAFFIC_SENDER_ID_KEY]]))[0] !== senderId
    )
      return 0;
    // Stops the sender even if another shard fails below. A full server refuses this, but still deletes the key.
    await router.send([['SET', TRAFFIC_SENDER_ID_KEY, TRAFFIC_STOPPED_VALUE, 'XX']]);
    const keys = sampleDataKeys();
    const deletedCount =
      (await deleteKeys(router, keys)) + (await deleteKeys(router, [TRAFFIC_SENDER_ID_KEY]));
    const remainingCount = (await keysExist(router, [...keys, TRAFFIC_SENDER_ID_KEY])).filter(Boolean).length;
    if (remainingCount === 0) return deletedCount;
    throw new Failure(text('Sample keys that still exist after they were deleted: {0}', remainingCount), {
      next: text('Sample traffic may just have been started elsewhere. Try again.'),
      remedies: ['retry'],
    });
  } catch (error) {
    const advice = text('Try removing the sample data again when all masters accept writes.');
    throw toFailure(text('The sample data could not be removed'), error, advice);
  } finally {
    router.close();
  }
}

const toFailure = (what: Text, error: unknown, next: Text): Failure =>
  error instanceof Failure
    ? error
    : new Failure(what, {
        why: errorMessage(rethrowIfUnexpected(error)),
        next,
        remedies: ['retry'],
        cause: error,
      });
