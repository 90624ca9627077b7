import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../lab/debian';
import { cacheDir } from '../../lab/paths';
import { run } from '../../lab/run';
import { Unavailable } from '../../lab/unavailable';

const VERSION = '7.4.0';

/** Provides a newer redis-py than Debian's. @returns the Python that has it @throws Unavailable */
export async function currentRedisPy(): Promise<string> {
  const prefix = join(cacheDir, `redis-py-${VERSION}`);
  const python = join(prefix, 'bin', 'python');
  if (existsSync(python)) return python;
  if (!findProgram('micromamba')) throw new Unavailable('micromamba, to get a current redis-py');
  const wanted = ['--override-channels', '--channel', 'conda-forge', `redis-py=${VERSION}`];
  await run('micromamba', ['create', '--yes', '--quiet', '--prefix', prefix, ...wanted], {
    timeoutMs: 180_000,
  });
  return python;
}
