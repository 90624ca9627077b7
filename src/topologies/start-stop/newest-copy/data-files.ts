import { posix } from 'node:path';
import type { Engine } from '../../../core/docker/engine';
import { readFile, statFile } from '../../../core/docker/files/files';
import type { DataFiles } from '../../../core/model/copies/examined-copy';
import { snapshotPosition } from '../../../core/model/copies/file-contents';
import type { FilePart } from '../../../core/model/copies/stop-record';
import { isEmptySnapshot } from '../../../core/model/rdb/snapshot-fields';
import type { Startup } from '../../../core/startup/read-startup';
import { readSnapshotBeginning } from '../../backup/snapshots/decode-snapshot';
import { settleAll } from '../../nodes/wait';

/** @returns undefined if there are none @throws Failure */
export async function findDataFiles(
  engine: Engine,
  containerId: string,
  startup: Startup,
): Promise<DataFiles | undefined> {
  const { persistence, snapshotFile } = startup;
  if ((persistence ?? 'aof') === 'aof') {
    const found = await findAppendOnlyFile(engine, containerId, startup);
    if (found || persistence === 'aof') return found;
  }
  return findSnapshot(engine, containerId, snapshotFile);
}

/** @returns undefined if there is none @throws Failure */
export async function findSnapshot(
  engine: Engine,
  containerId: string,
  path: string,
): Promise<DataFiles | undefined> {
  const stat = await statFile(engine, containerId, path);
  if (!stat) return undefined;
  const { bytes } = (await readSnapshotBeginning(engine, containerId, path)) ?? {};
  const position = bytes && snapshotPosition(bytes);
  const content = bytes && isEmptySnapshot(bytes) ? (position ? 'empty' : 'blank') : 'unknown';
  return {
    kind: 'rdb',
    path,
    parts: [],
    content,
    changedAt: stat.changedAt,
    bytes: stat.bytes,
    position,
    isUndecoded: !bytes,
  };
}

/** @returns none if there is no such file @throws Failure */
async function appendOnlyParts(
  engine: Engine,
  containerId: string,
  { appendOnlyManifest }: Startup,
): Promise<FilePart[]> {
  const folder = posix.dirname(appendOnlyManifest);
  const manifest = (await readFile(engine, containerId, appendOnlyManifest))?.toString() ?? '';
  const listed = [...manifest.matchAll(/^file "?([^\s"/]+)"? seq \d+ type [bi]\b/gm)].map(([, name = '']) =>
    posix.join(folder, name),
  );
  // Before Redis 7, it is a single file.
  const single = posix.join(folder, '..', posix.basename(appendOnlyManifest, '.manifest'));
  const parts = await settleAll(
    (listed.length > 0 ? listed : [single]).map(async (path) => {
      const stat = await statFile(engine, containerId, path);
      return stat && { path, bytes: stat.bytes, changedAt: stat.changedAt };
    }),
  );
  return parts.every((part) => part !== undefined) ? parts : [];
}

async function findAppendOnlyFile(
  engine: Engine,
  containerId: string,
  startup: Startup,
): Promise<DataFiles | undefined> {
  const parts = await appendOnlyParts(engine, containerId, startup);
  const [base] = parts;
  const last = parts.at(-1);
  if (!base || !last) return undefined;
  const folder = posix.dirname(startup.appendOnlyManifest);
  const path = posix.dirname(last.path) === folder ? folder : last.path;
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  const found = { kind: 'aof', path, parts, changedAt: last.changedAt, bytes } as const;
  const mayHaveData =
    last.bytes > 0 ||
    parts.length > 2 ||
    (base !== last && (await findSnapshot(engine, containerId, base.path))?.content === 'unknown');
  if (mayHaveData) return { ...found, content: 'unknown' };
  // A rewrite leaves no trace of keys that were deleted.
  return { ...found, content: /\.1\.base\.\w+$/.test(base.path) ? 'blank' : 'empty' };
}
