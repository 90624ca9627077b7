/** Compares the keys of two servers. It uses no script, because EVAL waits while a master's writes are paused. */

import { isDeepStrictEqual } from 'node:util';
import { type Command, fieldOf, listOf, runIn, type Server, scanKeys } from '../keys/keyspace';

/** Limits how many values are in memory together. */
const AT_ONCE = 100;

/** Two servers are not asked at the same moment. In seconds. */
const SAME_TTL = 2;

/** It has a cached count, which each server updates by itself. Bytes. */
const HYPERLOGLOG_HEADER = 16;

/**
 * Whether a server has every key of another, with its value and about its time to live. Undefined stands for a server
 * without keys.
 * @throws Failure, Cancelled, and connection errors
 */
export async function hasKeysOf(
  server: Server | undefined,
  other: Server | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  if (!other) return true;
  for await (const { db, keys } of scanKeys(other, signal))
    for (let i = 0; i < keys.length; i += AT_ONCE)
      if (!server || !(await hasAll(server, other, db, keys.slice(i, i + AT_ONCE)))) return false;
  return true;
}

async function hasAll(server: Server, other: Server, db: number, keys: readonly Buffer[]): Promise<boolean> {
  const commands = keys.flatMap((key) => [
    ['DUMP', key],
    ['TTL', key],
  ]);
  const [own, its] = await Promise.all([runIn(server, db, commands), runIn(other, db, commands)]);
  for (const [i, key] of keys.entries()) {
    const [dump, ttl] = own.slice(2 * i);
    const [wanted, wantedTtl] = its.slice(2 * i);
    const isExpiring = Number(wantedTtl) !== -1 && Number(wantedTtl) <= SAME_TTL;
    if (isExpiring) continue;
    if (!dump || Math.abs(Number(ttl) - Number(wantedTtl)) > SAME_TTL) return false;
    if (isDeepStrictEqual(dump, wanted)) continue;
    // Equal values can be serialized in another order, encoding or version.
    const [a, b] = await Promise.all([contentOf(server, db, key), contentOf(other, db, key)]);
    if (a === undefined || !isDeepStrictEqual(a, b)) return false;
  }
  return true;
}

/** @returns undefined for a type that it cannot read, such as a module's */
async function contentOf(server: Server, db: number, key: Buffer): Promise<unknown> {
  const reply = async (...command: Command) => (await runIn(server, db, [command]))[0];
  const words = async (...command: Command): Promise<string[]> =>
    [await reply(...command)]
      .flat()
      .map((word) => (Buffer.isBuffer(word) ? word.toString('latin1') : String(word)));
  const pairs = <T>(all: readonly string[], read: (value: string) => T): Map<string, T> =>
    new Map(all.flatMap((name, i) => (i % 2 === 0 ? [[name, read(all[i + 1] ?? '')] as const] : [])));
  switch (String(await reply('TYPE', key))) {
    case 'string': {
      const [value = ''] = await words('GET', key);
      return value.startsWith('HYLL') ? value.slice(HYPERLOGLOG_HEADER) : value;
    }
    case 'list':
      return words('LRANGE', key, '0', '-1');
    case 'set':
      return new Set(await words('SMEMBERS', key));
    case 'hash':
      return pairs(await words('HGETALL', key), String);
    case 'zset':
      // Versions differ in how many digits they print, and in whether they keep the sign of a zero.
      return pairs(
        await words('ZRANGE', key, '0', '-1', 'WITHSCORES'),
        (score) => Number(score.replace('inf', 'Infinity')) + 0,
      );
    case 'stream': {
      const groups = listOf(await reply('XINFO', 'GROUPS', key));
      const progress = groups.map((group) =>
        ['name', 'pending', 'last-delivered-id'].map((field) => fieldOf(group, field)),
      );
      return { entries: await reply('XRANGE', key, '-', '+'), progress };
    }
    default:
      return undefined;
  }
}
