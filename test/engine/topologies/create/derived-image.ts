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
