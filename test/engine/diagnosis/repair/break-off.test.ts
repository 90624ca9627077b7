import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Cancelled } from '../../../../src/core/model/failure';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import type { RepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { work } from '../../../fixtures/fixture';
import { agreed } from '../../../fixtures/repairer';
import { BrokenCluster } from './broken-cluster';

/** Repairs of a cluster that the user breaks off: nothing is lost, and the same repair goes on where it ended. */
const testbed = new BrokenCluster();
beforeAll(() => testbed.build('redis:7.0', { replicasPerMaster: 1 }), 90_000);
afterEach(() => testbed.allKeysAreThere());
afterAll(() => testbed.dispose(), 60_000);

/** Carries a plan out and cancels it when a step is told that begins so. */
async function breakOff(plan: RepairPlan, at: RegExp): Promise<string[]> {
  const doing = work((step, cancel) => {
    if (at.test(step)) cancel();
  });
  await expect(executeRepairPlan(testbed.repairer, testbed.id, plan, doing)).rejects.toThrow(Cancelled);
  return doing.steps;
}

const planFor = async (rule: string, way = 0) => {
  await testbed.fixture.monitor.queryNodes(testbed.id);
  const found = await testbed.repairer.wrong(testbed.id);
  return agreed(await testbed.repairer.plan(testbed.id, testbed.repairIn(found, rule)), way);
};

/** How many slots a plan covers. */
const slotsIn = ({ repair }: RepairPlan): number =>
  repair.kind === 'coverSlots' ? repair.slots.reduce((sum, [a, b]) => sum + b - a + 1, 0) : Number.NaN;

test('a canceled repair of unassigned slots keeps its progress, and the next one assigns the rest', async () => {
  for (const { master } of testbed.shards()) {
    const slot = testbed.firstSlot(master);
    await testbed.say(master, 'DELSLOTSRANGE', `${slot}`, `${slot + 99}`);
  }
  const plan = await planFor('unassigned-slots');
  expect(plan.steps).toHaveLength(3);
  await breakOff(plan, /^2 of 3/);
  // Two that took their slots at once may have the same epoch for a moment.
  await expect
    .poll(() => testbed.repairer.rules(testbed.id), { timeout: 20_000 })
    .not.toContain('equal-epochs');
  const rest = await planFor('unassigned-slots');
  expect(slotsIn(rest)).toBeLessThan(slotsIn(plan));
  await executeRepairPlan(testbed.repairer, testbed.id, rest, work());
  await testbed.well();
}, 90_000);

test.each([
  ['finished', 0],
  ['undone', 1],
] as const)(
  'a half-done move that is %s: cancelled in between, then to the end',
  async (_, way) => {
    const [source, target] = testbed.shards().map((s) => s.master);
    if (!source || !target) throw new Error('two masters');
    const first = testbed.firstSlot(source);
    const slots = Array.from({ length: 40 }, (_, i) => first + i);
    for (const slot of slots) {
      await testbed.fill(source, slot, 30);
      await testbed.say(target, 'SETSLOT', `${slot}`, 'IMPORTING', testbed.clusterId(source));
      await testbed.say(source, 'SETSLOT', `${slot}`, 'MIGRATING', testbed.clusterId(target));
    }
    // Some keys of each are over already.
    for (const slot of slots) await testbed.carryOver(source, target, slot, 10);
    await breakOff(await planFor('open-slots', way), /^1 of 1/);
    await executeRepairPlan(testbed.repairer, testbed.id, await planFor('open-slots', way), work());
    await testbed.well();
    const owner = way === 0 ? target : source;
    for (const slot of slots) {
      expect(testbed.ownerOf(slot).id).toBe(owner.id);
      expect(Number(await testbed.say(owner, 'COUNTKEYSINSLOT', `${slot}`))).toBeGreaterThanOrEqual(30);
    }
  },
  120_000,
);

test('if returning keys to a slot’s owner is canceled between two nodes, the next repair returns the rest', async () => {
  const [owner, one, two] = testbed.shards().map((s) => s.master);
  if (!owner || !one || !two) throw new Error('three masters');
  const slot = testbed.firstSlot(owner) + 50;
  for (const [i, at] of [one, two].entries()) {
    await testbed.say(at, 'SETSLOT', `${slot}`, 'IMPORTING', testbed.clusterId(owner));
    await testbed.fill(at, slot, 20, `${i}-`);
  }
  await testbed.say(owner, 'SETSLOT', `${slot}`, 'MIGRATING', testbed.clusterId(one));
  const plan = await planFor('open-slots');
  const homecomings = plan.steps.flatMap((s, i) => (s.kind === 'returnKeys' ? [i + 1] : []));
  expect(homecomings).toHaveLength(2);
  await breakOff(plan, new RegExp(`^${homecomings[1]} of`));
  expect(await testbed.say(two, 'COUNTKEYSINSLOT', `${slot}`)).toBe(20);
  await executeRepairPlan(testbed.repairer, testbed.id, await planFor('open-slots'), work());
  await testbed.well();
  expect(await testbed.say(owner, 'COUNTKEYSINSLOT', `${slot}`)).toBe(40);
}, 90_000);
