import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { SAMPLE_CLIENT_PREFIX, SENDER_KEY, SENDER_STOPPED } from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import type { ServerAccess } from '../../core/monitor/roles';
import type { RedisReply } from '../../core/redis/reply';
import { readMemory } from '../nodes/read-memory';
import { expectNodeError, KeyRouter } from './key-router';
import { refuseDuringRestore } from './restore-exclusion';
import { type KeyCommand, sampleDataCommands } from './sample-data';

/** Generous for the keys, the connection's buffers and the statistics of commands that are new to a server. In bytes. */
const SAMPLE_BYTES = 2 ** 20;

/** The share of maxmemory that stays free, so that the sample is gone before growing data reaches the limit. */
const RESERVED_MEMORY_SHARE = 0.1;

/**
 * Returns a message if a master is too full for sample traffic, which in time fills the whole replication backlog.
 * @param incomingBytes bytes that are about to be written
 * @throws NoRoute, NoReply, ServerError, Failure
 */
export async function checkFreeMemory(
  router: KeyRouter,
  master: NodeSnapshot,
  incomingBytes = 0,
): Promise<Text | undefined> {
  const { used, limit, backlogGrowth = 0 } = await readMemory(router.connectionTo(master));
  const neededBytes = Math.ceil(
    incomingBytes + backlogGrowth + Math.max(SAMPLE_BYTES, limit * RESERVED_MEMORY_SHARE),
  );
  if (limit === 0 || used + neededBytes <= limit) return undefined;
  return text(
    '{0} uses {1} of its maxmemory of {2}. Sample traffic needs {3} of free memory, so that there is still room for your keys',
    master.name,
    ...[used, limit, neededBytes].map(formatBytes),
  );
}

/** @throws the first error */
async function sendAll(router: KeyRouter, commands: readonly KeyCommand[]): Promise<RedisReply[]> {
  return (await router.send(commands)).map((outcome) => {
    if (outcome instanceof Error) throw outcome;
    return outcome;
  });
}

const dataKeys = (): string[] => sampleDataCommands().map(([, key]) => key);

/** Whether each key exists. EXISTS would put a spike into the chart, and add to the server's cache misses. */
async function keysExist(router: KeyRouter, keys: readonly string[]): Promise<boolean[]> {
  const commands = keys.map((key): KeyCommand => ['MEMORY USAGE', key]);
  return (await sendAll(router, commands)).map((bytes) => bytes !== null);
}

/** @returns how many of the keys existed */
async function deleteKeys(router: KeyRouter, keys: readonly string[]): Promise<number> {
  const commands = keys.map((key): KeyCommand => ['DEL', key]);
  return (await sendAll(router, commands)).filter((reply) => reply === 1).length;
}

/** Writes the sample data, and takes it over from any other sender. @throws Failure, Cancelled */
export async function writeSampleData(
  router: KeyRouter,
  senderId: string,
  signal: AbortSignal,
): Promise<void> {
  let next = text('All masters have to accept writes. Check them with {0}.', userAction('showStatus'));
  try {
    await refuseDuringRestore(router);
    for (const master of router.masters) {
      const memoryShortage = await checkFreeMemory(router, master, SAMPLE_BYTES);
      if (memoryShortage) throw new Failure(memoryShortage, { next: text('Raise the memory limit.') });
    }
    // Fails before anything is written if a shard is down.
    const isPresent = await keysExist(router, dataKeys());
    const missingKeyCommands = sampleDataCommands().filter((_, i) => !isPresent[i]);
    throwIfCancelled(signal);
    await sendAll(router, [['SET', SENDER_KEY, senderId]]);
    next = text('Some sample keys were written. Try again, or remove the sample data.');
    await sendAll(router, missingKeyCommands);
  } catch (error) {
    throw toFailure(text('Sample traffic could not be started'), error, next);
  }
}

/**
 * Stops the sender, wherever it runs, deletes the sample keys, and checks that they are gone.
 * @param senderId if given, data that another sender has taken over is left alone
 * @returns the number of deleted keys
 * @throws Failure
 */
export async function deleteSampleData(
  monitor: ServerAccess,
  topologyId: string,
  senderId?: string,
): Promise<number> {
  const router = new KeyRouter(monitor, topologyId, SAMPLE_CLIENT_PREFIX);
  try {
    await monitor.queryNodes(topologyId);
    await refuseDuringRestore(router);
    if (senderId !== undefined && (await sendAll(router, [['GET', SENDER_KEY]]))[0] !== senderId) return 0;
    // Stops the sender even if another shard fails below. A full server refuses this, but still deletes the key.
    await router.send([['SET', SENDER_KEY, SENDER_STOPPED, 'XX']]);
    const keys = dataKeys();
    const deletedCount = (await deleteKeys(router, keys)) + (await deleteKeys(router, [SENDER_KEY]));
    const remainingCount = (await keysExist(router, [...keys, SENDER_KEY])).filter(Boolean).length;
    if (remainingCount === 0) return deletedCount;
    throw new Failure(text('Sample keys that still exist after they were deleted: {0}', remainingCount), {
      next: text('Sample traffic may just have been started elsewhere. Try again.'),
      remedies: ['retry'],
    });
  } catch (error) {
    const next = text('Try removing the sample data again when all masters accept writes.');
    throw toFailure(text('The sample data could not be removed'), error, next);
  } finally {
    router.close();
  }
}

const toFailure = (what: Text, error: unknown, next: Text): Failure =>
  error instanceof Failure
    ? error
    : new Failure(what, {
        why: errorMessage(expectNodeError(error)),
        next,
        remedies: ['retry'],
        cause: error,
      });
