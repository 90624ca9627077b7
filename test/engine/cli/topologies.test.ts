import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { killContainer } from '../../../src/core/docker/containers/containers';
import { formatTopologyFile } from '../../../src/topologies/topology-file/topology-file';
import { cli } from '../../fixtures/command-line';
import { Fixture } from '../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'cli-'));
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

test('a topology from a file is created, inspected and removed, and a conflicting option is refused', async () => {
  const spec = await fixture.spec('sentinel', 'redis:8.0', { auth: 'password' });
  const { name } = spec;
  const file = join(folder, 'any.redis-topology.json');
  writeFileSync(file, formatTopologyFile(spec));

  const up = await cli('up', file);
  expect(up).toMatchObject({ code: 0, stderr: '' });
  expect(up.stdout).toContain(`${name} is ready: redis://default:…@127.0.0.1:${spec.firstPort}\n`);
  const again = await cli('up', file, '--json');
  expect(again.code).toBe(0);
  expect(JSON.parse(again.stdout).environment.REDIS_URL).toBe(`redis://127.0.0.1:${spec.firstPort}`);

  expect(await cli('up', file, '--replicas', '1')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${name} exists, but was not created with replicas=1`),
  });

  const listed = JSON.parse((await cli('ls', '--json')).stdout);
  expect(listed).toContainEqual(expect.objectContaining({ name, shape: 'sentinel', managed: true }));
  const healthy = await cli('status', file);
  expect(healthy.stdout).toMatch(new RegExp(`^✔ ${name}: .*2 of 2 replicas in sync`));
  expect(healthy.code).toBe(0);

  const told = JSON.parse((await cli('env', name, '--json')).stdout);
  expect(told).toMatchObject({ REDIS_TOPOLOGY: name, REDIS_PORT: String(spec.firstPort) });
  expect(told.REDIS_URL).toBe(`redis://default:${told.REDIS_PASSWORD}@127.0.0.1:${spec.firstPort}`);
  for (const { stdout } of [up, again]) expect(stdout).not.toContain(told.REDIS_PASSWORD);
  expect((await cli('env', name)).stdout).toContain(`export REDIS_PASSWORD=${told.REDIS_PASSWORD}\n`);

  await fixture.monitor.refresh();
  const replica = fixture.monitor.store.topologies.find((t) => t.name === name)?.nodes[1];
  await killContainer(await fixture.engine(), replica?.container?.id ?? '', 'SIGKILL');
  const hurt = await cli('status', name, '--json');
  expect(hurt.code).toBe(1);
  expect(JSON.parse(hurt.stdout).health.sentence).toContain(replica?.name);

  expect(await cli('down', file, 'no-such')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^There is no topology no-such: known: /),
  });
  expect(await cli('down', file)).toEqual({ code: 0, stdout: `${name} was removed.\n`, stderr: '' });
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('options change what a file says', { tags: ['release'] }, async () => {
  const file = join(folder, 'changed.redis-topology.json');
  writeFileSync(file, '{ "shape": "sentinel", "image": "redis:no-such-tag", "replicas": 1 }');
  const fewer = ['--image', 'redis:8.0', '--sentinels', '1'];
  const run = await cli('run', '--file', file, ...fewer, '--', 'sh', '-c', 'echo $REDIS_SENTINELS');
  expect(run).toEqual({ code: 0, stdout: expect.stringMatching(/^[\d.]+:\d+\n$/), stderr: '' });
});

test('a cluster that is run from a file redirects its clients to the published ports', {
  tags: ['release'],
}, async () => {
  const file = join(folder, 'cluster.redis-topology.json');
  writeFileSync(file, '{ "shape": "cluster", "image": "redis:8.0", "replicasPerMaster": 0 }');
  const hosts = `const redis = new (require('ioredis').Redis)(process.env.REDIS_URL);
    redis.cluster('SLOTS').then((all) => console.log(all.map((one) => one[2][0]).join())).then(() => redis.quit());`;
  const run = await cli('run', '--file', file, '--', process.execPath, '-e', hosts);
  expect(run).toEqual({ code: 0, stdout: '127.0.0.1,127.0.0.1,127.0.0.1\n', stderr: '' });
});

test('“down --keep-data” does not stop nodes whose data is only in memory, unless told to', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { persistence: 'none' }));
  const [master] = t.nodes;
  if (!master) throw new Error('a master');
  await fixture.run(master, 'SET', 'k', 'v');
  const refused = await cli('down', t.name, '--keep-data');
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/will be lost: \S+ \(keys: 1\).*--accept-loss/s),
  });
  expect(await fixture.run(master, 'GET', 'k')).toBe('v');
  expect(await cli('down', t.name, '--keep-data', '--yes')).toMatchObject({ code: 0 });
});
