import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, readlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { HttpError, notFoundError } from './http-error';
import { hasRootPrivileges, IMAGE_SERVER_UID } from './programs';
import { hostPathOf } from './root-folder';

/** Without root, everything unpacked belongs to the current user. */
export const TAR_OWNER_FLAGS = hasRootPrivileges
  ? ['-p', '--same-owner', '--numeric-owner']
  : ['-p', '--no-same-owner'];

/**
 * Unpacks an archive with its owners and modes. Existing files are replaced, not written into: they may be hard links
 * to the image's.
 */
export async function unpackArchive(archive: Readable, folder: string): Promise<void> {
  const tar = spawn('tar', ['-x', ...TAR_OWNER_FLAGS, '-C', folder]);
  let stderr = '';
  tar.stderr.on('data', (chunk) => {
    stderr += chunk;
  });
  // tar stops reading at the archive's end, although the stream may go on, or at the first error.
  tar.stdin.on('error', () => {});
  archive.once('close', () => tar.stdin.end());
  archive.pipe(tar.stdin);
  const [code] = await once(tar, 'close');
  archive.unpipe().resume();
  if (code !== 0) throw new HttpError(400, stderr.trim());
  // A client that is still sending would take an early response for a broken connection.
  if (!archive.readableEnded) await once(archive, 'end');
}

/** Writes an archive of a file or folder in a container; its entries begin with that name. @throws HttpError */
export async function packArchive(root: string, path: string, destination: Writable): Promise<void> {
  const source = hostPathOf(root, path, path.endsWith('/.'));
  const ownerFlags = hasRootPrivileges
    ? []
    : [`--owner=+${IMAGE_SERVER_UID}`, `--group=+${IMAGE_SERVER_UID}`];
  const sourceArgs = ['-C', dirname(source), '--', basename(source)];
  const tar = spawn('tar', ['-c', '--numeric-owner', ...ownerFlags, ...sourceArgs], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // The client may have read enough and disconnected.
  await pipeline(tar.stdout, destination).catch(() => tar.kill());
}

/** The value of Docker's X-Docker-Container-Path-Stat header. @throws HttpError if the path does not exist */
export function pathStatHeader(root: string, path: string): string {
  const source = hostPathOf(root, path, path.endsWith('/.'));
  const stats = lstatSync(source, { throwIfNoEntry: false });
  if (!stats) throw notFoundError(`Could not find the file ${path} in the container`);
  const stat = {
    name: basename(source),
    size: stats.size,
    // Docker sends Go's fs.FileMode, whose highest bit marks a folder.
    mode: (stats.mode & 0o777) + (stats.isDirectory() ? 2 ** 31 : 0),
    mtime: stats.mtime.toISOString(),
    linkTarget: stats.isSymbolicLink() ? readlinkSync(source) : '',
  };
  return Buffer.from(JSON.stringify(stat)).toString('base64');
}

/** The folder in a container that an archive is unpacked into. @throws HttpError */
export function extractionFolder(root: string, path: string): string {
  const folder = hostPathOf(root, path);
  const stats = lstatSync(folder, { throwIfNoEntry: false });
  if (!stats) throw notFoundError(`Could not find the file ${path} in the container`);
  if (!stats.isDirectory()) throw new HttpError(400, `extraction point is not a directory: ${path}`);
  return folder;
}
