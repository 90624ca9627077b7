import { expect, test } from 'vitest';
import type { MasterFacts, PollResult } from '../../../../src/core/model/snapshot';
import { describeLastCopyLoss } from '../../../../src/topologies/scaling/last-copy';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';

const DOWN: PollResult = { kind: 'notRunning', since: 0 };

const withData = (
  answer: PollResult,
  history: Partial<Pick<MasterFacts, 'replicationId' | 'formerHistory'>> = {},
): PollResult =>
  answer.kind === 'data'
    ? {
        ...answer,
        server: { ...answer.server, keyCount: 5 },
        replication: { ...answer.replication, ...history },
      }
    : answer;
const at = (offset: number) => withData(replica(0, 'down', undefined, offset));
const promotedAt = (until: number) =>
  withData(master(), { replicationId: 'y', formerHistory: { id: 'x', endOffset: until } });

test.each([
  ['its master responds', false, [withData(master()), at(100)]],
  ['its master is down', true, [DOWN, at(100)]],
  ['its master came back with other data', true, [withData(master(), { replicationId: 'y' }), at(100)]],
  ['a new master continues its history', false, [promotedAt(101), at(100)]],
  ['a new master lacks its last writes', true, [promotedAt(90), at(100)]],
  ['another replica is as far', false, [DOWN, at(100), at(100)]],
  ['the other replica is behind', true, [DOWN, at(100), at(90)]],
  ['it has no keys', false, [DOWN, replica(0, 'down')]],
  ['it is down, like its master', true, [DOWN, DOWN]],
  ['it is down, unlike its master', false, [withData(master()), DOWN]],
])('a replica has the last copy if %s: %s', (_, isLast, answers) => {
  const snapshot = topology(
    'replication',
    answers.map((answer, i) => observed(i, answer)),
  );
  expect(snapshot.nodes.map((node) => describeLastCopyLoss(snapshot, node) !== undefined)[1]).toBe(isLast);
});
