import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { builtInEngineFolder } from '../../../src/core/docker/built-in-engine';
import { ensureStockClients, PYTHON } from '../../fixtures/client-programs';
import { programOf } from '../../lab/engines/program';
import { projectDir } from '../../lab/paths';
import { documented, installedPackage, testTool } from './installed-package';
import { followTutorial } from './tutorial';

const { project, fixture, run, write, link, expectRemoved } = installedPackage();

test('an empty project installs the package, and its tests survive a failover', async () => {
  write(
    'counter.test.mjs',
    `${documented("from 'node:test'")}after(() => console.log('TOPOLOGY', redis.name));`,
  );
  const said = run('npm', 'test');
  expect(said).toContain('✔ a counter survives a failover');
  await expectRemoved(said);
});

/** Runs a test file with Vitest, which has no configuration in this project. */
function runInVitest(source: string): string {
  const name = 'example.test.ts';
  write(name, source);
  link('vitest');
  return run(process.execPath, join(projectDir, 'node_modules/vitest/vitest.mjs'), 'run', name);
}

test('the cluster of the vitest example loses a master, but no key', { tags: ['release'] }, () => {
  expect(runInVitest(documented("from 'vitest'"))).toContain('1 passed');
});

/** Vitest ends its workers, so a client that stays open would otherwise go unnoticed. */
const CLIENTS_ARE_CLOSED = `
import { Redis as Watched } from 'ioredis';
import * as vitest from 'vitest';
const connects = vitest.vi.spyOn(Watched.prototype, 'connect');
vitest.afterEach(() => {
  vitest.expect(connects.mock.contexts.map(({ status }) => status).filter((status) => status !== 'end')).toEqual([]);
});`;

test('the drill example of the library passes in a new Vitest project, and closes its clients', {
  tags: ['release'],
  timeout: 240_000,
}, () => {
  expect(runInVitest(documented('redis.drill(') + CLIENTS_ARE_CLOSED)).toContain('1 passed');
});

test('the same example works in Jest, which runs it in a context of its own', { tags: ['release'] }, () => {
  const source = documented("from 'vitest'").replace(/^.*not with Jest$/m, '');
  write('cluster.test.js', transformSync(source, { loader: 'ts', format: 'cjs' }).code);
  const report = run(process.execPath, testTool('jest/bin/jest.js'), '--json');
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 1, success: true });
});

test('the Python example survives a failover', { tags: ['release'] }, async () => {
  await ensureStockClients();
  write('example.py', documented('from redis.sentinel'));
  const call = 'import example; example.test_a_counter_survives_a_failover()';
  expect(
    run('npx', '--no-install', 'redis-topology-lab', 'run', '--shape', 'sentinel', '--', PYTHON, '-c', call),
  ).toContain('is now master');
});

test('the tutorial fails a drill and the cluster check, and passes them after its fixes', {
  tags: ['release'],
  timeout: 360_000,
}, async () => {
  write('server.js', readFileSync(join(projectDir, 'docs/examples/server.js'), 'utf8'));
  expect(await followTutorial(project)).toEqual([1, 0, 1, 0]);
});

interface Jobs {
  readonly github: { jobs: { test: { steps: { run?: string }[] } } };
  readonly gitlab: { test: { script: string[] } };
}

test('the jobs of GitHub and GitLab run the tests as they stand in the documentation', {
  tags: ['release'],
}, async () => {
  write('job.test.mjs', "console.log('TOPOLOGY', process.env.REDIS_TOPOLOGY);");
  const github = parseYaml(documented('runs-on:')) as Jobs['github'];
  const gitlab = parseYaml(documented('script:')) as Jobs['gitlab'];
  for (const line of [github.jobs.test.steps.at(-1)?.run, gitlab.test.script.at(-1)]) {
    expect(line).toMatch(/^npx --no-install redis-topology-lab run .* -- npm test$/);
    await expectRemoved(run('sh', '-c', line ?? ''));
  }
});

test('without Docker, the package brings an engine of its own, and removes it when asked to', {
  tags: ['release'],
}, async () => {
  await programOf('proot', ['proot']);
  const data = mkdtempSync(join(tmpdir(), 'no-docker-'));
  const env = { ...process.env, XDG_DATA_HOME: data };
  const cli = (...args: string[]) =>
    execFileSync('npx', ['--no-install', 'redis-topology-lab', ...args], {
      cwd: project,
      encoding: 'utf8',
      env,
    });
  // Hides the socket of this machine's engine, if it has one.
  const hidden = 'mount -t tmpfs none /run && exec env -u DOCKER_HOST -u DOCKER_CONTEXT "$@"';
  const ls = ['-rm', 'sh', '-c', hidden, 'sh', 'npx', '--no-install', 'redis-topology-lab', 'ls', '--json'];
  const list = () =>
    spawnSync('unshare', ls, { cwd: project, encoding: 'utf8', env: { ...env, HOME: data } });
  expect(list()).toMatchObject({
    stdout: '[]\n',
    stderr: expect.stringContaining('the built-in engine was started'),
  });
  expect(list().stderr).not.toContain('built-in');
  expect(cli('--engine', 'built-in', 'ls', '--json')).toBe('[]\n');
  expect(existsSync(builtInEngineFolder(env, ''))).toBe(true);
  cli('remove-engine', '--yes');
  expect(existsSync(builtInEngineFolder(env, ''))).toBe(false);
  rmSync(data, { recursive: true });
});

/** A program that is type-checked. It loses a master of its cluster, and is not the last to hear of it. */
const TYPED = `
import { Cluster } from 'ioredis';
import { startTopology } from 'redis-topology-lab';

await using redis = await startTopology({ shape: 'cluster', image: 'redis:8.0', nodeTimeoutMs: 1000 });
const client = new Cluster(redis.nodes, { natMap: redis.natMap });
await client.set('b', 'kept');
await redis.kill('master');
const read = (): Promise<string | null> => client.get('b').catch(read);
console.log('TOPOLOGY', redis.name, await read());
const wrong = await redis.start('nobody').then(String, String);
console.log(wrong);
client.disconnect();
`;

test('its types are complete, and a cluster that loses a master is gone at the end of its block', {
  tags: ['release'],
}, async () => {
  write('program.mts', TYPED);
  const types = ['--typeRoots', join(projectDir, 'node_modules/@types'), '--types', 'node'];
  const modules = ['--module', 'nodenext', '--target', 'es2023', '--lib', 'es2023,esnext.disposable'];
  const tsc = join(projectDir, 'node_modules/.bin/tsc');
  expect(run(tsc, '--noEmit', '--strict', ...types, ...modules, 'program.mts')).toBe('');

  const said = run(process.execPath, 'program.mts');
  const [, name = '', value] = /TOPOLOGY (\S+) (\S+)/.exec(said) ?? [];
  expect(value).toBe('kept');
  expect(said).toContain(`Error: There is no node nobody: known: ${name}-`);
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('the package is small, carries its licenses, and works in CommonJS too', () => {
  const installed = join(project, 'node_modules/redis-topology-lab');
  const files = readdirSync(installed);
  const size = files.reduce((sum, file) => sum + statSync(join(installed, file)).size, 0);
  // A quarter above the usual size, so that only an accident exceeds it.
  expect(size).toBeLessThan(4_150_000);
  expect(files).toEqual(expect.arrayContaining(['LICENSE', 'README.md', 'ThirdPartyNotices.txt']));
  expect(run('npx', '--no-install', 'redis-topology-lab', '--version')).toMatch(/^\d+\.\d+\.\d+\n$/);
  const kind = "console.log(typeof require('redis-topology-lab').startTopology)";
  expect(run(process.execPath, '--input-type=commonjs', '-e', kind)).toBe('function\n');
});
