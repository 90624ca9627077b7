import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { installPackages } from '../../lab/debian';
import { cacheDir } from '../../lab/paths';
import { tryRun } from '../../lab/run';
import { timedSay } from '../../lab/say';
import { Unavailable } from '../../lab/unavailable';
import { PYTHON } from '../connection-code/client-programs';

const VERSION = '8.1.0';

/** Provides a newer redis-py than Debian's. @returns its folder, for PYTHONPATH @throws Unavailable */
export async function currentRedisPy(): Promise<string> {
  const folder = join(cacheDir, `redis-py-${VERSION}`);
  if (existsSync(join(folder, 'redis'))) return folder;
  const pip = (...args: string[]) => tryRun(PYTHON, ['-m', 'pip', ...args], { timeoutMs: 120_000 });
  if ((await pip('--version')).code !== 0) await installPackages(['python3-pip'], timedSay());
  if ((await pip('install', '--target', folder, `redis==${VERSION}`)).code !== 0)
    throw new Unavailable(`redis-py ${VERSION} from PyPI`);
  return folder;
}
