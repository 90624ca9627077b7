import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MAX_ACTIVITY_ENTRY_AGE_MS } from '../../../../src/core/activity/activity-log';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import { TopologyQueryDebouncer } from '../../../../src/core/activity/debouncer';
import type { EngineEvent } from '../../../../src/core/docker/events';
import { silentLog } from '../../../../src/core/model/log';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { TopologyStore } from '../../../../src/core/monitor/store';
import { parseMessageToPage } from '../../../../src/protocol';
import { ActivityStorage } from '../../../../src/ui/dashboard/activity-storage';
import { DashboardMessageFeed } from '../../../../src/ui/dashboard/page-feed';
import { NO_RECORDS } from '../../../fixtures/offline/no-records';
import { master, observed, replica, topology } from '../../../fixtures/offline/observed';
import { sentinelDrill } from '../../../page/snapshots/drill';
import { cutOff } from '../../../page/snapshots/states';

beforeEach(() => void vi.useFakeTimers({ now: 1_000_000_000 }));
afterEach(() => void vi.useRealTimers());

const nodes = [observed(0, master()), observed(1, replica(0))];

function setUp(state: 'complete' | 'creating' = 'complete', origin: TopologySnapshot['origin'] = 'created') {
  const store = new TopologyStore();
  const listeners = new Set<(event: EngineEvent) => void>();
  const activityLogs = new ActivityLogs({
    store,
    log: silentLog,
    now: Date.now,
    isViewed: () => false,
    targetTo: () => undefined,
    queryNodes: async () => undefined,
    onViewersChange: () => () => {},
    onEvent: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  });
  store.setEngineStatus({ kind: 'ready', name: 'default', version: '1' });
  store.setTopologies([{ ...topology('replication', nodes, state), origin }]);
  const happen = (action: string, change: Partial<EngineEvent> = {}) => {
    const event = {
      action,
      containerId: 'c0',
      containerName: 'n0',
      topology: 't',
      node: 'n0',
      at: Date.now(),
    };
    for (const listener of listeners) listener({ ...event, ...change });
  };
  const said = () => activityLogs.latestEntries('t', 50).map((e) => render(e.what));
  return { store, activityLogs, happen, said, listeners };
}

test('events, answers and operations of ours go into one activity, and those who listen are told', () => {
  const { store, activityLogs, happen, said } = setUp();
  const told = vi.fn();
  activityLogs.onChange(told);
  happen('pause');
  store.updateNodes('t', [observed(1, replica(0, 'down'))]);
  activityLogs.addEvent('t', { severity: 'info', what: text('done'), nodes: [] });
  expect(said()).toEqual(['n0 paused', 'n1: the connection to n0 is down', 'done']);
  expect(told).toHaveBeenCalledTimes(3);
  expect(told).toHaveBeenLastCalledWith('t');
});

test('an operation is one entry from start to end, with the engine’s events meanwhile as its steps', () => {
  const { activityLogs, happen } = setUp();
  const end = activityLogs.beginOperation('t', {
    what: text('Pausing'),
    nodes: ['t/n0'],
    actionsShownAsSteps: ['pause'],
  });
  happen('pause');
  end({ severity: 'good', what: text('Paused') });
  const [entry, ...others] = activityLogs.latestEntries('t', 50);
  expect(others).toEqual([]);
  expect(entry).toMatchObject({ what: text('Paused'), severity: 'good', kind: 'operation' });
  expect(entry?.steps?.map((s) => render(s.what))).toEqual(['n0 paused']);
});

test('a node that the engine is stopping is not also reported as not responding', () => {
  const { store, happen, said } = setUp();
  happen('kill');
  store.updateNodes('t', [
    observed(0, { kind: 'unreachable', since: 1, cause: 'closed', reason: 'timeout' }),
  ]);
  store.updateNodes('t', [observed(1, replica(0, 'down'))]);
  happen('die', { exitCode: 0 });
  happen('stop');
  expect(said()).toEqual(['n0 stopped']);
});

test('a node that was disconnected from its network is not also reported as not responding', () => {
  const { store, happen, said } = setUp();
  happen('network disconnect');
  store.updateNodes('t', [cutOff(observed(0, master()))]);
  happen('network connect');
  store.updateNodes('t', [observed(0, master())]);
  expect(said()).toEqual(['n0 was disconnected from its network', 'n0 was reconnected to its network']);
});

test('a network event, which names no node, is assigned to a node by its container', () => {
  const { happen, said } = setUp();
  happen('network disconnect', { topology: undefined, node: undefined, containerName: '' });
  expect(said()).toEqual(['n0 was disconnected from its network']);
});

test('an event of a container with several servers is recorded for each, in its own topology', () => {
  const { store, happen, said, activityLogs } = setUp();
  const inIt = (n: number) => {
    const node = observed(n, master());
    return { ...node, id: `u/n${n}`, container: { ...requireContainer(node), id: 'c0' } };
  };
  const other = { ...topology('replication', [inIt(5), inIt(6)]), id: 'u', name: 'u' };
  store.setTopologies([topology('replication', nodes), other]);
  happen('pause', { topology: undefined, node: undefined });
  expect(said()).toEqual(['n0 paused']);
  const [entry] = activityLogs.latestEntries('u', 50);
  expect(entry && render(entry.what)).toBe('2 nodes paused');
  expect(entry?.nodes).toEqual(['u/n5', 'u/n6']);
});

test('nothing is recorded for a topology that is being created, or for an unknown one', () => {
  const { happen, said, activityLogs } = setUp('creating');
  happen('start');
  happen('start', { topology: 'other', containerId: 'x' });
  expect(said()).toEqual([]);
  expect(activityLogs.topologyIds).toEqual([]);
});

test('what nodes said while a topology was made is not compared with what they say afterwards', () => {
  const { store, said } = setUp('creating');
  store.updateNodes('t', [observed(0, replica(1)), observed(1, master())]);
  store.setTopologies([topology('replication', store.get('t')?.nodes ?? [])]);
  vi.advanceTimersByTime(1000);
  const answers = [observed(0, master()), observed(1, replica(0))];
  store.updateNodes(
    't',
    answers.map((n) => ({ ...n, pollResult: { ...n.pollResult, at: Date.now() } })) as typeof answers,
  );
  expect(said()).toEqual([]);
});

test('a container that takes the place of another is its node; one made from a copy of its image is not', () => {
  const { happen, said } = setUp();
  happen('die', { containerId: 'x', containerName: 'copy' });
  expect(said()).toEqual([]);
  happen('pause', { containerId: 'y' });
  expect(said()).toEqual(['n0 paused']);
});

test('after dispose, no listener is left and no event is recorded', () => {
  const { store, activityLogs, happen, listeners, said } = setUp();
  activityLogs.dispose();
  happen('pause');
  store.updateNodes('t', [observed(1, replica(0, 'down'))]);
  expect(listeners.size).toBe(0);
  expect(said()).toEqual([]);
});

test('a topology that is gone is forgotten a day after its last entry', () => {
  const { store, activityLogs, happen } = setUp();
  happen('pause');
  store.setTopologies([]);
  expect(activityLogs.topologyIds).toEqual(['t']);
  vi.setSystemTime(Date.now() + MAX_ACTIVITY_ENTRY_AGE_MS + 1);
  store.setTopologies([]);
  expect(activityLogs.topologyIds).toEqual([]);
});

test('a page gets the activity whole, then what changed, as the protocol has it', () => {
  const { store, activityLogs, happen } = setUp();
  const feed = new DashboardMessageFeed(() => ({}), { ...NO_RECORDS, activity: activityLogs });
  const next = () =>
    feed
      .nextMessages({
        topology: store.get('t'),
        areContainersListed: true,
        engineStatus: store.engineStatus,
        now: 1,
      })
      .map((m) => parseMessageToPage(JSON.parse(JSON.stringify(m))));
  happen('pause');
  const [hydration, ...rest] = next();
  expect(hydration?.kind === 'hydrate' && hydration.activity.map((e) => render(e.what))).toEqual([
    'n0 paused',
  ]);
  expect(rest).toEqual([]);
  expect(next()).toEqual([]);
  happen('unpause');
  const [change] = next();
  expect(change?.kind === 'activity' && change.changedEntries.map((e) => render(e.what))).toEqual([
    'n0 unpaused',
  ]);
});

test('malformed histories and activityLogs are refused', () => {
  const good = { kind: 'hydrate', snapshot: { nodes: [] }, translations: {}, history: {}, activity: [] };
  expect(parseMessageToPage(good)).toBeDefined();
  for (const bad of [
    { ...good, activity: [{}] },
    { ...good, activity: 'x' },
    { ...good, history: [] },
    { ...good, history: { n: 1 } },
    { kind: 'activity', changedEntries: [{}], removedIds: [] },
    { kind: 'activity', changedEntries: [], removedIds: [1] },
  ])
    expect(parseMessageToPage(bad), JSON.stringify(bad)).toBeUndefined();
});

function memento(stored: Record<string, unknown> = {}) {
  return {
    stored,
    keys: () => Object.keys(stored),
    get: (key: string) => stored[key],
    update: vi.fn(async (key: string, value: unknown) => {
      if (value === undefined) delete stored[key];
      else stored[key] = JSON.parse(JSON.stringify(value));
    }),
  };
}

test('storage: written once for many changes, restored when the topology is listed, also after a reload', async () => {
  const first = setUp('complete', 'discovered');
  const kept = memento();
  const storage = new ActivityStorage(kept as never, first.activityLogs, first.store, silentLog);
  first.happen('pause');
  first.happen('unpause');
  vi.advanceTimersByTime(900);
  expect(kept.update).not.toHaveBeenCalled();
  vi.advanceTimersByTime(200);
  expect(kept.update).toHaveBeenCalledOnce();
  first.happen('pause');
  await storage.flush();
  expect(kept.update).toHaveBeenCalledTimes(2);

  const second = setUp();
  new ActivityStorage(kept as never, second.activityLogs, second.store, silentLog);
  second.store.setTopologies(second.store.topologies);
  expect(second.said()).toEqual(['n0 paused', 'n0 unpaused', 'n0 paused']);
});

test('the report of a drill outlives a day and a reload, and a page is given it however much came after it', async () => {
  const first = setUp('complete', 'discovered');
  const kept = memento();
  const storage = new ActivityStorage(kept as never, first.activityLogs, first.store, silentLog);
  first.happen('pause');
  const drill = sentinelDrill;
  first.activityLogs.addEvent('t', { severity: 'warning', what: text('drilled'), nodes: [], drill });
  await storage.flush();
  vi.setSystemTime(Date.now() + 7 * MAX_ACTIVITY_ENTRY_AGE_MS);

  const { store, activityLogs } = setUp();
  new ActivityStorage(kept as never, activityLogs, store, silentLog);
  store.setTopologies(store.topologies);
  for (let i = 0; i < 300; i++)
    activityLogs.addEvent('t', { severity: 'info', what: text('number {0}', i), nodes: [] });
  const feed = new DashboardMessageFeed(() => ({}), { ...NO_RECORDS, activity: activityLogs });
  const [hydration] = feed
    .nextMessages({
      topology: store.get('t'),
      areContainersListed: true,
      engineStatus: store.engineStatus,
      now: 1,
    })
    .map((m) => parseMessageToPage(JSON.parse(JSON.stringify(m))));
  const entries = hydration?.kind === 'hydrate' ? hydration.activity : [];
  expect(entries).toHaveLength(201);
  expect(entries[0]?.drill).toEqual(JSON.parse(JSON.stringify(drill)));
});

test('storage: what is malformed is left out; topologies gone for a day are dropped, with a drill for a month', () => {
  const { activityLogs, store, said } = setUp();
  const entry = { id: 'a', at: Date.now(), kind: 'role', severity: 'info', what: text('old'), nodes: [] };
  const kept = memento({
    'timeline:t': [entry, { id: 'b' }, null],
    'timeline:recent': [entry],
    'timeline:gone': [{ ...entry, at: Date.now() - MAX_ACTIVITY_ENTRY_AGE_MS - 1 }],
    'timeline:on another engine': [
      { ...entry, at: Date.now() - 29 * MAX_ACTIVITY_ENTRY_AGE_MS, drill: sentinelDrill },
    ],
    'timeline:gone for long': [
      { ...entry, at: Date.now() - 31 * MAX_ACTIVITY_ENTRY_AGE_MS, drill: sentinelDrill },
    ],
    other: 'stays',
  });
  const log = { ...silentLog, warn: vi.fn() };
  new ActivityStorage(kept as never, activityLogs, store, log);
  store.setTopologies(store.topologies);
  expect(said()).toEqual(['old']);
  expect(log.warn).toHaveBeenCalledOnce();
  expect(Object.keys(kept.stored)).toEqual([
    'timeline:t',
    'timeline:recent',
    'timeline:on another engine',
    'other',
  ]);
});

test('requests in quick succession are debounced into one, and one that comes meanwhile is not lost', () => {
  const asked: number[] = [];
  const nudges = new TopologyQueryDebouncer(() => asked.push(Date.now() - 1_000_000_000));
  for (let i = 0; i < 5; i++) nudges.schedule('t', Date.now());
  vi.advanceTimersByTime(10);
  nudges.schedule('t', Date.now());
  nudges.schedule('t', Date.now());
  vi.advanceTimersByTime(1000);
  expect(asked).toEqual([0, 120]);
  nudges.schedule('t', Date.now());
  nudges.dispose();
  vi.advanceTimersByTime(1000);
  expect(asked.length).toBe(2);
});

test('a removed container is counted even if the list has lost it before its last event', () => {
  const { store, happen, said } = setUp('complete', 'discovered');
  const second = { containerId: 'c1', containerName: 'n1', node: 'n1' };
  for (const action of ['stop', 'destroy']) {
    happen(action);
    if (action === 'destroy') store.setTopologies([]);
    happen(action, second);
  }
  expect(said()).toEqual(['2 nodes stopped', '2 containers removed']);
});
