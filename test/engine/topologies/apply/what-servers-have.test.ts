import { expect, onTestFinished, test } from 'vitest';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { render, type Text } from '../../../../src/core/model/text';
import { readSpecDifferences } from '../../../../src/topologies/apply/apply';
import { proposeClone } from '../../../../src/topologies/clone/propose-clone';
import { currentSpecOf } from '../../../../src/topologies/export/current-spec';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { waitUntilTopologyVerified } from '../../../../src/topologies/start-stop/bring-up';
import { stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ApplyFixture, file, only } from '../../../fixtures/apply-fixture';
import { isMaster, versions } from '../../../fixtures/checked-data';
import { pollTopology, work } from '../../../fixtures/fixture';

const fixture = new ApplyFixture();

const LONG = 240_000;

const said = (remarks: readonly Text[]): string => remarks.map((remark) => render(remark)).join('\n');

const RESTART = only({ extraConfig: ['databases 20'] });

async function stopAndStart(): Promise<void> {
  const ids = fixture.dataNodes.map(({ id }) => id);
  await stopNodes({ monitor: fixture.monitor, operation: work() }, ids, { lossAcceptedNodeIds: ids });
  await fixture.startAll(fixture.id);
  await waitUntilTopologyVerified({ monitor: fixture.monitor, operation: work() }, fixture.id, 30_000);
}

const keyCounts = (): Promise<unknown[]> =>
  Promise.all(fixture.dataNodes.map((node) => fixture.run(node, 'DBSIZE')));

test('what was set by hand on the master survives a rolling restart, and planning saves none of it', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 1 });
  const master = fixture.master(fixture.id);
  await fixture.run(master, 'CONFIG', 'SET', 'notify-keyspace-events', 'Ex', 'maxmemory', '100mb');
  await fixture.run(master, 'ACL', 'SETUSER', 'shop', 'on', '>secret', '~*', '+get');
  for (const node of fixture.dataNodes)
    if (!isMaster(node)) await fixture.run(node, 'CONFIG', 'SET', 'timeout', '77');
  const files = async (): Promise<string[]> => {
    const engine = await fixture.engine();
    return Promise.all(
      fixture.dataNodes.map(async ({ container }) =>
        String(await readContainerFile(engine, container?.id ?? '', '/data/redis.conf')),
      ),
    );
  };
  const before = await files();
  const plan = said((await fixture.propose(RESTART)).remarks);
  expect(plan).toContain('replicas: maxmemory, notify-keyspace-events, user shop.');
  expect(plan).toMatch(/differs from .* in: timeout\./);
  expect(plan).toContain('BGSAVE');
  expect(await files()).toEqual(before);
  expect(await fixture.setting('notify-keyspace-events')).toEqual(['xE', '']);
  await fixture.apply(RESTART);
  expect(await fixture.setting('notify-keyspace-events')).toEqual(['xE', 'xE']);
  expect(await fixture.setting('timeout')).toEqual(['0', '77']);
  expect(await fixture.run(fixture.master(fixture.id), 'ACL', 'USERS')).toContain('shop');
});

test('a copy gets the settings and users that were set by hand, and names the rest', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 0, auth: 'users', tls: true });
  const master = fixture.master(fixture.id);
  await fixture.run(master, 'CONFIG', 'SET', 'notify-keyspace-events', 'Ex', 'maxmemory', '100mb');
  await fixture.run(master, 'ACL', 'SETUSER', 'shop', 'on', '>secret', '~*', '+get');
  const source = fixture.get(fixture.id);
  const wanted = {
    ...(await fixture.spec('cluster', 'redis:8.0', { masters: 2, replicasPerMaster: 0 })),
    name: source.name,
  };
  const copy = await (
    await proposeClone(fixture.app, source, { wantedSpec: wanted, name: `${source.name}-2` })
  ).run(work());
  onTestFinished(() => removeTopology({ monitor: fixture.monitor, operation: work() }, copy.id));
  expect(said(copy.remarks)).toContain('copied too: notify-keyspace-events, user shop.');
  expect(said(copy.remarks)).toContain('not copied: maxmemory.');
  for (const node of fixture.get(copy.id).nodes) {
    expect(await fixture.run(node, 'CONFIG', 'GET', 'notify-keyspace-events')).toContain('xE');
    expect(await fixture.run(node, 'ACL', 'USERS')).toContain('shop');
  }
});

test('after a tag has moved, new and restarted nodes keep the version of their peers', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  const { docker } = await fixture.engine();
  const repo = (await fixture.spec('replication', 'redis:7.0', {})).name;
  const image = `${repo}:floating`;
  await docker.getImage('redis:7.0').tag({ repo, tag: 'floating' });
  onTestFinished(async () => void (await docker.getImage(image).remove()));
  await fixture.begin('replication', image, { replicas: 0 });
  await docker.getImage('redis:8.0').tag({ repo, tag: 'floating' });
  await fixture.apply(only({ replicas: 1 }));
  await fixture.apply(RESTART);
  await pollTopology(fixture.monitor, fixture.id);
  expect(versions(fixture.get(fixture.id))).toEqual(['redis 7']);
  expect(currentSpecOf(fixture.get(fixture.id)).image).toBe(image);
  expect(said((await fixture.apply(only({ image }))).remarks)).toContain('now refers to a different image');
});

test(
  'without persistence, nodes start empty, unless somebody has saved a snapshot',
  async () => {
    await fixture.begin('replication', 'redis:8.0', { replicas: 0, persistence: 'rdb' });
    const onMaster = (...command: string[]): Promise<unknown> =>
      fixture.run(fixture.master(fixture.id), ...command);
    const resynchronize = async (): Promise<void> => {
      const before = String(await onMaster('INFO', 'stats')).match(/sync_full:\d+/)?.[0] ?? '';
      for (const node of fixture.dataNodes.filter((one) => !isMaster(one))) {
        const [, host = '', port = ''] = (await fixture.run(node, 'ROLE')) as string[];
        await fixture.run(node, 'REPLICAOF', 'NO', 'ONE');
        await fixture.run(node, 'SET', 'own', 'v');
        await fixture.run(node, 'REPLICAOF', host, String(port));
      }
      await expect.poll(() => onMaster('INFO', 'stats'), { timeout: 20_000 }).not.toContain(before);
      await expect.poll(() => onMaster('INFO', 'replication'), { timeout: 20_000 }).toContain('state=online');
    };
    const ways = [
      async () => {
        await onMaster('SAVE');
        await fixture.apply(only({ persistence: 'none' }));
      },
      () => fixture.apply(only({ replicas: 1 })),
      () => fixture.apply(RESTART),
      resynchronize,
    ];
    for (const way of ways) {
      await onMaster('SET', 'k', 'v');
      await way();
      await stopAndStart();
      expect(new Set(await keyCounts()), String(way)).toEqual(new Set([0]));
    }
    await onMaster('SET', 'k', 'v');
    await onMaster('SAVE');
    await stopAndStart();
    expect(await keyCounts()).toEqual([1, 1]);
  },
  LONG,
);

test('a setting that the servers override and a changed port are reported as not applied', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('cluster', 'redis:8.0', { masters: 1, replicasPerMaster: 0 });
  const overridden = await fixture.apply(RESTART);
  expect(overridden).toMatchObject({ hasChanged: false, differences: [] });
  expect(said(overridden.remarks)).toBe('“databases 20” is not applied: the servers override it, and use 1.');
  const { firstPort } = currentSpecOf(fixture.get(fixture.id));
  const moved = file({
    shape: 'cluster',
    masters: 1,
    replicasPerMaster: 0,
    maxmemoryMb: 50,
    firstPort: firstPort + 1,
  });
  const applied = await (await fixture.propose(moved)).run(work());
  expect(applied.differences.map(({ field }) => field)).toContain('maxmemoryMb');
  expect(said(applied.remarks)).toContain(`Set it back to ${firstPort}`);
  expect(await readSpecDifferences(fixture.app, fixture.get(fixture.id), moved)).toEqual([
    { field: 'firstPort', from: String(firstPort), to: String(firstPort + 1), canChangeInPlace: false },
  ]);
});
