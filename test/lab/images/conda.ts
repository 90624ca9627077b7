import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { condaPackages } from '../conda';
import { run } from '../run';
import type { Rootfs } from './rootfs';

const files = [
  ['bin/redis-cli', 'usr/bin/redis-cli'],
  ['bin/redis-benchmark', 'usr/bin/redis-benchmark'],
  // Under the name of Debian's packages, in which the server comes with the tools.
  ['bin/redis-server', 'usr/bin/redis-check-rdb'],
  // The programs look for libraries in ../lib.
  ['lib/libssl.so.3', 'usr/lib/libssl.so.3'],
  ['lib/libcrypto.so.3', 'usr/lib/libcrypto.so.3'],
] as const;

/**
 * Adds the Redis programs of conda-forge, which has versions that Debian lacks. Needs `micromamba`.
 *
 * @returns the full version
 */
export async function addRedisFromConda(root: Rootfs, version: string): Promise<string> {
  const prefix = await condaPackages(`redis-${version}`, [`redis-server=${version}`]);
  for (const [from, to] of files) copyFileSync(join(prefix, from), join(root.dir, to));
  const said = await run(join(prefix, 'bin/redis-server'), ['--version'], { timeoutMs: 10_000 });
  return /v=(\S+)/.exec(said)?.[1] ?? version;
}
