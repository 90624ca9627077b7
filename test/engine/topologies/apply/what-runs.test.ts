import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render, type Text } from '../../../../src/core/model/text';
import { ChangeRolledBackFailure } from '../../../../src/topologies/apply/rolling-restart/restart-all';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import * as comparison from '../../../../src/topologies/compare-data/compare-replica';
import { compareReplicaWithMaster } from '../../../../src/topologies/compare-data/compare-replica';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { ApplyFixture, only } from '../../../fixtures/apply-fixture';
import { backupsOf, isMaster, versions } from '../../../fixtures/checked-data';
import { pollTopology, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new ApplyFixture();
afterEach(async () => {
  for (const id of await backupsOf(fixture, fixture.get(fixture.id)))
    await deleteBackup(await fixture.engine(), id);
});

const LONG = 240_000;

const replica = (): NodeSnapshot => fixture.dataNodes.find((node) => !isMaster(node)) as NodeSnapshot;

const adviceOf = (failure: unknown): string => render((failure as ChangeRolledBackFailure).next as Text);

/** Sends commands to a node until `act` has ended. A node that restarts or is demoted may refuse them. */
async function whileSending<T>(
  node: NodeSnapshot,
  commands: (i: number) => string[][],
  act: () => Promise<T>,
): Promise<T> {
  const connection = openDedicatedConnection(fixture.monitor, node);
  let isOver = false;
  const sending = (async () => {
    for (let i = 0; !isOver; i++) {
      await connection.runAllSettled(commands(i), 60_000).catch(() => []);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  try {
    return await act();
  } finally {
    isOver = true;
    await sending;
    connection.close();
  }
}

testRows<[string, string[]]>([
  ['redis:8.0', []],
  forRelease(['valkey/valkey:9.1', ['aof-use-rdb-preamble no', 'rename-command BGREWRITEAOF ""']]),
])(
  'a single server keeps writes that its new version cannot replay: %s starts from a snapshot with %j',
  async (image, extraConfig) => {
    await fixture.begin('replication', 'valkey/valkey:8.1', { replicas: 0, extraConfig });
    const master = fixture.master(fixture.id);
    await fixture.run(master, 'SET', 'order', 'open');
    await fixture.run(master, 'SET', 'order', 'paid', 'IFEQ', 'open');
    await fixture.apply(only({ image }));
    expect(await fixture.run(master, 'GET', 'order')).toBe('paid');
    expect(await fixture.run(master, 'INFO', 'persistence')).toContain('rdb_last_load_keys_loaded:1\r');
    expect(await fixture.setting('aof-use-rdb-preamble')).toEqual([extraConfig.length > 0 ? 'no' : 'yes']);
  },
  LONG,
);

test('a command that is in the append-only files can be disabled', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 1 });
  await fixture.run(fixture.master(fixture.id), 'FLUSHALL');
  const expectKept = await fixture.fill(1);
  await fixture.apply(only({ extraConfig: ['rename-command FLUSHALL ""'] }));
  await expectKept();
});

const CONDITIONAL = [
  ['SET', 'order', 'open'],
  ['SET', 'order', 'paid', 'IFEQ', 'open'],
];

test('a change is taken back if a replica rejects what clients write', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'valkey/valkey:8.1', { replicas: 1 });
  const master = fixture.master(fixture.id);
  const failure = await whileSending(
    master,
    () => CONDITIONAL,
    () => fixture.apply(only({ image: 'redis:8.0' })).catch((error: unknown) => error),
  );
  expect(failure).toBeInstanceOf(ChangeRolledBackFailure);
  expect(String(failure)).toMatch(/rejects writes.*syntax error.*'set'/);
  expect(adviceOf(failure)).toContain('Stop the programs that send such writes');
  await pollTopology(fixture.monitor, fixture.id);
  expect(versions(fixture.get(fixture.id))).toEqual(['valkey 8']);
  expect(fixture.master(fixture.id).id).toBe(master.id);
  expect(fixture.get(fixture.id).unfinishedChange).toBeUndefined();
  await expect.poll(() => fixture.run(replica(), 'GET', 'order')).toBe('paid');
});

test('a change is taken back if a replica still differs after a new copy, and no rejected writes are blamed', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', { replicas: 1, extraConfig: ['replica-read-only no'] });
  const compare = compareReplicaWithMaster;
  const spy = vi.spyOn(comparison, 'compareReplicaWithMaster').mockImplementation(async (...args) => {
    await fixture.run(replica(), 'SET', 'stray', '1');
    return compare(...args);
  });
  onTestFinished(() => spy.mockRestore());
  const failure = await fixture
    .apply(only({ extraConfig: ['replica-read-only no', 'databases 20'] }))
    .catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(ChangeRolledBackFailure);
  expect(String(failure)).toMatch(/does not have the same data.*stray/);
  expect(adviceOf(failure)).toBe(
    'The change was rolled back, and no data was lost. Choose another image or other settings.',
  );
  expect(await fixture.setting('databases')).toEqual(['16', '16']);
});

testRows<[TopologyShape, Partial<Spec>]>([
  ['replication', { replicas: 1 }],
  forRelease(['cluster', { masters: 1, replicasPerMaster: 1 }]),
])(
  'in %s, a write that is rejected after the comparison still stops the failover',
  async (shape, size) => {
    await fixture.begin(shape, 'redis:8.0', size);
    const master = fixture.master(fixture.id);
    await fixture.run(master, 'SET', 'k', 'a');
    let sent: Promise<unknown> | undefined;
    const operation = work((step) => {
      if (step.startsWith('Failing over')) sent ??= fixture.run(master, 'APPEND', 'k', 'b');
    });
    await expect(
      fixture.apply(only({ extraConfig: ['rename-command APPEND ""'] }), operation),
    ).rejects.toThrow(ChangeRolledBackFailure);
    expect(await sent).toBe(2);
    await pollTopology(fixture.monitor, fixture.id);
    expect(fixture.master(fixture.id).id).toBe(master.id);
    expect(await fixture.run(master, 'APPEND', 'k', 'c')).toBe(3);
  },
  LONG,
);

testRows<[TopologyShape, Partial<Spec>]>([
  ['replication', { replicas: 1 }],
  forRelease(['cluster', { masters: 1, replicasPerMaster: 1, persistence: 'rdb' }]),
])(
  'an upgrade of %s with no way back can be backed out until its master has it',
  async (shape, size) => {
    await fixture.begin(shape, 'redis:7.0', size);
    const expectKept = await fixture.fill(2);
    const canceling = work((step, cancel) => step.startsWith('Comparing') && cancel());
    await expect(fixture.apply(only({ image: 'redis:8' }), canceling)).rejects.toThrow(Cancelled);
    await pollTopology(fixture.monitor, fixture.id);
    expect(versions(fixture.get(fixture.id))).toEqual(['redis 7', 'redis 8']);
    await fixture.apply(only({ image: 'redis:7.0' }));
    expect(versions(fixture.get(fixture.id))).toEqual(['redis 7']);
    await expectKept();
  },
  LONG,
);

test('after an interrupted change, a failover to a replica that has rejected a write is a loss', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'valkey/valkey:8.1', { replicas: 1 });
  const canceling = work((step, cancel) => step.startsWith('Comparing') && cancel());
  await fixture.run(fixture.master(fixture.id), 'SET', 'order', 'new');
  await expect(fixture.apply(only({ image: 'redis:8.0' }), canceling)).rejects.toThrow(Cancelled);
  for (const command of [...CONDITIONAL, ['WAIT', '1', '2000']])
    await fixture.run(fixture.master(fixture.id), ...command);
  await expect(
    runFailover({ monitor: fixture.monitor, operation: work() }, fixture.id, undefined),
  ).rejects.toThrow(/would lose those writes.*"order"/);
});

test('a replica that differs after its restart copies its master anew before it takes over', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('replication', 'redis:8.0', {
    replicas: 1,
    persistence: 'rdb',
    extraConfig: ['replica-read-only no'],
  });
  await fixture.run(fixture.master(fixture.id), 'SET', 'k', 'right');
  await fixture.run(fixture.master(fixture.id), 'WAIT', '1', '2000');
  await fixture.run(replica(), 'SET', 'k', 'wrong');
  await fixture.apply(only({ extraConfig: ['replica-read-only no', 'databases 20'] }));
  expect(await Promise.all(fixture.dataNodes.map((node) => fixture.run(node, 'GET', 'k')))).toEqual([
    'right',
    'right',
  ]);
});

test(
  'the comparison finds a difference in each type, and none in keys that clients keep changing',
  async () => {
    await fixture.begin('replication', 'redis:7.0', { replicas: 1, extraConfig: ['replica-read-only no'] });
    const master = fixture.master(fixture.id);
    const compare = (): Promise<unknown> =>
      compareReplicaWithMaster({ monitor: fixture.monitor, operation: work() }, master, replica());
    const cases: [made: string, spoiled: string][] = [
      ['SET k a', 'SET k b'],
      ['SET k a', 'DEL k'],
      ['DEL k', 'SET k a'],
      ['SET k a EX 1000', 'EXPIRE k 2000'],
      ['RPUSH k a b', 'LMOVE k k LEFT RIGHT'],
      ['SADD k a b', 'SREM k a'],
      ['HSET k a 1 b 2', 'HSET k a 2 b 1'],
      ['ZADD k 0.1 a inf b', 'ZINCRBY k 0.0001 a'],
      ['XADD k 1-1 f v', 'XDEL k 1-1'],
    ];
    for (const [made, spoiled] of cases) {
      await fixture.run(master, 'FLUSHALL');
      await fixture.run(master, ...made.split(' '));
      await fixture.run(master, 'WAIT', '1', '2000');
      expect(await compare(), made).toEqual({ kind: 'same' });
      await fixture.run(replica(), ...spoiled.split(' '));
      expect(await compare(), spoiled).toEqual({ kind: 'different', firstDifference: 'db0 "k"' });
    }
    await fixture.run(master, 'FLUSHALL');
    const churn = (i: number): string[][] => [
      ['INCR', 'n'],
      ['SET', 'lock', String(i % 2)],
      ['SET', `brief${i % 50}`, 'v', 'PX', '3'],
    ];
    await whileSending(master, churn, async () => {
      for (let i = 0; i < 30; i++) expect(await compare()).toEqual({ kind: 'same' });
    });
  },
  LONG,
);

test.each([0, 1])(
  'a full cache with %i replicas takes every kind of change while it evicts',
  { tags: ['release'], timeout: LONG },
  async (replicas) => {
    const policy = 'maxmemory-policy allkeys-lru';
    await fixture.begin('replication', 'redis:7.0', { replicas, maxmemoryMb: 8, extraConfig: [policy] });
    const master = fixture.master(fixture.id);
    const value = 'v'.repeat(500);
    await (await fixture.monitor.connectionTo(master.id)).runAllSettled(
      Array.from({ length: 20_000 }, (_, i) => ['SET', `k${i}`, value]),
      30_000,
    );
    expect(await fixture.run(master, 'INFO', 'stats')).not.toContain('evicted_keys:0');
    const writes = (i: number): string[][] => [
      ['SET', `new${i}`, value],
      ['SET', `brief${i}`, value, 'PX', '50'],
    ];
    await whileSending(master, writes, async () => {
      for (const fields of [
        { extraConfig: [policy, 'hz 20'] },
        { replicas: replicas + 1 },
        { replicas },
        { image: 'redis:8' },
      ]) {
        const { remarks } = await fixture.apply(only(fields));
        expect(remarks.map((remark) => render(remark)).join()).not.toContain('not compared');
      }
    });
    expect(versions(fixture.get(fixture.id))).toEqual(['redis 8']);
    expect(await fixture.run(fixture.master(fixture.id), 'DBSIZE')).toBeGreaterThan(3000);
  },
);

test('more replicas than there are spare ports are refused by the plan', {
  tags: ['release'],
  timeout: LONG,
}, async () => {
  await fixture.begin('sentinel', 'redis:8.0', { clients: 'host', replicas: 1, sentinels: 1, quorum: 1 });
  await expect(fixture.propose(only({ replicas: 5 }))).rejects.toThrow('4 needed, 3 left');
  expect((await fixture.propose(only({ replicas: 4 }))).stepLines).toHaveLength(3);
});
