import { keySlot } from '../../core/model/slots/key-slot';

/** File name suffix of topology files, such as `orders.redis-topology.json`. */
export const FILE_ENDING = '.redis-topology.json';

/** Finds topology files. VS Code's globs are case-sensitive. */
export const FILE_GLOB = '**/*[rR]edis-[tT]opology.[jJ][sS][oO][nN]';

const ENDING = /[._-]?redis-topology\.json$/i;

export const baseName = (path: string): string => path.split(/[\\/]/).pop() ?? '';

export const isTopologyFile = (path: string): boolean => ENDING.test(baseName(path));

/** The closest valid name of a topology: `my-app` for `My_App`. */
export function toTopologyName(wanted: string): string {
  const plain = wanted.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
  const name = plain.replace(/[^a-z0-9-]+/g, '-').replace(/^-+|-+$/g, '');
  if (name !== '' && name.length <= 40 && !/(?![a-z])\p{L}/u.test(plain)) return name;
  // The number keeps names apart that differ only in what is left out, such as two Chinese ones.
  return `${name.slice(0, 34) || 'redis'}-${keySlot(plain)}`;
}

/**
 * The name of a topology whose file does not state one: that of the file or, for a plain `redis-topology.json`, of its
 * folder, as in Docker Compose.
 * @param path absolute
 */
export function nameFromFile(path: string): string {
  const [file = '', folder = ''] = path.split(/[\\/]/).reverse();
  return toTopologyName(file.replace(ENDING, '') || folder || 'redis');
}

/** Scheme of documents that show a spec; the text is in the query of their URI, and its file in the fragment. */
export const SPEC_SCHEME = 'redis-topology-spec';
