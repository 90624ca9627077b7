/** Digests for a server that runs no script now. Its data has to come here for that, a page at a time. */

import { createHash } from 'node:crypto';
import { throwIfCancelled } from '../../core/model/failure';
import { type BytesReply, type RedisCommand, ServerError } from '../../core/redis/reply';
import {
  MAX_EXPIRY_TIMESTAMP,
  MAX_REDIS_ARRAY_INDEX,
  queryInfo,
  replyField,
  replyItems,
  runInDatabase,
  tryInDatabase,
} from '../nodes/keyspace';
import {
  type ComparedServer,
  DIGEST_PAGE_BYTES,
  type DigestRequest,
  HYPERLOGLOG_HEADER_BYTES,
  type KeyDigest,
  NO_KEY_DIGEST,
} from './key-digests';

/** Limits how many values, and how many elements of one, are in memory together. */
const PAGE_SIZE = 100;

const sha1 = (bytes: unknown): string =>
  createHash('sha1')
    .update(Buffer.isBuffer(bytes) ? bytes : JSON.stringify(bytes ?? null))
    .digest('hex');

/**
 * The digests of the keys' DUMPs. They are quick to get, but equal values may have different ones.
 * @throws Failure, Cancelled, and connection errors
 */
export async function readDumpDigests(
  server: ComparedServer,
  { db, keys, signal }: DigestRequest,
): Promise<KeyDigest[]> {
  const { hasExactExpiry } = server;
  const digests: KeyDigest[] = [];
  for (let i = 0; i < keys.length; i += PAGE_SIZE) {
    throwIfCancelled(signal);
    const page = keys.slice(i, i + PAGE_SIZE);
    const commands = page.flatMap((key) => [
      ['DUMP', key],
      [hasExactExpiry ? 'PEXPIRETIME' : 'PTTL', key],
    ]);
    const replies = await tryInDatabase(server, db, commands);
    for (let offset = 0; offset < replies.length; offset += 2) {
      const [dump, expiry] = replies.slice(offset, offset + 2);
      if (dump instanceof ServerError && !/^MOVED|slot not served/.test(dump.message)) throw dump;
      if (dump instanceof ServerError) digests.push({ ...NO_KEY_DIGEST, kind: 'refused' });
      else if (expiry instanceof ServerError) throw expiry;
      else if (!dump) digests.push(NO_KEY_DIGEST);
      else {
        const expires =
          Number(expiry) < 0
            ? 0
            : Math.min(Number(expiry) + (hasExactExpiry ? 0 : Date.now()), MAX_EXPIRY_TIMESTAMP);
        digests.push({
          kind: 'dump',
          valueDigest: sha1(dump),
          mayDifferForEqualValues: true,
          expiresAt: expires,
        });
      }
    }
  }
  return digests;
}

/**
 * Like `readScriptDigests`, but its digests have other values.
 * @throws Failure, Cancelled, and connection errors
 */
export async function readDigestsWithoutScript(
  server: ComparedServer,
  request: DigestRequest,
): Promise<KeyDigest[]> {
  const digests = await readDumpDigests(server, request);
  const keyspace = [...(await queryInfo(server, 'keyspace')).values()].join();
  const expiryCutoff = /(subexpiry|volatile_items)=[1-9]/.test(keyspace) ? request.expiryCutoff : undefined;
  for (const [i, key] of request.keys.entries()) {
    const dumpDigest = digests[i];
    if (dumpDigest?.kind !== 'dump') continue;
    const run = async (...command: RedisCommand): Promise<BytesReply> => {
      throwIfCancelled(request.signal);
      const [reply = null] = await tryInDatabase(server, request.db, [command]);
      if (!(reply instanceof ServerError)) return reply;
      // Only some servers let members expire.
      if (command[0] === 'SPEXPIRETIME' && /unknown command/i.test(reply.message)) return null;
      throw reply;
    };
    const kind = String((await runInDatabase(server, request.db, [['TYPE', key]]))[0]);
    digests[i] = { ...dumpDigest, kind, ...(await digestOfValue(kind, { key, run, expiryCutoff })) };
  }
  return digests;
}

/** A key whose value is read. */
interface ValueReader {
  readonly key: Buffer;
  /** Undefined if no field or member expires. */
  readonly expiryCutoff: number | undefined;
  run(...command: RedisCommand): Promise<BytesReply>;
}

/** @returns nothing new for a type that it cannot read */
async function digestOfValue(kind: string, reader: ValueReader): Promise<Partial<KeyDigest>> {
  const { key, run } = reader;
  const start = kind === 'string' ? await run('GETRANGE', key, '0', String(DIGEST_PAGE_BYTES)) : null;
  if (Buffer.isBuffer(start) && start.length < DIGEST_PAGE_BYTES && start.toString('latin1', 0, 4) === 'HYLL')
    return {
      kind: 'hyperloglog',
      valueDigest: sha1(start.subarray(HYPERLOGLOG_HEADER_BYTES)),
      mayDifferForEqualValues: start[4] !== 0,
    };
  const isUnordered = kind === 'hash' || kind === 'set';
  const parts = isUnordered ? elementsOf(kind, reader) : PAGE_READERS[kind]?.(reader);
  if (!parts) return kind === 'none' ? NO_KEY_DIGEST : {};
  let sum = 0n;
  let index = 0;
  for await (const part of parts) sum += BigInt(`0x${sha1(isUnordered ? part : [index++, sha1(part)])}`);
  return sum === 0n ? NO_KEY_DIGEST : { valueDigest: String(sum), mayDifferForEqualValues: false };
}

async function* elementsOf(
  kind: 'hash' | 'set',
  { key, run, expiryCutoff }: ValueReader,
): AsyncGenerator<unknown> {
  const [scan, expiry, keyword] =
    kind === 'hash' ? ['HSCAN', 'HPEXPIRETIME', 'FIELDS'] : ['SSCAN', 'SPEXPIRETIME', 'MEMBERS'];
  const width = kind === 'hash' ? 2 : 1;
  let cursor = '0';
  do {
    const [nextCursor, page] = replyItems(await run(scan, key, cursor, 'COUNT', String(PAGE_SIZE)));
    const items = replyItems(page).filter(Buffer.isBuffer);
    const names = items.filter((_, i) => i % width === 0);
    const canExpire = expiryCutoff !== undefined && names.length > 0;
    const expiries = canExpire
      ? replyItems(await run(expiry, key, keyword, String(names.length), ...names))
      : [];
    for (const i of names.keys()) {
      const expires = Number(expiries[i] ?? -1);
      if (expires === -1 || expires > (expiryCutoff ?? 0))
        yield [...items.slice(i * width, (i + 1) * width).map(sha1), expires];
    }
    cursor = String(nextCursor);
  } while (cursor !== '0');
}

/** @param read gets a page by its number, and by the last item of the one before */
async function* readPages(
  read: (index: number, last: BytesReply | undefined) => Promise<BytesReply[]>,
): AsyncGenerator<unknown> {
  let last: BytesReply | undefined;
  for (let index = 0; ; index++) {
    const items = await read(index, last);
    yield items;
    if (items.length < PAGE_SIZE) return;
    last = items.at(-1);
  }
}

const pageRange = (index: number, size = PAGE_SIZE): string[] => [
  String(index * size),
  String((index + 1) * size - 1),
];

/** The id or index with which an item begins. The next page begins with that item again. */
const nextPageStart = (last: BytesReply | undefined, first: string): string =>
  String(replyItems(last)[0] ?? first);

const PAGE_READERS: Readonly<Record<string, (reader: ValueReader) => AsyncGenerator<unknown>>> = {
  async *string({ key, run }) {
    for (let index = 0; ; index++) {
      const bytes = await run('GETRANGE', key, ...pageRange(index, DIGEST_PAGE_BYTES));
      yield bytes;
      if (!Buffer.isBuffer(bytes) || bytes.length < DIGEST_PAGE_BYTES) return;
    }
  },
  list: ({ key, run }) =>
    readPages(async (index) => replyItems(await run('LRANGE', key, ...pageRange(index)))),
  zset: ({ key, run }) =>
    readPages(async (index) =>
      // Versions differ in how many digits they print, and in whether they keep the sign of a zero.
      replyItems(await run('ZRANGE', key, ...pageRange(index), 'WITHSCORES')).map((item, i) =>
        i % 2 === 0 ? item : Buffer.from(String(Number(String(item).replace('inf', 'Infinity')) + 0)),
      ),
    ),
  async *stream({ key, run }) {
    yield* readPages(async (_, last) =>
      replyItems(await run('XRANGE', key, nextPageStart(last, '-'), '+', 'COUNT', String(PAGE_SIZE))),
    );
    yield replyField(await run('XINFO', 'STREAM', key), 'last-generated-id') ?? null;
    for (const group of replyItems(await run('XINFO', 'GROUPS', key))) {
      const name = replyField(group, 'name');
      if (!Buffer.isBuffer(name)) continue;
      yield [name, replyField(group, 'last-delivered-id') ?? null];
      yield* readPages(async (_, last) =>
        replyItems(await run('XPENDING', key, name, nextPageStart(last, '-'), '+', String(PAGE_SIZE))).map(
          (entry) => replyItems(entry).slice(0, 2),
        ),
      );
    }
  },
  async *array({ key, run }) {
    // High indexes are not exact as numbers, so an array is not read in pages.
    yield [await run('ARNEXT', key), await run('ARSCAN', key, '0', String(MAX_REDIS_ARRAY_INDEX))];
  },
};
