import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { parseInfo } from '../../core/model/parse/info';
import { formatSlots, rangesOf } from '../../core/model/slot-ranges';
import { type Text, text } from '../../core/model/text';
import { timeLimits } from '../../core/time-limits';
import { explained } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { countKeys } from './count-keys';
import type { MigrationNode } from './migration-node';

/** Batches share a reading of this age, in ms. An older one would explain more missing keys than it should. */
const SHARED_MS = 1000;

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
    const replies = await control.runAll([['INFO'], ['INFO', 'commandstats']], timeLimits.slowReply);
    return removalsOf(parseInfo(replies.join('\n')));
  } catch (error) {
    throw explained(text('{0} did not return key counts', name), error);
  }
}

/** What a server has counted since its start that can account for keys that are gone. */
interface Removals {
  readonly runId: string;
  /** Expired and evicted keys, and calls of commands that can remove one key. */
  readonly keys: number;
  /** Calls of commands that can remove any number of keys. */
  readonly bulkCalls: number;
  /** Writes that it rejected because of min-replicas-to-write. */
  readonly rejected: number;
}

/** A key also goes with its last field or member. */
const BY_SERVER = ['expired_keys', 'evicted_keys', 'expired_subkeys', 'expired_fields'];

const REMOVES_MANY = /^(del|unlink|s?flush.*|.*\.drop.*)$/;

/** Broad, so that it covers modules and future commands: one too many only makes the check more lenient. */
const REMOVES_ONE = /del|forget|expire|etex|pop|rem|trim|move|rename|(?<!^re)store|sort|bitop|georadius/;

/** @param info the parsed replies to INFO and INFO commandstats */
export function removalsOf(info: ReadonlyMap<string, string>): Removals {
  let keys = BY_SERVER.reduce((sum, field) => sum + Number(info.get(field) ?? 0), 0);
  let bulkCalls = 0;
  for (const [field, value] of info) {
    // Subcommands, such as cluster|delslots, remove no keys.
    const command = /^cmdstat_([^|]+)$/.exec(field)?.[1]?.toLowerCase();
    if (command === undefined) continue;
    const calls = Number(/^calls=(\d+)/.exec(value)?.[1] ?? 0);
    if (REMOVES_MANY.test(command)) bulkCalls += calls;
    else if (REMOVES_ONE.test(command)) keys += calls;
  }
  const rejected = Number(/\d+/.exec(info.get('errorstat_NOREPLICAS') ?? '')?.[0] ?? 0);
  return { runId: info.get('run_id') ?? '', keys, bulkCalls, rejected };
}

/**
 * The most keys that clients, expiry and eviction can have removed from a server between two readings. Servers do not
 * count the keys of a DEL, so it explains any number, as does CONFIG RESETSTAT. A restart explains nothing.
 */
export function removedAtMost(before: Removals, after: Removals): number {
  if (after.runId === before.runId && (after.keys < before.keys || after.bulkCalls !== before.bulkCalls))
    return Number.POSITIVE_INFINITY;
  return after.runId === before.runId ? after.keys - before.keys : 0;
}

/** The keys that slots lack. New keys in one slot do not make up for those of another. */
export const shortfall = (expected: readonly number[], found: readonly number[]): number =>
  expected.reduce((sum, keys, i) => sum + Math.max(0, keys - (found[i] ?? 0)), 0);
