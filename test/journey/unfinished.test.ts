// @module-tag release
import { expect } from 'vitest';
import { claimedSlotsOf } from '../../src/core/model/cluster-facts';
import { openSlots } from '../../src/core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { observedRole } from '../../src/core/model/topology';
import { Dashboard } from './dashboard';
import { eventually } from './eventually';
import { fillCluster } from './fill-cluster';
import { type JourneyContext, journey } from './journey';
import { seeRow } from './tree';

/** Some for each slot. */
const KEYS = 100_000;

journey('a migration that somebody left unfinished: finish it, undo it', 'unfinished', async (me) => {
  const { workbench, testbed, picture } = me;
  const { name } = await testbed.make('cluster', { replicasPerMaster: 0 });
  const [from, to] = await mastersOf(me, name);
  if (!from || !to) throw new Error('no two masters');
  const total = await fillCluster(testbed, await mastersOf(me, name), KEYS);
  const dashboard = await Dashboard.open(workbench, name);
  const first = claimedSlotsOf(from)[0]?.[0] ?? 0;

  await leaveOpen(me, from, to, [first, first + 1, first + 2]);
  await dashboard.health(/3 slots are open/).waitFor();
  await seeRow(workbench, name, 'has stalled');
  await picture('1-left');
  await dashboard.inHeader('Finish').click();
  await dashboard.happened(/Moved .* slots/).waitFor();
  await assertClosed(me, name, total);
  expect(await ownerOf(me, name, first)).toBe(to.name);
  await picture('2-finished');

  await leaveOpen(me, from, to, [first + 3]);
  await dashboard.health(/1 slot is open/).waitFor();
  await dashboard.inHeader('Undo').click();
  await dashboard.health(/1 slot is open/).waitFor({ state: 'detached' });
  await assertClosed(me, name, total);
  expect(await ownerOf(me, name, first + 3)).toBe(from.name);
  await seeRow(workbench, name, 'healthy');
  await picture('3-undone');
});

/** Opens slots on both sides and carries some of their keys over, as a resharding that died does. */
async function leaveOpen(
  { testbed }: JourneyContext,
  from: NodeSnapshot,
  to: NodeSnapshot,
  slots: readonly number[],
): Promise<void> {
  const [mine, theirs] = await Promise.all([from, to].map((n) => testbed.run(n, 'CLUSTER', 'MYID')));
  for (const slot of slots.map(String)) {
    await testbed.run(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', String(mine));
    await testbed.run(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', String(theirs));
    const [key] = (await testbed.run(from, 'CLUSTER', 'GETKEYSINSLOT', slot, '1')) as string[];
    if (key === undefined) throw new Error(`no key in slot ${slot}`);
    await testbed.run(from, 'MIGRATE', to.container?.ip ?? '', String(to.port), key, '0', '5000');
  }
}

const mastersOf = async ({ testbed }: JourneyContext, name: string): Promise<NodeSnapshot[]> =>
  (await testbed.look(name)).nodes.filter((n) => observedRole(n) === 'master');

async function ownerOf(me: JourneyContext, name: string, slot: number): Promise<string | undefined> {
  const serves = (n: NodeSnapshot) => claimedSlotsOf(n).some(([a, b]) => a <= slot && slot <= b);
  return (await mastersOf(me, name)).find(serves)?.name;
}

/** No slot is open any more, and no key is lost or there twice. */
async function assertClosed(me: JourneyContext, name: string, total: number): Promise<void> {
  await eventually('all slots are closed', 20_000, async () => {
    const open = openSlots(await me.testbed.look(name));
    return open.length === 0 || JSON.stringify(open);
  });
  const sizes = await Promise.all((await mastersOf(me, name)).map((n) => me.testbed.run(n, 'DBSIZE')));
  expect(sizes.map(Number).reduce((a, b) => a + b, 0)).toBe(total);
}
