import { errorMessage, Failure, throwIfCancelled } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { SAMPLE_CLIENT, SENDER_KEY, STOPPED } from '../../core/model/sample-traffic';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import type { ServerAccess } from '../../core/monitor/roles';
import type { Reply } from '../../core/redis/reply';
import { readMemory } from '../nodes/node-state';
import { KeyRouter, nodeError } from './key-router';
import { refuseDuringRestore } from './restore-exclusion';
import { type KeyCommand, sampleData } from './sample-data';

/** Generous for the keys, the connection's buffers and the statistics of commands that are new to a server. In bytes. */
const SAMPLE_BYTES = 2 ** 20;

/** The share of maxmemory that stays free, so that the sample is gone before growing data reaches the limit. */
const RESERVE = 0.1;

/**
 * Says that a master is too full for sample traffic, which in time fills the whole replication backlog.
 * @param incoming bytes that are about to be written
 * @throws NoRoute, NoReply, ServerError, Failure
 */
export async function lackOfRoom(
  router: KeyRouter,
  master: NodeSnapshot,
  incoming = 0,
): Promise<Text | undefined> {
  const { used, limit, backlogGrowth = 0 } = await readMemory(router.to(master));
  const needed = Math.ceil(incoming + backlogGrowth + Math.max(SAMPLE_BYTES, limit * RESERVE));
  if (limit === 0 || used + needed <= limit) return undefined;
  return text(
    '{0} uses {1} of its maxmemory of {2}. Sample traffic needs {3} of free memory, so that there is still room for your keys',
    master.name,
    ...[used, limit, needed].map(formatBytes),
  );
}

/** @throws the first error */
async function sendAll(router: KeyRouter, commands: readonly KeyCommand[]): Promise<Reply[]> {
  return (await router.send(commands)).map((outcome) => {
    if (outcome instanceof Error) throw outcome;
    return outcome;
  });
}

const dataKeys = (): string[] => sampleData().map(([, key]) => key);

/** Whether each key exists. EXISTS would put a spike into the chart, and add to the server's cache misses. */
async function exist(router: KeyRouter, keys: readonly string[]): Promise<boolean[]> {
  const commands = keys.map((key): KeyCommand => ['MEMORY USAGE', key]);
  return (await sendAll(router, commands)).map((bytes) => bytes !== null);
}

/** @returns how many of the keys existed */
async function deleteKeys(router: KeyRouter, keys: readonly string[]): Promise<number> {
  const commands = keys.map((key): KeyCommand => ['DEL', key]);
  return (await sendAll(router, commands)).filter((reply) => reply === 1).length;
}

/** Writes the sample data, and takes it over from any other sender. @throws Failure, Cancelled */
export async function writeSampleData(router: KeyRouter, sender: string, signal: AbortSignal): Promise<void> {
  let next = text('All masters have to accept writes. Check them with {0}.', userAction('showStatus'));
  try {
    await refuseDuringRestore(router);
    for (const master of router.masters) {
      const lack = await lackOfRoom(router, master, SAMPLE_BYTES);
      if (lack) throw new Failure(lack, { next: text('Raise the memory limit.') });
    }
    // Fails before anything is written if a shard is down.
    const present = await exist(router, dataKeys());
    const missing = sampleData().filter((_, i) => !present[i]);
    throwIfCancelled(signal);
    await sendAll(router, [['SET', SENDER_KEY, sender]]);
    next = text('Some sample keys were written. Try again, or remove the sample data.');
    await sendAll(router, missing);
  } catch (error) {
    throw failure(text('Sample traffic could not be started'), error, next);
  }
}

/**
 * Stops the sender, wherever it runs, deletes the sample keys, and checks that they are gone.
 * @param sender if given, data that another sender has taken over is left alone
 * @returns the number of deleted keys
 * @throws Failure
 */
export async function deleteSampleData(
  monitor: ServerAccess,
  topologyId: string,
  sender?: string,
): Promise<number> {
  const router = new KeyRouter(monitor, topologyId, SAMPLE_CLIENT);
  try {
    await monitor.askAll(topologyId);
    await refuseDuringRestore(router);
    if (sender !== undefined && (await sendAll(router, [['GET', SENDER_KEY]]))[0] !== sender) return 0;
    // Stops the sender even if another shard fails below. A full server refuses this, but still deletes the key.
    await router.send([['SET', SENDER_KEY, STOPPED, 'XX']]);
    const keys = dataKeys();
    const deleted = (await deleteKeys(router, keys)) + (await deleteKeys(router, [SENDER_KEY]));
    const left = (await exist(router, [...keys, SENDER_KEY])).filter(Boolean).length;
    if (left === 0) return deleted;
    throw new Failure(text('Sample keys that still exist after they were deleted: {0}', left), {
      next: text('Sample traffic may just have been started elsewhere. Try again.'),
      remedies: ['retry'],
    });
  } catch (error) {
    const next = text('Try removing the sample data again when all masters accept writes.');
    throw failure(text('The sample data could not be removed'), error, next);
  } finally {
    router.close();
  }
}

const failure = (what: Text, error: unknown, next: Text): Failure =>
  error instanceof Failure
    ? error
    : new Failure(what, { why: errorMessage(nodeError(error)), next, remedies: ['retry'], cause: error });
