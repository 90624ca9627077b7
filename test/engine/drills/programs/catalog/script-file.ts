import { createHash } from 'node:crypto';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cachedFolder } from '../../../../lab/cached-folder';

/** Writes a program into a folder of its own, beside these `node_modules` if any. @returns its path */
export async function scriptFile(name: string, source: string, nodeModules = ''): Promise<string> {
  const digest = createHash('sha256').update(nodeModules).update(source).digest('hex').slice(0, 12);
  const folder = await cachedFolder(`script-${digest}`, async (target) => {
    writeFileSync(join(target, name), source);
    if (nodeModules) symlinkSync(nodeModules, join(target, 'node_modules'));
  });
  return join(folder, name);
}
