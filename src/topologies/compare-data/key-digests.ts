/** A server reads its keys in a script, a page at a time, and returns only a digest of each. */

import { throwIfCancelled } from '../../core/model/failure';
import {
  type ConnectedServer,
  type EvalCommandName,
  MAX_EXPIRY_TIMESTAMP,
  MAX_REDIS_ARRAY_INDEX,
  replyItems,
  runInDatabase,
  type ScriptingServer,
} from '../nodes/keyspace';
import { encodeMsgpackStrings, type KeyPage } from './key-pages';

/** Unlike a DUMP, a digest depends neither on the server's version nor on its encodings. */
export interface KeyDigest {
  /** The reply to TYPE, or `hyperloglog`, or `refused` for a key in a slot that the node does not serve. */
  readonly kind: string;
  /**
   * The digest covers the expiry of fields and members, and a stream's groups, without the times that each server keeps
   * itself.
   */
  readonly valueDigest: string;
  /** Whether an equal value can have another digest, as those of modules and sparse HyperLogLogs can. */
  readonly mayDifferForEqualValues: boolean;
  /** In ms since 1970; 0: never. */
  readonly expiresAt: number;
}

export const NO_KEY_DIGEST: KeyDigest = {
  kind: 'none',
  valueDigest: '',
  mayDifferForEqualValues: false,
  expiresAt: 0,
};

/** How much is read at once, so that clients do not wait long. In bytes, of which each element counts some more. */
export const DIGEST_PAGE_BYTES = 2 ** 19;

/** The header of a HyperLogLog is skipped: it has a cached count, which each server updates by itself. */
export const HYPERLOGLOG_HEADER_BYTES = 16;

/**
 * Lua that defines `digestOf(key, state, content)`. That returns the key's line, or else false and the state with which to go on,
 * once the variable `read` has exceeded a page. `content` is the value of a string that has been read already. ARGV[1] is the time up
 * to which elements count as expired.
 *
 * The digest of a value is the sum of those of its pages. Hashes and sets have no fixed order, so there it is the sum over
 * their elements. All other pages begin at the same elements on every server, because their size follows from the data.
 */
export const DIGEST_LUA_FUNCTIONS = `
local call, try, sha = redis.call, redis.pcall, redis.sha1hex
local byte, sub, number, format = string.byte, string.sub, tonumber, string.format
local exact, horizon, read, high, low, canExpire = redis.REDIS_VERSION_NUM ~= nil, number(ARGV[1]), 0, 0, 0, {}
local function add(bytes, weight)
  local hex = sha(bytes)
  read, high, low = read + #bytes + weight, high + number(sub(hex, 1, 8), 16), low + number(sub(hex, 9, 16), 16)
end
local function ordered(at, items) add(at .. cmsgpack.pack(items), 16 * #items) end
local function field(reply, name)
  for i = 1, #reply, 2 do if reply[i] == name then return reply[i + 1] end end
end
local function unordered(scan, width, expiry, word)
  return function(key, at, count)
    if canExpire[expiry] == nil then
      local keyspace = call('INFO', 'keyspace')
      -- Unlike trying the command, this does not count as an error in the server's statistics.
      local isKnown, isAllowed = pcall(redis.acl_check_cmd, expiry, key, word, 1, '')
      canExpire[expiry] = isKnown and isAllowed and (keyspace:find('subexpiry=[1-9]') or keyspace:find('volatile_items=[1-9]')) or false
    end
    local after, items = unpack(call(scan, key, at, 'COUNT', count))
    for i = 1, #items, width do
      local item = width == 1 and items[i] or #items[i] .. ':' .. items[i] .. items[i + 1]
      local expires = canExpire[expiry] and call(expiry, key, word, 1, items[i])[1] or -1
      if expires == -1 then add(item, 64) elseif expires > horizon then add(format('%.0f>', expires) .. item, 64) end
    end
    return after ~= '0' and after
  end
end
local pages = {
  hash = unordered('HSCAN', 2, 'HPEXPIRETIME', 'FIELDS'),
  set = unordered('SSCAN', 1, 'SPEXPIRETIME', 'MEMBERS'),
  string = function(key, at)
    local bytes = call('GETRANGE', key, at, at + ${DIGEST_PAGE_BYTES - 1})
    add(at .. bytes, 0)
    return #bytes == ${DIGEST_PAGE_BYTES} and format('%.0f', at + #bytes)
  end,
  list = function(key, at, count)
    local items = call('LRANGE', key, at, at + count - 1)
    ordered(at, items)
    return #items == count and format('%.0f', at + count)
  end,
  zset = function(key, at, count)
    local items = call('ZRANGE', key, at, at + count - 1, 'WITHSCORES')
    -- Versions differ in how many digits they print, and in whether they keep the sign of a zero.
    for i = 2, #items, 2 do items[i] = number(items[i]) + 0 end
    ordered(at, items)
    return #items == 2 * count and format('%.0f', at + count)
  end,
  -- The entries, and then each group with its pending entries. A page begins with the last entry of the one before.
  stream = function(key, at, count)
    local part, id = at:match('(%d+),?(.*)')
    local from, items = id == '' and '-' or id, nil
    if part == '0' then
      items = call('XRANGE', key, from, '+', 'COUNT', count)
    else
      local group = call('XINFO', 'GROUPS', key)[number(part)]
      if not group then return ordered(at, {field(call('XINFO', 'STREAM', key), 'last-generated-id')}) end
      ordered(at, {field(group, 'name'), field(group, 'last-delivered-id')})
      items = call('XPENDING', key, field(group, 'name'), from, '+', count)
      for i, entry in ipairs(items) do items[i] = {entry[1], entry[2]} end
    end
    ordered(at, items)
    return #items == count and part .. ',' .. items[count][1] or tostring(part + 1)
  end,
  array = function(key, at, count)
    local items = call('ARSCAN', key, at, '${MAX_REDIS_ARRAY_INDEX}', 'LIMIT', count)
    local last = #items == count and items[count][1]
    -- Higher indexes are not exact in Lua, so a page cannot begin there.
    if last and not (type(last) == 'number' and last >= 0 and last < 2 ^ 53) then
      items, last = call('ARSCAN', key, at, '${MAX_REDIS_ARRAY_INDEX}'), false
    end
    ordered(at, {items, call('ARNEXT', key)})
    return last and format('%.0f', last + 1)
  end,
}
local function expiryOf(key)
  local value = call(exact and 'PEXPIRETIME' or 'PTTL', key)
  if value < 0 then return '0' end
  local now = exact and {0, 0} or call('TIME')
  return format('%.0f', math.min(now[1] * 1000 + math.floor(now[2] / 1000) + value, ${MAX_EXPIRY_TIMESTAMP}))
end
local function digestOf(key, state, content)
  local kind = content and 'string' or try('TYPE', key).ok or 'refused'
  local start = content or kind == 'string' and not state and call('GETRANGE', key, '0', '${DIGEST_PAGE_BYTES - 1}')
  local value
  if start and byte(start) == 72 and sub(start, 1, 4) == 'HYLL' and #start < ${DIGEST_PAGE_BYTES} then
    kind, value = 'hyperloglog', (start:byte(5) == 0 and '' or '?') .. sha(sub(start, ${HYPERLOGLOG_HEADER_BYTES + 1}))
  elseif start and #start < ${DIGEST_PAGE_BYTES} then
    value, read = sha(start), read + #start
  elseif pages[kind] then
    local at, count = '0', 128
    high, low = 0, 0
    if state and state[1] == kind then at, count, high, low = unpack(state, 2) end
    repeat
      local before = read
      at = pages[kind](key, at, count)
      high, low = high % 2 ^ 32, low % 2 ^ 32
      count = math.max(2, math.min(5000, math.floor(count * ${DIGEST_PAGE_BYTES} / (read - before + 1))))
      if at and read > ${DIGEST_PAGE_BYTES} then return false, {kind, at, count, high, low} end
    until not at
    value = format('%.0f:%.0f', high, low)
    if value == '0:0' then kind = 'none' end
  elseif kind ~= 'none' and kind ~= 'refused' then
    local dump = try('DUMP', key)
    value, read = type(dump) == 'string' and '?' .. sha(dump) or '?' .. call('TIME')[2], read + #dump
  end
  return (kind == 'none' or kind == 'refused') and kind .. '  0' or kind .. ' ' .. value .. ' ' .. expiryOf(key)
end`;

const KEYS_PER_MGET = 100;

/**
 * ARGV[2] is where the last call stopped in the first key, ARGV[3] has the keys, and ARGV[4] is `mget` if strings are read that way.
 * Returns a line for each key that it has finished, where it has stopped in the next one, and the number of lines.
 */
const DIGESTS_SCRIPT = `${DIGEST_LUA_FUNCTIONS}
local lines, resumed = {}, ARGV[2] ~= '' and cmsgpack.unpack(ARGV[2])
local keys, usesMget, strings = cmsgpack.unpack(ARGV[3]), ARGV[4] == 'mget' and not resumed, {}
for i = 1, #keys do
  local at = (i - 1) % ${KEYS_PER_MGET} + 1
  if usesMget and at == 1 then strings = call('MGET', unpack(keys, i, math.min(i + ${KEYS_PER_MGET - 1}, #keys))) end
  local line, state = digestOf(keys[i], resumed, strings[at])
  if not line then return {table.concat(lines, '\\n'), cmsgpack.pack(state), #lines} end
  lines[i] = line
  if read > ${DIGEST_PAGE_BYTES} or resumed then break end
end
return {table.concat(lines, '\\n'), '', #lines}`;

/** One of two servers that are compared. */
export interface ComparedServer extends ScriptingServer {
  /** Whether it tells the time of expiry, and not only the time that is left. */
  readonly hasExactExpiry: boolean;
}

export interface DigestRequest {
  readonly db: number;
  readonly keys: readonly Buffer[];
  /** Fields and members that expire up to this time are left out. In ms since 1970. */
  readonly expiryCutoff: number;
  readonly signal: AbortSignal;
}

/** A digest as the script writes it: kind, value and expiry, with spaces between them. */
export type DigestLine = string;

export const formatDigestLine = ({ kind, valueDigest: value, expiresAt }: KeyDigest): DigestLine =>
  `${kind} ${value} ${expiresAt}`;

export function parseDigestLine(line: DigestLine): KeyDigest {
  const firstSpace = line.indexOf(' ');
  const lastSpace = line.lastIndexOf(' ');
  const value = line.slice(firstSpace + 1, lastSpace);
  const expires = Number(line.slice(lastSpace + 1));
  return {
    kind: line.slice(0, firstSpace),
    valueDigest: value,
    mayDifferForEqualValues: value.startsWith('?'),
    expiresAt: expires,
  };
}

interface DigestLinesRequest extends Pick<DigestRequest, 'expiryCutoff' | 'signal'> {
  /** Saves two commands for each string, but reads it whole. Only for small values, on a server that is no cluster node. */
  readonly usesMget?: boolean;
}

const LINE_BREAK = Buffer.from('\n');

/**
 * The lines of all keys in one buffer, which V8 need not copy in each garbage collection while we wait for another server.
 * @throws Failure if the server rejects the script; Cancelled, NoRouteError, NoReplyError
 */
export async function readDigestBuffer(
  server: ConnectedServer,
  command: EvalCommandName,
  { db, keys }: KeyPage,
  { expiryCutoff, signal, usesMget }: DigestLinesRequest,
): Promise<Buffer> {
  const parts: Buffer[] = [];
  let resumeState: Buffer = Buffer.alloc(0);
  for (let doneCount = 0; doneCount < keys.length;) {
    throwIfCancelled(signal);
    const packedKeys = encodeMsgpackStrings(
      keys.slice(doneCount, resumeState.length > 0 ? doneCount + 1 : undefined),
    );
    const script = [
      command,
      DIGESTS_SCRIPT,
      '0',
      String(expiryCutoff),
      resumeState,
      packedKeys,
      usesMget ? 'mget' : '',
    ];
    const [lines, state, count] = replyItems((await runInDatabase(server, db, [script]))[0]);
    if (!Buffer.isBuffer(lines) || !Buffer.isBuffer(state) || lines.length + state.length === 0)
      throw new Error('the script returned no digest');
    resumeState = state;
    if (lines.length > 0) parts.push(LINE_BREAK, lines);
    doneCount += Number(count);
  }
  return Buffer.concat(parts.slice(1));
}

export const digestLinesIn = (buffer: Buffer): DigestLine[] =>
  buffer.length > 0 ? buffer.toString('latin1').split('\n') : [];

/** @throws as {@link readDigestBuffer} */
export async function readScriptDigests(
  server: ConnectedServer,
  command: EvalCommandName,
  request: DigestRequest,
): Promise<KeyDigest[]> {
  const keys = request.keys.map((key) => key.toString('latin1'));
  return digestLinesIn(await readDigestBuffer(server, command, { db: request.db, keys }, request)).map(
    parseDigestLine,
  );
}
