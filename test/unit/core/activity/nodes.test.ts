import { expect, test } from 'vitest';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { NodeChangeDetector } from '../../../../src/core/activity/change-detector';
import type { NodeSnapshot, PollResult } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { master, observed, replica, topology, view } from '../../../fixtures/offline/observed';
import { read } from './recorded';

/** Shows a activity one round of poll results after the other, a second apart; gives what it says then. */
function watch(shape: TopologyShape = 'replication', shards: readonly number[] = []) {
  const sightings = new NodeChangeDetector();
  const activity = new ActivityLog();
  const nodes = new Map<number, NodeSnapshot>();
  let now = 0;
  return {
    activity,
    round(answers: Readonly<Record<number, PollResult>>, passed = 1000) {
      now += passed;
      for (const [number, answer] of Object.entries(answers)) {
        const n = Number(number);
        const timed = answer.kind === 'data' ? { ...answer, at: now } : answer;
        const state = answer.kind === 'notRunning' ? 'exited' : 'running';
        const node = observed(n, timed, { shard: shards[n] ?? 0, container: { state } });
        nodes.set(n, node);
        const snapshot = topology(shape, [...nodes.values()]);
        for (const event of sightings.onPollResult(snapshot, node, now, () => false)) activity.add(event);
      }
      return activity.latestEntries(50).flatMap(read);
    },
  };
}

const off: PollResult = { kind: 'notRunning', since: 1 };
const silent: PollResult = { kind: 'unreachable', since: 1, cause: 'connection refused', reason: 'refused' };
const changed = (answer: PollResult, change: Record<string, unknown>): PollResult =>
  answer.kind === 'data'
    ? ({ ...answer, replication: { ...answer.replication, ...change } } as PollResult)
    : answer;

test('the first poll records nothing, nor does a poll that shows the same state', () => {
  const w = watch();
  expect(w.round({ 0: master(100, [[1, 100]]), 1: replica(0) })).toEqual([]);
  expect(w.round({ 0: master(200, [[1, 200]]), 1: replica(0) })).toEqual([]);
});

test('a node that stops responding is recorded once with the cause, and again when it responds', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: silent });
  w.round({ 1: silent });
  expect(w.round({ 1: replica(0) })).toEqual([
    'role: n1 is not responding: connection refused',
    'role: n1 is responding again',
  ]);
});

test('a stopped node that does not respond yet after its start is not recorded', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: off });
  w.round({ 1: silent });
  expect(w.round({ 1: replica(0) })).toEqual([]);
});

test('a replica’s lost link, its full synchronization and its reconnection are each recorded', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: changed(replica(0, 'down'), { syncInProgress: true }) });
  expect(w.round({ 1: replica(0) })).toEqual([
    'role: n1: the connection to n0 is down',
    'role: n1 starts a full synchronization',
    'role: n1 is connected to n0 again',
  ]);
});

test('a lost link to a master that is stopped is not recorded', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 0: off });
  expect(w.round({ 1: replica(0, 'down') })).toEqual([]);
});

test('a manual promotion is one failover entry, with the new master and its followers as steps', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0), 2: replica(0) });
  w.round({ 0: silent });
  w.round({ 1: master() });
  w.round({ 2: replica(1, 'down') });
  expect(w.round({ 2: replica(1) })).toEqual([
    'failover: n0 → n1: a new master after 1.0 s',
    '+0 n0 is not responding: connection refused',
    '+1000 n1 is master',
    '+3000 n2 follows n1',
  ]);
});

test('after a failback, the demoted master is recorded as following again, although its link takes a moment', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: master(), 0: replica(1) });
  w.round({ 0: master() }, 60_000);
  w.round({ 1: replica(0, 'down') });
  expect(w.round({ 1: replica(0) }).at(-1)).toMatch(/ n1 follows n0$/);
});

// In a planned failover, the old master follows the replica first, and the promotion disconnects it once more.
test.each([
  [100, 'is a step of the failover', '+100 n0 is connected to n1 again'],
  [5000, 'is an entry of its own', 'role: n0 is connected to n1 again'],
])('a reconnection %i ms after a promotion %s', (passed, _, line) => {
  const w = watch();
  const serving = (partial: number): PollResult => {
    const answer = master() as Extract<PollResult, { kind: 'data' }>;
    return {
      ...answer,
      server: {
        ...answer.server,
        syncCounters: { fullSyncsServed: 0, partialSyncsServed: partial, receivedBytes: 0 },
      },
    } as PollResult;
  };
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: serving(1), 0: replica(1) });
  expect(w.round({ 1: serving(2), 0: replica(1) }, passed)).toContain(line);
});

test('the old master’s demotion is a step of the failover after a handover, but its own entry after an outage', () => {
  const handed = watch();
  handed.round({ 0: master(), 1: replica(0) });
  handed.round({ 1: master() });
  expect(handed.round({ 0: replica(1) })).toEqual([
    'failover: n0 → n1: failed over',
    '+0 n1 is master',
    '+1000 n0 follows n1',
  ]);
  const dead = watch();
  dead.round({ 0: master(), 1: replica(0) });
  dead.round({ 0: silent });
  dead.round({ 1: master() });
  dead.round({ 0: master() });
  expect(dead.round({ 0: replica(1) }).at(-1)).toBe('role: n0 follows n1');
});

test('roles that changed during a long gap in polling are recorded as role changes, not as a timed failover', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  expect(w.round({ 0: replica(1), 1: master() }, 3_600_000)).toEqual([
    'role: n0 follows n1',
    'role: n1 is master',
  ]);
});

test('a new replication id is not recorded when the first replica causes it', () => {
  const w = watch();
  w.round({ 0: master() });
  expect(w.round({ 0: changed(master(100, [[1, 100]]), { replicationId: 'other' }) })).toEqual([]);
});

test('a replica that has just started, or was given another master, has not lost its link', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0), 2: replica(0), 3: master() });
  w.round({ 1: off });
  expect(w.round({ 1: replica(0, 'down'), 2: replica(3, 'down') })).toEqual([]);
});

test('a replica that was restarted between two polls has not lost its link', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  const answer = replica(0, 'down');
  const restarted = 'server' in answer ? { ...answer, server: { ...answer.server, runId: 'new' } } : answer;
  expect(w.round({ 1: restarted })).toEqual([]);
});

test('a lost link that came back is no cause of a later failover', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  w.round({ 1: replica(0, 'down') });
  w.round({ 1: replica(0) });
  w.round({ 1: master(), 0: replica(1) }, 5000);
  const [lost, , failover] = w.activity.latestEntries(50);
  expect([lost?.at, failover?.at, failover?.kind, failover?.takeover]).toEqual([
    2000,
    8000,
    'failover',
    undefined,
  ]);
});

test('a new replication id of a master that has had replicas is recorded', () => {
  const w = watch();
  w.round({ 0: master(100, [[1, 100]]) });
  w.round({ 0: master() });
  expect(w.round({ 0: changed(master(), { replicationId: 'other' }) })).toEqual([
    'role: n0 has a new replication id, so its replicas may need a full sync',
  ]);
});

const A: [number, number] = [0, 8191];
const B: [number, number] = [8192, 16383];

test('cluster: one failover from the first doubt to the slots', () => {
  const w = watch('cluster', [0, 0, 1]);
  const owners = { a: [A], b: [B] };
  const failing = (me: string, flag: string, state: 'ok' | 'fail' = 'ok') => {
    const seen = view(me, owners, { r: 'a' }, state);
    if (!seen) throw new Error('no view');
    // n0 is at 10.0.0.2:6379; it does not answer, so it is known by its address.
    const peers = seen.peers.map((p) => (p.id === 'a' ? { ...p, flags: ['master', flag], port: 6379 } : p));
    return { ...seen, peers };
  };
  w.round({
    0: master(100, [], view('a', owners, { r: 'a' })),
    1: replica(0, 'up', view('r', owners, { r: 'a' })),
    2: master(100, [], view('b', owners, { r: 'a' })),
  });
  w.round({ 0: silent });
  w.round({ 1: replica(0, 'down', failing('r', 'fail?')), 2: master(100, [], failing('b', 'fail?')) });
  w.round({
    1: replica(0, 'down', failing('r', 'fail', 'fail')),
    2: master(100, [], failing('b', 'fail', 'fail')),
  });
  const lines = w.round({
    1: master(100, [], view('r', { r: [A], b: [B], a: [] })),
    2: master(100, [], view('b', { r: [A], b: [B], a: [] })),
  });
  expect(lines).toEqual([
    'failover: n0 → n1: a new master after 3.0 s',
    '+0 n0 is not responding: connection refused',
    '+1000 n1, n2: n0 is not responding (PFAIL)',
    '+2000 A majority of the masters agree that n0 is down (FAIL)',
    '+2000 n1, n2: the cluster is down',
    '+3000 n1 is master, epoch 0',
    '+3000 n0 → n1: 8,192 slots (0–8191)',
    '+3000 n1, n2: the cluster is up',
    'cluster: n0 is back in the cluster',
  ]);
});

test('cluster: what a node that is cut off says of its peers is one entry, and so is their return', () => {
  const w = watch('cluster', [0, 1, 2, 3]);
  const ids = ['a', 'b', 'c', 'd'];
  const suspecting = (me: string, suspects: string): PollResult => {
    const seen = view(me, { a: [A], b: [B], c: [], d: [] });
    const peers = seen?.peers.map((p) =>
      suspects.includes(p.id) ? { ...p, flags: ['master', 'fail?'] } : p,
    );
    return master(100, [], seen && { ...seen, peers: peers ?? [] });
  };
  w.round(Object.fromEntries(ids.map((id, n) => [n, suspecting(id, '')])));
  w.round({ 0: suspecting('a', 'bc'), 1: suspecting('b', 'a') });
  w.round({ 0: suspecting('a', 'bcd') }, 6000);
  w.round({ 0: suspecting('a', '') });
  expect(w.activity.latestEntries(50).map((entry) => [read(entry)[0], entry.steps?.length])).toEqual([
    ['cluster: n0: 3 nodes are not responding (PFAIL)', 3],
    ['cluster: n1: n0 is not responding (PFAIL)', undefined],
    ['cluster: n0: 3 nodes are back in the cluster', 3],
  ]);
});

test('cluster: why a replica was promoted is told before it, whoever was asked first', () => {
  const w = watch('cluster', [0, 0, 1]);
  const owners = { a: [A], b: [B] };
  const after = { r: [A], b: [B], a: [] };
  w.round({
    0: master(100, [], view('a', owners, { r: 'a' })),
    1: replica(0, 'up', view('r', owners, { r: 'a' })),
    2: master(100, [], view('b', owners, { r: 'a' })),
  });
  w.round({ 0: silent });
  w.round({ 1: master(100, [], view('r', after)) });
  const seen = view('b', after);
  const peers = seen?.peers.map((p) => (p.id === 'a' ? { ...p, flags: ['master', 'fail'], port: 6379 } : p));
  expect(w.round({ 2: master(100, [], seen && { ...seen, peers: peers ?? [] }) }, 5)).toEqual([
    'failover: n0 → n1: a new master after 1.0 s',
    '+0 n0 is not responding: connection refused',
    '+999 A majority of the masters agree that n0 is down (FAIL)',
    '+1000 n1 is master, epoch 0',
    '+1000 n0 → n1: 8,192 slots (0–8191)',
  ]);
});

test('cluster: slots that move one after the other are added up', () => {
  const w = watch('cluster', [0, 1]);
  const own = (me: string, cut: number) =>
    master(100, [], view(me, { a: [[0, cut]], b: [[cut + 1, 16383]] }));
  w.round({ 0: own('a', 8191), 1: own('b', 8191) });
  for (let cut = 8190; cut > 8180; cut--) w.round({ 1: own('b', cut), 0: own('a', cut) });
  expect(w.round({ 0: own('a', 8180), 1: own('b', 8180) })).toEqual([
    'cluster: n0 → n1: 11 slots (8181–8191)',
  ]);
});

test('a replica that becomes a master beside its old one was detached, not failed over', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0) });
  expect(w.round({ 1: master() })[0]).toBe('failover: n1 was detached from n0');
});

test.each([
  ['arrived in the same millisecond', 5000, 0],
  ['was still on its way', 5020, 30],
])('roles from the time of creation are ignored if the answer %s', (_, at, tookMs) => {
  const detector = new NodeChangeDetector(5000);
  const see = (answer: PollResult, times: object) => {
    const node = observed(1, { ...answer, ...times });
    return detector.onPollResult(topology('cluster', [observed(0, master()), node]), node, 6000, () => false);
  };
  see(replica(0), { at, tookMs });
  expect(see(master(), { at: 6000 })).toEqual([]);
});

const asking = changed(replica(0, 'down'), {
  syncInProgress: true,
  fullSyncProgress: { readBytes: 0, totalBytes: 'preparing' },
});

test('a replica that its master keeps refusing starts no synchronization, until it is let in', () => {
  const w = watch();
  for (let i = 0; i < 40; i++) w.round({ 0: master(), 1: i % 3 === 1 ? asking : replica(0, 'down') });
  expect(w.round({ 0: master(100, [[1, 0]]), 1: asking })).toEqual([
    'role: n1 asked to synchronize, and was refused',
    'role: n1 starts a full synchronization',
  ]);
});

test('a master that was polled just before its replica asked has not refused it', () => {
  const w = watch();
  w.round({ 0: master(), 1: replica(0, 'down') });
  w.round({ 1: asking });
  expect(w.round({ 0: master(100, [[1, 0]]), 1: asking })).toEqual([
    'role: n1 starts a full synchronization',
  ]);
});
