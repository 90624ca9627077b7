import { ownSlots } from '../../core/model/cluster-facts';
import { Failure, nothingChanged } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { countSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';
import { poll } from '../../core/wait';
import {
  copyWithProtection,
  hasProtectedKeys,
  lostProtectionRemark,
  type SendBatch,
} from '../backup/restore/eviction-protection';
import { forEachLimit, settleAll } from '../nodes/wait';
import { SlotTakeover } from './close-slots';
import { recopyNonKeyData } from './copy-non-key-data';
import { type CountedMove, countKeysInSlots } from './count-keys';
import { waitForGossip } from './late-gossip';
import { listSlotKeys } from './list-keys';
import type { MigrationContext } from './migrate';
import { MigrateConnections } from './migrate-connections';
import {
  CircuitBreaker,
  haveSameValue,
  type KeyTransfer,
  keyConflictFailure,
  migrateKeys,
  printableKey,
} from './migrate-keys';
import { type MigrationNode, ownsAnySlot, replicatesSlots, setSlotStates } from './migration-node';
import {
  type CountedSlot,
  MigrateCallSizer,
  paceFor,
  slotBatchesOf,
  splitOffTrialSlot,
} from './plans/migration-method';
import {
  allKeysIn,
  assertKeysMovable,
  readTargetLimits,
  type SlotListing,
  type TargetLimits,
} from './target-limits';

/**
 * `resumed`: the slots are already open, and the target may have some of their keys. `returned`: the same, but the
 * target had the keys before, so its limits are not checked.
 */
export type TransferKind = 'new' | 'resumed' | 'returned';

/**
 * Moves slots key by key, from all sources at once, beginning with one slot for each target. On cancellation or failure nothing new is started, and slots that
 * were started are completed. Like writes, moved keys can be lost if the target dies before its replica has them.
 * @returns the longest time that a source was blocked, in ms
 * @throws Failure, the first one
 */
export async function moveKeyByKey(
  migration: MigrationContext,
  moves: readonly CountedMove[],
  kind: TransferKind,
): Promise<number> {
  const { topology, nodes, control, room, operation, budgetMs } = migration;
  const resolvedMoves = moves.map(({ from, to, slots }) => ({
    source: nodes.of(from),
    target: nodes.of(to),
    slots,
  }));
  const sources = [...new Set(resolvedMoves.map(({ source }) => source))];
  await Promise.all(sources.map(assertOneDatabase));
  const transfers = await Promise.all(
    resolvedMoves.map(async ({ source, target, slots }): Promise<SlotTransfer> => {
      const mayEvict = operation.acceptLoss === true || room.isCache(target.id);
      const limit = kind === 'returned' ? undefined : await readTargetLimits(source, target, mayEvict);
      const takeover = new SlotTakeover(source, target);
      return { source, target, slots, kind, limit, takeover, breaker: new CircuitBreaker() };
    }),
  );
  await settleAll(transfers.map(({ source, target }) => waitForGossip(source, target, control.signal)));
  let hasFailed = false;
  const blockedTimesMs = await settleAll(
    sources.map(async (source) => {
      const sourceTransfers = transfers.filter((transfer) => transfer.source === source);
      const involvedIds = new Set(
        sourceTransfers.flatMap((transfer) => [transfer.source.id, transfer.target.id]),
      );
      const pace = paceFor(topology.nodes.filter((n) => involvedIds.has(n.id)));
      const size = new MigrateCallSizer(budgetMs, pace.budgetShare);
      const connections = new MigrateConnections(source, size, pace);
      const protects = await hasProtectedKeys(source.control);
      const mayExpire = /\bexpires=[1-9]/.test(String(await source.control.run(['INFO', 'keyspace'])));
      const sharedContext = { ...migration, connections, size, protects, mayExpire };
      const plans = sourceTransfers.map((transfer) => {
        const { trial, rest } = splitOffTrialSlot(transfer.slots);
        const plan = (slots: readonly CountedSlot[]) =>
          slotBatchesOf(slots).map((batch) => ({ transfer, batch }));
        return { trials: plan(trial), batches: plan(rest) };
      });
      const trials = plans.flatMap((plan) => plan.trials);
      const batches = interleave(plans.map((plan) => plan.batches));
      const move = async ({ transfer, batch }: (typeof batches)[number], byGossip = false) => {
        await control.waitToContinue();
        if (hasFailed || control.signal.aborted) return;
        await moveBatch({ ...transfer, ...sharedContext, byGossip }, batch).catch((error: unknown) => {
          hasFailed = true;
          throw error;
        });
      };
      const drainedSource = drainedNode(topology, source, sourceTransfers);
      const lastBatch = drainedSource && (batches.pop() ?? trials.pop());
      await forEachLimit(trials, pace.concurrentBatches, move);
      await forEachLimit(batches, pace.concurrentBatches, move);
      if (!lastBatch) return connections.longestMs;
      await control.waitToContinue();
      if (hasFailed || control.signal.aborted) return connections.longestMs;
      const sourceMoves = moves.filter(({ from }) => from === source.id);
      await recopyNonKeyData(migration, sourceMoves, 'keyByKey');
      await move(lastBatch, mustEndByGossip(drainedSource));
      return connections.longestMs;
    }),
  );
  return Math.max(0, ...blockedTimesMs);
}

/** The source, if these transfers take all its slots. */
function drainedNode(
  { nodes }: TopologySnapshot,
  source: MigrationNode,
  transfers: readonly SlotTransfer[],
): NodeSnapshot | undefined {
  const movingSlotCount = transfers.reduce((sum, { slots }) => sum + slots.length, 0);
  return nodes.find((n) => n.id === source.id && countSlots(ownSlots(n)) <= movingSlotCount);
}

/**
 * Whether a source has to hear from the target, not from us, that its last slots are gone. Valkey replicates SETSLOT,
 * and a replica that loses its shard's last slot that way connects to its new master twice, then hangs for 10 s in the
 * handshake (seen on 8.1.1). The source, which becomes a replica too, drops the connections that wait in SETSLOT.
 */
const mustEndByGossip = (drained: NodeSnapshot): boolean => replicatesSlots(drained);

/** A target announces its new slots at once; a source that has not heard of them within this time is told. */
const GOSSIP_TIMEOUT_MS = 2000;

/**
 * CLUSTER GETKEYSINSLOT only lists keys in database 0. Keys in other databases (Valkey 9, cluster-databases) would be
 * deleted with their slot.
 * @throws Failure when a source has keys in other databases; nothing was changed
 */
export async function assertOneDatabase({ name, control }: MigrationNode): Promise<void> {
  const info = String(await control.run(['INFO', 'keyspace']));
  const [, database] = /^db([1-9]\d*):/m.exec(info) ?? [];
  if (database === undefined) return;
  throw new Failure(
    text('{0} has keys in database {1}, which only atomic slot migration can move', name, database),
    {
      next: nothingChanged(text('Use atomic slot migration, which Valkey 9 supports.')),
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
interface BatchContext extends MigrationContext, SlotTransfer {
  readonly connections: MigrateConnections;
  readonly size: MigrateCallSizer;
  /** See {@link mustEndByGossip}. */
  readonly byGossip: boolean;
  /** Whether the source has keys that are protected from eviction. */
  readonly protects: boolean;
  /** Whether the source has keys with an expiry. */
  readonly mayExpire: boolean;
}

/** Slots to move from one master to another. */
interface SlotTransfer extends Pick<KeyTransfer, 'source' | 'target' | 'breaker'> {
  readonly slots: readonly CountedSlot[];
  readonly kind: TransferKind;
  readonly limit: TargetLimits | undefined;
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
async function moveBatch(context: BatchContext, batch: readonly CountedSlot[]): Promise<void> {
  const { source, target, kind, takeover, counter, ledger } = context;
  const slots = batch.map(({ slot }) => slot);
  const countersBefore = await ledger.readCounters([source, target]);
  const listings = await listMovable(context, batch);
  const onReplicaWait = ({ name }: MigrationNode) =>
    counter.remark(text('The migration had to wait for a replica of {0}', name));
  counter.begin(source.id, target.id, slots);
  await setSlotStates(target, slots, { state: 'importing', peer: source.clusterId }, onReplicaWait);
  if (kind === 'new') await assertNoConflictingStrayKeys(context, slots);
  for (const slot of slots) await context.doubts.settle(slot, source, target);
  const expectedKeyCounts = await countExpectedKeys(context, slots, listings);
  await setSlotStates(source, slots, { state: 'migrating', peer: target.clusterId }, onReplicaWait);
  // A key that both nodes had was counted twice.
  const onReplaced = (slot: number): void => {
    const i = slots.indexOf(slot);
    if (kind !== 'new') expectedKeyCounts[i] = (expectedKeyCounts[i] ?? 0) - 1;
  };
  await drainSlots({ ...context, onReplaced }, batch, listings);
  // MIGRATE changes the source just as DEL does, so there, the two cannot be told apart.
  const received = countersBefore.get(source)?.deletions ? await countKeysInSlots(target, slots) : undefined;
  await takeover.run(slots, onReplicaWait);
  const sourceHasReleased = async (): Promise<boolean> => !(await ownsAnySlot(source, slots));
  if (context.byGossip) await poll(sourceHasReleased, Boolean, { timeoutMs: GOSSIP_TIMEOUT_MS, everyMs: 10 });
  await setSlotStates(source, slots, { state: 'node', peer: target.clusterId }, onReplicaWait);
  counter.end(source.id, target.id, slots, true);
  await ledger.confirm({ target, slots, keys: expectedKeyCounts, since: countersBefore, received });
}

/** How many keys each slot has now, on both nodes if it was open already. */
async function countExpectedKeys(
  { source, target, kind }: SlotTransfer,
  slots: readonly number[],
  lists: readonly SlotListing[],
): Promise<number[]> {
  const listedCounts = lists.map(({ keys, big }) => keys.length + big.length);
  if (kind === 'new')
    return listedCounts.includes(KEYS_PER_LISTING) ? countKeysInSlots(source, slots) : listedCounts;
  const arrived = await countKeysInSlots(target, slots);
  return (await countKeysInSlots(source, slots)).map((keys, i) => keys + (arrived[i] ?? 0));
}

/** Lists the first keys of slots, before anything is changed. @throws Failure when the target would reject some */
async function listMovable(context: BatchContext, slots: readonly CountedSlot[]): Promise<SlotListing[]> {
  const { source, limit, size, mayExpire } = context;
  const slotNumbers = slots.map(({ slot }) => slot);
  const bigBytes = Math.min(size.bigBytes, limit?.valueBytes ?? size.bigBytes);
  const lists = await listSlotKeys(source, slotNumbers, KEYS_PER_LISTING, bigBytes, mayExpire);
  if (limit) await assertKeysMovable(context, limit, slots, lists);
  return lists;
}

/** @param firstListings the first keys of each slot; keys added since are moved in the next round */
async function drainSlots(
  context: BatchContext & Pick<KeyTransfer, 'onReplaced'>,
  slots: readonly CountedSlot[],
  firstListings: readonly SlotListing[],
): Promise<void> {
  const { source, control } = context;
  let remaining = slots;
  let lists = firstListings;
  for (let round = 0; ; round++) {
    await settleAll(remaining.map(({ slot }, i) => moveListedKeys({ ...context, slot }, lists[i])));
    const counts = await countKeysInSlots(
      source,
      remaining.map(({ slot }) => slot),
    );
    remaining = remaining.flatMap(({ slot }, i) => (counts[i] ? [{ slot, keys: counts[i] }] : []));
    const [nextSlot] = remaining;
    if (!nextSlot) return;
    if (round === MAX_LISTINGS)
      throw new Failure(text('{0} still has keys of slot {1}', source.name, nextSlot.slot));
    // Slots with many keys can be paused between two lists; the others are done in a moment.
    if (round > 0) await control.waitToContinue();
    lists = await listMovable(context, remaining);
  }
}

async function moveListedKeys(
  transfer: BatchContext & KeyTransfer,
  listing: SlotListing | undefined,
): Promise<void> {
  if (!listing) return;
  const { source, target, size, counter, protects } = transfer;
  const senders = { source: sendTo(source), target: sendWithAsking(target) };
  const onProtectionLost = (why: string): void => counter.remark(lostProtectionRemark(target.name, why));
  const move = async (chunk: readonly Buffer[], areBig = false): Promise<void> => {
    const copy = () => migrateKeys(transfer, chunk, areBig);
    await (protects ? copyWithProtection(chunk, senders, copy, onProtectionLost) : copy());
    counter.keysDone += chunk.length;
  };
  const { keys, big, averageBytes } = listing;
  const pendingMoves: Promise<void>[] = [];
  for (let start = 0; start < keys.length;) {
    const chunk = keys.slice(start, start + size.nextKeyCount(averageBytes));
    start += chunk.length;
    pendingMoves.push(move(chunk));
  }
  for (const { key, bytes } of big) {
    counter.remark(
      text(
        'Key {0} on {1} is large ({2}), so it is migrated separately',
        printableKey(key),
        source.name,
        formatBytes(bytes),
      ),
    );
    pendingMoves.push(move([key], true));
  }
  await settleAll(pendingMoves);
}

export const sendTo =
  ({ control }: MigrationNode): SendBatch =>
  (commands) =>
    control.batchBytes(commands, timeLimits.slowReply);

/** For keys of slots that a node is still importing. */
export const sendWithAsking =
  (node: MigrationNode): SendBatch =>
  async (commands) =>
    (await sendTo(node)(commands.flatMap((command) => [['ASKING'], command]))).filter((_, i) => i % 2 === 1);

/**
 * Handles keys that the target has in slots it does not serve, left behind by an earlier failure. Those equal to the
 * source's are replaced later. If a value differs, it must not be overwritten, so the slots stay closed with their
 * owner.
 * @throws Failure naming the key and both nodes
 */
async function assertNoConflictingStrayKeys(context: BatchContext, slots: readonly number[]): Promise<void> {
  const { source, target, counter } = context;
  const counts = await countKeysInSlots(target, slots);
  for (const [i, slot] of slots.entries()) {
    if (counts[i] === 0) continue;
    try {
      await compareStrayKeys(context, slot);
    } catch (error) {
      await setSlotStates(target, slots, { state: 'stable' });
      counter.end(source.id, target.id, slots, false);
      throw error;
    }
  }
}

async function compareStrayKeys(
  { source, target, size, counter }: BatchContext,
  slot: number,
): Promise<void> {
  for (const key of (await listSlotKeys(target, [slot], KEYS_PER_LISTING, size.bigBytes)).flatMap(
    allKeysIn,
  )) {
    const [existsOnSource] = await source.control.batchBytes([['EXISTS', key]]);
    if (existsOnSource === 0) {
      counter.remark(
        text(
          '{0} already had keys in slot {1} that clients could not access; they are accessible now',
          target.name,
          slot,
        ),
      );
    } else if (!(await haveSameValue(source, target, key))) throw keyConflictFailure({ source, target }, key);
  }
}
