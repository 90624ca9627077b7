import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis, type RedisOptions } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { readChangeNotes } from '../../../../src/core/docker/records/change-notes';
import { DATA_CONF_PATH } from '../../../../src/core/model/config/node-paths';
import { Cancelled, errorMessage, requireTopologyExists } from '../../../../src/core/model/failure';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render, type Text } from '../../../../src/core/model/text';
import { dataNodes, observedRole, requireContainer } from '../../../../src/core/model/topology';
import type { NodeConnection } from '../../../../src/core/redis/connection';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { exportBackup } from '../../../../src/topologies/backup/export-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { createSeedLoader } from '../../../../src/topologies/backup/seed';
import { setUpTopology } from '../../../../src/topologies/create/create';
import { undoInterruptedChangesAndReadTopology } from '../../../../src/topologies/find-topologies';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { bringUpTopology } from '../../../../src/topologies/up/bring-up';
import { undoAllLeftoverChanges } from '../../../../src/ui/topologies/undo-left-changes';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { cli } from '../../../fixtures/command-line';
import { node, work } from '../../../fixtures/fixture';
import { pathOf } from '../../../fixtures/restore-path';
import { forRelease, testRows } from '../../../fixtures/variants';
import { ensureImages } from '../../../lab/images';
import { mastersOf, send } from './every-kind';
import { restoreAndDie } from './restore-and-die';

const fixture = new AppFixture();

const run = (at: NodeSnapshot, line: string): Promise<unknown> => fixture.run(at, ...line.split(' '));

/** Up to Redis 7.0, the order of the commands varies. */
const usersOf = (t: TopologySnapshot): Promise<string[][][]> =>
  Promise.all(
    dataNodes(t).map(async (one) =>
      ((await run(one, 'ACL LIST')) as string[]).map((line) => line.split(/[ ()]+/).sort()),
    ),
  );

function clientOf(at: NodeSnapshot): NodeConnection {
  const connection = openDedicatedConnection(fixture.monitor, at, 'shop');
  onTestFinished(() => connection.close());
  return connection;
}

/** A topology whose keys are all on its first master, and have changed since its backup. */
async function prepared(shape: TopologyShape, image: string, changes: Partial<Spec> = {}, bytes = 1) {
  await ensureImages([image], () => {});
  const spec = await fixture.spec(shape, image, { ...(shape !== 'cluster' && { replicas: 1 }), ...changes });
  const t = await fixture.create(spec, spec.auth === 'password' ? { password: 'a secret' } : {});
  onTestFinished(async () => {
    // The temporary server of a killed restore takes a moment to end, and mounts the backup until then.
    await vi.waitFor(() => deleteBackupsOf(fixture.app, t), 30_000);
    await removeTopologyResources(await fixture.engine(), t.id);
  }, 60_000);
  await send(fixture, t, [
    ['SET', '{b}count', '1000'],
    ['RPUSH', '{b}jobs', 'saved'],
    ...Array.from({ length: 1000 }, (_, i) => ['SET', `{b}${i}`, randomBytes(bytes)]),
  ]);
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  await send(fixture, t, [
    ['SET', '{b}count', '0'],
    ['DEL', '{b}jobs'],
  ]);
  return { t, backup, master: node(t, (one) => one === mastersOf(t)[0]) };
}

/** Runs `probe` before each step that changes something, and tells it whether the safety backup has begun. */
function probing(probe: (isBegun: boolean) => Promise<void>): OperationContext & ReturnType<typeof work> {
  const operation = work();
  const isBegun = (): boolean => operation.steps.some((step) => step.startsWith('Taking a consistent'));
  return { ...operation, assertLockHeld: () => probe(isBegun()) };
}

describe('clients are locked out while data is replaced', { timeout: 180_000 }, () => {
  testRows<[TopologyShape, string, 'keys' | 'snapshots', Partial<Spec>]>([
    ['sentinel', 'redis:7.0', 'snapshots', { auth: 'password' }],
    forRelease(['replication', 'redis:6.2', 'keys', {}]),
    forRelease(['cluster', 'valkey/valkey:9.1', 'keys', { auth: 'users' }]),
    forRelease(['cluster', 'redis:8.8', 'snapshots', {}]),
    forRelease(['sentinel', 'valkey/valkey:8.1', 'keys', { auth: 'users', tls: true }]),
  ])(
    '%s of %s, by %s, %j: nothing is read or written, and all users are as before',
    async (shape, image, path, changes) => {
      const { t, backup, master } = await prepared(shape, image, changes);
      const isOld = image === 'redis:6.2';
      const selector = isOld ? [] : ['(~{b}* +get +incr)'];
      for (const one of dataNodes(t))
        await fixture.run(
          one,
          'ACL',
          'SETUSER',
          'shop:web',
          'on',
          '>web',
          '~x*',
          '+@read',
          '-keys',
          ...selector,
        );
      const users = await usersOf(t);
      const clients = dataNodes(t).map(clientOf);
      const [web, worker, transaction] = [clientOf(master), clientOf(master), clientOf(master)];
      await web.run(['AUTH', 'shop:web', 'web']);
      await transaction.runAllSettled([['MULTI'], ['INCR', '{b}count']]);
      await worker.run(['PING']);
      let job: Promise<unknown> | undefined;
      const lines = ['GET {b}count', 'INCR {b}count', 'DBSIZE', 'SCAN 0', 'EVAL return 0', 'FLUSHALL'];
      const commands = [...lines, ...(isOld ? [] : ['FCALL f 0', 'FUNCTION LIST'])].map((line) =>
        line.split(' '),
      );
      const replies = new Set<string>();
      let executed: Promise<unknown> | undefined;
      const operation = probing(async (isBegun) => {
        // Not earlier, because a blocked client would make the restore copy keys.
        job ??= worker.run(['BLPOP', '{b}jobs', '0'], 60_000).catch(errorMessage);
        if (!isBegun) return;
        for (const client of [web, ...clients])
          for (const reply of await client.runAllSettled(commands))
            replies.add(errorMessage(reply).split(' ')[0] ?? '');
        executed ??= transaction.run(['EXEC']).catch(errorMessage);
        await executed;
      });

      const restored = await restoreBackup(
        { monitor: fixture.monitor, operation },
        backup,
        t.id,
        path === 'keys' ? 1e9 : 0,
      );
      expect([restored, pathOf(operation)]).toEqual([{ keyCount: 1002, expiredCount: 0 }, path]);
      expect([...replies]).toEqual(['NOPERM']);
      expect(String(await executed)).toContain('NOPERM');
      expect(await job).toContain('connection lost');
      expect([await run(master, 'INCR {b}count'), await run(master, 'LPOP {b}jobs')]).toEqual([
        1001,
        'saved',
      ]);
      expect(await usersOf(t)).toEqual(users);
      expect(await readChangeNotes(await fixture.engine())).not.toContainEqual(
        expect.objectContaining({ topology: t.id }),
      );
      await fixture.expectHealthy(t.id);
      expect(observedRole(node(fixture.get(t.id), ({ id }) => id === master.id))).toBe('master');
    },
  );

  test('a canceled restore keeps every acknowledged write', async () => {
    const { t, backup, master } = await prepared('replication', 'redis:8.0');
    const client = clientOf(master);
    let acknowledged = 0;
    let isWriting = true;
    const writer = (async () => {
      while (isWriting)
        if (typeof (await client.runAllSettled([['INCR', '{b}count']], 30_000))[0] === 'number')
          acknowledged++;
    })();
    const operation = work((step, cancel) => step.startsWith('Checking keys') && cancel());
    await expect(restoreBackup({ monitor: fixture.monitor, operation }, backup, t.id)).rejects.toThrow(
      Cancelled,
    );
    isWriting = false;
    await writer;
    expect(await run(master, 'INCR {b}count')).toBe(acknowledged + 1);
  });

  test('after a killed restore, the next command lifts the lockout, also in files and on a node that starts later', async () => {
    const { t, backup, master } = await prepared('replication', 'redis:8.0', { auth: 'password' }, 10_000);
    const replica = node(t, (one) => observedRole(one) === 'replica');
    const users = await usersOf(t);
    const open = async (): Promise<string> => {
      const notes: string[] = [];
      await undoInterruptedChangesAndReadTopology(fixture.app, t.id, work(), (note) =>
        notes.push(render(note)),
      );
      return notes.join();
    };
    await restoreAndDie(backup.id, t.id, 'Taking a consistent snapshot');
    await expect(run(master, 'GET {b}count')).rejects.toThrow('NOPERM');
    const remarks: string[] = [];
    const onRemark = (what: Text): void => void remarks.push(render(what));
    await bringUpTopology(fixture.app, requireTopologyExists(t.spec), { ...work(), onRemark });
    expect(remarks.join()).toMatch(/can read and write again\.$/);
    expect(fixture.get(t.id).unfinishedRestore).toBeUndefined();
    expect(await run(master, 'GET {b}count')).toBe('0');

    await restoreAndDie(backup.id, t.id, 'is loading its snapshot');
    const stored = JSON.stringify(
      (await readChangeNotes(await fixture.engine())).filter(({ topology }) => topology === t.id),
    );
    const containerIds = new RegExp(t.nodes.map((one) => requireContainer(one).id).join('|'), 'g');
    expect(stored.replace(containerIds, '')).not.toMatch(/[\da-f]{48}/);
    await expect.poll(() => run(replica, 'CONFIG GET rdbcompression')).toEqual(['rdbcompression', 'no']);
    await expect(run(master, 'CONFIG REWRITE')).rejects.toThrow('NOPERM');
    // As a sentinel may.
    for (const one of t.nodes) {
      await run(one, 'ACL SETUSER default +config|rewrite');
      await expect.poll(() => run(one, 'CONFIG REWRITE')).toBe('OK');
    }
    await killNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
    expect(await open()).toContain('the data may be incomplete');
    expect(await open()).toBe('');
    await bringUpTopology(fixture.app, requireTopologyExists(t.spec), work());
    expect(await usersOf(t)).toEqual(users);
    for (const one of t.nodes) {
      const file = String(
        await readContainerFile(await fixture.engine(), requireContainer(one).id, DATA_CONF_PATH),
      );
      expect(file).not.toMatch(/-@write|-restore-|rdbcompression no/);
    }
    expect(fixture.get(t.id).unfinishedRestore?.backup).toContain(`${t.name} before`);
    for (const command of ['verify', 'repair'])
      expect(await cli(command, t.name), command).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/✖ The restore or import of .* has not finished/),
      });
  });

  test('after a killed restore, the editor lifts the lockout by itself', async () => {
    const { t, backup, master } = await prepared('replication', 'redis:8.0');
    await restoreAndDie(backup.id, t.id, 'Taking a consistent snapshot');
    await fixture.monitor.relistTopologies();
    const notes: string[] = [];
    await undoAllLeftoverChanges({ ...fixture.app, notify: (note) => void notes.push(render(note)) });
    expect(notes.join()).toContain('can read and write again');
    expect(await run(master, 'INCR {b}count')).toBe(1);
  });

  testRows<[TopologyShape, string, Partial<Spec>]>([
    ['replication', 'redis:8.0', {}],
    forRelease(['sentinel', 'redis:6.2', { auth: 'password' }]),
    forRelease(['cluster', 'valkey/valkey:9.1', { auth: 'users' }]),
  ])(
    '%s of %s, %j: a client that waits for a new topology first sees all of its seed',
    async (shape, image, changes) => {
      const source = await prepared('replication', image);
      const folder = mkdtempSync(join(tmpdir(), 'seed-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const { files } = await exportBackup(
        { monitor: fixture.monitor, operation: work() },
        source.backup,
        folder,
      );
      const spec = await fixture.spec(shape, image, {
        ...(shape !== 'cluster' && { replicas: 1 }),
        ...changes,
      });
      const login: RedisOptions =
        spec.auth === 'none'
          ? {}
          : { password: 'a +secret', ...(spec.auth === 'users' && { username: 'app' }) };
      const client = new Redis({
        port: spec.firstPort,
        ...login,
        retryStrategy: () => 5,
        maxRetriesPerRequest: 0,
      });
      client.on('error', (error: Error) => fixture.monitor.log.debug(error.message));
      onTestFinished(() => client.disconnect());
      const replies: (number | string)[] = [];
      let isWriting = true;
      const writer = (async () => {
        while (isWriting) replies.push(await client.incr('{b}count').catch(errorMessage));
      })();

      const loadData = await createSeedLoader(fixture.app, { paths: files });
      const id = await setUpTopology(fixture.app, spec, login.password, work(), undefined, {
        loadData,
      }).finally(() => {
        isWriting = false;
      });
      onTestFinished(async () => removeTopologyResources(await fixture.engine(), id), 60_000);
      await writer;
      expect(replies).toContainEqual(expect.stringContaining('NOPERM'));
      const counts = [...replies.filter((reply) => typeof reply === 'number'), await client.incr('{b}count')];
      expect(counts).toEqual(counts.map((_, i) => 1001 + i));
      for (const one of dataNodes(fixture.get(id))) {
        expect(one.pollResult.kind).toBe('data');
        const file = String(
          await readContainerFile(await fixture.engine(), requireContainer(one).id, DATA_CONF_PATH),
        );
        expect(file).not.toMatch(/-@read|-@write|-restore-/);
      }
      await fixture.expectHealthy(id);
    },
  );

  test('a server that rejects ACL is restored only if the loss is accepted', {
    tags: ['release'],
  }, async () => {
    const { t, backup, master } = await prepared('replication', 'redis:8.0');
    await run(master, 'ACL SETUSER default -acl|setuser');
    await expect(
      restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id),
    ).rejects.toThrow(LossNotAcceptedFailure);
    expect(await run(master, 'GET {b}count')).toBe('0');
    const { remarks = [] } = await restoreBackup(
      {
        monitor: fixture.monitor,
        operation: {
          ...work(),
          acceptLoss: true,
        },
      },
      backup,
      t.id,
    );
    expect(remarks.map((one) => render(one)).join()).toContain('cannot be locked out');
    expect(await run(master, 'GET {b}count')).toBe('1000');
  });
});
