import { expect, onTestFinished, test } from 'vitest';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import { render } from '../../../../src/core/model/text';
import { readSpecDifferences } from '../../../../src/topologies/apply/apply';
import { CannotChangeInPlaceFailure } from '../../../../src/topologies/apply/apply-plan';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ApplyFixture, file, only } from '../../../fixtures/apply-fixture';
import { Fixture, work } from '../../../fixtures/fixture';
import { serverImage } from '../../../lab/chosen-image';

const fixture = new ApplyFixture();
const mb = (n: number): string => String(n * 2 ** 20);

async function crashAndStart(): Promise<void> {
  await killNodes(
    { monitor: fixture.monitor, operation: work() },
    fixture.dataNodes.map(({ id }) => id),
  );
  await fixture.startAll(fixture.id);
  await waitUntilTopologyVerified({ monitor: fixture.monitor, operation: work() }, fixture.id, 30_000);
}

test('an edited file changes size and settings, for good and in every window', {
  tags: ['core'],
  timeout: 120_000,
}, async () => {
  await fixture.begin('replication', 'redis:7.0', { replicas: 0, extraConfig: ['timeout 300'] });
  const other = new Fixture();
  onTestFinished(() => other.dispose());
  await other.monitor.relistTopologies();
  const extraConfig = ['notify-keyspace-events KEA', 'loglevel warning'];
  await fixture.apply(file({ shape: 'replication', replicas: 1, maxmemoryMb: 64, extraConfig }));
  await other.see(fixture.id, 'the new spec', 20_000, ({ spec }) => spec?.maxmemoryMb === 64);
  expect(other.get(fixture.id).spec).toMatchObject({
    image: serverImage('redis:7.0'),
    replicas: 1,
    extraConfig,
  });
  await crashAndStart();
  expect(await fixture.setting('maxmemory')).toEqual([mb(64), mb(64)]);
  expect(await fixture.setting('timeout')).toEqual(['0', '0']);
  expect(await fixture.setting('loglevel')).toEqual(['warning', 'warning']);
});

test('a change that is invalid, impossible or rejected by one node leaves all nodes unchanged', async () => {
  await fixture.begin('replication', 'valkey/valkey:9.1', { replicas: 1 });
  const { spec } = fixture.get(fixture.id);
  await expect(fixture.propose(only({ extraConfig: ['maxmemory-policy oldest'] }))).rejects.toThrow(
    /oldest.*allkeys-lru/,
  );
  await expect(fixture.propose(only({ extraConfig: ['max-memory 1'] }))).rejects.toThrow(/max-memory/);
  await expect(fixture.propose(only({ tls: true }))).rejects.toThrow(CannotChangeInPlaceFailure);
  const master = fixture.master(fixture.id);
  await fixture.run(master, 'ACL', 'SETUSER', 'default', '-config|set');
  await expect(fixture.apply(only({ persistence: 'rdb', extraConfig: ['hz 20'] }))).rejects.toThrow(
    `${master.name} did not accept the new settings: NOPERM`,
  );
  expect(await fixture.setting('hz')).toEqual(['10', '10']);
  expect(fixture.get(fixture.id).spec).toEqual(spec);
  expect(fixture.get(fixture.id).unfinishedChange).toBeUndefined();
  await crashAndStart();
  expect(await fixture.setting('appendonly')).toEqual(['yes', 'yes']);
}, 120_000);

test('a lower memory limit evicts only if that is accepted, also when the data grew after planning', async () => {
  await fixture.begin('replication', 'redis:8.6', { replicas: 0 });
  const master = fixture.master(fixture.id);
  const request = only({ maxmemoryMb: 10, extraConfig: ['maxmemory-policy allkeys-lru'] });
  const early = await fixture.propose(request);
  expect(early.losses).toEqual([]);
  for (let i = 0; i < 20; i++) await fixture.run(master, 'SETRANGE', `k${i}`, '1000000', 'x');
  await expect(early.run(work())).rejects.toThrow(LossNotAcceptedFailure);
  expect(await fixture.run(master, 'DBSIZE')).toBe(20);
  await fixture.apply(request, { ...work(), acceptLoss: true });
  expect(await fixture.run(master, 'DBSIZE')).toBeLessThan(11);
  await fixture.apply(only({ maxmemoryMb: null }));
  expect(await fixture.setting('maxmemory')).toEqual(['0']);
}, 120_000);

test('a crash right after persistence was switched loses nothing', async () => {
  await fixture.begin('replication', 'redis:7.0', { replicas: 0, persistence: 'none' });
  for (const [seed, persistence] of ['aof', 'rdb', 'aof'].entries()) {
    const expectKept = await fixture.fill(seed + 1);
    await (await fixture.propose(only({ persistence }))).run(work());
    await crashAndStart();
    await expectKept();
    expect(await fixture.setting('appendonly')).toEqual([persistence === 'aof' ? 'yes' : 'no']);
  }
}, 180_000);

test('a setting changed by hand is a difference, which only a request about it undoes', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const fields = {
    replicas: 1,
    auth: 'users',
    tls: true,
    extraConfig: ['repl-backlog-size 2048kb'],
  } as const;
  await fixture.begin('replication', 'redis:8.0', fields);
  const unedited = file({ shape: 'replication', ...fields });
  expect(await readSpecDifferences(fixture.app, fixture.get(fixture.id), unedited)).toEqual([]);
  await fixture.run(fixture.master(fixture.id), 'CONFIG', 'SET', 'repl-backlog-size', '3mb');
  await fixture.apply(only({ maxmemoryMb: 50 }));
  expect(await readSpecDifferences(fixture.app, fixture.get(fixture.id), unedited)).toMatchObject([
    { field: 'maxmemoryMb', from: '50', to: '' },
    { field: 'extraConfig', from: `repl-backlog-size ${mb(3)}, ${mb(2)}` },
  ]);
  await fixture.apply(unedited);
  expect(await fixture.setting('repl-backlog-size')).toEqual([mb(2), mb(2)]);
});

test('lines that need a restart are added and removed, and reach nodes that are added later', {
  tags: ['release'],
  timeout: 240_000,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 1 });
  const expectKept = await fixture.fill(4);
  await fixture.apply(only({ extraConfig: ['databases 32', 'rename-command LOLWUT ""', 'hz 20'] }));
  await fixture.add(fixture.id, { kind: 'replica', masterId: fixture.master(fixture.id).id });
  expect(await fixture.setting('databases')).toEqual(['32', '32', '32']);
  for (const node of fixture.dataNodes)
    await expect(fixture.run(node, 'LOLWUT')).rejects.toThrow(/unknown command/);
  await fixture.apply(only({ extraConfig: [], replicas: 1 }));
  expect(await fixture.setting('databases')).toEqual(['16', '16']);
  for (const node of fixture.dataNodes) await fixture.run(node, 'LOLWUT');
  await expectKept();
});

test('lines that a server overrides or ignores cause no restart', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  await fixture.begin('cluster', 'redis:8.0', { masters: 1, replicasPerMaster: 0 });
  const request = only({ extraConfig: ['databases 4', 'lua-replicate-commands yes'] });
  expect((await fixture.propose(request)).stepLines.map((line) => render(line))).toEqual([
    expect.stringContaining('need no change'),
  ]);
  await fixture.apply(request);
});
