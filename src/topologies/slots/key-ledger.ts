import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { parseInfo } from '../../core/model/parse/info';
import { formatSlots, rangesOf } from '../../core/model/slot-ranges';
import { type Text, text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';
import { explained } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { countKeys } from './count-keys';
import { type Interval, type Removals, removalsOf, removedAtMost, shortfalls } from './key-removals';
import type { MigrationNode } from './migration-node';

/** Batches share a reading of this age, in ms. An older one would explain more missing keys than it should. */
const SHARED_MS = 200;

/** Keys are gone, and neither clients nor expiry nor eviction account for them. */
export class KeysMissing extends Failure {
  constructor(what: Text, node: string, why?: string) {
    const next = text(
      'No further slots were moved. Look for the cause in the log of {0}, and restore the keys from a backup.',
      node,
    );
    super(what, { why, next, remedies: ['showLog'] });
  }
}

/** What nodes had counted before keys were counted. */
export type Readings = ReadonlyMap<MigrationNode, Removals>;

/** The keys that slots should have on a node. */
export interface Expected {
  readonly target: MigrationNode;
  readonly slots: readonly number[];
  readonly keys: readonly number[];
  readonly since: Readings;
  /** The keys that the target had before it took the slots over. Nothing that clients do on the source explains their loss. */
  readonly received?: readonly number[] | undefined;
}

/** Checks that the keys of each batch have arrived, and at the end that they are still there. */
export class KeyLedger {
  readonly #first = new Map<MigrationNode, Removals>();
  readonly #latest = new Map<MigrationNode, { readonly at: number; readonly reading: Promise<Removals> }>();
  readonly #arrived = new Map<number, { readonly target: MigrationNode; readonly keys: number }>();

  /** Call it before counting the keys of a batch. @throws Failure naming a node that does not respond */
  async read(nodes: readonly MigrationNode[], maxAgeMs = SHARED_MS): Promise<Readings> {
    const read = async (node: MigrationNode) => {
      let latest = this.#latest.get(node);
      if (!latest || performance.now() - latest.at >= maxAgeMs) {
        latest = { at: performance.now(), reading: readRemovals(node) };
        this.#latest.set(node, latest);
      }
      const reading = await latest.reading;
      if (!this.#first.has(node)) this.#first.set(node, reading);
      return [node, reading] as const;
    };
    return new Map(await settleAll(nodes.map(read)));
  }

  /** Counts the keys of slots that have just changed their owner. @throws KeysMissing, Failure */
  async confirm(expected: Expected): Promise<void> {
    const { target, slots, since, received } = expected;
    const found = await countKeys(target, slots);
    for (const [i, slot] of slots.entries()) this.#arrived.set(slot, { target, keys: found[i] ?? 0 });
    await this.#compare(expected, found);
    const onTarget = new Map([...since].filter(([node]) => node === target));
    if (received) await this.#compare({ target, slots, keys: received, since: onTarget }, found);
  }

  async #compare({ target, slots, keys, since }: Expected, found: readonly number[]): Promise<void> {
    const lacking = shortfalls(keys, found);
    const missing = lacking.reduce((sum, one) => sum + one, 0);
    if (missing === 0) return;
    const now = await this.read([...since.keys()], 0);
    const intervals = [...since].map(([node, before]): Interval => [before, now.get(node) ?? before]);
    const removed = removedAtMost(intervals, lacking);
    if (missing <= removed) return;
    const short = slots.filter((_, i) => lacking[i]);
    throw new KeysMissing(
      text(
        '{0} keys are missing on {1} after the move, in slots {2}. Clients, expiry and eviction explain at most {3} of them',
        formatCount(missing),
        target.name,
        formatSlots(rangesOf(short.slice(0, MAX_NAMED))) + (short.length > MAX_NAMED ? ' …' : ''),
        formatCount(removed),
      ),
      target.name,
    );
  }

  /** Counts all keys that have arrived once more. @throws KeysMissing, Failure */
  async confirmAll(): Promise<void> {
    for (const [target, first] of this.#first) {
      const own = [...this.#arrived].filter(([, one]) => one.target === target && one.keys > 0);
      if (own.length === 0) continue;
      const slots = own.map(([slot]) => slot);
      const keys = own.map(([, one]) => one.keys);
      await this.confirm({ target, slots, keys, since: new Map([[target, first]]) });
    }
  }
}

const MAX_NAMED = 20;

/** @throws Failure naming the node */
export async function readRemovals({ name, control }: MigrationNode): Promise<Removals> {
  try {
    // In one reply, the counters of changes and of commands are from the same moment.
    return removalsOf(parseInfo(String(await control.run(['INFO', 'all'], timeLimits.slowReply))));
  } catch (error) {
    throw explained(text('{0} did not return key counts', name), error);
  }
}
