/**
 * Names of keys travel to and from scripts in one MessagePack string. With a Buffer for each name, the client library takes
 * longer than the servers, and V8 grows its heap.
 */

import { throwIfCancelled } from '../../core/model/failure';
import type { ByteString } from '../../core/model/slots/key-names';
import { replyItems, runInDatabase, type ScriptingServer } from '../nodes/keyspace';

/** Keys of one database. */
export interface KeyPage {
  readonly db: number;
  readonly keys: readonly ByteString[];
}

export const keyToBuffer = (key: ByteString): Buffer => Buffer.from(key, 'latin1');

/** The first bytes of MessagePack's formats. In the `fix` formats, the low bits are the length. */
const FIX_ARRAY = 0x90;
const FIX_STRING = 0xa0;
const STRING_8 = 0xd9;
const STRING_16 = 0xda;
const STRING_32 = 0xdb;
const ARRAY_16 = 0xdc;
const ARRAY_32 = 0xdd;

const LENGTH_BYTES: Readonly<Record<number, number>> = {
  [STRING_8]: 1,
  [STRING_16]: 2,
  [STRING_32]: 4,
  [ARRAY_16]: 2,
  [ARRAY_32]: 4,
};

/** The bytes of a `32` format before its content. */
const HEADER_BYTES = 5;

/** Packs strings so that `cmsgpack.unpack` turns them into a table. */
export function encodeMsgpackStrings(strings: readonly ByteString[]): Buffer {
  // One write for all strings, with gaps for their headers, takes a fraction of the time of one write for each.
  const gap = ' '.repeat(HEADER_BYTES);
  const packed = Buffer.from([gap].concat(strings).join(gap), 'latin1');
  packed[0] = ARRAY_32;
  let offset = packed.writeUInt32BE(strings.length, 1);
  for (const { length } of strings) {
    packed[offset] = STRING_32;
    offset = packed.writeUInt32BE(length, offset + 1) + length;
  }
  return packed;
}

/** Reads what `cmsgpack.pack` makes of a table of strings. */
export function decodeMsgpackStrings(packed: Buffer): ByteString[] {
  const content = packed.toString('latin1');
  let offset = 0;
  const readLength = (): number => {
    const format = packed[offset++] ?? 0;
    if (format < STRING_8) return format - (format < FIX_STRING ? FIX_ARRAY : FIX_STRING);
    const bytes = LENGTH_BYTES[format] ?? 0;
    offset += bytes;
    return packed.readUIntBE(offset - bytes, bytes);
  };
  const strings: ByteString[] = [];
  for (let remaining = readLength(); remaining > 0; remaining--) {
    const length = readLength();
    offset += length;
    strings.push(content.slice(offset - length, offset));
  }
  return strings;
}

/** A round trip to a temporary server goes through the engine, and takes as long as digesting hundreds of keys. */
const SCAN_COUNT = '2500';

const SCAN_SCRIPT = `local page = redis.call('SCAN', unpack(ARGV)) return {page[1], cmsgpack.pack(page[2])}`;

/** The keys of some databases, a page at a time. @param pattern a glob, as in SCAN. @throws Failure, Cancelled */
export async function* scanKeyPages(
  server: ScriptingServer,
  databases: Iterable<number>,
  signal: AbortSignal,
  pattern?: string,
): AsyncGenerator<KeyPage> {
  const scan = server.command ? [server.command, SCAN_SCRIPT, '0'] : ['SCAN'];
  const options = ['COUNT', SCAN_COUNT, ...(pattern === undefined ? [] : ['MATCH', pattern])];
  for (const db of databases) {
    let cursor = '0';
    do {
      throwIfCancelled(signal);
      const [nextCursor, keysReply] = replyItems(
        (await runInDatabase(server, db, [[...scan, cursor, ...options]]))[0],
      );
      cursor = String(nextCursor);
      const keys = Buffer.isBuffer(keysReply)
        ? decodeMsgpackStrings(keysReply)
        : replyItems(keysReply).flatMap((key) => (Buffer.isBuffer(key) ? [key.toString('latin1')] : []));
      if (keys.length > 0) yield { db, keys };
    } while (cursor !== '0');
  }
}

/** One command for all keys is quicker, but a cluster node refuses it for keys of several slots. */
const EXISTS_SCRIPT = `local keys, found = cmsgpack.unpack(ARGV[1]), {}
local all = ARGV[2] == 'together' and #keys < 5000 and redis.call('EXISTS', unpack(keys))
if all == #keys then return ('1'):rep(#keys) elseif all == 0 then return ('0'):rep(#keys) end
for i, key in ipairs(keys) do found[i] = redis.call('EXISTS', key) == 1 and '1' or '0' end
return table.concat(found)`;

/**
 * Whether each key exists.
 * @param mode `together` is not for cluster nodes
 * @throws Failure
 */
export async function checkKeysExist(
  server: ScriptingServer,
  { db, keys }: KeyPage,
  mode: 'together' | 'singly',
): Promise<boolean[]> {
  if (keys.length === 0) return [];
  const commands = server.command
    ? [[server.command, EXISTS_SCRIPT, '0', encodeMsgpackStrings(keys), mode]]
    : keys.map((key) => ['EXISTS', keyToBuffer(key)]);
  return Array.from((await runInDatabase(server, db, commands)).join(''), (digit) => digit === '1');
}
