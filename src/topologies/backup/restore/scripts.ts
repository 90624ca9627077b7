/** The Lua script that reads keys for copying. */

import { RECORD } from '../../compare-data/key-batch';
import { LATEST_EXPIRY } from '../../compare-data/keyspace';

/**
 * `expiry` gives a key's time of expiry in ms since 1970, or 0. Servers before 7.0 only report the time that is left,
 * and the clock moves on between two commands, so their results are not exact.
 */
const EXPIRY = `
local call, exact = redis.call, redis.REDIS_VERSION_NUM ~= nil
local function expiry(key)
  local value = call(exact and 'PEXPIRETIME' or 'PTTL', key)
  if value < 0 then return 0 end
  if exact then return math.min(value, ${LATEST_EXPIRY}) end
  local now = call('TIME')
  return now[1] * 1000 + math.floor(now[2] / 1000) + value
end`;

/**
 * Reads keys with their DUMPs until ARGV[4] bytes are reached. Takes cursor and count of a SCAN, and the keys that the
 * last call left unread. Returns the next cursor, the records in one string, and the keys left unread, if any.
 * @param parking an empty database, in which a larger DUMP is left to be read in pieces. The batch ends with that key
 */
export const readKeys = (parking: number | undefined): string => `${EXPIRY}
local parking, most = ${parking ?? 'nil'}, tonumber(ARGV[4])
local page = ARGV[3] == '' and call('SCAN', ARGV[1], 'COUNT', ARGV[2]) or {ARGV[1], cmsgpack.unpack(ARGV[3])}
local keys, found, left, pack = page[2], {}, most, struct.pack
while left > 0 and #keys > 0 do
  local key = table.remove(keys)
  local expires, value = expiry(key), call('DUMP', key)
  if value then
    local bytes = #value
    if parking and bytes > most then
      local name = table.concat(call('TIME'), '.')
      call('SELECT', parking)
      call('SET', name, value)
      value = value:sub(1, 1) .. name
    end
    -- Not through pack, which copies byte by byte.
    found[#found + 1] = pack(${RECORD}, #key, key, bytes, expires, #value, '')
    found[#found + 1] = value
    left = left - bytes
  end
end
return {page[1], table.concat(found), #keys > 0 and cmsgpack.pack(keys) or ''}`;
