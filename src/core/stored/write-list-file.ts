/** The file in a backup's volume that lists the writes which only its master had. */

import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type { ReplicatedWrite } from '../model/losses/unreplicated-writes';
import { isNumber, isString, listOf, objectWith, optional } from '../model/util/guards';
import { parseJson } from '../model/util/json';
import type { TarFile } from '../model/util/tar-file';

export const UNREPLICATED_WRITES_FILE = 'own-writes.json.gz';

export async function createUnreplicatedWritesFile(writes: readonly ReplicatedWrite[]): Promise<TarFile> {
  const content = await promisify(gzip)(JSON.stringify(writes), { level: 1 });
  return { path: UNREPLICATED_WRITES_FILE, content, mode: 0o600, uid: 0, gid: 0 };
}

const isWrite = objectWith<ReplicatedWrite>({
  offset: isNumber,
  database: optional(isNumber),
  command: isString,
  keys: listOf(isString),
});

/**
 * The writes in the file; undefined if it is not a list of writes.
 * @throws Error if it is not compressed
 */
export async function parseUnreplicatedWritesFile(content: Buffer): Promise<ReplicatedWrite[] | undefined> {
  const writes = parseJson(String(await promisify(gunzip)(content)));
  return Array.isArray(writes) && writes.every(isWrite) ? writes : undefined;
}
