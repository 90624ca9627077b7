import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Forwarder } from '../../../../src/drills/forwarder/forwarder';
import { ConnectionTrafficRecorder } from '../../../../src/drills/programs/forwarded/connection-log';
import {
  endFaultForPrograms,
  evidenceFromForwardedTraffic,
} from '../../../../src/drills/programs/forwarded/forwarded-evidence';
import {
  BEFORE,
  connect,
  END,
  every,
  FAULT,
  judgeLog,
  newTrafficLog,
  resp,
  TAKEOVER,
  UNDONE,
} from './scenario';

/** A program whose master is frozen with this command on its connection. */
function frozen(line = 'INCR a') {
  const log = newTrafficLog();
  const old = connect(log, 'old');
  old.play(every(100, BEFORE, line));
  log.beginFault('old', FAULT, 'freeze');
  old.send(line, FAULT);
  log.changeMaster('new', TAKEOVER);
  return { log, old, fresh: connect(log, 'new') };
}

describe('a command that is left on the old master, while its work goes on elsewhere', () => {
  function thaw(afterwards: (all: ReturnType<typeof frozen>) => void) {
    const all = frozen();
    all.fresh.play(every(100, [TAKEOVER, UNDONE], 'INCR a'));
    // Its timeout may only be long.
    expect(evidenceFromForwardedTraffic(all.log, 'forwarder', UNDONE)).toMatchObject([
      { mayBeReconnecting: true },
    ]);
    endFaultForPrograms(all.log, UNDONE, true);
    all.old.answer(':1', UNDONE);
    afterwards(all);
    all.fresh.play(every(100, [UNDONE + 200, END], 'INCR a'));
    return judgeLog(all.log);
  }

  test('is no hang and no loss, but is mentioned', () => {
    const found = thaw(({ old }) => old.listener.onClientEnd(UNDONE + 10));
    expect(found).toMatchObject({ verdict: 'survived', silentMs: 5000, lostWrites: 0, abandonedWrites: 1 });
  });

  test('is both if a task goes on with that connection', () => {
    const found = thaw(({ old }) => old.play([{ at: UNDONE + 100, line: 'INCR a' }]));
    expect(found).toMatchObject({ hung: true, silentMs: 25_200, lostWrites: 1, possiblyLostWrites: 1 });
  });

  test('is a hang if its connection was opened for one request, which ends with the reply', () => {
    const { log, old, fresh } = frozen();
    old.listener.onClientEnd(TAKEOVER);
    const request = connect(log, 'old');
    request.send('INCR a', FAULT + 100);
    fresh.play(every(100, [TAKEOVER, UNDONE], 'INCR a'));
    endFaultForPrograms(log, UNDONE, true);
    request.answer(':1', UNDONE);
    request.listener.onClientEnd(UNDONE + 1);
    fresh.play(every(100, [UNDONE, END], 'INCR a'));
    expect(judgeLog(log)).toMatchObject({ verdict: 'failed', hung: true, possiblyLostWrites: 1 });
  });

  test('is a hang if the program keeps sending there', () => {
    const { log, old, fresh } = frozen();
    fresh.play(every(100, [TAKEOVER, UNDONE], 'INCR a'));
    old.send('INCR a', UNDONE - 100);
    endFaultForPrograms(log, UNDONE, true);
    expect(judgeLog(log, FAULT, UNDONE)).toMatchObject({ hung: true, behavior: { keepsSending: true } });
  });
});

test.each([
  ['INCR a', { work: 'INCR a', kind: 'command' }],
  ['BRPOP mail jobs 1.5', { work: 'BRPOP jobs', kind: 'blocking', blockMs: 1500 }],
  ['BLMOVE jobs active LEFT LEFT 2', { work: 'BLMOVE jobs', blockMs: 2000 }],
  ['BLMPOP 3 1 jobs LEFT', { work: 'BLMPOP jobs', blockMs: 3000 }],
  ['XREAD BLOCK 0 COUNT 5 STREAMS jobs $', { work: 'XREAD jobs', blockMs: 0 }],
])('%s is named as what waited, although other work goes on', (line, expected) => {
  const { log, fresh } = frozen(line);
  fresh.play(every(100, [TAKEOVER, UNDONE], 'SET heartbeat 1'));
  endFaultForPrograms(log, UNDONE, true);
  expect(judgeLog(log)).toMatchObject({ verdict: 'failed', waited: [{ ...expected, on: 'oldMaster' }] });
});

test('a search that a healthy node holds back is not blamed on the old master', () => {
  const log = newTrafficLog();
  const other = connect(log, 'other');
  other.play(every(100, BEFORE, 'FT.SEARCH books'));
  log.beginFault('old', FAULT, 'freeze');
  other.send('FT.SEARCH books', FAULT);
  log.changeMaster('new', TAKEOVER);
  endFaultForPrograms(log, UNDONE, true);
  other.answer(':1', UNDONE);
  other.play(every(100, [UNDONE, END], 'FT.SEARCH books'));
  expect(judgeLog(log)).toMatchObject({
    verdict: 'failed',
    waited: [{ work: 'FT.SEARCH books', on: 'healthyNode', node: 'other' }],
  });
});

test.each([
  ['WAIT 1 100', ':0', 0],
  ['WAIT 2 100', ':1', 0],
  ['WAIT 1 0', '-UNBLOCKED Demoted', 0],
  ['WAIT 1 0', undefined, 0],
  ['WAITAOF 1 1 100', '*2\r\n:1\r\n:0', 0],
  ['WAIT 1 100', ':1', 1],
  ['WAITAOF 1 0 100', '*2\r\n:1\r\n:0', 1],
])('a write to a replaced master is followed by %s, which gets %j: %i lost', (wait, reply, lostWrites) => {
  const { log, old, fresh } = frozen('GET a');
  old.answer(':1', TAKEOVER);
  old.play([{ at: TAKEOVER, line: 'SET b 1' }]);
  old.send(wait, TAKEOVER + 1);
  if (reply) old.answer(reply, TAKEOVER + 101);
  old.listener.onClientEnd(TAKEOVER + 200);
  fresh.play(every(100, [TAKEOVER + 300, END], 'GET a'));
  expect(judgeLog(log)).toMatchObject({ lostWrites, verdict: lostWrites ? 'failed' : 'survived' });
});

test('a WAIT that fails does not excuse writes from long before it', () => {
  const { log, old } = frozen('GET a');
  old.answer(':1', TAKEOVER);
  old.play([
    ...every(500, [TAKEOVER, TAKEOVER + 1001], 'SET b 1'),
    { at: TAKEOVER + 1001, line: 'WAIT 1 1', reply: ':0' },
  ]);
  expect(judgeLog(log)?.lostWrites).toBe(2);
});

test('a client that fills the socket buffers of a frozen master, closes and moves on has survived', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const log = newTrafficLog();
  const accepted: Socket[] = [];
  const server = createServer((socket) => {
    accepted.push(socket.on('data', () => socket.write('+OK\r\n')).on('error', () => socket.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const forwarder = new Forwarder({
    connect: async () => ({
      node: log.master,
      stream: createConnection((server.address() as AddressInfo).port, '127.0.0.1'),
    }),
    onConnection: (connection) => new ConnectionTrafficRecorder(log, connection),
    onError: (error) => expect.unreachable(String(error)),
  });
  onTestFinished(async () => {
    for (const socket of accepted) socket.destroy();
    server.close();
    await forwarder.close();
  });
  const port = await forwarder.listen('127.0.0.1', 0);
  const work = async (period: readonly [number, number]): Promise<Socket> => {
    const client = createConnection(port, '127.0.0.1');
    for (const { at, line } of every(250, period, 'SET a 1')) {
      vi.setSystemTime(at);
      client.write(resp(line));
      await once(client, 'data');
    }
    return client;
  };
  const first = await work(BEFORE);
  vi.setSystemTime(FAULT);
  log.beginFault('old', FAULT, 'freeze');
  accepted[0]?.pause();
  for (let i = 0; i < 300; i++) first.write(resp(`SET a ${'x'.repeat(100_000)}`));
  const [toOld] = log.connections;
  await expect.poll(() => toOld?.isReadingPaused).toBe(true);
  first.destroy();
  log.changeMaster('new', TAKEOVER);
  await work([TAKEOVER, UNDONE]);
  endFaultForPrograms(log, UNDONE, true);
  expect(toOld?.clientClosedAt, 'the forwarder has not seen the close').toBeUndefined();
  expect(judgeLog(log, FAULT, UNDONE)).toMatchObject({ verdict: 'survived', silentMs: 5000 });
});

test.each([
  ['every 5 s until it stalls', every(5000, BEFORE, 'CLUSTER NODES'), true],
  ['every 2 s', every(2000, [FAULT - 1000, UNDONE], 'CLUSTER SLOTS'), true],
  ['every 10 s', every(10_000, [0, UNDONE], 'CLUSTER SLOTS'), undefined],
  ['while the cluster is down', every(1000, [FAULT + 1000, TAKEOVER], 'CLUSTER SLOTS'), undefined],
])(
  'a client that asks for the slots %s counts as refreshing them only if it does so regularly and often',
  (_, questions, expected) => {
    const { log } = frozen();
    connect(log, 'other').play(questions);
    endFaultForPrograms(log, UNDONE, true);
    expect(judgeLog(log)?.behavior?.refreshesSlots).toBe(expected);
  },
);

test.each([
  [['news', 'expired'], 'survived', undefined],
  [['news'], 'unknown', [{ work: 'SUBSCRIBE expired', change: 'silent' }]],
])('a subscriber of two busy channels gets messages on %j again', (again, verdict, changedWork) => {
  const log = newTrafficLog();
  const listen = (period: readonly [number, number], busy: string[]) => {
    const client = connect(log, log.master);
    client.send('SUBSCRIBE news expired', period[0]);
    for (const count of [1, 2]) client.answer(`*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:${count}`, period[0]);
    for (const { at } of every(200, period, ''))
      for (const channel of busy) client.answer(String(resp(`message ${channel} 1`)).trimEnd(), at);
    return client;
  };
  const old = listen(BEFORE, ['news', 'expired']);
  log.beginFault('old', FAULT, 'kill');
  old.listener.onClientEnd(FAULT);
  log.changeMaster('new', TAKEOVER);
  listen([TAKEOVER, END], again);
  const found = judgeLog(log);
  expect([found?.verdict, found?.changedWork]).toEqual([verdict, changedWork]);
});

test('a program that is started again behind the same endpoint is learned anew', () => {
  const log = newTrafficLog();
  const run = (period: readonly [number, number]) => {
    const client = connect(log, 'old');
    client.play([...every(2000, period, 'RPUSH orders 1'), ...every(200, period, 'SET heartbeat 1')]);
    return client;
  };
  run([0, 5000]).listener.onClientEnd(5000);
  log.forgetEndedPrograms(6000);
  run(BEFORE);
  log.beginFault('old', FAULT, 'kill');
  log.changeMaster('new', TAKEOVER);
  connect(log, 'new').play(every(200, [TAKEOVER, END], 'SET heartbeat 1'));
  expect(judgeLog(log)).toMatchObject({ verdict: 'failed', missingWork: ['RPUSH orders'] });
});
