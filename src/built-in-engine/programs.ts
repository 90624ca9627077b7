import { execFile, spawnSync } from 'node:child_process';
import { accessSync, constants, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { unsupportedError } from './http-error';

/**
 * Whether we can give files to other users, change a program's root directory and create device files. That takes root,
 * but root in a container may lack the last right, as it does in Podman. Then proot is needed, as for any other user.
 */
export const hasRootPrivileges = process.getuid?.() === 0 && canCreateDevices();

function canCreateDevices(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'built-in-engine-'));
  const { status } = spawnSync('cp', ['-a', '/dev/null', folder]);
  rmSync(folder, { recursive: true });
  return status === 0;
}

/**
 * The user that servers run as in official images. Without root, all files are ours but appear to belong to this user.
 */
export const IMAGE_SERVER_UID = 999;

/** Runs a program of this machine. @throws Error with the program's error output if it fails */
export async function runHostProgram(program: string, ...args: string[]): Promise<void> {
  await promisify(execFile)(program, args, { maxBuffer: 16 * 1024 * 1024 });
}

/** The path of a program on this machine. @throws HttpError if it is not installed */
export function requireHostProgramPath(name: string, packageName: string): string {
  const folders = `${process.env.PATH ?? ''}:/usr/sbin:/usr/bin:/sbin:/bin`.split(':');
  const path = folders.map((folder) => join(folder, name)).find(isExecutable);
  if (!path) throw unsupportedError(`run servers without the program "${name}": install "${packageName}"`);
  return path;
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
