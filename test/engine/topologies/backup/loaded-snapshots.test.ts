import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import type { Backup } from '../../../../src/core/model/backup';
import { Cancelled, Failure } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { NodeConnection } from '../../../../src/core/redis/connection';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { backupVolumeName } from '../../../../src/topologies/backup/backup-layout';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { type RestoreOutcome, restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { undoLeftoverChanges } from '../../../../src/topologies/temporary-changes/undo-leftover-changes';
import { waitUntilTopologyReady } from '../../../../src/topologies/up/bring-up';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { node, pollTopology, work } from '../../../fixtures/fixture';
import { pathOf } from '../../../fixtures/restore-path';
import { forRelease, testRows } from '../../../fixtures/variants';
import { contents, everyKind, loadFunctions, mastersOf, send } from './every-kind';
import { restoreAndDie } from './restore-and-die';

const fixture = new AppFixture();
const SOON = { timeout: 60_000, interval: 50 };
const LOADING = 'is loading its snapshot';

const run = (at: NodeSnapshot, line: string): Promise<unknown> => fixture.run(at, ...line.split(' '));
const docker = (...args: string[]): string => String(execFileSync('docker', args));
const filesOf = (at: NodeSnapshot): string => docker('exec', requireContainer(at).id, 'ls', '/data');
const cli = (at: NodeSnapshot, line: string): string =>
  docker('exec', requireContainer(at).id, 'redis-cli', '-p', String(at.port), ...line.split(' '));
/** Only a user who is created during the restore is not locked out. */
function asNewUser(at: NodeSnapshot, line: string): void {
  for (const one of [
    'ACL SETUSER late on nopass ~* +@all',
    `--user late --pass any ${line}`,
    'ACL DELUSER late',
  ])
    cli(at, one);
}
const isLoading = (at: NodeSnapshot): Promise<void> =>
  vi.waitFor(async () => expect(await run(at, 'INFO persistence')).toMatch(/^loading:1/m), SOON);

/** Acts once, before the operation goes on with a step. */
function atStep(part: string, act: (cancel: () => void) => unknown): ReturnType<typeof work> {
  let isDone = false;
  return work((step, cancel) => {
    if (isDone || !step.includes(part)) return;
    isDone = true;
    act(cancel);
  });
}

async function create(
  shape: TopologyShape,
  image: string,
  changes: Partial<Spec>,
): Promise<TopologySnapshot> {
  const spec = await fixture.spec(shape, image, { ...(shape !== 'cluster' && { replicas: 1 }), ...changes });
  const t = await fixture.create(spec, spec.auth === 'password' ? { password: 'a secret' } : {});
  onTestFinished(async () => {
    await deleteBackupsOf(fixture.app, t);
    await removeTopologyResources(await fixture.engine(), t.id);
  }, 60_000);
  return t;
}

/** A topology with a backup of about 1,000 keys and 10 MB that does not compress, and with one other key since. */
async function prepared(
  changes: Partial<Spec> = {},
  shape: TopologyShape = 'replication',
  image = 'redis:8.0',
) {
  const t = await create(shape, image, changes);
  const random = Array.from({ length: 1000 }, (_, i) => ['SET', `{b}${i}`, randomBytes(10_000)]);
  await send(fixture, t, [...everyKind(10), ...random]);
  await loadFunctions(fixture, t);
  const saved = await contents(fixture, t);
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  for (const master of mastersOf(t))
    for (const line of ['FLUSHALL', 'FUNCTION FLUSH']) await run(master, line);
  await send(fixture, t, [['SET', 'previous', 'data']]);
  return {
    t,
    backup,
    keys: saved.size - 1,
    master: fixture.master(t.id),
    replica: node(t, (n) => observedRole(n) === 'replica'),
    restore: (operation = work()): Promise<RestoreOutcome> =>
      restoreBackup({ monitor: fixture.monitor, operation }, backup, t.id),
    // A failed toEqual would print megabytes.
    isRestored: async (): Promise<boolean> =>
      isDeepStrictEqual(await contents(fixture, (await pollTopology(fixture.monitor, t.id)) ?? t), saved),
    safetyBackups: async (): Promise<Backup[]> =>
      (await listBackups(await fixture.engine())).completed.filter(({ name }) =>
        name.startsWith(`${t.name} before`),
      ),
  };
}

async function crashAndStart({ id, nodes }: TopologySnapshot): Promise<void> {
  await killNodes(
    { monitor: fixture.monitor, operation: work() },
    nodes.map((n) => n.id),
  );
  await fixture.startAll(id);
  await waitUntilTopologyReady(fixture.app, fixture.get(id), work());
}

describe('masters load snapshots', { timeout: 240_000 }, () => {
  testRows<[string, Partial<Spec>]>([
    ['redis:7.0', { persistence: 'aof', auth: 'password' }],
    forRelease(['valkey/valkey:9.1', { persistence: 'rdb', auth: 'users', tls: true }]),
    forRelease(['redis:8', { persistence: 'none' }]),
  ])('%s, %j: the data is on all nodes, and outlasts a crash if it is persisted', async (image, changes) => {
    const { t, master, keys, restore, isRestored, safetyBackups } = await prepared(
      changes,
      'replication',
      image,
    );
    const operation = work();
    expect(await restore(operation)).toEqual({ keyCount: keys, expiredCount: 0 });
    expect(pathOf(operation)).toBe('snapshots');
    for (const one of t.nodes) {
      expect(await run(one, 'DBSIZE')).toBe(keys);
      expect(await run(one, 'CONFIG GET rdbcompression')).toEqual(['rdbcompression', 'yes']);
    }
    expect(await isRestored()).toBe(true);
    expect(await safetyBackups()).toEqual([]);
    await crashAndStart(t);
    if (changes.persistence === 'none') expect(await run(master, 'DBSIZE')).toBe(0);
    else expect(await isRestored()).toBe(true);
  });

  test('as much data as is restored is backed up while the snapshot is sent', async () => {
    const { t, backup, master, keys, restore, isRestored, safetyBackups } = await prepared();
    await restore();
    /** The temporary server stands still until the safety backup is nearly done. */
    const holdingUp = (then: 'unpause' | 'kill') => {
      let id = '';
      return work((step) => {
        if (step.startsWith('Sending')) {
          id = docker('ps', '-q', '--filter', `volume=${backupVolumeName(backup)}`).trim();
          docker('pause', id);
        }
        if (step.startsWith('Reading back')) docker(then, id);
      });
    };
    const operation = holdingUp('unpause');
    expect(await restore(operation)).toEqual({ keyCount: keys, expiredCount: 0 });
    expect([pathOf(operation), await isRestored()]).toEqual(['snapshots', true]);

    await send(fixture, t, [['SET', 'previous', 'data']]);
    await expect(restore(holdingUp('kill'))).rejects.toThrow(Failure);
    expect([await run(master, 'DBSIZE'), await safetyBackups()]).toEqual([keys + 1, []]);
  });

  test('a codec in rdbcompression is turned off while data that does not compress is loaded, and comes back', {
    tags: ['release'],
  }, async () => {
    const { restore } = await prepared();
    // No server here knows a codec, so `yes` stands for one.
    const { runAllSettled: batch } = NodeConnection.prototype;
    const values: string[] = [];
    const spy = vi.spyOn(NodeConnection.prototype, 'runAllSettled').mockImplementation(function (
      this: NodeConnection,
      commands,
      ms,
    ) {
      const [, action, setting = '', value = ''] = commands[0] ?? [];
      if (setting !== 'rdbcompression') return batch.call(this, commands, ms);
      if (action === 'GET') return Promise.resolve([[setting, 'zstd']]);
      values.push(value);
      return batch.call(this, [['CONFIG', 'SET', setting, value.replace('zstd', 'yes')]], ms);
    });
    onTestFinished(() => spy.mockRestore());
    await restore();
    expect(values).toEqual(['no', 'no', 'zstd', 'zstd']);
  });

  testRows<[TopologyShape, string, Partial<Spec>]>([
    forRelease(['sentinel', 'redis:8.0', { downAfterMs: 5000 }]),
    forRelease(['cluster', 'redis:7.0', { nodeTimeoutMs: 5000 }]),
    forRelease(['cluster', 'valkey/valkey:9.1', { nodeTimeoutMs: 5000 }]),
  ])('%s of %s: a master that loads for twice the timeout is not replaced', async (shape, image, changes) => {
    const { t, keys, restore, isRestored } = await prepared(changes, shape, image);
    for (const master of mastersOf(t))
      await run(master, 'CONFIG SET key-load-delay 10000 loading-process-events-interval-bytes 500000');
    const operation = work();
    expect(await restore(operation)).toEqual({ keyCount: keys, expiredCount: 0 });
    expect(pathOf(operation)).toBe('snapshots');
    expect(await isRestored()).toBe(true);
    expect(mastersOf(fixture.get(t.id)).map(({ id }) => id)).toEqual(mastersOf(t).map(({ id }) => id));
    await fixture.expectHealthy(t.id);
  });

  test('keys expire meanwhile, and have expired in a database that the target lacks', {
    tags: ['release'],
  }, async () => {
    const from = await create('replication', 'redis:8.0', { replicas: 0 });
    const to = await create('replication', 'redis:8.0', { extraConfig: ['databases 2'] });
    const script = `for i = 1, 6000 do redis.call('PSETEX', i, 20 * i, 'v') end
      redis.call('SELECT', 9) redis.call('PSETEX', 'gone', 1, 'v')`;
    cli(fixture.master(from.id), 'DEBUG SET-ACTIVE-EXPIRE 0');
    await fixture.run(fixture.master(from.id), 'EVAL', script, '0');
    const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, from.id, from.name);
    const operation = work();
    const { keyCount: keys, expiredCount: expired } = await restoreBackup(
      { monitor: fixture.monitor, operation },
      backup,
      to.id,
      0,
    );
    expect([pathOf(operation), keys + expired]).toEqual(['snapshots', 6001]);
  });
});

describe('keys are copied instead', { tags: ['release'], timeout: 240_000 }, () => {
  test('if a command is forbidden, memory is short, or a replica could not log in again', async () => {
    const { master, replica, keys, restore } = await prepared();
    for (const [at, change, undo] of [
      [master, 'ACL SETUSER default -bgrewriteaof', 'ACL SETUSER default +@all'],
      [master, 'CONFIG SET maxmemory 32mb', 'CONFIG SET maxmemory 0'],
      [replica, 'CONFIG SET masterauth outdated', 'CONFIG SET masterauth '],
    ] as const) {
      await run(at, change);
      const operation = { ...work(), acceptLoss: change.includes('maxmemory') };
      await restore(operation);
      expect(pathOf(operation), change).toBe('keys');
      await run(at, undo);
    }
    expect(await run(replica, 'DBSIZE')).toBe(keys);
  });

  test('if they belong to several masters', async () => {
    const { backup, keys } = await prepared();
    const { id } = await create('cluster', 'redis:8.0', { replicasPerMaster: 0 });
    const operation = work();
    expect(await restoreBackup({ monitor: fixture.monitor, operation }, backup, id)).toEqual({
      keyCount: keys,
      expiredCount: 0,
    });
    expect(pathOf(operation)).toBe('keys');
  });
});

describe('large values', { timeout: 240_000 }, () => {
  test('are copied in pieces, with their databases and expiries', async () => {
    const t = await create('replication', 'redis:7.0', { replicas: 0 });
    const master = fixture.master(t.id);
    const MB = 2 ** 20;
    await send(fixture, t, [
      ['SET', 'first', randomBytes(5 * MB), 'PXAT', '4000000000000'],
      ['HSET', 'second', 'a', randomBytes(2 * MB), 'b', randomBytes(MB)],
      ['COPY', 'first', 'third', 'DB', '2'],
    ]);
    const digest = cli(master, 'DEBUG DIGEST');
    const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
    await run(master, 'FLUSHALL');
    const spy = vi.spyOn(NodeConnection.prototype, 'runAllSettledAsBytes');
    onTestFinished(() => spy.mockRestore());

    const operation = work();
    const restored = await restoreBackup({ monitor: fixture.monitor, operation }, backup, t.id, Infinity);
    expect([restored, pathOf(operation)]).toEqual([{ keyCount: 3, expiredCount: 0 }, 'keys']);
    expect([cli(master, 'DEBUG DIGEST'), await run(master, 'PEXPIRETIME first')]).toEqual([digest, 4e12]);
    const replies = spy.mock.settledResults.flatMap(({ value }) => [value].flat(2)).filter(Buffer.isBuffer);
    expect(replies.reduce((most, { length }) => Math.max(most, length), 0)).toBe(MB);

    // What was read to prove that reading works must not get into the snapshot.
    expect(await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id, 0)).toEqual({
      keyCount: 3,
      expiredCount: 0,
    });
    expect(cli(master, 'DEBUG DIGEST')).toBe(digest);
  });
});

describe('the check', { timeout: 240_000 }, () => {
  test('a master is compared only if it ignores checksums, loads another file, or is written to', {
    tags: ['release'],
  }, async () => {
    const { master, backup, keys, restore, isRestored } = await prepared();
    const compares = ({ steps }: ReturnType<typeof work>) =>
      steps.some((step) => step.startsWith('The checksums do not prove'));
    const undisturbed = work();
    expect(await restore(undisturbed)).toEqual({ keyCount: keys, expiredCount: 0 });
    expect([pathOf(undisturbed), compares(undisturbed), await isRestored()]).toEqual([
      'snapshots',
      false,
      true,
    ]);

    for (const line of ['FLUSHALL', 'FUNCTION FLUSH']) await run(master, line);
    await expect(
      restore(atStep('Waiting for the nodes', () => asNewUser(master, 'DEL hash'))),
    ).rejects.toThrow('missing: db0 "hash"');

    const swap = () => {
      cli(master, 'SAVE');
      docker(
        'exec',
        requireContainer(master).id,
        'sh',
        '-c',
        'cd /data && mv -f dump.rdb dump.rdb.staged.*/',
      );
    };
    await expect(restore(atStep(LOADING, swap))).rejects.toThrow('keys are missing');

    const { id } = await create('replication', 'redis:8.0', { extraConfig: ['rdbchecksum no'] });
    const unverified = work();
    expect(await restoreBackup({ monitor: fixture.monitor, operation: unverified }, backup, id)).toEqual({
      keyCount: keys,
      expiredCount: 0,
    });
    expect(compares(unverified)).toBe(true);
  });

  test('a missing key fails the restore, and a changed one keeps the safety backup', async () => {
    const { t, master, restore, safetyBackups } = await prepared();
    await expect(restore(atStep('Checking', () => asNewUser(master, 'RENAME hash other')))).rejects.toThrow(
      'missing: db0 "hash"',
    );
    for (const one of t.nodes) expect(await run(one, 'KEYS *')).toEqual(['previous']);

    for (const line of ['HSET fields a 1 b 1', 'HEXPIRE fields 9000 FIELDS 1 a']) await run(master, line);
    const backup = await createBackup(
      { monitor: fixture.monitor, operation: work() },
      t.id,
      `${t.name} fields`,
    );
    const operation = atStep('Checking', () => asNewUser(master, 'HSET fields b 2'));
    const { remarks = [] } = await restoreBackup({ monitor: fixture.monitor, operation }, backup, t.id, 0);
    expect(pathOf(operation)).toBe('snapshots, compared by key');
    expect(remarks.map((one) => render(one)).join()).toContain('1 key differs');
    expect(await safetyBackups()).toHaveLength(1);
  });
});

describe('interrupted loading', { timeout: 240_000 }, () => {
  test('a cancellation at any step leaves the previous data on all nodes, and in their files', {
    tags: ['release'],
  }, async () => {
    const { t, master, restore, safetyBackups } = await prepared();
    await run(master, 'CONFIG SET key-load-delay 2000');
    for (const operation of [
      ...['Sending', 'Deleting', 'Waiting for the nodes'].map((step) => atStep(step, (cancel) => cancel())),
      atStep(LOADING, (cancel) => isLoading(master).then(cancel)),
    ]) {
      await expect(restore(operation)).rejects.toThrow(Cancelled);
      for (const one of t.nodes) expect(await run(one, 'KEYS *')).toEqual(['previous']);
      await expect.poll(() => filesOf(master), SOON).not.toContain('dump.rdb');
    }
    expect(await safetyBackups()).toEqual([]);
    await crashAndStart(t);
    expect(await run(master, 'KEYS *')).toEqual(['previous']);
  });

  test('if our process is killed, no file stays, the servers finish on their own, and a finding says so', {
    tags: ['release'],
  }, async () => {
    const { t, backup, master, replica, keys, isRestored, safetyBackups } = await prepared();
    await restoreAndDie(backup.id, t.id, 'Taking a consistent snapshot');
    await expect.poll(() => filesOf(master), SOON).not.toContain('staged');
    await undoLeftoverChanges(fixture.monitor, t.id);
    expect(await run(master, 'KEYS *')).toEqual(['previous']);

    await run(master, 'CONFIG SET key-load-delay 3000');
    await restoreAndDie(backup.id, t.id, LOADING, () => isLoading(master));
    await undoLeftoverChanges(fixture.monitor, t.id);
    await expect.poll(() => run(replica, 'DBSIZE'), SOON).toBe(keys);
    await crashAndStart(t);
    expect(await isRestored()).toBe(true);
    expect(evaluateRulesWithoutDelay(fixture.get(t.id), Date.now()).map(({ rule }) => rule)).toContain(
      'unfinished-restore',
    );
    for (const kept of await safetyBackups())
      await restoreBackup({ monitor: fixture.monitor, operation: work() }, kept, t.id);
    expect(await run(master, 'KEYS *')).toEqual(['previous']);
  });

  test('if the master is killed, the failure names the backup with the previous data', async () => {
    const { t, master, restore, safetyBackups } = await prepared();
    await run(master, 'CONFIG SET key-load-delay 5000');
    const operation = atStep(LOADING, () =>
      isLoading(master).then(() => docker('kill', requireContainer(master).id)),
    );
    const failure = await restore(operation).catch((error: unknown) => error);
    const [kept] = await safetyBackups();
    if (!kept) throw new Error('there is no safety backup');
    expect(failure instanceof Failure && failure.next && render(failure.next)).toContain(kept.name);
    await fixture.startAll(t.id);
    await waitUntilTopologyReady(fixture.app, fixture.get(t.id), work());
    await restoreBackup({ monitor: fixture.monitor, operation: work() }, kept, t.id);
    for (const one of t.nodes) expect(await run(one, 'KEYS *')).toEqual(['previous']);
  });

  test('a master that is demoted before it loads stays equal to its successor', {
    tags: ['release'],
  }, async () => {
    const { master, replica, restore, safetyBackups } = await prepared();
    const operation = atStep(LOADING, () => {
      cli(master, 'FAILOVER');
      while (!cli(master, 'INFO replication').includes('no-failover'));
    });
    await expect(restore(operation)).rejects.toThrow('stopped being master');
    expect(await run(master, 'DBSIZE')).toBe(await run(replica, 'DBSIZE'));
    expect(await safetyBackups()).toHaveLength(1);
  });

  test('a frozen replica is reported, and gets the data when it continues', {
    tags: ['release'],
  }, async () => {
    const { t, replica, keys, restore } = await prepared();
    const { id } = requireContainer(replica);
    const { remarks = [] } = await restore(atStep(LOADING, () => docker('pause', id))).finally(() =>
      docker('unpause', id),
    );
    expect(remarks.map((one) => render(one)).join()).toMatch(/Only 0 of.*may still refuse reads/);
    await undoLeftoverChanges(fixture.monitor, t.id);
    await expect.poll(() => run(replica, 'DBSIZE'), SOON).toBe(keys);
  });

  test('if the temporary server is killed, the previous data stays, unless the snapshot has been sent', {
    tags: ['release'],
  }, async () => {
    const { t, backup, restore, isRestored } = await prepared();
    const kill = () =>
      docker('kill', docker('ps', '-q', '--filter', `volume=${backupVolumeName(backup)}`).trim());
    await expect(restore(atStep('Sending', kill))).rejects.toThrow(Failure);
    for (const one of t.nodes) expect(await run(one, 'KEYS *')).toEqual(['previous']);
    await restore(atStep(LOADING, kill));
    expect(await isRestored()).toBe(true);
  });
});
