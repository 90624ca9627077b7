import { join } from 'node:path';
import { condaPackages } from '../conda';
import { tryRun } from '../run';

/** Debian 12 has only Compose 1. @returns the folder of `docker-compose` @throws Unavailable */
export async function currentCompose(): Promise<string> {
  return join(await condaPackages('docker-compose', ['docker-compose']), 'bin');
}

/** The words that start a current Compose: Docker's own plugin, if it has one. @throws Unavailable */
export async function composeCommand(): Promise<[string, ...string[]]> {
  const { code } = await tryRun('docker', ['compose', 'version'], { timeoutMs: 30_000 });
  return code === 0 ? ['docker', 'compose'] : [join(await currentCompose(), 'docker-compose')];
}
