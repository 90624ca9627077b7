import { expect, test } from 'vitest';
import type { ActivityEvent } from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { IN_PROGRESS_STATE } from '../../../../src/core/activity/grouped-events';
import { render, text } from '../../../../src/core/model/text';
import { isSharedActivityEntry, toSharedActivityEntry } from '../../../../src/core/stored/activity';
import { mergeSharedActivityEntries } from '../../../../src/core/stored/shared-entry';

/** What the engine tells every window, a little later here and there. */
const stopped = (node: string, at = 1000): ActivityEvent => ({
  at,
  kind: 'engine',
  severity: 'warning',
  what: text('{0} stopped', node),
  nodes: [`t/${node}`],
  subject: `container t/${node}`,
  state: 'stopped',
  groupingAction: 'end',
});

const operation = (what: string, change: Partial<ActivityEvent> = {}): ActivityEvent => ({
  at: 900,
  kind: 'operation',
  severity: 'info',
  what: text('{0}', what),
  nodes: ['t/a'],
  subject: 'operation 1',
  state: 'told',
  ...change,
});

/** The activityLogs of two windows. */
const two = (): [ActivityLog, ActivityLog] => [new ActivityLog('.x'), new ActivityLog('.y')];
const said = (activity: ActivityLog) => activity.latestEntries(50).map((entry) => render(entry.what));

test('an event that two windows have both observed is kept once, and each keeps its own entry', () => {
  const [one, other] = two();
  one.add(stopped('a'));
  other.add(stopped('a', 3000));
  const own = other.latestEntries(1);
  expect(other.merge(one.sharedEntries())).toBe(false);
  expect(other.latestEntries(50)).toEqual(own);
  one.add(stopped('a', 60_000));
  expect(other.merge(one.sharedEntries())).toBe(true);
  expect(said(other)).toEqual(['a stopped', 'a stopped']);
});

test('an event that is a step of another window’s operation replaces our own entry, and pages are notified', () => {
  const [one, other] = two();
  const begun = operation('Stopping', { state: IN_PROGRESS_STATE, actionsShownAsSteps: ['end'] });
  one.add(begun);
  one.add(stopped('a'));
  other.add(stopped('a'));
  expect(one.sharedEntries(), 'it has not ended').toEqual([]);
  one.add({ ...begun, at: 1200, what: text('Stopped'), state: 'told', replacesStates: [IN_PROGRESS_STATE] });
  const [own] = other.latestEntries(1);
  const { revision } = other;
  other.merge(one.sharedEntries());
  expect(other.latestEntries(50)).toEqual(one.latestEntries(50));
  expect(other.changesSince(revision)).toEqual({
    changedEntries: one.latestEntries(1),
    removedIds: [own?.id],
  });
  // The state of the container is still known.
  expect(other.lastContainerEvent('container t/a')?.state).toBe('stopped');
});

test('a failover that continues in one window is updated in the other, and never reverts to an older version', () => {
  const [one, other] = two();
  const part = { shard: 0, role: 'begin', oldMaster: 't/a' } as const;
  one.add({ ...stopped('a'), kind: 'sentinel', failoverRole: part });
  const early = one.sharedEntries();
  other.merge(early);
  one.add({
    ...stopped('b', 2000),
    kind: 'sentinel',
    failoverRole: { shard: 0, role: 'promotion', node: 't/b', oldMaster: 't/a' },
  });
  const late = one.sharedEntries();
  other.merge(late);
  expect(said(other)).toEqual(['a → b: failed over within 1.0 s']);
  expect(other.merge(early)).toBe(false);
  expect(mergeSharedActivityEntries(early, late)).toEqual(late);
  expect(mergeSharedActivityEntries(late, early)).toEqual(late);
});

test('a failover that a window sees only after the command line has shared it is there once', () => {
  const [commandLine, editor] = two();
  const promoted = (node: string, old: string, at: number): ActivityEvent => ({
    at,
    kind: 'role',
    severity: 'info',
    what: text('{0} is master', node),
    nodes: [`t/${node}`],
    subject: `role t/${node}`,
    state: 'master',
    failoverRole: { shard: 0, role: 'promotion', node: `t/${node}`, oldMaster: `t/${old}` },
  });
  commandLine.add(
    operation('Failing over', {
      failoverRole: { shard: 0, role: 'begin', oldMaster: 't/a', isPlanned: true },
    }),
  );
  commandLine.add(promoted('b', 'a', 1000));
  commandLine.add(operation('b is now master', { at: 1100, failoverRole: { shard: 0, role: 'result' } }));
  editor.merge(commandLine.sharedEntries());
  editor.add(promoted('b', 'a', 1500));
  expect(said(editor)).toEqual(['b is now master']);
  // Someone else fails over and back at once.
  editor.add(promoted('a', 'b', 3000));
  editor.add(promoted('b', 'a', 5000));
  expect(said(editor)).toEqual(['b is now master', 'b → a: failed over', 'a → b: failed over']);
});

test('two operations are two entries, even if they say the same; so are entries of earlier versions', () => {
  const [one, other] = two();
  one.add(operation('Done'));
  other.add(operation('Done'));
  other.merge(one.sharedEntries());
  expect(said(other)).toEqual(['Done', 'Done']);
  const [entry] = one.latestEntries(1);
  if (!entry) throw new Error('no entry');
  other.merge([toSharedActivityEntry({ ...entry, id: 'old', at: 1 })]);
  expect(other.latestEntries(50)[0]?.id).toBe('old');
  expect(other.latestEntries(50).length).toBe(3);
});

test('an entry survives storage; anything else is refused', () => {
  const activity = new ActivityLog();
  activity.add(stopped('a'));
  const [good] = JSON.parse(JSON.stringify(activity.sharedEntries()));
  expect(good).toEqual(activity.sharedEntries()[0]);
  expect(isSharedActivityEntry(good)).toBe(true);
  for (const bad of [
    null,
    'x',
    { ...good, entry: {} },
    { ...good, revision: '1' },
    { ...good, observed: [['a']] },
    { ...good, observed: 'x' },
    { ...good, unique: undefined },
  ])
    expect(isSharedActivityEntry(bad), JSON.stringify(bad)).toBe(false);
});
