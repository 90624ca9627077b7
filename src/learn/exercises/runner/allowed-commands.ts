/**
 * What an exercise may send. Its file may be anybody's, so these are lists of what is known to stay within the topology: no
 * scripts, modules, files or logins, and no address but those of its nodes. PUBLISH is missing because sentinels dial
 * what they hear on a channel.
 */

import { isCommand } from '../../../core/model/parse/typed-command';
import { type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { suggest } from '../../../topologies/topology-file/topology-fields';
import { addressAt } from '../../console/addresses';
import { subcommands } from '../../console/command-line';

const names = (list: string): string[] => list.split(/\s+/);

/** A check is repeated until it passes, so it may only read. */
export const READING = [
  ...names(`PING ECHO INFO ROLE DBSIZE LASTSAVE EXISTS TYPE TTL PTTL KEYS SCAN GET MGET STRLEN GETRANGE GETBIT BITCOUNT
    HGET HMGET HGETALL HEXISTS HLEN HKEYS HVALS LLEN LINDEX LRANGE SCARD SISMEMBER SMEMBERS ZCARD ZCOUNT ZRANGE ZRANK
    ZSCORE XLEN XRANGE XPENDING`),
  'CONFIG GET',
  'CLIENT LIST',
  'MEMORY USAGE',
  'OBJECT ENCODING',
  'SLOWLOG LEN',
  ...subcommands('ACL', 'LOG USERS WHOAMI'),
  ...subcommands('CLUSTER', 'INFO NODES SLOTS SHARDS MYID REPLICAS KEYSLOT COUNTKEYSINSLOT GETKEYSINSLOT'),
  ...subcommands('SENTINEL', 'MASTER MASTERS REPLICAS SENTINELS CKQUORUM GET-MASTER-ADDR-BY-NAME'),
];

export const CHANGING = [
  ...names(`SET SETEX SETNX MSET APPEND SETBIT INCR INCRBY DECR DECRBY DEL UNLINK RENAME EXPIRE PEXPIRE PERSIST HSET HDEL
    HINCRBY LPUSH RPUSH LPOP RPOP SADD SREM ZADD ZREM ZINCRBY XADD PFADD FLUSHDB FLUSHALL SELECT MULTI EXEC DISCARD WATCH
    WAIT WAITAOF ASKING READONLY READWRITE SAVE BGSAVE BGREWRITEAOF REPLICAOF SLAVEOF FAILOVER MIGRATE`),
  ...subcommands('CONFIG', 'SET REWRITE RESETSTAT'),
  ...subcommands('CLIENT', 'KILL PAUSE UNPAUSE'),
  ...subcommands(
    'CLUSTER',
    'MEET FORGET REPLICATE FAILOVER RESET BUMPEPOCH SETSLOT ADDSLOTS ADDSLOTSRANGE DELSLOTS DELSLOTSRANGE FLUSHSLOTS',
  ),
  ...subcommands('SENTINEL', 'MONITOR REMOVE SET RESET FAILOVER DEBUG'),
];

const SETTINGS =
  names(`appendfsync appendonly save stop-writes-on-bgsave-error maxmemory maxmemory-policy maxclients
  timeout client-output-buffer-limit slowlog-log-slower-than masterauth masteruser replica-priority replica-read-only
  replica-serve-stale-data repl-backlog-size repl-backlog-ttl repl-diskless-sync repl-diskless-sync-delay repl-diskless-load
  repl-ping-replica-period repl-timeout min-replicas-to-write min-replicas-max-lag cluster-node-timeout
  cluster-require-full-coverage cluster-allow-reads-when-down cluster-allow-replica-migration cluster-replica-no-failover
  cluster-replica-validity-factor cluster-migration-barrier`);

const SENTINEL_SETTINGS = names(
  'quorum down-after-milliseconds failover-timeout parallel-syncs auth-pass auth-user',
);

/** Why an exercise may not change this setting; undefined if it may. */
export const whyNotSettable = (name: string, allowed: readonly string[] = SETTINGS): Text | undefined =>
  allowed.includes(name.toLowerCase())
    ? undefined
    : suggest(
        text('An exercise may not set “{0}”. It may set: {1}.', name.slice(0, 60), allowed.join(', ')),
        closestWord(name, allowed),
      );

/** Why an exercise may not send this command; undefined if it may. @param words with their placeholders */
export function whyNotAllowed(words: readonly string[], isCheck: boolean): Text | undefined {
  const hasSubcommands = [...READING, ...CHANGING].some((one) =>
    one.startsWith(`${words[0]?.toUpperCase()} `),
  );
  const name = words
    .slice(0, hasSubcommands ? 2 : 1)
    .join(' ')
    .slice(0, 60);
  const isReading = isCommand(words, ...READING);
  if (isReading && !isCommand(words, 'ACL LOG RESET')) return undefined;
  if (!isReading && !isCommand(words, ...CHANGING))
    return suggest(
      text('An exercise may not send “{0}”. The manual lists the commands that it may send.', name),
      closestWord(name.toUpperCase(), [...READING, ...CHANGING]),
    );
  if (isCheck) return text('A check may only read, but “{0}” changes something. Make it an action.', name);
  const firstRefused = (from: number, allowed?: readonly string[]): Text | undefined =>
    words.flatMap((word, i) => (i >= from && (i - from) % 2 === 0 && whyNotSettable(word, allowed)) || [])[0];
  if (isCommand(words, 'CONFIG SET')) return firstRefused(2);
  // A sentinel may write a name or password into its file unquoted, where a line break would begin any other directive.
  if (isCommand(words, 'SENTINEL') && words.some((word) => /[\s\p{Cc}"']/u.test(word)))
    return text('The arguments of “{0}” may not contain spaces, quotes or control characters.', name);
  if (isCommand(words, 'SENTINEL SET')) return firstRefused(3, SENTINEL_SETTINGS);
  // A third argument would be the port of the cluster bus.
  const hasBusPort = isCommand(words, 'CLUSTER MEET') && words.length > 4;
  const isOwn = (at: number): boolean => HOST.test(words[at] ?? '') && PORT.test(words[at + 1] ?? '');
  return !hasBusPort && addressesIn(words).every(isOwn)
    ? undefined
    : text(
        'An address in “{0}” must be that of a node of the exercise, such as {1}.',
        name,
        '<replica1.host> <replica1.port>',
      );
}

/** Anything else in angle brackets would be sent as it is, and `<password.host>` as the password. */
const NODE = String.raw`(?:current-master|(?:master|replica|sentinel)\d*)`;
const HOST = new RegExp(String.raw`^<${NODE}\.host>$`);
const PORT = new RegExp(String.raw`^<${NODE}\.port>$`);

/** Where a command takes a host, which its port follows. */
function addressesIn(words: readonly string[]): number[] {
  // Its options come in any order.
  if (isCommand(words, 'FAILOVER')) return words.flatMap((word, i) => (/^to$/i.test(word) ? i + 1 : []));
  return isCommand(words, 'REPLICAOF NO ONE', 'SLAVEOF NO ONE') ? [] : [addressAt(words) ?? []].flat();
}
