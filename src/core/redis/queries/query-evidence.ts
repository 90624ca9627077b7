import { serverLacks } from '../../model/images/server-capabilities';
import type { AccessEvidence } from '../../model/observed/evidence/access';
import type { ServerAuthRules } from '../../model/observed/evidence/auth-rules';
import type { SlotKeyCount } from '../../model/observed/evidence/cluster';
import type {
  ConfigEvidence,
  DataNodeEvidence,
  ReplicationCounters,
} from '../../model/observed/evidence/data-node';
import { SENTINEL_PEER_COMMANDS } from '../../model/observed/evidence/required-commands';
import type { MonitoredMasterEvidence, SentinelEvidence } from '../../model/observed/evidence/sentinel';
import type { ServerEvidence } from '../../model/observed/evidence/server';
import { pickObservedSettings } from '../../model/observed/evidence/settings';
import { parseTimeSeriesUse, timeSeriesNeedsClusterRefresh } from '../../model/observed/time-series';
import { parseCommandCounts } from '../../model/parse/client-list';
import { type InfoFields, parseInfo } from '../../model/parse/info';
import { flatRepliesToMaps, flatReplyToMap } from '../../model/parse/sentinel';
import { timeLimits } from '../../time-limits';
import type { NodeConnection } from '../connection';
import { ServerError } from '../reply';
import { parseAuthRulesWithFingerprints, passwordFingerprint, queryDeniedCommands } from './query-access';
import {
  ACL_LOG_COMMAND,
  errorCountsIn,
  misdirectedCommandCountsIn,
  parseAclLog,
  querySentinelUsers,
} from './query-records';

/** @param replies the replies to ACL LIST and ACL LOG */
async function queryAccessEvidence(
  connection: NodeConnection,
  kind: 'data' | 'sentinel',
  info: InfoFields,
  replies: { readonly acl: unknown; readonly aclLog: unknown },
): Promise<AccessEvidence> {
  const acl = Array.isArray(replies.acl) ? replies.acl.map(String) : undefined;
  const version = info.get('redis_version') ?? '';
  const lacksAcl = serverLacks({ product: 'redis', version }, kind === 'data' ? 'acl' : 'sentinelAcl');
  const deniedWithoutAcl = lacksAcl ? [] : undefined;
  const commands = kind === 'sentinel' ? SENTINEL_PEER_COMMANDS : undefined;
  const deniedCommands = acl
    ? await queryDeniedCommands(connection, acl, commands, version)
    : deniedWithoutAcl;
  const isRestricted = deniedCommands?.some(({ commands }) => commands.length > 0);
  const needsSentinelUsers = isRestricted && info.get('cluster_enabled') !== '1';
  return {
    authRules: acl && parseAuthRulesWithFingerprints(acl),
    deniedCommands,
    sentinelUsers: needsSentinelUsers ? await querySentinelUsers(connection, kind) : undefined,
    aclLog: parseAclLog(replies.aclLog),
    errorCounts: errorCountsIn(info),
    isCertificateForServersOnly: await connection.isCertificateForServersOnly(),
  };
}

interface DataNodeReplies extends ServerEvidence, DataNodeEvidence {
  /** Undefined if the server refuses CONFIG. */
  readonly config: ConfigEvidence | undefined;
  readonly counters: ReplicationCounters;
}

/** A data node's configuration and counters, without secrets. @throws NoRouteError, NoReplyError, ServerError */
export async function queryDataEvidence(
  connection: NodeConnection,
  now: () => number,
): Promise<DataNodeReplies> {
  const [info, configReply, acl, modules, aclLog, commandStatsReply] = await connection.runAllSettled([
    ['INFO'],
    ['CONFIG', 'GET', '*'],
    ['ACL', 'LIST'],
    ['MODULE', 'LIST'],
    ACL_LOG_COMMAND,
    ['INFO', 'commandstats'],
  ]);
  if (info instanceof ServerError) throw info;
  const fields = parseInfo(String(info));
  const numberField = (field: string) => Number(fields.get(field) ?? 0) || 0;
  const reportedConfig = flatReplyToMap(configReply);
  // Managed services may show only a few settings. The rest would read as not set.
  const config = reportedConfig?.has('repl-timeout') ? reportedConfig : undefined;
  const stats = commandStatsReply instanceof ServerError ? undefined : parseInfo(String(commandStatsReply));
  const accessEvidence = await queryAccessEvidence(connection, 'data', fields, { acl, aclLog });
  // The output includes the snapshots of full syncs, and the input includes reads.
  const kbps = Math.min(
    numberField('instantaneous_input_kbps'),
    numberField('instantaneous_output_repl_kbps') / Math.max(1, numberField('connected_slaves')),
  );
  return {
    config: config && toConfigEvidence(config, accessEvidence.authRules ?? authRulesWithoutAcl(config)),
    settings: config && pickObservedSettings(config),
    configFile: fields.get('config_file'),
    changedSinceStart: stats && runtimeChangesIn(stats),
    misdirectedCommands: stats && misdirectedCommandCountsIn(fields, stats),
    ...accessEvidence,
    counters: {
      at: now(),
      fullSyncs: numberField('sync_full'),
      offset: numberField('master_repl_offset'),
      replicationId: fields.get('master_replid') ?? '',
      currentBytesPerSecond: kbps * 1024,
      systemMemoryBytes: numberField('total_system_memory'),
    },
    // Modules that are part of the server have an empty path. Before Redis 7.0 there are none, and no path is reported.
    loadedModules: Array.isArray(modules)
      ? flatRepliesToMaps(modules)
          .flatMap((module) => (module.get('path') === '' ? [] : (module.get('name') ?? [])))
          .sort()
      : undefined,
    searchVersion: searchVersionIn(modules),
    timeSeries:
      timeSeriesNeedsClusterRefresh(String(info)) && typeof commandStatsReply === 'string'
        ? parseTimeSeriesUse(commandStatsReply)
        : undefined,
  };
}

/** Before Redis 7.0, all subcommands of CONFIG count as one, so our own CONFIG GET looks like a change. */
function runtimeChangesIn(commandStats: InfoFields): DataNodeEvidence['changedSinceStart'] {
  const counts = parseCommandCounts(commandStats);
  const hasRun = (...commands: string[]) =>
    ['config', 'config|resetstat', ...commands].some((command) => (counts.get(command)?.executed ?? 0) > 0);
  return { settings: hasRun('config|set'), role: hasRun('replicaof', 'slaveof', 'failover') };
}

/** The version of the search module in a reply to MODULE LIST; undefined if it is not listed. */
export function searchVersionIn(reply: unknown): number | undefined {
  const module = flatRepliesToMaps(reply).find((one) => one.get('name') === 'search');
  return module && Number(module.get('ver'));
}

function authRulesWithoutAcl(config: ReadonlyMap<string, string>): ServerAuthRules {
  return { defaultUserAccess: config.get('requirepass') ? 'password' : 'open', users: undefined };
}

/** The addresses announced to clients and replicas; the cluster bus has its own port. Unset ones are empty or 0. */
const ANNOUNCE_SETTING_PATTERN = /^cluster-announce-(client-)?(ip|ipv4|ipv6|port|tls-port)$/;

function toConfigEvidence(config: ReadonlyMap<string, string>, access: ServerAuthRules): ConfigEvidence {
  const setting = (name: string) => config.get(name) ?? '';
  const numberSetting = (...names: string[]) => Number(names.map(setting).find((w) => w !== '') ?? 0) || 0;
  const password = setting('masterauth') || setting('primaryauth');
  const bufferLimitMatch = / ?(?:slave|replica) (\d+ \d+ \d+)/.exec(setting('client-output-buffer-limit'));
  return {
    hasPersistence: setting('save') !== '' || setting('appendonly') === 'yes',
    dir: setting('dir'),
    authRules: access,
    masterLogin: password
      ? {
          user: setting('masteruser') || setting('primaryuser') || undefined,
          passwordFingerprint: passwordFingerprint(password),
        }
      : undefined,
    minReplicasToWrite: numberSetting('min-replicas-to-write', 'min-slaves-to-write'),
    minReplicasMaxLag: numberSetting('min-replicas-max-lag', 'min-slaves-max-lag'),
    requireFullCoverage: setting('cluster-require-full-coverage') === 'yes',
    announceIp: setting('cluster-announce-ip'),
    announceHostname: setting('cluster-announce-hostname'),
    announceClientIp: setting('cluster-announce-client-ipv4') || setting('cluster-announce-client-ipv6'),
    announceSettings: Object.fromEntries(
      [...config].filter(
        ([name, value]) => ANNOUNCE_SETTING_PATTERN.test(name) && !['', '0'].includes(value),
      ),
    ),
    replicaBufferLimit: bufferLimitMatch?.[1] ?? '',
  };
}

interface SentinelReplies extends AccessEvidence, SentinelEvidence {
  readonly monitoredMasters: readonly MonitoredMasterEvidence[];
  /** The path of its configuration file in its container; empty if there is none. */
  readonly configFile: string;
}

/** The masters a sentinel monitors, with their names and timeouts. @throws NoRouteError, NoReplyError, ServerError */
export async function querySentinelEvidence(connection: NodeConnection): Promise<SentinelReplies> {
  const [info, masters, acl, aclLog] = await connection.runAllSettled([
    ['INFO'],
    ['SENTINEL', 'MASTERS'],
    ['ACL', 'LIST'],
    ACL_LOG_COMMAND,
  ]);
  if (info instanceof ServerError) throw info;
  const monitored = flatRepliesToMaps(masters).flatMap((master): MonitoredMasterEvidence | [] => {
    const numberField = (field: string) => Number(master.get(field) ?? 0);
    const name = master.get('name');
    if (name === undefined) return [];
    return {
      name,
      quorum: numberField('quorum'),
      downAfterMs: numberField('down-after-milliseconds'),
      failoverTimeoutMs: numberField('failover-timeout'),
    };
  });
  const fields = parseInfo(String(info));
  return {
    monitoredMasters: monitored,
    ...(await queryAccessEvidence(connection, 'sentinel', fields, { acl, aclLog })),
    configFile: fields.get('config_file') ?? '',
  };
}

/** Whether a sentinel resolves host names without announcing them, or refuses to say. @throws NoRouteError, NoReplyError */
export async function queryMayHideHostnames(connection: NodeConnection): Promise<boolean> {
  const [reply] = await connection.runAllSettled([['SENTINEL', 'CONFIG', 'GET', '*-hostnames']]);
  // Sentinels before 6.2 lack this command, and keep only the address of a name.
  if (reply instanceof ServerError) return !/unknown (sentinel )?subcommand/i.test(reply.message);
  const fields = flatReplyToMap(reply);
  return fields?.get('resolve-hostnames') !== 'no' && fields?.get('announce-hostnames') !== 'yes';
}

/** How many keys a cluster node holds in each of the slots. Empty slots are omitted. @throws NoRouteError, NoReplyError */
export async function querySlotKeyCounts(
  connection: NodeConnection,
  slots: readonly number[],
): Promise<SlotKeyCount[]> {
  if (slots.length === 0) return [];
  const counts = sumSlotKeysOverDatabases(await countSlotKeysByDatabase(connection, slots, timeLimits.reply));
  return slots.flatMap((slot, i) => (counts[i] ? [{ slot, keys: counts[i] }] : []));
}

/** The number of keys in each of the requested slots, by database. */
export type SlotKeyCountsByDatabase = ReadonlyMap<number, readonly number[]>;

/**
 * Counts the keys that a cluster node has in slots, whether it owns them or not. CLUSTER COUNTKEYSINSLOT only counts
 * those in the selected database, and a cluster of Valkey 9 can have several (cluster-databases).
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function countSlotKeysByDatabase(
  connection: NodeConnection,
  slots: readonly number[],
  timeoutMs: number,
): Promise<SlotKeyCountsByDatabase> {
  const commands = slots.map((slot) => ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)]);
  const runCounts = async (commandBefore: string[], commandsAfter: string[][] = []) => {
    const replies = await connection.runAllSettled([commandBefore, ...commands, ...commandsAfter], timeoutMs);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    return { first: String(replies[0]), counts: replies.slice(1, commands.length + 1).map(Number) };
  };
  const { first: keyspace, counts } = await runCounts(['INFO', 'keyspace']);
  const byDatabase = new Map([[0, counts]]);
  for (const [, database = ''] of keyspace.matchAll(/^db([1-9]\d*):/gm))
    byDatabase.set(Number(database), (await runCounts(['SELECT', database], [['SELECT', '0']])).counts);
  return byDatabase;
}

/** The number of keys in each slot, in all databases together. */
export function sumSlotKeysOverDatabases(counts: SlotKeyCountsByDatabase): number[] {
  const [first = [], ...others] = counts.values();
  return first.map((count, i) => others.reduce((sum, more) => sum + (more[i] ?? 0), count));
}
