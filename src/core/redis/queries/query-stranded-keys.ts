import { supports } from '../../model/images/server-capabilities';
import { type ServerVersion, serverVersionOf } from '../../model/images/server-version';
import type { SlotKeys, StrandedKeys } from '../../model/observed/evidence/cluster';
import { parseClusterNodes } from '../../model/parse/cluster-nodes';
import { parseInfo, parseServerFacts } from '../../model/parse/info';
import { parseSlotJobs } from '../../model/parse/slot-jobs';
import { eachSlot, SLOT_COUNT } from '../../model/slot-ranges';
import { readSlotStats } from '../../model/slots/slot-stats';
import type { NodeConnection } from '../connection';
import { type RedisReply, ServerError } from '../reply';
import { countKeysInSlots } from './query-evidence';

/** Slots counted per pipeline. Their replies fit into the buffer that a connection has anyway, so no key is evicted. */
const SLOTS_PER_PIPELINE = 2000;

const NONE: StrandedKeys = { kind: 'none' };

const MOVING: StrandedKeys = { kind: 'moving' };

const CLUSTER_NODES = ['CLUSTER', 'NODES'];

const INFO_KEYSPACE = ['INFO', 'keyspace'];

const INFO_PERSISTENCE = ['INFO', 'persistence'];

const SLOT_STATS = ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', String(SLOT_COUNT - 1)];

/**
 * The keys that a cluster master has in slots which it neither owns nor imports. Only counters are read, so the cost does
 * not depend on the number of keys.
 * @throws NoRoute, NoReply
 */
export async function queryStrandedKeys(connection: NodeConnection): Promise<StrandedKeys> {
  try {
    const server = parseServerFacts(parseInfo(String(await connection.run(['INFO']))));
    if (server.keys === 0) return NONE;
    const version = serverVersionOf(server);
    // Asked alone first: thousands of refusals would bury other entries in the server's statistics.
    await connection.run(countCommand(0));
    const hasStats = supports(version, 'slotStats');
    if (await (hasStats ? statsAddUp(connection) : countsAddUp(connection))) return NONE;
    return supports(version, 'hidesStrandedKeys')
      ? await countHiddenKeys(connection)
      : await countForeignSlots(connection, version);
  } catch (error) {
    if (error instanceof ServerError) return { kind: 'unknown' };
    throw error;
  }
}

function throwIfError(reply: RedisReply | Error): RedisReply {
  if (reply instanceof Error) throw new ServerError(reply.message);
  return reply;
}

const countCommand = (slot: number): string[] => ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)];

const totalKeysIn = (keyspace: unknown): number => parseServerFacts(parseInfo(String(keyspace))).keys;

const sumKeys = (counts: readonly SlotKeys[]): number => counts.reduce((sum, { keys }) => sum + keys, 0);

function keysInStats(stats: unknown): number {
  let keys = 0;
  readSlotStats(stats, (metric, _, count) => {
    if (metric === 'keys') keys += count;
  });
  return keys;
}

/** The slots in which a node may have keys, from its reply to CLUSTER NODES. */
function slotsIn(nodes: unknown): { readonly owned: number[]; readonly importing: number[] } {
  const { myId, peers, open } = parseClusterNodes(String(nodes));
  const owned = new Set(eachSlot(peers.find(({ id }) => id === myId)?.slots ?? []));
  return {
    owned: [...owned],
    importing: open.flatMap(({ slot, kind }) => (kind === 'importing' && !owned.has(slot) ? slot : [])),
  };
}

async function countInBatches(connection: NodeConnection, slots: readonly number[]): Promise<SlotKeys[]> {
  const counts: SlotKeys[] = [];
  for (let i = 0; i < slots.length; i += SLOTS_PER_PIPELINE)
    counts.push(...(await countKeysInSlots(connection, slots.slice(i, i + SLOTS_PER_PIPELINE))));
  return counts;
}

/** Whether all keys are in the node's own slots. A server runs so short a pipeline without interruption. */
async function statsAddUp(connection: NodeConnection): Promise<boolean> {
  const [keyspace, stats] = await connection.batch([INFO_KEYSPACE, SLOT_STATS]);
  return Array.isArray(stats) && keysInStats(stats) === totalKeysIn(keyspace);
}

/**
 * Like {@link statsAddUp}, without CLUSTER SLOT-STATS. That takes several pipelines, so it is true only if no key
 * changes meanwhile.
 */
async function countsAddUp(connection: NodeConnection): Promise<boolean> {
  const readTotals = async () => {
    const [nodes, keyspace, persistence] = await connection.runAll([
      CLUSTER_NODES,
      INFO_KEYSPACE,
      INFO_PERSISTENCE,
    ]);
    const changes = parseInfo(String(persistence)).get('rdb_changes_since_last_save');
    return { nodes, keys: totalKeysIn(keyspace), changes };
  };
  const before = await readTotals();
  const keyCount = sumKeys(await countInBatches(connection, slotsIn(before.nodes).owned));
  const after = await readTotals();
  return keyCount === before.keys && keyCount === after.keys && before.changes === after.changes;
}

async function countForeignSlots(
  connection: NodeConnection,
  version: ServerVersion | undefined,
): Promise<StrandedKeys> {
  const hasJobs = supports(version, 'clusterGetSlotMigrations');
  let slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  let stranded: SlotKeys[] | undefined;
  // The keys of a moving slot are stranded only between two checks, or one of the checks explains them.
  for (let round = 0; ; round++) {
    const [nodes, jobs] = await connection.runAll([
      CLUSTER_NODES,
      ...(hasJobs ? [['CLUSTER', 'GETSLOTMIGRATIONS']] : []),
    ]);
    if (parseSlotJobs(jobs, 'IMPORT').some(({ how }) => how.state === 'running')) return MOVING;
    const { owned, importing } = slotsIn(nodes);
    const expectedSlots = new Set([...owned, ...importing]);
    stranded = stranded?.filter(({ slot }) => !expectedSlots.has(slot));
    if (stranded?.length === 0) return NONE;
    if (stranded && round === 2) return { kind: 'found', keys: sumKeys(stranded), slots: stranded };
    slots = stranded?.map(({ slot }) => slot) ?? slots.filter((slot) => !expectedSlots.has(slot));
    stranded = await countInBatches(connection, slots);
  }
}

/** These count the migrations that are running, and the slots whose keys are yet to be deleted after one. */
const BUSY_FIELDS = ['cluster_slot_migration_active_tasks', 'cluster_slot_migration_active_trim_running'];

/**
 * From 8.4 on, Redis reports no keys for such slots (cluster.c, clusterCanAccessKeysInSlot), but includes them in its
 * total. Inside a transaction, no key is written, expires or is evicted between the two counts.
 */
async function countHiddenKeys(connection: NodeConnection): Promise<StrandedKeys> {
  const { importing } = slotsIn(await connection.run(CLUSTER_NODES));
  const commands = [
    CLUSTER_NODES,
    ['CLUSTER', 'INFO'],
    INFO_KEYSPACE,
    SLOT_STATS,
    ...importing.map(countCommand),
  ];
  const replies = (await connection.runAll([['MULTI'], ...commands, ['EXEC']])).at(-1);
  const [nodes, info, keyspace, stats, ...imported] = (Array.isArray(replies) ? replies : []).map(
    throwIfError,
  );
  const fields = parseInfo(String(info));
  if (BUSY_FIELDS.some((field) => Number(fields.get(field)) > 0)) return MOVING;
  if (slotsIn(nodes).importing.join() !== importing.join()) return MOVING;
  const keys = imported.reduce<number>(
    (remaining, count) => remaining - Number(count),
    totalKeysIn(keyspace) - keysInStats(stats),
  );
  return keys > 0 ? { kind: 'found', keys, slots: undefined } : NONE;
}
