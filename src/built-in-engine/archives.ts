import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, readlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { notFound, Refusal } from './http';
import { isPrivileged, SERVER } from './programs';
import { pathIn } from './root-folder';

/** Without root, everything unpacked belongs to the current user. */
export const KEEPING_OWNERS = isPrivileged
  ? ['-p', '--same-owner', '--numeric-owner']
  : ['-p', '--no-same-owner'];

/**
 * Unpacks an archive with its owners and modes. Existing files are replaced, not written into: they may be hard links
 * to the image's.
 */
export async function unpack(archive: Readable, folder: string): Promise<void> {
  const tar = spawn('tar', ['-x', ...KEEPING_OWNERS, '-C', folder]);
  let words = '';
  tar.stderr.on('data', (piece) => {
    words += piece;
  });
  // tar stops reading at the archive's end, although the stream may go on, or at the first error.
  tar.stdin.on('error', () => {});
  archive.once('close', () => tar.stdin.end());
  archive.pipe(tar.stdin);
  const [code] = await once(tar, 'close');
  archive.unpipe().resume();
  if (code !== 0) throw new Refusal(400, words.trim());
  // A client that is still sending would take an early response for a broken connection.
  if (!archive.readableEnded) await once(archive, 'end');
}

/** Writes an archive of a file or folder in a container; its entries begin with that name. @throws Refusal */
export async function pack(root: string, path: string, to: Writable): Promise<void> {
  const source = pathIn(root, path, path.endsWith('/.'));
  const owner = isPrivileged ? [] : [`--owner=+${SERVER}`, `--group=+${SERVER}`];
  const what = ['-C', dirname(source), '--', basename(source)];
  const tar = spawn('tar', ['-c', '--numeric-owner', ...owner, ...what], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // The client may have read enough and disconnected.
  await pipeline(tar.stdout, to).catch(() => tar.kill());
}

/** The value of Docker's X-Docker-Container-Path-Stat header. @throws Refusal if the path does not exist */
export function pathStat(root: string, path: string): string {
  const source = pathIn(root, path, path.endsWith('/.'));
  const found = lstatSync(source, { throwIfNoEntry: false });
  if (!found) throw notFound(`Could not find the file ${path} in the container`);
  const stat = {
    name: basename(source),
    size: found.size,
    // Docker sends Go's fs.FileMode, whose highest bit marks a folder.
    mode: (found.mode & 0o777) + (found.isDirectory() ? 2 ** 31 : 0),
    mtime: found.mtime.toISOString(),
    linkTarget: found.isSymbolicLink() ? readlinkSync(source) : '',
  };
  return Buffer.from(JSON.stringify(stat)).toString('base64');
}

/** The folder in a container that an archive is unpacked into. @throws Refusal */
export function folderFor(root: string, path: string): string {
  const folder = pathIn(root, path);
  const found = lstatSync(folder, { throwIfNoEntry: false });
  if (!found) throw notFound(`Could not find the file ${path} in the container`);
  if (!found.isDirectory()) throw new Refusal(400, `extraction point is not a directory: ${path}`);
  return folder;
}
