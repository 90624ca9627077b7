/**
 * Caches the last result until an argument changes, compared by identity. patch.ts skips a description that is the same
 * object. The arguments must include everything that the result depends on.
 */
export function memoizeLast<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result {
  let last: { readonly args: Args; readonly result: Result } | undefined;
  return (...args) => {
    if (!last || last.args.length !== args.length || args.some((part, i) => part !== last?.args[i])) {
      last = { args, result: compute(...args) };
    }
    return last.result;
  };
}

/** More than a page ever shows at once. */
const MAX_ENTRIES = 4096;

/** Like {@link memoizeLast}, with one cached result per key. */
export function memoizeLastByKey<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (key: string, ...args: Args) => Result {
  const memosByKey = new Map<string, (...args: Args) => Result>();
  return (key, ...args) => {
    let memoized = memosByKey.get(key);
    if (!memoized) {
      if (memosByKey.size >= MAX_ENTRIES) memosByKey.clear();
      memoized = memoizeLast(compute);
      memosByKey.set(key, memoized);
    }
    return memoized(...args);
  };
}
