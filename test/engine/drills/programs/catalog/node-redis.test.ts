// @module-tag linux
// @module-tag weekly
import { command } from './node-command';
import { testEntry, WITH_PASSWORD } from './test-entry';

testEntry('node-redis', {
  file: 'node-redis.mjs',
  command,
  variants: [
    WITH_PASSWORD,
    { title: 'beside a healthy ioredis client', failure: 'silentEndpoint', argument: 'ioredis' },
  ],
});

testEntry('GLIDE', { file: 'glide.mjs', command });

testEntry('express-session', { file: 'express-session.mjs', command });
