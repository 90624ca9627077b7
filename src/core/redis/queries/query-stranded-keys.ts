import { serverSupports } from '../../model/images/server-capabilities';
import { type ServerVersion, serverVersionOf } from '../../model/images/server-version';
import type { KeysOutsideOwnSlots, SlotKeyCount } from '../../model/observed/evidence/cluster';
import { parseClusterNodes } from '../../model/parse/cluster-nodes';
import { parseInfo, parseServerFacts } from '../../model/parse/info';
import { parseAtomicMigrationJobs } from '../../model/parse/slot-jobs';
import { eachSlot, SLOT_COUNT } from '../../model/slot-ranges';
import { readSlotStats } from '../../model/slots/slot-stats';
import type { NodeConnection } from '../connection';
import { type RedisReply, ServerError } from '../reply';
import { querySlotKeyCounts } from './query-evidence';

/** Slots counted per pipeline. Their replies fit into the buffer that a connection has anyway, so no key is evicted. */
const SLOTS_PER_PIPELINE = 2000;

const NO_STRANDED_KEYS: KeysOutsideOwnSlots = { kind: 'none' };

const SLOTS_MOVING: KeysOutsideOwnSlots = { kind: 'moving' };

const CLUSTER_NODES = ['CLUSTER', 'NODES'];

const INFO_KEYSPACE = ['INFO', 'keyspace'];

const INFO_PERSISTENCE = ['INFO', 'persistence'];

const SLOT_STATS = ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', String(SLOT_COUNT - 1)];

/**
 * The keys that a cluster master has in slots which it neither owns nor imports. Only counters are read, so the cost does
 * not depend on the number of keys.
 * @throws NoRouteError, NoReplyError
 */
export async function queryStrandedKeys(connection: NodeConnection): Promise<KeysOutsideOwnSlots> {
  try {
    const server = parseServerFacts(parseInfo(String(await connection.run(['INFO']))));
    if (server.keyCount === 0) return NO_STRANDED_KEYS;
    const version = serverVersionOf(server);
    // Asked alone first: thousands of refusals would bury other entries in the server's statistics.
    await connection.run(countKeysInSlotCommand(0));
    const hasStats = serverSupports(version, 'slotStats');
    if (await (hasStats ? slotStatsCoverAllKeys(connection) : slotCountsCoverAllKeys(connection)))
      return NO_STRANDED_KEYS;
    return serverSupports(version, 'hidesStrandedKeys')
      ? await countHiddenKeys(connection)
      : await countKeysInUnownedSlots(connection, version);
  } catch (error) {
    if (error instanceof ServerError) return { kind: 'unknown' };
    throw error;
  }
}

function throwIfError(reply: RedisReply | Error): RedisReply {
  if (reply instanceof Error) throw new ServerError(reply.message);
  return reply;
}

const countKeysInSlotCommand = (slot: number): string[] => ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)];

const totalKeysIn = (keyspace: unknown): number => parseServerFacts(parseInfo(String(keyspace))).keyCount;

const sumKeys = (counts: readonly SlotKeyCount[]): number => counts.reduce((sum, { keys }) => sum + keys, 0);

function totalKeysInSlotStats(stats: unknown): number {
  let keys = 0;
  readSlotStats(stats, (metric, _, count) => {
    if (metric === 'keys') keys += count;
  });
  return keys;
}

/** The slots in which a node may have keys, from its reply to CLUSTER NODES. */
function ownedAndImportingSlotsIn(nodes: unknown): {
  readonly owned: number[];
  readonly importing: number[];
} {
  const { myId, peers, open } = parseClusterNodes(String(nodes));
  const owned = new Set(eachSlot(peers.find(({ id }) => id === myId)?.slots ?? []));
  return {
    owned: [...owned],
    importing: open.flatMap(({ slot, kind }) => (kind === 'importing' && !owned.has(slot) ? slot : [])),
  };
}

async function countInBatches(connection: NodeConnection, slots: readonly number[]): Promise<SlotKeyCount[]> {
  const counts: SlotKeyCount[] = [];
  for (let i = 0; i < slots.length; i += SLOTS_PER_PIPELINE)
    counts.push(...(await querySlotKeyCounts(connection, slots.slice(i, i + SLOTS_PER_PIPELINE))));
  return counts;
}

/** Whether all keys are in the node's own slots. A server runs so short a pipeline without interruption. */
async function slotStatsCoverAllKeys(connection: NodeConnection): Promise<boolean> {
  const [keyspace, stats] = await connection.runAllSettled([INFO_KEYSPACE, SLOT_STATS]);
  return Array.isArray(stats) && totalKeysInSlotStats(stats) === totalKeysIn(keyspace);
}

/**
 * Like {@link slotStatsCoverAllKeys}, without CLUSTER SLOT-STATS. That takes several pipelines, so it is true only if
 * no key changes meanwhile.
 */
async function slotCountsCoverAllKeys(connection: NodeConnection): Promise<boolean> {
  const readTotals = async () => {
    const [nodes, keyspace, persistence] = await connection.runAllOrThrow([
      CLUSTER_NODES,
      INFO_KEYSPACE,
      INFO_PERSISTENCE,
    ]);
    const changes = parseInfo(String(persistence)).get('rdb_changes_since_last_save');
    return { nodes, keys: totalKeysIn(keyspace), changes };
  };
  const before = await readTotals();
  const keyCount = sumKeys(await countInBatches(connection, ownedAndImportingSlotsIn(before.nodes).owned));
  const after = await readTotals();
  return keyCount === before.keys && keyCount === after.keys && before.changes === after.changes;
}

async function countKeysInUnownedSlots(
  connection: NodeConnection,
  version: ServerVersion | undefined,
): Promise<KeysOutsideOwnSlots> {
  const supportsMigrationJobs = serverSupports(version, 'clusterGetSlotMigrations');
  let slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  let stranded: SlotKeyCount[] | undefined;
  // The keys of a moving slot are stranded only between two checks, or one of the checks explains them.
  for (let round = 0; ; round++) {
    const [nodes, jobs] = await connection.runAllOrThrow([
      CLUSTER_NODES,
      ...(supportsMigrationJobs ? [['CLUSTER', 'GETSLOTMIGRATIONS']] : []),
    ]);
    if (parseAtomicMigrationJobs(jobs, 'IMPORT').some(({ status: how }) => how.state === 'running'))
      return SLOTS_MOVING;
    const { owned, importing } = ownedAndImportingSlotsIn(nodes);
    const expectedSlots = new Set([...owned, ...importing]);
    stranded = stranded?.filter(({ slot }) => !expectedSlots.has(slot));
    if (stranded?.length === 0) return NO_STRANDED_KEYS;
    if (stranded && round === 2) return { kind: 'found', keys: sumKeys(stranded), slots: stranded };
    slots = stranded?.map(({ slot }) => slot) ?? slots.filter((slot) => !expectedSlots.has(slot));
    stranded = await countInBatches(connection, slots);
  }
}

/** These count the migrations that are running, and the slots whose keys are yet to be deleted after one. */
const ACTIVE_MIGRATION_FIELDS = [
  'cluster_slot_migration_active_tasks',
  'cluster_slot_migration_active_trim_running',
];

/**
 * From 8.4 on, Redis reports no keys for such slots (cluster.c, clusterCanAccessKeysInSlot), but includes them in its
 * total. Inside a transaction, no key is written, expires or is evicted between the two counts.
 */
async function countHiddenKeys(connection: NodeConnection): Promise<KeysOutsideOwnSlots> {
  const { importing } = ownedAndImportingSlotsIn(await connection.run(CLUSTER_NODES));
  const commands = [
    CLUSTER_NODES,
    ['CLUSTER', 'INFO'],
    INFO_KEYSPACE,
    SLOT_STATS,
    ...importing.map(countKeysInSlotCommand),
  ];
  const replies = (await connection.runAllOrThrow([['MULTI'], ...commands, ['EXEC']])).at(-1);
  const [nodes, info, keyspace, stats, ...importingSlotCounts] = (Array.isArray(replies) ? replies : []).map(
    throwIfError,
  );
  const fields = parseInfo(String(info));
  if (ACTIVE_MIGRATION_FIELDS.some((field) => Number(fields.get(field)) > 0)) return SLOTS_MOVING;
  if (ownedAndImportingSlotsIn(nodes).importing.join() !== importing.join()) return SLOTS_MOVING;
  const keys = importingSlotCounts.reduce<number>(
    (remaining, count) => remaining - Number(count),
    totalKeysIn(keyspace) - totalKeysInSlotStats(stats),
  );
  return keys > 0 ? { kind: 'found', keys, slots: undefined } : NO_STRANDED_KEYS;
}
