import { serverSupports } from '../images/server-capabilities';
import { flatReplyToMap } from '../parse/sentinel';
import { SLOT_COUNT } from '../slot-ranges';
import type { TopologySnapshot } from '../snapshot';
import { observedRole } from '../topology';
import { isNumber, isString, listOf, objectWith } from '../util/guards';
import { isRecord } from '../util/json';

/**
 * Per-slot statistics of servers. `keys`: current number of keys. `cpu`: microseconds spent on commands; `network`:
 * bytes in and out, both since the server started counting.
 */
export const SLOT_METRICS = ['keys', 'cpu', 'network'] as const;

export type SlotMetric = (typeof SLOT_METRICS)[number];

/** Marks a slot without a known value. */
export const UNKNOWN_SLOT_VALUE = -1;

/** Statistics of all slots, collected from every master in one round. */
export interface SlotStats {
  /** When they were collected, ms since 1970. */
  readonly at: number;
  /** A number for each of the 16,384 slots. Metrics that no server provides are left out. */
  readonly metrics: Readonly<Partial<Record<SlotMetric, readonly number[]>>>;
  /** Masters without statistics, and the error they returned. */
  readonly mastersWithoutStats: readonly { readonly node: string; readonly why: string }[];
}

/** Whether any responding master supports per-slot statistics. */
export function supportsSlotStats({ shape, nodes }: TopologySnapshot): boolean {
  if (shape !== 'cluster') return false;
  return nodes.some(
    (n) =>
      n.pollResult.kind === 'data' &&
      observedRole(n) === 'master' &&
      serverSupports(n.pollResult.server, 'slotStats'),
  );
}

/** Whether a value received in a message is a {@link SlotStats}. */
export const isSlotStats = objectWith<SlotStats>({
  at: isNumber,
  metrics: (v) =>
    isRecord(v) && Object.entries(v).every(([name, all]) => isMetric(name) && isNumberPerSlot(all)),
  mastersWithoutStats: listOf(objectWith({ node: isString, why: isString })),
});

const isMetric = (name: string): name is SlotMetric => SLOT_METRICS.some((metric) => metric === name);

const isNumberPerSlot = (v: unknown): boolean =>
  Array.isArray(v) && v.length === SLOT_COUNT && v.every((n) => typeof n === 'number');

/**
 * The rate per second between two rounds. Unknown for slots without an earlier value and for those whose count
 * decreased, because they moved or their server restarted counting.
 */
export function slotRatesPerSecond(
  before: readonly number[],
  after: readonly number[],
  elapsedMs: number,
): number[] {
  return after.map((count, slot) => {
    const previous = before[slot] ?? UNKNOWN_SLOT_VALUE;
    return previous < 0 || count < previous || elapsedMs <= 0
      ? UNKNOWN_SLOT_VALUE
      : ((count - previous) * 1000) / elapsedMs;
  });
}

/** The slots with the highest positive values, highest first. */
export function hottestSlots(numbers: readonly number[], limit: number): { slot: number; value: number }[] {
  const top: { slot: number; value: number }[] = [];
  numbers.forEach((value, slot) => {
    if (value <= 0 || (top.length === limit && value <= (top.at(-1)?.value ?? 0))) return;
    const index = top.findIndex((other) => other.value < value);
    top.splice(index < 0 ? top.length : index, 0, { slot, value });
    if (top.length > limit) top.pop();
  });
  return top;
}

/** The server's fields that add up to each metric. */
const FIELDS_BY_METRIC: readonly (readonly [SlotMetric, readonly string[]])[] = [
  ['keys', ['key-count']],
  ['cpu', ['cpu-usec']],
  ['network', ['network-bytes-in', 'network-bytes-out']],
];

/**
 * Parses the reply to `CLUSTER SLOT-STATS SLOTSRANGE`: `[[slot, [field, number, …]], …]`, for slots of the queried node
 * only (valkey.io/commands/cluster-slot-stats). Without `cluster-slot-stats-enabled yes`, the only field is
 * `key-count`.
 * @param onValue called with each available value
 */
export function readSlotStats(
  reply: unknown,
  onValue: (metric: SlotMetric, slot: number, value: number) => void,
): void {
  for (const row of Array.isArray(reply) ? reply : []) {
    const [slot, stats] = Array.isArray(row) ? row : [];
    const fields = flatReplyToMap(stats);
    if (!Number.isInteger(slot) || !fields) continue;
    for (const [metric, names] of FIELDS_BY_METRIC) {
      const numbers = names.map((name) => Number(fields.get(name) ?? Number.NaN));
      const sum = numbers.reduce((a, b) => a + b, 0);
      if (Number.isFinite(sum)) onValue(metric, slot, sum);
    }
  }
}
