import { expect, test } from 'vitest';
import type { ActivityEvent } from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { IN_PROGRESS_STATE } from '../../../../src/core/activity/grouped-events';
import { render, text } from '../../../../src/core/model/text';

const event = (at: number, about: string, more: Partial<ActivityEvent>): ActivityEvent => ({
  at,
  subject: about,
  kind: 'operation',
  severity: 'good',
  state: 'told',
  what: text('{0}', about),
  nodes: [],
  ...more,
});

const moved = (at: number, from: string, first: number): ActivityEvent =>
  event(at, `${from} → c`, {
    kind: 'cluster',
    state: 'moved',
    nodes: [`t/${from}`, 't/c'],
    movedSlots: [[first, first + 9]],
    failoverRole: { role: 'step', shard: 2 },
  });

/** A migration of one second, of which polling sees the second half only afterwards. */
const migration = (at: number, first: number): ActivityEvent[] => [
  event(at, `migration ${at}`, { actionsShownAsSteps: [], topic: 'slots', state: IN_PROGRESS_STATE }),
  moved(at + 500, 'a', first),
  event(at + 1000, `migration ${at}`, {
    actionsShownAsSteps: [],
    topic: 'slots',
    replacesStates: [IN_PROGRESS_STATE],
  }),
  moved(at + 1500, 'b', first + 100),
];

function entriesOf(...events: ActivityEvent[]) {
  const activity = new ActivityLog();
  for (const one of events) activity.add(one);
  return activity.latestEntries(10);
}

test('each migration is one entry with its own slots, also right after a failover or another migration', () => {
  const promotion = event(0, 'role c', {
    kind: 'role',
    failoverRole: { role: 'promotion', shard: 2, node: 't/c', oldMaster: 't/d' },
  });
  const entries = entriesOf(promotion, ...migration(1000, 0), ...migration(4000, 10));
  expect(entries.map(({ steps = [] }) => steps.map(({ what }) => render(what).replace(/ \(.*/, '')))).toEqual(
    [['role c'], ['a → c: 10 slots', 'b → c: 10 slots'], ['a → c: 10 slots', 'b → c: 10 slots']],
  );
});

test('the report on programs is part of the migration, unless it is a warning', () => {
  const programs = { at: 1100, cause: text('moving'), shape: 'cluster', programs: [] } as const;
  const after = (severity: 'good' | 'warning') =>
    entriesOf(...migration(1000, 0), event(9000, 'programs', { programs, severity }));
  expect(after('good')).toMatchObject([{ topic: 'slots', programs }]);
  expect(after('warning')).toMatchObject([{ topic: 'slots' }, { severity: 'warning', programs }]);
});

/** The removal of the master `a`, which takes a minute. */
const removal = (...steps: ActivityEvent[]): ActivityEvent[] => {
  const operation = { actionsShownAsSteps: ['slotMove', 'end', 'removal'], nodes: ['t/a'] } as const;
  return [
    event(1000, 'removal', { ...operation, state: IN_PROGRESS_STATE }),
    ...steps,
    event(61_000, 'removal', { ...operation, replacesStates: [IN_PROGRESS_STATE] }),
  ];
};

const slotsFromA = (at: number): ActivityEvent => ({
  ...moved(at, 'a', 0),
  subject: 'slots t/a t/c',
  movedSlots: [[0, 1364]],
});

test('the slots that another operation moves are its steps, beside those of its containers', () => {
  const stopped = event(60_000, 'a stopped', { kind: 'engine', groupingAction: 'end', nodes: ['t/a'] });
  const entries = entriesOf(...removal(slotsFromA(2000), stopped));
  expect(entries).toMatchObject([{ topic: 'remove' }]);
  expect(entries[0]?.steps?.map(({ what }) => render(what))).toEqual([
    'a → c: 1,365 slots (0–1364)',
    'a stopped',
  ]);
});

test.each([
  ['while it ran', 2000, 'before', 1],
  ['just after it ended', 62_000, 'after', 1],
  ['before it began', -60_000, 'before', 2],
  ['long after it ended', 120_000, 'after', 2],
] as const)(
  'slots that a window saw move %s are listed once if another process ran the operation',
  (_, at, order, entryCount) => {
    const commandLine = new ActivityLog('.cli');
    for (const one of removal(slotsFromA(59_000))) commandLine.add(one);
    const window = new ActivityLog('.window');
    if (order === 'before') window.add(slotsFromA(at));
    window.merge(commandLine.sharedEntries());
    if (order === 'after') window.add(slotsFromA(at));
    expect(window.latestEntries(10)).toHaveLength(entryCount);
  },
);
