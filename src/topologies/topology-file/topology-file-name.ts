import { keySlot } from '../../core/model/slots/key-slot';

/** File name suffix of topology files, such as `orders.redis-topology.json`. */
export const TOPOLOGY_FILE_SUFFIX = '.redis-topology.json';

/** Finds topology files. VS Code's globs are case-sensitive. */
export const TOPOLOGY_FILE_GLOB = '**/*[rR]edis-[tT]opology.[jJ][sS][oO][nN]';

const SUFFIX_PATTERN = /[._-]?redis-topology\.json$/i;

export const fileNameOf = (path: string): string => path.split(/[\\/]/).pop() ?? '';

export const isTopologyFile = (path: string): boolean => SUFFIX_PATTERN.test(fileNameOf(path));

/** The closest valid name of a topology: `my-app` for `My_App`. */
export function toTopologyName(desiredName: string): string {
  const unaccented = desiredName.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
  const name = unaccented.replace(/[^a-z0-9-]+/g, '-').replace(/^-+|-+$/g, '');
  if (name !== '' && name.length <= 40 && !/(?![a-z])\p{L}/u.test(unaccented)) return name;
  // The number keeps names apart that differ only in what is left out, such as two Chinese ones.
  return `${name.slice(0, 34) || 'redis'}-${keySlot(unaccented)}`;
}

/**
 * The name of a topology whose file does not state one: that of the file or, for a plain `redis-topology.json`, of its
 * folder, as in Docker Compose.
 * @param path absolute
 */
export function topologyNameFromPath(path: string): string {
  const [file = '', folder = ''] = path.split(/[\\/]/).reverse();
  return toTopologyName(file.replace(SUFFIX_PATTERN, '') || folder || 'redis');
}

/** Scheme of documents that show a spec; the text is in the query of their URI, and its file in the fragment. */
export const SPEC_URI_SCHEME = 'redis-topology-spec';
