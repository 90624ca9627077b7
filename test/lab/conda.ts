import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from './debian';
import { withLock } from './lock';
import { cacheDir } from './paths';
import { run } from './run';
import { Unavailable } from './unavailable';

/**
 * Installs packages of conda-forge into a folder of the cache, unless that was done before.
 * @returns the folder, whose `bin` has the programs
 * @throws Unavailable
 */
export function condaPackages(name: string, packages: readonly string[]): Promise<string> {
  const prefix = join(cacheDir, 'conda', name);
  // Packages have their folder's path written into them, so it cannot be renamed once it is complete.
  const complete = join(prefix, 'complete');
  return withLock('conda', async () => {
    if (existsSync(complete)) return prefix;
    if (!findProgram('micromamba')) throw new Unavailable(`micromamba, to get ${packages.join(' and ')}`);
    rmSync(prefix, { recursive: true, force: true });
    const options = [
      '--yes',
      '--quiet',
      '--override-channels',
      '--channel',
      'conda-forge',
      '--prefix',
      prefix,
    ];
    await run('micromamba', ['create', ...options, ...packages], { timeoutMs: 600_000 });
    writeFileSync(complete, '');
    return prefix;
  });
}
