import { pythonWith } from '../install-clients';
import { scriptFile } from './script-file';

// redis-py 8 has a socket timeout by default, and so does not show most of these failures.
export const PACKAGES = ['redis==7.4.0', 'django==6.1.4', 'django-redis==7.0.0', 'rq==3.1.0'];

export const command = async (source: string): Promise<string[]> => [
  ...(await pythonWith(...PACKAGES)),
  await scriptFile('program.py', source),
];
