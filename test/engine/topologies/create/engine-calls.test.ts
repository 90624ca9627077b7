// @module-tag docker

import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LABEL } from '../../../../src/core/stored/labels';
import { copyImage } from '../../../lab/engines/docker-at';
import { type IsolatedDocker, startIsolatedDocker } from '../../../lab/engines/isolated-docker';
import { projectDir } from '../../../lab/paths';
import { run } from '../../../lab/run';

const IMAGE = 'redis:8.0';

// The containers of other tests would cause further listings.
let engine: IsolatedDocker;
beforeAll(async () => {
  engine = await startIsolatedDocker();
  await copyImage(IMAGE, engine.host);
  await callsOfRun(IMAGE, '--replicas', '0');
});
afterAll(() => engine?.dispose());

async function linesOf(...command: string[]): Promise<string[]> {
  const [program, ...args] = [...engine.enter, 'env', `DOCKER_HOST=${engine.host}`, ...command];
  return (await run(program, args, { timeoutMs: 120_000, cwd: projectDir })).trim().split('\n');
}

const callsOfRun = (image: string, ...options: string[]): Promise<string[]> =>
  linesOf(
    ...[process.execPath, '--require', join(__dirname, 'log-requests.cjs'), 'dist/command-line.js'],
    ...['run', '--image', image, ...options, '--', 'true'],
  );

const looksIntoImage = async (image: string): Promise<boolean> =>
  (await callsOfRun(image, '--replicas', '0')).some((call) => /^GET .*\/archive/.test(call));

const volumes = (): Promise<string[]> => linesOf('docker', 'volume', 'ls', '-q');

test.each(['sentinel', 'cluster'])('a run of a %s asks the engine at most 100 times', async (shape) => {
  const calls = await callsOfRun(IMAGE, '--shape', shape, '--clients', 'host');
  // A slow machine renews leases more often, with three calls each. A quiet one takes three leases and renews twice.
  const leaseVolumes = calls.filter((call) => call.startsWith('POST /volumes') && call.includes(LABEL.lease));
  // It also looks into a container whose server does not answer at its port yet.
  const looks = calls.filter((call) => call.endsWith('/exec'));
  const ofSlowness = 3 * Math.max(0, leaseVolumes.length - 5) + Math.min(looks.length, 6);
  expect(calls.length - ofSlowness, calls.join('\n')).toBeLessThanOrEqual(100);
  expect(calls.filter((call) => /^POST \S+\/start/.test(call)).length).toBeGreaterThan(6);
  expect(await volumes()).toEqual([expect.stringMatching(/^redis-topology-lab-image-/)]);
});

test('an image’s record with impossible facts is replaced by examining the image again', async () => {
  const [name = ''] = await volumes();
  const [id] = await linesOf('docker', 'image', 'inspect', '-f', '{{.Id}}', IMAGE);
  const facts = JSON.stringify({ runsAs: { user: '0', capabilities: [] }, ownsFolder: true, moduleConf: '' });
  await linesOf('docker', 'volume', 'rm', name);
  await linesOf(
    'docker',
    'volume',
    'create',
    `--label=${LABEL.image}=${id}`,
    `--label=${LABEL.imageFacts}=${facts}`,
    name,
  );
  expect([await looksIntoImage(IMAGE), await looksIntoImage(IMAGE)]).toEqual([true, false]);
});

test('a tag that has moved is examined again, and the record of a removed image goes', async () => {
  await linesOf('docker', 'create', '--name', 'source', IMAGE);
  for (const user of ['1001', '1002']) {
    await linesOf('docker', 'commit', '--change', `USER ${user}`, 'source', 'own:8.0');
    expect(await looksIntoImage('own:8.0')).toBe(true);
    await linesOf('docker', 'rmi', 'own:8.0');
  }
  await linesOf('docker', 'rm', '--volumes', 'source');
  expect(await volumes()).toHaveLength(2);
});

test('the record of an image goes with the last topology that uses it', async () => {
  const lab = (...args: string[]) => linesOf(process.execPath, 'dist/command-line.js', ...args);
  for (const name of ['first', 'last']) await lab('up', name, '--image', IMAGE, '--replicas', '0');
  await lab('down', 'first');
  expect(await volumes()).toContainEqual(expect.stringMatching(/^redis-topology-lab-image-/));
  await lab('down', 'last');
  expect(await volumes()).toEqual(['']);
});
