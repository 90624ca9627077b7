import { describe, expect, test } from 'vitest';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { isProgramClient, TOPOLOGY_LAB_CLIENT_NAME } from '../../../../src/core/model/parse/client-list';
import { render } from '../../../../src/core/model/text';
import { isProgramImpact } from '../../../../src/core/stored/program-reports';
import { adviceForPrograms } from '../../../../src/drills/programs/advice/program-advice';
import { programDisplayName, programImpactRow } from '../../../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';
import { client, impactsOf, observe, sent } from './looks';

describe('a program whose master is replaced', () => {
  test('was silent until the other node served it', () => {
    const log = observe({
      a: (ms) =>
        ms < 0 ? { clients: [client({ commandCount: sent(ms) })], sets: [sent(ms), 0] } : undefined,
      b: (ms) =>
        ms < 4000
          ? { clients: [] }
          : { clients: [client({ id: '2', commandCount: sent(ms, 4000) })], sets: [sent(ms, 4000), 0] },
    });
    const [api, ...more] = impactsOf(log);
    expect(more).toEqual([]);
    expect(api).toMatchObject({ outcome: 'back', node: 'b', silentMs: 4375, fromMs: -250 });
    expect(
      programImpactRow(api as ClientProgramImpact).map((cell) =>
        typeof cell === 'string' ? cell : render(cell),
      ),
    ).toEqual([
      'api',
      '1 · ioredis 6.0.0 · from 10.0.0.9',
      '10 per second',
      '4.4 s',
      '0',
      'back on b',
      '',
      '',
    ]);
    expect(render(summarizePrograms([api as ClientProgramImpact]))).toBe(
      'api came back after 4.4 s and lost no writes.',
    );
  });

  test.each([
    ['client|setname', 'api', 1],
    ['NULL', '', 0],
  ])('is one program, also if a look finds a new connection after %s', (command, name, commands) => {
    const introduction = { id: '2', library: '', command, name, ageSeconds: 0, commandCount: commands };
    const log = observe({
      a: (ms) => ({
        clients: [client({ commandCount: sent(ms) }), ...(ms === 1000 ? [client(introduction)] : [])],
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
        const commands = counts ? { commandCount: sent(Math.min(ms, 0)) } : { commandCount: undefined };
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
    const [advice] = adviceForPrograms([api as ClientProgramImpact], 'sentinel');
    expect(advice && render(advice.message)).toBe(
      'api: it uses the fixed address of the old master. Let it ask the sentinels for the master. Close the client with disconnect(): quit() leaves its connections to the sentinels open. This is for ioredis itself: a library that creates the client may ignore or reject it. If it takes a ready-made client, pass it your own.',
    );
    expect(advice?.snippets).toEqual([
      { library: 'ioredis', line: expect.stringContaining('new Redis({ sentinels,') },
    ]);
  });

  test('ends, or waits forever for a reply', () => {
    const log = observe({
      a: (ms) => ({
        clients: [
          ...(ms < 0 ? [client({ name: 'ended', commandCount: sent(ms) })] : []),
          client({
            id: '2',
            name: 'waits',
            commandCount: sent(Math.min(ms, 0)),
            idleSeconds: ms > 1000 ? 5 : 0,
          }),
        ],
        sets: [sent(Math.min(ms, 0)) * 2, 0],
      }),
    });
    const all = impactsOf(log);
    expect(all.map(({ name, outcome, ending }) => [name, outcome, ending]).sort()).toEqual([
      ['ended', 'gone', 'disconnected'],
      ['waits', 'gone', 'silent'],
    ]);
    expect(render(summarizePrograms(all))).toMatch(/^\w+ did not come back\. \w+ did not come back\.$/);
  });
});

test('commands that are sent just before a second ends are seen, although the server does not count them', () => {
  // One is sent every 2 s, at 0.9 s. Servers subtract whole seconds, so no look finds the connection idle for 0 s.
  const log = observe({
    a: (ms) => {
      const count = Math.floor((ms + 3100) / 2000);
      const idleSeconds = Math.floor(ms / 1000) - Math.floor((count * 2000 - 3100) / 1000);
      return { clients: [client({ commandCount: undefined, idleSeconds })], sets: [count, 0] };
    },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: expect.stringMatching(/unaffected|back/) }]);
});

test('a node that hangs for a while interrupts its programs, although it serves them afterwards', () => {
  const log = observe({
    a: (ms) =>
      ms >= 0 && ms < 4000
        ? undefined
        : { clients: [client({ commandCount: sent(ms) })], sets: [sent(ms), 0] },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'back', node: 'a', silentMs: 3950 }]);
});

test('what a node executed just before it froze is not taken for a sign of life afterwards', () => {
  // It answers again after 4 s, with ten more commands than when it was last looked at.
  const log = observe({
    a: (ms) => {
      if (ms >= 0 && ms < 4000) return undefined;
      const count = ms < 0 ? sent(ms) : 30;
      return { clients: [client({ commandCount: count, idleSeconds: ms < 0 ? 0 : 4 })], sets: [count, 0] };
    },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'gone', ending: 'silent', fromMs: -250 }]);
});

test('a program of a cluster that loses one shard for good is gone, although the others serve it', () => {
  const serving = (ms: number) => ({
    clients: [client({ commandCount: sent(ms) })],
    sets: [sent(ms), 0] as const,
  });
  const log = observe({ a: (ms) => (ms < 0 ? serving(ms) : undefined), b: serving });
  expect(impactsOf(log, { a: 0, b: 1 })).toMatchObject([{ outcome: 'gone', ending: 'disconnected' }]);
  // If slots move from one to the other, that is what should happen.
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('a program that seldom sends anything is not reported as interrupted', () => {
  // One command every 4 s, as for the last 100 s.
  const count = (ms: number) => 25 + Math.floor((ms + 2000) / 4000);
  const log = observe({
    a: (ms) => ({ clients: [client({ commandCount: count(ms) })], sets: [count(ms), 0] }),
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('waiting for a job or for messages is work, checking a connection is not', () => {
  const log = observe({
    a: (ms) => ({
      clients: [
        client({ id: '1', name: 'worker', command: 'bzpopmin', isBlocked: true }),
        client({ id: '2', name: 'listener', command: 'subscribe', kind: 'subscriber' }),
        client({ id: '3', name: 'pool', command: 'ping', commandCount: sent(ms) }),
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
    client({ name: TOPOLOGY_LAB_CLIENT_NAME }),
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
    const said = programDisplayName({ name, library: '', user: '', host: 'h' });
    return typeof said === 'string' ? said : render(said);
  };
  expect(words('bull:ZW1haWxz')).toBe('BullMQ queue emails');
  expect(words('bull:ZW1haWxzMg==:w:one')).toBe('BullMQ queue emails2');
  expect(words('{jobs}:ZW1haWxz')).toBe('BullMQ queue emails');
  expect(words('app:prod:e2J9:qe')).toBe('BullMQ queue {b}');
  for (const name of ['bull:fight', 'api:prod', 'shop:worker-1', 'shop:main']) expect(words(name)).toBe(name);
});

test('a stored impact is recognized, anything else is not', () => {
  const [api] = impactsOf(
    observe({ a: (ms) => ({ clients: [client({ commandCount: sent(ms) })], sets: [sent(ms), 0] }) }),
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
        : {
            clients: [client({ commandCount: sent(ms), idleSeconds: ms === 0 ? 1 : 0 })],
            sets: [sent(ms), 0],
          },
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'unaffected' }]);
});

test('a connection of ours that has only sent its first PING is not a program', () => {
  const greeting = client({ name: '', library: '', command: 'ping', ageSeconds: 1 });
  expect(isProgramClient(greeting)).toBe(false);
  expect(isProgramClient({ ...greeting, ageSeconds: 3 })).toBe(true);
});

test('a shard that a program used only at its start is not expected to be used again', () => {
  const log = observe({
    a: (ms) => ({ clients: [client({ commandCount: sent(ms) })], sets: [sent(ms), 0] }),
    b: (ms) => ({ clients: [client({ commandCount: 5, ageSeconds: 1, idleSeconds: sent(ms) / 10 })] }),
  });
  expect(impactsOf(log, { a: 0, b: 1 })).toMatchObject([{ outcome: 'unaffected' }]);
});

test('a program that has left before the event is not blamed', () => {
  const log = observe({
    a: (ms) => ({
      clients: ms < -1000 ? [client({ commandCount: sent(ms), ageSeconds: 1 })] : [],
      sets: [sent(ms), 0],
    }),
  });
  expect(impactsOf(log)).toMatchObject([{ outcome: 'idle' }]);
});
