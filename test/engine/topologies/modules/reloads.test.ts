import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { requireContainer } from '../../../../src/core/model/topology';
import { succeed } from '../../../fixtures/command-line';
import { docker } from '../../../fixtures/docker-command';
import { quickFailover } from '../../../fixtures/fixture';
import { uniqueName } from '../../../lab/run-record';
import { IMAGE } from './image';
import { ModuleData, ownerOf, TAGS } from './module-data';

describe.each(['cluster', 'sentinel'] as const)('the keys, rules and labels of modules (%s)', (shape) => {
  const data = new ModuleData(
    shape,
    shape === 'cluster'
      ? { masters: 3, replicasPerMaster: 0, auth: 'users', clients: 'host' }
      : { replicas: 1, persistence: 'rdb', ...quickFailover(5000) },
  );

  async function expectSameIn(name: string): Promise<void> {
    onTestFinished(async () => void (await succeed('down', name)));
    await data.monitor.relistTopologies();
    await data.expectSame(data.monitor.store.topologies.find((t) => t.name === name)?.id ?? name);
  }

  test('outlast stop and start, and up without containers', async () => {
    const { name, nodes } = await data.fill();
    await succeed('stop', name);
    await succeed('start', name, '--wait');
    await data.expectSame();
    await succeed('stop', name);
    await docker('rm', ...nodes.map((n) => requireContainer(n).name));
    await succeed('up', name);
    await data.expectSame();
  });

  test('come back from a backup, from its files, and as a seed', async () => {
    const { name } = await data.fill();
    const folder = await mkdtemp(join(tmpdir(), 'modules-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    await succeed('backup', name, name);
    await succeed('export-backup', name, folder);
    for (const command of [
      ['restore', name, name],
      ['import', name, folder],
    ]) {
      await data.onMasters('FLUSHALL');
      await succeed(...command, '--yes');
      await data.expectSame();
    }
    const seeded = uniqueName('t-seed');
    const other = shape === 'cluster' ? 'replication' : 'cluster';
    await succeed('up', seeded, '--shape', other, '--replicas', '0', '--image', IMAGE, '--seed', folder);
    await expectSameIn(seeded);
  });

  test('come back from a backup so large that the masters load its files', async () => {
    const t = await data.fill();
    for (const tag of TAGS)
      for (let i = 0; i < 100; i++)
        await data.run(ownerOf(t, tag), 'SET', `${tag}${i}`, randomBytes(30_000).toString('base64'));
    await succeed('backup', t.name, `${t.name}-large`);
    await data.onMasters('FLUSHALL');
    await data.onMasters('CONFIG', 'RESETSTAT');
    await succeed('restore', t.name, `${t.name}-large`, '--yes');
    expect(await data.run(ownerOf(t, '{b}'), 'INFO', 'commandstats')).not.toContain('cmdstat_restore');
    await data.expectSame();
  });

  test('reach a copy of the topology', async () => {
    const { name } = await data.fill();
    const copy = uniqueName('t-copy');
    await succeed('apply', name, '--copy-to', copy);
    await expectSameIn(copy);
  });

  test('reach a new replica, and outlast a failover and a restart', async () => {
    const t = await data.fill();
    const old = ownerOf(t, '{b}').name;
    await succeed('add', t.name, 'replica', '--of', old);
    await data.expectSame();
    await succeed('failover', t.name, old);
    await data.expectSame();
    await succeed('restart', t.name, ownerOf(await data.now(), '{b}').name, '--wait');
    await data.expectSame();
  });

  test('outlast a rolling restart', async () => {
    const { name } = await data.fill();
    // Only a restart can change this setting.
    await succeed('apply', name, '--set', 'extraConfig=["tcp-backlog 300"]');
    expect(await data.run(ownerOf(await data.now(), '{b}'), 'CONFIG', 'GET', 'tcp-backlog')).toContain('300');
    await data.expectSame();
  });

  test('outlast a drill that kills a master', async () => {
    const t = await data.fill();
    await data.expectSame();
    if (shape === 'cluster') await succeed('apply', t.name, '--set', 'nodeTimeoutMs=5000');
    await succeed('drill', t.name, ownerOf(t, '{b}').name);
    await data.expectSame();
  });
});
