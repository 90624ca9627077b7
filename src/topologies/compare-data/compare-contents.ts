/** Compares all the data of two servers, also while their writes are paused. */

import { isDeepStrictEqual } from 'node:util';
import { clusterViewOf } from '../../core/model/cluster-facts';
import { hasSearchModule, hasUnknownModule } from '../../core/model/parse/non-key-data';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { type ConnectedServer, queryInfo, scanKeys } from '../nodes/keyspace';
import { openDedicatedConnection } from '../nodes/node-handle';
import { changeSettingsTemporarily } from '../temporary-changes/note-changes';
import { createKeyComparer } from './compare-keys';
import { type FunctionLibraries, listSearchIndexes, readFunctionLibraryCode } from './non-key-data';

/**
 * Whether two servers have the same keys in all databases, with the same values and expiry times, the same functions, and
 * search indexes of the same names. Undefined stands for a server without any of these.
 * @throws Failure, Cancelled, and connection errors
 */
export async function haveSameContents(
  a: ConnectedServer | undefined,
  b: ConnectedServer | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (a && b && !isDeepStrictEqual(await countPersistentKeys(a), await countPersistentKeys(b))) return false;
  if (!isDeepStrictEqual(await readLibrariesAndIndexes(a), await readLibrariesAndIndexes(b))) return false;
  if ((await countUnmatchedKeys(a, b, signal, 1)) > 0) return false;
  // `b` has all keys of `a`, and equally many without a TTL. So any extra key of `b` must have a TTL.
  return (a && b && !(await hasExpiringKeys(b))) || (await countUnmatchedKeys(b, a, signal, 1)) === 0;
}

/** Whether a server has all keys and functions of another one. @throws Failure, Cancelled, and connection errors */
export async function containsAllDataOf(
  server: ConnectedServer | undefined,
  other: ConnectedServer | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const serverData = await readLibrariesAndIndexes(server);
  const { libraries, indexes } = await readLibrariesAndIndexes(other);
  return (
    [...libraries].every(([name, code]) => serverData.libraries.get(name) === code) &&
    indexes.every((name) => serverData.indexes.includes(name)) &&
    (await countUnmatchedKeys(other, server, signal, 1)) === 0
  );
}

/**
 * Whether a comparison sees all that a server keeps. No command returns all of a search index, or of an unknown module.
 * @throws Failure, and connection errors
 */
export const isFullyComparable = async (server: ConnectedServer | undefined): Promise<boolean> =>
  !server ||
  (!hasUnknownModule(await queryInfo(server)) &&
    (await readLibrariesAndIndexes(server)).indexes.length === 0);

async function readLibrariesAndIndexes(
  server: ConnectedServer | undefined,
): Promise<{ libraries: FunctionLibraries; indexes: string[] }> {
  if (!server) return { libraries: new Map(), indexes: [] };
  const indexes = hasSearchModule(await queryInfo(server)) ? await listSearchIndexes(server) : [];
  return { libraries: await readFunctionLibraryCode(server), indexes };
}

/**
 * The number of keys without a TTL, by database. The others say little, because a replica keeps an expired key until
 * its master deletes it.
 */
async function countPersistentKeys(server: ConnectedServer): Promise<Map<string, number>> {
  const counts = [...(await queryInfo(server, 'keyspace'))].map(([db, line]): [string, number] => {
    const [, keys, expiring] = /keys=(\d+),expires=(\d+)/.exec(line) ?? [];
    return [db, Number(keys) - Number(expiring)];
  });
  return new Map(counts.filter(([, count]) => count > 0));
}

const hasExpiringKeys = async (server: ConnectedServer): Promise<boolean> =>
  [...(await queryInfo(server, 'keyspace')).values()].some((line) => /\bexpires=[1-9]/.test(line));

/**
 * How many keys of a server the other one lacks, or has with another value or expiry time.
 * @param limit it stops counting when it has found this many
 * @throws Failure, Cancelled, and connection errors
 */
export async function countUnmatchedKeys(
  server: ConnectedServer | undefined,
  other: ConnectedServer | undefined,
  signal: AbortSignal,
  limit = Number.POSITIVE_INFINITY,
): Promise<number> {
  if (!server) return 0;
  const compare = other && (await createKeyComparer(server, other, { signal, mayWritesBePaused: true }));
  let count = 0;
  for await (const { db, keys } of scanKeys(server, signal)) {
    const verdicts = await compare?.(db, keys);
    count += verdicts?.filter((verdict) => verdict !== 'same' && verdict !== 'extra').length ?? keys.length;
    if (count >= limit) return count;
  }
  return count;
}

/** Runs `read` on a node. A node whose cluster is down allows reads only for as long as that takes. */
export async function withReadableConnection<T>(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  read: (server: ConnectedServer) => Promise<T>,
): Promise<T> {
  using connection = openDedicatedConnection(monitor, node);
  const cluster = clusterViewOf(node);
  if (cluster) await connection.run(['READONLY']);
  const downNodes = cluster?.state === 'fail' ? [node] : [];
  await using _ = await changeSettingsTemporarily(monitor, downNodes, {
    'cluster-allow-reads-when-down': 'yes',
  });
  return await read({ name: node.name, connection });
}
