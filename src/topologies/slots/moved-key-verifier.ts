import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { parseInfo } from '../../core/model/parse/info';
import { formatSlots, toSlotRanges } from '../../core/model/slot-ranges';
import { type Text, text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';
import { wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { countNodeKeysInSlots } from './count-keys';
import {
  type CounterInterval,
  type KeyRemovalCounters,
  maxExplainedRemovals,
  missingKeysBySlot,
  parseKeyRemovalCounters,
} from './key-removals';
import type { MigrationNode } from './migration-node';

/** Batches share a reading up to this age. An older one would explain more missing keys than it should. */
const MAX_COUNTERS_AGE_MS = 200;

/** Keys are gone, and neither clients nor expiry nor eviction account for them. */
export class KeysMissingFailure extends Failure {
  constructor(what: Text, node: string, why?: string) {
    const next = text(
      'No further slots were moved. Look for the cause in the log of {0}, and restore the keys from a backup.',
      node,
    );
    super(what, { why, next, remedies: ['showLog'] });
  }
}

/** The removal counters of each node from before its keys were counted. */
export type KeyRemovalCountersByNode = ReadonlyMap<MigrationNode, KeyRemovalCounters>;

/** The keys that slots should have on a node. */
export interface ExpectedKeyCounts {
  readonly target: MigrationNode;
  readonly slots: readonly number[];
  readonly keyCounts: readonly number[];
  readonly removalCountersBefore: KeyRemovalCountersByNode;
  /** The keys that the target had before it took the slots over. Nothing that clients do on the source explains their loss. */
  readonly countsBeforeTakeover?: readonly number[] | undefined;
}

/** Checks that the keys of each batch have arrived, and at the end that they are still there. */
export class MovedKeyVerifier {
  readonly #firstCounters = new Map<MigrationNode, KeyRemovalCounters>();
  readonly #latestCounters = new Map<
    MigrationNode,
    { readonly at: number; readonly reading: Promise<KeyRemovalCounters> }
  >();
  readonly #arrivedBySlot = new Map<number, { readonly target: MigrationNode; readonly keys: number }>();

  /** Call it before counting the keys of a batch. @throws Failure naming a node that does not respond */
  async readRemovalCounters(
    nodes: readonly MigrationNode[],
    maxAgeMs = MAX_COUNTERS_AGE_MS,
  ): Promise<KeyRemovalCountersByNode> {
    const readNode = async (node: MigrationNode) => {
      let latest = this.#latestCounters.get(node);
      if (!latest || performance.now() - latest.at >= maxAgeMs) {
        latest = { at: performance.now(), reading: readKeyRemovalCounters(node) };
        this.#latestCounters.set(node, latest);
      }
      const reading = await latest.reading;
      if (!this.#firstCounters.has(node)) this.#firstCounters.set(node, reading);
      return [node, reading] as const;
    };
    return new Map(await awaitAllThenThrow(nodes.map(readNode)));
  }

  /** Counts the keys of slots that have just changed their owner. @throws KeysMissingFailure, Failure */
  async verifyBatch(expected: ExpectedKeyCounts): Promise<void> {
    const { target, slots, removalCountersBefore: since, countsBeforeTakeover } = expected;
    const actualCounts = await countNodeKeysInSlots(target, slots);
    for (const [i, slot] of slots.entries())
      this.#arrivedBySlot.set(slot, { target, keys: actualCounts[i] ?? 0 });
    await this.#assertNoUnexplainedLoss(expected, actualCounts);
    const targetCounters = new Map([...since].filter(([node]) => node === target));
    if (countsBeforeTakeover)
      await this.#assertNoUnexplainedLoss(
        { target, slots, keyCounts: countsBeforeTakeover, removalCountersBefore: targetCounters },
        actualCounts,
      );
  }

  async #assertNoUnexplainedLoss(
    { target, slots, keyCounts: keys, removalCountersBefore: since }: ExpectedKeyCounts,
    actualCounts: readonly number[],
  ): Promise<void> {
    const missingBySlot = missingKeysBySlot(keys, actualCounts);
    const missingCount = missingBySlot.reduce((sum, one) => sum + one, 0);
    if (missingCount === 0) return;
    const countersNow = await this.readRemovalCounters([...since.keys()], 0);
    const intervals = [...since].map(
      ([node, before]): CounterInterval => [before, countersNow.get(node) ?? before],
    );
    const explainedCount = maxExplainedRemovals(intervals, missingBySlot);
    if (missingCount <= explainedCount) return;
    const slotsMissingKeys = slots.filter((_, i) => missingBySlot[i]);
    throw new KeysMissingFailure(
      text(
        '{0} keys are missing on {1} after the move, in slots {2}. Clients, expiry and eviction explain at most {3} of them',
        formatCount(missingCount),
        target.name,
        formatSlots(toSlotRanges(slotsMissingKeys.slice(0, MAX_SLOTS_IN_MESSAGE))) +
          (slotsMissingKeys.length > MAX_SLOTS_IN_MESSAGE ? ' …' : ''),
        formatCount(explainedCount),
      ),
      target.name,
    );
  }

  /** Counts all keys that have arrived once more. @throws KeysMissingFailure, Failure */
  async verifyAll(): Promise<void> {
    for (const [target, firstCounters] of this.#firstCounters) {
      const arrivals = [...this.#arrivedBySlot].filter(([, one]) => one.target === target && one.keys > 0);
      if (arrivals.length === 0) continue;
      const slots = arrivals.map(([slot]) => slot);
      const keys = arrivals.map(([, one]) => one.keys);
      await this.verifyBatch({
        target,
        slots,
        keyCounts: keys,
        removalCountersBefore: new Map([[target, firstCounters]]),
      });
    }
  }
}

const MAX_SLOTS_IN_MESSAGE = 20;

/** @throws Failure naming the node */
export async function readKeyRemovalCounters({
  name,
  controlConnection,
}: MigrationNode): Promise<KeyRemovalCounters> {
  try {
    // In one reply, the counters of changes and of commands are from the same moment.
    return parseKeyRemovalCounters(
      parseInfo(String(await controlConnection.run(['INFO', 'all'], timeLimits.slowReply))),
    );
  } catch (error) {
    throw wrapServerError(text('{0} did not return key counts', name), error);
  }
}
