import { atLeast, type ServerVersion, versionOf } from '../../model/images/server-version';
import type { SlotKeys, StrandedKeys } from '../../model/observed/evidence';
import { parseClusterNodes } from '../../model/parse/cluster-nodes';
import { parseInfo, serverFacts } from '../../model/parse/info';
import { slotJobs } from '../../model/parse/slot-jobs';
import { eachSlot, SLOT_COUNT } from '../../model/slot-ranges';
import { readSlotStats } from '../../model/slots/slot-stats';
import type { NodeConnection } from '../connection';
import { type Reply, ServerError } from '../reply';
import { countKeysIn } from './query-evidence';

/** Slots counted per pipeline. Their replies fit into the buffer that a connection has anyway, so no key is evicted. */
const AT_ONCE = 2000;

const NONE: StrandedKeys = { kind: 'none' };

const MOVING: StrandedKeys = { kind: 'moving' };

const NODES = ['CLUSTER', 'NODES'];

const KEYSPACE = ['INFO', 'keyspace'];

const PERSISTENCE = ['INFO', 'persistence'];

const SLOT_STATS = ['CLUSTER', 'SLOT-STATS', 'SLOTSRANGE', '0', String(SLOT_COUNT - 1)];

/**
 * The keys that a cluster master has in slots which it neither owns nor imports. Only counters are read, so the cost does
 * not depend on the number of keys.
 * @throws NoRoute, NoReply
 */
export async function askStrandedKeys(connection: NodeConnection): Promise<StrandedKeys> {
  try {
    const server = serverFacts(parseInfo(String(await connection.run(['INFO']))));
    if (server.keys === 0) return NONE;
    const version = versionOf(server);
    // Asked alone first: thousands of refusals would bury other entries in the server's statistics.
    await connection.run(countCommand(0));
    const isValkey = version?.product === 'valkey';
    const hasStats = version !== undefined && atLeast(version, 8, isValkey ? 0 : 2);
    if (await (hasStats ? statsAddUp(connection) : countsAddUp(connection))) return NONE;
    return version && !isValkey && atLeast(version, 8, 4)
      ? await countHiddenKeys(connection)
      : await countForeignSlots(connection, version);
  } catch (error) {
    if (error instanceof ServerError) return { kind: 'unknown' };
    throw error;
  }
}

function accepted(reply: Reply | Error): Reply {
  if (reply instanceof Error) throw new ServerError(reply.message);
  return reply;
}

const countCommand = (slot: number): string[] => ['CLUSTER', 'COUNTKEYSINSLOT', String(slot)];

const totalIn = (keyspace: unknown): number => serverFacts(parseInfo(String(keyspace))).keys;

const sumOf = (counts: readonly SlotKeys[]): number => counts.reduce((sum, { keys }) => sum + keys, 0);

function keysInStats(stats: unknown): number {
  let keys = 0;
  readSlotStats(stats, (metric, _, count) => {
    if (metric === 'keys') keys += count;
  });
  return keys;
}

/** The slots in which a node may have keys, from its reply to CLUSTER NODES. */
function slotsIn(nodes: unknown): { readonly own: number[]; readonly importing: number[] } {
  const { myId, peers, open } = parseClusterNodes(String(nodes));
  const own = new Set(eachSlot(peers.find(({ id }) => id === myId)?.slots ?? []));
  return {
    own: [...own],
    importing: open.flatMap(({ slot, kind }) => (kind === 'importing' && !own.has(slot) ? slot : [])),
  };
}

async function countInTurns(connection: NodeConnection, slots: readonly number[]): Promise<SlotKeys[]> {
  const counts: SlotKeys[] = [];
  for (let i = 0; i < slots.length; i += AT_ONCE)
    counts.push(...(await countKeysIn(connection, slots.slice(i, i + AT_ONCE))));
  return counts;
}

/** Whether all keys are in the node's own slots. A server runs so short a pipeline without interruption. */
async function statsAddUp(connection: NodeConnection): Promise<boolean> {
  const [keyspace, stats] = await connection.batch([KEYSPACE, SLOT_STATS]);
  return Array.isArray(stats) && keysInStats(stats) === totalIn(keyspace);
}

/** The same without CLUSTER SLOT-STATS. That takes several pipelines, so it is true only if no key changes meanwhile. */
async function countsAddUp(connection: NodeConnection): Promise<boolean> {
  const look = async () => {
    const [nodes, keyspace, persistence] = await connection.runAll([NODES, KEYSPACE, PERSISTENCE]);
    const changes = parseInfo(String(persistence)).get('rdb_changes_since_last_save');
    return { nodes, keys: totalIn(keyspace), changes };
  };
  const before = await look();
  const counted = sumOf(await countInTurns(connection, slotsIn(before.nodes).own));
  const after = await look();
  return counted === before.keys && counted === after.keys && before.changes === after.changes;
}

async function countForeignSlots(
  connection: NodeConnection,
  version: ServerVersion | undefined,
): Promise<StrandedKeys> {
  const hasJobs = version?.product === 'valkey' && atLeast(version, 9, 0);
  let slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);
  let found: SlotKeys[] | undefined;
  // Keys of a slot that is moving are there only between two looks, or are explained by one of them.
  for (let counts = 0; ; counts++) {
    const [nodes, jobs] = await connection.runAll([
      NODES,
      ...(hasJobs ? [['CLUSTER', 'GETSLOTMIGRATIONS']] : []),
    ]);
    if (slotJobs(jobs, 'IMPORT').some(({ how }) => how.state === 'running')) return MOVING;
    const { own, importing } = slotsIn(nodes);
    const explained = new Set([...own, ...importing]);
    found = found?.filter(({ slot }) => !explained.has(slot));
    if (found?.length === 0) return NONE;
    if (found && counts === 2) return { kind: 'found', keys: sumOf(found), slots: found };
    slots = found?.map(({ slot }) => slot) ?? slots.filter((slot) => !explained.has(slot));
    found = await countInTurns(connection, slots);
  }
}

/** These count the migrations that are running, and the slots whose keys are yet to be deleted after one. */
const BUSY_FIELDS = ['cluster_slot_migration_active_tasks', 'cluster_slot_migration_active_trim_running'];

/**
 * From 8.4 on, Redis reports no keys for such slots (cluster.c, clusterCanAccessKeysInSlot), but includes them in its
 * total. Inside a transaction, no key is written, expires or is evicted between the two counts.
 */
async function countHiddenKeys(connection: NodeConnection): Promise<StrandedKeys> {
  const { importing } = slotsIn(await connection.run(NODES));
  const commands = [NODES, ['CLUSTER', 'INFO'], KEYSPACE, SLOT_STATS, ...importing.map(countCommand)];
  const replies = (await connection.runAll([['MULTI'], ...commands, ['EXEC']])).at(-1);
  const [nodes, info, keyspace, stats, ...imported] = (Array.isArray(replies) ? replies : []).map(accepted);
  const fields = parseInfo(String(info));
  if (BUSY_FIELDS.some((field) => Number(fields.get(field)) > 0)) return MOVING;
  if (slotsIn(nodes).importing.join() !== importing.join()) return MOVING;
  const keys = imported.reduce<number>(
    (left, count) => left - Number(count),
    totalIn(keyspace) - keysInStats(stats),
  );
  return keys > 0 ? { kind: 'found', keys, slots: undefined } : NONE;
}
