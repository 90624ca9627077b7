/**
 * The commands that an exercise may send. Its file may be anybody's, so these are lists of what is known to stay within
 * the topology: no scripts, modules, files or logins, and no address but those of its nodes. PUBLISH is missing because
 * sentinels dial the addresses that they hear on a channel.
 */

import { type Text, text } from '../../../core/model/text';
import { closestWord } from '../../../core/model/util/closest-word';
import { withDidYouMean } from '../../../topologies/topology-file/topology-fields';
import { hostArgIndex } from '../../console/addresses';
import { fullSubcommandNames } from '../../console/command-line';
import { matchesCommandName } from '../../console/typed-command';

const splitNames = (list: string): string[] => list.split(/\s+/);

/** A check is repeated until it passes, so it may only read. */
export const ALLOWED_READ_COMMANDS = [
  ...splitNames(`PING ECHO INFO ROLE DBSIZE LASTSAVE EXISTS TYPE TTL PTTL KEYS SCAN GET MGET STRLEN GETRANGE GETBIT BITCOUNT
    HGET HMGET HGETALL HEXISTS HLEN HKEYS HVALS LLEN LINDEX LRANGE SCARD SISMEMBER SMEMBERS ZCARD ZCOUNT ZRANGE ZRANK
    ZSCORE XLEN XRANGE XPENDING`),
  'CONFIG GET',
  'CLIENT LIST',
  'MEMORY USAGE',
  'OBJECT ENCODING',
  'SLOWLOG LEN',
  ...fullSubcommandNames('ACL', 'LOG USERS WHOAMI'),
  ...fullSubcommandNames(
    'CLUSTER',
    'INFO NODES SLOTS SHARDS MYID REPLICAS KEYSLOT COUNTKEYSINSLOT GETKEYSINSLOT',
  ),
  ...fullSubcommandNames('SENTINEL', 'MASTER MASTERS REPLICAS SENTINELS CKQUORUM GET-MASTER-ADDR-BY-NAME'),
];

export const ALLOWED_WRITE_COMMANDS = [
  ...splitNames(`SET SETEX SETNX MSET APPEND SETBIT INCR INCRBY DECR DECRBY DEL UNLINK RENAME EXPIRE PEXPIRE PERSIST HSET HDEL
    HINCRBY LPUSH RPUSH LPOP RPOP SADD SREM ZADD ZREM ZINCRBY XADD PFADD FLUSHDB FLUSHALL SELECT MULTI EXEC DISCARD WATCH
    WAIT WAITAOF ASKING READONLY READWRITE SAVE BGSAVE BGREWRITEAOF REPLICAOF SLAVEOF FAILOVER MIGRATE`),
  ...fullSubcommandNames('CONFIG', 'SET REWRITE RESETSTAT'),
  ...fullSubcommandNames('CLIENT', 'KILL PAUSE UNPAUSE'),
  ...fullSubcommandNames(
    'CLUSTER',
    'MEET FORGET REPLICATE FAILOVER RESET BUMPEPOCH SETSLOT ADDSLOTS ADDSLOTSRANGE DELSLOTS DELSLOTSRANGE FLUSHSLOTS',
  ),
  ...fullSubcommandNames('SENTINEL', 'MONITOR REMOVE SET RESET FAILOVER DEBUG'),
];

const ALLOWED_DATA_NODE_SETTINGS =
  splitNames(`appendfsync appendonly save stop-writes-on-bgsave-error maxmemory maxmemory-policy maxclients
  timeout client-output-buffer-limit slowlog-log-slower-than masterauth masteruser replica-priority replica-read-only
  replica-serve-stale-data repl-backlog-size repl-backlog-ttl repl-diskless-sync repl-diskless-sync-delay repl-diskless-load
  repl-ping-replica-period repl-timeout min-replicas-to-write min-replicas-max-lag cluster-node-timeout
  cluster-require-full-coverage cluster-allow-reads-when-down cluster-allow-replica-migration cluster-replica-no-failover
  cluster-replica-validity-factor cluster-migration-barrier`);

const ALLOWED_SENTINEL_SETTINGS = splitNames(
  'quorum down-after-milliseconds failover-timeout parallel-syncs auth-pass auth-user',
);

/** Why an exercise may not change this setting; undefined if it may. */
export const whySettingNotAllowed = (
  name: string,
  allowed: readonly string[] = ALLOWED_DATA_NODE_SETTINGS,
): Text | undefined =>
  allowed.includes(name.toLowerCase())
    ? undefined
    : withDidYouMean(
        text('An exercise may not set “{0}”. It may set: {1}.', name.slice(0, 60), allowed.join(', ')),
        closestWord(name, allowed),
      );

/** Why an exercise may not send this command; undefined if it may. @param args with their placeholders */
export function whyCommandNotAllowed(args: readonly string[], isForCheck: boolean): Text | undefined {
  const hasSubcommands = [...ALLOWED_READ_COMMANDS, ...ALLOWED_WRITE_COMMANDS].some((one) =>
    one.startsWith(`${args[0]?.toUpperCase()} `),
  );
  const name = args
    .slice(0, hasSubcommands ? 2 : 1)
    .join(' ')
    .slice(0, 60);
  const isReadCommand = matchesCommandName(args, ...ALLOWED_READ_COMMANDS);
  if (isReadCommand && !matchesCommandName(args, 'ACL LOG RESET')) return undefined;
  if (!isReadCommand && !matchesCommandName(args, ...ALLOWED_WRITE_COMMANDS))
    return withDidYouMean(
      text(
        'An exercise may not send “{0}”. The manual lists the commands that it may send (exercises.md#what-an-exercise-may-do).',
        name,
      ),
      closestWord(name.toUpperCase(), [...ALLOWED_READ_COMMANDS, ...ALLOWED_WRITE_COMMANDS]),
    );
  if (isForCheck) return text('A check may only read, but “{0}” changes something. Make it an action.', name);
  const whyFirstSettingRefused = (startIndex: number, allowed?: readonly string[]): Text | undefined =>
    args.flatMap(
      (word, i) =>
        (i >= startIndex && (i - startIndex) % 2 === 0 && whySettingNotAllowed(word, allowed)) || [],
    )[0];
  if (matchesCommandName(args, 'CONFIG SET')) return whyFirstSettingRefused(2);
  // A sentinel may write a name or password into its file unquoted, where a line break would begin any other directive.
  if (matchesCommandName(args, 'SENTINEL') && args.some((word) => /[\s\p{Cc}"']/u.test(word)))
    return text('The arguments of “{0}” may not contain spaces, quotes or control characters.', name);
  if (matchesCommandName(args, 'SENTINEL SET')) return whyFirstSettingRefused(3, ALLOWED_SENTINEL_SETTINGS);
  // A third argument would be the port of the cluster bus.
  const hasBusPort = matchesCommandName(args, 'CLUSTER MEET') && args.length > 4;
  const isNodePlaceholder = (hostIndex: number): boolean =>
    HOST_PLACEHOLDER.test(args[hostIndex] ?? '') && PORT_PLACEHOLDER.test(args[hostIndex + 1] ?? '');
  return !hasBusPort && hostArgIndexes(args).every(isNodePlaceholder)
    ? undefined
    : text(
        'An address in “{0}” must be that of a node of the exercise, such as {1}.',
        name,
        '<replica1.host> <replica1.port>',
      );
}

/** Anything else in angle brackets would be sent as it is, and `<password.host>` as the password. */
const NODE_NAME_SOURCE = String.raw`(?:current-master|(?:master|replica|sentinel)\d*)`;
const HOST_PLACEHOLDER = new RegExp(String.raw`^<${NODE_NAME_SOURCE}\.host>$`);
const PORT_PLACEHOLDER = new RegExp(String.raw`^<${NODE_NAME_SOURCE}\.port>$`);

/** The indexes of the arguments in which a command takes a host, which its port follows. */
function hostArgIndexes(args: readonly string[]): number[] {
  // FAILOVER takes its options in any order.
  if (matchesCommandName(args, 'FAILOVER'))
    return args.flatMap((word, i) => (/^to$/i.test(word) ? i + 1 : []));
  return matchesCommandName(args, 'REPLICAOF NO ONE', 'SLAVEOF NO ONE')
    ? []
    : [hostArgIndex(args) ?? []].flat();
}
