export interface ServerVersion {
  readonly product: 'redis' | 'valkey';
  readonly major: number;
  readonly minor: number;
  readonly full: string;
}

/** The product and version that a server names in INFO, or in a snapshot. For Valkey that is `valkey_version`. */
export interface ReportedVersion {
  readonly product: ServerVersion['product'];
  readonly version: string;
}

interface MajorMinorVersion {
  readonly major: number;
  readonly minor: number | undefined;
}

/** The numbers at the start of a version such as `7.2.4`; undefined if it does not start with a number. */
export function parseMajorMinorVersion(version: string): MajorMinorVersion | undefined {
  const [, major, minor] = /^(\d+)(?:\.(\d+))?/.exec(version) ?? [];
  if (major === undefined) return undefined;
  return { major: Number(major), minor: minor === undefined ? undefined : Number(minor) };
}

/** Undefined unless the version has a major and a minor number. */
export function serverVersionOf({ product, version }: ReportedVersion): ServerVersion | undefined {
  const release = parseMajorMinorVersion(version);
  if (release?.minor === undefined) return undefined;
  return { product, full: version, major: release.major, minor: release.minor };
}

/**
 * Parses the output of `redis-server --version` or `valkey-server --version`, such as "Redis server v=8.0.2 sha=…" or
 * "Valkey server v=9.1.2 sha=…"; undefined if it is neither.
 */
export function parseServerVersion(output: string): ServerVersion | undefined {
  const [, name = '', version = ''] = /\b(redis|valkey) server v=(\d\S*)/i.exec(output) ?? [];
  return serverVersionOf({ product: name.toLowerCase() === 'valkey' ? 'valkey' : 'redis', version });
}

/** Turns `7.2.4` into `7.2`. */
export const withoutPatchNumber = (version: string): string => version.split('.', 2).join('.');

/** Compares with a version that comes from data. To find out what a server can do, use `server-capabilities.ts`. */
export function isVersionAtLeast(release: MajorMinorVersion, major: number, minor: number): boolean {
  return release.major > major || (release.major === major && (release.minor ?? 0) >= minor);
}

export interface ImageTagVersion extends ServerVersion {
  /** Whether the tag moves on to later minor releases, so that a machine may have any of them. */
  readonly isFloating: boolean;
}

/** The last minor release of the major versions that have ended. */
const LAST_MINOR: Readonly<Record<string, number>> = { 2: 8, 3: 2, 4: 0, 5: 0, 6: 2, 7: 4 };

/** The version that a pull of an image gives, as far as its tag tells. Undefined for a digest without a version. */
export function versionInImageTag(reference: string): ImageTagVersion | undefined {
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
