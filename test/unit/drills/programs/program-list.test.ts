import { setImmediate as answered } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { silentLog } from '../../../../src/core/model/log';
import type { PollResult } from '../../../../src/core/model/snapshot';
import { ConnectedProgramList } from '../../../../src/drills/programs/connected-programs';
import { master, observed, topology } from '../../../fixtures/offline/observed';

const DOWN: PollResult = { kind: 'unreachable', since: 0, reason: 'refused', cause: 'ECONNREFUSED' };

/** One node, polled once a second, with a connection for each name. */
function setUp(activity: readonly ActivityEntry[] = []) {
  let now = 0;
  let names: readonly string[] = [];
  const run = vi.fn(async () =>
    names.map((name, i) => `id=${i} addr=10.0.0.9:${i} name=${name} age=5 flags=N cmd=get`).join('\n'),
  );
  const list = new ConnectedProgramList(
    { connectionTo: async () => ({ run }) as never, log: silentLog, now: () => now },
    () => {},
    () => activity,
  );
  const answerOf = (runId: string): PollResult => {
    const usual = master() as Extract<PollResult, { kind: 'data' }>;
    return { ...usual, server: { ...usual.server, runId, connectedClients: names.length } };
  };
  async function after(seconds: number, connected: readonly string[] | 'down', runId = 'first') {
    names = connected === 'down' ? [] : connected;
    const snapshot = topology('replication', [observed(0, connected === 'down' ? DOWN : answerOf(runId))]);
    for (let i = 0; i < seconds; i++) {
      now += 1000;
      list.update(snapshot);
      await answered();
    }
    list.update(snapshot);
    return list.current.map(({ name, connectionCountByNode: connections, goneAt, hasQuit }) => [
      name,
      hasQuit ? 'quit' : (goneAt ?? connections),
    ]);
  }
  return { after, run };
}

test('clients are listed when their number changes, and otherwise twice a minute', async () => {
  const { after, run } = setUp();
  expect(await after(5, ['shop', 'shop', 'redis-topology-lab'])).toEqual([['shop', { n0: 2 }]]);
  run.mockClear();
  await after(60, ['shop', 'shop', 'redis-topology-lab']);
  expect(run).toHaveBeenCalledTimes(2);
  expect(await after(2, ['jobs'])).toEqual([['jobs', { n0: 1 }]]);
});

test('a program that ends while all is well leaves the list', async () => {
  const { after } = setUp();
  await after(3, ['shop']);
  expect(await after(3, [])).toEqual([]);
});

test('a program that is missing after a failure stays until it is back, or for five minutes', async () => {
  const { after } = setUp();
  await after(3, ['jobs', 'shop']);
  expect(await after(1, 'down')).toEqual([
    ['jobs', 4000],
    ['shop', 4000],
  ]);
  expect(await after(295, ['shop'], 'second')).toEqual([
    ['jobs', 4000],
    ['shop', { n0: 1 }],
  ]);
  expect(await after(10, [], 'second')).toEqual([]);
});

test('a program that has come back and is then ended is not missing, and soon leaves the list', async () => {
  const { after } = setUp();
  await after(3, ['shop']);
  await after(1, 'down');
  await after(3, ['shop'], 'second');
  expect(await after(3, [], 'second')).toEqual([['shop', 'quit']]);
  expect(await after(11, [], 'second')).toEqual([]);
});

test('a program that a drill has stopped is not missing, unless it fails again later', async () => {
  const activity: ActivityEntry[] = [];
  const { after } = setUp(activity);
  await after(3, ['crashed', 'other', 'shop']);
  await after(1, 'down');
  const programs = [
    { name: 'shop', library: '', user: '', host: '127.0.0.1', stillRunning: 'node shop.js' },
    { name: 'crashed', library: '', user: '', host: '127.0.0.1', hasExited: true },
  ];
  activity.push({ at: 3000, resultAt: 6000, effectAt: 3499, drill: { at: 3500, programs } } as never);
  expect(await after(3, [], 'second')).toEqual([
    ['crashed', 4000],
    ['other', 4000],
  ]);
  await after(30, ['crashed', 'other', 'shop'], 'second');
  expect(await after(1, 'down')).toContainEqual(['shop', 38_000]);
});

test('a restart between two polls counts as a failure', async () => {
  const { after } = setUp();
  await after(3, ['shop']);
  expect(await after(1, [], 'second')).toEqual([['shop', 4000]]);
});

test('nobody is reported missing because a node refuses to list its clients', async () => {
  const { after, run } = setUp();
  await after(3, ['shop']);
  run.mockRejectedValue(new Error('NOPERM'));
  expect(await after(3, ['shop', 'shop'])).toEqual([['shop', { n0: 1 }]]);
});

test('a node with thousands of clients is not asked for their list', async () => {
  const { after, run } = setUp();
  expect(await after(3, Array(1001).fill('shop'))).toEqual([]);
  expect(run).not.toHaveBeenCalled();
});

test.each([
  ['shop', 'shop lib-name=ioredis', 1],
  ['shop lib-name=ioredis', 'shop', 1],
  ['shop lib-name=', 'shop lib-name=ioredis', 2],
])('“%s”, which is “%s” after a change of version, is listed %i times', async (before, afterwards, times) => {
  const { after } = setUp();
  await after(3, [before]);
  await after(1, 'down');
  expect(await after(3, [afterwards], 'second')).toHaveLength(times);
});

test('a sentinel whose login is rejected is no program, unlike a redis-cli in its container', async () => {
  const clients = ['10.0.0.3:1 name= cmd=auth', '10.0.0.3:2 name= cmd=get', '10.0.0.9:3 name= cmd=ping'];
  const run = async () => clients.map((rest, i) => `id=${i} age=5 flags=N addr=${rest}`).join('\n');
  const list = new ConnectedProgramList(
    { connectionTo: async () => ({ run }) as never, log: silentLog, now: () => 0 },
    () => {},
  );
  const snapshot = topology('sentinel', [observed(0, master()), observed(1, DOWN)]);
  list.update(snapshot);
  await answered();
  list.update(snapshot);
  expect(list.current.map(({ host, connectionCountByNode: connections }) => [host, connections.n0])).toEqual([
    ['10.0.0.3', 1],
    ['10.0.0.9', 1],
  ]);
});
