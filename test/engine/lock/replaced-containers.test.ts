import { afterEach, beforeEach, expect, test } from 'vitest';
import { TopologyLocks } from '../../../src/app/locks/topology-locks';
import { setAsideName } from '../../../src/docker/containers/container-row';
import { takeLease } from '../../../src/docker/leases/lease';
import { listLeaseVolumes } from '../../../src/docker/volumes/volumes';
import type { OperationContext } from '../../../src/domain/model/operation-context';
import type { TopologySnapshot } from '../../../src/domain/model/snapshot';
import { text } from '../../../src/domain/model/text';
import { replaceNode } from '../../../src/operations/restart/replace-node';
import { ByHand, ports } from '../../fixtures/by-hand';
import { work } from '../../fixtures/fixture';

/** The lock of a discovered topology, while a repair replaces its containers. */
const IMAGE = 'redis:8.0';
const [portOfA, portOfB] = ports(2);
let hand: ByHand;
let locks: TopologyLocks;

beforeEach(async () => {
  hand = new ByHand();
  locks = new TopologyLocks(() => 'the first window');
  await hand.run('a', IMAGE, 'redis-server', '--port', `${portOfA}`);
  await hand.discover();
}, 60_000);
afterEach(() => hand.dispose(), 60_000);

const REPAIRING = (topology: TopologySnapshot) => text('Repairing {0}', topology.name);

function repairing<T>(act: (operation: OperationContext) => Promise<T>): Promise<T> {
  return locks.whileLocked(hand.monitor, hand.of('a'), REPAIRING(hand.of('a')), work(), act);
}

async function replace(operation: OperationContext): Promise<void> {
  const changes = { difference: {}, fill: async () => {} };
  await replaceNode(hand.monitor, hand.of('a'), hand.node('a'), changes, operation, []);
  await hand.discover();
}

/** Starts an operation in a new window, which has never seen the earlier containers. */
async function inNewWindow(container: string): Promise<string> {
  const monitor = hand.newLab();
  await hand.discover(monitor);
  const other = new TopologyLocks(() => 'the second window');
  return other.whileLocked(
    monitor,
    hand.of(container, monitor),
    text('Testing'),
    work(),
    async () => 'admitted',
  );
}

const containerId = (): string => hand.node('a').container?.id ?? '';

/** Locks as versions 1.1 to 1.3 do: by the smallest container id, and without a list of containers. */
async function lockAsReleased() {
  const holder = { doing: REPAIRING(hand.of('a')), since: Date.now(), place: 'an older window' };
  return takeLease(await hand.monitor.connect(), containerId(), JSON.stringify(holder));
}

test('a topology stays locked after its containers were replaced, and its neighbor does not', async () => {
  await hand.run('b', IMAGE, 'redis-server', '--port', `${portOfB}`);
  const before = containerId();
  await repairing(async (operation) => {
    await replace(operation);
    expect(containerId()).not.toBe(before);
    expect(locks.doing(hand.of('a'))).toEqual(REPAIRING(hand.of('a')));
    await expect(repairing(async () => {})).rejects.toThrow('is busy: Repairing');
    await expect(inNewWindow('a')).rejects.toThrow('is busy: Repairing');
    expect(await inNewWindow('b')).toBe('admitted');
  });
  expect(await inNewWindow('a')).toBe('admitted');
});

test('a container that a repair has set aside under another name stays locked', async () => {
  await repairing(async (operation) => {
    await replace(operation);
    const aside = setAsideName('a', containerId());
    await hand.docker('rename', hand.name('a'), hand.name(aside));
    await expect(inNewWindow(aside)).rejects.toThrow('is busy: Repairing');
  });
});

test('a released version that has replaced the containers is waited for', { tags: ['release'] }, async () => {
  const lease = await lockAsReleased();
  try {
    await expect(repairing(async () => {})).rejects.toThrow('is busy: Repairing');
    await replace(work());
    await expect(inNewWindow('a')).rejects.toThrow('is busy: Repairing');
  } finally {
    await lease.release();
  }
});

test('a released version is refused before and after the containers were replaced', {
  tags: ['release'],
}, async () => {
  const ids = [containerId()];
  await repairing(async (operation) => {
    await expect(lockAsReleased()).rejects.toThrow('the lease is taken');
    await replace(operation);
    ids.push(containerId());
    await operation.proveLock?.();
    await expect(lockAsReleased()).rejects.toThrow('the lease is taken');
  });
  for (const id of ids) expect(await listLeaseVolumes(await hand.monitor.connect(), id)).toEqual([]);
});

test('a repair stops before its next step if a released version has locked the new containers first', {
  tags: ['release'],
}, async () => {
  await repairing(async (operation) => {
    await replace(operation);
    const lease = await lockAsReleased();
    try {
      await expect(operation.proveLock?.()).rejects.toThrow('This operation was stopped');
    } finally {
      await lease.release();
    }
  });
});
