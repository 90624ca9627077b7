import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import { Failure } from '../../../../src/core/model/failure';
import { LockLostFailure } from '../../../../src/core/model/operation-context';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../../../src/topologies/slots/close-migration';
import { pauseNodes, unpauseNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { fillSlot } from '../../../fixtures/fill-slot';
import { work } from '../../../fixtures/fixture';
import { fill } from '../../../fixtures/slot-data';
import { firstSlots, harm, master, UNHARMED } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../fixtures/variants';
import { requireContainerAddresses } from '../../../lab/container-addresses';
import { around } from '../slots/faults';

const { fixture, create } = topologiesPerTest();

const KEYS = 2;

/** Enough for several batches, so that the new owner announces some slots while it does not have the others yet. */
const SLOTS = 33;

/** Each round starts from the epochs that the last one left. A late announcement is too rare here, so the next test forces one. */
const ROUNDS = 8;

const FROZEN_MS = 15_000;

/** Opens slots and moves one key of each. */
async function migratePartly(from: NodeSnapshot, to: NodeSnapshot, slots: readonly number[]): Promise<void> {
  const [source, target] = [
    await fixture.run(from, 'CLUSTER', 'MYID'),
    await fixture.run(to, 'CLUSTER', 'MYID'),
  ];
  for (const slot of slots.map(String)) {
    await fixture.run(to, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', String(source));
    await fixture.run(from, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', String(target));
    const key = String(await fixture.run(from, 'CLUSTER', 'GETKEYSINSLOT', slot, '1'));
    await fixture.run(from, 'MIGRATE', to.container?.ip ?? '', String(to.port), key, '0', '5000');
  }
}

testRows<[string, string, string]>([
  forRelease(['valkey/valkey:8.1', 'accepts', '0']),
  forRelease(['valkey/valkey:8.1', 'rejects', '1']),
  forRelease(['valkey/valkey:9.1', 'accepts', '0']),
  ['valkey/valkey:9.1', 'rejects', '1'],
])(
  '%s: undoing many partly migrated slots loses no key when the target %s the other keys',
  async (image, _, maxmemory) => {
    const t = await create('cluster', image);
    await fill(fixture.monitor, t, KEYS);
    const [from, to] = [master(t, 0), master(t, 1)];
    // On a busy link, TCP can hold back the second of two announcements for 40 ms (delayed acknowledgment).
    for (const node of [from, to]) await fixture.run(node, 'CONFIG', 'SET', 'cluster-ping-interval', '100');
    for (let round = 0; round < ROUNDS; round++) {
      await migratePartly(from, to, firstSlots(from, SLOTS));
      await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', maxmemory);
      await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id);
      await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '0');
      expect(await harm(fixture, t.id, KEYS)).toEqual(UNHARMED);
    }
  },
  180_000,
);

/** Leads the links that others open to a node's cluster bus through this process, which can hold their messages back. */
async function relayBus(nodes: readonly NodeSnapshot[], to: NodeSnapshot) {
  await requireContainerAddresses(nodes);
  const ip = to.container?.ip ?? '';
  const busPort = Number(/@(\d+)\S* myself/.exec(String(await fixture.run(to, 'CLUSTER', 'NODES')))?.[1]);
  const links: Socket[] = [];
  const relay = createServer((link) => {
    const onward = connect(busPort, ip);
    links.push(link);
    link.on('data', (piece) => onward.write(piece));
    onward.pipe(link);
    for (const end of [link, onward])
      end.on('error', () => end.destroy()).on('close', () => [link.destroy(), onward.destroy()]);
  });
  // The servers of the built-in engine have addresses of this machine.
  const host = ip.startsWith('127.') ? ip : (to.container?.gateways?.[0] ?? '');
  await once(relay.listen(0, host), 'listening');
  onTestFinished(() => {
    relay.close();
    for (const link of links) link.destroy();
  });
  for (const node of nodes) {
    const own = node === to ? host : (node.container?.ip ?? '');
    await fixture.run(node, 'CONFIG', 'SET', 'cluster-announce-ip', own, 'cluster-ping-interval', '100');
  }
  const { port } = relay.address() as AddressInfo;
  await fixture.run(to, 'CONFIG', 'SET', 'cluster-announce-bus-port', String(port));
  await vi.waitUntil(() => links.filter((link) => link.bytesWritten > 0).length >= nodes.length - 1, 20_000);
  return { hold: () => links.map((link) => link.pause()), release: () => links.map((link) => link.resume()) };
}

testRows<[string, 'accepts' | 'rejects', 'allows' | 'forbids']>([
  ['valkey/valkey:9.1', 'rejects', 'allows'],
  ['valkey/valkey:9.1', 'accepts', 'allows'],
  forRelease(['valkey/valkey:8.1', 'rejects', 'forbids']),
])(
  '%s: an undo loses no key when the cluster bus lags by seconds, the target %s keys, and the ACL %s Pub/Sub',
  async (image, target, pubSub) => {
    const t = await create('cluster', image, { replicasPerMaster: 0, nodeTimeoutMs: 30_000 });
    const [from, to] = [master(t, 0), master(t, 1)];
    const [slot = 0] = firstSlots(from, 1);
    await fillSlot(fixture, from, slot, 50_000);
    await migratePartly(from, to, [slot]);
    const keys = (await fixture.run(from, 'CLUSTER', 'GETKEYSINSLOT', `${slot}`, '49990')) as string[];
    const way = [to.container?.ip ?? '', `${to.port}`, '', '0', '20000'];
    await (await fixture.monitor.connectionTo(from.id)).run(['MIGRATE', ...way, 'KEYS', ...keys], 20_000);
    if (target === 'rejects') await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '1');
    if (pubSub === 'forbids') await fixture.run(to, 'ACL', 'SETUSER', 'default', 'resetchannels');
    const bus = await relayBus(t.nodes, from);
    const isImporting = async () => String(await fixture.run(from, 'CLUSTER', 'NODES')).includes('-<-');
    let lag: Promise<unknown> | undefined;
    // The target gets the slot either way: by a reversal if it rejects keys, or else because the migration is finished first.
    around(target === 'rejects' ? /^CLUSTER DELSLOTS/ : /^CLUSTER SETSLOT \d+ NODE/, async () => {
      bus.hold();
      // Long enough for a ping in which the target does not claim the slot yet. It arrives at the worst moment.
      await sleep(500);
      const importing = vi.waitUntil(isImporting, { timeout: 3000, interval: 5 });
      lag = Promise.allSettled([importing]).then(bus.release);
    });
    await undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), t.id);
    await lag;
    expect(await fixture.run(from, 'CLUSTER', 'COUNTKEYSINSLOT', `${slot}`)).toBe(50_000);
  },
  90_000,
);

/** A cluster whose undo has to reverse one slot, because the target rejects keys. */
async function withSlotToReverse() {
  const t = await create('cluster', 'valkey/valkey:9.1');
  await fill(fixture.monitor, t, KEYS);
  const [from, to] = [master(t, 0), master(t, 1)];
  const slots = firstSlots(from, 1);
  await migratePartly(from, to, slots);
  await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '1');
  const has = async (node: NodeSnapshot, arrow: string) =>
    String(await fixture.run(node, 'CLUSTER', 'NODES')).includes(`[${slots[0]}${arrow}`);
  /** Whether the undo waits: the target migrates the slot back, and the old owner does not import it yet. */
  const isWaiting = async () => (await has(to, '->-')) && !(await has(from, '-<-'));
  return { id: t.id, from, to, isWaiting };
}

test('an undo that is interrupted while it waits can be finished', {
  tags: ['release'],
  timeout: 90_000,
}, async () => {
  const { id, to, isWaiting } = await withSlotToReverse();
  const assertLockHeld = async () => {
    if (await isWaiting()) throw new LockLostFailure(text('Another window has taken over'));
  };
  await expect(
    undoOpenSlotMoves(
      { monitor: fixture.monitor, operation: { ...work(), assertLockHeld } },
      new MigrationRegistry(),
      id,
    ),
  ).rejects.toThrow('taken over');
  expect(await isWaiting()).toBe(true);
  await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '0');
  await finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id);
  expect(await harm(fixture, id, KEYS)).toEqual(UNHARMED);
});

testRows<['from' | 'to']>([['from'], forRelease(['to'])])(
  'an undo loses no key when a master freezes while it waits (%s)',
  async (side) => {
    const cluster = await withSlotToReverse();
    const { id, to, isWaiting } = cluster;
    let frozen: Promise<unknown> | undefined;
    around(new RegExp(`MIGRATING ${await fixture.run(cluster.from, 'CLUSTER', 'MYID')}`), async (send) => {
      await send();
      expect(await isWaiting()).toBe(true);
      await pauseNodes({ monitor: fixture.monitor, operation: work() }, [cluster[side].id]);
      frozen = sleep(FROZEN_MS).then(() =>
        unpauseNodes({ monitor: fixture.monitor, operation: work() }, [cluster[side].id]),
      );
    });
    const [undone] = await Promise.allSettled([
      undoOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id),
    ]);
    await frozen;
    await fixture.run(to, 'CONFIG', 'SET', 'maxmemory', '0');
    // It may give up on a node that is frozen for so long.
    if (undone.status === 'rejected') {
      expect(undone.reason).toBeInstanceOf(Failure);
      await finishOpenSlotMoves({ monitor: fixture.monitor, operation: work() }, new MigrationRegistry(), id);
    }
    expect(await harm(fixture, id, KEYS)).toEqual(UNHARMED);
  },
  120_000,
);
