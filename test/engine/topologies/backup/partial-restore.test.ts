import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render, type Text } from '../../../../src/core/model/text';
import { masterOf, observedRole, requireContainer } from '../../../../src/core/model/topology';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { node, pollTopology, quickFailover, work } from '../../../fixtures/fixture';
import { KeyRestoreStage, listed } from './key-restore-stage';

const IMAGE = 'redis:8.8';

const firstNode = ({ topology }: KeyRestoreStage): NodeSnapshot => node(topology, ({ index }) => index === 0);

const docker = (...args: string[]): string => execFileSync('docker', args, { encoding: 'utf8' }).trim();

/** Blocks this process, so that the operation cannot go on meanwhile. */
const cli = (on: NodeSnapshot, ...args: string[]): string =>
  docker('exec', requireContainer(on).id, 'redis-cli', '-p', String(on.port), ...args);

/** An operation that runs each action once, at the first step that matches. */
function atSteps(...actions: [RegExp, (cancel: () => void) => unknown][]): ReturnType<typeof work> {
  return work((step, cancel) => actions[0]?.[0].test(step) && actions.shift()?.[1](cancel));
}

const BEFORE_WRITING = /^Restoring keys: 0 of/;
const AFTER_FIRST_PAGE = /^Restoring keys: [1-9]/;

const numbered = (count: number, command: (i: number) => string[]): string[][] =>
  Array.from({ length: count }, (_, i) => command(i));

test.each([
  ['with scripts', '+@all'],
  ['without scripts', '-@scripting'],
  ['with scripts that only read', '-eval'],
])(
  '%s, keys that a client writes after they were chosen are left as they are',
  async (_, rights) => {
    const stage = await KeyRestoreStage.create('replication', IMAGE, { replicas: 1 });
    const master = firstNode(stage);
    const pairs = ['missing', 'small', 'large'].flatMap((name) => [`${name}:idle`, `${name}:busy`]);
    await stage.send(...pairs.map((key) => ['SET', key, 'saved']), ['SET', 'other', 'saved']);
    const backup = await stage.backUp();
    await stage.send(
      ['DEL', 'missing:idle', 'missing:busy'],
      ['MSET', 'small:idle', 'later', 'small:busy', 'later', 'other', 'later', 'added:later', 'later'],
      ['SETRANGE', 'large:idle', '3000000', '!'],
      ['SETRANGE', 'large:busy', '3000000', '!'],
      ['ACL', 'SETUSER', 'default', rights],
    );
    const write = (): void => {
      for (const name of ['missing', 'small', 'large']) cli(master, 'SETRANGE', `${name}:busy`, '0', 'mine!');
    };

    const result = await stage.restore(backup, { pattern: '*:*' }, atSteps([BEFORE_WRITING, write]));

    expect(result).toMatchObject({
      addedCount: 1,
      replacedCount: 2,
      skippedCount: 3,
      changedAfterWriteCount: 0,
    });
    expect(pairs.map((key) => cli(master, 'GETRANGE', key, '0', '4')).join()).toBe(
      'saved,mine!,saved,mine!,saved,mine!',
    );
    expect(listed(await stage.diff(backup))).toEqual([
      ...['large:busy', 'missing:busy', 'other', 'small:busy'].map((key) => `different ${key}`),
      'onlyInTopology added:later',
    ]);
    const entry = stage.app.activity
      .latestEntries(stage.topology.id, 20)
      .findLast(({ topic }) => topic === 'data');
    expect(entry && render(entry.what)).toBe(
      `Restored keys from "${backup.name}": 1 added, 2 replaced. Keys that changed meanwhile were left as they are: 3. The previous data is kept as "${result.safetyBackupName}".`,
    );
  },
  120_000,
);

test('a client that increments all the time gets no error, and loses no increment', async () => {
  const stage = await KeyRestoreStage.create('replication', IMAGE, { replicas: 0 });
  const count = 30_000;
  await stage.send(...numbered(count, (i) => ['SET', `n:${i}`, '1000000']));
  const backup = await stage.backUp();
  await stage.send(
    ...numbered(count / 2, (i) => ['DEL', `n:${2 * i}`]),
    ...numbered(count / 2, (i) => ['SET', `n:${2 * i + 1}`, '5']),
  );
  using client = openDedicatedConnection(stage.fixture.monitor, firstNode(stage));
  const ledger = new Map<string, string>();
  let isDone = false;
  const increment = async (): Promise<void> => {
    for (let i = 0; !isDone && i < count; i++)
      ledger.set(`n:${i}`, String(await client.run(['INCR', `n:${i}`], 20_000)));
  };
  let writing = Promise.resolve();
  const start = (): void => {
    writing = increment();
  };

  const result = await stage.restore(backup, { pattern: 'n:*' }, atSteps([BEFORE_WRITING, start]));
  isDone = true;
  await writing;

  expect(result.skippedCount).toBeGreaterThan(0);
  expect(result.addedCount + result.replacedCount + result.skippedCount + result.changedAfterWriteCount).toBe(
    count,
  );
  expect(await client.run(['MGET', ...ledger.keys()], 20_000)).toEqual([...ledger.values()]);
}, 120_000);

test('a ticked key is restored only if it still is as the list showed it', async () => {
  const stage = await KeyRestoreStage.create('replication', IMAGE, { replicas: 0 });
  await stage.send(['MSET', 'a', 'saved', 'b', 'saved', 'c', 'saved', 'd', 'saved', 'e', 'saved']);
  const backup = await stage.backUp();
  await stage.send(['DEL', 'a', 'b', 'e'], ['MSET', 'c', 'shown', 'd', 'shown']);
  const ticked = (await stage.diff(backup)).keys.filter(({ key }) => key !== 'e');
  await stage.send(['MSET', 'b', 'mine', 'd', 'mine']);

  expect(await stage.restore(backup, { listedKeys: ticked })).toMatchObject({
    addedCount: 1,
    replacedCount: 1,
    skippedCount: 2,
  });
  expect(await stage.fixture.run(firstNode(stage), 'MGET', ...'abcde')).toEqual([
    'saved',
    'mine',
    'saved',
    'mine',
    null,
  ]);
}, 120_000);

test('keys that would evict others are refused, and a canceled restore says what it has written', async () => {
  const stage = await KeyRestoreStage.create('replication', IMAGE, { replicas: 0 });
  await stage.send(...numbered(10_000, (i) => ['SET', `k:${i}`, 'x'.repeat(1000)]));
  const backup = await stage.backUp();
  await stage.send(
    ['FLUSHALL'],
    ['SET', 'mine', '1'],
    ['CONFIG', 'SET', 'maxmemory', '8mb', 'maxmemory-policy', 'allkeys-random'],
  );
  await expect(stage.restore(backup, { onlyMissing: true })).rejects.toThrow(LossNotAcceptedFailure);
  expect(cli(firstNode(stage), 'KEYS', '*')).toBe('mine');

  await stage.send(['CONFIG', 'SET', 'maxmemory', '0']);
  const remarks: string[] = [];
  const operation = {
    ...atSteps([AFTER_FIRST_PAGE, (cancel) => cancel()]),
    onRemark: (what: Text) => remarks.push(render(what)),
  };
  await expect(stage.restore(backup, { onlyMissing: true }, operation)).rejects.toThrow(Cancelled);
  const written = Number(cli(firstNode(stage), 'DBSIZE')) - 1;
  expect(remarks.join().replaceAll(',', '')).toContain(`stay: at least ${written}.`);
  expect((await stage.restore(backup, { onlyMissing: true })).addedCount).toBe(10_000 - written);
}, 120_000);

test('in a cluster, keys follow slots that move, and those that a failover has lost are written again', async () => {
  const stage = await KeyRestoreStage.create('cluster', 'valkey/valkey:9.1');
  const { topology, fixture } = stage;
  await stage.send(...numbered(9000, (i) => ['SET', `k:${i}`, 'saved']));
  const backup = await stage.backUp();
  await stage.send(...numbered(9000, (i) => (i % 2 ? ['DEL', `k:${i}`] : ['SET', `k:${i}`, 'later'])));
  const [first, second, third] = topology.nodes.filter((one) => observedRole(one) === 'master');
  if (!first || !second || !third) throw new Error('a master is missing');
  const replica = node(topology, (one) => masterOf(one, topology)?.id === first.id);
  const moveSlots = (): void => {
    const [from = '', to = ''] = [second, third].map((one) => cli(one, 'CLUSTER', 'MYID'));
    const how = ['--cluster-from', from, '--cluster-to', to, '--cluster-slots', '40', '--cluster-yes'];
    cli(second, '--cluster', 'reshard', `127.0.0.1:${second.port}`, ...how);
    // From now on, the replica receives nothing.
    cli(replica, 'CONFIG', 'SET', 'masteruser', 'nobody', 'masterauth', 'wrong');
    cli(first, 'CLIENT', 'KILL', 'TYPE', 'replica');
  };
  const failOver = (): string => cli(replica, 'CLUSTER', 'FAILOVER', 'TAKEOVER');

  const operation = atSteps([BEFORE_WRITING, moveSlots], [/^Checking keys/, failOver]);
  const result = await stage.restore(backup, { pattern: 'k:*' }, operation);

  expect(result).toMatchObject({
    addedCount: 4500,
    replacedCount: 4500,
    skippedCount: 0,
    changedAfterWriteCount: 0,
  });
  await pollTopology(fixture.monitor, topology.id);
  expect(observedRole(node(stage.topology, ({ id }) => id === replica.id))).toBe('master');
  expect(await stage.diff(backup)).toMatchObject({ counts: { same: 9000 }, keys: [] });
  const intact = node(topology, (one) => masterOf(one, topology)?.id === third.id);
  expect(cli(intact, 'DBSIZE')).toBe(cli(third, 'DBSIZE'));
}, 180_000);

test('when the master dies, the restore goes on with the one that the sentinels promote', async () => {
  const stage = await KeyRestoreStage.create('sentinel', 'redis:7.0', {
    replicas: 1,
    ...quickFailover(3000),
  });
  await stage.send(...numbered(5000, (i) => ['SET', `k:${i}`, 'saved']));
  const backup = await stage.backUp();
  await stage.send(['FLUSHALL']);
  const kill = (): string => docker('kill', requireContainer(firstNode(stage)).id);

  const result = await stage.restore(backup, { onlyMissing: true }, atSteps([AFTER_FIRST_PAGE, kill]));

  expect(result).toMatchObject({ addedCount: 5000, skippedCount: 0, changedAfterWriteCount: 0 });
  expect(
    cli(
      node(stage.topology, ({ index }) => index === 1),
      'DBSIZE',
    ),
  ).toBe('5000');
}, 180_000);
