/** Groups the items that have the same key, in order of appearance. */
export const groupBy = <T>(items: readonly T[], keyOf: (item: T) => unknown): [T, ...T[]][] =>
  [...Map.groupBy(items, (item) => keyOf(item)).values()] as [T, ...T[]][];

/** One item for each key, in order of appearance. Of items with the same key, the last one stays. */
export const distinctBy = <T>(items: readonly T[], keyOf: (item: T) => unknown): T[] => [
  ...new Map(items.map((item) => [keyOf(item), item])).values(),
];

/** One item for each key, in order of appearance. Of items with the same key, the first one stays. */
export const firstOfEach = <T>(items: readonly T[], keyOf: (item: T) => unknown): T[] =>
  groupBy(items, keyOf).map(([first]) => first);

export const onlyItem = <T>(items: readonly T[]): T | undefined =>
  items.length === 1 ? items[0] : undefined;

/** Of items that occur equally often, the first. */
export const mostCommon = <T>(items: readonly T[]): T | undefined =>
  groupBy(items, (item) => item).sort((a, b) => b.length - a.length)[0]?.[0];

interface Cache<K, V> {
  has(key: K): boolean;
  get(key: K): V | undefined;
  set(key: K, value: V): unknown;
}

/** The value of a key in a map, which gets a new one if it has none. */
export function getOrCreate<K, V>(cache: Cache<K, V>, key: K, create: (key: K) => NoInfer<V>): V {
  const existingValue = cache.get(key);
  if (existingValue !== undefined || cache.has(key)) return existingValue as V;
  const value = create(key);
  cache.set(key, value);
  return value;
}

/**
 * Computes a result once for each object, and keeps it as long as the object exists. A cluster view stays the same
 * object while its content is unchanged (see core/monitor/polling.ts), so its results last across rounds of polling.
 */
export function memoizeByObject<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const cache = new WeakMap<K, V>();
  return (key) => getOrCreate(cache, key, compute);
}
