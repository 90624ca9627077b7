import { formatBytes, formatCount } from './format';
import { type Text, text } from './text';

/** A server's memory in bytes, and what the server does when it is full. */
export interface Memory {
  /** What the server compares with its limit: without most replication and AOF buffers (evict.c, getMaxmemoryState). */
  readonly used: number;
  /** The part of it that keys take, with the tables that hold them. */
  readonly data: number;
  /** `maxmemory`; 0: no limit. */
  readonly limit: number;
  readonly policy: string;
  readonly evictedKeys: number;
  /** How much the replication backlog can still grow. Incoming data fills it, and it counts against the limit. */
  readonly backlogGrowth?: number;
  /** The databases that have keys, such as `db0`. */
  readonly databases?: readonly string[];
}

/** Memory that a server uses for other things than keys. Each server reports only some of these. */
const OVERHEAD = [
  'used_memory_startup',
  'used_memory_scripts',
  'mem_replication_backlog',
  'mem_clients_slaves',
  'mem_clients_normal',
  'mem_cluster_links',
  'mem_aof_buffer',
];

/** @param info a parsed reply to INFO, with its default sections */
export function memoryOf(info: ReadonlyMap<string, string>): Memory {
  const number = (field: string): number => Number(info.get(field)) || 0;
  const overhead = OVERHEAD.reduce((sum, field) => sum + number(field), 0);
  return {
    used: Math.max(0, number('used_memory') - number('mem_not_counted_for_evict')),
    data: Math.max(0, number('used_memory') - overhead),
    limit: number('maxmemory'),
    policy: info.get('maxmemory_policy') ?? 'noeviction',
    evictedKeys: number('evicted_keys'),
    databases: [...info.keys()].filter((field) => /^db\d+$/.test(field)),
    backlogGrowth:
      number('repl_backlog_active') *
      Math.max(0, number('repl_backlog_size') - number('mem_replication_backlog')),
  };
}

/** A server that evicts stays within this share of its limit, on either side. */
const FULL_WITHIN = 0.1;

/** Whether a server has a limit that is no lower than another's, and does the same when it reaches it. */
export const hasSameLimit = (memory: Memory, other: Memory): boolean =>
  other.limit > 0 && memory.limit >= other.limit && memory.policy === other.policy;

/** A replica needs about this much more than its master: its own backlog and buffers. In bytes. */
const REPLICA_BYTES = 2 ** 20;

/** Whether a replica holds no more than a master with its limit can have held. */
export const fitsLikeItsMaster = ({ used, limit }: Memory): boolean =>
  used <= limit * (1 + FULL_WITHIN) + REPLICA_BYTES;

/**
 * Whether nodes are parts of one cache that is full, which is its normal state: whatever is added to it displaces other
 * keys, and slots that arrive are no different.
 */
export const isFullCache = (target: Memory, sources: readonly Memory[]): boolean =>
  target.policy !== 'noeviction' &&
  sources.every((source) => hasSameLimit(target, source)) &&
  [target, ...sources].some(({ used, limit }) => used >= limit * (1 - FULL_WITHIN));

/** Sizes are estimates, and hash tables grow in steps, so this share of the incoming data has to stay free. */
const MARGIN = 0.05;

const neededFor = (incoming: number, { backlogGrowth = 0 }: Memory): number =>
  Math.ceil(incoming * (1 + MARGIN) + Math.min(incoming, backlogGrowth));

/**
 * Why data does not fit on a server, with the numbers; undefined if it fits. No eviction policy makes room for free.
 * @param incoming bytes that the data will take
 * @param freed bytes that are deleted before it arrives
 */
export function roomProblem(name: string, memory: Memory, incoming: number, freed = 0): Text | undefined {
  const used = Math.max(0, memory.used - freed);
  const needed = neededFor(incoming, memory);
  if (memory.limit === 0 || needed === 0 || used + needed <= memory.limit) return undefined;
  return text(
    '{0} does not have enough memory for about {1} of data: it already uses {2}, and its maxmemory is {3}. {4}',
    name,
    formatBytes(needed),
    formatBytes(used),
    formatBytes(memory.limit),
    whenFull(memory),
  );
}

/** Valkey 9 allocates a database's tables for all 16384 slots when it is first used. In bytes. */
const DATABASE_BYTES = 2 ** 20;

/** Connection buffers, and a latency histogram for each command that a server runs for the first time. In bytes. */
const TRANSFER_BYTES = 2 ** 19;

/** What receiving slots costs a cluster node besides their keys, in bytes. */
export function importOverhead(target: Memory, sources: readonly Memory[]): number {
  const added = new Set(sources.flatMap(({ databases = [] }) => databases));
  for (const present of ['db0', ...(target.databases ?? [])]) added.delete(present);
  return TRANSFER_BYTES + added.size * DATABASE_BYTES;
}

/** Like {@link roomProblem}, for the memory limit of a container. @param limit bytes; 0: none */
export function containerRoomProblem(
  name: string,
  memory: Memory,
  incoming: number,
  limit: number,
): Text | undefined {
  const needed = neededFor(incoming, memory);
  if (limit === 0 || needed === 0 || memory.used + needed <= limit) return undefined;
  return text(
    '{0} does not have enough memory for about {1} of data: it already uses {2}, and its container is limited to {3}. The server could be killed.',
    name,
    formatBytes(needed),
    formatBytes(memory.used),
    formatBytes(limit),
  );
}

/** Answering INFO takes memory itself, so a server that evicts down to its limit reports a little more. In bytes. */
const REPLY_BYTES = 128 * 1024;

/** Says that a master is beyond its limit after it has evicted what it can; undefined if it is not. */
export function fullReport(name: string, { used, limit, policy }: Memory): Text | undefined {
  const tolerance = policy === 'noeviction' ? 0 : REPLY_BYTES;
  if (limit === 0 || used <= limit + tolerance || policy.startsWith('allkeys-')) return undefined;
  return text(
    '{0} rejects writes: it uses {1}, and its maxmemory is {2}.',
    name,
    formatBytes(used),
    formatBytes(limit),
  );
}

/** What a master does beyond its limit, in a sentence. */
export function whenFull({ policy }: Memory): Text {
  if (policy === 'noeviction') return text('It would reject writes ({0}).', policy);
  return policy.startsWith('volatile-')
    ? text('It would evict keys that have an expiry, and then reject writes ({0}).', policy)
    : text('It would evict keys ({0}).', policy);
}

/** How many keys a server evicted between two readings. A restart or CONFIG RESETSTAT starts the count again. */
export const evictedBetween = (before: Memory, after: Memory): number =>
  after.evictedKeys < before.evictedKeys ? after.evictedKeys : after.evictedKeys - before.evictedKeys;

/** The keys that a server evicted between two readings, in a sentence; undefined if there are none. */
export function evictionReport(name: string, before: Memory, after: Memory): Text | undefined {
  const evicted = evictedBetween(before, after);
  if (evicted === 0) return undefined;
  return text(
    '{0} evicted {1} keys to stay within its maxmemory of {2}.',
    name,
    formatCount(evicted),
    formatBytes(after.limit),
  );
}
