/**
 * Who owns a file in a container. Docker says so in the file's archive. Podman names the container's user there instead,
 * so a file that is written back that way could no longer be read by a server that has given up root.
 */

import { posix } from 'node:path';
import { isPodman } from '../connection/podman';
import { type Engine, request } from '../engine';
import { probePath, putFiles, readHeader, type Source, unreadable } from './files';
import type { Owner, UnpackedFile } from './tar';

/** The owner of a folder in a container, or undefined if there is no such folder. @throws Failure, Cancelled */
export async function ownerOfFolder(
  engine: Engine,
  containerId: string,
  path: string,
  signal?: AbortSignal,
): Promise<Owner | undefined> {
  const source = { engine, containerId, path, signal };
  const stated = await readHeader(source);
  if (!stated) return undefined;
  return (await ownerOnPodman(source)) ?? { uid: stated.uid ?? 0, gid: stated.gid ?? 0 };
}

/** Gives a file that was read from a container new content, and keeps its owner and mode. @throws Failure, Cancelled */
export async function replaceFile(
  engine: Engine,
  containerId: string,
  path: string,
  file: UnpackedFile,
  content: Buffer,
  signal?: AbortSignal,
): Promise<void> {
  const owner = await ownerOnPodman({ engine, containerId, path, signal });
  const changed = { ...file, ...owner, path: posix.basename(path), content };
  await putFiles(engine, containerId, posix.dirname(path), [changed], { signal });
}

/** A file that is neither in a volume nor in the image was probably written by the owner of its folder. */
const STAT = 'stat -c %u:%g "$1" 2>/dev/null || stat -c %u:%g "$(dirname "$1")"';

/** Undefined on other engines, and if the image has no `stat`. */
async function ownerOnPodman(source: Source): Promise<Owner | undefined> {
  const { engine, containerId, path, signal } = source;
  const what = unreadable(path, containerId);
  if (!(await request(engine, what, (abortSignal) => isPodman(engine, abortSignal), { signal })))
    return undefined;
  const [, uid, gid] = /^(\d+):(\d+)$/m.exec((await probePath(source, 'owner', STAT)).output) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}
