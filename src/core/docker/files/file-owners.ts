/**
 * Who owns a file in a container. Docker says so in the file's archive. Podman names the container's user there instead,
 * so a file that is written back that way could no longer be read by a server that has given up root.
 */

import { posix } from 'node:path';
import type { FileOwner } from '../../model/util/tar-file';
import { isPodman } from '../connection/podman';
import { type Engine, requestEngine } from '../engine';
import {
  type ContainerPath,
  fileReadFailedText,
  readTarHeader,
  runScriptOnPath,
  writeContainerFiles,
} from './files';
import type { UnpackedFile } from './tar';

/** The owner of a folder in a container, or undefined if there is no such folder. @throws Failure, Cancelled */
export async function readFolderOwner(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<FileOwner | undefined> {
  const source = { engine, containerId, path, signal };
  const header = await readTarHeader(source);
  if (!header) return undefined;
  return (await readOwnerOnPodman(source)) ?? { uid: header.uid ?? 0, gid: header.gid ?? 0 };
}

/** Gives a file that was read from a container new content, and keeps its owner and mode. @throws Failure, Cancelled */
export async function replaceContainerFile(
  engine: Engine,
  containerId: string,
  path: string,
  file: UnpackedFile,
  content: Buffer,
  signal?: AbortSignal,
): Promise<void> {
  const owner = await readOwnerOnPodman({ engine, containerId, path, signal });
  const updatedFile = { ...file, ...owner, path: posix.basename(path), content };
  await writeContainerFiles(engine, containerId, posix.dirname(path), [updatedFile], { signal });
}

/** A file that is neither in a volume nor in the image was probably written by the owner of its folder. */
const STAT_OWNER_SCRIPT = 'stat -c %u:%g "$1" 2>/dev/null || stat -c %u:%g "$(dirname "$1")"';

/** Undefined on other engines, and if the image has no `stat`. */
async function readOwnerOnPodman(source: ContainerPath): Promise<FileOwner | undefined> {
  const { engine, containerId, path, signal } = source;
  const what = fileReadFailedText(path, containerId);
  if (!(await requestEngine(engine, what, (abortSignal) => isPodman(engine, abortSignal), { signal })))
    return undefined;
  const [, uid, gid] =
    /^(\d+):(\d+)$/m.exec((await runScriptOnPath(source, 'owner', STAT_OWNER_SCRIPT)).output) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}
