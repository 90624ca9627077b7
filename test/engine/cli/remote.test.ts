import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTopologyInProcess } from '../../../src/cli/library/start-topology';
import { runProgram } from '../../fixtures/client-programs';
import { COMMAND, cli } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
/** 127.0.0.1 as one number, which the product takes for the name of another machine. */
const HOST = '2130706433';
/** Leads to the engine of this machine. */
const route = createServer();
let engine: string;

beforeAll(async () => {
  const { endpoint } = await fixture.engine();
  route.on('connection', (client) => {
    const socket = connect(endpoint.host.replace('unix://', ''));
    client.pipe(socket).pipe(client);
    for (const one of [client, socket]) one.on('error', () => [client, socket].map((end) => end.destroy()));
  });
  await once(route.listen(0, '127.0.0.1'), 'listening');
  engine = `tcp://${HOST}:${(route.address() as AddressInfo).port}`;
});

afterAll(async () => {
  route.close();
  await fixture.dispose();
});

const UNREACHABLE =
  /Programs on this machine cannot connect: .* on 2130706433\. .*--publish-on set to 0\.0\.0\.0/;

test('no program is sent to its own machine for a topology on another one', async () => {
  const refused = { code: 1, stdout: '', stderr: expect.stringMatching(UNREACHABLE) };
  const program = ['--image', 'redis:8.0', '--', 'echo', 'started'];
  expect(await cli('--engine', engine, 'run', ...program)).toEqual(refused);
  await expect(startTopologyInProcess({ engine, image: 'redis:8.0' })).rejects.toThrow(UNREACHABLE);

  const { name, firstPort } = await fixture.spec('replication', 'redis:8.0');
  const options = ['--image', 'redis:8.0', '--port', `${firstPort}`];
  expect(await cli('--engine', engine, 'up', name, ...options)).toEqual({
    code: 0,
    stdout: expect.stringMatching(new RegExp(`^${name} is ready\\.\n${UNREACHABLE.source}`)),
    stderr: '',
  });
  expect(await cli('--engine', engine, 'env', name)).toEqual(refused);
  expect(await cli('--engine', engine, 'down', name)).toMatchObject({ code: 0 });
});

test('no program is started in a container that has the engine’s socket, but not its ports', {
  tags: ['release'],
}, async () => {
  // Such a container has a network of its own. Only root may create one without a new user.
  const alone = ['--net', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])];
  const run = `exec ${COMMAND} run --image redis:8.0 -- echo started`;
  const ended = runProgram('unshare', [...alone, 'sh', '-c', run]);
  await expect(ended).rejects.toThrow(
    /It could not be verified that the address 127\.0\.0\.1:\d+ reaches node run-.*\n\n$/s,
  );
});
