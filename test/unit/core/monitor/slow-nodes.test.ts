import { expect, test } from 'vitest';
import {
  displayStateOf,
  outageToDisplay,
  toDisplaySnapshot,
} from '../../../../src/core/model/health/shown-state';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import { isNodeSlow } from '../../../../src/core/model/poll-results/slow-nodes';
import type { PollResult, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { mergeWithPreviousPollResult } from '../../../../src/core/monitor/polling';
import { master, observed, replica, sentinel, topology } from '../../../fixtures/offline/observed';

const unanswered = (since: number): PollResult => ({
  kind: 'unreachable',
  since,
  reason: 'timeout',
  cause: 'no reply',
  unanswered: { forMs: 1500 },
});
const refused: PollResult = { kind: 'unreachable', since: 0, reason: 'refused', cause: 'refused' };

/** A master that has answered, and then left our queries unanswered for so long. */
const silentFor = (ms: number): PollResult =>
  mergeWithPreviousPollResult(
    unanswered(ms - 1500),
    mergeWithPreviousPollResult(unanswered(0), master(0, [[1, 0]])),
  );

const pair = (answer: PollResult, link: 'up' | 'down' = 'up'): TopologySnapshot =>
  topology('replication', [observed(0, answer), observed(1, replica(0, link))]);

function shown(snapshot: TopologySnapshot): string {
  const { level, sentence } = displayStateOf(toDisplaySnapshot(snapshot), []).health;
  return `${level}: ${render(sentence)}`;
}

test('an unanswered master is slow for five seconds, which is neither an outage nor healthy', () => {
  const slow = pair(silentFor(4900));
  expect(shown(slow)).toBe('pending: n0: slow to reply');
  expect(outageToDisplay(toDisplaySnapshot(slow))).toBeUndefined();
  expect(topologyHealth(slow).level).toBe('error');
  expect(shown(pair(silentFor(5000)))).toMatch(/^error: No master is responding/);
});

test('a master that has never answered yet is also shown as slow', () => {
  expect(shown(pair(mergeWithPreviousPollResult(unanswered(0), { kind: 'pending' })))).toBe(
    'pending: n0: slow to reply',
  );
});

test('a refused connection, or a replica that has lost its link, marks the master as down at once', () => {
  expect(shown(pair(mergeWithPreviousPollResult(refused, silentFor(2000))))).toMatch(/^error/);
  expect(shown(pair(mergeWithPreviousPollResult(unanswered(100), refused)))).toMatch(/^error/);
  expect(shown(pair(silentFor(2000), 'down'))).toMatch(/^error/);
});

test('an operation of ours extends the time, but not for ever', () => {
  const activities = [{ doing: text('Backing up'), effects: {}, since: 0 }];
  expect(shown({ ...pair(silentFor(59_000)), runningOperations: activities })).toMatch(/^pending/);
  expect(shown({ ...pair(silentFor(60_000)), runningOperations: activities })).toMatch(/^error/);
});

test('with sentinels, a silent master is slow until their timeout passes or one considers it down', () => {
  const isSlowAfter = (ms: number, ...flags: string[]): boolean => {
    const node = observed(0, silentFor(ms));
    const says = sentinel({ downAfterMs: 20_000, masterRunId: 'r', flags: ['master', ...flags] });
    const others = [observed(1, replica(0)), observed(2, says, { intendedRole: 'sentinel' })];
    return isNodeSlow(node, topology('sentinel', [node, ...others]));
  };
  expect([isSlowAfter(19_000), isSlowAfter(20_000), isSlowAfter(2000, 's_down')]).toEqual([
    true,
    false,
    false,
  ]);
});

test('a slow node hides no other that is down', () => {
  const both = topology('replication', [...pair(silentFor(2000)).nodes, observed(2, refused)]);
  expect(shown(both)).toMatch(/^warning: .*n2: not responding/);
});
