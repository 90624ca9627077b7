import type { AclLogEntry, ErrorCounts } from '../../model/observed/evidence/access';
import type { MisdirectedCommandCounts } from '../../model/observed/evidence/data-node';
import { parseClientList, parseCommandCounts } from '../../model/parse/client-list';
import type { InfoFields } from '../../model/parse/info';
import { flatRepliesToMaps } from '../../model/parse/sentinel';
import type { NodeConnection } from '../connection';

// These queries read what a server has recorded about the clients that connect to it.

export const ACL_LOG_COMMAND = ['ACL', 'LOG', '20'];

/** Undefined if the server refused the command. */
export function parseAclLog(reply: unknown): AclLogEntry[] | undefined {
  if (!Array.isArray(reply)) return undefined;
  return flatRepliesToMaps(reply).flatMap((fields): AclLogEntry | [] => {
    const reason = fields.get('reason');
    // Keys are the user's data, and no failover depends on them.
    if (reason !== 'auth' && reason !== 'command' && reason !== 'channel') return [];
    return {
      reason,
      object: (fields.get('object') ?? '').toLowerCase(),
      // The name in a failed login may be a password that was put in its place.
      user: reason === 'auth' ? undefined : fields.get('username'),
      host: parseClientList(fields.get('client-info') ?? '')[0]?.host ?? '',
      count: Number(fields.get('count')),
      ageSeconds: Number(fields.get('age-seconds')),
    };
  });
}

const ERROR_COUNTER_PATTERN = /^(rejected_connections|errorstat_(NOAUTH|WRONGPASS|NOPERM|EXECABORT))$/;

export const errorCountsIn = (info: InfoFields): ErrorCounts =>
  Object.fromEntries(
    [...info].flatMap(([name, value]) =>
      ERROR_COUNTER_PATTERN.test(name) ? [[name, Number(/\d+/.exec(value)?.[0])]] : [],
    ),
  );

/** Before Redis 7.0, all subcommands count as one. */
const SLOT_MAP_COMMANDS = ['cluster', 'cluster|slots', 'cluster|shards', 'cluster|nodes', 'cluster|info'];

export function misdirectedCommandCountsIn(
  info: InfoFields,
  commandStats: InfoFields,
): MisdirectedCommandCounts {
  const counts = parseCommandCounts(commandStats);
  const errorCount = (code: string): number =>
    Number(/\d+/.exec(info.get(`errorstat_${code}`) ?? '')?.[0] ?? 0);
  const slotMapCommands = info.get('cluster_enabled') === '1' ? [] : SLOT_MAP_COMMANDS;
  return {
    cluster: slotMapCommands.reduce((sum, command) => sum + (counts.get(command)?.refusedOrFailed ?? 0), 0),
    writesToReplica: errorCount('READONLY'),
    crossSlot: errorCount('CROSSSLOT'),
  };
}

/**
 * The users as which sentinels are connected to a server. Undefined if it does not say.
 * @throws NoRouteError, NoReplyError
 */
export async function querySentinelUsers(
  connection: NodeConnection,
  kind: 'data' | 'sentinel',
): Promise<string[] | undefined> {
  // Every sentinel subscribes to a data node, which may have thousands of other clients.
  const [list] = await connection.runAllSettled([
    ['CLIENT', 'LIST', 'TYPE', kind === 'data' ? 'pubsub' : 'normal'],
  ]);
  if (typeof list !== 'string') return undefined;
  const sentinels = parseClientList(list).filter(
    // A sentinel may lack the permission to name its connection, but nobody else publishes to another sentinel.
    ({ name, command }) =>
      /^sentinel-\w{8}-(cmd|pubsub)$/.test(name) || (kind === 'sentinel' && command === 'publish'),
  );
  return [...new Set(sentinels.map(({ user }) => user || 'default'))];
}
