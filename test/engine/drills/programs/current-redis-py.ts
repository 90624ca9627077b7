import { virtualEnvWith } from './install-clients';

/**
 * Provides a newer redis-py than Debian's. It stays at 7.4, because redis-py 8 has a socket timeout by default, and so does
 * not show the failures that the tests cure.
 * @returns the Python that has it
 * @throws Unavailable
 */
export const currentRedisPy = (): Promise<string> => virtualEnvWith('redis==7.4.0');
