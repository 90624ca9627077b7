// @module-tag release
import { expect } from 'vitest';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { countSlots } from '../../src/core/model/slot-ranges';
import { findKeyInSlots } from '../../src/core/model/slots/key-slot';
import { openSlots } from '../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../src/core/model/snapshot';
import { observedRole } from '../../src/core/model/topology';
import { Dashboard } from './dashboard';
import { eventually } from './eventually';
import { fillCluster } from './fill-cluster';
import { type JourneyContext, journey } from './journey';
import { rowOf, seeRow } from './tree';

/** So many that a migration lasts long enough to be paused and cancelled. */
const KEYS = 150_000;
/** Servers write their configuration to disk with every slot, which takes its time where others write too. */
const MOVED_MS = 120_000;

journey('reshard with pause, continue and cancel; rebalance; drain', 'reshard', async (me) => {
  const { workbench, testbed, picture } = me;
  const { name } = await testbed.make('cluster', { replicasPerMaster: 0 });
  await seeRow(workbench, name, /healthy/);
  const masters = await mastersOf(me, name);
  const total = await fillCluster(testbed, masters, KEYS);
  const [first, , last] = masters;
  if (!first || !last) throw new Error('not three masters');
  const dashboard = await Dashboard.open(workbench, name);
  const form = dashboard.frame.locator('section.migration');
  const start = form.getByRole('button', { name: /^Move [\d,]+ Slots$/ });

  await dashboard.button('Move Slots…').click();
  await dashboard.choose('move-to', last.name);
  await form.locator('#move-count input').fill('6000');
  await form.getByText(/[1-9][\d,]+ keys$/).waitFor();
  await picture('1-plan');
  await start.click();
  await dashboard.inHeader('Pause').click();
  await dashboard.frame.locator('.header').getByText('paused', { exact: true }).waitFor();
  await workbench.notification('Moving slots in').waitFor();
  await picture('2-paused');
  // What was in flight arrives first.
  await eventually('nothing moves while it is paused', 30_000, async () => {
    const before = await dashboard.frame.locator('.moves').textContent();
    await new Promise((resolve) => setTimeout(resolve, 1500));
    const after = await dashboard.frame.locator('.moves').textContent();
    return before === after || `${before}, then ${after}`;
  });
  await dashboard.inHeader('Continue').click();
  await dashboard.frame.locator('.header').getByText('Speed').waitFor();
  await picture('3-under-way');
  await dashboard.inHeader('Cancel').click();
  await dashboard
    .happened(/Canceled after moving [\d,]+ slots? with [\d,]+ keys?; no slot is left open\./)
    .waitFor();
  await picture('4-cancelled');
  await workbench.clearNotifications();
  await assertWhole(me, name, total);
  const shares = await sharesOf(me, name);
  expect(shares[2]).toBeGreaterThan(5461);
  expect(shares[2]).toBeLessThan(5461 + 6000);

  await workbench.chooseFromMenu(rowOf(workbench, name), 'Rebalance…');
  await form.locator('#move-threshold input').fill('0');
  await form.getByText(/^[\d,]+ keys?$/).waitFor();
  await picture('5-rebalance');
  await start.click();
  await dashboard.happened(/Moved .* keys in/).waitFor({ timeout: MOVED_MS });
  await workbench.dismissResult(/Moved .* keys in/);
  await assertWhole(me, name, total);
  expect([...(await sharesOf(me, name))].sort()).toEqual([5461, 5461, 5462]);

  await workbench.chooseFromMenu(rowOf(workbench, first.name), 'More', 'Drain Master…');
  await form.getByText(/^[\d,]+ keys?$/).waitFor();
  expect(await form.locator('#move-source').evaluate((e) => (e as HTMLSelectElement).value)).toBe(first.id);
  await picture('6-drain');
  // Redis makes a master that loses its last slot a replica of the one that took it.
  await form.getByText(`${first.name} will have no slots left, and will become a replica`).waitFor();
  await start.click();
  await expect.poll(() => dashboard.happened(/Moved .* keys in/).count(), { timeout: MOVED_MS }).toBe(2);
  await seeRow(workbench, first.name, /replica of/);
  await picture('7-drained');
  await assertWhole(me, name, total, 2);
  expect(await sharesOf(me, name, 2)).toEqual([8192, 8192]);
});

journey(
  'a reshard is moved back from the activity, and asks before it evicts keys',
  'move-back',
  async (me) => {
    const { workbench, testbed, picture } = me;
    const { name } = await testbed.make('cluster', { replicasPerMaster: 0 });
    await seeRow(workbench, name, /healthy/);
    const masters = await mastersOf(me, name);
    const total = await fillCluster(testbed, masters, 1000);
    const [first, , last] = masters;
    if (!first || !last) throw new Error('not three masters');
    const before = masters.map(claimedSlotsOf);
    const dashboard = await Dashboard.open(workbench, name);
    await dashboard.button('Move Slots…').click();
    await dashboard.choose('move-to', last.name);
    await dashboard.frame.locator('#move-count input').fill('100');
    await dashboard.frame.getByRole('button', { name: 'Move 100 Slots' }).click();
    const moveBack = async () => {
      await dashboard.frame.getByRole('button', { name: 'Move Back…' }).first().click();
      await workbench.answerDialog('Move these slots back?', 'Move Back');
    };
    await dashboard.happened(/Moved 100 slots/).waitFor({ timeout: MOVED_MS });
    await workbench.dismissResult('Moved 100 slots');
    const [moved] = (await mastersOf(me, name)).map(claimedSlotsOf)[2] ?? [];
    if (!moved) throw new Error('no slots have moved');
    await moveBack();
    await expect.poll(() => dashboard.happened(/Moved 100 slots/).count(), { timeout: MOVED_MS }).toBe(2);
    await workbench.dismissResult('Moved 100 slots');
    await assertWhole(me, name, total);
    expect((await mastersOf(me, name)).map(claimedSlotsOf)).toEqual(before);
    await picture('0-moved-back');
    expect(await dashboard.happened(/slots/).count(), 'one entry for each migration').toBe(2);

    // Keys that take far more than the room that the last master has.
    const key = findKeyInSlots('large', [moved[0], moved[0]]);
    for (let i = 0; i < 40; i++) await testbed.run(first, 'SET', `{${key}}${i}`, 'x'.repeat(250_000));
    await testbed.run(last, 'CONFIG', 'SET', 'maxmemory', '8mb', 'maxmemory-policy', 'allkeys-lru');
    await moveBack();
    await workbench.dialog(`${last.name} does not have enough memory`).waitFor();
    await assertWhole(me, name, total + 40);
    await picture('1-loss');
    await workbench.answerDialog('does not have enough memory', 'Accept the Loss');
    await dashboard.happened(/evicted [\d,]+ keys/).waitFor({ timeout: MOVED_MS });
    await picture('2-evicted');
  },
);

const mastersIn = (topology: TopologySnapshot): NodeSnapshot[] =>
  topology.nodes.filter((n) => observedRole(n) === 'master').sort((a, b) => a.port - b.port);

async function mastersOf({ testbed }: JourneyContext, name: string, count = 3): Promise<NodeSnapshot[]> {
  let found: NodeSnapshot[] = [];
  await eventually(`${count} masters of ${name}`, 20_000, async () => {
    found = mastersIn(await testbed.look(name));
    return found.length === count || `${found.length} answer`;
  });
  return found;
}

/** How many slots each master has. */
const sharesOf = async (me: JourneyContext, name: string, masters = 3): Promise<number[]> =>
  (await mastersOf(me, name, masters)).map((n) => countSlots(claimedSlotsOf(n)));

/** Demands that no slot is open, all are served, and no key is lost or there twice. */
async function assertWhole(me: JourneyContext, name: string, total: number, count = 3): Promise<void> {
  const masters = await mastersOf(me, name, count);
  const open = openSlots(await me.testbed.look(name));
  expect(open, 'open slots').toEqual([]);
  expect((await sharesOf(me, name, count)).reduce((a, b) => a + b, 0)).toBe(16384);
  const sizes = await Promise.all(masters.map((n) => me.testbed.run(n, 'DBSIZE')));
  expect(sizes.map(Number).reduce((a, b) => a + b, 0)).toBe(total);
}
