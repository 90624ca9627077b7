import { expect, test } from 'vitest';
import type { SlotRange } from '../../../../src/core/model/slot-ranges';
import type { PollResult } from '../../../../src/core/model/snapshot';
import { ConnectionTrafficRecorder } from '../../../../src/drills/programs/forwarded/connection-log';
import { TrafficLog } from '../../../../src/drills/programs/forwarded/traffic-log';
import { MasterChangeTracker } from '../../../../src/drills/programs/forwarding';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';

const SILENT: PollResult = { kind: 'notRunning', since: 0 };

/** A master of a cluster. The helper numbers epochs in the order of the owners. */
function owner(slots: SlotRange, epoch: number): PollResult {
  const others = Array.from({ length: epoch }, (_, i) => [`other${i}`, []]);
  return master(1, [], view('me', { ...Object.fromEntries(others), me: [slots] }));
}

/** @returns after each round of poll results, the nodes that clients should no longer use */
function outdatedAfter(...rounds: readonly PollResult[][]): string[][] {
  const log = new TrafficLog('n0', new Set());
  const follower = new MasterChangeTracker(log);
  for (const node of ['n0', 'n1'])
    new ConnectionTrafficRecorder(log, { node, host: '', getUnansweredCommands: () => [] });
  return rounds.map((answers) => {
    follower.update(
      topology(
        'cluster',
        answers.map((answer, i) => observed(i, answer)),
      ),
      0,
    );
    return [...log.connections].filter((one) => !log.isConnectedToUsableNode(one)).map(({ node }) => node);
  });
}

test('a replaced master of a cluster is outdated until it is a replica, whatever it claims', () => {
  const [old, heir] = [owner([0, 99], 1), owner([0, 99], 2)];
  expect(
    outdatedAfter(
      [old, replica(0)],
      [SILENT, replica(0)],
      [SILENT, heir],
      [old, heir],
      [old, SILENT],
      [replica(1), heir],
    ),
  ).toEqual([[], [], ['n0'], ['n0'], ['n0'], []]);
});

test('a master that gives its first slots away is not replaced', () => {
  const before = [owner([0, 99], 1), owner([100, 199], 2)];
  expect(outdatedAfter(before, [owner([50, 99], 1), owner([0, 49], 3)])).toEqual([[], []]);
});
