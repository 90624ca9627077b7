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
  lostProtection,
  type Send,
} from '../backup/restore/eviction-protection';
import { forEachLimit, settleAll } from '../nodes/wait';
import { carryAgain } from './carry-beside-keys';
import { SlotTakeover } from './close-slots';
import { type CountedMove, countKeys } from './count-keys';
import { awaitGossip } from './late-gossip';
import { listKeys } from './list-keys';
import type { MigrationContext } from './migrate';
import { MigrateConnections } from './migrate-connections';
import {
  CircuitBreaker,
  differs,
  type KeyTransfer,
  migrateKeys,
  printableKey,
  sameValue,
} from './migrate-keys';
import { type MigrationNode, ownsAny, replicatesSlots, setSlots } from './migration-node';
import { batchesOf, CallSize, type CountedSlot, paceFor, splitTrial } from './plans/migration-method';
import { allKeysIn, type Listed, readLimits, refuseUnmovable, type TargetLimits } from './target-limits';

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
  const ways = moves.map(({ from, to, slots }) => ({ source: nodes.of(from), target: nodes.of(to), slots }));
  const sources = [...new Set(ways.map(({ source }) => source))];
  await Promise.all(sources.map(assertOneDatabase));
  const flows = await Promise.all(
    ways.map(async ({ source, target, slots }): Promise<SlotTransfer> => {
      const mayEvict = operation.acceptLoss === true || room.isCache(target.id);
      const limit = kind === 'returned' ? undefined : await readLimits(source, target, mayEvict);
      const takeover = new SlotTakeover(source, target);
      return { source, target, slots, kind, limit, takeover, breaker: new CircuitBreaker() };
    }),
  );
  await settleAll(flows.map(({ source, target }) => awaitGossip(source, target, control.signal)));
  let failed = false;
  const longest = await settleAll(
    sources.map(async (source) => {
      const mine = flows.filter((transfer) => transfer.source === source);
      const ends = new Set(mine.flatMap((transfer) => [transfer.source.id, transfer.target.id]));
      const pace = paceFor(topology.nodes.filter((n) => ends.has(n.id)));
      const size = new CallSize(budgetMs, pace.share);
      const connections = new MigrateConnections(source, size, pace);
      const protects = await hasProtectedKeys(source.control);
      const mayExpire = /\bexpires=[1-9]/.test(String(await source.control.run(['INFO', 'keyspace'])));
      const shared = { ...migration, connections, size, protects, mayExpire };
      const plans = mine.map((transfer) => {
        const { trial, rest } = splitTrial(transfer.slots);
        const plan = (slots: readonly CountedSlot[]) =>
          batchesOf(slots).map((batch) => ({ transfer, batch }));
        return { trials: plan(trial), batches: plan(rest) };
      });
      const trials = plans.flatMap((plan) => plan.trials);
      const batches = interleaved(plans.map((plan) => plan.batches));
      const move = async ({ transfer, batch }: (typeof batches)[number], byGossip = false) => {
        await control.pass();
        if (failed || control.signal.aborted) return;
        await moveBatch({ ...transfer, ...shared, byGossip }, batch).catch((error: unknown) => {
          failed = true;
          throw error;
        });
      };
      const drained = drainedNode(topology, source, mine);
      const last = drained && (batches.pop() ?? trials.pop());
      await forEachLimit(trials, pace.batches, move);
      await forEachLimit(batches, pace.batches, move);
      if (!last) return connections.longestMs;
      await control.pass();
      if (failed || control.signal.aborted) return connections.longestMs;
      const draining = moves.filter(({ from }) => from === source.id);
      await carryAgain(migration, draining, 'keyByKey');
      await move(last, mustEndByGossip(drained));
      return connections.longestMs;
    }),
  );
  return Math.max(0, ...longest);
}

/** The source, if these transfers take all its slots. */
function drainedNode(
  { nodes }: TopologySnapshot,
  source: MigrationNode,
  transfers: readonly SlotTransfer[],
): NodeSnapshot | undefined {
  const moving = transfers.reduce((sum, { slots }) => sum + slots.length, 0);
  return nodes.find((n) => n.id === source.id && countSlots(ownSlots(n)) <= moving);
}

/**
 * Whether a source has to hear from the target, not from us, that its last slots are gone. Valkey replicates SETSLOT,
 * and a replica that loses its shard's last slot that way connects to its new master twice, then hangs for 10 s in the
 * handshake (seen on 8.1.1). The source, which becomes a replica too, drops the connections that wait in SETSLOT.
 */
const mustEndByGossip = (drained: NodeSnapshot): boolean => replicatesSlots(drained);

/** A target announces its new slots at once; a source that has not heard of them by then is told. In ms. */
const GOSSIP_MS = 2000;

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
function interleaved<T>(lists: readonly (readonly T[])[]): T[] {
  const longest = Math.max(0, ...lists.map((l) => l.length));
  return Array.from({ length: longest }, (_, i) => lists.flatMap((l) => l.slice(i, i + 1))).flat();
}

/** Keys listed at a time per slot. */
export const LISTED = 1000;

/** If a slot still has keys after this many lists, it will not become empty. */
const MAX_LISTS = 10_000;

/** What moving a batch of a transfer's slots needs. */
interface BatchContext extends MigrationContext, SlotTransfer {
  readonly connections: MigrateConnections;
  readonly size: CallSize;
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
  const since = await ledger.read([source, target]);
  const movable = await listMovable(context, batch);
  const wait = ({ name }: MigrationNode) =>
    counter.remark(text('The migration had to wait for a replica of {0}', name));
  counter.begin(source.id, target.id, slots);
  await setSlots(target, slots, { state: 'importing', peer: source.clusterId }, wait);
  if (kind === 'new') await refuseStrays(context, slots);
  for (const slot of slots) await context.doubts.settle(slot, source, target);
  const keys = await keysToArrive(context, slots, movable);
  await setSlots(source, slots, { state: 'migrating', peer: target.clusterId }, wait);
  // A key that both nodes had was counted twice.
  const onReplaced = (slot: number): void => {
    const i = slots.indexOf(slot);
    if (kind !== 'new') keys[i] = (keys[i] ?? 0) - 1;
  };
  await empty({ ...context, onReplaced }, batch, movable);
  // MIGRATE changes the source just as DEL does, so there, the two cannot be told apart.
  const received = since.get(source)?.deletions ? await countKeys(target, slots) : undefined;
  await takeover.run(slots, wait);
  const hasHeard = async (): Promise<boolean> => !(await ownsAny(source, slots));
  if (context.byGossip) await poll(hasHeard, Boolean, { timeoutMs: GOSSIP_MS, everyMs: 10 });
  await setSlots(source, slots, { state: 'node', peer: target.clusterId }, wait);
  counter.end(source.id, target.id, slots, true);
  await ledger.confirm({ target, slots, keys, since, received });
}

/** How many keys each slot has now, on both nodes if it was open already. */
async function keysToArrive(
  { source, target, kind }: SlotTransfer,
  slots: readonly number[],
  lists: readonly Listed[],
): Promise<number[]> {
  const listed = lists.map(({ keys, big }) => keys.length + big.length);
  if (kind === 'new') return listed.includes(LISTED) ? countKeys(source, slots) : listed;
  const arrived = await countKeys(target, slots);
  return (await countKeys(source, slots)).map((keys, i) => keys + (arrived[i] ?? 0));
}

/** Lists the first keys of slots, before anything is changed. @throws Failure when the target would reject some */
async function listMovable(context: BatchContext, slots: readonly CountedSlot[]): Promise<Listed[]> {
  const { source, limit, size, mayExpire } = context;
  const numbers = slots.map(({ slot }) => slot);
  const bigBytes = Math.min(size.bigBytes, limit?.valueBytes ?? size.bigBytes);
  const lists = await listKeys(source, numbers, LISTED, bigBytes, mayExpire);
  if (limit) await refuseUnmovable(context, limit, slots, lists);
  return lists;
}

/** @param first the first keys of each slot; keys added since are moved in the next round */
async function empty(
  context: BatchContext & Pick<KeyTransfer, 'onReplaced'>,
  slots: readonly CountedSlot[],
  first: readonly Listed[],
): Promise<void> {
  const { source, control } = context;
  let left = slots;
  let lists = first;
  for (let round = 0; ; round++) {
    await settleAll(left.map(({ slot }, i) => carryListed({ ...context, slot }, lists[i])));
    const counts = await countKeys(
      source,
      left.map(({ slot }) => slot),
    );
    left = left.flatMap(({ slot }, i) => (counts[i] ? [{ slot, keys: counts[i] }] : []));
    const [next] = left;
    if (!next) return;
    if (round === MAX_LISTS)
      throw new Failure(text('{0} still has keys of slot {1}', source.name, next.slot));
    // Slots with many keys can be paused between two lists; the others are done in a moment.
    if (round > 0) await control.pass();
    lists = await listMovable(context, left);
  }
}

async function carryListed(transfer: BatchContext & KeyTransfer, listed: Listed | undefined): Promise<void> {
  if (!listed) return;
  const { source, target, size, counter, protects } = transfer;
  const ends = { source: sendTo(source), target: askingOf(target) };
  const unprotected = (why: string): void => counter.remark(lostProtection(target.name, why));
  const move = async (some: readonly Buffer[], areBig = false): Promise<void> => {
    const copy = () => migrateKeys(transfer, some, areBig);
    await (protects ? copyWithProtection(some, ends, copy, unprotected) : copy());
    counter.keysDone += some.length;
  };
  const { keys, big, averageBytes } = listed;
  const carried: Promise<void>[] = [];
  for (let from = 0; from < keys.length;) {
    const some = keys.slice(from, from + size.keys(averageBytes));
    from += some.length;
    carried.push(move(some));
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
    carried.push(move([key], true));
  }
  await settleAll(carried);
}

export const sendTo =
  ({ control }: MigrationNode): Send =>
  (commands) =>
    control.batchBytes(commands, timeLimits.slowReply);

/** For keys of slots that a node is still importing. */
export const askingOf =
  (node: MigrationNode): Send =>
  async (commands) =>
    (await sendTo(node)(commands.flatMap((command) => [['ASKING'], command]))).filter((_, i) => i % 2 === 1);

/**
 * Handles keys that the target has in slots it does not serve, left behind by an earlier failure. Those equal to the
 * source's are replaced later. If a value differs, it must not be overwritten, so the slots stay closed with their
 * owner.
 * @throws Failure naming the key and both nodes
 */
async function refuseStrays(context: BatchContext, slots: readonly number[]): Promise<void> {
  const { source, target, counter } = context;
  const counts = await countKeys(target, slots);
  for (const [i, slot] of slots.entries()) {
    if (counts[i] === 0) continue;
    try {
      await compareStrays(context, slot);
    } catch (error) {
      await setSlots(target, slots, { state: 'stable' });
      counter.end(source.id, target.id, slots, false);
      throw error;
    }
  }
}

async function compareStrays({ source, target, size, counter }: BatchContext, slot: number): Promise<void> {
  for (const key of (await listKeys(target, [slot], LISTED, size.bigBytes)).flatMap(allKeysIn)) {
    const [here] = await source.control.batchBytes([['EXISTS', key]]);
    if (here === 0) {
      counter.remark(
        text(
          '{0} already had keys in slot {1} that clients could not access; they are accessible now',
          target.name,
          slot,
        ),
      );
    } else if (!(await sameValue(source, target, key))) throw differs({ source, target }, key);
  }
}
