import { join } from 'node:path';
import { aptRoot } from '../../../lab/images/apt-root';
import { packageFile } from '../../../lab/images/packages';
import { Rootfs } from '../../../lab/images/rootfs';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';

const docker = (...args: string[]): Promise<string> => run('docker', args, { timeoutMs: 120_000 });

export const removeImage = async (image: string): Promise<void> => void (await docker('rmi', image));

/**
 * Makes an image from redis:8.0.
 * @param changes Dockerfile instructions
 * @param fill adds files to a container of it
 */
export async function derivedImage(
  changes: readonly string[],
  fill: (container: string) => Promise<void> = async () => {},
): Promise<string> {
  const name = uniqueName('t-derived');
  await docker('create', '--name', name, '--network', 'none', 'redis:8.0');
  try {
    await fill(name);
    await docker('commit', ...changes.flatMap((change) => ['--change', change]), name, `${name}:8.0`);
  } finally {
    await docker('rm', '--volumes', name);
  }
  return `${name}:8.0`;
}

/** redis:8.0 with Perl, which the official image has and the substitute lacks. */
export async function imageWithPerl(): Promise<string> {
  const look = ['--entrypoint', 'sh', 'redis:8.0', '-c', 'command -v perl; true'];
  if ((await docker('run', '--rm', '--network', 'none', ...look)).trim() !== '') return derivedImage([]);
  return derivedImage([], async (container) => {
    const apt = await aptRoot('trixie');
    const root = new Rootfs();
    try {
      await root.unpack([await packageFile(apt, 'perl-base'), await packageFile(apt, 'libcrypt1')]);
      await docker('cp', join(root.dir, 'usr'), `${container}:/`);
    } finally {
      root.remove();
    }
  });
}
