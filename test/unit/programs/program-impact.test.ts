import { describe, expect, test } from 'vitest';
import { type ListedClient, OWN_CLIENT_NAME } from '../../../src/domain/parse/client-list';
import { programAdvice } from '../../../src/domain/programs/program-advice';
import {
  isProgramImpact,
  type ProgramImpact,
  programImpacts,
  programName,
  programRow,
  programsOutcome,
} from '../../../src/domain/programs/program-impact';
import { isProgram, ProgramLog } from '../../../src/domain/programs/program-log';
import { render } from '../../../src/domain/text';

const AT = 1_000_000;

const client = (changes: Partial<ListedClient>): ListedClient => ({
  id: '1 10.0.0.9:1',
  name: 'api',
  library: 'ioredis 6.0.0',
  user: 'default',
  host: '10.0.0.9',
  kind: 'normal',
  blocked: false,
  command: 'set',
  ageSeconds: 100,
  idleSeconds: 0,
  commands: 0,
  ...changes,
});

interface Moment {
  readonly clients: readonly ListedClient[];
  /** Executed and refused SETs of the node so far. */
  readonly sets?: readonly [done: number, refused: number];
}

/** What the nodes say four times a second, from 2 s before the event to 10 s after it; undefined: no reply. */
function observe(nodes: Readonly<Record<string, (ms: number) => Moment | undefined>>): ProgramLog {
  const log = new ProgramLog();
  for (let ms = -2000; ms <= 10_000; ms += 250) {
    for (const [node, at] of Object.entries(nodes)) {
      const moment = at(ms);
      if (!moment) {
        log.away(node);
        continue;
      }
      const [done = 0, refused = 0] = moment.sets ?? [];
      log.add({
        node,
        at: AT + ms,
        clients: moment.clients,
        commands: new Map([['set', { done, refused }]]),
        refusals: new Map([['READONLY', refused]]),
      });
    }
  }
  return log;
}

const impactsOf = (log: ProgramLog, shards: Readonly<Record<string, number>> = {}): ProgramImpact[] =>
  programImpacts(log.records, { at: AT, until: AT + 10_000, shardOf: (node) => shards[node] ?? 0 });

/** Ten commands a second since the beginning. */
const sent = (ms: number, from = -2000) => Math.max(0, Math.round((ms - from) / 100));

describe('a program whose master is replaced', () => {
  test('was silent until the other node served it', () => {
    const log = observe({
      a: (ms) => (ms < 0 ? { clients: [client({ commands: sent(ms) })], sets: [sent(ms), 0] } : undefined),
      b: (ms) =>
        ms < 4000
          ? { clients: [] }
          : { clients: [client({ id: '2', commands: sent(ms, 4000) })], sets: [sent(ms, 4000), 0] },
    });
    const [api, ...more] = impactsOf(log);
    expect(more).toEqual([]);
    expect(api).toMatchObject({ outcome: 'back', node: 'b', silentMs: 4375, fromMs: -250 });
    expect(
      programRow(api as ProgramImpact).map((cell) => (typeof cell === 'string' ? cell : render(cell))),
    ).toEqual(['api', '1 · ioredis 6.0.0 · from 10.0.0.9', '10 per second', '4.4 s', 'back on b', '']);
    expect(render(programsOutcome([api as ProgramImpact]))).toBe(
      'All your programs came back, the last one after 4.4 s.',
    );
  });

  test.each([
    ['client|setname', 'api', 1],
    ['NULL', '', 0],
  ])('is one program, also if a look finds a new connection after %s', (command, name, commands) => {
    const introduction = { id: '2', library: '', command, name, ageSeconds: 0, commands };
    const log = observe({
      a: (ms) => ({
        clients: [client({ commands: sent(ms) }), ...(ms === 1000 ? [client(introduction)] : [])],
        sets: [sent(ms), 0],
      }),
    });
    expect(log.records.map(({ program }) => program.library)).toEqual(['ioredis 6.0.0']);
  });

  test.each([
    ['counts the commands of each connection', true],
    ['does not', false],
  ])('goes on writing to the old one, which refuses that; the server %s', (_, counts) => {
    const log = observe({
      a: (ms) => {
        const commands = counts ? { commands: sent(Math.min(ms, 0)) } : { commands: undefined };
        const link = client({ id: '9', kind: 'master', name: '', command: 'set' });
        // A replica executes the writes of its master.
        return {
          clients: [client(commands), ...(ms > 0 ? [link] : [])],
          sets: [sent(ms), sent(ms, 0)],
        };
      },
      b: () => ({ clients: [] }),
    });
    const [api] = impactsOf(log);
    expect(api).toMatchObject({ outcome: 'gone', ending: 'refused', node: 'a' });
    expect(api?.refusals).toEqual([{ node: 'a', code: 'READONLY', times: 100 }]);
    expect(api?.perSecond).toEqual(counts ? expect.closeTo(10, 0) : undefined);
    const [advice = ''] = programAdvice([api as ProgramImpact], 'sentinel').map((one) => render(one));
    expect(advice).toBe(
      'api: it uses a fixed address. Let it ask the sentinels for the master. Options of ioredis 6.0.0: sentinels, name.',
    );
  });

  test('ends, or waits forever for a reply', () => {
    const log = observe({
      a: (ms) => ({
        clients: [
          ...(ms < 0 ? [client({ name: 'ended', commands: sent(ms) })] : []),
          client({ id: '2', name: 'waits', commands: sent(Math.min(ms, 0)), idleSeconds: ms > 1000 ? 5 : 0 }),
        ],
        sets: [sent(Math.min(ms, 0)) * 2, 0],
      }),
    });
    const all = impactsOf(log);
    expect(all.map(({ name, outcome, ending }) => [name, outcome, ending]).sort()).toEqual([
      ['ended', 'gone', 'disconnected'],
      ['waits', 'gone', 'silent'],
    ]);
    expect(render(programsOutcome(all))).toMatch(/^2 programs did not come back: /);
  });
});

test('a node that hangs for a while interrupts its programs, although it serves them afterwards', () => {
  const log = observe({
    a: (ms) =>
      ms >= 0 && ms < 4000 ? undefined : { clients: [client({ commands: sent(ms) })], sets: [sent(ms), 0] },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'back', node: 'a', silentMs: 3950 }]);
});

test('what a node executed just before it froze is not taken for a sign of life afterwards', () => {
  // It answers again after 4 s, with ten more commands than when it was last looked at.
  const log = observe({
    a: (ms) => {
      if (ms >= 0 && ms < 4000) return undefined;
      const count = ms < 0 ? sent(ms) : 30;
      return { clients: [client({ commands: count, idleSeconds: ms < 0 ? 0 : 4 })], sets: [count, 0] };
    },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'gone', ending: 'silent', fromMs: -250 }]);
});

test('a program of a cluster that loses one shard for good is gone, although the others serve it', () => {
  const serving = (ms: number) => ({
    clients: [client({ commands: sent(ms) })],
    sets: [sent(ms), 0] as const,
  });
  const log = observe({ a: (ms) => (ms < 0 ? serving(ms) : undefined), b: serving });
  expect(impactsOf(log, { a: 0, b: 1 })).toMatchObject([{ outcome: 'gone', ending: 'disconnected' }]);
  // If slots move from one to the other, that is what should happen.
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('whoever seldom sends anything is not reported as interrupted', () => {
  // One command every 4 s, as for the last 100 s.
  const count = (ms: number) => 25 + Math.floor((ms + 2000) / 4000);
  const log = observe({ a: (ms) => ({ clients: [client({ commands: count(ms) })], sets: [count(ms), 0] }) });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('waiting for a job or for messages is work, checking a connection is not', () => {
  const log = observe({
    a: (ms) => ({
      clients: [
        client({ id: '1', name: 'worker', command: 'bzpopmin', blocked: true }),
        client({ id: '2', name: 'listener', command: 'subscribe', kind: 'subscriber' }),
        client({ id: '3', name: 'pool', command: 'ping', commands: sent(ms) }),
      ],
    }),
  });
  const outcomes = impactsOf(log).map(({ name, outcome }) => [name, outcome]);
  expect(outcomes).toEqual([
    ['worker', 'unaffected'],
    ['listener', 'unaffected'],
    ['pool', 'idle'],
  ]);
});

test('connections of this extension and of other servers are no programs', () => {
  const others = [
    client({ name: OWN_CLIENT_NAME }),
    client({ kind: 'replica', command: 'replconf' }),
    client({ kind: 'master' }),
    client({ kind: 'monitor' }),
    client({ name: 'sentinel-6f2a11c0-cmd', command: 'ping' }),
    client({ command: 'restore-asking' }),
  ];
  expect(impactsOf(observe({ a: () => ({ clients: others }) }))).toEqual([]);
});

test('a worker of BullMQ is named after its queue', () => {
  const words = (name: string) => {
    const said = programName({ name, library: '', user: '', host: 'h' });
    return typeof said === 'string' ? said : render(said);
  };
  expect(words('bull:ZW1haWxz')).toBe('BullMQ queue emails');
  expect(words('bull:ZW1haWxzMg==:w:one')).toBe('BullMQ queue emails2');
  expect(words('bull:fight')).toBe('bull:fight');
});

test('a stored impact is recognized, anything else is not', () => {
  const [api] = impactsOf(
    observe({ a: (ms) => ({ clients: [client({ commands: sent(ms) })], sets: [sent(ms), 0] }) }),
  );
  expect(isProgramImpact(JSON.parse(JSON.stringify(api)))).toBe(true);
  for (const wrong of [
    undefined,
    {},
    { ...api, outcome: 'x' },
    { ...api, refusals: [{}] },
    { ...api, name: 1 },
  ])
    expect(isProgramImpact(wrong)).toBe(false);
});

test('a program is not idle just because a new second began before the first look', () => {
  const log = observe({
    a: (ms) =>
      ms < 0
        ? undefined
        : { clients: [client({ commands: sent(ms), idleSeconds: ms === 0 ? 1 : 0 })], sets: [sent(ms), 0] },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('a connection of ours that has only sent its first PING is not a program', () => {
  const greeting = client({ name: '', library: '', command: 'ping', ageSeconds: 1 });
  expect(isProgram(greeting)).toBe(false);
  expect(isProgram({ ...greeting, ageSeconds: 3 })).toBe(true);
});
