/** Podman takes every mount of a stopped container for a folder, so it cannot archive a file that is mounted by itself. */

import { posix } from 'node:path';
import { errorMessage } from '../../model/failure';
import { inspectContainer } from '../containers/containers';
import { runOnce } from '../containers/helper-container';
import type { Engine } from '../engine';
import { LABEL } from '../labels';
import type { UnpackedFile } from './tar';

const MOUNT_IS_NO_FOLDER = /intended-new-root directory .* not a directory/;

/**
 * Reads such a file in a container with the same mounts.
 * @param error why its archive could not be read
 * @throws that error, if it has another cause or this way fails too; Failure, Cancelled
 */
export async function readMountedFile(
  engine: Engine,
  containerId: string,
  path: string,
  error: unknown,
  signal?: AbortSignal,
): Promise<UnpackedFile> {
  if (!MOUNT_IS_NO_FOLDER.test(errorMessage(error))) throw error;
  const { Image } = await inspectContainer(engine, containerId, signal);
  const program = {
    entrypoint: ['sh', '-c', 'stat -c %a:%u:%g "$1" && base64 "$1"', 'sh', path],
    labels: { [LABEL.probe]: 'file' },
    volumesFrom: containerId,
  };
  const { exitCode, output } = await runOnce(engine, Image, program, signal);
  const [, mode = '', uid, gid, content] = /^(\d+):(\d+):(\d+)\n(.*)$/s.exec(output) ?? [];
  if (exitCode !== 0 || content === undefined) throw error;
  return {
    path: posix.basename(path),
    content: Buffer.from(content, 'base64'),
    mode: Number.parseInt(mode, 8),
    uid: Number(uid),
    gid: Number(gid),
  };
}
