import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { render } from '../../../../src/core/model/text';
import { NodeConnection } from '../../../../src/core/redis/connection';
import type { RedisCommand } from '../../../../src/core/redis/reply';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';
import { master, moveOf } from '../../../fixtures/slot-moves';

const fixture = new AppFixture();
afterEach(() => vi.restoreAllMocks());

const LOST = /may no longer be protected from eviction by “BLESS SET key NO-EVICT”: ERR unknown command/;

/** Keys with "vip" in their name are protected. */
const GET = "return string.find(KEYS[1], 'vip') and {'NO-EVICT'} or {}";

/** Records the key in a set of its database and slot, if it has arrived. */
const SET = "return redis.call('EXISTS', KEYS[1]) == 1 and redis.call('SADD', '{b}blessed', KEYS[1]) or 0";

const encoded = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** No server here has BLESS, so scripts take its place. @param canSet otherwise, servers reject BLESS SET */
function simulateBless(canSet: boolean): void {
  vi.restoreAllMocks();
  const { run, runAllSettledAsBytes: batchBytes, pipeEncodedCommands: pipe } = NodeConnection.prototype;
  const translated = (command: RedisCommand): RedisCommand => {
    const [name, action, key = ''] = command;
    if (name !== 'BLESS' || (action === 'SET' && !canSet)) return command;
    return ['EVAL', action === 'SET' ? SET : GET, '1', key];
  };
  vi.spyOn(NodeConnection.prototype, 'run').mockImplementation(async function (
    this: NodeConnection,
    args,
    ms,
  ) {
    const reply = await run.call(this, args, ms);
    return String(args) === 'INFO' ? `${reply}blessed_keys:1\r\n` : reply;
  });
  vi.spyOn(NodeConnection.prototype, 'runAllSettledAsBytes').mockImplementation(function (
    this: NodeConnection,
    commands,
    ms,
  ) {
    return batchBytes.call(this, commands.map(translated), ms);
  });
  vi.spyOn(NodeConnection.prototype, 'pipeEncodedCommands').mockImplementation(async function (
    this: NodeConnection,
    commands,
    ...rest
  ) {
    const blessings = /\*4\r\n\$5\r\nBLESS\r\n\$3\r\nSET\r\n\$\d+\r\n(.+)\r\n\$8\r\nNO-EVICT\r\n/g;
    const sent = (await buffer(Readable.from(commands)))
      .toString('latin1')
      .replace(blessings, (all, key) => (canSet ? encoded('EVAL', SET, '1', key) : all));
    return pipe.call(this, [Buffer.from(sent, 'latin1')], ...rest);
  });
}

test('a restore protects the keys that were protected, or says that it could not', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  onTestFinished(() => deleteBackupsOf(fixture.app, t));
  const inDatabase = (db: number, call: string) =>
    fixture.run(fixture.master(t.id), 'EVAL', `redis.call('SELECT', ${db}) return redis.call(${call})`, '0');
  for (const db of [0, 3]) await inDatabase(db, `'MSET', 'vip${db}', 1, 'plain', 2`);
  const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, t.id, t.name);
  simulateBless(true);
  await restoreBackup({ monitor: fixture.monitor, operation: work() }, backup, t.id);
  for (const db of [0, 3]) expect(await inDatabase(db, "'SMEMBERS', '{b}blessed'")).toEqual([`vip${db}`]);

  simulateBless(false);
  const { keyCount: keys, remarks = [] } = await restoreBackup(
    { monitor: fixture.monitor, operation: work() },
    backup,
    t.id,
  );
  expect(keys).toBe(4);
  expect(remarks.map((remark) => render(remark))).toEqual([expect.stringMatching(LOST)]);
});

test('a migration by keys protects the keys that were protected, or says that it could not', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const [from, to] = [master(t, 0), master(t, 1)];
  await fixture.run(from, 'MSET', '{b}vip', '1', '{b}plain', '2');
  const move = async (...ends: [typeof from, typeof to]): Promise<string[]> => {
    const moves = [moveOf(...ends, [keySlot('b')])];
    const { remarks } = await moveSlots(
      { monitor: fixture.monitor, operation: work() },
      new MigrationRegistry(),
      t.id,
      moves,
      { method: 'keyByKey' },
    );
    return remarks.map((remark) => render(remark));
  };
  simulateBless(true);
  expect(await move(from, to)).toEqual([]);
  expect(await fixture.run(to, 'SMEMBERS', '{b}blessed')).toEqual(['{b}vip']);

  simulateBless(false);
  expect(await move(to, from)).toEqual([expect.stringMatching(LOST)]);
  expect(await fixture.run(from, 'GET', '{b}vip')).toBe('1');

  vi.restoreAllMocks();
  expect(await move(from, to)).toEqual([]);
});

test('a repair that returns keys to the owner of their slot protects them again', async () => {
  const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0', { replicasPerMaster: 0 }));
  const repairer = new Repairer(fixture.monitor);
  onTestFinished(() => repairer.dispose());
  const [owner, other, third] = [master(t, 0), master(t, 1), master(t, 2)];
  const slot = keySlot('b');
  await fixture.run(owner, 'MSET', '{b}1', '1', '{b}2', '2');
  // With two importers, there is no single migration to finish.
  for (const node of [other, third])
    await fixture.run(
      node,
      'CLUSTER',
      'SETSLOT',
      `${slot}`,
      'IMPORTING',
      String(await fixture.run(owner, 'CLUSTER', 'MYID')),
    );
  await (await fixture.monitor.connectionTo(other.id)).runAllSettled([['ASKING'], ['SET', '{b}vip', '1']]);
  const plan = agreed(await repairer.plan(t.id, { kind: 'closeSlots', slots: [slot] }));
  simulateBless(true);
  expect(plan.steps.map(({ kind }) => kind)).toContain('returnKeys');
  expect(await executeRepairPlan(repairer, t.id, plan, work())).toEqual([]);
  expect(await fixture.run(owner, 'SMEMBERS', '{b}blessed')).toEqual(['{b}vip']);
});
