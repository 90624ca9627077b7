export interface ServerVersion {
  readonly product: 'redis' | 'valkey';
  readonly major: number;
  readonly minor: number;
  readonly full: string;
}

/**
 * Parses the output of `redis-server --version` or `valkey-server --version`, such as "Redis server v=8.0.2 sha=…" or
 * "Valkey server v=9.1.2 sha=…"; undefined if it is neither.
 */
export function parseServerVersion(output: string): ServerVersion | undefined {
  const match = /\b(redis|valkey) server v=((\d+)\.(\d+)[^\s]*)/i.exec(output);
  if (!match) return undefined;
  const [, name = '', full = '', major, minor] = match;
  const product = name.toLowerCase() === 'valkey' ? 'valkey' : 'redis';
  return { product, full, major: Number(major), minor: Number(minor) };
}

/** The version that a running server reports. */
export const serverVersionOf = (facts: {
  readonly product: string;
  readonly version: string;
}): ServerVersion | undefined => parseServerVersion(`${facts.product} server v=${facts.version}`);

/**
 * Whether a server has at least this version. Works for both products, because Valkey continued Redis' numbering from
 * 7.2 on.
 */
export function isVersionAtLeast(version: ServerVersion, major: number, minor: number): boolean {
  return version.major > major || (version.major === major && version.minor >= minor);
}

export interface TaggedVersion extends ServerVersion {
  /** Whether the tag moves on to later minor releases, so that a machine may have any of them. */
  readonly isFloating: boolean;
}

/** The last minor release of the major versions that have ended. */
const LAST_MINOR: Readonly<Record<string, number>> = { 2: 8, 3: 2, 4: 0, 5: 0, 6: 2, 7: 4 };

/** The version that a pull of an image gives, as far as its tag tells. Undefined for a digest without a version. */
export function versionInTag(reference: string): TaggedVersion | undefined {
  const [name = '', digest] = reference.split('@');
  const tag = /:([^:/]+)$/.exec(name)?.[1] ?? 'latest';
  // A variable that is not set decides the version, as in `7.${MINOR}`.
  if (/^[\d.]*\?/.test(tag) && !/^\d+\.\d+\./.test(tag)) return undefined;
  const product = /valkey[^/]*$/.test(name) ? 'valkey' : 'redis';
  const [, major, minor] = /^(\d+)(?:\.(\d+))?(?:$|[.-])/.exec(tag) ?? [];
  const knownMinor = minor === undefined ? LAST_MINOR[major ?? ''] : Number(minor);
  if (knownMinor !== undefined)
    return { product, major: Number(major), minor: knownMinor, full: tag, isFloating: false };
  if (digest !== undefined) return undefined;
  const newest = Number.POSITIVE_INFINITY;
  return { product, major: major ? Number(major) : newest, minor: newest, full: tag, isFloating: true };
}
