import { afterEach, beforeEach, expect, test } from 'vitest';
import { replacedContainerName } from '../../../../src/core/docker/containers/container-row';
import type { OperationContext } from '../../../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { text } from '../../../../src/core/model/text';
import { TopologyLocks } from '../../../../src/core/sessions/topology-locks';
import { replaceNodeContainer } from '../../../../src/topologies/apply/rolling-restart/replace-node';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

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
  const changes = { containerChanges: {}, prepareNewContainer: async () => {} };
  await replaceNodeContainer(
    { monitor: hand.monitor, topology: hand.of('a'), operation },
    hand.node('a'),
    changes,
    [],
  );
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

test('a topology stays locked after its containers were replaced, and its neighbor does not', async () => {
  await hand.run('b', IMAGE, 'redis-server', '--port', `${portOfB}`);
  const before = containerId();
  await repairing(async (operation) => {
    await replace(operation);
    expect(containerId()).not.toBe(before);
    expect(locks.currentOperation(hand.of('a'))).toEqual(REPAIRING(hand.of('a')));
    await expect(repairing(async () => {})).rejects.toThrow('is busy: Repairing');
    await expect(inNewWindow('a')).rejects.toThrow('is busy: Repairing');
    expect(await inNewWindow('b')).toBe('admitted');
  });
  expect(await inNewWindow('a')).toBe('admitted');
});

test('a container that a repair has set aside under another name stays locked', async () => {
  await repairing(async (operation) => {
    await replace(operation);
    const aside = replacedContainerName('a', containerId());
    await hand.docker('rename', hand.name('a'), hand.name(aside));
    await expect(inNewWindow(aside)).rejects.toThrow('is busy: Repairing');
  });
});
