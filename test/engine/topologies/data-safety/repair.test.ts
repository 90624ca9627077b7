import { execFileSync } from 'node:child_process';
import { afterAll, expect, test } from 'vitest';
import type { Repair } from '../../../../src/core/model/rules/remedy';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import { runPromotion } from '../../../../src/topologies/failover/promote';
import { startNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { node, work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { master as masterOfShard } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';

const { fixture, create, keepsAll, put } = topologiesPerTest();
const repairer = new Repairer(fixture.monitor);
afterAll(() => repairer.dispose());

/** The replicas have lost their link, and then somebody else has restarted the master, which keeps nothing on disk. */
async function emptyMaster(breakLink: readonly string[]) {
  const t = await create('replication', 'redis:8.0', { persistence: 'none', auth: 'password' });
  const master = headOf(t);
  await put(master, 100);
  await keepsAll(t);
  for (const replica of replicasOf(t)) await fixture.run(replica, ...breakLink);
  execFileSync('docker', ['restart', requireContainer(master).id]);
  await fixture.monitor.refresh();
  await fixture.see(t.id, 'an empty master', 20_000, ({ nodes }) =>
    nodes.some(
      ({ id, pollResult }) =>
        id === master.id && pollResult.kind === 'data' && pollResult.server.keyCount === 0,
    ),
  );
  return { t, master, replica: node(t, (n) => n !== master) };
}

const ELSEWHERE = ['REPLICAOF', '127.0.0.1', '1'];

test('a replica is not pointed to a master that has lost all data, and the advice saves it', async () => {
  const { t, master, replica } = await emptyMaster(ELSEWHERE);
  const repair: Repair = { kind: 'repoint', replicas: [replica.id], master: master.id };
  await expect(repairer.repair(t.id, repair)).rejects.toThrow('would lose all its data');

  await stopNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
  await runPromotion({ monitor: fixture.monitor, operation: work() }, t.id, replica.id, 'promote');
  await startNodes({ monitor: fixture.monitor, operation: work() }, [master.id]);
  await keepsAll(t);
});

test('a replica does not get the password of a master that has lost all data', async () => {
  const { t, replica } = await emptyMaster(['CONFIG', 'SET', 'masterauth', 'wrong']);
  const repair: Repair = { kind: 'setMasterPassword', nodes: [replica.id] };
  await expect(repairer.repair(t.id, repair)).rejects.toThrow('would lose all its data');
});

test('the plan says so if a replica has more keys than the master it will copy', async () => {
  const { t, master, replica } = await emptyMaster(ELSEWHERE);
  await put(master, 3);
  const plan = agreed(
    await repairer.plan(t.id, { kind: 'repoint', replicas: [replica.id], master: master.id }),
  );
  expect(plan.sideEffects.map((sentence) => render(sentence))).toEqual([
    `${replica.name} discards its data (keys: 100) and copies that of ${master.name} (keys: 3)`,
    `The data of ${replica.name} is compared first, and backed up if any of it would be lost`,
  ]);
});

test('a second master that accepts a write after the repair was planned stays master', async () => {
  const t = await create('replication', 'redis:8.0');
  const second = node(t, (n) => n !== headOf(t));
  await fixture.run(second, 'REPLICAOF', 'NO', 'ONE');
  const repair: Repair = { kind: 'repoint', replicas: [second.id], master: headOf(t).id };
  const write = [
    'exec',
    requireContainer(second).id,
    'redis-cli',
    '-p',
    String(second.port),
    'SET',
    'late',
    'v',
  ];
  const late = work(() => execFileSync('docker', write));
  const plan = agreed(await repairer.plan(t.id, repair));
  await expect(executeRepairPlan(repairer, t.id, plan, late)).rejects.toThrow('is itself a master');
  expect(await fixture.run(second, 'GET', 'late')).toBe('v');
});

test('a loss that the confirmed plan did not mention stops the repair', async () => {
  const { t, master, replica } = await emptyMaster(ELSEWHERE);
  await put(master, 100);
  const plan = agreed(
    await repairer.plan(t.id, { kind: 'repoint', replicas: [replica.id], master: master.id }),
  );
  await fixture.run(master, 'DEL', 'k:0');
  await expect(executeRepairPlan(repairer, t.id, plan, work())).rejects.toThrow(
    'has changed since the plan was shown',
  );
});

test('a key that a client creates on the target after the keys were counted returns to its owner', async () => {
  const t = await create('cluster', 'redis:8.0', { replicasPerMaster: 0 });
  const [owner, target] = [masterOfShard(t, 0), masterOfShard(t, 1)];
  const slot = keySlot('key:3102');
  const idOf = async (at: typeof owner) => String(await fixture.run(at, 'CLUSTER', 'MYID'));
  // The second slot is open on one side only, so this is not a migration that could simply be finished or undone.
  for (const open of [slot, slot + 1])
    await fixture.run(target, 'CLUSTER', 'SETSLOT', String(open), 'IMPORTING', await idOf(owner));
  await fixture.run(owner, 'CLUSTER', 'SETSLOT', String(slot), 'MIGRATING', await idOf(target));
  const plan = agreed(await repairer.plan(t.id, { kind: 'closeSlots', slots: [slot, slot + 1] }));
  const write = [
    'exec',
    requireContainer(owner).id,
    'redis-cli',
    '-c',
    '-p',
    String(owner.port),
    'SET',
    'key:3102',
    'v',
  ];
  await executeRepairPlan(
    repairer,
    t.id,
    plan,
    work((step) => step.startsWith('1 of') && execFileSync('docker', write)),
  );
  expect(await fixture.run(owner, 'GET', 'key:3102')).toBe('v');
});
