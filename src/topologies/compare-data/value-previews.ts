/** A script cuts each value on its server, so a huge one never reaches this process. */

import { throwIfCancelled } from '../../core/model/failure';
import type { ByteString } from '../../core/model/slots/key-names';
import type { BytesReply } from '../../core/redis/reply';
import { MAX_EXPIRY_TIMESTAMP, replyItems, runInDatabase } from '../nodes/keyspace';
import type { ComparedServer } from './key-digests';
import { encodeMsgpackStrings, type KeyPage, keyToBuffer } from './key-pages';
import { toPrintablePrefix } from './printable-bytes';

export interface ValuePreview {
  /** The reply to TYPE. */
  readonly type: string;
  /** The bytes of a string, or the number of elements. Undefined for the types of modules. */
  readonly size: number | undefined;
  /** The beginning of the value, or a stream's last entry, on one line. Empty if it cannot be read. */
  readonly start: string;
  /** In ms since 1970. Undefined if it does not expire. */
  readonly expiresAt: number | undefined;
}

const MAX_STRING_BYTES = 60;
const MAX_ELEMENT_BYTES = 24;
const MAX_ELEMENTS = 3;

/** Clients wait while a script runs, and an element may be large. */
const KEYS_PER_SCRIPT = 100;

const SIZE_COMMANDS: Readonly<Record<string, string>> = {
  string: 'STRLEN',
  list: 'LLEN',
  set: 'SCARD',
  hash: 'HLEN',
  zset: 'ZCARD',
  stream: 'XLEN',
};

/** Returns type, expiry, size and first items for each key. An item keeps one byte more than is shown, to prove a cut. */
const PREVIEWS_SCRIPT = `local call, found = redis.call, {}
local sizes = {${Object.entries(SIZE_COMMANDS).map(([type, command]) => `${type} = '${command}'`)}}
local starts = {
  string = function(key) return {call('GETRANGE', key, 0, ${MAX_STRING_BYTES})} end,
  list = function(key) return call('LRANGE', key, 0, ${MAX_ELEMENTS - 1}) end,
  set = function(key) return call('SSCAN', key, 0, 'COUNT', ${MAX_ELEMENTS})[2] end,
  hash = function(key) return call('HSCAN', key, 0, 'COUNT', ${MAX_ELEMENTS})[2] end,
  zset = function(key) return call('ZRANGE', key, 0, ${MAX_ELEMENTS - 1}, 'WITHSCORES') end,
  stream = function(key) return (call('XREVRANGE', key, '+', '-', 'COUNT', 1)[1] or {'', {}})[2] end,
}
for i, key in ipairs(cmsgpack.unpack(ARGV[1])) do
  local kind, items = call('TYPE', key).ok, {}
  for j, item in ipairs(starts[kind] and starts[kind](key) or {}) do
    if j > ${2 * MAX_ELEMENTS} then break end
    items[j] = item:sub(1, ${MAX_STRING_BYTES + 1})
  end
  found[i] = {kind, math.min(call(ARGV[2], key), ${MAX_EXPIRY_TIMESTAMP}), sizes[kind] and call(sizes[kind], key) or false, items}
end
return found`;

/** @returns undefined for a key that does not exist @throws Failure, Cancelled, and connection errors */
export async function readValuePreviews(
  server: ComparedServer,
  { db, keys }: KeyPage,
  signal: AbortSignal,
): Promise<(ValuePreview | undefined)[]> {
  const expiryCommand = server.hasExactExpiry ? 'PEXPIRETIME' : 'PTTL';
  const readWithoutScript = async (name: ByteString): Promise<BytesReply> => {
    const key = keyToBuffer(name);
    const [type = null, expires = null] = await runInDatabase(server, db, [
      ['TYPE', key],
      [expiryCommand, key],
    ]);
    const sizeCommand = SIZE_COMMANDS[String(type)];
    const [size = null, ...items] = await runInDatabase(server, db, [
      ...(sizeCommand ? [[sizeCommand, key]] : []),
      ...(sizeCommand === 'STRLEN' ? [['GETRANGE', key, '0', String(MAX_STRING_BYTES)]] : []),
    ]);
    return [type, expires, size, items];
  };
  const previews: (ValuePreview | undefined)[] = [];
  for (let i = 0; i < keys.length; i += KEYS_PER_SCRIPT) {
    throwIfCancelled(signal);
    const page = keys.slice(i, i + KEYS_PER_SCRIPT);
    const replies = server.command
      ? replyItems(
          (
            await runInDatabase(server, db, [
              [server.command, PREVIEWS_SCRIPT, '0', encodeMsgpackStrings(page), expiryCommand],
            ])
          )[0],
        )
      : await Promise.all(page.map(readWithoutScript));
    previews.push(...replies.map((reply) => parsePreview(reply, server.hasExactExpiry ? 0 : Date.now())));
  }
  return previews;
}

/** @param since the time from which the expiry counts, in ms since 1970 */
function parsePreview(reply: BytesReply, since: number): ValuePreview | undefined {
  const [kind, expires, count, itemsReply] = replyItems(reply);
  const type = String(kind);
  if (type === 'none') return undefined;
  const size = typeof count === 'number' ? count : undefined;
  const items = replyItems(itemsReply).flatMap((item) =>
    Buffer.isBuffer(item) ? [item.toString('latin1')] : [],
  );
  const expiresAt = Number(expires) < 0 ? undefined : since + Number(expires);
  return { type, size, start: formatValueStart(type, items, size ?? 0), expiresAt };
}

function formatValueStart(type: string, items: readonly ByteString[], size: number): string {
  if (type === 'string') return toPrintablePrefix(items[0] ?? '', MAX_STRING_BYTES);
  const texts = items.map((item) => toPrintablePrefix(item, MAX_ELEMENT_BYTES));
  const elements =
    type === 'list' || type === 'set'
      ? texts
      : texts.flatMap((word, i) => (i % 2 === 0 ? [`${word}: ${texts[i + 1]}`] : []));
  const firstElements = elements.slice(0, MAX_ELEMENTS);
  return [...firstElements, ...(firstElements.length > 0 && size > firstElements.length ? ['…'] : [])].join(
    ', ',
  );
}
