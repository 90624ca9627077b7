import { LAST_ARRAY_INDEX, listOf, runIn, type Server } from './keyspace';

/** Collections with more elements, and strings with more bytes, are represented by their size. */
const MAX_ELEMENTS = 1000;

const MAX_BYTES = 2 ** 20;

/** A script returns once it has read about this many bytes, so that clients do not wait long. */
const BUDGET_BYTES = 2 ** 19;

/**
 * Takes keys, and returns the fields of a {@link KeyDigest} for each of the first ones. Unlike a DUMP, a digest depends
 * neither on the server's version nor on its encodings. Before 7.0, the expiry is only known to exist, and given as 0.
 */
const DIGESTS = `
local call, sha, exact, left = redis.call, redis.sha1hex, redis.REDIS_VERSION_NUM ~= nil, ${BUDGET_BYTES}
local function ordered(items)
  local packed = cmsgpack.pack(items)
  left = left - #packed - 16 * #items
  return sha(packed)
end
local function unordered(items, width)
  local sum = 0
  for i = 1, #items, width do
    local item = width == 1 and items[i] or #items[i] .. ':' .. items[i] .. items[i + 1]
    left = left - #item - 64
    sum = sum + tonumber(string.sub(sha(item), 1, 7), 16)
  end
  return string.format('%.0f', sum)
end
local size = {
  string = 'STRLEN', list = 'LLEN', set = 'SCARD', hash = 'HLEN', zset = 'ZCARD', stream = 'XLEN', array = 'ARCOUNT',
}
local read = {
  string = function(key) return ordered({call('GET', key)}) end,
  list = function(key) return ordered(call('LRANGE', key, 0, -1)) end,
  set = function(key) return unordered(call('SMEMBERS', key), 1) end,
  hash = function(key) return unordered(call('HGETALL', key), 2) end,
  zset = function(key)
    local items = call('ZRANGE', key, 0, -1, 'WITHSCORES')
    -- Versions differ in how many digits they print, and in whether they keep the sign of a zero.
    for i = 2, #items, 2 do
      local score = tonumber(items[i])
      items[i] = score == 0 and '0' or string.format('%.17g', score)
    end
    return ordered(items)
  end,
  stream = function(key) return ordered(call('XRANGE', key, '-', '+')) end,
  array = function(key) return ordered(call('ARSCAN', key, 0, '${LAST_ARRAY_INDEX}')) end,
}
local function digest(key, kind)
  if not read[kind] then return kind end
  -- Each server chooses its own representation of a HyperLogLog.
  if kind == 'string' and call('GETRANGE', key, 0, 3) == 'HYLL' then return 'hyperloglog' end
  local n = call(size[kind], key)
  return kind .. ' ' .. (n > (kind == 'string' and ${MAX_BYTES} or ${MAX_ELEMENTS}) and 'of ' .. n or read[kind](key))
end
local expiring = {hash = {'HKEYS', 'HPEXPIRETIME', 'FIELDS'}, set = {'SMEMBERS', 'SPEXPIRETIME', 'MEMBERS'}}
local function elementExpiries(key, kind)
  if not expiring[kind] or not exact then return '0' end
  local list, command, word = unpack(expiring[kind])
  -- Unlike trying the command, this does not count as an error in the server's statistics.
  local isKnown, isAllowed = pcall(redis.acl_check_cmd, command, key, word, 1, '')
  if not isKnown then return '0' end
  if not isAllowed or not redis.acl_check_cmd(list, key) or call(size[kind], key) > ${MAX_ELEMENTS} then return '' end
  local elements, items = call(list, key), {}
  for i, expires in ipairs(#elements > 0 and call(command, key, word, #elements, unpack(elements)) or {}) do
    if expires > 0 then items[#items + 1] = string.format('%.0f ', expires) .. elements[i] end
  end
  return unordered(items, 1)
end
local found = {}
for _, key in ipairs(ARGV) do
  -- A cluster node refuses keys that were left behind in slots of others.
  local kind = redis.pcall('TYPE', key).ok or 'none'
  local expires = kind == 'none' and -1 or call(exact and 'PEXPIRETIME' or 'PTTL', key)
  found[#found + 1] = digest(key, kind)
  found[#found + 1] = string.format('%.0f', expires < 0 and -1 or exact and expires or 0)
  found[#found + 1] = elementExpiries(key, kind)
  if left < 0 then break end
end
return found`;

export interface KeyDigest {
  /** `none` if the key does not exist. For types that are not read, such as those of modules, only their name. */
  readonly value: string;
  /** In ms since 1970; -1: never; 0: at a time that the server does not tell exactly. */
  readonly expires: number;
  /** A digest of when the fields of a hash or the members of a set expire; empty if that was not read. */
  readonly elementExpiries: string;
}

/** False if a digest only tells a value's type or size. */
export const coversValue = ({ value }: KeyDigest): boolean => /^\w+ [0-9a-f]+$/.test(value);

export const isSameDigest = (a: KeyDigest, b: KeyDigest): boolean =>
  a.value === b.value &&
  (a.expires === b.expires || Math.min(a.expires, b.expires) === 0) &&
  (a.elementExpiries === b.elementExpiries || a.elementExpiries === '' || b.elementExpiries === '');

/** @throws Failure if the server rejects the script; NoRoute, NoReply */
export async function digestsOf(server: Server, db: number, keys: readonly Buffer[]): Promise<KeyDigest[]> {
  const digests: KeyDigest[] = [];
  while (digests.length < keys.length) {
    const [reply] = await runIn(server, db, [['EVAL', DIGESTS, '0', ...keys.slice(digests.length)]]);
    const words = listOf(reply).map(String);
    if (words.length === 0) throw new Error('the script returned no digest');
    for (let i = 0; i < words.length; i += 3)
      digests.push({
        value: words[i] ?? '',
        expires: Number(words[i + 1]),
        elementExpiries: words[i + 2] ?? '',
      });
  }
  return digests;
}
