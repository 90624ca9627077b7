/** Keeps compiled code for the next start, as Node does for npm. Compiling is a quarter of the time of a short command. */
import { lstatSync, mkdirSync, statSync } from 'node:fs';
import Module from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Applies to the files that are loaded afterwards. Without a usable folder, it does nothing. */
export function enableCompileCache(): void {
  if (process.env.NODE_DISABLE_COMPILE_CACHE) return;
  try {
    // Node does not check who owns its default folder.
    const folder = createPrivateCacheFolder();
    if (folder !== undefined) Module.enableCompileCache(folder);
  } catch {
    // A full or read-only disk only costs time, so the cache's errors are not the command's.
  }
}

/** Undefined if another user could write to it, and so have us run their code. */
function createPrivateCacheFolder(): string | undefined {
  const uid = process.getuid?.();
  const parent = statSync(tmpdir());
  // Without the sticky bit, whoever can write to a folder can replace what is in it.
  const isWritableByOthers = (parent.mode & 0o022) !== 0 && (parent.mode & 0o1000) === 0;
  if (uid !== undefined && (isWritableByOthers || ![0, uid].includes(parent.uid))) return undefined;
  const folder = join(
    tmpdir(),
    `redis-topology-lab.compiled-${uid ?? 'user'}-${process.version}-${process.arch}`,
  );
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const stats = lstatSync(folder);
  // On Windows, each user has a temporary folder of their own.
  const isPrivate = uid === undefined || (stats.uid === uid && (stats.mode & 0o077) === 0);
  return stats.isDirectory() && isPrivate ? folder : undefined;
}
