import { chmodSync, chownSync, lstatSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** Prefix of whiteout files: `.wh.NAME` deletes NAME of the layers below (OCI image specification). */
const WHITEOUT_PREFIX = '.wh.';
/** Deletes everything that the layers below have in this folder. */
const OPAQUE_WHITEOUT = '.wh..wh..opq';

/** Moves the content of a layer into a root folder that already holds the layers below it. */
export function mergeLayerIntoRoot(layerFolder: string, root: string): void {
  const entries = readdirSync(layerFolder, { withFileTypes: true });
  if (entries.some(({ name }) => name === OPAQUE_WHITEOUT))
    for (const name of readdirSync(root)) rmSync(join(root, name), { recursive: true });
  for (const entry of entries.filter(
    ({ name }) => name.startsWith(WHITEOUT_PREFIX) && name !== OPAQUE_WHITEOUT,
  ))
    rmSync(join(root, entry.name.slice(WHITEOUT_PREFIX.length)), { recursive: true, force: true });
  for (const entry of entries.filter(({ name }) => !name.startsWith(WHITEOUT_PREFIX))) {
    const from = join(layerFolder, entry.name);
    const to = join(root, entry.name);
    const existing = lstatSync(to, { throwIfNoEntry: false });
    // Only folders are merged. Anything else replaces what was there, including symbolic links to folders.
    if (existing && !(existing.isDirectory() && entry.isDirectory())) rmSync(to, { recursive: true });
    if (!entry.isDirectory()) {
      renameSync(from, to);
      continue;
    }
    mkdirSync(to, { recursive: true });
    mergeLayerIntoRoot(from, to);
    const { uid, gid, mode } = lstatSync(from);
    chownSync(to, uid, gid);
    chmodSync(to, mode & 0o7777);
  }
}
