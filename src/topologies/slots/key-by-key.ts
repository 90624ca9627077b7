import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { Failure, withNothingChanged } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';
import { poll } from '../../core/wait';
import {
  copyKeepingEvictionProtection,
  hasEvictionProtectedKeys,
  lostEvictionProtectionRemark,
  type SendBatch,
} from '../backup/restore/eviction-protection';
import { awaitAllThenThrow, forEachLimit } from '../nodes/wait';
import { SlotTakeover } from './close-slots';
import { copyNewlyLoadedLibraries } from './copy-non-key-data';
import { countNodeKeysInSlots, type SlotMoveWithKeyCounts } from './count-keys';
import { waitForBusMessagesFrom } from './late-gossip';
import { listSlotKeys } from './list-keys';
import type { MigrationContext } from './migrate';
import { MigrateCommandPool } from './migrate-connections';
import {
  CircuitBreaker,
  formatKeyForMessage,
  haveSameKeyValue,
  type KeyTransfer,
  keyConflictFailure,
  migrateKeys,
} from './migrate-keys';
import { type MigrationNode, ownsAnySlot, replicatesSetSlot, setSlotStates } from './migration-node';
import {
  chooseMigrationPace,
  MigrateKeyCountTuner,
  type SlotWithKeyCount,
  slotBatchesOf,
  splitOffTrialSlot,
} from './plans/migration-method';
import {
  allKeysIn,
  assertKeysMovable,
  type MigrationTargetLimits,
  readTargetLimits,
  type SlotKeyListing,
} from './target-limits';

/**
 * `resumed`: the slots are already open, and the target may have some of their keys. `returned`: the same, but the
 * target had the keys before, so its limits are not checked.
 */
export type SlotTransferKind = 'new' | 'resumed' | 'returned';

/**
 * Moves slots key by key, from all sources at once, beginning with one slot for each target. On cancellation or failure nothing new is started, and slots that
 * were started are completed. Like writes, moved keys can be lost if the target dies before its replica has them.
 * @returns the longest time that a source was blocked, in ms
 * @throws Failure, the first one
 */
export async function moveKeyByKey(
  migration: MigrationContext,
  moves: readonly SlotMoveWithKeyCounts[],
  kind: SlotTransferKind,
): Promise<number> {
  const { topology, nodePool: nodes, control, memoryGuard, operation, blockBudgetMs } = migration;
  const resolvedMoves = moves.map(({ from, to, slots }) => ({
    source: nodes.nodeById(from),
    target: nodes.nodeById(to),
    slots,
  }));
  const sources = [...new Set(resolvedMoves.map(({ source }) => source))];
  await Promise.all(sources.map(assertKeysOnlyInDb0));
  const transfers = await Promise.all(
    resolvedMoves.map(async ({ source, target, slots }): Promise<SlotTransfer> => {
      const mayEvict = operation.acceptLoss === true || memoryGuard.isFullCacheTarget(target.id);
      const targetLimits = kind === 'returned' ? undefined : await readTargetLimits(source, target, mayEvict);
      const takeover = new SlotTakeover(source, target);
      return { source, target, slots, kind, targetLimits, takeover, circuitBreaker: new CircuitBreaker() };
    }),
  );
  await awaitAllThenThrow(
    transfers.map(({ source, target }) => waitForBusMessagesFrom(source, target, control.signal)),
  );
  let hasFailed = false;
  const blockedTimesMs = await awaitAllThenThrow(
    sources.map(async (source) => {
      const sourceTransfers = transfers.filter((transfer) => transfer.source === source);
      const involvedIds = new Set(
        sourceTransfers.flatMap((transfer) => [transfer.source.id, transfer.target.id]),
      );
      const pace = chooseMigrationPace(topology.nodes.filter((n) => involvedIds.has(n.id)));
      const callSizer = new MigrateKeyCountTuner(blockBudgetMs, pace.shareOfMaxCallTime);
      const connections = new MigrateCommandPool(source, callSizer, pace);
      const protects = await hasEvictionProtectedKeys(source.controlConnection);
      const hasExpiringKeys = /\bexpires=[1-9]/.test(
        String(await source.controlConnection.run(['INFO', 'keyspace'])),
      );
      const sharedContext = {
        ...migration,
        connections,
        callSizer,
        hasEvictionProtectedKeys: protects,
        hasExpiringKeys,
      };
      const plans = sourceTransfers.map((transfer) => {
        const { trialBatch: trial, remainingSlots: rest } = splitOffTrialSlot(transfer.slots);
        const toBatches = (slots: readonly SlotWithKeyCount[]) =>
          slotBatchesOf(slots).map((batch) => ({ transfer, batch }));
        return { trials: toBatches(trial), batches: toBatches(rest) };
      });
      const trials = plans.flatMap((plan) => plan.trials);
      const batches = interleave(plans.map((plan) => plan.batches));
      const moveBatchUnlessStopped = async (
        { transfer, batch }: (typeof batches)[number],
        endsByGossip = false,
      ) => {
        await control.waitToContinue();
        if (hasFailed || control.signal.aborted) return;
        await moveBatch({ ...transfer, ...sharedContext, endsByGossip }, batch).catch((error: unknown) => {
          hasFailed = true;
          throw error;
        });
      };
      const drainedSource = sourceIfDrained(topology, source, sourceTransfers);
      const lastBatch = drainedSource && (batches.pop() ?? trials.pop());
      await forEachLimit(trials, pace.concurrentBatches, moveBatchUnlessStopped);
      await forEachLimit(batches, pace.concurrentBatches, moveBatchUnlessStopped);
      if (!lastBatch) return connections.longestBlockedMs;
      await control.waitToContinue();
      if (hasFailed || control.signal.aborted) return connections.longestBlockedMs;
      const sourceMoves = moves.filter(({ from }) => from === source.id);
      await copyNewlyLoadedLibraries(migration, sourceMoves, 'keyByKey');
      await moveBatchUnlessStopped(lastBatch, mustEndByGossip(drainedSource));
      return connections.longestBlockedMs;
    }),
  );
  return Math.max(0, ...blockedTimesMs);
}

/** The source, if these transfers take all its slots. */
function sourceIfDrained(
  { nodes }: TopologySnapshot,
  source: MigrationNode,
  transfers: readonly SlotTransfer[],
): NodeSnapshot | undefined {
  const movingSlotCount = transfers.reduce((sum, { slots }) => sum + slots.length, 0);
  return nodes.find((n) => n.id === source.id && countSlots(claimedSlotsOf(n)) <= movingSlotCount);
}

/**
 * Whether a source has to hear from the target, not from us, that its last slots are gone. Valkey replicates SETSLOT,
 * and a replica that loses its shard's last slot that way connects to its new master twice, then hangs for 10 s in the
 * handshake (seen on 8.1.1). The source, which becomes a replica too, drops the connections that wait in SETSLOT.
 */
const mustEndByGossip = (drained: NodeSnapshot): boolean => replicatesSetSlot(drained);

/** A target announces its new slots at once; a source that has not heard of them within this time is told. */
const GOSSIP_TIMEOUT_MS = 2000;

/**
 * CLUSTER GETKEYSINSLOT only lists keys in database 0. Keys in other databases (Valkey 9, cluster-databases) would be
 * deleted with their slot.
 * @throws Failure when a source has keys in other databases; nothing was changed
 */
export async function assertKeysOnlyInDb0({ name, controlConnection }: MigrationNode): Promise<void> {
  const info = String(await controlConnection.run(['INFO', 'keyspace']));
  const [, database] = /^db([1-9]\d*):/m.exec(info) ?? [];
  if (database === undefined) return;
  throw new Failure(
    text('{0} has keys in database {1}, which only atomic slot migration can move', name, database),
    {
      next: withNothingChanged(text('Use atomic slot migration, which Valkey 9 supports.')),
    },
  );
}

/** Takes one item from each list in turn, so that all targets of a source are served. */
function interleave<T>(lists: readonly (readonly T[])[]): T[] {
  const longest = Math.max(0, ...lists.map((l) => l.length));
  return Array.from({ length: longest }, (_, i) => lists.flatMap((l) => l.slice(i, i + 1))).flat();
}

/** Keys listed at a time per slot. */
export const KEYS_PER_LISTING = 1000;

/** If a slot still has keys after this many lists, it will not become empty. */
const MAX_LISTINGS = 10_000;

/** The context for moving one batch of a transfer's slots. */
interface SlotBatchContext extends MigrationContext, SlotTransfer {
  readonly connections: MigrateCommandPool;
  readonly callSizer: MigrateKeyCountTuner;
  /** See {@link mustEndByGossip}. */
  readonly endsByGossip: boolean;
  /** Whether the source has keys that are protected from eviction. */
  readonly hasEvictionProtectedKeys: boolean;
  /** Whether the source has keys with an expiry. */
  readonly hasExpiringKeys: boolean;
}

/** Slots to move from one master to another. */
interface SlotTransfer extends Pick<KeyTransfer, 'source' | 'target' | 'circuitBreaker'> {
  readonly slots: readonly SlotWithKeyCount[];
  readonly kind: SlotTransferKind;
  readonly targetLimits: MigrationTargetLimits | undefined;
  readonly takeover: SlotTakeover;
}

/**
 * Moves a batch of slots completely: opens, empties and closes them, and checks that their keys have arrived.
 *
 * The order follows the specification (redis.io, CLUSTER SETSLOT). Importing comes before migrating, so that the target
 * accepts clients that the source redirects. At the end the target comes first, so that there is always an owner. The
 * target informs the other masters by itself.
 * @throws Failure; the slots may then be open, which the counter records
 */
async function moveBatch(context: SlotBatchContext, batch: readonly SlotWithKeyCount[]): Promise<void> {
  const { source, target, kind, takeover, progressTracker: counter, movedKeyVerifier } = context;
  const slots = batch.map(({ slot }) => slot);
  const countersBefore = await movedKeyVerifier.readRemovalCounters([source, target]);
  const listings = await listMovableKeys(context, batch);
  const onReplicaWait = ({ name }: MigrationNode) =>
    counter.addRemark(text('The migration had to wait for a replica of {0}', name));
  counter.beginSlots(source.id, target.id, slots);
  await setSlotStates(target, slots, { state: 'importing', peerId: source.clusterId }, onReplicaWait);
  if (kind === 'new') await assertNoConflictingStrayKeys(context, slots);
  for (const slot of slots) await context.unconfirmedKeys.retractFromTarget(slot, source, target);
  const expectedKeyCounts = await countExpectedKeys(context, slots, listings);
  await setSlotStates(source, slots, { state: 'migrating', peerId: target.clusterId }, onReplicaWait);
  // A key that both nodes had was counted twice.
  const onReplaced = (slot: number): void => {
    const i = slots.indexOf(slot);
    if (kind !== 'new') expectedKeyCounts[i] = (expectedKeyCounts[i] ?? 0) - 1;
  };
  await drainSlots({ ...context, onKeyReplaced: onReplaced }, batch, listings);
  // MIGRATE changes the source just as DEL does, so there, the two cannot be told apart.
  const countsBeforeTakeover = countersBefore.get(source)?.deleteCalls
    ? await countNodeKeysInSlots(target, slots)
    : undefined;
  await takeover.run(slots, onReplicaWait);
  const sourceHasReleased = async (): Promise<boolean> => !(await ownsAnySlot(source, slots));
  if (context.endsByGossip)
    await poll(sourceHasReleased, Boolean, { timeoutMs: GOSSIP_TIMEOUT_MS, intervalMs: 10 });
  await setSlotStates(source, slots, { state: 'node', peerId: target.clusterId }, onReplicaWait);
  counter.endSlots(source.id, target.id, slots, true);
  await movedKeyVerifier.verifyBatch({
    target,
    slots,
    keyCounts: expectedKeyCounts,
    removalCountersBefore: countersBefore,
    countsBeforeTakeover,
  });
}

/** How many keys each slot has now, on both nodes if it was open already. */
async function countExpectedKeys(
  { source, target, kind }: SlotTransfer,
  slots: readonly number[],
  lists: readonly SlotKeyListing[],
): Promise<number[]> {
  const listedCounts = lists.map(({ keys, bigKeys }) => keys.length + bigKeys.length);
  if (kind === 'new')
    return listedCounts.includes(KEYS_PER_LISTING) ? countNodeKeysInSlots(source, slots) : listedCounts;
  const countsOnTarget = await countNodeKeysInSlots(target, slots);
  return (await countNodeKeysInSlots(source, slots)).map((keys, i) => keys + (countsOnTarget[i] ?? 0));
}

/** Lists the first keys of slots, before anything is changed. @throws Failure when the target would reject some */
async function listMovableKeys(
  context: SlotBatchContext,
  slots: readonly SlotWithKeyCount[],
): Promise<SlotKeyListing[]> {
  const { source, targetLimits: limit, callSizer: size, hasExpiringKeys } = context;
  const slotNumbers = slots.map(({ slot }) => slot);
  const bigBytes = Math.min(size.bigKeyBytes, limit?.maxValueBytes ?? size.bigKeyBytes);
  const lists = await listSlotKeys(source, slotNumbers, KEYS_PER_LISTING, bigBytes, hasExpiringKeys);
  if (limit) await assertKeysMovable(context, limit, slots, lists);
  return lists;
}

/** @param firstListings the first keys of each slot; keys added since are moved in the next round */
async function drainSlots(
  context: SlotBatchContext & Pick<KeyTransfer, 'onKeyReplaced'>,
  slots: readonly SlotWithKeyCount[],
  firstListings: readonly SlotKeyListing[],
): Promise<void> {
  const { source, control } = context;
  let remaining = slots;
  let lists = firstListings;
  for (let round = 0; ; round++) {
    await awaitAllThenThrow(remaining.map(({ slot }, i) => moveListedKeys({ ...context, slot }, lists[i])));
    const counts = await countNodeKeysInSlots(
      source,
      remaining.map(({ slot }) => slot),
    );
    remaining = remaining.flatMap(({ slot }, i) => (counts[i] ? [{ slot, keyCount: counts[i] }] : []));
    const [nextSlot] = remaining;
    if (!nextSlot) return;
    if (round === MAX_LISTINGS)
      throw new Failure(text('{0} still has keys of slot {1}', source.name, nextSlot.slot));
    // Slots with many keys can be paused between two lists; the others are done in a moment.
    if (round > 0) await control.waitToContinue();
    lists = await listMovableKeys(context, remaining);
  }
}

async function moveListedKeys(
  transfer: SlotBatchContext & KeyTransfer,
  listing: SlotKeyListing | undefined,
): Promise<void> {
  if (!listing) return;
  const { source, target, callSizer: size, progressTracker: counter, hasEvictionProtectedKeys } = transfer;
  const senders = { source: createBatchSender(source), target: createAskingBatchSender(target) };
  const onProtectionLost = (why: string): void =>
    counter.addRemark(lostEvictionProtectionRemark(target.name, why));
  const move = async (chunk: readonly Buffer[], areBig = false): Promise<void> => {
    const copy = () => migrateKeys(transfer, chunk, areBig);
    await (hasEvictionProtectedKeys
      ? copyKeepingEvictionProtection(chunk, senders, copy, onProtectionLost)
      : copy());
    counter.keysDone += chunk.length;
  };
  const { keys, bigKeys, averageBytes } = listing;
  const pendingMoves: Promise<void>[] = [];
  for (let start = 0; start < keys.length;) {
    const chunk = keys.slice(start, start + size.nextKeyCount(averageBytes));
    start += chunk.length;
    pendingMoves.push(move(chunk));
  }
  for (const { key, bytes } of bigKeys) {
    counter.addRemark(
      text(
        'Key {0} on {1} is large ({2}), so it is migrated separately',
        formatKeyForMessage(key),
        source.name,
        formatBytes(bytes),
      ),
    );
    pendingMoves.push(move([key], true));
  }
  await awaitAllThenThrow(pendingMoves);
}

export const createBatchSender =
  ({ controlConnection }: MigrationNode): SendBatch =>
  (commands) =>
    controlConnection.runAllSettledAsBytes(commands, timeLimits.slowReply);

/** For keys of slots that a node is still importing. */
export const createAskingBatchSender =
  (node: MigrationNode): SendBatch =>
  async (commands) =>
    (await createBatchSender(node)(commands.flatMap((command) => [['ASKING'], command]))).filter(
      (_, i) => i % 2 === 1,
    );

/**
 * Handles keys that the target has in slots it does not serve, left behind by an earlier failure. Those equal to the
 * source's are replaced later. If a value differs, it must not be overwritten, so the slots stay closed with their
 * owner.
 * @throws Failure naming the key and both nodes
 */
async function assertNoConflictingStrayKeys(
  context: SlotBatchContext,
  slots: readonly number[],
): Promise<void> {
  const { source, target, progressTracker: counter } = context;
  const counts = await countNodeKeysInSlots(target, slots);
  for (const [i, slot] of slots.entries()) {
    if (counts[i] === 0) continue;
    try {
      await compareStrayKeys(context, slot);
    } catch (error) {
      await setSlotStates(target, slots, { state: 'stable' });
      counter.endSlots(source.id, target.id, slots, false);
      throw error;
    }
  }
}

async function compareStrayKeys(
  { source, target, callSizer: size, progressTracker: counter }: SlotBatchContext,
  slot: number,
): Promise<void> {
  for (const key of (await listSlotKeys(target, [slot], KEYS_PER_LISTING, size.bigKeyBytes)).flatMap(
    allKeysIn,
  )) {
    const [existsOnSource] = await source.controlConnection.runAllSettledAsBytes([['EXISTS', key]]);
    if (existsOnSource === 0) {
      counter.addRemark(
        text(
          '{0} already had keys in slot {1} that clients could not access; they are accessible now',
          target.name,
          slot,
        ),
      );
    } else if (!(await haveSameKeyValue(source, target, key)))
      throw keyConflictFailure({ source, target }, key);
  }
}
