import { describe, expect, test } from 'vitest';
import type { ClientListEntry } from '../../../../src/core/model/parse/client-list';
import { parseWriteCommands } from '../../../../src/core/model/parse/command-flags';
import { withoutArguments } from '../../../../src/core/model/parse/monitor';
import { render } from '../../../../src/core/model/text';
import { isProgramImpact } from '../../../../src/core/stored/program-reports';
import { adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';
import { MonitorFeedParser } from '../../../../src/drills/programs/monitor-parser';
import { programIdentityOf } from '../../../../src/drills/programs/program-identity';
import { programImpactRow, programVerdict } from '../../../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';
import { isProgramServedSteadily } from '../../../../src/drills/programs/sampled/sampled-evidence';
import {
  DroppedWriteCounter,
  type DroppedWrites,
} from '../../../../src/drills/programs/workloads/dropped-writes';
import { AT, client, impactsOf, type Moment, observe, sent } from './looks';

const working = (ms: number, ...clients: Partial<ClientListEntry>[]): Moment => ({
  clients: clients.map((one) => client({ commandCount: sent(ms), ...one })),
  sets: [sent(ms), 0],
});

/** `a` is silent from 0 to 5 s, and `b` takes over at 2 s. */
const failover = (
  before: Partial<ClientListEntry>[],
  thawed: Partial<ClientListEntry>[],
  moved: (ms: number) => Partial<ClientListEntry>[],
) =>
  observe({
    a: (ms) => (ms < 0 ? working(ms, ...before) : ms < 5000 ? undefined : working(ms, ...thawed)),
    b: (ms) => ({ ...working(ms, ...(ms < 2000 ? [] : moved(ms))), isMaster: ms >= 2000 }),
  });

const held = [{ node: 'a', until: AT + 5000 }];

describe('a master that continues after it was replaced', () => {
  test('serves nobody', () => {
    const [api] = impactsOf(
      failover([{}], [{}], () => []),
      {},
      { absentMasters: held },
    );
    expect(api).toMatchObject({ outcome: 'gone', hung: true, fromMs: -250 });
  });

  test('a program that only moves afterwards has hung', () => {
    const all = impactsOf(
      failover([{}], [], (ms) => (ms < 7000 ? [] : [{ id: '2' }])),
      {},
      { absentMasters: held },
    );
    expect(all.map((one) => [one.outcome, programVerdict(one)])).toEqual([['back', 'failed']]);
    expect(render(summarizePrograms(all))).toMatch(/^api hung for 7\.\d s\.$/);
  });

  test('a program that moves right afterwards has hung too', () => {
    const log = failover([{}], [], (ms) => (ms < 5000 ? [] : [{ id: '2' }]));
    expect(impactsOf(log, {}, { absentMasters: [{ node: 'a', until: AT + 4950 }] })).toMatchObject([
      { hung: true },
    ]);
  });

  test('a subscription that stays behind is not hidden by commands that work', () => {
    const listener = { id: '7', kind: 'subscriber' } as const;
    const all = impactsOf(
      failover([{}, listener], [listener], () => [{ id: '2' }]),
      {},
      { absentMasters: held },
    );
    expect(all).toMatchObject([{ outcome: 'gone', hung: true }]);
  });

  const library = 'redis-py 7.4.0';
  // The loop's new connections need the timeout too, and samples do not show whether the client has one.
  const LOOP = expect.stringContaining('pubsub.ping()');
  const [writer, subscriber] = [{ library }, { library, id: '7', kind: 'subscriber' } as const];

  test.each([
    ['a subscriber', [subscriber], [], ['socket_timeout=2', LOOP]],
    ['a subscriber whose commands have moved', [writer, subscriber], [writer], ['socket_timeout=2', LOOP]],
    ['a subscriber whose commands hang too', [writer, subscriber], [], ['socket_timeout=2', LOOP]],
    ['a writer whose subscription has moved', [writer, subscriber], [subscriber], ['socket_timeout=2']],
  ])('%s gets advice for what hangs', (_, before, moved, expected) => {
    const log = failover(before, [], (ms) => (ms < 7000 ? moved : before));
    const advice = impactsOf(log, {}, { absentMasters: held }).flatMap((one) =>
      adviceForProgram(one, 'sentinel'),
    );
    expect(advice.map(({ snippets: code }) => code[0]?.line)).toEqual(expected);
  });

  test.each([
    ['comes back', 2000, 'survived'],
    ['ends', Infinity, 'unknown'],
    ['hangs until the old master continues', 6000, 'unknown'],
  ])('a named program whose producer works and whose consumer %s', (_, backAt, verdict) => {
    const consumer = { id: '7', command: 'blpop', isBlocked: true };
    const log = failover([{}, consumer], [], (ms) => (ms < backAt ? [{}] : [{}, consumer]));
    expect(impactsOf(log, {}, { absentMasters: held }).map(programVerdict)).toEqual([verdict]);
  });

  test('a named program whose pool has shrunk survives', () => {
    const log = failover([{}, { id: '2' }], [], () => [{}]);
    expect(impactsOf(log, {}, { absentMasters: held }).map(programVerdict)).toEqual(['survived']);
  });

  test('a worker that has too many jobs to wait for any has not hung', () => {
    const worker = { name: 'bull:e2J9', command: 'bzpopmin', commandCount: 5 };
    const busy = { ...worker, id: '2', idleSeconds: 5 };
    const all = impactsOf(
      failover([{ ...worker, isBlocked: true }], [], () => [busy]),
      {},
      { absentMasters: held },
    );
    expect(all.map(programVerdict)).toEqual(['survived']);
  });

  test('one worker of a queue that stays behind is not hidden by the others', () => {
    const waits = { command: 'bzpopmin', isBlocked: true };
    const [one, two] = [
      { ...waits, name: 'jobs:e2J9:w:one' },
      { ...waits, id: '2', name: 'jobs:e2J9:w:two' },
    ];
    const all = impactsOf(
      failover([one, two], [two], () => [one]),
      {},
      { absentMasters: held },
    );
    expect(all).toMatchObject([{ name: 'jobs:e2J9', outcome: 'gone' }]);
  });

  test.each<[DroppedWrites['acknowledgment'], boolean, number, number | undefined]>([
    ['received', true, 9, undefined],
    ['likely', false, 9, undefined],
    ['likely', true, 0, undefined],
    ['unlikely', false, 0, 9],
    ['unlikely', true, 0, undefined],
    ['unknown', true, 0, 9],
  ])(
    'dropped writes count as lost, possibly lost or neither by their acknowledgment (%s; moved before: %s)',
    (acknowledgment, hadMoved, lost, possibly) => {
      const log = failover([{}], [], (ms) => (hadMoved || ms > 7000 ? [{ id: '2' }] : []));
      const dropped = [
        {
          program: programIdentityOf(client({})),
          node: 'a',
          firstWriteAt: AT + 5000,
          writeCount: 9,
          acknowledgment,
        },
      ];
      const [api] = impactsOf(log, {}, { dropped });
      expect([api?.lostWrites, api?.possiblyLostWrites]).toEqual([lost, possibly]);
    },
  );

  test.each(['likely', 'unlikely'] as const)(
    'acknowledgment %s: a program that moved two seconds before may have read the replies',
    (acknowledgment) => {
      const log = failover([{}], [], (ms) => (ms >= 3000 ? [{ id: '2' }] : []));
      const dropped = [
        {
          program: programIdentityOf(client({})),
          node: 'a',
          firstWriteAt: AT + 5000,
          writeCount: 9,
          acknowledgment,
        },
      ];
      const all = impactsOf(log, {}, { dropped });
      expect(all.map((one) => [programVerdict(one), one.possiblyLostWrites])).toEqual([['unknown', 9]]);
    },
  );

  test('makes the verdict on its programs unknown if it lost writes that nobody saw', () => {
    const all = impactsOf(
      failover([{}], [], () => [{ id: '2' }]),
      {},
      { mastersWithPossibleLoss: ['a'] },
    );
    expect(all.map(programVerdict)).toEqual(['unknown']);
  });
});

test('a replica that is split off from a master that keeps answering replaces nothing', () => {
  const log = observe({ a: (ms) => working(ms, {}), b: (ms) => ({ clients: [], isMaster: ms > 0 }) });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('connections without a name never give "all came back"', () => {
  const two = [{ name: '' }, { id: '2', name: '' }];
  const both = impactsOf(failover(two, [], () => two));
  expect(render(summarizePrograms(both))).toMatch(/^No failure was seen on the 2 connections from \S+\.$/);
  const one = impactsOf(failover(two, [], () => two.slice(1)));
  expect(one.map((program) => [program.missingConnections, programVerdict(program)])).toEqual([
    [1, 'unknown'],
  ]);
});

test('a program that has only read its settings does not work steadily yet', () => {
  const isSteady = (until: number): boolean =>
    observe({ a: (ms) => working(Math.min(ms, until), { idleSeconds: ms > until ? 2 : 0 }) }).records.some(
      isProgramServedSteadily,
    );
  expect([isSteady(-1500), isSteady(1000)]).toEqual([false, true]);
});

describe('errors while other commands work', () => {
  const reader = { command: 'get' };
  const refusing = (ms: number, ...clients: Partial<ClientListEntry>[]): Moment => ({
    ...working(ms, ...clients),
    sets: [sent(Math.min(ms, 0)), sent(ms, 0)],
    code: 'OOM',
    others: { get: { executed: sent(ms), refusedOrFailed: 0 } },
  });
  const verdicts = (at: (ms: number) => Moment) =>
    impactsOf(observe({ a: at })).map((one) => `${one.name} ${programVerdict(one)}`);

  test('are those of whoever was seen to send the command', () => {
    const writer = (ms: number) => ({ id: '2', name: 'writer', command: ms % 1000 === 250 ? 'set' : 'get' });
    expect(verdicts((ms) => refusing(ms, reader, writer(ms)))).toEqual(['writer failed', 'api survived']);
  });

  test('are those of the only program, whatever it sends last', () => {
    expect(verdicts((ms) => refusing(ms, reader))).toEqual(['api failed']);
  });

  test('may be those of any program otherwise', () => {
    expect(verdicts((ms) => refusing(ms, reader, { ...reader, id: '2', name: 'other' }))).toEqual([
      'api unknown',
      'other unknown',
    ]);
  });

  test('NOSCRIPT is not blamed on others that call scripts', () => {
    const all = impactsOf(
      observe({
        a: (ms) => ({
          ...working(ms, { command: 'evalsha' }, { id: '2 h:2', name: 'limiter', command: 'evalsha' }),
          others: { evalsha: { executed: sent(ms), refusedOrFailed: sent(ms, 0) } },
          noScript: { times: sent(ms, 0), callers: ms > 1000 ? ['h:2'] : [] },
        }),
      }),
    );
    expect(all).toMatchObject([
      { name: 'limiter', outcome: 'gone', silentMs: 10_000, refusals: [{ code: 'NOSCRIPT' }] },
      { name: 'api', outcome: 'unaffected', refusals: [] },
    ]);
  });
});

test('writes are counted by connection, a script once, and no value is kept', () => {
  const tally = new DroppedWriteCounter('a', (name) => ['set', 'incr'].includes(name));
  const names = ['stays', 'closed', 'reader'].map((name, i) => client({ id: `${i} h:${i}`, name }));
  tally.addClientList(names, 0);
  const commands = [
    '+1.000001 [0 h:0] "SET" "key" "secret"',
    '+1.000002 [0 h:0] "eval" "secret" "0"',
    '+1.000003 [0 lua] "incr" "secret"',
    '+1.000004 [0 lua] "incr" "secret"',
    '+1.000005 [0 h:1] "incr" "secret"',
    '+1.000006 [0 h:2] "get" "secret"',
    '+5.000000 [0 [::1]:9] "set" "secret" "secret"',
  ]
    .flatMap((line) => new MonitorFeedParser().push(Buffer.from(`${line}\r\n`)))
    .flatMap((event) => (event.kind === 'command' ? withoutArguments(event.command) : []));
  expect(JSON.stringify(commands)).not.toContain('secret');
  for (const command of commands) tally.add(command);
  tally.addClientList(
    names.map((one) => ({ ...one, isClosing: one.name === 'closed' })),
    2000,
  );
  expect(
    tally.droppedWrites.map(({ program, writeCount: writes, acknowledgment }) => [
      program.name || program.host,
      writes,
      acknowledgment,
    ]),
  ).toEqual([
    ['stays', 2, 'received'],
    ['closed', 1, 'unlikely'],
    ['[::1]', 1, 'received'],
  ]);
});

test('commands that write include subcommands and those of modules, but not those that wait', () => {
  const entry = (name: string, flags: string[], ...subcommands: unknown[]) => [
    name,
    0,
    flags,
    0,
    0,
    0,
    [],
    [],
    [],
    subcommands,
  ];
  const reply = [
    entry('get', ['readonly']),
    entry('JSON.SET', ['write']),
    entry('blpop', ['write']),
    entry('xgroup', [], entry('xgroup|create', ['write'])),
  ];
  expect([...parseWriteCommands(reply)]).toEqual(['json.set', 'xgroup|create']);
});

test('a program in a report of 1.2.0 opens, and its losses are unknown', () => {
  const stored: unknown = JSON.parse(
    '{"name":"api","library":"","user":"default","host":"h","connections":1,"outcome":"back","silentMs":900,"fromMs":0,"node":"b","refusals":[]}',
  );
  if (!isProgramImpact(stored)) throw new Error('not recognized');
  expect(
    programImpactRow(stored)
      .map((cell) => (typeof cell === 'string' ? cell : render(cell)))
      .slice(3, 6),
  ).toEqual(['900 ms', 'unknown', 'back on b']);
});

test('a program that sends seldom is not said to have been served without a break', () => {
  const sentAt = [-2000, 1000, 7000, 10_000];
  const log = observe({
    a: (ms) => {
      const times = sentAt.filter((at) => at <= ms);
      const idleSeconds = Math.floor((ms - (times.at(-1) ?? 0)) / 1000);
      return { clients: [client({ commandCount: 32 + times.length, idleSeconds })], sets: [times.length, 0] };
    },
  });
  const all = impactsOf(log);
  expect(all).toMatchObject([{ silentMs: 0, pauseMs: expect.closeTo(6000, -3) }]);
  const [, , , interrupted] = all.flatMap((one) => programImpactRow(one));
  expect(typeof interrupted === 'object' && render(interrupted)).toMatch(/^less than [56]\.\d s$/);
  expect(render(summarizePrograms(all))).toContain('too seldom');
});
