import { setTimeout as sleep } from 'node:timers/promises';
import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import { LockLostFailure, NEVER_ABORTED } from '../../core/model/operation-context';
import { toSlotRanges } from '../../core/model/slot-ranges';
import type { MigrationResult } from '../../core/model/slots/migration-progress';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { TopologyReader } from '../../core/monitor/monitor-interfaces';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { OperationScope } from '../nodes/operation-scope';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { assertMigrationNodesWritable } from './accepts-writes';
import { prepareSlotMoves } from './check-moves';
import { closeEmptySlots } from './close-slots';
import { copyNewlyLoadedLibraries, planNonKeyDataCopy } from './copy-non-key-data';
import {
  countKeysOfMoves,
  countNodeKeysInSlots,
  type SlotMoveWithKeyCounts,
  totalKeysOf,
} from './count-keys';
import { assertKeysOnlyInDb0, KEYS_PER_LISTING, moveKeyByKey, type SlotTransferKind } from './key-by-key';
import { waitForBusMessagesFrom } from './late-gossip';
import { listSlotKeys } from './list-keys';
import { ignoreCancelled, type MigrationContext, runMigration } from './migrate';
import { MigrateCommandPool } from './migrate-connections';
import { CircuitBreaker, KeyConflictFailure, migrateKeys } from './migrate-keys';
import {
  type MigrationNode,
  ownerLookupViaMonitor,
  ownsAnySlot,
  type SlotState,
  setSlotCommand,
  setSlotStates,
} from './migration-node';
import { DEFAULT_MAX_MIGRATE_CALL_MS } from './move-slots';
import { KeysMissingFailure } from './moved-key-verifier';
import { GENTLE_MIGRATION_PACE, MigrateKeyCountTuner, type SlotWithKeyCount } from './plans/migration-method';
import { movesOfSlots } from './plans/moves';
import {
  findUnfinishedSlots,
  planSlotClosing,
  replacedImportingMasters,
  type SlotClosingPlan,
} from './plans/open-migration';
import { allKeysIn } from './target-limits';
import { withUnresponsiveNode } from './unresponsive-node';

/**
 * Commands sent by a process that has just died may be executed after the first check (Valkey delays a SETSLOT until
 * its replicas have it). So no slot may be open in two consecutive checks.
 */
const REQUIRED_CLEAN_POLLS = 2;

const POLL_INTERVAL_MS = 500;

const MAX_POLLS = 8;

/** Closes slots that are open on both sides. @returns the longest time that a source was blocked, in ms */
type OpenSlotCloser = (
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
) => Promise<number>;

/**
 * Closes every open slot of a topology, based only on what its nodes report. Slots whose owner is certain come first.
 * @param budgetMs the longest that one call may block a source, in ms
 * @throws Failure with the slots that cannot be closed and the reason, after closing the others
 */
async function closeOpenSlots(
  what: Text,
  closeMoves: OpenSlotCloser,
  { monitor, operation }: OperationScope,
  migrations: MigrationRegistry,
  topologyId: string,
  budgetMs = DEFAULT_MAX_MIGRATE_CALL_MS,
): Promise<MigrationResult> {
  const topology = await waitForCurrentRoles({ monitor, operation }, topologyId);
  const closingPlans = planSlotClosings(topology);
  const slotCount = closingPlans.length;
  operation.reportStep(text('{0}: {1} open slots in {2}', what, slotCount, topology.name));
  const countForwardMoves = (currentPlans: readonly SlotClosingPlan[]) =>
    countKeysOfMoves(
      movesOfSlots(closingsOfKind(currentPlans, 'forward')),
      ownerLookupViaMonitor(monitor, topology),
    );
  const moves = await countForwardMoves(closingPlans);
  const migrationSize = { method: 'keyByKey', slotCount, keyCount: totalKeysOf(moves) } as const;
  return runMigration(
    { monitor, topology, operation },
    migrations,
    migrationSize,
    budgetMs,
    async (migration) => {
      let longestBlockedMs = 0;
      const closedSlots = new Set<number>();
      const closeSlots = async (
        currentPlans: readonly SlotClosingPlan[],
        countedMoves: readonly SlotMoveWithKeyCounts[],
      ) => {
        await migration.control.assertLockHeld();
        await clearOpenSlots(closingsOfKind(currentPlans, 'settle'), closedSlots, migration);
        longestBlockedMs = Math.max(longestBlockedMs, await closeMoves(migration, countedMoves));
        for (const { slot } of closingsOfKind(currentPlans, 'forward')) closedSlots.add(slot);
        assertNoneStuck(currentPlans, topology);
      };
      await closeSlots(closingPlans, moves);
      let unresponsiveNames: string[] = [];
      let hasOpenSlots = false;
      for (
        let pollCount = 0, cleanPolls = 0;
        pollCount < MAX_POLLS && !migration.control.signal.aborted;
        pollCount++
      ) {
        const currentTopology = await waitForCurrentRoles(
          { monitor, operation: migration.operation },
          topologyId,
        ).catch(ignoreCancelled);
        if (!currentTopology) break;
        migration.nodePool.update(currentTopology);
        const currentPlans = planSlotClosings(currentTopology);
        unresponsiveNames = unresponsiveNodeNames(currentTopology);
        hasOpenSlots = currentPlans.length > 0;
        if (hasOpenSlots) {
          cleanPolls = 0;
          await closeSlots(currentPlans, await countForwardMoves(currentPlans));
        } else if (unresponsiveNames.length === 0 && ++cleanPolls === REQUIRED_CLEAN_POLLS) break;
        await sleep(POLL_INTERVAL_MS);
      }
      // A Valkey replica that was disconnected when its master closed a slot keeps it open, even after a partial resync
      // (seen on 9.1). Closing the slot again reaches it once it is connected.
      if (hasOpenSlots) {
        for (const name of namesWithOpenSlots(await monitor.queryNodesOrThrow(topologyId, { retry: true })))
          migration.progressTracker.addRemark(
            text('{0} still reports open slots: try again once it is in sync', name),
          );
      }
      for (const name of unresponsiveNames)
        migration.progressTracker.addRemark(text('{0} is not responding: it may have open slots', name));
      return longestBlockedMs;
    },
  );
}

/** A restarted master usually hears of its replacement within a second. */
const STEP_DOWN_TIMEOUT_MS = 15_000;

/** Queries the topology until no importing master is about to step down. @throws Failure, Cancelled */
function waitForCurrentRoles(
  { monitor, operation: { signal, reportStep: step } }: OperationScope<TopologyReader>,
  topologyId: string,
): Promise<TopologySnapshot> {
  let isWaiting = false;
  const check = async () => {
    const topology = await monitor.queryNodesOrThrow(topologyId, { retry: true });
    const [replacedMaster] = replacedImportingMasters(topology);
    if (!replacedMaster) return topology;
    if (!isWaiting) step(text('Waiting for {0} to become a replica', replacedMaster.name));
    isWaiting = true;
    return new ConditionNotMet(`${replacedMaster.name} claims slots that another master has taken over`);
  };
  return waitUntil(text('waiting for a replaced master to step down'), check, {
    signal,
    timeoutMs: STEP_DOWN_TIMEOUT_MS,
    pollIntervalMs: 100,
    timeoutAdvice: text('Check that the replaced master can reach the other masters, then try again.'),
  });
}

/** Nodes that should respond but do not: they may have open slots. */
const unresponsiveNodeNames = ({ nodes }: TopologySnapshot) =>
  nodes
    .filter((n) => n.pollResult.kind === 'unreachable' || n.pollResult.kind === 'pending')
    .map((n) => n.name);

const namesWithOpenSlots = ({ nodes }: TopologySnapshot) =>
  nodes
    .filter(({ pollResult }) => pollResult.kind === 'data' && pollResult.cluster?.open.length)
    .map((n) => n.name);

/** Determines how to close each open slot of a topology. */
const planSlotClosings = (topology: TopologySnapshot): SlotClosingPlan[] =>
  findUnfinishedSlots(topology).map((slot) => planSlotClosing(topology, slot));

type SlotClosingPlanOfKind<Kind> = Extract<SlotClosingPlan, { kind: Kind }>;

const closingsOfKind = <Kind extends SlotClosingPlan['kind']>(
  closings: readonly SlotClosingPlan[],
  kind: Kind,
): SlotClosingPlanOfKind<Kind>[] =>
  closings.filter((closing): closing is SlotClosingPlanOfKind<Kind> => closing.kind === kind);

/** @throws Failure when a slot cannot be closed at the moment */
function assertNoneStuck(closings: readonly SlotClosingPlan[], topology: TopologySnapshot): void {
  const stuckClosings = closingsOfKind(closings, 'stuck');
  const [first] = stuckClosings;
  if (!first) return;
  throw new Failure(
    text('{0} open slots of {1} cannot be closed: {2}', stuckClosings.length, topology.name, first.why),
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
export const finishOpenSlotMoves = closeOpenSlots.bind(
  undefined,
  text('Finishing the migration'),
  finishMoves,
);

async function finishMoves(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
): Promise<number> {
  await prepareSlotMoves(migration, moves, await planNonKeyDataCopy(migration.nodePool, moves, 'keyByKey'));
  await assertMigrationNodesWritable(migration.nodePool, moves, 'keyByKey');
  return moveKeyByKey(migration, moves, 'resumed');
}

/**
 * Returns open slots to their owners, whoever opened them. Slots that have moved completely stay where they are.
 */
export const undoOpenSlotMoves = closeOpenSlots.bind(undefined, text('Undoing the migration'), undoMoves);

/**
 * A slot that has lost no keys yet is closed where it is. One with keys on both sides is finished and then moved back:
 * a server that is migrating a slot accepts no keys for it, and one that has stopped migrating it would tell clients
 * that the keys on the other side do not exist. If the target rejects a key, the slot's direction is reversed instead.
 * A key with different values on both sides leaves the slot open, with its owner.
 */
async function undoMoves(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
): Promise<number> {
  const partlyMovedSlots: SlotMoveWithKeyCounts[] = [];
  for (const move of moves) {
    const slots = await closeUnmovedSlots(migration, move);
    if (slots.length > 0) partlyMovedSlots.push({ ...move, slots });
  }
  if (partlyMovedSlots.length === 0) return 0;
  for (const { to } of partlyMovedSlots) await assertKeysOnlyInDb0(migration.nodePool.nodeById(to));
  const returnMoves = partlyMovedSlots.map(({ from, to, slots }) => ({
    from: to,
    to: from,
    slots: toSlotRanges(slots.map(({ slot }) => slot)),
  }));
  const countedReturns = await countKeysOfMoves(returnMoves, async (id) => migration.nodePool.nodeById(id));
  // The owners still have their own functions and indexes.
  await prepareSlotMoves(migration, countedReturns, { transfers: [], losses: [] });
  await assertMigrationNodesWritable(migration.nodePool, countedReturns, 'keyByKey');
  // We finish the migration only to move the slots back. That never justifies a loss.
  const losslessMigration = { ...migration, operation: { ...migration.operation, acceptLoss: false } };
  const finish = async (): Promise<number> => {
    await prepareSlotMoves(
      losslessMigration,
      partlyMovedSlots,
      await planNonKeyDataCopy(migration.nodePool, partlyMovedSlots, 'keyByKey'),
    );
    return moveKeyByKey(losslessMigration, partlyMovedSlots, 'resumed');
  };
  let transferKind: SlotTransferKind = 'new';
  const slotsDoneBefore = migration.progressTracker.slotsDone;
  const forwardBlockedMs = await finish().catch(async (error: unknown) => {
    // With the slot reversed, clients would see the target's value of a key that differs.
    if (
      [LockLostFailure, KeyConflictFailure, KeysMissingFailure, Cancelled].some(
        (errorClass) => error instanceof errorClass,
      )
    )
      throw error;
    migration.progressTracker.addRemark(
      text(
        'Keys that had already moved were moved back directly, because the migration could not be finished first: {0}',
        errorMessage(withUnresponsiveNode(error)),
      ),
    );
    for (const move of partlyMovedSlots) await reverseMigration(migration, move);
    transferKind = 'returned';
    return 0;
  });
  // Slots only count as done once they are back.
  migration.progressTracker.slotsDone = slotsDoneBefore;
  const reverseMoves = partlyMovedSlots.map(({ from, to, slots }) => ({ from: to, to: from, slots }));
  return Math.max(forwardBlockedMs, await moveKeyByKey(migration, reverseMoves, transferKind));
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
 * announced it (see {@link waitForBusMessagesFrom}); until then, clients are redirected in a circle for its keys.
 * @throws Failure naming the node that rejects a command or does not respond; slots that were reversed stay open
 */
async function reverseMigration(
  { nodePool: nodes, unconfirmedKeys, control }: MigrationContext,
  move: SlotMoveWithKeyCounts,
): Promise<void> {
  const owner = nodes.nodeById(move.from);
  const target = nodes.nodeById(move.to);
  await waitForBusMessagesFrom(owner, target, control.signal);
  for (const { slot } of move.slots) {
    await countNodeKeysInSlots(target, [slot]);
    await unconfirmedKeys.retractFromTarget(slot, owner, target);
    await control.assertLockHeld();
    const setSlot = (state: Exclude<SlotState['state'], 'stable'>, { clusterId }: MigrationNode): string[] =>
      setSlotCommand(slot, { state, peerId: clusterId });
    // A node raises its epoch only for a slot that it imports. With the lower epoch, it could lose the slot and its keys.
    if (!(await ownsAnySlot(target, [slot])))
      await setSlotStates(target, [slot], { state: 'importing', peerId: owner.clusterId });
    await sendSlotCommands(owner, [
      ['CLUSTER', 'DELSLOTS', String(slot)],
      setSlot('node', target),
      ...(owner.replicatesSetSlot ? [] : [setSlot('importing', target)]),
    ]);
    await sendSlotCommands(target, [setSlot('node', target), setSlot('migrating', owner)]);
  }
  if (!owner.replicatesSetSlot) return;
  await waitForBusMessagesFrom(target, owner, NEVER_ABORTED);
  await control.assertLockHeld();
  const slots = move.slots.map(({ slot }) => slot);
  await setSlotStates(owner, slots, { state: 'importing', peerId: target.clusterId });
}

async function sendSlotCommands(
  { name, controlConnection }: MigrationNode,
  commands: readonly string[][],
): Promise<void> {
  const refusal = (await controlConnection.runAllSettled(commands, timeLimits.slowReply)).find(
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
async function closeUnmovedSlots(
  migration: MigrationContext,
  move: SlotMoveWithKeyCounts,
): Promise<SlotWithKeyCount[]> {
  const { nodePool: nodes, progressTracker: counter } = migration;
  const owner = nodes.nodeById(move.from);
  const target = nodes.nodeById(move.to);
  const slots = move.slots.map(({ slot }) => slot);
  // A promoted Redis replica does not know that it was importing, and since 8.4 does not count such keys until it does.
  if (!target.replicatesSetSlot && !(await ownsAnySlot(target, slots)))
    await setSlotStates(target, slots, { state: 'importing', peerId: owner.clusterId });
  const counts = await countNodeKeysInSlots(target, slots);
  const emptySlots = slots.filter((_, i) => counts[i] === 0);
  await setSlotStates(owner, emptySlots, { state: 'stable' });
  // A slot is closed on the target last: if we stop before, it shows that the target may have keys.
  const laterCounts = await countNodeKeysInSlots(target, emptySlots);
  let slotsWithKeys = emptySlots.filter((_, i) => laterCounts[i] !== 0);
  for (let stillOpen = emptySlots; stillOpen.length > 0; stillOpen = slotsWithKeys) {
    for (const slot of slotsWithKeys) await returnLateKeys(migration, move, slot);
    slotsWithKeys = await closeEmptySlots(target, stillOpen);
  }
  counter.slotsDone += emptySlots.length;
  return move.slots.filter((_, i) => counts[i] !== 0);
}

/**
 * Returns keys that a client created on the target because the owner had redirected it just before the slot was closed.
 * The target may send keys while it is importing, and the owner accepts them because it serves the slot again.
 */
async function returnLateKeys(
  { nodePool: nodes, login, unconfirmedKeys }: MigrationContext,
  move: SlotMoveWithKeyCounts,
  slot: number,
): Promise<void> {
  const owner = nodes.nodeById(move.from);
  const target = nodes.nodeById(move.to);
  const callSizer = new MigrateKeyCountTuner(
    DEFAULT_MAX_MIGRATE_CALL_MS,
    GENTLE_MIGRATION_PACE.shareOfMaxCallTime,
  );
  const connections = new MigrateCommandPool(target, callSizer, GENTLE_MIGRATION_PACE);
  const breaker = new CircuitBreaker();
  const reverseTransfer = {
    source: target,
    target: owner,
    slot,
    connections,
    circuitBreaker: breaker,
    unconfirmedKeys,
    login,
  };
  await waitForBusMessagesFrom(owner, target, NEVER_ABORTED);
  await setSlotStates(target, [slot], { state: 'importing', peerId: owner.clusterId });
  const keys = (await listSlotKeys(target, [slot], KEYS_PER_LISTING, callSizer.bigKeyBytes)).flatMap(
    allKeysIn,
  );
  // Any other keys are in a numbered database.
  if (keys.length === 0) await assertKeysOnlyInDb0(target);
  for (const key of keys) await migrateKeys(reverseTransfer, [key]);
}

/**
 * Clears the open state of slots whose owner is certain.
 * @param closedSlots the slots counted so far, which this adds to: one that has to be closed again does not count twice
 * @throws Failure naming the node that refuses
 */
async function clearOpenSlots(
  slots: readonly SlotClosingPlanOfKind<'settle'>[],
  closedSlots: Set<number>,
  migration: MigrationContext,
): Promise<void> {
  const { nodePool: nodes, progressTracker: counter } = migration;
  // Whoever moved these slots may have left the functions behind. A source drops them when it hears of losing its last slot.
  const moves = slots.flatMap(({ owner, openEnds: ends }) =>
    ends.flatMap(({ node, kind }) =>
      kind === 'migrating' && node !== owner ? { from: node, to: owner } : [],
    ),
  );
  await copyNewlyLoadedLibraries(migration, moves, 'keyByKey');
  for (const { slot, owner, openEnds: ends } of slots) {
    for (const { node, kind } of ends) {
      // A node that migrated the slot may not know the new owner yet. NODE tells it, and closes the slot as well.
      const mayNotKnowOwner = kind === 'migrating' && node !== owner;
      const state: SlotState = mayNotKnowOwner
        ? { state: 'node', peerId: nodes.nodeById(owner).clusterId }
        : { state: 'stable' };
      await setSlotStates(nodes.nodeById(node), [slot], state);
    }
    if (!closedSlots.has(slot)) counter.slotsDone++;
    closedSlots.add(slot);
  }
}
