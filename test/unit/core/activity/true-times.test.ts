import { expect, test } from 'vitest';
import type { ActivityEvent, FailoverEventRole } from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { engineActivityEvent } from '../../../../src/core/activity/engine-events';
import { EventTimestamper } from '../../../../src/core/activity/event-timestamper';
import { resolvedIncidents } from '../../../../src/core/activity/incidents';
import { ServerClock } from '../../../../src/core/activity/server-clock';
import { render, text } from '../../../../src/core/model/text';
import { activityEventText } from '../../../../src/core/stored/event-texts';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { read } from './recorded';

const event = (
  at: number,
  about: string,
  state: string,
  more: Partial<ActivityEvent> = {},
): ActivityEvent => ({
  at,
  subject: about,
  state,
  kind: 'role',
  severity: 'info',
  what: text('{0}', `${about} ${state}`),
  nodes: [],
  ...more,
});

const part = (
  role: 'suspicion' | 'recovery' | 'follows',
  node: string,
): { failoverRole: FailoverEventRole } => ({
  failoverRole: { role, shard: 0, node },
});

const promotion = (at: number, node: string, old: string): ActivityEvent =>
  event(at, `role ${node}`, 'master', {
    failoverRole: { role: 'promotion', shard: 0, node, oldMaster: old },
  });

const begin = (at: number, isPlanned: boolean): ActivityEvent =>
  event(at, 'try', `${at}`, { failoverRole: { role: 'begin', shard: 0, oldMaster: 't/n0', isPlanned } });

function engine(at: number, action: string, name: string): ActivityEvent {
  const told = engineActivityEvent({ action, at }, { id: `t/${name}`, name, shard: 0 }, undefined);
  if (!told) throw new Error(`${action} is not told`);
  return told;
}

function activityOf(...events: ActivityEvent[]): ActivityLog {
  const activity = new ActivityLog(`.${events.length}`);
  for (const one of events) activity.add(one);
  return activity;
}

const said = (activity: ActivityLog): string[] => activity.latestEntries(50).map(({ what }) => render(what));

const healthy = topology('replication', [observed(0, master(100, [[1, 100]])), observed(1, replica(0))]);

test('a link that breaks after a planned failover gets its own entries, and does not time the next outage', () => {
  const activity = activityOf(
    begin(1000, true),
    promotion(1100, 't/n1', 't/n0'),
    event(1200, 'follows t/n0', 'new', part('follows', 't/n0')),
    event(4000, 'follows t/n0', 'lost', part('follows', 't/n0')),
    event(5000, 'follows t/n0', 'again', part('follows', 't/n0')),
    engine(85_000, 'die', 'n1'),
    promotion(92_000, 't/n0', 't/n1'),
  );
  expect(said(activity).slice(1)).toEqual([
    'follows t/n0 lost',
    'follows t/n0 again',
    'n1 → n0: a new master after 7.0 s',
  ]);
});

test('an outage is timed from the kill, also when the command line’s entry has replaced ours', () => {
  const died = engine(1000, 'die', 'n0');
  const window = activityOf(died);
  const killed = event(900, 'operation', 'told', {
    kind: 'operation',
    actionsShownAsSteps: ['end'],
    nodes: ['t/n0'],
  });
  window.merge(activityOf(killed, died).sharedEntries());
  window.add(event(5900, 'seen n0', 'down', part('suspicion', 't/n0')));
  window.add(promotion(6400, 't/n1', 't/n0'));
  expect(said(window)).toEqual(['operation told', 'n0 → n1: a new master after 5.4 s']);
});

test('an election without a result is marked as aborted when its master fails again', () => {
  const activity = activityOf(
    engine(1000, 'pause', 'n0'),
    begin(4000, false),
    engine(5000, 'unpause', 'n0'),
    engine(20_000, 'die', 'n0'),
    begin(23_000, false),
    promotion(24_000, 't/n1', 't/n0'),
  );
  expect(said(activity)).toEqual(['Failover of n0 aborted', 'n0 → n1: a new master after 4.0 s']);
});

test('a promotion that the command line polls only after a pause still belongs to its failover’s entry', () => {
  const late = event(1100, 'role t/n1', 'master', {
    isTimeExact: true,
    failoverRole: { role: 'promotion', shard: 0, node: 't/n1', oldMaster: 't/n0', isAfterPollGap: true },
  });
  const result = event(12_000, 'result', 'told', {
    kind: 'operation',
    failoverRole: { role: 'result', shard: 0 },
  });
  const window = activityOf(promotion(1100, 't/n1', 't/n0'));
  window.merge(activityOf(begin(1000, true), result, late).sharedEntries());
  expect(said(window)).toEqual(['result told']);
});

test('what nodes report about the next failure is no step of an earlier start', () => {
  const activity = activityOf(
    event(1000, 'operation', 'told', { kind: 'operation', actionsShownAsSteps: ['start'] }),
    engine(2000, 'pause', 'n0'),
    event(4000, 'cluster', 'fail', { groupingAction: 'settling' }),
  );
  expect(said(activity)).toEqual(['operation told', 'n0 paused', 'cluster fail']);
});

test('what happens again is not merged with its first time', () => {
  const cluster = (at: number, state: string) =>
    event(at, 'cluster', state, { failoverRole: { role: 'step', shard: 0 } });
  const states = ['fail', 'ok', 'fail', 'ok'];
  const activity = activityOf(begin(0, false), ...states.map((state, i) => cluster(1000 + i * 500, state)));
  expect(activity.latestEntries(1).flatMap(read).slice(2)).toEqual(
    states.map((state, i) => `+${1000 + i * 500} cluster ${state}`),
  );
});

test('once the topology is healthy, what a process that has exited left open is closed, and only once', () => {
  const window = activityOf(begin(500, false));
  window.merge(
    activityOf(
      event(1000, 'follows t/n1', 'lost'),
      event(2000, 'seen n0', 'down'),
      event(3000, 'seen n1', 'down'),
      event(4000, 'seen n1', 'up'),
    ).sharedEntries(),
  );
  for (const at of [9000, 12_000]) window.closeOpenIncidents(resolvedIncidents(healthy, at));
  expect(said(window)[0]).toBe('Failover of n0 aborted');
  expect(said(window).slice(5)).toEqual(['n0 is responding again', 'n1 is connected to n0 again']);
});

test('a server’s clock is followed as far as its answers prove a difference', () => {
  const clock = new ServerClock();
  clock.calibrate(1000, 900, 6000);
  expect(clock.toLocalTime(2000), 'a slow answer').toBe(2000);
  clock.calibrate(10_000, 3_610_000, 3_610_004);
  expect(clock.toLocalTime(11_000), 'an hour behind').toBe(3_611_000);
  clock.calibrate(3_622_000, 3_620_000, 3_620_004);
  expect(clock.toLocalTime(3_623_000), 'set, and now ahead').toBe(3_621_004);
});

test('events get the times and the order of their log lines, also of one that is stored late', async () => {
  const line = (at: number, message: string) => ({ level: 'notice', at, message }) as const;
  const first = [line(100, '+sdown'), line(1000, '+sdown'), line(2000, '-sdown')];
  const logs = { a: [first, [...first, line(3000, '+sdown')]], b: [[line(2500, '+odown')]], c: [] };
  const dated: ActivityEvent[] = [];
  const times = new EventTimestamper(
    async (node) => logs[node as keyof typeof logs].shift(),
    (_, events) => dated.push(...events),
    () => ({ readSetting: async () => undefined, latestSnapshot: () => undefined }),
  );
  const heard = [
    ['c', 'no log'],
    ['b', '+odown'],
    ['a', '+sdown'],
    ['a', '-sdown'],
    ['a', '+sdown'],
  ] as const;
  for (const [node, message] of heard)
    times.add('t', [
      event(9000, node, message, { kind: 'sentinel', logMatcher: { node, line: message, since: 500 } }),
    ]);
  await times.whenIdle();
  expect(dated.map(({ at, state }) => `${at} ${state}`)).toEqual([
    '1000 +sdown',
    '2000 -sdown',
    '2500 +odown',
    '3000 +sdown',
    '9000 no log',
  ]);
});

test('reports are merged only if they say the same', () => {
  const monitors = (at: number, by: string, node: string) =>
    event(at, 'watch', 'begun', {
      kind: 'sentinel',
      reportedBy: by,
      sentinelCount: 3,
      what: activityEventText('monitored', node),
    });
  const follows = (at: number, node: string) =>
    event(at, 'follows t/n4', 'new', { what: text('n4 follows {0}', node) });
  expect(said(activityOf(monitors(1, 's1', 'n0'), monitors(2, 's2', 'n1'), monitors(3, 's3', 'n1')))).toEqual(
    ['s1 started monitoring n0', 's2, s3 started monitoring n1'],
  );
  expect(said(activityOf(follows(1, 'n0'), follows(3000, 'n1')))).toEqual(['n4 follows n0', 'n4 follows n1']);
});
