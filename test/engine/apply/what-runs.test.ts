import { afterEach, expect, test } from 'vitest';
import { Cancelled } from '../../../src/domain/failure';
import type { NodeSnapshot } from '../../../src/domain/snapshot';
import type { Shape, Spec } from '../../../src/domain/spec';
import { render } from '../../../src/domain/text';
import { deleteBackup } from '../../../src/operations/backup/create-backup';
import { runFailover } from '../../../src/operations/failover/run-failover';
import { ownConnection } from '../../../src/operations/node-handle';
import { compareReplica } from '../../../src/operations/restart/compare-replica';
import { BackedOut } from '../../../src/operations/restart/restart-all';
import { lookAt, work } from '../create/bed';
import { backupsOf, isMaster, versions } from '../restart/checked-data';
import { ApplyBed, only } from './apply-bed';

const bed = new ApplyBed();
afterEach(async () => {
  for (const id of await backupsOf(bed, bed.get(bed.id))) await deleteBackup(await bed.engine(), id);
});

const LONG = 240_000;

const replica = (): NodeSnapshot => bed.dataNodes.find((node) => !isMaster(node)) as NodeSnapshot;

/** Sends commands to a node until `act` has ended. A node that restarts or is demoted may refuse them. */
async function whileSending<T>(
  node: NodeSnapshot,
  commands: (i: number) => string[][],
  act: () => Promise<T>,
): Promise<T> {
  const connection = ownConnection(bed.monitor, node);
  let isOver = false;
  const sending = (async () => {
    for (let i = 0; !isOver; i++) {
      await connection.batch(commands(i), 60_000).catch(() => []);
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

test.each([
  ['redis:8.0', []],
  ['valkey/valkey:9.1', ['aof-use-rdb-preamble no', 'rename-command BGREWRITEAOF ""']],
])(
  'a single server keeps writes that its new version cannot replay: %s starts from a snapshot with %j',
  async (image, extraConfig) => {
    await bed.begin('replication', 'valkey/valkey:8.1', { replicas: 0, extraConfig });
    const master = bed.master(bed.id);
    await bed.run(master, 'SET', 'order', 'open');
    await bed.run(master, 'SET', 'order', 'paid', 'IFEQ', 'open');
    await bed.apply(only({ image }));
    expect(await bed.run(master, 'GET', 'order')).toBe('paid');
    expect(await bed.run(master, 'INFO', 'persistence')).toContain('rdb_last_load_keys_loaded:1\r');
    expect(await bed.setting('aof-use-rdb-preamble')).toEqual([extraConfig.length > 0 ? 'no' : 'yes']);
  },
  LONG,
);

test(
  'a command that is in the append-only files can be disabled',
  async () => {
    await bed.begin('replication', 'redis:8.0', { replicas: 1 });
    await bed.run(bed.master(bed.id), 'FLUSHALL');
    const expectKept = await bed.fill(1);
    await bed.apply(only({ extraConfig: ['rename-command FLUSHALL ""'] }));
    await expectKept();
  },
  LONG,
);

const CONDITIONAL = [
  ['SET', 'order', 'open'],
  ['SET', 'order', 'paid', 'IFEQ', 'open'],
];

test(
  'a change is taken back if a replica rejects what clients write',
  async () => {
    await bed.begin('replication', 'valkey/valkey:8.1', { replicas: 1 });
    const master = bed.master(bed.id);
    const failure = await whileSending(
      master,
      () => CONDITIONAL,
      () => bed.apply(only({ image: 'redis:8.0' })).catch((error: unknown) => error),
    );
    expect(failure).toBeInstanceOf(BackedOut);
    expect(String(failure)).toMatch(/rejects writes.*syntax error.*'set'/);
    await lookAt(bed.monitor, bed.id);
    expect(versions(bed.get(bed.id))).toEqual(['valkey 8']);
    expect(bed.master(bed.id).id).toBe(master.id);
    expect(bed.get(bed.id).unfinishedChange).toBeUndefined();
    await expect.poll(() => bed.run(replica(), 'GET', 'order')).toBe('paid');
  },
  LONG,
);

test.each<[Shape, Partial<Spec>]>([
  ['replication', { replicas: 1 }],
  ['cluster', { masters: 1, replicasPerMaster: 1 }],
])(
  'in %s, a write that is rejected after the comparison still stops the failover',
  async (shape, size) => {
    await bed.begin(shape, 'redis:8.0', size);
    const master = bed.master(bed.id);
    await bed.run(master, 'SET', 'k', 'a');
    let sent: Promise<unknown> | undefined;
    const operation = work((step) => {
      if (step.startsWith('Failing over')) sent ??= bed.run(master, 'APPEND', 'k', 'b');
    });
    await expect(bed.apply(only({ extraConfig: ['rename-command APPEND ""'] }), operation)).rejects.toThrow(
      BackedOut,
    );
    expect(await sent).toBe(2);
    await lookAt(bed.monitor, bed.id);
    expect(bed.master(bed.id).id).toBe(master.id);
    expect(await bed.run(master, 'APPEND', 'k', 'c')).toBe(3);
  },
  LONG,
);

test.each<[Shape, Partial<Spec>]>([
  ['replication', { replicas: 1 }],
  ['cluster', { masters: 1, replicasPerMaster: 1, persistence: 'rdb' }],
])(
  'an upgrade of %s with no way back can be backed out until its master has it',
  async (shape, size) => {
    await bed.begin(shape, 'redis:7.0', size);
    const expectKept = await bed.fill(2);
    const canceling = work((step, cancel) => step.startsWith('Comparing') && cancel());
    await expect(bed.apply(only({ image: 'redis:8' }), canceling)).rejects.toThrow(Cancelled);
    await lookAt(bed.monitor, bed.id);
    expect(versions(bed.get(bed.id))).toEqual(['redis 7', 'redis 8']);
    await bed.apply(only({ image: 'redis:7.0' }));
    expect(versions(bed.get(bed.id))).toEqual(['redis 7']);
    await expectKept();
  },
  LONG,
);

test(
  'after an interrupted change, a failover to a replica that has rejected a write is a loss',
  async () => {
    await bed.begin('replication', 'valkey/valkey:8.1', { replicas: 1 });
    const canceling = work((step, cancel) => step.startsWith('Comparing') && cancel());
    await bed.run(bed.master(bed.id), 'SET', 'order', 'new');
    await expect(bed.apply(only({ image: 'redis:8.0' }), canceling)).rejects.toThrow(Cancelled);
    for (const command of [...CONDITIONAL, ['WAIT', '1', '2000']])
      await bed.run(bed.master(bed.id), ...command);
    await expect(runFailover(bed.monitor, bed.id, undefined, work())).rejects.toThrow(
      /would be lost.*"order"/,
    );
  },
  LONG,
);

test(
  'a replica that differs after its restart copies its master anew before it takes over',
  async () => {
    await bed.begin('replication', 'redis:8.0', {
      replicas: 1,
      persistence: 'rdb',
      extraConfig: ['replica-read-only no'],
    });
    await bed.run(bed.master(bed.id), 'SET', 'k', 'right');
    await bed.run(bed.master(bed.id), 'WAIT', '1', '2000');
    await bed.run(replica(), 'SET', 'k', 'wrong');
    await bed.apply(only({ extraConfig: ['replica-read-only no', 'databases 20'] }));
    expect(await Promise.all(bed.dataNodes.map((node) => bed.run(node, 'GET', 'k')))).toEqual([
      'right',
      'right',
    ]);
  },
  LONG,
);

test(
  'the comparison finds a difference in each type, and none in keys that clients keep changing',
  async () => {
    await bed.begin('replication', 'redis:7.0', { replicas: 1, extraConfig: ['replica-read-only no'] });
    const master = bed.master(bed.id);
    const compare = (): Promise<unknown> => compareReplica(bed.monitor, master, replica(), work());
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
      await bed.run(master, 'FLUSHALL');
      await bed.run(master, ...made.split(' '));
      await bed.run(master, 'WAIT', '1', '2000');
      expect(await compare(), made).toEqual({ kind: 'same' });
      await bed.run(replica(), ...spoiled.split(' '));
      expect(await compare(), spoiled).toEqual({ kind: 'different', example: 'db0 "k"' });
    }
    await bed.run(master, 'FLUSHALL');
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
  async (replicas) => {
    const policy = 'maxmemory-policy allkeys-lru';
    await bed.begin('replication', 'redis:7.0', { replicas, maxmemoryMb: 8, extraConfig: [policy] });
    const master = bed.master(bed.id);
    const value = 'v'.repeat(500);
    await (await bed.monitor.connectionTo(master.id)).batch(
      Array.from({ length: 20_000 }, (_, i) => ['SET', `k${i}`, value]),
      30_000,
    );
    expect(await bed.run(master, 'INFO', 'stats')).not.toContain('evicted_keys:0');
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
        const { remarks } = await bed.apply(only(fields));
        expect(remarks.map((remark) => render(remark)).join()).not.toContain('not compared');
      }
    });
    expect(versions(bed.get(bed.id))).toEqual(['redis 8']);
    expect(await bed.run(bed.master(bed.id), 'DBSIZE')).toBeGreaterThan(3000);
  },
  LONG,
);

test(
  'more replicas than there are spare ports are refused by the plan',
  async () => {
    await bed.begin('sentinel', 'redis:8.0', { clients: 'host', replicas: 1, sentinels: 1, quorum: 1 });
    await expect(bed.propose(only({ replicas: 5 }))).rejects.toThrow('4 needed, 3 left');
    expect((await bed.propose(only({ replicas: 4 }))).lines).toHaveLength(3);
  },
  LONG,
);
