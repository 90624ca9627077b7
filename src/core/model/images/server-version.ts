/** The server in an image. */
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
  const found = /\b(redis|valkey) server v=((\d+)\.(\d+)[^\s]*)/i.exec(output);
  if (!found) return undefined;
  const [, name = '', full = '', major, minor] = found;
  const product = name.toLowerCase() === 'valkey' ? 'valkey' : 'redis';
  return { product, full, major: Number(major), minor: Number(minor) };
}

/** The version that a running server reports. */
export const versionOf = (facts: {
  readonly product: string;
  readonly version: string;
}): ServerVersion | undefined => parseServerVersion(`${facts.product} server v=${facts.version}`);

/**
 * Whether a server has at least this version. Works for both products, because Valkey continued Redis' numbering from
 * 7.2 on.
 */
export function atLeast(v: ServerVersion, major: number, minor: number): boolean {
  return v.major > major || (v.major === major && v.minor >= minor);
}
