import { posix } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile, statContainerFile } from '../../core/docker/files/files';
import type { ServerStartup } from '../../core/docker/servers/read-startup';
import type { DataFiles } from '../../core/model/copies/examined-copy';
import type { DataFilePart } from '../../core/model/copies/stop-record';
import { isEmptyRdb } from '../../core/model/rdb/snapshot-fields';
import { readRdbHeader } from '../data-files/decode-snapshot';
import { awaitAllThenThrow } from '../nodes/wait';
import { readRdbStreamPosition } from './file-contents';

/** @returns undefined if there are none @throws Failure */
export async function findNodeDataFiles(
  engine: Engine,
  containerId: string,
  startup: ServerStartup,
): Promise<DataFiles | undefined> {
  const { persistence, snapshotFile } = startup;
  if ((persistence ?? 'aof') === 'aof') {
    const aofFiles = await findAppendOnlyFile(engine, containerId, startup);
    if (aofFiles || persistence === 'aof') return aofFiles;
  }
  return findRdbFile(engine, containerId, snapshotFile);
}

/** @returns undefined if there is none @throws Failure */
export async function findRdbFile(
  engine: Engine,
  containerId: string,
  path: string,
): Promise<DataFiles | undefined> {
  const stat = await statContainerFile(engine, containerId, path);
  if (!stat) return undefined;
  const { bytes } = (await readRdbHeader(engine, containerId, path)) ?? {};
  const position = bytes && readRdbStreamPosition(bytes);
  const content = bytes && isEmptyRdb(bytes) ? (position ? 'empty' : 'blank') : 'unknown';
  return {
    kind: 'rdb',
    path,
    aofParts: [],
    content,
    changedAt: stat.modifiedAt,
    bytes: stat.bytes,
    position,
    hasUnknownCompression: !bytes,
  };
}

/** @returns none if there is no such file @throws Failure */
async function findAppendOnlyParts(
  engine: Engine,
  containerId: string,
  { appendOnlyManifest }: ServerStartup,
): Promise<DataFilePart[]> {
  const folder = posix.dirname(appendOnlyManifest);
  const manifest = (await readContainerFile(engine, containerId, appendOnlyManifest))?.toString() ?? '';
  const manifestPaths = [...manifest.matchAll(/^file "?([^\s"/]+)"? seq \d+ type [bi]\b/gm)].map(
    ([, name = '']) => posix.join(folder, name),
  );
  // Before Redis 7, it is a single file.
  const singleFilePath = posix.join(folder, '..', posix.basename(appendOnlyManifest, '.manifest'));
  const parts = await awaitAllThenThrow(
    (manifestPaths.length > 0 ? manifestPaths : [singleFilePath]).map(async (path) => {
      const stat = await statContainerFile(engine, containerId, path);
      return stat && { path, bytes: stat.bytes, changedAt: stat.modifiedAt };
    }),
  );
  return parts.every((part) => part !== undefined) ? parts : [];
}

async function findAppendOnlyFile(
  engine: Engine,
  containerId: string,
  startup: ServerStartup,
): Promise<DataFiles | undefined> {
  const parts = await findAppendOnlyParts(engine, containerId, startup);
  const [basePart] = parts;
  const lastPart = parts.at(-1);
  if (!basePart || !lastPart) return undefined;
  const folder = posix.dirname(startup.appendOnlyManifest);
  const path = posix.dirname(lastPart.path) === folder ? folder : lastPart.path;
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const files = { kind: 'aof', path, aofParts: parts, changedAt: lastPart.changedAt, bytes } as const;
  const mayHaveData =
    lastPart.bytes > 0 ||
    parts.length > 2 ||
    (basePart !== lastPart && (await findRdbFile(engine, containerId, basePart.path))?.content === 'unknown');
  if (mayHaveData) return { ...files, content: 'unknown' };
  // A rewrite leaves no trace of keys that were deleted.
  return { ...files, content: /\.1\.base\.\w+$/.test(basePart.path) ? 'blank' : 'empty' };
}
