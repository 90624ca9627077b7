/** Groups the items that have the same key, in order of appearance. */
export const groupBy = <T>(items: readonly T[], keyOf: (item: T) => unknown): [T, ...T[]][] =>
  [...Map.groupBy(items, (item) => keyOf(item)).values()] as [T, ...T[]][];

/** One item for each key, in order of appearance. Of items with the same key, the last one stays. */
export const distinctBy = <T>(items: readonly T[], keyOf: (item: T) => unknown): T[] => [
  ...new Map(items.map((item) => [keyOf(item), item])).values(),
];

export const only = <T>(items: readonly T[]): T | undefined => (items.length === 1 ? items[0] : undefined);

/** Of items that occur equally often, the first. */
export const mostCommon = <T>(items: readonly T[]): T | undefined =>
  groupBy(items, (item) => item).sort((a, b) => b.length - a.length)[0]?.[0];
