// @module-tag posix
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { writeRestoreRecord } from '../../../../src/core/docker/records/restore-records';
import { listAllLeaseVolumes } from '../../../../src/core/docker/volumes/volumes';
import { takeLease } from '../../../../src/core/locks/lease';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { findCreatedTopology } from '../../../../src/core/monitor/known-topologies';
import { savedVolumes } from '../../../fixtures/backup-remains';
import { cli, type Started, start, succeed } from '../../../fixtures/command-line';
import { Fixture } from '../../../fixtures/fixture';

const fixture = new Fixture();
const folder = mkdtempSync(join(tmpdir(), 'import-'));
afterAll(async () => {
  rmSync(folder, { recursive: true });
  await fixture.dispose();
});

const single = async (): Promise<TopologySnapshot> =>
  fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 0 }));

/** Starts a command, and sends it a signal when it reports a step. */
async function interrupted(signal: NodeJS.Signals, step: string, ...args: string[]): Promise<Started> {
  const started = start('--verbose', ...args);
  onTestFinished(() => void started.child.kill('SIGKILL'));
  for await (const line of started.lines) {
    if (!line.startsWith(step)) continue;
    started.child.kill(signal);
    return started;
  }
  throw new Error(`it ended before "${step}": ${(await started.ended).stderr}`);
}

const findingsOf = async (name: string): Promise<string[]> =>
  JSON.parse((await cli('status', name, '--json')).stdout).findings.map(({ kind }: { kind: string }) => kind);

test('up finishes a creation that stands still, and the creator deletes nothing when it wakes up', async () => {
  const { name, firstPort } = await fixture.spec('replication', 'redis:8.0');
  const up = ['up', name, '--image', 'redis:8.0', '--replicas', '1', '--port', String(firstPort)];
  const creator = await interrupted('SIGSTOP', 'Connecting', ...up);
  await fixture.monitor.relistTopologies();
  fixture.adopt(findCreatedTopology(fixture.monitor, name)?.id ?? '');
  await succeed(...up);
  await succeed('cli', name, 'SET', 'order', '1');

  // Canceling makes a creation remove what it has created.
  creator.child.kill('SIGTERM');
  creator.child.kill('SIGCONT');
  expect((await creator.ended).stderr).toContain('another operation may have taken over');
  expect(await succeed('cli', name, 'GET', 'order')).toBe('1\n');
});

test('a killed import is reported at once, and its copy and leases go with the topology', {
  tags: ['release'],
}, async () => {
  const [{ id, name }, engine] = [await single(), await fixture.engine()];
  const file = join(folder, 'appendonly.aof');
  const set = (_: unknown, i: number): string => `*3\r\n$3\r\nSET\r\n$7\r\n${1e6 + i}\r\n$1\r\nv\r\n`;
  writeFileSync(file, Array.from({ length: 30_000 }, set).join(''));
  await (await interrupted('SIGKILL', 'Deleting the current data', 'import', name, file, '--yes')).ended;
  expect(await findingsOf(name)).toContain('unfinished-restore');
  expect(await savedVolumes(engine, name)).toHaveLength(1);

  await succeed('down', name);
  expect(await savedVolumes(engine, name)).toEqual([]);
  expect(JSON.stringify(await listAllLeaseVolumes(engine))).not.toContain(id);
});

test('a restore on another machine is no finding while its lease is renewed', {
  tags: ['release'],
}, async () => {
  const [topology, engine] = [await single(), await fixture.engine()];
  const creator = `${topology.id}-work-0123abcd`;
  const lease = await takeLease(engine, creator, 'work');
  await writeRestoreRecord(engine, topology, {
    source: 'nightly',
    backup: undefined,
    at: Date.now(),
    creator,
  });
  expect(await findingsOf(topology.name)).not.toContain('unfinished-restore');
  await lease.release();
  expect(await findingsOf(topology.name)).toContain('unfinished-restore');
});

test('a restore that version 1.3 left is a finding, whoever holds the lock', {
  tags: ['release'],
}, async () => {
  const [topology, engine] = [await single(), await fixture.engine()];
  const record = { source: 'nightly', backup: undefined, at: Date.now(), creator: '4711 another-machine' };
  await writeRestoreRecord(engine, topology, record);
  const later = await takeLease(engine, topology.id, JSON.stringify({ since: Date.now() }));
  expect(await findingsOf(topology.name).finally(() => later.release())).toContain('unfinished-restore');
});
