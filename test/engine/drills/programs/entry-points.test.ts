import { readFileSync } from 'node:fs';
import { Cluster } from 'ioredis';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { Scratch } from '../../../fixtures/client-programs';
import { cli, succeed } from '../../../fixtures/command-line';
import { commandOf, type Recipe, startLogging } from './own-log';

const scratch = new Scratch();
afterAll(() => scratch.dispose());

const CLUSTER = ['--shape', 'cluster', '--image', 'redis:8.6', '--set', 'nodeTimeoutMs=1000'];

const shop: Recipe = { name: 'shop', library: 'ioredis' };

test('run --drill fails a program that loses writes, and says what to change', async () => {
  const junit = scratch.file('drill.xml', '');
  const { code, stdout, stderr } = await cli(
    'run',
    ...CLUSTER,
    '--drill',
    'freeze',
    '--hold',
    '2s',
    '--junit',
    junit,
    '--',
    ...commandOf(shop),
  );
  expect(stdout, stderr.slice(-500)).toMatch(
    /\nThe drill failed\. shop hung, was interrupted for [\d.]+ s, and (may have )?lost (\d+|up) to \d+ writes\./,
  );
  expect(stdout).toMatch(/\n {4}slotsRefreshInterval: 2000\n\nThe drill failed\. .*\n$/);
  expect(readFileSync(junit, 'utf8')).toMatch(/name="shop survives".*\n\s*<failure /);
  const xml = readFileSync(junit, 'utf8');
  expect(xml).toContain('<testsuite name="Failure drill on cluster (freeze)"');
  expect(xml).not.toMatch(/name="[^"]*run-[\da-f]{8}/);
  expect(code).toBe(1);
});

test('run --drill passes a program that survives, prints only JSON, and stops the program', {
  tags: ['release'],
}, async () => {
  const cured = commandOf({ ...shop, fix: ['slotsRefreshInterval: 2000'] });
  const { code, stdout } = await cli('run', ...CLUSTER, '--drill', 'freeze', '--json', '--', ...cured);
  // It shares the command's standard error, which has been closed by now.
  expect(JSON.parse(stdout).programs).toMatchObject([{ name: 'shop', verdict: 'survived', outcome: 'back' }]);
  expect(code).toBe(0);
});

test('run --drill proves nothing about a program that has ended', async () => {
  const single = ['--replicas', '0', '--image', 'redis:8.6'];
  const { code, stderr } = await cli('run', ...single, '--drill', 'freeze', '--', process.execPath, '-e', '');
  expect([code, stderr]).toEqual([1, expect.stringContaining('exited with code 0 before the drill began')]);
});

test('after a failover, --watch-clients names the program whose script is missing, and no other', {
  tags: ['release'],
}, async () => {
  await using redis = await startTopologyInProcess({ shape: 'sentinel', image: 'redis:8.0', replicas: 1 });
  const recipes = [
    { ...shop, work: 'script' },
    { name: 'jobs', library: 'ioredis', work: 'queue' },
  ] as const;
  const programs = await startLogging(recipes, redis.env);
  const result = JSON.parse(await succeed('failover', redis.name, '--watch-clients', '--json'));
  for (const program of programs) program.stop();
  expect(result.programs).toMatchObject([
    { name: 'shop', verdict: 'failed', summary: expect.stringContaining('NOSCRIPT') },
    { verdict: 'survived' },
    { verdict: 'survived' },
  ]);
});

test.each([[[]], [['--drill', 'freeze']], [['--check-cluster']]])(
  '--program-output writes the program’s stdout and stderr to the file with %j',
  async (more) => {
    const file = scratch.file('output.log', 'old');
    const program = [process.execPath, '-e', 'console.log(6 * 7007); console.error(6 * 8008)'];
    const { stdout, stderr } = await cli(
      'run',
      '--replicas',
      '0',
      '--image',
      'redis:8.6',
      ...more,
      '--program-output',
      file,
      '--',
      ...program,
    );
    expect(readFileSync(file, 'utf8')).toBe('42042\n48048\n');
    expect(stdout + stderr).not.toMatch(/42042|48048/);
  },
);

test('the limits of a drill are refused without one', async () => {
  const { code, stderr } = await cli('run', '--max-lost', '0', '--', 'true');
  expect([code, stderr]).toEqual([2, expect.stringContaining("'--max-lost' needs '--drill <fault>'")]);
});

test('the library tells about a client of the test itself, also with users', {
  tags: ['release'],
}, async () => {
  await using redis = await startTopologyInProcess({
    shape: 'cluster',
    image: 'valkey/valkey:9.1',
    nodeTimeoutMs: 1000,
    auth: 'users',
  });
  const redisOptions = { connectionName: 'shop', username: 'app', password: redis.password };
  const client = new Cluster(redis.nodes, { redisOptions }).on('error', () => {});
  const counts: number[] = [];
  const load = setInterval(
    () =>
      client.incr('b').then(
        (count) => counts.push(count),
        () => {},
      ),
    100,
  );
  onTestFinished(() => {
    clearInterval(load);
    client.disconnect();
  });
  const { programs, lostWrites } = await redis.drill({ fault: 'freeze', holdMs: 2000 });
  const lost = counts.length - (counts.at(-1) ?? 0);
  expect(lost).toBeGreaterThan(0);
  expect(programs).toMatchObject([{ name: 'shop', verdict: 'failed', hung: true }]);
  expect(Math.abs((programs[0]?.lostWrites ?? 0) - lost)).toBeLessThanOrEqual(1);
  expect(lostWrites).toBe(0);
});
