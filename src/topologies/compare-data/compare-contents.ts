/** Compares all the data of two servers, also while their writes are paused. */

import { isDeepStrictEqual } from 'node:util';
import { clusterOf } from '../../core/model/cluster-facts';
import { hasSearchModule, hasUnknownModule } from '../../core/model/parse/beside-keys';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { NodeControl } from '../../core/monitor/roles';
import { ownConnection } from '../nodes/node-handle';
import { changeSettings } from '../temporary-changes/note-changes';
import { indexesOf, type Libraries, librariesOf } from './beside-keys';
import { comparerOf } from './compare-keys';
import { infoOf, type Server, scanKeys } from './keyspace';

/**
 * Whether two servers have the same keys in all databases, with the same values and expiry times, the same functions, and
 * search indexes of the same names. Undefined stands for a server without any of these.
 * @throws Failure, Cancelled, and connection errors
 */
export async function haveSameContents(
  a: Server | undefined,
  b: Server | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (a && b && !isDeepStrictEqual(await lastingKeys(a), await lastingKeys(b))) return false;
  if (!isDeepStrictEqual(await besideKeys(a), await besideKeys(b))) return false;
  if ((await countOwnKeys(a, b, signal, 1)) > 0) return false;
  // `b` has all keys of `a`, and equally many without a TTL. So any extra key of `b` must have a TTL.
  return (a && b && !(await hasExpiringKeys(b))) || (await countOwnKeys(b, a, signal, 1)) === 0;
}

/** Whether a server has all keys and functions of another one. @throws Failure, Cancelled, and connection errors */
export async function hasContentsOf(
  server: Server | undefined,
  other: Server | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const own = await besideKeys(server);
  const { libraries, indexes } = await besideKeys(other);
  return (
    [...libraries].every(([name, code]) => own.libraries.get(name) === code) &&
    indexes.every((name) => own.indexes.includes(name)) &&
    (await countOwnKeys(other, server, signal, 1)) === 0
  );
}

/**
 * Whether a comparison sees all that a server keeps. No command returns all of a search index, or of an unknown module.
 * @throws Failure, and connection errors
 */
export const isFullyComparable = async (server: Server | undefined): Promise<boolean> =>
  !server || (!hasUnknownModule(await infoOf(server)) && (await besideKeys(server)).indexes.length === 0);

async function besideKeys(server: Server | undefined): Promise<{ libraries: Libraries; indexes: string[] }> {
  if (!server) return { libraries: new Map(), indexes: [] };
  const indexes = hasSearchModule(await infoOf(server)) ? await indexesOf(server) : [];
  return { libraries: await librariesOf(server), indexes };
}

/** By database. The others say little, because a replica keeps an expired key until its master deletes it. */
async function lastingKeys(server: Server): Promise<Map<string, number>> {
  const counts = [...(await infoOf(server, 'keyspace'))].map(([db, line]): [string, number] => {
    const [, keys, expiring] = /keys=(\d+),expires=(\d+)/.exec(line) ?? [];
    return [db, Number(keys) - Number(expiring)];
  });
  return new Map(counts.filter(([, count]) => count > 0));
}

const hasExpiringKeys = async (server: Server): Promise<boolean> =>
  [...(await infoOf(server, 'keyspace')).values()].some((line) => /\bexpires=[1-9]/.test(line));

/**
 * How many keys of a server the other one lacks, or has with another value or expiry time.
 * @param enough it stops counting when it has found this many
 * @throws Failure, Cancelled, and connection errors
 */
export async function countOwnKeys(
  server: Server | undefined,
  other: Server | undefined,
  signal: AbortSignal,
  enough = Number.POSITIVE_INFINITY,
): Promise<number> {
  if (!server) return 0;
  const compare = other && (await comparerOf(server, other, { signal, mayWritesBePaused: true }));
  let count = 0;
  for await (const { db, keys } of scanKeys(server, signal)) {
    const verdicts = await compare?.(db, keys);
    count += verdicts?.filter((verdict) => verdict !== 'same' && verdict !== 'extra').length ?? keys.length;
    if (count >= enough) return count;
  }
  return count;
}

/** A node whose cluster is down allows reads only for as long as this takes. */
export async function reading<T>(
  monitor: NodeControl,
  node: NodeSnapshot,
  read: (server: Server) => Promise<T>,
): Promise<T> {
  using connection = ownConnection(monitor, node);
  const cluster = clusterOf(node);
  if (cluster) await connection.run(['READONLY']);
  const down = cluster?.state === 'fail' ? [node] : [];
  await using _ = await changeSettings(monitor, down, { 'cluster-allow-reads-when-down': 'yes' });
  return await read({ name: node.name, connection });
}
