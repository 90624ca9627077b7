import { afterAll, beforeAll, expect, test } from 'vitest';
import { planDrillOrThrow } from '../../../../src/drills/drill/prepare-drill';
import { describeAutoRemovedContainers, restartNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';

/** Containers that cannot be replaced or restarted without losing data. */
const IMAGE = 'valkey/valkey:8.1';
const hand = new ByHand();
const repairer = new Repairer(hand.monitor);

beforeAll(async () => {
  await hand.run('temporary', '--rm', IMAGE);
  await hand.until('it listens', async () => (await hand.cli('temporary', 'SET', 'k', 'v')) === 'OK');
  await hand.discover();
}, 60_000);

afterAll(async () => {
  repairer.dispose();
  await hand.dispose();
}, 60_000);

test('a container that was started with --rm is neither recreated, restarted nor killed in a drill', async () => {
  const [topology, node] = [hand.of('temporary'), hand.node('temporary')];
  const deleted = /was started with --rm/;
  const repair = { kind: 'recreateWithVolume', nodes: [node.id] } as const;
  await expect(repairer.repair(topology.id, repair)).rejects.toThrow(deleted);
  await expect(restartNodes({ monitor: hand.monitor, operation: work() }, [node.id])).rejects.toThrow(
    deleted,
  );
  await expect(planDrillOrThrow(hand.monitor, topology, node, 'restart')).rejects.toThrow(deleted);
  expect(await describeAutoRemovedContainers(hand.monitor, [node])).toMatchObject([
    { args: [hand.name('temporary')] },
  ]);
  expect(await hand.cli('temporary', 'GET', 'k')).toBe('v');
});
