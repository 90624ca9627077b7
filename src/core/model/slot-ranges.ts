/** Formats ranges as "0–5460, 7000". Ranges beyond the first `most` are left out. */
export function formatSlots(ranges: readonly SlotRange[], most = 4): string {
  const shown = ranges.slice(0, most).map(([a, b]) => (a === b ? `${a}` : `${a}–${b}`));
  return ranges.length > most ? `${shown.join(', ')}, …` : shown.join(', ');
}

export const SLOT_COUNT = 16384;

export function rangesWhere(test: (slot: number) => boolean): SlotRange[] {
  const ranges: SlotRange[] = [];
  let first = -1;
  for (let s = 0; s <= SLOT_COUNT; s++) {
    const hit = s < SLOT_COUNT && test(s);
    if (hit && first < 0) first = s;
    if (!hit && first >= 0) {
      ranges.push([first, s - 1]);
      first = -1;
    }
  }
  return ranges;
}

export function countSlots(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

/** Slots in either list, as sorted ranges, with adjacent ones merged. */
export function uniteSlots(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  const united: [number, number][] = [];
  for (const [first, last] of [...a, ...b].sort((x, y) => x[0] - y[0])) {
    const before = united.at(-1);
    if (before && first <= before[1] + 1) before[1] = Math.max(before[1], last);
    else united.push([first, last]);
  }
  return united;
}

/** Slots in `a` that are not in `b`. Both must be sorted. */
export function slotsWithout(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  const left: SlotRange[] = [];
  for (const [first, last] of a) {
    let from = first;
    for (const [cutFirst, cutLast] of b) {
      if (cutLast < from || cutFirst > last) continue;
      if (cutFirst > from) left.push([from, cutFirst - 1]);
      from = cutLast + 1;
    }
    if (from <= last) left.push([from, last]);
  }
  return left;
}

/** Slots in both lists. Both must be sorted. */
export function slotsInBoth(a: readonly SlotRange[], b: readonly SlotRange[]): SlotRange[] {
  return a.flatMap(([first, last]) =>
    b.map(([f, l]): SlotRange => [Math.max(first, f), Math.min(last, l)]).filter(([f, l]) => f <= l),
  );
}

export type SlotRange = readonly [first: number, last: number];

/**
 * Parses slots such as "0-100, 7000 8000-8001"; undefined if the text is malformed, empty, or contains a slot above
 * 16383.
 */
export function parseRanges(words: string): SlotRange[] | undefined {
  const ranges: SlotRange[] = [];
  for (const piece of words.match(/[^\s,;，；]+/g) ?? []) {
    const [, first, last = first] = /^(\d{1,5})(?:[-–](\d{1,5}))?$/.exec(piece) ?? [];
    if (first === undefined || Number(first) > Number(last) || Number(last) >= SLOT_COUNT) return undefined;
    ranges.push([Number(first), Number(last)]);
  }
  return ranges.length > 0 ? uniteSlots(ranges, []) : undefined;
}

export function* eachSlot(ranges: readonly SlotRange[]): Generator<number> {
  for (const [first, last] of ranges) for (let slot = first; slot <= last; slot++) yield slot;
}

/** Converts slots to sorted ranges, without duplicates and with adjacent slots merged. */
export function rangesOf(slots: Iterable<number>): SlotRange[] {
  const singles = Array.from(slots, (slot): SlotRange => [slot, slot]);
  return uniteSlots(singles, []);
}

export const includesSlot = (ranges: readonly SlotRange[], slot: number): boolean =>
  ranges.some(([first, last]) => first <= slot && slot <= last);
