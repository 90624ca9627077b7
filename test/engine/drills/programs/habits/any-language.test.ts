// @module-tag release
import { expect, test } from 'vitest';
import { cli } from '../../../../fixtures/command-line';
import { freePort } from '../../../../lab/free-port';
import { expectToPass } from './compare';
import { IMAGE } from './drill-side-by-side';
import { habitCommand } from './habits';

test('run says what to add for a web server that gets no requests', async () => {
  const words = [...(await habitCommand('Node')), 'shop', 'web', `${await freePort()}`];
  const { code, stderr } = await cli(
    'run',
    '--image',
    IMAGE,
    '--replicas',
    '0',
    '--drill',
    'freeze',
    '--',
    ...words,
  );
  expect([code, stderr]).toEqual([1, expect.stringContaining('add --request')]);
});

const IN_CONTAINER = `trap exit TERM
for unit in $(seq 600); do
  redis-cli -u "$REDIS_URL" sadd units $unit 2>&1 | grep -qx 1 && echo "$(date +%s%3N) ok $unit"; sleep 0.25
done`;

test('a program in a container reaches an endpoint', {
  tags: ['docker', 'linux'],
}, async () => {
  const docker = `docker run --rm --add-host host.docker.internal:host-gateway -e REDIS_URL --entrypoint sh ${IMAGE}`;
  const words = ['sh', '-c', `REDIS_URL=$REDIS_CONTAINER_URL exec ${docker} -c "$0"`, IN_CONTAINER];
  const options = ['--endpoint', '--endpoint-host', '0.0.0.0', '--auth', 'password'];
  await expectToPass('redis-cli, run, container', 'per-request', options, words);
});
