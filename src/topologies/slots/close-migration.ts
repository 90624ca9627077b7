import { setTimeout as sleep } from 'node:timers/promises';
import type { Migrations } from '../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { LockLost, NEVER, type OperationContext } from '../../core/model/operation-context';
import { rangesOf } from '../../core/model/slot-ranges';
import type { MigrationResult } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { NodeControl, TopologyReader } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { NotYet, waitUntil } from '../nodes/wait';
import { assertAcceptWrites } from './accepts-writes';
import { carryAgain, planForMoves } from './carry-beside-keys';
import { prepareMoves } from './check-moves';
import { closeEmptySlots } from './close-slots';
import { type CountedMove, countKeys, countMoves, keysIn } from './count-keys';
import { assertOneDatabase, LISTED, moveKeyByKey, type TransferKind } from './key-by-key';
import { KeysMissing } from './key-ledger';
import { awaitGossip } from './late-gossip';
import { listKeys } from './list-keys';
import { ignoreCancelled, type MigrationContext, migrate } from './migrate';
import { MigrateConnections } from './migrate-connections';
import { CircuitBreaker, KeyConflict, migrateKeys } from './migrate-keys';
import {
  type MigrationNode,
  monitoredOwners,
  ownsAny,
  type SlotState,
  setSlotCommand,
  setSlots,
} from './migration-node';
import { DEFAULT_BUDGET_MS } from './move-slots';
import { CallSize, type CountedSlot, GENTLE } from './plans/migration-method';
import { movesOfSlots } from './plans/moves';
import { type Closing, planClosing, replacedImporters, unfinishedSlots } from './plans/open-migration';
import { allKeysIn } from './target-limits';

/**
 * Commands sent by a process that has just died may be executed after the first check (Valkey delays a SETSLOT until
 * its replicas have it). So no slot may be open in two consecutive checks.
 */
const QUIET_LOOKS = 2;

const BETWEEN_MS = 500;

const MAX_POLLS = 8;

/** Closes slots that are open on both sides. @returns the longest time that a source was blocked, in ms */
type CloseWays = (migration: MigrationContext, ways: readonly CountedMove[]) => Promise<number>;

/**
 * Closes every open slot of a topology, based only on what its nodes report. Slots whose owner is certain come first.
 * @param budgetMs the longest that one call may block a source, in ms
 * @throws Failure with the slots that cannot be closed and the reason, after closing the others
 */
async function closeOpenSlots(
  what: Text,
  closeWays: CloseWays,
  monitor: NodeControl,
  migrations: Migrations,
  topologyId: string,
  operation: OperationContext,
  budgetMs = DEFAULT_BUDGET_MS,
): Promise<MigrationResult> {
  const topology = await withCurrentRoles(monitor, topologyId, operation);
  const closings = closingsOf(topology);
  const slots = closings.length;
  operation.step(text('{0}: {1} open slots in {2}', what, slots, topology.name));
  const count = (found: readonly Closing[]) =>
    countMoves(movesOfSlots(ofKind(found, 'forward')), monitoredOwners(monitor, topology));
  const ways = await count(closings);
  const size = { method: 'keyByKey', slots, keys: keysIn(ways) } as const;
  return migrate(monitor, migrations, topology, size, budgetMs, operation, async (migration) => {
    let longestMs = 0;
    const closed = new Set<number>();
    const close = async (found: readonly Closing[], counted: readonly CountedMove[]) => {
      await migration.control.proveLock();
      await clearOpenSlots(ofKind(found, 'settle'), closed, migration);
      longestMs = Math.max(longestMs, await closeWays(migration, counted));
      for (const { slot } of ofKind(found, 'forward')) closed.add(slot);
      assertNoneStuck(found, topology);
    };
    await close(closings, ways);
    let silent: string[] = [];
    let isOpen = false;
    for (let look = 0, quiet = 0; look < MAX_POLLS && !migration.control.signal.aborted; look++) {
      const now = await withCurrentRoles(monitor, topologyId, migration.operation).catch(ignoreCancelled);
      if (!now) break;
      migration.nodes.update(now);
      const found = closingsOf(now);
      silent = silentIn(now);
      isOpen = found.length > 0;
      if (isOpen) {
        quiet = 0;
        await close(found, await count(found));
      } else if (silent.length === 0 && ++quiet === QUIET_LOOKS) break;
      await sleep(BETWEEN_MS);
    }
    // A Valkey replica that was disconnected when its master closed a slot keeps it open, even after a partial resync
    // (seen on 9.1). Closing the slot again reaches it once it is connected.
    if (isOpen) {
      for (const name of withOpenSlots(await monitor.query(topologyId, { retry: true })))
        migration.counter.remark(text('{0} still reports open slots: try again once it is in sync', name));
    }
    for (const name of silent)
      migration.counter.remark(text('{0} is not responding: it may have open slots', name));
    return longestMs;
  });
}

/** A restarted master usually hears of its replacement within a second. ms */
const HEARD_MS = 15_000;

/** Queries the topology until no importing master is about to step down. @throws Failure, Cancelled */
function withCurrentRoles(
  monitor: TopologyReader,
  topologyId: string,
  { signal, step }: OperationContext,
): Promise<TopologySnapshot> {
  let isWaiting = false;
  const look = async () => {
    const topology = await monitor.query(topologyId, { retry: true });
    const [replaced] = replacedImporters(topology);
    if (!replaced) return topology;
    if (!isWaiting) step(text('Waiting for {0} to become a replica', replaced.name));
    isWaiting = true;
    return new NotYet(`${replaced.name} claims slots that another master has taken over`);
  };
  return waitUntil(text('waiting for a replaced master to step down'), look, {
    signal,
    timeoutMs: HEARD_MS,
    everyMs: 100,
    next: text('Check that the replaced master can reach the other masters, then try again.'),
  });
}

/** Nodes that should respond but do not: they may have open slots. */
const silentIn = ({ nodes }: TopologySnapshot) =>
  nodes.filter((n) => n.answer.kind === 'unreachable' || n.answer.kind === 'pending').map((n) => n.name);

const withOpenSlots = ({ nodes }: TopologySnapshot) =>
  nodes.filter(({ answer }) => answer.kind === 'data' && answer.cluster?.open.length).map((n) => n.name);

/** Determines how to close each open slot of a topology. */
const closingsOf = (topology: TopologySnapshot): Closing[] =>
  unfinishedSlots(topology).map((slot) => planClosing(topology, slot));

type OfKind<Kind> = Extract<Closing, { kind: Kind }>;

const ofKind = <Kind extends Closing['kind']>(all: readonly Closing[], kind: Kind): OfKind<Kind>[] =>
  all.filter((closing): closing is OfKind<Kind> => closing.kind === kind);

/** @throws Failure when a slot cannot be closed at the moment */
function assertNoneStuck(closings: readonly Closing[], topology: TopologySnapshot): void {
  const stuck = ofKind(closings, 'stuck');
  const [first] = stuck;
  if (!first) return;
  throw new Failure(
    text('{0} open slots of {1} cannot be closed: {2}', stuck.length, topology.name, first.why),
    {
      next: first.next,
      remedies: ['retry', 'openDashboard'],
    },
  );
}

/**
 * Finishes an interrupted migration, whoever ran it: open slots continue to their targets. Slots that had not been
 * started stay where they are, because nothing records that they were to be moved.
 */
export const finishMigration = closeOpenSlots.bind(undefined, text('Finishing the migration'), moveOn);

async function moveOn(migration: MigrationContext, ways: readonly CountedMove[]): Promise<number> {
  await prepareMoves(migration, ways, await planForMoves(migration.nodes, ways, 'keyByKey'));
  await assertAcceptWrites(migration.nodes, ways, 'keyByKey');
  return moveKeyByKey(migration, ways, 'resumed');
}

/**
 * Returns open slots to their owners, whoever opened them. Slots that have moved completely stay where they are.
 */
export const undoMigration = closeOpenSlots.bind(undefined, text('Undoing the migration'), undo);

/**
 * A slot that has lost no keys yet is closed where it is. One with keys on both sides is finished and then moved back:
 * a server that is migrating a slot accepts no keys for it, and one that has stopped migrating it would tell clients
 * that the keys on the other side do not exist. If the target rejects a key, the slot's direction is reversed instead.
 * A key with different values on both sides leaves the slot open, with its owner.
 */
async function undo(migration: MigrationContext, ways: readonly CountedMove[]): Promise<number> {
  const parted: CountedMove[] = [];
  for (const way of ways) {
    const slots = await returnSlots(migration, way);
    if (slots.length > 0) parted.push({ ...way, slots });
  }
  if (parted.length === 0) return 0;
  for (const { to } of parted) await assertOneDatabase(migration.nodes.of(to));
  const returning = parted.map(({ from, to, slots }) => ({
    from: to,
    to: from,
    slots: rangesOf(slots.map(({ slot }) => slot)),
  }));
  const moved = await countMoves(returning, async (id) => migration.nodes.of(id));
  // The owners still have their own functions and indexes.
  await prepareMoves(migration, moved, { deliveries: [], losses: [] });
  await assertAcceptWrites(migration.nodes, moved, 'keyByKey');
  // We finish the migration only to move the slots back. That never justifies a loss.
  const safely = { ...migration, operation: { ...migration.operation, acceptLoss: false } };
  const finish = async (): Promise<number> => {
    await prepareMoves(safely, parted, await planForMoves(migration.nodes, parted, 'keyByKey'));
    return moveKeyByKey(safely, parted, 'resumed');
  };
  let kind: TransferKind = 'new';
  const before = migration.counter.slotsDone;
  const forth = await finish().catch(async (error: unknown) => {
    // With the slot reversed, clients would see the target's value of a key that differs.
    if ([LockLost, KeyConflict, KeysMissing, Cancelled].some((kind) => error instanceof kind)) throw error;
    migration.counter.remark(
      text(
        'Keys that had already moved were moved back directly, because the migration could not be finished first: {0}',
        errorMessage(error),
      ),
    );
    for (const way of parted) await turnAround(migration, way);
    kind = 'returned';
    return 0;
  });
  // Slots only count as done once they are back.
  migration.counter.slotsDone = before;
  const back = parted.map(({ from, to, slots }) => ({ from: to, to: from, slots }));
  return Math.max(forth, await moveKeyByKey(migration, back, kind));
}

/**
 * Reverses half-moved slots: the target becomes their owner and migrates them to the old one. Keys that have left can
 * then return, a key that the target rejects stays where it is, and clients find all of them.
 *
 * The old owner is changed first: a node that owns a slot and hears that another one does deletes its keys in it
 * (cluster_legacy.c, clusterUpdateSlotsConfigWith). Until the target follows, each of them redirects clients to the
 * other. MULTI cannot make this atomic: Valkey 8.1 and 9.1 crash on SETSLOT inside it when they have replicas, and
 * servers that are out of memory reject it. Redis executes each batch without interruption anyway. Valkey waits for its
 * replicas between the commands, so for a moment clients of the old owner may be rejected, and clients of the target
 * may not find a key that the old owner has. On Valkey, the old owner must not import a slot before the target has
 * announced it (see {@link awaitGossip}); until then, clients are redirected in a circle for its keys.
 * @throws Failure naming the node that rejects a command or does not respond; slots that were reversed stay open
 */
async function turnAround({ nodes, doubts, control }: MigrationContext, way: CountedMove): Promise<void> {
  const owner = nodes.of(way.from);
  const target = nodes.of(way.to);
  await awaitGossip(owner, target, control.signal);
  for (const { slot } of way.slots) {
    await countKeys(target, [slot]);
    await doubts.settle(slot, owner, target);
    await control.proveLock();
    const set = (state: Exclude<SlotState['state'], 'stable'>, { clusterId }: MigrationNode): string[] =>
      setSlotCommand(slot, { state, peer: clusterId });
    // A node raises its epoch only for a slot that it imports. With the lower epoch, it could lose the slot and its keys.
    if (!(await ownsAny(target, [slot])))
      await setSlots(target, [slot], { state: 'importing', peer: owner.clusterId });
    await sendAll(owner, [
      ['CLUSTER', 'DELSLOTS', String(slot)],
      set('node', target),
      ...(owner.replicatesSlots ? [] : [set('importing', target)]),
    ]);
    await sendAll(target, [set('node', target), set('migrating', owner)]);
  }
  if (!owner.replicatesSlots) return;
  await awaitGossip(target, owner, NEVER);
  await control.proveLock();
  const slots = way.slots.map(({ slot }) => slot);
  await setSlots(owner, slots, { state: 'importing', peer: target.clusterId });
}

async function sendAll({ name, control }: MigrationNode, commands: readonly string[][]): Promise<void> {
  const refusal = (await control.batch(commands, timeLimits.slowReply)).find(
    (reply) => reply instanceof ServerError,
  );
  if (refusal)
    throw new Failure(text('{0} rejected the new state of its slots', name), { why: refusal.message });
}

/**
 * Closes the open slots in which the target has no keys, in favor of their owner. The owner is changed first: from then
 * on it redirects no client to the target.
 * @returns the slots in which the target has keys; they stay open
 * @throws Failure
 */
async function returnSlots(migration: MigrationContext, way: CountedMove): Promise<CountedSlot[]> {
  const { nodes, counter } = migration;
  const owner = nodes.of(way.from);
  const target = nodes.of(way.to);
  const slots = way.slots.map(({ slot }) => slot);
  // A promoted Redis replica does not know that it was importing, and since 8.4 does not count such keys until it does.
  if (!target.replicatesSlots && !(await ownsAny(target, slots)))
    await setSlots(target, slots, { state: 'importing', peer: owner.clusterId });
  const counts = await countKeys(target, slots);
  const empty = slots.filter((_, i) => counts[i] === 0);
  await setSlots(owner, empty, { state: 'stable' });
  // A slot is closed on the target last: if we stop before, it shows that the target may have keys.
  const late = await countKeys(target, empty);
  let withKeys = empty.filter((_, i) => late[i] !== 0);
  for (let open = empty; open.length > 0; open = withKeys) {
    for (const slot of withKeys) await fetchBack(migration, way, slot);
    withKeys = await closeEmptySlots(target, open);
  }
  counter.slotsDone += empty.length;
  return way.slots.filter((_, i) => counts[i] !== 0);
}

/**
 * Returns keys that a client created on the target because the owner had redirected it just before the slot was closed.
 * The target may send keys while it is importing, and the owner accepts them because it serves the slot again.
 */
async function fetchBack(
  { nodes, login, doubts }: MigrationContext,
  way: CountedMove,
  slot: number,
): Promise<void> {
  const owner = nodes.of(way.from);
  const target = nodes.of(way.to);
  const size = new CallSize(DEFAULT_BUDGET_MS, GENTLE.share);
  const connections = new MigrateConnections(target, size, GENTLE);
  const breaker = new CircuitBreaker();
  const back = { source: target, target: owner, slot, connections, breaker, doubts, login };
  await awaitGossip(owner, target, NEVER);
  await setSlots(target, [slot], { state: 'importing', peer: owner.clusterId });
  const keys = (await listKeys(target, [slot], LISTED, size.bigBytes)).flatMap(allKeysIn);
  // Any others are in a numbered database.
  if (keys.length === 0) await assertOneDatabase(target);
  for (const key of keys) await migrateKeys(back, [key]);
}

/**
 * Clears the open state of slots whose owner is certain.
 * @param closed the slots counted so far, which this adds to: one that has to be closed again does not count twice
 * @throws Failure naming the node that refuses
 */
async function clearOpenSlots(
  slots: readonly OfKind<'settle'>[],
  closed: Set<number>,
  migration: MigrationContext,
): Promise<void> {
  const { nodes, counter } = migration;
  // Whoever moved these slots may have left the functions behind. A source drops them when it hears of losing its last slot.
  const ways = slots.flatMap(({ owner, ends }) =>
    ends.flatMap(({ node, kind }) =>
      kind === 'migrating' && node !== owner ? { from: node, to: owner } : [],
    ),
  );
  await carryAgain(migration, ways, 'keyByKey');
  for (const { slot, owner, ends } of slots) {
    for (const { node, kind } of ends) {
      // A node that migrated the slot may not know the new owner yet. NODE tells it, and closes the slot as well.
      const unaware = kind === 'migrating' && node !== owner;
      const state: SlotState = unaware
        ? { state: 'node', peer: nodes.of(owner).clusterId }
        : { state: 'stable' };
      await setSlots(nodes.of(node), [slot], state);
    }
    if (!closed.has(slot)) counter.slotsDone++;
    closed.add(slot);
  }
}
