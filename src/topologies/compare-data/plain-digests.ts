/** Digests for a server that runs no script now. Its data has to come here for that, a page at a time. */

import { createHash } from 'node:crypto';
import { throwIfCancelled } from '../../core/model/failure';
import { type BytesReply, type Command, ServerError } from '../../core/redis/reply';
import {
  type DigestRequest,
  HYPERLOGLOG_HEADER,
  type KeyDigest,
  NO_KEY,
  PAGE_BYTES,
  type Side,
} from './key-digests';
import { fieldOf, infoOf, LAST_ARRAY_INDEX, LATEST_EXPIRY, listOf, runIn, tryIn } from './keyspace';

/** Limits how many values, and how many elements of one, are in memory together. */
const AT_ONCE = 100;

const sha = (bytes: unknown): string =>
  createHash('sha1')
    .update(Buffer.isBuffer(bytes) ? bytes : JSON.stringify(bytes ?? null))
    .digest('hex');

/**
 * The digests of the keys' DUMPs. They are quick to get, but equal values may have different ones.
 * @throws Failure, Cancelled, and connection errors
 */
export async function dumpDigestsOf(server: Side, { db, keys, signal }: DigestRequest): Promise<KeyDigest[]> {
  const { isExact } = server;
  const digests: KeyDigest[] = [];
  for (let i = 0; i < keys.length; i += AT_ONCE) {
    throwIfCancelled(signal);
    const some = keys.slice(i, i + AT_ONCE);
    const questions = some.flatMap((key) => [
      ['DUMP', key],
      [isExact ? 'PEXPIRETIME' : 'PTTL', key],
    ]);
    const replies = await tryIn(server, db, questions);
    for (let at = 0; at < replies.length; at += 2) {
      const [dump, expiry] = replies.slice(at, at + 2);
      if (dump instanceof ServerError && !/^MOVED|slot not served/.test(dump.message)) throw dump;
      if (dump instanceof ServerError) digests.push({ ...NO_KEY, kind: 'refused' });
      else if (expiry instanceof ServerError) throw expiry;
      else if (!dump) digests.push(NO_KEY);
      else {
        const expires =
          Number(expiry) < 0 ? 0 : Math.min(Number(expiry) + (isExact ? 0 : Date.now()), LATEST_EXPIRY);
        digests.push({ kind: 'dump', value: sha(dump), isOpaque: true, expires });
      }
    }
  }
  return digests;
}

/** Like `digestsOf`, but with other values. @throws Failure, Cancelled, and connection errors */
export async function plainDigestsOf(server: Side, request: DigestRequest): Promise<KeyDigest[]> {
  const digests = await dumpDigestsOf(server, request);
  const keyspace = [...(await infoOf(server, 'keyspace')).values()].join();
  const horizon = /(subexpiry|volatile_items)=[1-9]/.test(keyspace) ? request.horizon : undefined;
  for (const [i, key] of request.keys.entries()) {
    const dumped = digests[i];
    if (dumped?.kind !== 'dump') continue;
    const ask = async (...command: Command): Promise<BytesReply> => {
      throwIfCancelled(request.signal);
      const [reply = null] = await tryIn(server, request.db, [command]);
      if (!(reply instanceof ServerError)) return reply;
      // Only some servers let members expire.
      if (command[0] === 'SPEXPIRETIME' && /unknown command/i.test(reply.message)) return null;
      throw reply;
    };
    const kind = String((await runIn(server, request.db, [['TYPE', key]]))[0]);
    digests[i] = { ...dumped, kind, ...(await digestOfValue(kind, { key, ask, horizon })) };
  }
  return digests;
}

/** A key whose value is read. */
interface Reading {
  readonly key: Buffer;
  /** Undefined if no field or member expires. */
  readonly horizon: number | undefined;
  ask(...command: Command): Promise<BytesReply>;
}

/** @returns nothing new for a type that it cannot read */
async function digestOfValue(kind: string, reading: Reading): Promise<Partial<KeyDigest>> {
  const { key, ask } = reading;
  const start = kind === 'string' ? await ask('GETRANGE', key, '0', String(PAGE_BYTES)) : null;
  if (Buffer.isBuffer(start) && start.length < PAGE_BYTES && start.toString('latin1', 0, 4) === 'HYLL')
    return { kind: 'hyperloglog', value: sha(start.subarray(HYPERLOGLOG_HEADER)), isOpaque: start[4] !== 0 };
  const isUnordered = kind === 'hash' || kind === 'set';
  const parts = isUnordered ? elementsOf(kind, reading) : PAGES[kind]?.(reading);
  if (!parts) return kind === 'none' ? NO_KEY : {};
  let sum = 0n;
  let index = 0;
  for await (const part of parts) sum += BigInt(`0x${sha(isUnordered ? part : [index++, sha(part)])}`);
  return sum === 0n ? NO_KEY : { value: String(sum), isOpaque: false };
}

async function* elementsOf(kind: 'hash' | 'set', { key, ask, horizon }: Reading): AsyncGenerator<unknown> {
  const [scan, expiry, word] =
    kind === 'hash' ? ['HSCAN', 'HPEXPIRETIME', 'FIELDS'] : ['SSCAN', 'SPEXPIRETIME', 'MEMBERS'];
  const width = kind === 'hash' ? 2 : 1;
  let cursor = '0';
  do {
    const [next, page] = listOf(await ask(scan, key, cursor, 'COUNT', String(AT_ONCE)));
    const items = listOf(page).filter(Buffer.isBuffer);
    const names = items.filter((_, i) => i % width === 0);
    const canExpire = horizon !== undefined && names.length > 0;
    const expiries = canExpire ? listOf(await ask(expiry, key, word, String(names.length), ...names)) : [];
    for (const i of names.keys()) {
      const expires = Number(expiries[i] ?? -1);
      if (expires === -1 || expires > (horizon ?? 0))
        yield [...items.slice(i * width, (i + 1) * width).map(sha), expires];
    }
    cursor = String(next);
  } while (cursor !== '0');
}

/** @param read gets a page by its number, and by the last item of the one before */
async function* paged(
  read: (index: number, last: BytesReply | undefined) => Promise<BytesReply[]>,
): AsyncGenerator<unknown> {
  let last: BytesReply | undefined;
  for (let index = 0; ; index++) {
    const items = await read(index, last);
    yield items;
    if (items.length < AT_ONCE) return;
    last = items.at(-1);
  }
}

const range = (index: number, size = AT_ONCE): string[] => [
  String(index * size),
  String((index + 1) * size - 1),
];

/** The id or index with which an item begins. The next page begins with that item again. */
const startOf = (last: BytesReply | undefined, first: string): string => String(listOf(last)[0] ?? first);

const PAGES: Readonly<Record<string, (reading: Reading) => AsyncGenerator<unknown>>> = {
  async *string({ key, ask }) {
    for (let index = 0; ; index++) {
      const bytes = await ask('GETRANGE', key, ...range(index, PAGE_BYTES));
      yield bytes;
      if (!Buffer.isBuffer(bytes) || bytes.length < PAGE_BYTES) return;
    }
  },
  list: ({ key, ask }) => paged(async (index) => listOf(await ask('LRANGE', key, ...range(index)))),
  zset: ({ key, ask }) =>
    paged(async (index) =>
      // Versions differ in how many digits they print, and in whether they keep the sign of a zero.
      listOf(await ask('ZRANGE', key, ...range(index), 'WITHSCORES')).map((item, i) =>
        i % 2 === 0 ? item : Buffer.from(String(Number(String(item).replace('inf', 'Infinity')) + 0)),
      ),
    ),
  async *stream({ key, ask }) {
    yield* paged(async (_, last) =>
      listOf(await ask('XRANGE', key, startOf(last, '-'), '+', 'COUNT', String(AT_ONCE))),
    );
    yield fieldOf(await ask('XINFO', 'STREAM', key), 'last-generated-id') ?? null;
    for (const group of listOf(await ask('XINFO', 'GROUPS', key))) {
      const name = fieldOf(group, 'name');
      if (!Buffer.isBuffer(name)) continue;
      yield [name, fieldOf(group, 'last-delivered-id') ?? null];
      yield* paged(async (_, last) =>
        listOf(await ask('XPENDING', key, name, startOf(last, '-'), '+', String(AT_ONCE))).map((entry) =>
          listOf(entry).slice(0, 2),
        ),
      );
    }
  },
  async *array({ key, ask }) {
    // High indexes are not exact as numbers, so an array is not read in pages.
    yield [await ask('ARNEXT', key), await ask('ARSCAN', key, '0', String(LAST_ARRAY_INDEX))];
  },
};
