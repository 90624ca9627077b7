import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { readRegularFile, writeContainerFiles } from '../../../../src/core/docker/files/files';
import { readShutdownRecords } from '../../../../src/core/docker/records/shutdown-records';
import { allSentinelViews } from '../../../../src/core/model/health/node-health';
import { LockLostFailure } from '../../../../src/core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { masterChosenBySentinels, observedRole, requireContainer } from '../../../../src/core/model/topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import type { Remark } from '../../../../src/topologies/nodes/remark';
import { DataNotLoadedFailure } from '../../../../src/topologies/start-stop/confirm-data';
import {
  killNodes,
  pauseNodes,
  restartNodes,
  startNodes,
  stopNodes,
  unpauseNodes,
} from '../../../../src/topologies/start-stop/lifecycle';
import { fillSlot } from '../../../fixtures/fill-slot';
import { node, quickFailover, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { firstSlots, master as nthMaster, plant } from '../../../fixtures/slot-moves';
import { faultAt, topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, onEveryServer, onServers, testRows } from '../../../fixtures/variants';

const { fixture, create, put, replicated } = topologiesPerTest();
const { monitor } = fixture;
const repairer = new Repairer(monitor);
afterAll(() => repairer.dispose());

const said = (remarks: readonly Remark[]) => remarks.map(({ what }) => render(what)).join('\n');
const setting = async (at: NodeSnapshot, name: string) =>
  ((await fixture.run(at, 'CONFIG', 'GET', name)) as string[])[1];
const sentinelsOf = (t: TopologySnapshot) =>
  t.nodes.filter(({ intendedRole: intended }) => intended === 'sentinel');
const records = async (t: TopologySnapshot) => readShutdownRecords(await fixture.engine(), t.id);
const replica = (t: TopologySnapshot, i = 0) => node(t, (n) => n === replicasOf(t)[i]);

async function cutLink(t: TopologySnapshot, which: NodeSnapshot) {
  await fixture.run(which, 'CONFIG', 'SET', 'masterauth', 'wrong');
  await fixture.run(which, 'CLIENT', 'KILL', 'TYPE', 'master');
  return () =>
    fixture.run(
      node(fixture.get(t.id), ({ id }) => id === which.id),
      'CONFIG',
      'SET',
      'masterauth',
      '',
    );
}

/** Every node of the first shard ends with these keys, and nothing that was held stays so. */
async function endsWith(t: TopologySnapshot, keys: number) {
  for (const one of [headOf(t), ...replicasOf(t)])
    await expect.poll(() => fixture.run(one, 'DBSIZE').catch(String), { timeout: 40_000 }).toBe(keys);
  expect(await records(t)).toEqual([]);
}

const masterNow = async (t: TopologySnapshot) =>
  masterChosenBySentinels(await monitor.queryNodesOrThrow(t.id))?.name;

/** Lets the next start take longer than the sentinels wait. */
const slowStart = (name: string, seconds: number) =>
  faultAt(new RegExp(`^Starting ${name}$`), () => execFileSync('sleep', [String(seconds)]));

onServers('redis:8.8', (image) => {
  test('a slow restart of a master whose only replica is behind loses no key', {
    tags: ['core'],
  }, async () => {
    const t = await create('sentinel', image, { replicas: 1, ...quickFailover(1000) });
    const mend = await cutLink(t, replica(t));
    await put(headOf(t), 100);
    await restartNodes({ monitor, operation: slowStart(headOf(t).name, 4) }, [headOf(t).id]);
    expect(await masterNow(t)).toBe(headOf(t).name);
    await mend();
    await endsWith(t, 100);
    expect(await setting(replica(t), 'replica-priority')).toBe('100');
    const views = fixture
      .get(t.id)
      .nodes.flatMap(({ pollResult }) => (pollResult.kind === 'sentinel' ? pollResult.masterViews : []));
    await expect
      .poll(async () =>
        (await monitor.queryNodesOrThrow(t.id)).nodes.flatMap(({ pollResult }) =>
          pollResult.kind === 'sentinel' ? pollResult.masterViews.map((v) => v.downAfterMs) : [],
        ),
      )
      .toEqual(views.map(() => 1000));
  });

  test('a stopped master is replaced by the replica that has its writes, although the sentinels prefer the other', async () => {
    const t = await create('sentinel', image, quickFailover(1000));
    const [behind, complete] = [replica(t, 0), replica(t, 1)];
    await fixture.run(behind, 'CONFIG', 'SET', 'replica-priority', '7');
    const mend = await cutLink(t, behind);
    await put(headOf(t), 100);
    await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
    await expect.poll(() => masterNow(t), { timeout: 30_000 }).toBe(complete.name);
    await mend();
    await startNodes({ monitor, operation: work() }, [headOf(t).id]);
    await endsWith(t, 100);
    expect(await setting(behind, 'replica-priority')).toBe('7');
    const file = await readRegularFile(
      await fixture.engine(),
      requireContainer(behind).id,
      '/data/redis.conf',
    );
    expect(String(file?.content)).toMatch(/^replica-priority 7$/m);
  });

  test('an old master starts only when impatient sentinels have reached its successor', async () => {
    const t = await create('sentinel', image, { replicas: 1, ...quickFailover(500) });
    await put(headOf(t), 100);
    await replicated(t);
    await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
    await expect.poll(() => masterNow(t), { timeout: 30_000, interval: 20 }).toBe(replica(t).name);
    let seen: string[] = [];
    const atStart = faultAt(new RegExp(`^Starting ${headOf(t).name}$`), () => {
      seen = allSentinelViews(fixture.get(t.id)).map(({ view }) => `${view.masterPort} ${view.flags}`);
    });
    await startNodes({ monitor, operation: atStart }, [headOf(t).id]);
    expect(seen).toEqual(sentinelsOf(t).map(() => `${replica(t).port} master`));
    await endsWith(t, 100);
    expect(await masterNow(t)).toBe(replica(t).name);
  });

  test('a cluster does not promote a replica that lacks the writes of a stopped master', async () => {
    const t = await create('cluster', image, { nodeTimeoutMs: 2000 });
    const mend = await cutLink(t, replica(t));
    await fillSlot(fixture, headOf(t), firstSlots(headOf(t), 1)[0] ?? 0, 100);
    expect(said(await stopNodes({ monitor, operation: work() }, [headOf(t).id]))).toContain(
      'so it is not promoted',
    );
    await sleep(6000);
    expect(await fixture.run(replica(t), 'ROLE')).toContain('slave');
    await startNodes({ monitor, operation: work() }, [headOf(t).id]);
    await mend();
    await endsWith(t, 100);
    expect(await setting(replica(t), 'cluster-replica-no-failover')).toBe('no');
  });
});

onEveryServer('redis:8.8', (image) => {
  testRows<[string, string]>([forRelease(['stopped and started', 'stop']), ['restarted', 'restart']])(
    'clients find all keys of a half moved slot after both its masters were %s',
    async (_, how) => {
      const t = await create('cluster', image, { nodeTimeoutMs: 2000 });
      const [from, to, third] = [nthMaster(t, 0), nthMaster(t, 1), nthMaster(t, 2)];
      const [slot = 0] = firstSlots(from, 1);
      const tag = await fillSlot(fixture, from, slot, 200);
      const idOf = async (one: NodeSnapshot) => String(await fixture.run(one, 'CLUSTER', 'MYID'));
      await fixture.run(to, 'CLUSTER', 'SETSLOT', `${slot}`, 'IMPORTING', await idOf(from));
      await fixture.run(from, 'CLUSTER', 'SETSLOT', `${slot}`, 'MIGRATING', await idOf(to));
      const half = Array.from({ length: 100 }, (_, i) => `${tag}:${i + 1}`);
      await fixture.run(
        from,
        'MIGRATE',
        requireContainer(to).ip ?? '',
        `${to.port}`,
        '',
        '0',
        '5000',
        'KEYS',
        ...half,
      );
      for (const one of [from, to]) {
        if (how === 'restart') await restartNodes({ monitor, operation: slowStart(one.name, 5) }, [one.id]);
        else {
          await stopNodes({ monitor, operation: work() }, [one.id]);
          await fixture.see(t.id, 'a failover', 30_000, ({ nodes }) =>
            nodes.some((n) => n.shard === one.shard && observedRole(n) === 'master'),
          );
          await startNodes({ monitor, operation: work() }, [one.id]);
        }
        await fixture.see(t.id, 'a healthy cluster', 40_000, ({ nodes }) =>
          nodes.every(
            ({ pollResult }) =>
              pollResult.kind === 'data' &&
              pollResult.cluster?.state === 'ok' &&
              (pollResult.replication.role === 'master'
                ? pollResult.replication.replicas.length === 1
                : pollResult.replication.linkStatus === 'up'),
          ),
        );
      }
      const input = Array.from({ length: 200 }, (_, i) => `GET ${tag}:${i + 1}\n`).join('');
      const read = ['exec', '-i', requireContainer(third).id, 'redis-cli', '-c', '-p', `${third.port}`];
      expect(String(execFileSync('docker', read, { input })).match(/^\d+$/gm)).toHaveLength(200);
      expect(await records(t)).toEqual([]);
    },
  );

  testRows<['aof' | 'rdb']>([['aof'], forRelease(['rdb'])])(
    'a restart confirms the data of a busy cache (%s) without an alarm',
    async (persistence) => {
      const t = await create('replication', image, { persistence, replicas: 1 });
      const head = headOf(t);
      await put(head, 2000);
      const connection = await monitor.connectionTo(head.id);
      await connection.runAllSettled(
        Array.from({ length: 500 }, (_, i) => ['SET', `short:${i}`, 'v', 'PX', `${100 + i * 4}`]),
      );
      let isBusy = true;
      const deleting = (async () => {
        const own = openDedicatedConnection(monitor, head);
        for (let i = 0; isBusy; i++)
          await own
            .run(['DEL', `k:${i}`])
            .catch(() => sleep(1))
            .then(() => sleep(1));
        own.close();
      })();
      const remarks = await restartNodes({ monitor, operation: work() }, [head.id]).finally(() => {
        isBusy = false;
      });
      await deleting;
      expect(said(remarks)).toBe('');
    },
  );
});

testRows<['aof' | 'rdb', string, string]>([
  ['aof', '/data/appendonlydir', 'appendonly.aof.1.incr.aof'],
  forRelease(['rdb', '/data', 'dump.rdb']),
])('a master (%s) that comes back with older files fails the restart', async (persistence, folder, path) => {
  const t = await create('replication', 'redis:8.0', { persistence, replicas: 1 });
  const [engine, head] = [await fixture.engine(), headOf(t)];
  await fixture.run(head, 'SET', 'first', 'v');
  await fixture.run(head, 'SAVE');
  const older = await readRegularFile(engine, requireContainer(head).id, `${folder}/${path}`);
  if (!older) throw new Error('no file');
  await put(head, 100);
  let isStarting = false;
  const operation = {
    ...work((step) => {
      isStarting = step.startsWith('Restarting');
    }),
    async assertLockHeld() {
      const state = execFileSync('docker', ['inspect', '-f', '{{.State.Status}}', requireContainer(head).id]);
      if (isStarting && String(state).trim() === 'exited')
        await writeContainerFiles(engine, requireContainer(head).id, folder, [{ ...older, path }]);
    },
  };
  await expect(restartNodes({ monitor, operation }, [head.id])).rejects.toThrow(DataNotLoadedFailure);
});

test('a replica that is only behind by pings still replaces a stopped master', {
  tags: ['release'],
}, async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1, ...quickFailover(2000) });
  await put(headOf(t), 100);
  await replicated(t);
  await cutLink(t, replica(t));
  await fixture.run(headOf(t), 'PUBLISH', 'channel', 'no data');
  expect(said(await stopNodes({ monitor, operation: work() }, [headOf(t).id]))).toBe('');
  await expect.poll(() => masterNow(t), { timeout: 30_000 }).toBe(replica(t).name);
});

test('with acceptLoss, stopping a master lets the sentinels promote a replica that is behind', async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1, ...quickFailover(2000) });
  await cutLink(t, replica(t));
  await put(headOf(t), 100);
  await stopNodes({ monitor, operation: { ...work(), acceptLoss: true } }, [headOf(t).id]);
  await expect.poll(() => masterNow(t), { timeout: 30_000 }).toBe(replica(t).name);
  await startNodes({ monitor, operation: work() }, [headOf(t).id]);
});

testRows<[string, typeof killNodes, typeof startNodes]>([
  ['stopped', stopNodes, startNodes],
  forRelease(['paused', pauseNodes, unpauseNodes]),
])(
  'a replica that was %s before its master stopped is held back, which status shows and a repair ends',
  async (how, away, back) => {
    const t = await create('sentinel', 'redis:8.0', {
      replicas: 1,
      ...quickFailover(1000),
      failoverTimeoutMs: 1000,
    });
    await away({ monitor, operation: work() }, [replica(t).id]);
    if (how === 'paused') await fixture.run(headOf(t), 'CLIENT', 'KILL', 'TYPE', 'replica');
    await put(headOf(t), 100);
    await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
    expect(said(await back({ monitor, operation: work() }, [replica(t).id]))).toContain(
      'so it is not promoted',
    );
    await sleep(5000);
    expect(await fixture.run(replica(t), 'ROLE')).toContain('slave');
    const findings = await repairer.wrong(t.id);
    const actions = findings.flatMap(({ remedy }) => (remedy.kind === 'action' ? [remedy.repair] : []));
    expect(findings.map(({ rule }) => rule)).toContain('held-back');
    expect(actions).toEqual([{ kind: 'startNodes', nodes: [headOf(t).id] }]);
    for (const repair of actions) await repairer.repair(t.id, repair);
    await endsWith(t, 100);
    expect(await setting(replica(t), 'replica-priority')).toBe('100');
  },
);

test('a master is not started over a replica that somebody else let take over without its writes', async () => {
  const t = await create('sentinel', 'redis:8.0', {
    replicas: 1,
    ...quickFailover(1000),
    failoverTimeoutMs: 1000,
  });
  await stopNodes({ monitor, operation: work() }, [replica(t).id]);
  await put(headOf(t), 100);
  await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
  execFileSync('docker', ['start', requireContainer(replica(t)).id]);
  await fixture.see(
    t.id,
    'the failover',
    40_000,
    (now) => masterChosenBySentinels(now)?.id === replica(t).id,
  );
  await expect(startNodes({ monitor, operation: work() }, [headOf(t).id])).rejects.toThrow(
    LossNotAcceptedFailure,
  );
  await startNodes({ monitor, operation: { ...work(), acceptLoss: true } }, [headOf(t).id]);
  expect(await records(t)).toEqual([]);
});

test('a stopped master that the sentinels have replaced accepts no write when it returns', async () => {
  const t = await create('sentinel', 'redis:8.0', quickFailover(1000));
  await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
  await fixture.see(t.id, 'the failover', 30_000, masterChosenBySentinels);
  await startNodes({ monitor, operation: work() }, [headOf(t).id]);
  await expect
    .poll(() => fixture.run(headOf(t), 'SET', 'k', 'v').catch(String), { timeout: 3000 })
    .toContain('READONLY');
});

test('a replica and sentinels that an interrupted restart has left held back are reported, and a repair releases them', async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1 });
  await cutLink(t, replica(t));
  await put(headOf(t), 100);
  const operation = work();
  const assertLockHeld = async () => {
    if ((await records(t)).length > sentinelsOf(t).length + 1) throw new LockLostFailure(text('gone'));
  };
  await expect(
    restartNodes({ monitor, operation: { ...operation, assertLockHeld } }, [headOf(t).id]),
  ).rejects.toThrow('gone');
  const finding = (await repairer.wrong(t.id)).find(({ rule }) => rule === 'held-back');
  expect(finding?.nodes).toEqual([replica(t), ...sentinelsOf(t)].map(({ id }) => id));
  if (finding?.remedy.kind !== 'action') throw new Error('no repair');
  await repairer.repair(t.id, finding.remedy.repair);
  expect(await repairer.rules(t.id)).not.toContain('held-back');
  expect(await setting(replica(t), 'replica-priority')).toBe('100');
  expect(await records(t)).toEqual([]);
});

test('a master without persistence is not stopped while its replica lacks some of its keys', async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1, persistence: 'none' });
  await put(headOf(t), 10);
  await replicated(t);
  await cutLink(t, replica(t));
  await put(headOf(t), 100);
  await expect(stopNodes({ monitor, operation: work() }, [headOf(t).id])).rejects.toThrow(
    LossNotAcceptedFailure,
  );
  expect(await fixture.run(headOf(t), 'SET', 'still', 'writable')).toBe('OK');
});

test.each([
  ['has failed to save', true],
  ['only finds out at its stop that it cannot save', false],
])('a master that %s keeps running, and the stop says why', async (_, hasTried) => {
  const t = await create('replication', 'redis:8.0', { replicas: 1, persistence: 'rdb' });
  const head = headOf(t);
  await put(head, 100);
  execFileSync('docker', [
    'exec',
    requireContainer(head).id,
    'sh',
    '-c',
    'rm -f /data/dump.rdb; mkdir /data/dump.rdb',
  ]);
  if (hasTried) {
    await fixture.run(head, 'BGSAVE');
    await expect.poll(() => fixture.run(head, 'INFO', 'persistence')).toContain('rdb_last_bgsave_status:err');
  }
  const all = t.nodes.map(({ id }) => id);
  await expect(stopNodes({ monitor, operation: work() }, all)).rejects.toThrow('cannot save its data');
  for (const one of t.nodes) expect(await fixture.run(one, 'DBSIZE')).toBe(100);
});

testRows([forRelease(['redis:8.6']), ['valkey/valkey:9.1']])(
  '%s: a master that would delete keys of other masters at its start is not taken down',
  async (image) => {
    const t = await create('cluster', image);
    const [owner, holder] = [nthMaster(t, 0), nthMaster(t, 1)];
    const [slot = 0] = firstSlots(owner, 1);
    await plant(fixture, slot, owner, holder, await fillSlot(fixture, owner, slot, 1), 'v');
    await fixture.run(holder, 'CLUSTER', 'SETSLOT', `${slot}`, 'STABLE');
    for (const action of [stopNodes, restartNodes])
      await expect(action({ monitor, operation: work() }, [holder.id])).rejects.toThrow(
        'would delete them at its next start (keys: 1)',
      );
    const failover = runFailover({ monitor, operation: work() }, t.id, holder.id);
    if (image.startsWith('valkey')) await expect(failover).rejects.toThrow('a failover would delete them');
    else await failover;
  },
);

test('a replica with a password that its master does not want is repaired, also in a shared network', {
  tags: ['release'],
}, async () => {
  const t = await create('sentinel', 'redis:8.0', { replicas: 1, clients: 'host' });
  await cutLink(t, replica(t));
  const repairs = async () =>
    (await repairer.wrong(t.id)).flatMap(({ remedy }) => (remedy.kind === 'action' ? [remedy.repair] : []));
  const repair = { kind: 'setMasterPassword', nodes: [replica(t).id] } as const;
  await expect.poll(repairs).toContainEqual(repair);
  await repairer.repair(t.id, repair);
  await put(headOf(t), 100);
  await endsWith(t, 100);
});

testRows<[string, string, string | undefined]>([
  forRelease(['as it is created now', 'killed', undefined]),
  ['as release 1.4.0 created it', 'killed', '-@all'],
  forRelease(['with rights that the user chose', 'restarted', '+get']),
])('a master whose default user is off %s keeps its transactions when it is %s', async (_, how, rights) => {
  const t = await create('replication', 'redis:8.0', { replicas: 0, auth: 'users' });
  const head = headOf(t);
  if (rights) await fixture.run(head, 'ACL', 'SETUSER', 'default', 'reset', rights);
  await fixture.run(head, 'CONFIG', 'REWRITE');
  await (await monitor.connectionTo(head.id)).runAllSettled([
    ['MULTI'],
    ['SET', 'a', '1'],
    ['SET', 'b', '1'],
    ['EXEC'],
  ]);
  if (how === 'restarted') await restartNodes({ monitor, operation: work() }, [head.id]);
  else {
    await killNodes({ monitor, operation: work() }, [head.id]);
    await startNodes({ monitor, operation: work() }, [head.id]);
  }
  await expect.poll(() => fixture.run(head, 'DBSIZE').catch(String)).toBe(2);
});

testRows([['start'], forRelease(['repair'])])(
  'a stopped master without persistence that needs a replica for writes returns by %s',
  async (how) => {
    const t = await create('replication', 'redis:8.0', {
      replicas: 1,
      persistence: 'none',
      extraConfig: ['min-replicas-to-write 1'],
    });
    await put(headOf(t), 100);
    await stopNodes({ monitor, operation: work() }, [headOf(t).id]);
    if (how === 'start') await startNodes({ monitor, operation: work() }, [headOf(t).id]);
    else await repairer.repair(t.id, { kind: 'startNodes', nodes: [headOf(t).id] });
    await expect.poll(() => fixture.run(replica(t), 'SET', 'k:0', 'new').catch(String)).toBe('OK');
    await endsWith(t, 100);
  },
);
