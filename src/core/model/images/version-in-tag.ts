import type { ServerVersion } from './server-version';

export interface TaggedVersion extends ServerVersion {
  /** Whether the tag moves on to later minor releases, so that a machine may have any of them. */
  readonly isFloating: boolean;
}

/** The last minor release of the major versions that have ended. */
const LAST_MINOR: Readonly<Record<string, number>> = { 2: 8, 3: 2, 4: 0, 5: 0, 6: 2, 7: 4 };

/** What a pull of an image gives now, as far as its tag tells. Undefined for a digest without a version. */
export function versionInTag(reference: string): TaggedVersion | undefined {
  const [name = '', digest] = reference.split('@');
  const tag = /:([^:/]+)$/.exec(name)?.[1] ?? 'latest';
  // A variable that is not set decides the version, as in `7.${MINOR}`.
  if (/^[\d.]*\?/.test(tag) && !/^\d+\.\d+\./.test(tag)) return undefined;
  const product = /valkey[^/]*$/.test(name) ? 'valkey' : 'redis';
  const [, major, minor] = /^(\d+)(?:\.(\d+))?(?:$|[.-])/.exec(tag) ?? [];
  const known = minor === undefined ? LAST_MINOR[major ?? ''] : Number(minor);
  if (known !== undefined)
    return { product, major: Number(major), minor: known, full: tag, isFloating: false };
  if (digest !== undefined) return undefined;
  const newest = Number.POSITIVE_INFINITY;
  return { product, major: major ? Number(major) : newest, minor: newest, full: tag, isFloating: true };
}
