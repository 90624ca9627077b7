import { join } from 'node:path';
import { cachedFolder } from '../cached-folder';
import { condaPackages } from '../conda';
import { findProgram } from '../debian';
import { aptRoot } from '../images/apt-root';
import { packageFile } from '../images/packages';
import { withLock } from '../lock';
import { run, tryRun } from '../run';

/**
 * Debian 12 has only Compose 1. conda-forge has the newest, and that of Debian 13 also runs on 12.
 * @returns the folder of `docker-compose`
 * @throws Unavailable
 */
export async function currentCompose(): Promise<string> {
  if (findProgram('micromamba') || !findProgram('apt-get'))
    return join(await condaPackages('docker-compose', ['docker-compose']), 'bin');
  const folder = await cachedFolder('docker-compose-trixie', (partial) =>
    withLock('images', async () => {
      const file = await packageFile(await aptRoot('trixie'), 'docker-compose');
      await run('dpkg-deb', ['-x', file, partial], { timeoutMs: 60_000 });
    }),
  );
  return join(folder, 'usr/libexec/docker/cli-plugins');
}

/** The words that start a current Compose: Docker's own plugin, if it has one. @throws Unavailable */
export async function composeCommand(): Promise<[string, ...string[]]> {
  const { code } = await tryRun('docker', ['compose', 'version'], { timeoutMs: 30_000 });
  return code === 0 ? ['docker', 'compose'] : [join(await currentCompose(), 'docker-compose')];
}
