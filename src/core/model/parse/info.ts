import type {
  ConnectedReplica,
  FormerReplicationHistory,
  MasterFacts,
  ReplicaFacts,
  ServerFacts,
  SyncProgress,
  WriteCounters,
} from '../snapshot';
import { mayHaveNonKeyData } from './non-key-data';

/** The fields of a reply to INFO. */
export type InfoFields = ReadonlyMap<string, string>;

/** Parses a reply to INFO into fields. Skips headings and malformed lines. The field `module` has a line for each module. */
export function parseInfo(reply: string): InfoFields {
  const fields = new Map<string, string>();
  for (const line of reply.split('\n')) {
    const colon = line.indexOf(':');
    if (colon <= 0 || line.startsWith('#')) continue;
    const name = line.slice(0, colon);
    const value = line.slice(colon + 1).trimEnd();
    fields.set(name, name === 'module' && fields.has(name) ? `${fields.get(name)}\n${value}` : value);
  }
  return fields;
}

/** The fields of a line such as `ip=10.0.0.2,port=6379`. */
export const parseKeyValuePairs = (line: string, separator: string): ReadonlyMap<string, string> =>
  new Map(line.split(separator).map((p) => [p.slice(0, p.indexOf('=')), p.slice(p.indexOf('=') + 1)]));

function optionalNumber(info: InfoFields, field: string): number | undefined {
  const value = Number.parseFloat(info.get(field) ?? '');
  return Number.isNaN(value) ? undefined : value;
}

/** For counters and limits, which servers leave out if they do not apply. */
const numberOrZero = (info: InfoFields, field: string) => optionalNumber(info, field) ?? 0;

/** The sum of a field of the lines in INFO keyspace. */
export function sumOverDatabases(info: InfoFields, field: RegExp): number {
  let sum = 0;
  for (const [name, line] of info) if (/^db\d+$/.test(name)) sum += Number(field.exec(line)?.[1] ?? 0);
  return sum;
}

export const keyCountIn = (info: InfoFields): number => sumOverDatabases(info, /\bkeys=(\d+)/);

export function parseServerFacts(info: InfoFields): ServerFacts {
  const valkeyVersion = info.get('valkey_version');
  const provider = /^Amazon (ElastiCache|MemoryDB)/.exec(info.get('os') ?? '')?.[0];
  const keys = keyCountIn(info);
  return {
    product: valkeyVersion ? 'valkey' : 'redis',
    version: valkeyVersion ?? info.get('redis_version') ?? '?',
    ...(provider && { managedService: provider }),
    runId: info.get('run_id') ?? '',
    uptimeSeconds: optionalNumber(info, 'uptime_in_seconds'),
    serverTimeMs: Math.floor(numberOrZero(info, 'server_time_usec') / 1000) || undefined,
    processId: optionalNumber(info, 'process_id'),
    isLoading: info.get('loading') === '1' || info.get('async_loading') === '1',
    usedMemory: optionalNumber(info, 'used_memory'),
    maxMemory: numberOrZero(info, 'maxmemory'),
    opsPerSecond: numberOrZero(info, 'instantaneous_ops_per_sec'),
    keyCount: keys,
    ...(mayHaveNonKeyData(info) && { mayHaveNonKeyData: true }),
    connectedClients: numberOrZero(info, 'connected_clients'),
    isAofEnabled: info.get('aof_enabled') === '1',
    ...limitsIn(info, keys),
    ...(info.has('sync_full') && {
      syncCounters: {
        fullSyncsServed: numberOrZero(info, 'sync_full'),
        partialSyncsServed: numberOrZero(info, 'sync_partial_ok'),
        receivedBytes: optionalNumber(info, 'total_net_repl_input_bytes'),
      },
    }),
  };
}

/** @param commands how many write commands the server has run */
export function parseWriteCounters(
  info: InfoFields,
  keys: number,
  commands: number | undefined,
): WriteCounters {
  const changes = numberOrZero(info, 'rdb_changes_since_last_save');
  const loadedKeys = optionalNumber(info, 'rdb_last_load_keys_loaded');
  const keysOnDisk = (loadedKeys ?? 0) + numberOrZero(info, 'rdb_last_load_keys_expired');
  // Only the keys of a snapshot are counted as loaded, and only since Redis 7.
  const areLoadedKeysCounted = loadedKeys !== undefined && info.get('aof_enabled') !== '1';
  return {
    writeCommandCount: commands,
    changesSinceSave: changes,
    lastSaveMarker: `${info.get('rdb_last_save_time')} ${info.get('rdb_saves')} ${info.get('rdb_bgsave_in_progress')}`,
    offset: numberOrZero(info, 'master_repl_offset'),
    startedWithoutKeys:
      keysOnDisk === 0 && (areLoadedKeysCounted || keys + changes + numberOrZero(info, 'expired_keys') === 0),
  };
}

function limitsIn(
  info: InfoFields,
  keys: number,
): Pick<ServerFacts, 'connections' | 'unevictableBytes' | 'failedSaveInfoField'> {
  const limit = numberOrZero(info, 'maxclients');
  const used =
    numberOrZero(info, 'connected_clients') +
    numberOrZero(info, 'connected_slaves') +
    numberOrZero(info, 'cluster_connections');
  const statuses =
    info.get('aof_enabled') === '1'
      ? ['aof_last_write_status', 'rdb_last_bgsave_status', 'aof_last_bgrewrite_status']
      : ['rdb_last_bgsave_status'];
  const failedSave = statuses.find((field) => info.get(field) === 'err');
  return {
    ...(limit > 0 && { connections: { used, limit } }),
    ...(failedSave !== undefined && { failedSaveInfoField: failedSave }),
    ...(numberOrZero(info, 'maxmemory') > 0 &&
      info.has('used_memory') &&
      !canEvict(info, keys) && {
        unevictableBytes: numberOrZero(info, 'used_memory') - numberOrZero(info, 'mem_not_counted_for_evict'),
      }),
  };
}

function canEvict(info: InfoFields, keys: number): boolean {
  const policy = info.get('maxmemory_policy') ?? '';
  if (policy.startsWith('allkeys')) return keys > 0;
  return (
    policy.startsWith('volatile') &&
    [...info].some(([field, value]) => field.startsWith('db') && /\bexpires=[1-9]/.test(value))
  );
}

/**
 * The port that we announce while we read a master's backlog. No address has it, so a sentinel that sees it in INFO learns of
 * no replica (sentinel.c, createSentinelAddr).
 */
export const BACKLOG_READER_PORT = 65536;

function parseConnectedReplicas(info: InfoFields): ConnectedReplica[] {
  const replicas: ConnectedReplica[] = [];
  for (let i = 0; ; i++) {
    const line = info.get(`slave${i}`);
    if (line === undefined) return replicas;
    const parts = parseKeyValuePairs(line, ',');
    if (Number(parts.get('port')) === BACKLOG_READER_PORT) continue;
    replicas.push({
      ip: parts.get('ip') ?? '',
      port: Number(parts.get('port') ?? 0),
      state: parts.get('state') ?? '',
      offset: Number(parts.get('offset') ?? 0),
      lagSeconds: Number(parts.get('lag') ?? 0),
    });
  }
}

/** Without a former history, servers report an id of zeros and the offset -1. */
function parseFormerHistory(info: InfoFields): FormerReplicationHistory | undefined {
  const id = info.get('master_replid2') ?? '';
  const until = Number(info.get('second_repl_offset') ?? -1);
  if (/^0*$/.test(id) || !(until >= 0)) return undefined;
  // A save resets the count of changes. At its start, a server takes that moment for its last save.
  const startedAt = numberOrZero(info, 'server_time_usec') / 1e6 - numberOrZero(info, 'uptime_in_seconds');
  const isUnchanged =
    info.get('rdb_changes_since_last_save') === '0' &&
    numberOrZero(info, 'rdb_last_save_time') <= startedAt + 1;
  const hasNoBacklog = info.get('repl_backlog_active') === '0';
  const hasUncountedWrites = hasNoBacklog && !isUnchanged;
  // A replica frees its backlog before it empties itself (replication.c, readSyncBulkPayload).
  const mayBeDropped = hasNoBacklog && !hasNeverReplicated(info);
  return {
    id,
    endOffset: until,
    ...(hasUncountedWrites && { hasUncountedWrites }),
    ...(mayBeDropped && { mayBeDropped }),
  };
}

/**
 * The time at which a server started, by its own clock. It may be a second late, because the uptime is rounded down.
 */
export const serverStartTimeOf = (info: InfoFields | undefined): number =>
  Number(info?.get('server_time_usec')) / 1000 - Number(info?.get('uptime_in_seconds')) * 1000;

/** Whether a server's statistics are those since its start. */
export const hasStatsSinceStart = (info: InfoFields): boolean => !info.has('cmdstat_config|resetstat');

/** Whether a server has received nothing from a master since it started. */
export function hasNeverReplicated(info: InfoFields): boolean {
  const received = info.get('total_net_repl_input_bytes');
  if (received !== undefined) return received === '0' && hasStatsSinceStart(info);
  // Before Redis 7: a master that was never promoted, or a replica that never had a link.
  if (info.get('role') === 'master') return info.get('second_repl_offset') === '-1';
  return info.get('master_link_down_since_seconds') === '-1' && Number(info.get('slave_repl_offset')) <= 1;
}

/**
 * `master_sync_total_bytes` is -1 before the transfer starts, and 0 if the size is unknown (redis, genRedisInfoString).
 */
function parseSyncProgress(info: InfoFields): SyncProgress | undefined {
  if (info.get('master_sync_in_progress') !== '1') return undefined;
  const total = Number(info.get('master_sync_total_bytes') ?? 0);
  return {
    readBytes: numberOrZero(info, 'master_sync_read_bytes'),
    totalBytes: total > 0 ? total : total < 0 ? 'preparing' : 'streamed',
  };
}

/** Facts about replication, from the node's own point of view. Undefined if it tells no role, as proxies do. */
export function parseReplicationFacts(info: InfoFields): MasterFacts | ReplicaFacts | undefined {
  if (info.get('role') === 'master')
    return {
      role: 'master',
      replicationId: info.get('master_replid') ?? '',
      formerHistory: parseFormerHistory(info),
      offset: numberOrZero(info, 'master_repl_offset'),
      replicas: parseConnectedReplicas(info),
      backlogUsedBytes: numberOrZero(info, 'repl_backlog_histlen'),
      backlogSize: numberOrZero(info, 'repl_backlog_size'),
    };
  if (info.get('role') !== 'slave' || !info.has('master_link_status')) return undefined;
  const isLinkUp = info.get('master_link_status') === 'up';
  return {
    role: 'replica',
    replicationId: info.get('master_replid') ?? '',
    formerHistory: parseFormerHistory(info),
    masterHost: info.get('master_host') ?? '',
    masterPort: numberOrZero(info, 'master_port'),
    linkStatus: isLinkUp ? 'up' : 'down',
    linkDownSeconds: isLinkUp ? undefined : optionalNumber(info, 'master_link_down_since_seconds'),
    lastIoSeconds: isLinkUp ? optionalNumber(info, 'master_last_io_seconds_ago') : undefined,
    syncInProgress: info.get('master_sync_in_progress') === '1',
    fullSyncProgress: parseSyncProgress(info),
    offset: numberOrZero(info, 'slave_repl_offset'),
    readOnly: info.get('slave_read_only') !== '0',
    priority: optionalNumber(info, 'slave_priority'),
    ...(info.has('slave0') && { replicas: parseConnectedReplicas(info) }),
  };
}
