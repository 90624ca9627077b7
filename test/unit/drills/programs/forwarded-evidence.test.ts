import { describe, expect, test } from 'vitest';
import { toPublicProgramResults } from '../../../../src/cli/core/drill-json';
import { adviceForPrograms } from '../../../../src/drills/programs/advice/program-advice';
import { END, FAULT, programsBehind, scene, TAKEOVER } from './traffic-scene';

test('a program with a connection for each request survives, and waits from its first failed one', () => {
  const { log, connect, fail, takeOver, verdict } = scene();
  const request = (at: number): void => {
    const client = connect();
    client.call('incr visits', at);
    client.call('quit', at);
    client.onServerEnd(at);
    client.onClientEnd(at);
  };
  for (const at of [29_400, 29_650, 29_900]) request(at);
  fail();
  log.noteConnectFailure();
  takeOver();
  for (let at = 35_150; at < END; at += 250) request(at);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 5000 });
});

test('a quiet program is not blamed for the time in which it had nothing to send', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const client = connect();
  client.repeat('incr visits', 29_000, 6700);
  fail();
  client.onServerEnd(FAULT);
  takeOver();
  connect().goOn('incr visits', 35_700, 6700);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 0, pauseMs: 6700 });
});

test.each([
  [0, 'failed'],
  [1, 'failed'],
  [2, 'survived'],
])('with %i of 2 consumers back, a program whose producer works has %s', (back, expected) => {
  const { connect, fail, takeOver, verdict } = scene();
  const [producer, ...consumers] = [connect(), connect(), connect()];
  producer.repeat('rpush mail', FAULT);
  for (const consumer of consumers) consumer.send('blpop mail:1', 29_000);
  fail();
  takeOver();
  connect().goOn('rpush mail', 39_250);
  for (let i = 0; i < back; i++) connect().send('blpop mail:1', 36_000);
  for (const client of [producer, ...consumers]) client.onClientEnd(41_000);
  const impact = verdict();
  expect(impact?.missingConsumers).toBe(back === 1 ? 1 : undefined);
  expect([impact?.verdict, impact?.missingWork]).toEqual([expected, back < 2 ? ['BLPOP mail:*'] : undefined]);
});

test.each([
  ['take turns on a channel, as for a lock', true, 'survived'],
  ['stay subscribed', false, 'failed'],
])(
  'two clients that %s pass with one subscriber at a time after the fault only if they took turns',
  (_, takesTurns, expected) => {
    const { connect, fail, takeOver, verdict } = scene();
    const before = [connect(), connect()];
    for (const client of before) {
      if (takesTurns) {
        client.call('subscribe lock', 29_000, { isSubscribed: true });
        client.call('unsubscribe lock', 29_300);
      }
      client.call('subscribe lock', 29_900, { isSubscribed: true });
    }
    fail();
    for (const client of before) client.onClientEnd(FAULT);
    takeOver();
    const client = connect();
    for (let at = 36_000; at < END; at += 400) {
      client.call('unsubscribe lock', at);
      client.call('subscribe lock', at + 100, { isSubscribed: true });
    }
    expect(verdict()?.verdict).toBe(expected);
  },
);

test('replies on a connection that a program has left do not prolong its interruption', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const left = connect();
  left.repeat('incr visits', FAULT);
  fail();
  left.send('incr visits', 30_250);
  left.onClientEnd(32_250);
  takeOver();
  const client = connect();
  for (let at = 35_250; at < 50_000; at += 250) client.call('incr visits', at);
  left.answer(50_000);
  client.goOn('incr visits', 50_250);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 5000, lostWrites: 0 });
});

test.each(['stopped', 'silent'])('a consumer that was unblocked once is %s, not refused', (ending) => {
  const { connect, fail, takeOver, verdict } = scene();
  const client = connect();
  client.send('blpop jobs', 29_000);
  fail();
  client.answer(31_000, { errorCode: 'UNBLOCKED' });
  if (ending === 'silent') client.send('blpop jobs', 31_200);
  takeOver();
  expect(verdict()).toMatchObject({ verdict: 'failed', ending });
});

test('a subscriber that stays with the old master fails its program', () => {
  const { connect, fail, takeOver, verdict } = scene();
  connect().call('subscribe news', 1000, { isSubscribed: true });
  fail();
  takeOver();
  connect().repeat('incr visits', 40_000);
  expect(verdict()).toMatchObject({
    verdict: 'failed',
    ending: 'silent',
    node: 'old',
    silentMs: END - FAULT,
  });
});

test.each(['prices', 'other'])(
  'a subscriber that calls itself %s after subscribing still gets messages',
  (clientName) => {
    const { connect, fail, takeOver, verdict } = scene();
    const subscribe = (at: number) => {
      const client = connect(undefined, 'prices');
      client.call('subscribe news', at, { isSubscribed: true });
      return client;
    };
    const old = subscribe(1000);
    for (let at = 1250; at < FAULT; at += 250) old.onMessage?.('news', at);
    fail();
    old.onClientEnd(33_000);
    takeOver();
    const client = subscribe(36_000);
    client.onCommand({
      name: 'client',
      clientName,
      key: undefined,
      isBlocking: false,
      library: undefined,
      sentAt: 36_000,
    });
    for (let at = 36_250; at < END; at += 250) client.onMessage?.('news', at);
    expect(verdict()).toMatchObject({ name: 'prices', verdict: 'survived' });
  },
);

test('writes of a replaced master are lost by pattern, and only possibly if their reply came late', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const [client, leaver] = [connect(), connect()];
  client.repeat('incr visits', FAULT);
  fail();
  for (const one of [client, leaver]) one.send('rpush jobs:1', 31_000);
  leaver.onClientEnd(33_000);
  takeOver();
  for (const one of [client, leaver]) one.answer(50_000);
  for (const line of ['rpush jobs:2', 'get a', 'multi']) client.call(line, 50_001);
  client.call('incr a', 50_002, { kind: 'queued' });
  client.call('exec', 50_003);
  expect(verdict()).toMatchObject({
    lostWrites: 2,
    possiblyLostWrites: 1,
    lostCommands: [
      { command: 'RPUSH jobs:*', certain: 1, possible: 1 },
      { command: 'INCR a', certain: 1, possible: 0 },
    ],
  });
});

test.each([
  ['get a', 'failed'],
  ['eval', 'survived'],
])('after NOSCRIPT and then %s, a program has %s', (next, expected) => {
  const { connect, fail, takeOver, verdict } = scene();
  connect().repeat('evalsha', FAULT);
  fail();
  takeOver();
  const client = connect();
  client.call('evalsha', 36_000, { errorCode: 'NOSCRIPT' });
  client.goOn(next, 36_001);
  expect(verdict()).toMatchObject({
    verdict: expected,
    refusals: [{ node: 'new', code: 'NOSCRIPT', times: 1 }],
  });
});

test.each([
  ['writes stay away', 'failed'],
  ['a connection cannot be followed', 'unknown'],
])('if reads return and %s, the verdict is %s', (why, expected) => {
  const { connect, fail, takeOver, verdict } = scene();
  const before = connect();
  for (const line of ['get a', 'incr a']) before.repeat(line, FAULT);
  fail();
  takeOver();
  const after = connect();
  after.goOn('get a', 36_000);
  if (why !== 'writes stay away') {
    after.goOn('incr a', 36_000);
    after.onUnparsableStream();
  }
  expect(verdict()?.verdict).toBe(expected);
});

test('commands at the start of a program are no steady traffic', () => {
  const { log, connect } = scene();
  const client = connect();
  for (const line of ['get a', 'get b', 'get c']) client.call(line, 1000);
  expect(log.hasSteadyProgram(1000)).toBe(false);
  client.repeat('ping', 3000);
  expect(log.hasSteadyProgram(3000)).toBe(false);
  client.repeat('get a', 5000);
  expect(log.hasSteadyProgram(5000)).toBe(true);
});

test('a program without a client name is labeled by its command, and recognized by work that came back', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const client = connect();
  client.repeat('incr _kombu.binding', FAULT);
  fail();
  takeOver();
  client.call('incr _kombu.binding', 36_000);
  connect().goOn('incr _kombu.binding', 37_000);
  const impacts = [verdict() ?? []].flat().map((one) => ({ ...one, lostCommands: [] }));
  const [plain] = toPublicProgramResults(impacts, 'sentinel');
  expect(plain).toMatchObject({ name: '', label: 'shop' });
  expect(plain?.advice).toMatchObject([{ what: expect.stringMatching(/^shop: .*Celery/) }]);
  for (const field of ['work', 'command']) expect(plain).not.toHaveProperty(field);
  expect(adviceForPrograms(impacts, 'sentinel')).toHaveLength(1);
});

describe('after a planned failover, on the old master', () => {
  function handOver({ log, takeOver }: ReturnType<typeof scene>): void {
    log.beginFault('old', FAULT);
    takeOver();
    log.noteBecameReplica('old', TAKEOVER);
    log.endFault(TAKEOVER + 1000);
  }

  test('a program that reads and subscribes is not interrupted', () => {
    const all = scene();
    const reader = all.connect();
    reader.repeat('get a', FAULT, 3000);
    all.connect().call('subscribe news', 1000, { isSubscribed: true });
    handOver(all);
    reader.goOn('get a', TAKEOVER + 100, 3000);
    expect(all.verdict()).toMatchObject({ verdict: 'survived', silentMs: 0 });
  });

  test('a consumer is not back in the moment before its command is refused again', () => {
    const all = scene();
    const consumer = all.connect();
    consumer.send('blpop jobs', 29_000);
    handOver(all);
    consumer.answer(37_000, { errorCode: 'UNBLOCKED' });
    consumer.call('blpop jobs', 37_001, { errorCode: 'READONLY' });
    consumer.send('blpop jobs', 37_002);
    expect(programsBehind(all.log, 37_002)).toHaveLength(1);
    expect(all.verdict()).toMatchObject({ verdict: 'failed', ending: 'refused' });
  });
});

test.each([
  [1, 'failed'],
  [3, 'survived'],
])(
  'if the clients of 3 consumers resend their command, and %i go on, the program has %s',
  (alive, expected) => {
    const { connect, fail, takeOver, verdict } = scene();
    const old = [connect(), connect(), connect()];
    for (const consumer of old) consumer.send('blpop jobs', 29_000);
    fail();
    for (const consumer of old) consumer.onClientEnd(FAULT);
    takeOver();
    const pool = old.map(() => connect());
    for (const consumer of pool) consumer.send('blpop jobs', 36_000);
    for (const [i, consumer] of pool.entries()) {
      consumer.answer(37_000);
      if (i < alive) consumer.send('blpop jobs', 37_000);
    }
    expect(verdict()?.verdict).toBe(expected);
  },
);
