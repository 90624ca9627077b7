import { nodeModulesWith } from '../install-clients';
import { scriptFile } from './script-file';

const PACKAGES = [
  'ioredis@6.2.0',
  'redis@6.4.0',
  'bullmq@6.9.14',
  '@valkey/valkey-glide@2.5.2',
  'socket.io@4.8.4',
  '@socket.io/redis-adapter@8.3.0',
  'express@5.3.0',
  'express-session@1.19.0',
  'connect-redis@11.0.0',
];

/** Runs a program beside the pinned libraries. */
export const command = async (source: string): Promise<string[]> => [
  process.execPath,
  await scriptFile('program.mjs', source, await nodeModulesWith(...PACKAGES)),
];
