import { describe, expect, test } from 'vitest';
import type { ActivityEvent, ContainerAction } from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { engineActivityEvent } from '../../../../src/core/activity/engine-events';
import { IN_PROGRESS_STATE } from '../../../../src/core/activity/grouped-events';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { render, type Text, text } from '../../../../src/core/model/text';
import { sortActivityNewestFirst } from '../../../../webview-ui/state/activity-entries';

const id = (n: number) => `t/n${n}`;
const words = (entry: { what: Text }) => render(entry.what);
const shown = (activity: ActivityLog) => activity.latestEntries(50).map(words);
const newest = (activity: ActivityLog): ActivityEntry => {
  const [entry] = activity.latestEntries(1);
  if (!entry) throw new Error('nothing was told');
  return entry;
};

/** The engine tells of node n at a time, ms. */
function tell(
  activity: ActivityLog,
  action: string,
  n: number,
  at: number,
  shard: number | undefined = 0,
): void {
  const before = activity.lastContainerEvent(`container ${id(n)}`)?.state;
  const event = engineActivityEvent({ action, at }, { id: id(n), name: `n${n}`, shard }, before);
  if (event) activity.add(event);
}

const operation = (
  at: number,
  gathers: readonly ContainerAction[],
  nodes: readonly number[],
): ActivityEvent => ({
  at,
  kind: 'operation',
  severity: 'info',
  what: text('Stopping'),
  nodes: nodes.map(id),
  subject: 'operation 1',
  state: IN_PROGRESS_STATE,
  actionsShownAsSteps: gathers,
});

const ended = (at: number, before: ActivityEvent): ActivityEvent => ({
  ...before,
  at,
  what: text('Stopped'),
  state: 'told',
  replacesStates: [IN_PROGRESS_STATE],
});

/** A failover of the shard's master, which is the node of its number. */
const failoverBegins = (at: number, shard: number): ActivityEvent => ({
  at,
  kind: 'sentinel',
  severity: 'info',
  what: text('begins'),
  nodes: [],
  subject: 'try',
  state: 's',
  failoverRole: { role: 'begin', shard, oldMaster: id(shard) },
});

describe('what happens to several nodes together', () => {
  test('is one entry that unfolds into each, with the time from the first', () => {
    const activity = new ActivityLog();
    for (let n = 0; n < 6; n++) tell(activity, 'start', n, 1000 + n * 400);
    const entry = newest(activity);
    expect(shown(activity)).toEqual(['6 nodes started']);
    expect(entry).toMatchObject({ at: 1000, kind: 'engine', severity: 'good' });
    expect(entry.steps?.map((s) => [s.offsetMs, words(s)])).toEqual(
      [0, 1, 2, 3, 4, 5].map((n) => [n * 400, `n${n} started`]),
    );
    expect(new Set(entry.steps?.map((s) => s.id)).size).toBe(6);
  });

  test('shows only the final state: the signal that stops a server is no entry of its own', () => {
    const activity = new ActivityLog();
    for (let n = 0; n < 3; n++) tell(activity, 'kill', n, 1000 + n);
    expect(shown(activity)).toEqual(['3 nodes were sent a signal']);
    for (let n = 0; n < 3; n++) tell(activity, 'die', n, 1100 + n);
    expect(shown(activity)).toEqual(['3 nodes exited']);
    for (let n = 0; n < 3; n++) tell(activity, 'stop', n, 1200 + n);
    expect(shown(activity)).toEqual(['3 nodes stopped']);
    expect(newest(activity)).toMatchObject({ severity: 'warning', nodes: [id(0), id(1), id(2)] });
  });

  test('is not grouped across a gap of seconds, and a node that starts twice does not count as two', () => {
    const activity = new ActivityLog();
    tell(activity, 'start', 0, 1000);
    tell(activity, 'start', 1, 4500);
    expect(shown(activity)).toEqual(['n0 started', 'n1 started']);
    tell(activity, 'die', 1, 5000);
    tell(activity, 'start', 1, 5500);
    expect(shown(activity)).toEqual(['n0 started', 'n1 started', 'n1 exited (exit code 0)', 'n1 started']);
  });

  test('loses the event that caused a failover to the failover’s entry, and keeps the others', () => {
    const activity = new ActivityLog();
    for (let n = 0; n < 3; n++) tell(activity, 'pause', n, 1000, n);
    const before = newest(activity).id;
    activity.add(failoverBegins(2000, 1));
    const [rest, failover] = activity.latestEntries(2);
    expect(rest).toMatchObject({ id: before, what: text('{0} nodes paused', 2) });
    expect(failover?.steps?.map(words)).toEqual(['n1 paused', 'begins']);
  });
});

describe('an operation', () => {
  test('has the engine’s events for its nodes as steps, including one that arrives just after its end', () => {
    const activity = new ActivityLog();
    const begun = operation(1000, ['end'], [0, 1]);
    activity.add(begun);
    expect(shown(activity)).toEqual(['Stopping']);
    tell(activity, 'die', 0, 1100);
    tell(activity, 'stop', 0, 1200);
    activity.add(ended(90_000, begun));
    tell(activity, 'stop', 1, 90_100);
    expect(shown(activity)).toEqual(['Stopped']);
    expect(newest(activity)).toMatchObject({ at: 1000, kind: 'operation' });
    expect(newest(activity).steps?.map((s) => [s.offsetMs, words(s)])).toEqual([
      [100, 'n0 stopped'],
      [89_100, 'n1 stopped'],
    ]);
  });

  test('does not take as steps the events of other nodes, of other kinds, or from long after its end', () => {
    const activity = new ActivityLog();
    const begun = operation(1000, ['end'], [0]);
    activity.add(begun);
    tell(activity, 'pause', 0, 1100);
    tell(activity, 'stop', 1, 1200);
    activity.add(ended(2000, begun));
    tell(activity, 'stop', 0, 5100);
    expect(shown(activity)).toEqual(['Stopped', 'n0 paused', 'n1 stopped', 'n0 stopped']);
  });

  test('gets its result, and stands before what happened meanwhile, however much that is', () => {
    const activity = new ActivityLog();
    const begun = operation(1000, ['end'], [0]);
    activity.add(begun);
    for (let n = 0; n < 150; n++) tell(activity, n % 2 ? 'unpause' : 'pause', 1, 2000 + n * 4000);
    activity.add(ended(900_000, begun));
    const [oldest] = activity.latestEntries(200);
    expect(oldest).toMatchObject({ what: text('Stopped'), at: 1000, resultAt: 900_000 });
    expect(activity.latestEntries(200).map(words)).not.toContain('Stopping');
    expect(sortActivityNewestFirst(activity.latestEntries(200)).at(-1)).toBe(oldest);
  });

  test('keeps its step when that step is also listed as the cause of a failover', () => {
    const activity = new ActivityLog();
    activity.add(operation(1000, ['end'], [0]));
    tell(activity, 'die', 0, 1100);
    activity.add(failoverBegins(3000, 0));
    const [kill, failover] = activity.latestEntries(2);
    expect(kill?.steps?.map(words)).toEqual(['n0 exited (exit code 0)']);
    expect(failover?.steps?.map(words)).toEqual(['n0 exited (exit code 0)', 'begins']);
  });
});

test('what nodes report soon after a start is a step of that operation; a later report is its own entry', () => {
  const activity = new ActivityLog();
  const reported = (at: number, about: string): ActivityEvent => ({
    at,
    kind: 'role',
    severity: 'good',
    what: text('n1 is connected to n0 again'),
    nodes: [id(1)],
    subject: about,
    state: 'again',
    groupingAction: 'settling',
  });
  const start = operation(1000, ['start'], [0]);
  activity.add(start);
  activity.add(reported(2000, 'follows t/n1'));
  activity.add(ended(3000, start));
  activity.add(reported(12_000, 'copy t/n1'));
  activity.add(reported(30_000, 'history t/n1'));
  expect(shown(activity)).toEqual(['Stopped', 'n1 is connected to n0 again']);
  expect(activity.latestEntries(2)[0]?.steps).toHaveLength(2);
});
