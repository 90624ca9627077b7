import { describe, expect, test } from 'vitest';
import { END, FAULT, programsBehind, scene, TAKEOVER } from './traffic-scene';

describe('in a cluster', () => {
  /** The key `b` is on the master that fails, and `a` on `other`. */
  function cluster() {
    const all = scene();
    all.log.commandClassifier.registerShardSlots([[0, 8191]]);
    all.log.commandClassifier.registerShardSlots([[8192, 16_383]]);
    return all;
  }

  test('a program that loses one shard fails, although another serves it', () => {
    const { connect, fail, takeOver, verdict } = cluster();
    const [old, other] = [connect(), connect('other')];
    old.repeat('incr b', FAULT);
    other.repeat('incr a', FAULT);
    fail();
    old.onServerEnd(FAULT);
    takeOver();
    other.repeat('incr a', END);
    expect(verdict()).toMatchObject({ verdict: 'failed', missingWork: ['INCR b'] });
  });

  test('commands and transactions that were redirected count for the shard of their key', () => {
    const { connect, fail, takeOver, verdict } = cluster();
    const transact = (client: ReturnType<typeof connect>, at: number, code?: string): void => {
      client.call('multi', at);
      client.call('incr b', at, code ? { errorCode: code } : { kind: 'queued' });
      client.call('exec', at, code ? { errorCode: 'EXECABORT' } : {});
    };
    const old = connect();
    for (const at of [29_500, 29_750, FAULT]) transact(old, at);
    fail();
    transact(connect('other'), 31_000, 'MOVED');
    takeOver();
    const heir = connect();
    for (let at = 36_000; at < END; at += 250) transact(heir, at);
    expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 5750, node: 'new' });
  });

  test('a consumer that is refused again and again waits all that time', () => {
    const { connect, fail, takeOver, verdict } = cluster();
    const consumer = connect('other');
    consumer.send('blpop a', 29_000);
    fail();
    consumer.answer(31_000, { errorCode: 'CLUSTERDOWN' });
    for (const at of [32_000, 33_000, 34_000]) consumer.call('blpop a', at, { errorCode: 'CLUSTERDOWN' });
    takeOver();
    consumer.send('blpop a', TAKEOVER);
    expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 4000 });
  });
});

test('a consumer that reaches the new master before we know of it is not waited for', () => {
  const { log, connect, fail, takeOver } = scene();
  const old = connect();
  old.send('blpop jobs', 29_000);
  fail();
  old.onClientEnd(31_000);
  connect('new').send('blpop jobs', TAKEOVER - 500);
  takeOver();
  expect(programsBehind(log, TAKEOVER)).toEqual([]);
});

test('a consumer that ends after it has reached the new master fails its program', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const consumer = connect('new');
  consumer.call('subscribe news', 1000, { isSubscribed: true });
  fail();
  takeOver();
  consumer.onClientEnd(40_000);
  expect(verdict()).toMatchObject({ verdict: 'failed', ending: 'stopped' });
});

test('a replaced master serves reads again once it is a replica', () => {
  const { log, connect, fail, takeOver, verdict } = scene();
  const reader = connect();
  reader.repeat('get a', FAULT);
  fail();
  takeOver();
  reader.call('get a', 36_000);
  expect(programsBehind(log, 37_000)).toHaveLength(1);
  log.noteBecameReplica('old', 38_000);
  reader.goOn('get a', 38_000);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 7750, node: 'old' });
});

test('a handshake that hangs counts as waiting, but only until the program works elsewhere', () => {
  const { log, connect, fail, takeOver, verdict } = scene();
  connect().repeat('incr visits', FAULT);
  fail();
  const [abandoned, hanging] = [connect(), connect()];
  for (const client of [abandoned, hanging]) client.send('hello', 30_250);
  abandoned.onClientEnd(31_250);
  takeOver();
  const stuck = (): number =>
    programsBehind(log, 36_000).flatMap(({ waitingCommands: waits }) => waits).length;
  expect(stuck()).toBe(1);
  connect().goOn('incr visits', 35_250);
  expect(stuck()).toBe(0);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 5000 });
});

test('a program that does not dial a master that is down waits from when its work was usually due', () => {
  const { connect, fail, takeOver, verdict } = scene();
  const before = connect();
  before.call('incr visits', 25_000);
  before.repeat('incr visits', FAULT);
  before.onClientEnd(FAULT);
  fail();
  takeOver();
  connect().goOn('incr visits', 35_250);
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: 5000 });
});

test('a subscriber waits while its master is frozen, also if none takes over', () => {
  const { log, connect, verdict } = scene();
  connect().call('subscribe news', 1000, { isSubscribed: true });
  log.beginFault('old', FAULT, 'freeze');
  expect(verdict()).toMatchObject({ verdict: 'survived', silentMs: END - FAULT });
});

test.each([
  ['the same work', 'incr visits', 'survived'],
  ['work on other keys', 'incr sales', 'failed'],
  ['other work', 'rpush visits', 'failed'],
])(
  'a named program that reconnects without a name and does %s survives only if the work is the same',
  (_, next, expected) => {
    const { connect, fail, takeOver, verdict } = scene();
    const first = connect('old', 'worker');
    first.repeat('incr visits', FAULT);
    fail();
    first.onServerEnd(FAULT);
    takeOver();
    connect().goOn(next, 39_250);
    expect(verdict()).toMatchObject({ name: 'worker', verdict: expected });
  },
);
