import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { HttpError } from './http-error';
import { hasRootPrivileges, isExecutable, runHostProgram } from './programs';

/** Folders that programs write to: each container has its own copy. The rest is hard links to the image's files. */
const WRITABLE_FOLDERS = ['data', 'etc', 'home', 'media', 'mnt', 'root', 'run', 'srv', 'tmp', 'var'];

/** Devices that servers and shells need. */
const DEVICES = ['null', 'zero', 'full', 'random', 'urandom', 'tty'];

/** Adds device files to an image. A copied device file works like the original. */
export async function addDeviceFiles(root: string): Promise<void> {
  mkdirSync(join(root, 'dev'), { recursive: true });
  // Without root, proot shows the host's `/dev` instead.
  if (!hasRootPrivileges) return;
  await runHostProgram(
    'cp',
    '-a',
    '--remove-destination',
    ...DEVICES.map((name) => `/dev/${name}`),
    join(root, 'dev'),
  );
}

/** Creates a container's root folder from its image's. */
export async function createContainerRoot(imageRoot: string, root: string): Promise<void> {
  mkdirSync(root, { mode: 0o755 });
  const namesByCopyFlag = Map.groupBy(readdirSync(imageRoot), (name) =>
    WRITABLE_FOLDERS.includes(name) ? '-a' : '-al',
  );
  await Promise.all(
    [...namesByCopyFlag].map(([flag, names]) =>
      runHostProgram('cp', flag, ...names.map((name) => join(imageRoot, name)), root),
    ),
  );
}

/**
 * The host path of a path in a container. Symbolic links are resolved within the container's root and never lead out of
 * it.
 */
export function hostPathOf(root: string, path: string, followsLastSymlink = true): string {
  const segmentsOf = (text: string): string[] =>
    text.split('/').filter((segment) => segment !== '' && segment !== '.');
  let resolved: string[] = [];
  const remaining = segmentsOf(path);
  for (let linkCount = 0; remaining.length > 0;) {
    const name = remaining.shift() ?? '';
    if (name === '..') {
      resolved.pop();
      continue;
    }
    const target =
      remaining.length > 0 || followsLastSymlink ? linkTarget(join(root, ...resolved, name)) : undefined;
    if (target === undefined) {
      resolved.push(name);
      continue;
    }
    if (++linkCount > 40) throw new HttpError(400, `too many links on the way to ${path}`);
    if (target.startsWith('/')) resolved = [];
    remaining.unshift(...segmentsOf(target));
  }
  return join(root, ...resolved);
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
export function containerHasProgram(root: string, environment: readonly string[], name: string): boolean {
  const path = environment.find((entry) => entry.startsWith('PATH='))?.slice('PATH='.length) ?? '';
  const folders = name.includes('/') ? [''] : path.split(':');
  return folders.some((folder) => isExecutable(hostPathOf(root, `${folder}/${name}`)));
}

export interface ContainerUser {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

/**
 * Looks up `user`, `uid`, `user:group` or `uid:gid` in the container's own passwd and group files.
 * @throws HttpError
 */
export function resolveContainerUser(root: string, userSpec: string): ContainerUser {
  const [user = '', group = ''] = (userSpec || '0').split(':');
  const entry = findPasswdOrGroupEntry(root, 'passwd', user);
  const uid = entry?.[2] ?? user;
  const gid = group ? (findPasswdOrGroupEntry(root, 'group', group)?.[2] ?? group) : (entry?.[3] ?? '0');
  const unresolvedName = [uid, gid].find((id) => !/^\d+$/.test(id));
  if (unresolvedName !== undefined)
    throw new HttpError(400, `unable to find user ${unresolvedName}: no matching entries in passwd file`);
  return { uid: Number(uid), gid: Number(gid), home: entry?.[5] ?? '/' };
}

function findPasswdOrGroupEntry(
  root: string,
  database: 'passwd' | 'group',
  nameOrId: string,
): string[] | undefined {
  const file = hostPathOf(root, `/etc/${database}`);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.map((line) => line.split(':')).find(([name, , id]) => name === nameOrId || id === nameOrId);
}
