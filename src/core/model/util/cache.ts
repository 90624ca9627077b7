interface Cache<K, V> {
  has(key: K): boolean;
  get(key: K): V | undefined;
  set(key: K, value: V): unknown;
}

/** The value of a key in a map, which gets a new one if it has none. */
export function getOrCreate<K, V>(cache: Cache<K, V>, key: K, create: (key: K) => NoInfer<V>): V {
  const known = cache.get(key);
  if (known !== undefined || cache.has(key)) return known as V;
  const value = create(key);
  cache.set(key, value);
  return value;
}

/**
 * Works out a result once for each object, and keeps it as long as that exists. A cluster view stays the same object while
 * its content is unchanged (`following` in core/monitor/polling.ts), so its results last across rounds of polling.
 */
export function oncePer<K extends object, V>(workOut: (key: K) => V): (key: K) => V {
  const known = new WeakMap<K, V>();
  return (key) => getOrCreate(known, key, workOut);
}
