// @module-tag linux
// @module-tag release
import { command } from './node-command';
import { testEntry } from './test-entry';

testEntry('ioredis', {
  file: 'ioredis.mjs',
  command,
  variants: [{ title: 'with a wait of 8 s', failure: 'blocking', argument: '8', quietSeconds: 20 }],
});

testEntry('BullMQ', { file: 'bullmq.mjs', command, quietSeconds: 18 });

testEntry('Socket.IO', {
  file: 'socket-io.mjs',
  command,
  variants: [{ title: 'on node-redis', failure: 'subscription', argument: 'node-redis' }],
});
