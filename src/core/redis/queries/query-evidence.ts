import {
  type AclLogEntry,
  type ConfigEvidence,
  type Counters,
  type ErrorCounts,
  type MonitoredEvidence,
  type NodeEvidence,
  PEER_COMMANDS,
  type ServerAccess,
  type SlotKeys,
  settingsIn,
  type WrongClients,
} from '../../model/observed/evidence';
import { needsClusterRefresh, timeSeriesUse } from '../../model/observed/time-series';
import { commandCounts, parseClientList } from '../../model/parse/client-list';
import { type Info, parseInfo } from '../../model/parse/info';
import { fieldsOf, records } from '../../model/parse/sentinel';
import { timeLimits } from '../../time-limits';
import type { NodeConnection } from '../connection';
import { ServerError } from '../reply';
import { accessIn, askDeniedCommands, passwordFingerprint } from './query-access';

// What a server has recorded about those who connect to it.

const ACL_LOG = ['ACL', 'LOG', '20'];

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

const errorCountsIn = (info: Info): ErrorCounts =>
  Object.fromEntries(
    [...info].flatMap(([name, value]) =>
      COUNTED.test(name) ? [[name, Number(/\d+/.exec(value)?.[0])]] : [],
    ),
  );

/** Before Redis 7.0, all subcommands count as one. */
const MAP_COMMANDS = ['cluster', 'cluster|slots', 'cluster|shards', 'cluster|nodes', 'cluster|info'];

function wrongClientsIn(info: Info, commandStats: Info): WrongClients {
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
async function askSentinelUsers(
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

type AccessEvidence = Pick<
  NodeEvidence,
  'access' | 'deniedCommands' | 'sentinelUsers' | 'aclLog' | 'errors' | 'isCertificateForServersOnly'
>;

/** @param replies those to ACL LIST and ACL LOG */
async function askAccess(
  connection: NodeConnection,
  kind: 'data' | 'sentinel',
  info: Info,
  replies: { readonly acl: unknown; readonly aclLog: unknown },
): Promise<AccessEvidence> {
  const acl = Array.isArray(replies.acl) ? replies.acl.map(String) : undefined;
  const version = info.get('redis_version') ?? '';
  // Before 6.0 there are no users, and sentinels have none before 6.2.
  const withoutAcl = (kind === 'data' ? /^[2-5]\./ : /^([2-5]\.|6\.0\.)/).test(version) ? [] : undefined;
  const commands = kind === 'sentinel' ? PEER_COMMANDS : undefined;
  const deniedCommands = acl ? await askDeniedCommands(connection, acl, commands, version) : withoutAcl;
  const isRestricted = deniedCommands?.some(({ commands }) => commands.length > 0);
  const isMonitored = isRestricted && info.get('cluster_enabled') !== '1';
  return {
    access: acl && accessIn(acl),
    deniedCommands,
    sentinelUsers: isMonitored ? await askSentinelUsers(connection, kind) : undefined,
    aclLog: aclLogIn(replies.aclLog),
    errors: errorCountsIn(info),
    isCertificateForServersOnly: await connection.isCertificateForServersOnly(),
  };
}

interface DataEvidence extends Omit<NodeEvidence, 'at'> {
  /** Undefined if the server refuses CONFIG. */
  readonly config: ConfigEvidence | undefined;
  readonly counters: Counters;
}

/** A data node's configuration and counters, without secrets. @throws NoRoute, NoReply, ServerError */
export async function askDataEvidence(connection: NodeConnection, now: () => number): Promise<DataEvidence> {
  const [info, reply, acl, modules, aclLog, commands] = await connection.batch([
    ['INFO'],
    ['CONFIG', 'GET', '*'],
    ['ACL', 'LIST'],
    ['MODULE', 'LIST'],
    ACL_LOG,
    ['INFO', 'commandstats'],
  ]);
  if (info instanceof ServerError) throw info;
  const fields = parseInfo(String(info));
  const number = (field: string) => Number(fields.get(field) ?? 0) || 0;
  const told = fieldsOf(reply);
  // Managed services may show only a few settings. The rest would read as not set.
  const config = told?.has('repl-timeout') ? told : undefined;
  const stats = commands instanceof ServerError ? undefined : parseInfo(String(commands));
  const ofAccess = await askAccess(connection, 'data', fields, { acl, aclLog });
  // The output includes the snapshots of full syncs, and the input includes reads.
  const kbps = Math.min(
    number('instantaneous_input_kbps'),
    number('instantaneous_output_repl_kbps') / Math.max(1, number('connected_slaves')),
  );
  return {
    config: config && configEvidence(config, ofAccess.access ?? accessWithoutAcl(config)),
    settings: config && settingsIn(config),
    configFile: fields.get('config_file'),
    changedSinceStart: stats && changesIn(stats),
    wrongClients: stats && wrongClientsIn(fields, stats),
    ...ofAccess,
    counters: {
      at: now(),
      fullSyncs: number('sync_full'),
      offset: number('master_repl_offset'),
      replicationId: fields.get('master_replid') ?? '',
      currentRate: kbps * 1024,
      machineMemory: number('total_system_memory'),
    },
    // Modules that are part of the server have an empty path. Before Redis 7.0 there are none, and no path is reported.
    loadedModules: Array.isArray(modules)
      ? records(modules)
          .flatMap((module) => (module.get('path') === '' ? [] : (module.get('name') ?? [])))
          .sort()
      : undefined,
    searchVersion: searchVersionIn(modules),
    timeSeries:
      needsClusterRefresh(String(info)) && typeof commands === 'string' ? timeSeriesUse(commands) : undefined,
  };
}

/** Before Redis 7.0, all subcommands of CONFIG count as one, so our own CONFIG GET looks like a change. */
function changesIn(commandStats: Info): NodeEvidence['changedSinceStart'] {
  const counts = commandCounts(commandStats);
  const hasRun = (...commands: string[]) =>
    ['config', 'config|resetstat', ...commands].some((command) => (counts.get(command)?.done ?? 0) > 0);
  return { settings: hasRun('config|set'), role: hasRun('replicaof', 'slaveof', 'failover') };
}

/** The version of the search module in a reply to MODULE LIST; undefined if it is not listed. */
export function searchVersionIn(reply: unknown): number | undefined {
  const module = records(reply).find((one) => one.get('name') === 'search');
  return module && Number(module.get('ver'));
}

function accessWithoutAcl(config: ReadonlyMap<string, string>): ServerAccess {
  return { unnamed: config.get('requirepass') ? 'password' : 'open', users: undefined };
}

/** The addresses announced to clients and replicas; the cluster bus has its own port. Unset ones are empty or 0. */
const ANNOUNCES = /^cluster-announce-(client-)?(ip|ipv4|ipv6|port|tls-port)$/;

function configEvidence(config: ReadonlyMap<string, string>, access: ServerAccess): ConfigEvidence {
  const word = (name: string) => config.get(name) ?? '';
  const number = (...names: string[]) => Number(names.map(word).find((w) => w !== '') ?? 0) || 0;
  const password = word('masterauth') || word('primaryauth');
  const buffers = / ?(?:slave|replica) (\d+ \d+ \d+)/.exec(word('client-output-buffer-limit'));
  return {
    persistent: word('save') !== '' || word('appendonly') === 'yes',
    dir: word('dir'),
    access,
    masterLogin: password
      ? {
          user: word('masteruser') || word('primaryuser') || undefined,
          fingerprint: passwordFingerprint(password),
        }
      : undefined,
    minReplicasToWrite: number('min-replicas-to-write', 'min-slaves-to-write'),
    minReplicasMaxLag: number('min-replicas-max-lag', 'min-slaves-max-lag'),
    requireFullCoverage: word('cluster-require-full-coverage') === 'yes',
    announceIp: word('cluster-announce-ip'),
    announceHostname: word('cluster-announce-hostname'),
    announceClientIp: word('cluster-announce-client-ipv4') || word('cluster-announce-client-ipv6'),
    announced: Object.fromEntries(
      [...config].filter(([name, value]) => ANNOUNCES.test(name) && !['', '0'].includes(value)),
    ),
    replicaBufferLimit: buffers?.[1] ?? '',
  };
}

interface SentinelEvidence extends AccessEvidence {
  readonly monitored: readonly MonitoredEvidence[];
  /** The path of its configuration file in its container; empty if there is none. */
  readonly configFile: string;
}

/** The masters a sentinel monitors, with their names and timeouts. @throws NoRoute, NoReply, ServerError */
export async function askSentinelEvidence(connection: NodeConnection): Promise<SentinelEvidence> {
  const [info, masters, acl, aclLog] = await connection.batch([
    ['INFO'],
    ['SENTINEL', 'MASTERS'],
    ['ACL', 'LIST'],
    ACL_LOG,
  ]);
  if (info instanceof ServerError) throw info;
  const monitored = records(masters).flatMap((master): MonitoredEvidence | [] => {
    const number = (field: string) => Number(master.get(field) ?? 0);
    const name = master.get('name');
    if (name === undefined) return [];
    return {
      name,
      quorum: number('quorum'),
      downAfterMs: number('down-after-milliseconds'),
      failoverTimeoutMs: number('failover-timeout'),
    };
  });
  const fields = parseInfo(String(info));
  return {
    monitored,
    ...(await askAccess(connection, 'sentinel', fields, { acl, aclLog })),
    configFile: fields.get('config_file') ?? '',
  };
}

/** Whether a sentinel resolves host names without announcing them, or refuses to say. @throws NoRoute, NoReply */
export async function askMayHideHostnames(connection: NodeConnection): Promise<boolean> {
  const [reply] = await connection.batch([['SENTINEL', 'CONFIG', 'GET', '*-hostnames']]);
  // Sentinels before 6.2 lack this command, and keep only the address of a name.
  if (reply instanceof ServerError) return !/unknown (sentinel )?subcommand/i.test(reply.message);
  const fields = fieldsOf(reply);
  return fields?.get('resolve-hostnames') !== 'no' && fields?.get('announce-hostnames') !== 'yes';
}

/** How many keys a cluster node holds in each of the slots. Empty slots are omitted. @throws NoRoute, NoReply */
export async function countKeysIn(connection: NodeConnection, slots: readonly number[]): Promise<SlotKeys[]> {
  if (slots.length === 0) return [];
  const counts = sumOf(await countSlotKeys(connection, slots, timeLimits.reply));
  return slots.flatMap((slot, i) => (counts[i] ? [{ slot, keys: counts[i] }] : []));
}

/** The number of keys in each of the requested slots, by database. */
export type DatabaseCounts = ReadonlyMap<number, readonly number[]>;

/**
 * Counts the keys that a cluster node has in slots, whether it owns them or not. CLUSTER COUNTKEYSINSLOT only counts
 * those in the selected database, and a cluster of Valkey 9 can have several (cluster-databases).
 * @throws NoRoute, NoReply, ServerError
 */
export async function countSlotKeys(
  connection: NodeConnection,
  slots: readonly number[],
  timeoutMs: number,
): Promise<DatabaseCounts> {
  const commands = slots.map((slot) => ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)]);
  const ask = async (before: string[], after: string[][] = []) => {
    const replies = await connection.batch([before, ...commands, ...after], timeoutMs);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    return { first: String(replies[0]), counts: replies.slice(1, commands.length + 1).map(Number) };
  };
  const { first: keyspace, counts } = await ask(['INFO', 'keyspace']);
  const byDatabase = new Map([[0, counts]]);
  for (const [, database = ''] of keyspace.matchAll(/^db([1-9]\d*):/gm))
    byDatabase.set(Number(database), (await ask(['SELECT', database], [['SELECT', '0']])).counts);
  return byDatabase;
}

/** The number of keys in each slot, in all databases together. */
export function sumOf(counts: DatabaseCounts): number[] {
  const [first = [], ...others] = counts.values();
  return first.map((count, i) => others.reduce((sum, more) => sum + (more[i] ?? 0), count));
}
