/** A mirror of Docker Hub, for networks that cannot reach it. One prefix holds for the whole process. */

import { Failure } from '../../model/failure';
import { text } from '../../model/text';

export const REGISTRY_PREFIX_VARIABLE = 'TOPOLOGY_LAB_REGISTRY_PREFIX';

/** Without a dot or a port, Docker would take the host for a user of Docker Hub. */
const PREFIX_PATTERN =
  /^(?:localhost|[a-z\d-]+(?:\.[a-z\d-]+)+|[a-z\d-]+(?=:)|\[[\da-f:]+\])(?::\d{1,5})?(?:\/[a-z\d]+(?:[._-]+[a-z\d]+)*)*$/;

/** Undefined if it is not a host with an optional path. Providers give their mirror as a URL, so that is accepted too. */
export function parseRegistryPrefix(input: string): string | undefined {
  const prefix = input
    .trim()
    .toLowerCase()
    .replace(/^https?:\/\/|\/+$/g, '');
  return PREFIX_PATTERN.test(prefix) ? prefix : undefined;
}

export const REGISTRY_PREFIX_ADVICE = text(
  'Use a host name with an optional port and path, such as mirror.example.com. For a login, use “docker login”.',
);

let prefixSource = (): string | undefined => undefined;

/** Sets where the prefix comes from. If that source has none, {@link REGISTRY_PREFIX_VARIABLE} applies. */
export function setRegistryPrefixSource(source: () => string | undefined): void {
  prefixSource = source;
}

/** Undefined if there is none. @throws Failure, which does not quote it: it may have a password in it */
export function readRegistryPrefix(): string | undefined {
  const configured = prefixSource()?.trim() || process.env[REGISTRY_PREFIX_VARIABLE]?.trim();
  if (!configured) return undefined;
  const prefix = parseRegistryPrefix(configured);
  if (prefix) return prefix;
  throw new Failure(text('The registry prefix is not valid'), {
    next: REGISTRY_PREFIX_ADVICE,
    remedies: ['setRegistryPrefix'],
  });
}

/** An image's name within Docker Hub; undefined if it is in another registry. */
export function dockerHubNameOf(image: string): string | undefined {
  const name = image.replace(/^(?:index\.|registry-1\.)?docker\.io\//, '');
  return /^(?:[^/]*[.:][^/]*|localhost)\//.test(name) ? undefined : name.replace(/^library\/(?!.*\/)/, '');
}

/**
 * Where a mirror may have an image of Docker Hub. Caches keep official images under `library/`, as Docker Hub does; those
 * who push a copy by hand mostly leave that out.
 */
export const imageNamesOnMirror = (prefix: string, name: string): string[] =>
  name.includes('/') ? [`${prefix}/${name}`] : [`${prefix}/library/${name}`, `${prefix}/${name}`];
