import { expect, test } from 'vitest';
import { cli } from '../../../fixtures/command-line';
import { freePort } from '../../../lab/free-port';
import { nextPorts } from '../../../lab/port-blocks';

const KILL = ['run', '--shape', 'cluster', '--image', 'redis:8.0', '--drill', 'kill', '--timeout', '50s'];

const CONNECT = `const redis = new (require('ioredis').Redis)(process.env.REDIS_URL);`;

/** The two keys are on different masters. */
const WORK = `Promise.all([redis.incr('a'), redis.incr('b')])`;

const server = (port: number): string => `${CONNECT} require('http').createServer((_, response) =>
  ${WORK}.then(() => response.end(), () => response.writeHead(503).end())).listen(${port}, '127.0.0.1');`;

async function expectToldOfMoved(...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await cli(...KILL, ...args);
  expect([code, stdout], stderr).toEqual([1, '']);
  expect(stderr).toMatch(/gets MOVED errors from the cluster.*Use a cluster client/s);
  expect(stderr).not.toMatch(/Choose a URL|No connection from|Killing/);
}

test.each([
  ['through our forwarders', []],
  ['directly', ['--port', String(nextPorts().firstPort)]],
])('a web server with a plain client that connects %s is told about MOVED', async (_, options) => {
  const port = await freePort();
  await expectToldOfMoved(
    ...options,
    '--request',
    `http://127.0.0.1:${port}/`,
    '--',
    'node',
    '-e',
    server(port),
  );
});

test.each([
  ['goes on', `setInterval(() => ${WORK}.catch(() => {}), 100);`],
  ['crashes', `${WORK}.catch(() => process.exit(1));`],
])('a worker with a plain client that %s is told about MOVED', { tags: ['release'] }, (_, work) =>
  expectToldOfMoved('--', 'node', '-e', CONNECT + work),
);
