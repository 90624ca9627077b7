import { afterAll, expect, onTestFinished, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { cli, succeed } from '../../../fixtures/command-line';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { master, masters, plant } from '../../../fixtures/slot-moves';
import { onEveryServer } from '../../../fixtures/variants';
import { ownerOf } from '../modules/module-data';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/** The key b is in this slot, which belongs to the first master. */
const SLOT = keySlot('b');

const now = ({ id }: TopologySnapshot): Promise<TopologySnapshot> =>
  fixture.monitor.queryNodesOrThrow(id, { relist: true, retry: true });

async function cluster(image: string): Promise<TopologySnapshot> {
  const t = await fixture.create(await fixture.spec('cluster', image, { replicasPerMaster: 0 }));
  onTestFinished(() => removeTopology({ monitor: fixture.monitor, operation: work() }, t.id));
  await fixture.run(master(t, 0), 'SET', 'b', 'value');
  return t;
}

/** Loads a library with one function, which returns `reply`. */
const load = (at: NodeSnapshot, library: string, reply = '键', name = library): Promise<unknown> =>
  fixture.run(
    at,
    'FUNCTION',
    'LOAD',
    'REPLACE',
    `#!lua name=${library}\nredis.register_function('${name}', function() return '${reply}' end)`,
  );

/** Calls a function as a client would for the key b. */
const call = async (t: TopologySnapshot, name: string): Promise<unknown> =>
  fixture.run(ownerOf(await now(t), 'b'), 'FCALL', name, '1', 'b');

async function addShard(t: TopologySnapshot): Promise<NodeSnapshot> {
  const before = await now(t);
  await succeed('add', t.name, 'shard', '--replicas', '0');
  return node(await now(t), ({ id }) => !before.nodes.some((one) => one.id === id));
}

async function expectRefused(t: TopologySnapshot, ...command: string[]): Promise<void> {
  const layout = async () => (await now(t)).nodes.map((one) => [one.name, claimedSlotsOf(one)]);
  const before = await layout();
  const { code, stdout, stderr } = await cli(...command);
  expect(stdout + stderr).toMatch(/conflicts with the library.*FUNCTION LOAD REPLACE/s);
  expect(code).not.toBe(0);
  expect(await layout()).toEqual(before);
}

onEveryServer('redis:8.0', (image) => {
  test('a drain takes along the functions that only its source has, unless they conflict', async () => {
    const t = await cluster(image);
    const drain = ['reshard', t.name, '--drain', master(t, 0).name];
    await load(master(t, 0), 'shop');
    await load(master(t, 2), 'shop', 'other');
    await expectRefused(t, ...drain);
    expect(await fixture.run(master(t, 1), 'FUNCTION', 'LIST')).toEqual([]);
    await fixture.run(master(t, 2), 'FUNCTION', 'FLUSH');
    await load(master(t, 2), 'rival', 'other', 'SHOP');
    expect((await cli(...drain, '--dry-run')).stdout).toContain('conflicts with the library rival');
    await load(master(t, 2), 'rival');
    await succeed(...drain);
    expect(await call(t, 'shop')).toBe('键');
    for (const name of ['shop', 'rival'])
      expect(await fixture.run(master(t, 2), 'FCALL', name, '0')).toBe('键');
  });
});

test('a new shard gets the functions of all masters, and leaves those that only it has', async () => {
  const t = await cluster('redis:8.0');
  await load(master(t, 2), 'old');
  const added = await addShard(t);
  expect(await fixture.run(added, 'FCALL', 'old', '0')).toBe('键');
  await load(added, 'old', 'newer');
  await expectRefused(t, 'remove-node', t.name, added.name, '--yes');
  await load(added, 'old');
  await load(added, 'own');
  await succeed('remove-node', t.name, added.name, '--yes');
  expect(await call(t, 'own')).toBe('键');
});

test('apply refuses conflicting functions before it adds a node, and otherwise keeps all', {
  tags: ['release'],
}, async () => {
  const t = await cluster('redis:8.0');
  await load(master(t, 0), 'shop');
  await load(master(t, 1), 'shop', 'other');
  await expectRefused(t, 'apply', t.name, '--masters', '4');
  await load(master(t, 1), 'shop');
  await load(master(t, 2), 'last');
  const added = await addShard(t);
  await load(added, 'shop', 'other');
  await expectRefused(t, 'apply', t.name, '--masters', '3');
  await load(added, 'shop');
  await load(added, 'spare');
  await succeed('apply', t.name, '--masters', '1');
  expect(masters(await now(t))).toHaveLength(1);
  for (const name of ['shop', 'last', 'spare']) expect(await call(t, name)).toBe('键');
});

test('functions follow a move that is finished, are there after it is undone, and follow stranded keys', async () => {
  const t = await cluster('redis:8.0');
  const [first, second, third] = [master(t, 0), master(t, 1), master(t, 2)];
  const setSlot = async (at: NodeSnapshot, state: string, peer: NodeSnapshot) =>
    fixture.run(
      at,
      'CLUSTER',
      'SETSLOT',
      String(SLOT),
      state,
      String(await fixture.run(peer, 'CLUSTER', 'MYID')),
    );
  async function interrupt(from: NodeSnapshot, to: NodeSnapshot): Promise<void> {
    await setSlot(to, 'IMPORTING', from);
    await setSlot(from, 'MIGRATING', to);
    await fixture.run(from, 'MIGRATE', to.container?.ip ?? '', String(to.port), 'b', '0', '5000');
  }
  await load(first, 'shop');
  await load(second, 'shop', 'other');
  await interrupt(first, second);
  await expectRefused(t, 'repair', t.name, '--strategy', 'finish', '--yes');
  await succeed('repair', t.name, '--strategy', 'undo', '--yes');
  expect([await call(t, 'shop'), await fixture.run(first, 'GET', 'b')]).toEqual(['键', 'value']);

  await interrupt(first, third);
  await succeed('repair', t.name, '--strategy', 'finish', '--yes');
  expect([await call(t, 'shop'), await fixture.run(third, 'GET', 'b')]).toEqual(['键', 'value']);

  await load(first, 'stranded');
  await plant(fixture, SLOT, third, first, '{b}lost', 'value');
  await succeed('repair', t.name, '--yes');
  expect([await call(t, 'stranded'), await fixture.run(third, 'GET', '{b}lost')]).toEqual(['键', 'value']);
});

onEveryServer('redis:8.0', (image) => {
  test('a library that is loaded during a drain outlasts it', async () => {
    const t = await cluster(image);
    const [from, to] = [master(t, 0), master(t, 1)];
    let loading: Promise<unknown> | undefined;
    // A move proves its lock before it changes its first slot.
    const assertLockHeld = async (): Promise<void> => {
      loading ??= load(from, 'late');
      await loading;
    };
    const moves = [{ from: from.id, to: to.id, slots: claimedSlotsOf(from) }];
    await moveSlots(
      { monitor: fixture.monitor, operation: { ...work(), assertLockHeld } },
      new MigrationRegistry(),
      t.id,
      moves,
      {},
    );
    expect(await call(t, 'late')).toBe('键');
  });
});
