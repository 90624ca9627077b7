import { formatBytes, formatCount } from '../../core/model/format';
import { type Text, text } from '../../core/model/text';

/** A server's memory in bytes, and what the server does when it is full. */
export interface ServerMemory {
  /**
   * The memory that the server compares with its limit: without most replication and AOF buffers (evict.c,
   * getMaxmemoryState).
   */
  readonly usedBytes: number;
  /** The memory that keys take, with the tables that hold them. */
  readonly data: number;
  /** `maxmemory`; 0: no limit. */
  readonly maxmemoryBytes: number;
  readonly evictionPolicy: string;
  readonly evictedKeys: number;
  /** How much the replication backlog can still grow. Incoming data fills it, and it counts against the limit. */
  readonly backlogGrowthBytes?: number;
  /** The databases that have keys, such as `db0`. */
  readonly databases?: readonly string[];
}

/** Memory that a server uses for other things than keys. Each server reports only some of these. */
const OVERHEAD_FIELDS = [
  'used_memory_startup',
  'used_memory_scripts',
  'mem_replication_backlog',
  'mem_clients_slaves',
  'mem_clients_normal',
  'mem_cluster_links',
  'mem_aof_buffer',
];

/** @param info a parsed reply to INFO, with its default sections */
export function parseServerMemory(info: ReadonlyMap<string, string>): ServerMemory {
  const readNumber = (field: string): number => Number(info.get(field)) || 0;
  const overhead = OVERHEAD_FIELDS.reduce((sum, field) => sum + readNumber(field), 0);
  return {
    usedBytes: Math.max(0, readNumber('used_memory') - readNumber('mem_not_counted_for_evict')),
    data: Math.max(0, readNumber('used_memory') - overhead),
    maxmemoryBytes: readNumber('maxmemory'),
    evictionPolicy: info.get('maxmemory_policy') ?? 'noeviction',
    evictedKeys: readNumber('evicted_keys'),
    databases: [...info.keys()].filter((field) => /^db\d+$/.test(field)),
    backlogGrowthBytes:
      readNumber('repl_backlog_active') *
      Math.max(0, readNumber('repl_backlog_size') - readNumber('mem_replication_backlog')),
  };
}

/** A server that evicts stays within this share of its limit, on either side. */
const LIMIT_TOLERANCE_RATIO = 0.1;

/** Whether a server has a limit that is no lower than another's, and does the same when it reaches it. */
export const hasCompatibleMaxmemory = (memory: ServerMemory, reference: ServerMemory): boolean =>
  reference.maxmemoryBytes > 0 &&
  memory.maxmemoryBytes >= reference.maxmemoryBytes &&
  memory.evictionPolicy === reference.evictionPolicy;

/** A replica needs about this much more than its master: its own backlog and buffers. In bytes. */
const REPLICA_OVERHEAD_BYTES = 2 ** 20;

/** Whether a replica holds no more than a master with its limit can have held. */
export const fitsMaxmemoryWithReplicaOverhead = ({
  usedBytes: used,
  maxmemoryBytes: limit,
}: ServerMemory): boolean => used <= limit * (1 + LIMIT_TOLERANCE_RATIO) + REPLICA_OVERHEAD_BYTES;

/**
 * Whether nodes are parts of one cache that is full, which is its normal state: whatever is added to it displaces other
 * keys, and slots that arrive are no different.
 */
export const isFullCache = (target: ServerMemory, sources: readonly ServerMemory[]): boolean =>
  target.evictionPolicy !== 'noeviction' &&
  sources.every((source) => hasCompatibleMaxmemory(target, source)) &&
  [target, ...sources].some(
    ({ usedBytes: used, maxmemoryBytes: limit }) => used >= limit * (1 - LIMIT_TOLERANCE_RATIO),
  );

/** Sizes are estimates, and hash tables grow in steps, so this share of the incoming data has to stay free. */
const SAFETY_MARGIN_RATIO = 0.05;

const bytesNeededFor = (incomingBytes: number, { backlogGrowthBytes = 0 }: ServerMemory): number =>
  Math.ceil(incomingBytes * (1 + SAFETY_MARGIN_RATIO) + Math.min(incomingBytes, backlogGrowthBytes));

/**
 * Why data does not fit on a server, with the numbers; undefined if it fits. No eviction policy makes room for free.
 * @param incomingBytes the size that the data will have
 * @param freedBytes the size of the data that is deleted before the new data arrives
 */
export function describeMemoryShortage(
  name: string,
  memory: ServerMemory,
  incomingBytes: number,
  freedBytes = 0,
): Text | undefined {
  const used = Math.max(0, memory.usedBytes - freedBytes);
  const neededBytes = bytesNeededFor(incomingBytes, memory);
  if (memory.maxmemoryBytes === 0 || neededBytes === 0 || used + neededBytes <= memory.maxmemoryBytes)
    return undefined;
  return text(
    '{0} does not have enough memory for about {1} of data: it already uses {2}, and its maxmemory is {3}. {4}',
    name,
    formatBytes(neededBytes),
    formatBytes(used),
    formatBytes(memory.maxmemoryBytes),
    describeMaxmemoryBehavior(memory),
  );
}

/** Valkey 9 allocates a database's tables for all 16384 slots when it is first used. In bytes. */
const DATABASE_OVERHEAD_BYTES = 2 ** 20;

/** Connection buffers, and a latency histogram for each command that a server runs for the first time. In bytes. */
const TRANSFER_OVERHEAD_BYTES = 2 ** 19;

/** The bytes that a cluster node needs to receive slots, besides those of their keys. */
export function slotImportOverheadBytes(target: ServerMemory, sources: readonly ServerMemory[]): number {
  const newDatabases = new Set(sources.flatMap(({ databases = [] }) => databases));
  for (const database of ['db0', ...(target.databases ?? [])]) newDatabases.delete(database);
  return TRANSFER_OVERHEAD_BYTES + newDatabases.size * DATABASE_OVERHEAD_BYTES;
}

/** Like {@link describeMemoryShortage}, for the memory limit of a container. @param limit bytes; 0: none */
export function describeContainerMemoryShortage(
  name: string,
  memory: ServerMemory,
  incomingBytes: number,
  limit: number,
): Text | undefined {
  const neededBytes = bytesNeededFor(incomingBytes, memory);
  if (limit === 0 || neededBytes === 0 || memory.usedBytes + neededBytes <= limit) return undefined;
  return text(
    '{0} does not have enough memory for about {1} of data: it already uses {2}, and its container is limited to {3}. The server could be killed.',
    name,
    formatBytes(neededBytes),
    formatBytes(memory.usedBytes),
    formatBytes(limit),
  );
}

/** Answering INFO takes memory itself, so a server that evicts down to its limit reports a little more. In bytes. */
const INFO_REPLY_BYTES = 128 * 1024;

/** Says that a master is beyond its limit after it has evicted what it can; undefined if it is not. */
export function describeOutOfMemory(
  name: string,
  { usedBytes: used, maxmemoryBytes: limit, evictionPolicy }: ServerMemory,
): Text | undefined {
  const tolerance = evictionPolicy === 'noeviction' ? 0 : INFO_REPLY_BYTES;
  if (limit === 0 || used <= limit + tolerance || evictionPolicy.startsWith('allkeys-')) return undefined;
  return text(
    '{0} rejects writes: it uses {1}, and its maxmemory is {2}.',
    name,
    formatBytes(used),
    formatBytes(limit),
  );
}

/** What a master does beyond its limit, in a sentence. */
export function describeMaxmemoryBehavior({ evictionPolicy }: ServerMemory): Text {
  if (evictionPolicy === 'noeviction') return text('It would reject writes ({0}).', evictionPolicy);
  return evictionPolicy.startsWith('volatile-')
    ? text('It would evict keys that have an expiry, and then reject writes ({0}).', evictionPolicy)
    : text('It would evict keys ({0}).', evictionPolicy);
}

/** How many keys a server evicted between two readings. A restart or CONFIG RESETSTAT starts the count again. */
export const countEvictionsBetween = (before: ServerMemory, after: ServerMemory): number =>
  after.evictedKeys < before.evictedKeys ? after.evictedKeys : after.evictedKeys - before.evictedKeys;

/** The keys that a server evicted between two readings, in a sentence; undefined if there are none. */
export function describeEvictions(name: string, before: ServerMemory, after: ServerMemory): Text | undefined {
  const evicted = countEvictionsBetween(before, after);
  if (evicted === 0) return undefined;
  return text(
    '{0} evicted {1} keys to stay within its maxmemory of {2}.',
    name,
    formatCount(evicted),
    formatBytes(after.maxmemoryBytes),
  );
}
