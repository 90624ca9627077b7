import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { parseInfo } from '../../core/model/parse/info';
import { formatSlots, rangesOf } from '../../core/model/slot-ranges';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { explained } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { countKeys, type MigrationNode } from './migration-node';
import { type Removals, removalsOf, removedAtMost, shortfall } from './plans/missing-keys';

/** Batches share a reading of this age, in ms. An older one would explain more missing keys than it should. */
const SHARED_MS = 1000;

/** Keys are gone, and neither clients nor expiry nor eviction account for them. */
export class KeysMissing extends Failure {}

/** What nodes had counted before keys were counted. */
export type Readings = ReadonlyMap<MigrationNode, Removals>;

/** The keys that slots should have on a node. */
export interface Expected {
  readonly target: MigrationNode;
  readonly slots: readonly number[];
  readonly keys: readonly number[];
  readonly since: Readings;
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
  async confirm({ target, slots, keys, since }: Expected): Promise<void> {
    const found = await countKeys(target, slots);
    for (const [i, slot] of slots.entries()) this.#arrived.set(slot, { target, keys: found[i] ?? 0 });
    const missing = shortfall(keys, found);
    if (missing === 0) return;
    const now = await this.read([...since.keys()], 0);
    let removed = 0;
    for (const [node, before] of since) removed += removedAtMost(before, now.get(node) ?? before);
    if (missing <= removed) return;
    const short = slots.filter((_, i) => (found[i] ?? 0) < (keys[i] ?? 0));
    throw new KeysMissing(
      text(
        '{0} keys are missing on {1} after the move, in slots {2}. Clients, expiry and eviction explain at most {3} of them',
        formatCount(missing),
        target.name,
        formatSlots(rangesOf(short.slice(0, MAX_NAMED))) + (short.length > MAX_NAMED ? ' …' : ''),
        formatCount(removed),
      ),
      {
        next: text(
          'No further slots were moved. Look for the cause in the log of {0}, and restore the keys from a backup.',
          target.name,
        ),
        remedies: ['showLog'],
      },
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
    const replies = await control.batch([['INFO'], ['INFO', 'commandstats']], timeLimits.slowReply);
    for (const reply of replies) if (reply instanceof ServerError) throw reply;
    return removalsOf(parseInfo(replies.join('\n')));
  } catch (error) {
    throw explained(text('{0} did not return key counts', name), error);
  }
}
