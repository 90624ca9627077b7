/** Formats ranges as "0–5460, 7000". Ranges beyond the first `maxRanges` are left out. */
export function formatSlots(ranges: readonly SlotRange[], maxRanges = 4): string {
  const parts = ranges.slice(0, maxRanges).map(([a, b]) => (a === b ? `${a}` : `${a}–${b}`));
  return ranges.length > maxRanges ? `${parts.join(', ')}, …` : parts.join(', ');
}

export const SLOT_COUNT = 16384;

export function slotRangesWhere(test: (slot: number) => boolean): SlotRange[] {
  const ranges: SlotRange[] = [];
  let first = -1;
  for (let slot = 0; slot <= SLOT_COUNT; slot++) {
    const isMatch = slot < SLOT_COUNT && test(slot);
    if (isMatch && first < 0) first = slot;
    if (!isMatch && first >= 0) {
      ranges.push([first, slot - 1]);
      first = -1;
    }
  }
  return ranges;
}

export function countSlots(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

/** Slots in either list, as sorted ranges, with adjacent ones merged. */
export function mergeSlotRanges(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  const merged: [number, number][] = [];
  for (const [first, last] of [...a, ...b].sort((x, y) => x[0] - y[0])) {
    const previous = merged.at(-1);
    if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else merged.push([first, last]);
  }
  return merged;
}

/** Slots in `a` that are not in `b`. Both must be sorted. */
export function subtractSlots(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  const remaining: SlotRange[] = [];
  for (const [first, last] of a) {
    let from = first;
    for (const [removedFirst, removedLast] of b) {
      if (removedLast < from || removedFirst > last) continue;
      if (removedFirst > from) remaining.push([from, removedFirst - 1]);
      from = removedLast + 1;
    }
    if (from <= last) remaining.push([from, last]);
  }
  return remaining;
}

/** Slots in both lists. Both must be sorted. */
export function intersectSlots(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  return a.flatMap(([first, last]) =>
    b.map(([f, l]): SlotRange => [Math.max(first, f), Math.min(last, l)]).filter(([f, l]) => f <= l),
  );
}

export type SlotRange = readonly [first: number, last: number];

/**
 * Whether a slot may have been written with a thousands separator. A comma or a space also separates slots, so "6,500"
 * has two readings. "99,100" has only one, because there is no slot 99100.
 */
export const hasThousandsSeparator = (input: string): boolean =>
  [...input.matchAll(/(?<!\d)([1-9]\d?)[\s,，.'’](?=(\d{3})(?!\d))/g)].some(
    // Nobody lists slots with leading zeros, so "20,000" is one slot, although there is none of that number.
    ([, thousands, rest = '']) => Number(thousands) <= SLOT_COUNT / 1000 || rest.startsWith('0'),
  );

/**
 * Parses slots such as "0-100, 7000 8000-8001"; undefined if the text is malformed, empty or ambiguous
 * ({@link hasThousandsSeparator}), or contains a slot above 16383.
 */
export function parseSlotRanges(input: string): SlotRange[] | undefined {
  if (hasThousandsSeparator(input)) return undefined;
  const ranges: SlotRange[] = [];
  for (const piece of input.match(/[^\s,;，；]+/g) ?? []) {
    const [, first, last = first] = /^(\d{1,5})(?:[-–](\d{1,5}))?$/.exec(piece) ?? [];
    if (first === undefined || Number(first) > Number(last) || Number(last) >= SLOT_COUNT) return undefined;
    ranges.push([Number(first), Number(last)]);
  }
  return ranges.length > 0 ? mergeSlotRanges(ranges, []) : undefined;
}

export function* eachSlot(ranges: readonly SlotRange[]): Generator<number> {
  for (const [first, last] of ranges) for (let slot = first; slot <= last; slot++) yield slot;
}

/** Converts slots to sorted ranges, without duplicates and with adjacent slots merged. */
export function toSlotRanges(slots: Iterable<number>): SlotRange[] {
  const singles = Array.from(slots, (slot): SlotRange => [slot, slot]);
  return mergeSlotRanges(singles, []);
}

export const includesSlot = (ranges: readonly SlotRange[], slot: number): boolean =>
  ranges.some(([first, last]) => first <= slot && slot <= last);
