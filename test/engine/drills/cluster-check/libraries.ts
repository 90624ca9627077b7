import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PYTHON } from '../../../fixtures/client-programs';
import { installPackages } from '../../../lab/debian';
import { withLock } from '../../../lab/lock';
import { cacheDir } from '../../../lab/paths';
import { run, tryRun } from '../../../lab/run';
import { timedSay } from '../../../lab/say';

/** Not among the project's dependencies, because only the long tests need them. */
const dependencies = {
  '@keyv/redis': '6.3.0',
  '@socket.io/redis-adapter': '8.3.0',
  'bee-queue': '2.0.0',
  bottleneck: '2.19.5',
  bull: '4.16.5',
  bullmq: '6.9.14',
  'connect-redis': '11.0.0',
  'express-session': '1.19.0',
  ioredis: '5.11.1',
  keyv: '6.3.0',
  'rate-limiter-flexible': '11.10.0',
  redis: '6.4.0',
  'redis-5': 'npm:redis@5.12.5',
  redlock: '5.0.0-beta.2',
  'socket.io': '4.8.4',
};

/** Installs the scenarios' libraries from npm. @returns their `node_modules` */
export async function nodeLibraries(): Promise<string> {
  const manifest = JSON.stringify({ private: true, dependencies });
  const folder = join(cacheDir, `libraries-${createHash('sha1').update(manifest).digest('hex').slice(0, 8)}`);
  await withLock('libraries', async () => {
    if (existsSync(join(folder, 'package-lock.json'))) return;
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'package.json'), manifest);
    const options = ['--ignore-scripts', '--legacy-peer-deps=false', '--omit=optional', '--prefix', folder];
    await run('npm', ['install', ...options], { cwd: folder, timeoutMs: 180_000 });
  });
  return join(folder, 'node_modules');
}

/** Provides Debian's redis-py and Celery. @returns the Python that has them @throws Unavailable */
export async function debianPython(): Promise<string> {
  const { code } = await tryRun(PYTHON, ['-c', 'import redis, celery'], { timeoutMs: 60_000 });
  if (code !== 0) await installPackages(['python3-redis', 'python3-celery'], timedSay());
  return PYTHON;
}
