/** Groups the items that have the same key, in order of appearance. */
export function groupBy<T>(items: readonly T[], keyOf: (item: T) => unknown): [T, ...T[]][] {
  const groups = new Map<unknown, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return [...groups.values()];
}

/** One item for each key, in order of appearance. Of items with the same key, the last one stays. */
export const distinctBy = <T>(items: readonly T[], keyOf: (item: T) => unknown): T[] => [
  ...new Map(items.map((item) => [keyOf(item), item])).values(),
];

export const only = <T>(items: readonly T[]): T | undefined => (items.length === 1 ? items[0] : undefined);

/** Of items that occur equally often, the first. */
export const mostCommon = <T>(items: readonly T[]): T | undefined =>
  groupBy(items, (item) => item).sort((a, b) => b.length - a.length)[0]?.[0];
