import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { withLock } from './lock';
import { cacheDir } from './paths';

/** Fills a folder of the cache, unless that was done before. @returns its path */
export async function cachedFolder(
  name: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const folder = join(cacheDir, name);
  await withLock(name, async () => {
    if (existsSync(folder)) return;
    const partial = `${folder}.partial`;
    mkdirSync(partial, { recursive: true });
    await fill(partial);
    renameSync(partial, folder);
  });
  return folder;
}
