// @module-tag release
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectDir } from '../../lab/paths';
import { documented, installedPackage, testTool } from './installed-package';

const { project, fixture, run, write, link } = installedPackage();

const USES_CLUSTER = `async () => {
  const client = new Cluster([process.env.REDIS_URL]);
  process.stdout.write('TOPOLOGY ' + process.env.REDIS_TOPOLOGY + ' VISIT ' + (await client.incr('visits')) + '\\n');
  client.disconnect();
}`;

/** Two files have counted in one topology, which is gone afterwards. */
async function expectShared(said: string): Promise<void> {
  const seen = [...said.matchAll(/TOPOLOGY (test-\w+) VISIT (\d)/g)];
  expect(seen.map(([, , count]) => count).sort(), said).toEqual(['1', '2']);
  await expect.poll(() => fixture.leftovers(seen[0]?.[1] ?? ''), { timeout: 30_000 }).toEqual([]);
}

test('Jest has one topology for a whole suite', async () => {
  write('redis-setup.cjs', documented('// redis-setup.cjs'));
  for (const name of ['a', 'b'])
    write(`${name}.test.js`, `const { Cluster } = require('ioredis'); test('counts', ${USES_CLUSTER});`);
  await expectShared(
    run(process.execPath, testTool('jest/bin/jest.js'), '--globalSetup=./redis-setup.cjs', '-w=2'),
  );
});

test('Vitest has one topology for a whole suite', async () => {
  link('vitest');
  write('redis-setup.mjs', documented('// redis-setup.mjs'));
  write('vitest.config.mjs', "export default { test: { globals: true, globalSetup: './redis-setup.mjs' } };");
  for (const name of ['a', 'b'])
    write(`${name}.test.mjs`, `import { Cluster } from 'ioredis'; test('counts', ${USES_CLUSTER});`);
  await expectShared(run(process.execPath, join(projectDir, 'node_modules/vitest/vitest.mjs'), 'run'));
});

test('Mocha has one topology for a whole suite', async () => {
  write('redis-setup.mjs', documented('// redis-setup.mjs'));
  for (const name of ['a', 'b'])
    write(`${name}.spec.mjs`, `import { Cluster } from 'ioredis'; it('counts', ${USES_CLUSTER});`);
  const mocha = join(projectDir, 'node_modules/.bin/mocha');
  await expectShared(run(process.execPath, mocha, '--require', './redis-setup.mjs', '*.spec.mjs'));
});

test('several topologies run at once, in the library and on the command line', () => {
  const use = `
    import { Cluster, Redis } from 'ioredis';
    const nodes = (process.env.CLUSTER_NODES ?? process.env.REDIS_CLUSTER_NODES).split(',');
    const clients = [new Redis(process.env.CACHE_URL), new Cluster(nodes.map((one) => 'redis://' + one))];
    console.log('COUNTS', ...(await Promise.all(clients.map((client) => client.incr('a')))));
    for (const client of clients) client.disconnect();`;
  write('several.mjs', documented('const [cache, cluster]') + use);
  expect(run(process.execPath, 'several.mjs')).toBe('COUNTS 1 1\n');
  write('nested.test.mjs', use);
  expect(run('sh', '-c', documented('CACHE_URL=$REDIS_URL'))).toContain('COUNTS 1 1');
});

test('a test in a container reaches a cluster', { tags: ['docker'] }, () => {
  expect(run('sh', '-c', documented('docker run --rm --network'))).toBe('OK\n');
});

test('nock, fake timers, jsdom and execSync do not get in the way', () => {
  write(
    'tools.test.js',
    `jest.useFakeTimers();
    test('starts', async () => {
      const redis = await require('redis-topology-lab').startTopology({ replicas: 0, forward: true });
      const ping = "require('net').connect(" + redis.nodes[0].port + ", '127.0.0.1').once('data', (said) => process.exit(said[0] === 43 ? 0 : 1)).write('PING\\\\r\\\\n')";
      require('node:child_process').execFileSync(process.execPath, ['-e', ping]);
      expect(await redis.status()).toStrictEqual([{ name: expect.any(String), role: 'master', state: 'running', port: expect.any(Number), slots: [] }]);
      await redis.remove();
    }, 60_000);`,
  );
  write('nock.cjs', `require(${JSON.stringify(testTool('nock'))}).default.disableNetConnect();`);
  const environment = `--env=${testTool('jest-environment-jsdom')}`;
  const report = run(
    process.execPath,
    '-r',
    './nock.cjs',
    testTool('jest/bin/jest.js'),
    '-i',
    environment,
    '--json',
  );
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 1, success: true });
});

const TYPED = `
import { startTopology, type TopologyOptions } from 'redis-topology-lab';
declare const fromEnvironment: string | undefined;
declare const parsed: Record<string, unknown>;
const inferred = { persistence: 'rdb', appRights: 'full', quorum: 2 };
const through = <T extends TopologyOptions>(options: T) => startTopology(options);
void startTopology();
void startTopology({ shape: 'sentinel', quorum: 2, persistence: 'none', auth: 'users', appRights: 'readOnly' });
void startTopology({ quorum: '2', maxmemoryMb: null, firstSentinelPort: fromEnvironment, persistence: 'AOF' });
void startTopology({ quorum: parsed.quorum, persistence: parsed.persistence, $schema: '' });
void startTopology(inferred).then((redis) => redis.apply({ quorum: 3, maxmemoryMb: null }));
void startTopology(parsed);
void through({ shape: 'cluster', ...inferred });
// @ts-expect-error
void startTopology({ shap: 'cluster' });
// @ts-expect-error
void startTopology({ quorum: 'two' });
// @ts-expect-error
void startTopology({ quorum: true });
// @ts-expect-error
void startTopology({ persistence: 'disk' });
// @ts-expect-error
void startTopology({ appRights: 'all' });
`;

test.each([
  ['4.9', () => testTool('typescript/bin/tsc')],
  ['today', () => join(projectDir, 'node_modules/.bin/tsc')],
])('TypeScript of %s refuses wrong options, and takes all that work', (_, tsc) => {
  write('typed.ts', TYPED);
  const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022', '--typeRoots', 'none'];
  const { status, stdout } = spawnSync(tsc(), [...flags, 'typed.ts'], { cwd: project, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});
