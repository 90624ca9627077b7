import { execFileSync } from 'node:child_process';
import { afterAll, expect, test } from 'vitest';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { LABEL } from '../../../../src/core/stored/labels';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { backupVolumeName, totalBackupKeys } from '../../../../src/topologies/backup/backup-layout';
import { createBackup, deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { undoLeftoverChanges } from '../../../../src/topologies/temporary-changes/undo-leftover-changes';
import { heldContainers, savedVolumes } from '../../../fixtures/backup-remains';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { contents, everyKind, mastersOf, send } from './every-kind';
import { restoreAndDie } from './restore-and-die';

const fixture = new Fixture();
afterAll(() => fixture.dispose(), 60_000);

/** A scope that is cancelled when a step begins. */
const cancelledAt = (begin: string) =>
  work((step, cancel) => {
    if (step.startsWith(begin)) cancel();
  });

test('a cluster that is saved while a client writes has all shards at one moment', async () => {
  const topology = await fixture.create(await fixture.spec('cluster', 'valkey/valkey:9.1'));
  const [first, second] = mastersOf(topology).map(({ id }) => id);
  const [one, other] = await Promise.all([
    fixture.monitor.connectionTo(first ?? ''),
    fixture.monitor.connectionTo(second ?? ''),
  ]);
  // The one before the other, each acknowledged: at no moment does the second know more than the first.
  let writing = true;
  let last = 0;
  const writer = (async () => {
    for (; writing; last++) {
      await one.run(['SET', 'b', String(last)]);
      await other.run(['SET', 'c', String(last)]);
    }
  })();
  for (const end = Date.now() + 5000; last < 20 && Date.now() < end;)
    await new Promise((r) => setTimeout(r, 10));
  const backup = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    topology.id,
    `${topology.name} at work`,
  );
  writing = false;
  await writer;

  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, topology.id);
  const [a, b] = [Number(await one.run(['GET', 'b'])), Number(await other.run(['GET', 'c']))];
  expect([a, a - 1]).toContain(b);
  expect(a).toBeLessThan(last - 1);
  await deleteBackup(await fixture.engine(), backup.id);
}, 120_000);

test('a backup or restore that is canceled, killed or refused halfway leaves the data unchanged', async () => {
  const engine = await fixture.engine();
  const topology = await fixture.create(
    await fixture.spec('replication', 'redis:8.0', { persistence: 'none' }),
  );
  const at = node(topology, (n) => n === mastersOf(topology)[0]);
  await send(fixture, topology, everyKind(3000));
  // So that keys are copied; loaded-snapshots.test.ts interrupts the other way.
  await fixture.run(at, 'ACL', 'SETUSER', 'default', '-debug');
  const name = `${topology.name} first`;

  await expect(
    createBackup({ monitor: fixture.monitor, operation: cancelledAt('Copying') }, topology.id, name),
  ).rejects.toThrow(Cancelled);
  expect(await savedVolumes(engine, topology.name)).toEqual([]);

  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, topology.id, name);
  await expect(
    createBackup({ monitor: fixture.monitor, operation: work() }, topology.id, name),
  ).rejects.toThrow('was not created');
  // A server that is to keep nothing does not come back with what was saved of it.
  const { stdout } = await execInContainer(engine, requireContainer(at).id, ['ls', '/data']);
  expect(stdout).not.toContain('dump.rdb');

  await send(fixture, topology, [
    ['SET', 'plain:1', 'now'],
    ['DEL', 'large'],
  ]);
  const now = await contents(fixture, topology);
  await expect(
    restoreBackup(
      { monitor: fixture.monitor, operation: cancelledAt('Restoring keys') },
      backup,
      topology.id,
    ),
  ).rejects.toThrow(Cancelled);
  expect(await contents(fixture, topology)).toEqual(now);
  expect(await savedVolumes(engine, topology.name)).toHaveLength(2);

  // One key is larger than the memory that the server may take.
  await fixture.run(at, 'CONFIG', 'SET', 'maxmemory', '10mb');
  const refused = await restoreBackup(
    { monitor: fixture.monitor, operation: work() },
    backup,
    topology.id,
  ).catch((error: unknown) => error);
  expect(refused).toBeInstanceOf(Failure);
  expect(await contents(fixture, topology)).toEqual(now);
  await fixture.run(at, 'CONFIG', 'SET', 'maxmemory', '0');

  await restoreAndDie(backup.id, topology.id, 'Restoring keys');
  await undoLeftoverChanges(fixture.monitor, topology.id);
  const kept = (await listBackups(engine)).completed.find(
    ({ topology: { id }, id: own }) => id === topology.id && own !== backup.id,
  );
  expect(kept?.name).toContain(`${topology.name} before `);
  await expect.poll(() => heldContainers(engine, backup.id), { timeout: 15_000 }).toEqual([]);
  const unfinished = async () => {
    await fixture.monitor.relistTopologies();
    return evaluateRulesWithoutDelay(fixture.get(topology.id), Date.now()).filter(
      ({ rule }) => rule === 'unfinished-restore',
    );
  };
  // Undoing a second attempt only brings back the incomplete data.
  await expect(
    restoreBackup(
      { monitor: fixture.monitor, operation: cancelledAt('Restoring keys') },
      backup,
      topology.id,
    ),
  ).rejects.toThrow(Cancelled);
  const [finding] = await unfinished();
  expect(finding?.remedy.kind === 'advice' && render(finding.remedy.text)).toContain(`"${kept?.name}"`);
  await fixture.run(at, 'SET', 'written since', 'kept');
  const interim = await contents(fixture, topology);
  if (kept) {
    await restoreBackup({ monitor: fixture.monitor, operation: work() }, kept, topology.id);
    await deleteBackup(engine, kept.id);
  }
  expect(await contents(fixture, topology)).toEqual(now);
  expect(await unfinished()).toEqual([]);
  const since = (await listBackups(engine)).completed.filter(({ name }) =>
    name.startsWith(`${topology.name} before `),
  );
  expect(since).toHaveLength(1);
  for (const one of since) {
    await restoreBackup({ monitor: fixture.monitor, operation: work() }, one, topology.id);
    await deleteBackup(engine, one.id);
  }
  expect(await contents(fixture, topology)).toEqual(interim);
  await deleteBackup(engine, backup.id);
  expect(await savedVolumes(engine, topology.name)).toEqual([]);
}, 300_000);

test('a master accepts writes after its snapshot for a backup has failed, or the user learns that it does not', {
  tags: ['release'],
}, async () => {
  const engine = await fixture.engine();
  const topology = await fixture.create(
    await fixture.spec('replication', 'redis:8.0', { persistence: 'rdb' }),
  );
  const at = node(topology, (n) => n === mastersOf(topology)[0]);
  const put = () => fixture.run(at, 'SET', 'k', 'v');
  await put();
  // A folder in place of the file makes the snapshot fail.
  await execInContainer(engine, requireContainer(at).id, [
    'sh',
    '-c',
    'rm -f /data/dump.rdb; mkdir /data/dump.rdb',
  ]);
  const backUp = (operation = work()) =>
    createBackup({ monitor: fixture.monitor, operation }, topology.id, topology.name);
  await expect(backUp()).rejects.toThrow('refuses writes until it can save its data');
  await expect(put()).rejects.toThrow('MISCONF');

  const disk = work((step) => {
    if (step.startsWith('Removing'))
      execFileSync('docker', ['exec', requireContainer(at).id, 'rmdir', '/data/dump.rdb']);
  });
  await expect(backUp(disk)).rejects.toThrow('could not write its snapshot');
  expect(await put()).toBe('OK');
});

test('a backup can be deleted although a window died when it was about to read it', {
  tags: ['release'],
}, async () => {
  const engine = await fixture.engine();
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const backup = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    topology.id,
    `${topology.name} read`,
  );
  // Made and not started: the engine removes by itself only what has run.
  await engine.docker.createContainer({
    Image: 'redis:8.0',
    Labels: { [LABEL.held]: 'yes' },
    HostConfig: {
      AutoRemove: true,
      Mounts: [{ Type: 'volume', Source: backupVolumeName(backup), Target: '/saved', ReadOnly: true }],
    },
  });
  await deleteBackup(engine, backup.id);
  expect(await savedVolumes(engine, topology.name)).toEqual([]);
});

test('a backup from a newer server is refused by an older one, which keeps its data', async () => {
  const newer = await fixture.create(await fixture.spec('replication', 'valkey/valkey:9.1', { replicas: 1 }));
  const older = await fixture.create(await fixture.spec('replication', 'redis:7.0', { replicas: 1 }));
  await send(fixture, newer, [['SET', 'a', '1']]);
  await send(fixture, older, [['SET', 'b', '2']]);
  const backup = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    newer.id,
    `${newer.name} newer`,
  );
  await expect(
    restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, older.id),
  ).rejects.toThrow('could not be loaded by the image');
  expect([...(await contents(fixture, older)).keys()]).toContain('b');
  const upward = await createBackup(
    { monitor: fixture.monitor, operation: work() },
    older.id,
    `${older.name} older`,
  );
  await restoreBackup({ monitor: fixture.monitor, operation: work() }, upward, newer.id);
  expect([...(await contents(fixture, newer)).keys()]).toContain('b');
  expect(totalBackupKeys(upward)).toBeGreaterThan(0);
  for (const { id } of [backup, upward]) await deleteBackup(await fixture.engine(), id);
}, 120_000);
