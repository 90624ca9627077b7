// @module-tag docker
// @module-tag linux
import { expect, onTestFinished, test } from 'vitest';
import { copyImage } from '../../../lab/engines/docker-at';
import { startIsolatedDocker } from '../../../lab/engines/isolated-docker';
import { run } from '../../../lab/run';
import { uniqueName } from '../../../lab/run-record';

const IMAGE = 'redis:8.0';

test('on the isolated engine, containers reach each other, and there is no route to anything else', async () => {
  const { host, enter, dispose } = await startIsolatedDocker();
  onTestFinished(dispose);
  const [program, ...options] = enter;
  const beside = (line: string) => run(program, [...options, ...line.split(' ')], { timeoutMs: 60_000 });
  const docker = (line: string) => beside(`docker -H ${host} ${line}`);
  const name = uniqueName('isolated');
  await copyImage(IMAGE, host);
  await docker('network create project');
  await docker(`run -d --name ${name} --network project ${IMAGE}`);
  expect(await docker(`run --rm --network project ${IMAGE} redis-cli -h ${name} PING`)).toBe('PONG\n');

  const routes = (await beside('ip route')).trim().split('\n');
  expect(routes.filter((route) => !/^\d\S+ dev (docker0|br-\w+) /.test(route))).toEqual([]);
  // A container with `network_mode: host` must not see this machine's network either.
  const devices = await docker(`run --rm --network host ${IMAGE} cat /proc/net/route`);
  expect(devices.trim().split('\n')).toHaveLength(routes.length + 1);
  expect(await run('docker', ['ps', '-aq', '--filter', `name=${name}`], { timeoutMs: 30_000 })).toBe('');
});
