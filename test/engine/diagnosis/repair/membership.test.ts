import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { cut, restoreWire } from '../findings/wires';
import { BrokenCluster } from './broken-cluster';

/** Who belongs to a cluster, follows whom and claims what: broken in one way after another, found, and mended. */
const testbed = new BrokenCluster();
beforeAll(() => testbed.build('valkey/valkey:8.1', { replicasPerMaster: 2, nodeTimeoutMs: 5000 }), 90_000);
afterEach(() => testbed.allKeysAreThere());
afterAll(() => testbed.dispose(), 60_000);

const three = () => {
  const [a, b, c] = testbed.shards();
  if (!a || !b || !c) throw new Error('three shards');
  return [a, b, c] as const;
};
const moveTo = (replica: NodeSnapshot | undefined, master: NodeSnapshot) =>
  replica ? testbed.say(replica, 'REPLICATE', testbed.clusterId(master)) : undefined;

test('replicas that are spread unevenly are spread evenly', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const [a, b] = three();
  await moveTo(b.replicas[0], a.master);
  const said = await testbed.repair('uneven-replicas');
  expect(said).toEqual([expect.stringMatching(/: CLUSTER REPLICATE [0-9a-f]{40}$/)]);
  expect(testbed.spread()).toEqual([2, 2, 2]);
});

test('a master without replica gets one of the master that has most; the rest is spread then', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const [a, b] = three();
  for (const replica of b.replicas) await moveTo(replica, a.master);
  const found = await testbed.watch.expect(testbed.id, ['bare-master'], 30_000);
  expect(found[0]?.nodes).toEqual([b.master.id]);
  await testbed.repairer.repair(testbed.id, testbed.repairIn(found, 'bare-master'));
  expect(testbed.spread()).toEqual([3, 2, 1]);
  await testbed.repair('uneven-replicas');
  expect(testbed.spread()).toEqual([2, 2, 2]);
});

test('repairs rejoin a reset node, forget its old id, and attach it to a master without a replica', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const [a, , c] = three();
  const [left, other] = c.replicas;
  if (!left) throw new Error('a replica');
  const before = testbed.clusterId(left);
  await testbed.say(left, 'RESET', 'HARD');
  const met = await testbed.repair('not-in-cluster', ['leftovers', 'not-in-cluster']);
  expect(met).toEqual([expect.stringMatching(/: CLUSTER MEET [\d.]+ \d+/)]);
  const forgot = await testbed.repair('leftovers');
  // It never heard of itself as it was.
  expect(forgot).toHaveLength(8);
  expect(forgot.every((line) => line.endsWith(`: CLUSTER FORGET ${before}`))).toBe(true);
  await moveTo(other, a.master);
  const found = await testbed.watch.expect(testbed.id, ['bare-master'], 30_000);
  const [attached] = await testbed.repairer.repair(testbed.id, testbed.repairIn(found, 'bare-master'));
  // It is idle: nobody has to give a replica away.
  expect(attached).toMatch(new RegExp(`^${left.name}: CLUSTER REPLICATE`));
  expect(testbed.spread()).toEqual([3, 2, 1]);
  await testbed.repair('uneven-replicas');
});

test('masters that took the same epoch while they could not reach each other get epochs of their own', {
  tags: ['docker', 'release'],
  timeout: 120_000,
}, async () => {
  const [a, b] = three();
  await bothWays(cut, a.master, b.master);
  try {
    const [seen] = await testbed.watch.expect(testbed.id, ['cut-peers'], 30_000);
    expect([...(seen?.nodes ?? [])].sort()).toEqual([a.master.id, b.master.id].sort());
    await sameEpoch(a.master, b.master);
    const said = await testbed.repair('equal-epochs', ['cut-peers', 'equal-epochs']);
    expect(said.length).toBeGreaterThan(0);
    expect(said.every((line) => line.endsWith(': CLUSTER BUMPEPOCH'))).toBe(true);
  } finally {
    await bothWays(restoreWire, a.master, b.master);
  }
  await testbed.well();
});

test('if two masters that cannot reach each other claim a slot, the repair keeps the one with the keys as owner', {
  timeout: 120_000,
  tags: ['docker'],
}, async () => {
  const [a, b, c] = three();
  const slot = '0';
  const key = keyIn(0);
  await testbed.fixture.run(a.master, 'SET', key, 'kept');
  await bothWays(cut, a.master, b.master);
  try {
    await testbed.watch.expect(testbed.id, ['cut-peers'], 30_000);
    await sameEpoch(a.master, b.master);
    // Of claims with equal epochs, nobody who hears both believes the later one.
    await testbed.say(b.master, 'SETSLOT', slot, 'NODE', testbed.clusterId(b.master));
    const found = await testbed.watch.expect(testbed.id, ['cut-peers', 'equal-epochs', 'two-owners'], 30_000);
    expect(await testbed.preview('two-owners', found)).toEqual([
      `${b.master.name}: CLUSTER DELSLOTSRANGE 0 0`,
      `${c.master.name}: CLUSTER BUMPEPOCH`,
      `${b.master.name}: CLUSTER BUMPEPOCH`,
      `${a.master.name}: CLUSTER BUMPEPOCH`,
    ]);
    // Epochs alone would let the later win, and the other throw its keys away.
    const epochs = found.find((f) => f.rule === 'equal-epochs')?.remedy;
    expect(epochs?.kind === 'advice' && render(epochs.text)).toContain(
      `${a.master.name} and ${b.master.name} both own the same slots`,
    );
    // The loser gives it up; that it hears who has it now waits for the wire.
    const repair = testbed.repairIn(found, 'two-owners');
    await expect(testbed.repairer.repair(testbed.id, repair)).rejects.toThrow(/All nodes know that slots? 0/);
    await testbed.watch.expect(testbed.id, ['cut-peers', 'views-differ'], 30_000);
  } finally {
    await bothWays(restoreWire, a.master, b.master);
  }
  await testbed.well();
  expect(testbed.ownerOf(0).id).toBe(a.master.id);
  expect(await testbed.fixture.run(a.master, 'GET', key)).toBe('kept');
});

/** If only one of them were cut off, it would still hear the other's new epoch on a connection that is open. */
async function bothWays(change: typeof cut, a: NodeSnapshot, b: NodeSnapshot): Promise<void> {
  await change(requireContainer(a).name, requireContainer(b).ip ?? '');
  await change(requireContainer(b).name, requireContainer(a).ip ?? '');
}

/** Both take the next epoch before they hear of the other's. One that has the highest of all would take none. */
async function sameEpoch(a: NodeSnapshot, b: NodeSnapshot): Promise<void> {
  const [, , c] = three();
  for (let tries = 0; tries < 20; tries++) {
    await testbed.say(c.master, 'BUMPEPOCH');
    const highest = (await epochs(c.master)).own;
    for (const n of [a, b])
      while ((await epochs(n)).known < highest) await new Promise((r) => setTimeout(r, 50));
    await Promise.all([a, b].map((n) => testbed.say(n, 'BUMPEPOCH')));
    if ((await epochs(a)).own === (await epochs(b)).own) return;
  }
  throw new Error('they never took the same epoch');
}

/** A node's own epoch, and the highest that it knows. */
async function epochs(n: NodeSnapshot): Promise<{ own: number; known: number }> {
  const info = String(await testbed.say(n, 'INFO'));
  const of = (name: string) => Number(new RegExp(`${name}:(\\d+)`).exec(info)?.[1]);
  return { own: of('cluster_my_epoch'), known: of('cluster_current_epoch') };
}

function keyIn(slot: number): string {
  for (let n = 0; ; n++) if (keySlot(`s${n}`) === slot) return `s${n}`;
}
