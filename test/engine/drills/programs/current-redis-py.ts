import { join } from 'node:path';
import { condaPackages } from '../../../lab/conda';

/** Provides a package from conda-forge. @returns the Python that has it @throws Unavailable */
export async function condaPython(name: string, version: string, ...more: string[]): Promise<string> {
  return join(await condaPackages(`${name}-${version}`, [`${name}=${version}`, ...more]), 'bin', 'python');
}

/** Provides a newer redis-py than Debian's. @returns the Python that has it @throws Unavailable */
export const currentRedisPy = (): Promise<string> => condaPython('redis-py', '7.4.0');
