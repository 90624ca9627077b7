import { canInstallPackages, findProgram } from '../../scripts/bootstrap/programs.mjs';
import { withLock } from './lock';
import { run } from './run';
import type { Say } from './say';
import { Unavailable } from './unavailable';

export { canInstallPackages, findProgram };

/** Debian 13 has the `docker` command in a package of its own. */
export const DOCKER_COMMAND = 'docker-cli | docker.io';

let listsAreFresh = false;

/**
 * Installs Debian packages without recommended ones. Runs `apt-get update` at most once per process.
 * @param packages names, or alternatives such as `a | b`
 * @throws Unavailable where packages cannot be installed
 */
export async function installPackages(packages: readonly string[], say: Say): Promise<void> {
  if (!canInstallPackages()) throw new Unavailable(`${packages.join(' and ')} to be installed`);
  // RUNLEVEL=1 keeps packages from starting their services: we start and stop what we need.
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' };
  say(`installing on this machine, with apt-get: ${packages.join(', ')}`);
  // Test files that run side by side may each need a package, and apt fails if another one is at work.
  await withLock('apt', async () => {
    if (!listsAreFresh) {
      await run('apt-get', ['update', '-qq'], { timeoutMs: 180_000, env });
      listsAreFresh = true;
    }
    await run('apt-get', ['satisfy', '-y', '-qq', '--no-install-recommends', ...packages], {
      timeoutMs: 600_000,
      env,
    });
  });
}
