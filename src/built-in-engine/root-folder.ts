import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Refusal } from './http';
import { isExecutable, isPrivileged, run } from './programs';

/** Folders that programs write to: each container has its own copy. The rest is hard links to the image's files. */
const WRITTEN = ['data', 'etc', 'home', 'media', 'mnt', 'root', 'run', 'srv', 'tmp', 'var'];

/** Devices that servers and shells need. */
const DEVICES = ['null', 'zero', 'full', 'random', 'urandom', 'tty'];

/** Adds device files to an image. A copied device file works like the original. */
export async function addDevices(root: string): Promise<void> {
  mkdirSync(join(root, 'dev'), { recursive: true });
  // Without root, proot shows the host's `/dev` instead.
  if (!isPrivileged) return;
  await run('cp', '-a', '--remove-destination', ...DEVICES.map((name) => `/dev/${name}`), join(root, 'dev'));
}

/** Creates a container's root folder from its image's. */
export async function copyRoot(image: string, root: string): Promise<void> {
  mkdirSync(root, { mode: 0o755 });
  const entries = Map.groupBy(readdirSync(image), (name) => (WRITTEN.includes(name) ? '-a' : '-al'));
  await Promise.all(
    [...entries].map(([how, names]) => run('cp', how, ...names.map((name) => join(image, name)), root)),
  );
}

/**
 * The host path of a path in a container. Symbolic links are resolved within the container's root and never lead out of
 * it.
 */
export function pathIn(root: string, path: string, followLast = true): string {
  const words = (text: string): string[] => text.split('/').filter((word) => word !== '' && word !== '.');
  let reached: string[] = [];
  const ahead = words(path);
  for (let links = 0; ahead.length > 0;) {
    const name = ahead.shift() ?? '';
    if (name === '..') {
      reached.pop();
      continue;
    }
    const target = ahead.length > 0 || followLast ? linkTarget(join(root, ...reached, name)) : undefined;
    if (target === undefined) {
      reached.push(name);
      continue;
    }
    if (++links > 40) throw new Refusal(400, `too many links on the way to ${path}`);
    if (target.startsWith('/')) reached = [];
    ahead.unshift(...words(target));
  }
  return join(root, ...reached);
}

function linkTarget(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    // Not a link, or nothing there at all: whoever uses the path will report it.
    return undefined;
  }
}

/** Whether a container has a program of that name or path. */
export function hasProgram(root: string, environment: readonly string[], name: string): boolean {
  const path = environment.find((entry) => entry.startsWith('PATH='))?.slice('PATH='.length) ?? '';
  const folders = name.includes('/') ? [''] : path.split(':');
  return folders.some((folder) => isExecutable(pathIn(root, `${folder}/${name}`)));
}

export interface User {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

/** Looks up `user`, `uid`, `user:group` or `uid:gid` in the container's own passwd and group files. @throws Refusal */
export function userIn(root: string, wanted: string): User {
  const [user = '', group = ''] = (wanted || '0').split(':');
  const entry = findEntry(root, 'passwd', user);
  const uid = entry?.[2] ?? user;
  const gid = group ? (findEntry(root, 'group', group)?.[2] ?? group) : (entry?.[3] ?? '0');
  const unknown = [uid, gid].find((id) => !/^\d+$/.test(id));
  if (unknown !== undefined)
    throw new Refusal(400, `unable to find user ${unknown}: no matching entries in passwd file`);
  return { uid: Number(uid), gid: Number(gid), home: entry?.[5] ?? '/' };
}

function findEntry(root: string, list: 'passwd' | 'group', nameOrId: string): string[] | undefined {
  const file = pathIn(root, `/etc/${list}`);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.map((line) => line.split(':')).find(([name, , id]) => name === nameOrId || id === nameOrId);
}
