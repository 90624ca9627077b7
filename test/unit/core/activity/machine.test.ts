import { expect, test } from 'vitest';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { NodeChangeDetector } from '../../../../src/core/activity/change-detector';
import type { PollResult } from '../../../../src/core/model/snapshot';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { read } from './recorded';

const MACHINES = ['b', 'b', 'a'];
const NODES = [0, 1, 2];

const silent = (cause: string): PollResult => ({ kind: 'unreachable', since: 1, cause, reason: 'timeout' });
const healthy = [master(100, [[1, 100]]), replica(0), replica(0)];

/** A topology whose master and first replica are on machine b. Gives what its activity says after each look. */
function watch() {
  const detector = new NodeChangeDetector();
  const activity = new ActivityLog();
  return (at: number, answers: readonly PollResult[], away = '') => {
    const nodes = NODES.map((n) => {
      const machine = MACHINES[n] ?? '';
      const answer = answers[n] ?? silent('');
      const timed = answer.kind === 'data' ? { ...answer, at } : answer;
      return observed(n, timed, { container: { machine, isMachineUnreachable: machine === away } });
    });
    const snapshot = topology('replication', nodes);
    for (const event of nodes.flatMap((node) => detector.onPollResult(snapshot, node, at, () => false)))
      activity.add(event);
    return activity.latestEntries(50).flatMap(read);
  };
}

const away = silent('b is not responding');

test('a machine that is lost is one entry, whoever notices first', () => {
  const listedFirst = watch();
  listedFirst(1000, healthy);
  expect(listedFirst(2000, [away, away, replica(0)], 'b')).toEqual([
    'engine: b is not responding: 1 master, 1 replica',
    '+0 n0 is not responding: b is not responding',
    '+0 n1 is not responding: b is not responding',
  ]);

  const polledFirst = watch();
  polledFirst(1000, healthy);
  const noReply = silent('no reply');
  polledFirst(2000, [noReply, noReply, replica(0)]);
  expect(polledFirst(12_000, [away, away, replica(0)], 'b')).toEqual([
    'engine: b is not responding: 1 master, 1 replica',
    '+0 n0 is not responding: no reply',
    '+0 n1 is not responding: no reply',
  ]);
});

test('a failover that follows has its cause, and the machine keeps its entry', () => {
  const look = watch();
  look(1000, healthy);
  look(2000, [away, away, replica(0)], 'b');
  const entries = look(5000, [away, away, master()], 'b');
  expect(entries.filter((line) => !line.startsWith('+'))).toEqual([
    'engine: b is not responding: 1 master, 1 replica',
    'failover: n0 → n2: a new master after 3.0 s',
  ]);
});

test('a machine that responds again is one entry; one that was down from the start gets none for being down', () => {
  const look = watch();
  expect(look(1000, [away, away, replica(0)], 'b')).toEqual([]);
  expect(look(2000, healthy).filter((line) => !line.startsWith('+'))).toEqual([
    'engine: b is responding again',
  ]);
});
