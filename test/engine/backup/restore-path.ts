export type RestorePath = 'keys' | 'snapshots' | 'snapshots, compared by key';

/** How a restore or an import that has succeeded brought its data in, by the steps that it reported. */
export function pathOf({ steps }: { readonly steps: readonly string[] }): RestorePath | undefined {
  const has = (pattern: RegExp): boolean => steps.some((step) => pattern.test(step));
  if (has(/^Restoring keys/)) return 'keys';
  if (!has(/ is loading its snapshot$/)) return undefined;
  return has(/^The checksums differ/) ? 'snapshots, compared by key' : 'snapshots';
}
