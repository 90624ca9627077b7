import type { AclLogEntry, ErrorCounts, WrongClients } from '../../model/observed/evidence';
import { commandCounts, parseClientList } from '../../model/parse/client-list';
import type { Info } from '../../model/parse/info';
import { records } from '../../model/parse/sentinel';
import type { NodeConnection } from '../connection';

// What a server has recorded about those who connect to it.

export const ACL_LOG = ['ACL', 'LOG', '20'];

/** Undefined if the server refused the command. */
export function aclLogIn(reply: unknown): AclLogEntry[] | undefined {
  if (!Array.isArray(reply)) return undefined;
  return records(reply).flatMap((fields): AclLogEntry | [] => {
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

const COUNTED = /^(rejected_connections|errorstat_(NOAUTH|WRONGPASS|NOPERM|EXECABORT))$/;

export const errorCountsIn = (info: Info): ErrorCounts =>
  Object.fromEntries(
    [...info].flatMap(([name, value]) =>
      COUNTED.test(name) ? [[name, Number(/\d+/.exec(value)?.[0])]] : [],
    ),
  );

/** Before Redis 7.0, all subcommands count as one. */
const MAP_COMMANDS = ['cluster', 'cluster|slots', 'cluster|shards', 'cluster|nodes', 'cluster|info'];

export function wrongClientsIn(info: Info, commandStats: Info): WrongClients {
  const counts = commandCounts(commandStats);
  const errors = (code: string): number => Number(/\d+/.exec(info.get(`errorstat_${code}`) ?? '')?.[0] ?? 0);
  const maps = info.get('cluster_enabled') === '1' ? [] : MAP_COMMANDS;
  return {
    cluster: maps.reduce((sum, command) => sum + (counts.get(command)?.refused ?? 0), 0),
    readOnly: errors('READONLY'),
    crossSlot: errors('CROSSSLOT'),
  };
}

/**
 * The users as which sentinels are connected to a server. Undefined if it does not say.
 * @throws NoRoute, NoReply
 */
export async function askSentinelUsers(
  connection: NodeConnection,
  kind: 'data' | 'sentinel',
): Promise<string[] | undefined> {
  // Every sentinel subscribes to a data node, which may have thousands of other clients.
  const [list] = await connection.batch([['CLIENT', 'LIST', 'TYPE', kind === 'data' ? 'pubsub' : 'normal']]);
  if (typeof list !== 'string') return undefined;
  const sentinels = parseClientList(list).filter(
    // A sentinel may lack the permission to name its connection, but nobody else publishes to another sentinel.
    ({ name, command }) =>
      /^sentinel-\w{8}-(cmd|pubsub)$/.test(name) || (kind === 'sentinel' && command === 'publish'),
  );
  return [...new Set(sentinels.map(({ user }) => user || 'default'))];
}
