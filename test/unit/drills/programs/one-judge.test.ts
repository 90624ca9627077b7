import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';
import {
  AFTER,
  BEFORE,
  counted,
  END,
  type Exchange,
  every,
  FAULT,
  forwarded,
  START,
  sampled,
  TAKEOVER,
} from './scenario';

const always = (
  ...[gap, work, more]: [Parameters<typeof every>[0], Parameters<typeof every>[2], Partial<Exchange>?]
) => [BEFORE, AFTER].flatMap((period) => every(gap, period, work, more));

/** A linear congruential generator, so that each seed repeats. */
function randomFrom(seed: number): () => number {
  let state = Math.imul(seed, 2_654_435_761);
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state + 0.5) / 2 ** 32;
  };
}

const wordFrom = (random: () => number): string =>
  Array.from({ length: 8 }, () => String.fromCharCode(97 + Math.floor(random() * 26))).join('');

const letters = randomFrom(1);
const SECOND = { connection: 'second' };
const HEARTBEAT = always(200, 'SET heartbeat 1');
const ORDERS = every(100, BEFORE, 'RPUSH orders 1', SECOND);
const READ = 'XREADGROUP GROUP g c STREAMS jobs >';
const failing = (line: string, reply: string) => [
  ...every(100, BEFORE, line),
  ...every(100, AFTER, line, { reply }),
];
const sessions = Array.from({ length: 30 }, () => wordFrom(letters));

/** Each with its verdict, and those that differ without keys and replies, and without replies alone. */
const SCENARIOS: Record<string, [Exchange[], forwarded: string, counted?: string, sampled?: string]> = {
  'all work returns': [[...HEARTBEAT, ...always(100, 'RPUSH orders 1', SECOND)], 'survived'],
  'nothing returns': [ORDERS, 'failed'],
  'a writer dies beside a heartbeat': [[...HEARTBEAT, ...ORDERS], 'failed'],
  'a task dies on a shared connection': [[...every(200, BEFORE, 'XADD log * a 1'), ...HEARTBEAT], 'failed'],
  'a consumer dies beside a heartbeat': [
    [...HEARTBEAT, ...every(200, BEFORE, 'BLPOP jobs 1', SECOND)],
    'failed',
  ],
  'a task of every two seconds dies': [[...HEARTBEAT, ...every(2000, BEFORE, 'XADD log * a 1')], 'failed'],
  'the client resends the last command of a dead task': [
    [...HEARTBEAT, ...ORDERS, { at: TAKEOVER + 400, line: 'RPUSH orders 1', ...SECOND }],
    'failed',
  ],
  'a writer dies beside the same command on another key': [
    [...HEARTBEAT, ...every(100, BEFORE, (i) => `SET order:${i} 1`, SECOND)],
    'failed',
    'unknown',
  ],
  'a writer of keys without a pattern dies': [
    [...HEARTBEAT, ...every(50, BEFORE, () => `HSET ${wordFrom(letters)} a 1`)],
    'failed',
  ],
  'one of two like writers dies': [[...ORDERS, ...always(100, 'RPUSH orders 1')], 'unknown'],
  'work returns at a tenth of its rate': [[...ORDERS, ...every(1000, AFTER, 'RPUSH orders 1')], 'unknown'],
  'every read gets NOGROUP': [failing(READ, '-NOGROUP No such key'), 'failed'],
  'a function is missing, beside a heartbeat': [
    [...failing('FCALL f 1 k', '-ERR Function not found'), ...HEARTBEAT],
    'failed',
  ],
  'every write gets READONLY': [failing('INCR a', '-READONLY No'), 'failed'],
  'every other command gets a new error': [
    [...always(100, 'INCR a'), ...every(100, AFTER, 'INCR a', { reply: '-ERR No', ...SECOND })],
    'failed',
  ],
  'an error of its start comes back for good': [
    [{ at: START, line: READ, reply: '-NOGROUP No' }, ...failing(READ, '-NOGROUP No').slice(5)],
    'failed',
  ],
  'it continues in another database': [[{ at: START, line: 'SELECT 2' }, ...HEARTBEAT], 'failed', 'survived'],
  'a read finds nothing any more': [failing('GET settings', '$-1'), 'unknown', 'survived', 'survived'],
  'an error is usual': [[...HEARTBEAT, ...always(500, 'INCR name', { reply: '-WRONGTYPE No' })], 'survived'],
  'it creates its group again after the reconnect': [
    [
      { at: START, line: 'XGROUP CREATE jobs g $' },
      { at: TAKEOVER + 290, line: 'XGROUP CREATE jobs g $', reply: '-BUSYGROUP Exists' },
      ...always(100, READ),
    ],
    'survived',
  ],
  'it loads data at its start': [
    [...HEARTBEAT, ...every(20, [START, START + 3000], (i) => `HSET item:${i} a 1`)],
    'survived',
  ],
  'it finishes loading after the failover': [
    [...HEARTBEAT, ...always(20, (i) => `HSET item:${i} a 1`).filter(({ at }) => at < TAKEOVER + 3000)],
    'survived',
  ],
  'its cache is warm just as the fault begins': [
    [
      ...every(100, BEFORE, (i) => `GET page:${i}`, { reply: '$-1' }),
      ...every(100, BEFORE, (i) => `SET page:${i} 1`),
      ...every(100, AFTER, (i) => `GET page:${i % 65}`),
    ],
    'survived',
  ],
  'a rare command does not come again': [[...HEARTBEAT, ...every(4000, BEFORE, 'DEL report')], 'survived'],
  'its keys have no pattern': [[...HEARTBEAT, ...always(50, () => `SET ${wordFrom(letters)} 1`)], 'survived'],
  'it uses each key for a while': [
    [...HEARTBEAT, ...every(100, [START, END], (i) => `HSET cart:${sessions[Math.floor(i / 22)]} a 1`)],
    'survived',
  ],
};

const rows = Object.entries(SCENARIOS);

test.each(rows)('forwarded: %s', (_, [exchanges, verdict]) => {
  const found = forwarded(exchanges);
  expect(found?.verdict, found?.summary).toBe(verdict);
});

test.each(rows)('sampled without MONITOR: %s', (_, [exchanges, usual, verdict = usual]) => {
  const found = counted(exchanges);
  expect(found?.verdict, found?.summary).toBe(verdict);
  if (verdict === 'survived') expect(found?.withoutKeys).toBe(true);
});

test.each(rows)('sampled: %s', (_, [exchanges, usual, , verdict = usual]) => {
  const found = sampled(exchanges);
  expect(found?.verdict, found?.summary).toBe(verdict);
});

test.each([
  [forwarded, 'shop did not come back. RPUSH orders ran 10 times a second, and never again.'],
  [sampled, 'api did not come back. RPUSH orders ran 10 times a second, and never again.'],
  [counted, 'api did not come back. RPUSH ran 10 times a second, and never again.'],
])('work that does not return is named with its rate: %$', (observe, headline) => {
  expect(render(summarizePrograms([observe([...HEARTBEAT, ...ORDERS]) ?? []].flat()))).toEqual(headline);
});

test.each([forwarded, sampled, counted])(
  'a new error is named with its command, and is no hang: %$',
  (observe) => {
    const found = observe(failing(READ, '-NOGROUP No such key'));
    expect(found?.summary).toMatch(/new refuses its commands \(NOGROUP\), such as XREADGROUP/);
    expect(found?.hung).toBeUndefined();
  },
);

test('an error is named that work gets in database 0, after it has stopped in another one', () => {
  const found = forwarded([
    { at: START - 10, line: 'SELECT 2' },
    ...every(100, BEFORE, READ),
    ...every(100, AFTER, READ, { ...SECOND, reply: '-NOGROUP No such key' }),
  ]);
  expect(found).toMatchObject({ outcome: 'gone', suspectedError: 'NOGROUP' });
});

test('the report says what was too rare to judge', () => {
  const found = forwarded([...HEARTBEAT, ...every(4000, BEFORE, 'DEL report'), ...always(5000, 'GET news')]);
  expect(found).toMatchObject({ verdict: 'survived', unjudgedWork: ['DEL report'] });
});

test('a token without digits is not repeated in the report', () => {
  const rare = ['GET sess:nZOi-SSDw-iDLMPf', 'GET app:lastReportDate'].map((line) => ({ at: START, line }));
  expect(forwarded([...HEARTBEAT, ...rare])?.unjudgedWork).toEqual(['GET sess:*', 'GET app:lastReportDate']);
});

test('the interruption is that of the work that returns last', () => {
  const found = forwarded([
    ...HEARTBEAT,
    ...ORDERS,
    ...every(100, [FAULT + 12_000, END], 'RPUSH orders 1', SECOND),
  ]);
  expect(found).toMatchObject({ verdict: 'survived', silentMs: 12_000 });
});

describe.each(Object.entries({ forwarded, sampled, counted }))('a cache, %s', (_, observe) => {
  const MISS = { reply: '$-1' };
  const lastFillAt = FAULT + 15_000;
  const warmingUp = [
    ...every(300, BEFORE, (i) => `GET page:${i}`, MISS),
    ...every(300, BEFORE, (i) => `SET page:${i} 1`),
    ...always(100, 'GET page:0'),
  ];

  test('that has its last miss long after the failover was not interrupted until then', () => {
    const found = observe([
      ...warmingUp,
      { at: lastFillAt, line: 'GET page:99', ...MISS },
      { at: lastFillAt, line: 'SET page:99 1' },
    ]);
    expect(found?.verdict).toBe('survived');
    expect(found?.silentMs).toBeGreaterThan(4000);
    expect(found?.silentMs).toBeLessThan(6000);
  });

  test('whose misses go unfilled was interrupted until its writes return', () => {
    const found = observe([
      ...warmingUp,
      ...every(300, AFTER, (i) => `GET page:${i + 100}`, MISS),
      ...every(300, [lastFillAt, END], (i) => `SET page:${i + 100} 1`),
    ]);
    expect(found?.silentMs).toBeGreaterThan(14_000);
  });
});

test('a program that waits for its own lock on the new master has not hung on the old one', () => {
  const jobs = (period: readonly [number, number]) =>
    ['SET lock 1 NX', 'EVAL release 1 lock'].flatMap((line) => every(400, period, line));
  const asking = every(100, [TAKEOVER, 60_000], 'SET lock 1 NX', { reply: '$-1' });
  const found = forwarded([...jobs(BEFORE), ...asking, ...jobs([60_000, END])]);
  expect(found).toMatchObject({
    verdict: 'survived',
    silentMs: 29_700,
    waited: [{ work: 'EVAL lock', on: 'program' }],
  });
});

test.each([forwarded, sampled, counted])(
  '100 good programs with mixed, irregular work all pass, and no pause counts as an interruption: %$',
  { tags: ['long'] },
  (observe) => {
    const wrong = Array.from({ length: 100 }, (_, seed) => {
      const random = randomFrom(seed);
      const around = (meanMs: number) => () => -meanMs * Math.log(random());
      const found = observe([
        ...every(around(30), [START, START + 1500], (i) => `HSET item:${i} a 1`),
        ...always(around(150), (i) => `GET user:${i}`),
        ...always(around(600), () => `SET ${wordFrom(random)} 1`),
        ...always(around(1000), 'RPUSH mail 1', SECOND),
        ...always(around(3000), 'EVAL s 1 limit'),
        ...always(around(8000), 'DEL report'),
        ...always(around(300), 'INCR count'),
        ...always(around(4000), '').flatMap(({ at }) =>
          every(15, [at, at + 700 * random()], 'XADD batch * a 1'),
        ),
        ...always(around(5000), 'INCR count', { reply: '-ERR Now and then' }),
      ]);
      return found?.verdict === 'survived' && found.silentMs < 7000 ? [] : `${seed}: ${found?.summary}`;
    });
    expect(wrong.flat()).toEqual([]);
  },
);

test.each([
  ['all its channels', ['inbox:abc', 'orders', 'news'], 'survived', undefined],
  ['all but one', ['inbox:abc', 'news'], 'failed', ['SUBSCRIBE orders']],
  ['a new inbox and the others', ['inbox:xyz', 'orders', 'news'], 'survived', undefined],
])(
  'a program that subscribes again to %s survives only if no lasting channel is missing',
  (_, again, verdict, missingWork) => {
    const subscribe = (at: number, channels: string[]): Exchange => ({
      at,
      line: `SUBSCRIBE ${channels.join(' ')}`,
      reply: channels.map((_, i) => `*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:${i + 1}`).join('\r\n'),
    });
    const found = forwarded([subscribe(START, ['news', 'orders', 'inbox:abc']), subscribe(TAKEOVER, again)]);
    expect([found?.verdict, found?.missingWork]).toEqual([verdict, missingWork]);
  },
);
