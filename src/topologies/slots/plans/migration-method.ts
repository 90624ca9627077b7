import { records } from '../../../core/model/parse/sentinel';
import { type SlotJob, stateOf } from '../../../core/model/parse/slot-jobs';
import type { Move, MoveMethod } from '../../../core/model/slots/migration-progress';
import type { NodeSnapshot, ServerFacts, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { masterOf } from '../../../core/model/topology';

/** The masters between which slots move. */
export type Way = Pick<Move, 'from' | 'to'>;

export interface ChosenMethod {
  readonly method: MoveMethod;
  readonly why: Text;
}

/**
 * Servers can migrate whole slots from Valkey 9.0 (CLUSTER MIGRATESLOTS) and Redis 8.4 (CLUSTER MIGRATION IMPORT) on.
 */
export function movesWholeSlots({ product, version }: ServerFacts): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return product === 'valkey' ? major >= 9 : major > 8 || (major === 8 && minor >= 4);
}

/**
 * Whether a server that rejects the keys of an atomic migration takes their slots all the same, whereupon the source
 * deletes them (redis/redis#16176, fixed in 8.12). Only min-replicas-to-write makes it reject them.
 */
export function dropsRejectedKeys({ product, version }: ServerFacts): boolean {
  const [major, minor = 0] = version.split('.').map(Number);
  return product === 'redis' && major === 8 && minor >= 4 && minor < 12;
}

/**
 * Chooses atomic migration if all nodes involved support it. That includes the masters' replicas, which receive the
 * keys in the same form. Redis and Valkey use incompatible protocols.
 */
export function chooseMethod(snapshot: TopologySnapshot, moves: readonly Way[]): ChosenMethod {
  const masters = new Set(moves.flatMap((m) => [m.from, m.to]));
  const involved = snapshot.nodes.filter(
    (n) => masters.has(n.id) || masters.has(masterOf(n, snapshot)?.id ?? ''),
  );
  for (const node of involved) {
    const server = serverOf(node);
    if (!server) return byKey(text('{0} does not report its version', node.name));
    if (!movesWholeSlots(server))
      return byKey(
        text('{0} ({1} {2}) does not support atomic migration', node.name, server.product, server.version),
      );
  }
  if (new Set(involved.map((n) => serverOf(n)?.product)).size > 1)
    return byKey(text('The nodes run different products'));
  return { method: 'atomic', why: text('All nodes involved support atomic migration') };
}

const byKey = (why: Text): ChosenMethod => ({ method: 'keyByKey', why });

const serverOf = ({ answer }: NodeSnapshot): ServerFacts | undefined =>
  answer.kind === 'data' ? answer.server : undefined;

/**
 * Slots opened at a time between one source and target: few enough that clients do not notice, enough to share the
 * waiting.
 */
export const SLOTS_AT_ONCE = 16;

/** Slots with many keys are opened in smaller batches, so that pausing and canceling take effect quickly. */
const KEYS_AT_ONCE = 2000;

/** A slot with the number of keys its owner counted. */
export interface CountedSlot {
  readonly slot: number;
  readonly keys: number;
}

/** Groups slots into batches that are opened, emptied and closed together, with at least one slot each. */
export function batchesOf(
  slots: readonly CountedSlot[],
  maxSlots = SLOTS_AT_ONCE,
  maxKeys = KEYS_AT_ONCE,
): CountedSlot[][] {
  const batches: CountedSlot[][] = [];
  let keys = 0;
  for (const counted of slots) {
    const last = batches.at(-1);
    if (last && last.length < maxSlots && keys + counted.keys <= maxKeys) {
      last.push(counted);
      keys += counted.keys;
    } else {
      batches.push([counted]);
      keys = counted.keys;
    }
  }
  return batches;
}

/**
 * Picks the slot that moves first and alone, so that little is lost if its keys do not arrive. It has few keys, if any
 * slot has; `trial` is empty if no slot has keys.
 */
export function splitTrial(slots: readonly CountedSlot[]): { trial: CountedSlot[]; rest: CountedSlot[] } {
  const used = slots.filter(({ keys }) => keys > 0);
  const chosen = used.find(({ keys }) => keys <= KEYS_AT_ONCE) ?? used.sort((a, b) => a.keys - b.keys)[0];
  return { trial: chosen ? [chosen] : [], rest: slots.filter((slot) => slot !== chosen) };
}

/** Each atomic migration costs the source a fork. */
const ATOMIC_KEYS_AT_ONCE = 250_000;

/** Groups slots into atomic migrations, beginning with a trial. */
export function atomicBatchesOf(slots: readonly CountedSlot[]): CountedSlot[][] {
  const { trial, rest } = splitTrial(slots);
  return [trial, ...batchesOf(rest, rest.length, ATOMIC_KEYS_AT_ONCE)].filter((batch) => batch.length > 0);
}

/** Keys that use more memory than this, in bytes per ms of budget, are moved in a call of their own. */
const BIG_BYTES_PER_MS = 50_000;

const FIRST = 64;

const MIN_BATCH_KEYS = 16;

const MAX_BATCH_KEYS = 1000;

/**
 * The call size is adjusted after this many calls, based on their median: on a busy machine, single calls can seem
 * slow.
 */
const WINDOW = 15;

const GROWTH = 1.25;

/**
 * Finds out how many keys one MIGRATE call may move so that it keeps the source busy for about the target time. Adapts
 * to how long previous calls took.
 */
export class CallSize {
  /** How long one call should keep the source busy, ms. */
  readonly goalMs: number;
  /** Keys larger than this are moved alone, bytes. */
  readonly bigBytes: number;
  readonly #share: number;
  #keys = FIRST;
  #took: number[] = [];

  /**
   * @param budgetMs the longest a single call may block the source, ms
   * @param share the fraction of the budget to aim for
   */
  constructor(budgetMs: number, share: number) {
    this.#share = share;
    this.goalMs = budgetMs * share;
    this.bigBytes = budgetMs * BIG_BYTES_PER_MS;
  }

  /** The number of keys for the next call. @param averageBytes memory per key in this slot, bytes; 0: unknown */
  keys(averageBytes: number): number {
    const bytes = (this.bigBytes * this.#share) / Math.max(1, averageBytes);
    return Math.max(1, Math.min(this.#keys, Math.floor(bytes)));
  }

  /**
   * Records how long a call kept the source busy. Calls with few keys are ignored: they say nothing about larger ones.
   */
  took(keys: number, busyMs: number): void {
    if (keys * 2 < this.#keys) return;
    this.#took.push(busyMs);
    if (this.#took.length < WINDOW) return;
    const middle = this.#took.sort((a, b) => a - b)[Math.floor(WINDOW / 2)] ?? this.goalMs;
    this.#took = [];
    const factor = Math.min(GROWTH, Math.max(0.5, this.goalMs / Math.max(middle, 0.01)));
    this.#keys = Math.min(MAX_BATCH_KEYS, Math.max(MIN_BATCH_KEYS, Math.round(this.#keys * factor)));
  }
}

/** How hard a source is driven while its keys are moved. */
export interface Pace {
  /** Batches of slots processed concurrently. While one is being opened or closed, keys of the others move. */
  readonly batches: number;
  /** Connections for MIGRATE calls, each with one call at a time. */
  readonly lanes: number;
  /** Share of the budget that a call should take. Client commands that arrive meanwhile have to wait for it. */
  readonly share: number;
  /** How long a connection pauses after a call, as a multiple of the call's duration. */
  readonly rest: number;
}

/** For servers without other clients: as fast as possible. */
export const SWIFT: Pace = { batches: 8, lanes: 3, share: 1 / 4, rest: 0 };

/** For servers with clients, which get a turn between any two calls. */
export const GENTLE: Pace = { batches: 2, lanes: 2, share: 1 / 10, rest: 0.5 };

/** Commands per second from which a server's clients are worth slowing down for. */
const OTHERS = 20;

/** Chooses the pace for moving keys between some nodes by their load at the last answer. */
export const paceFor = (ends: readonly NodeSnapshot[]): Pace =>
  ends.some(({ answer }) => answer.kind === 'data' && answer.server.opsPerSecond >= OTHERS) ? GENTLE : SWIFT;

/**
 * The result of a MIGRATE call. `busy`: the target already has a key of that name. `passing`: a temporary problem with
 * the connection or a server; keys may now exist on both sides.
 */
type MigrateOutcome = 'done' | 'busy' | 'passing' | 'refused';

/** Errors of a server that temporarily cannot accept keys. */
const PASSING = /\b(IOERR|LOADING|CLUSTERDOWN|MASTERDOWN|TRYAGAIN|NOREPLICAS|BUSY)\b/;

/**
 * Classifies an error of MIGRATE, such as "ERR Target instance replied with error: BUSYKEY Target key name already
 * exists."
 */
export function migrateOutcome(error: string | undefined): MigrateOutcome {
  if (error === undefined) return 'done';
  if (/\bBUSYKEY\b/.test(error)) return 'busy';
  return PASSING.test(error) ? 'passing' : 'refused';
}

/** Parses Redis' CLUSTER MIGRATION STATUS (redis.io/commands/cluster-migration). */
export function migrationTasks(reply: unknown): SlotJob[] {
  return records(reply).map((task) => ({
    name: task.get('id') ?? '',
    source: task.get('source') ?? '',
    target: task.get('dest') ?? '',
    how: stateOf(task.get('state'), task.get('last_error')),
    isHandingOver: ['handoff', 'stream-eof'].includes(task.get('state') ?? ''),
  }));
}
