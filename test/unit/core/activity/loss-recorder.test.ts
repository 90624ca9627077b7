import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MAX_ACTIVITY_ENTRY_AGE_MS } from '../../../../src/core/activity/activity-log';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import { silentLog } from '../../../../src/core/model/log';
import type { DataLoss } from '../../../../src/core/model/losses/data-loss';
import type { InterruptedDrill } from '../../../../src/core/model/observed/interrupted-drill';
import { render, text } from '../../../../src/core/model/text';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { isSharedActivityEntry } from '../../../../src/core/stored/activity';
import { packRecordsForLabel, unpackRecordsFromLabel } from '../../../../src/core/stored/records';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { sentinelDrill } from '../../../page/snapshots/drill';

const NOW = 1_000_000_000_000;

beforeEach(() => void vi.useFakeTimers({ now: NOW }));
afterEach(() => void vi.useRealTimers());

const nodes = [observed(0, replica(1)), observed(1, master())];

function startProcess() {
  const store = new TopologyStore();
  const activityLogs = new ActivityLogs({
    store,
    log: silentLog,
    now: Date.now,
    isViewed: () => true,
    targetTo: () => undefined,
    queryNodes: async () => undefined,
    onViewersChange: () => () => {},
  });
  store.setTopologies([topology('replication', nodes)]);
  const losses = () => activityLogs.latestEntries('t', 100).filter(({ loss }) => loss);
  return {
    store,
    activityLogs,
    said: () => losses().map(({ loss, what }) => `${loss}: ${render(what)}`),
    dismiss: () =>
      activityLogs.dismissLosses(
        't',
        losses().map(({ id }) => id),
      ),
    poll() {
      store.updateNodes('t', nodes);
      return activityLogs.whenIdle();
    },
    stored: () =>
      unpackRecordsFromLabel(
        packRecordsForLabel(activityLogs.sharedEntries('t')) ?? '',
        isSharedActivityEntry,
      ) ?? [],
  };
}

const discarded = (more: Partial<Extract<DataLoss, { kind: 'discarded' }>>): DataLoss => ({
  kind: 'discarded',
  node: 't/n0',
  heir: 't/n1',
  stream: 'a',
  at: NOW,
  writes: { least: 1 },
  ...more,
});

test('processes that know different things of a loss end with one entry that has all of it', async () => {
  const window = startProcess();
  const command = startProcess();
  await window.activityLogs.addLoss('t', discarded({ writes: { least: 40, most: 40 } }));
  await command.activityLogs.addLoss('t', discarded({ bytes: 2000, backup: 'kept', at: NOW - 500 }));
  expect(command.said()).toEqual([
    'new: n0 discarded writes that it had acknowledged; its previous data is in the backup “kept”',
  ]);
  command.activityLogs.merge('t', window.stored());
  await command.poll();
  window.activityLogs.merge('t', command.stored());
  const whole = [
    'new: n0 discarded 40 writes that it had acknowledged; its previous data is in the backup “kept”',
  ];
  expect([window.said(), command.said()]).toEqual([whole, whole]);
});

test('a dismissed loss stays dismissed when a process finds it again days later, and knows more', async () => {
  const first = startProcess();
  await first.activityLogs.addLoss('t', discarded({ bytes: 2000 }));
  first.dismiss();
  vi.advanceTimersByTime(3 * MAX_ACTIVITY_ENTRY_AGE_MS);
  first.activityLogs.addEvent('t', { severity: 'info', what: text('later'), nodes: [] });
  const second = startProcess();
  await second.activityLogs.addLoss('t', discarded({ writes: { least: 40, most: 40 }, listedAfter: 100 }));
  second.activityLogs.merge('t', first.stored());
  await second.poll();
  expect(second.said()).toEqual(['seen: n0 discarded 40 writes that it had acknowledged']);
});

test('the proof that a master had no writes overrules every doubt', async () => {
  const { activityLogs, said } = startProcess();
  await activityLogs.addLoss('t', discarded({ writes: { least: 0 }, bytes: 98 }));
  await activityLogs.addLoss('t', discarded({ writes: { least: 0, most: 0 } }));
  await activityLogs.addLoss('t', discarded({ writes: { least: 0, most: 3 } }));
  expect(said()).toEqual(['seen: n1 already had all the writes of n0, so nothing was lost']);
  expect(await activityLogs.findLosses('t')).toEqual([]);
});

test('a loss that release 2.0 has entered is not entered again', async () => {
  const { activityLogs, said } = startProcess();
  const entry = {
    id: 'x',
    at: NOW + 900,
    kind: 'role',
    severity: 'error',
    what: text('old'),
    nodes: ['t/n0'],
    loss: 'seen',
  } as const;
  activityLogs.merge('t', [{ entry, revision: 1, observed: [], unique: false }]);
  await activityLogs.addLoss('t', discarded({ bytes: 2000 }));
  expect(said()).toEqual(['seen: old']);
});

async function lossInDrill(loss: DataLoss, lost: number | 'canceled'): Promise<string[]> {
  const { store, activityLogs, said, poll } = startProcess();
  store.setDrills([], [{ node: 't/n0' } as InterruptedDrill]);
  await poll();
  await activityLogs.addLoss('t', loss);
  store.setDrills([], []);
  await poll();
  expect(said(), 'before the report').toEqual([]);
  const felt = sentinelDrill.felt.map((client) => ({
    ...client,
    lost: Number(lost),
    writes: { acknowledged: [], failed: [2] },
  }));
  const drill = { ...sentinelDrill, at: NOW - 9000, felt };
  if (lost !== 'canceled')
    activityLogs.addEvent('t', { severity: 'good', what: text('drill'), nodes: [], drill });
  vi.advanceTimersByTime(30_000);
  await poll();
  return said();
}

test('a drill that has lost no write is not contradicted', async () => {
  expect(await lossInDrill(discarded({ writes: { least: 0, most: 3 } }), 0)).toEqual([]);
  expect(await lossInDrill(discarded({ writes: { least: 2, most: 2 } }), 0)).toEqual([]);
  expect(await lossInDrill(discarded({ bytes: 300 }), 0)).toEqual([]);
});

test('a loss during a drill is entered if the drill found one too, did not see the writer, or has no report', async () => {
  expect(await lossInDrill(discarded({ bytes: 300 }), 5)).toHaveLength(1);
  expect(await lossInDrill(discarded({ writes: { least: 50, most: 50 } }), 0)).toHaveLength(1);
  expect(await lossInDrill(discarded({ bytes: 300 }), 'canceled')).toHaveLength(1);
});
