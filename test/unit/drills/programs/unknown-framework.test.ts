import { expect, test } from 'vitest';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { render, text } from '../../../../src/core/model/text';
import { adviceCodeLines, adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';
import { programImpactTable, programSentenceSubject } from '../../../../src/drills/programs/program-impact';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';

type Seen = Partial<ClientProgramImpact>;

const program = (seen: Seen): ClientProgramImpact => ({
  ...{ name: '', library: 'redis-py', user: '', host: '127.0.0.1', connections: 1, perSecond: 5, fromMs: 0 },
  ...{ via: 'endpoint', outcome: 'gone', ending: 'silent', node: 'a', silentMs: 9000, refusals: [] },
  ...seen,
});

const advise = (seen: Seen) => adviceForProgram(program(seen), 'sentinel');

const shortReport = (seen: Seen): string =>
  advise(seen)
    .map(({ shortMessage: brief }) => brief && render(brief))
    .join('\n');

const READ_ONLY: Seen = { ending: 'refused', refusals: [{ node: 'a', code: 'READONLY', times: 9 }] };

test.each(['redis-py', 'ioredis', 'node-redis', 'Lettuce'])(
  'code for %s alone is not called certain',
  (library) => {
    expect(shortReport({ library })).toContain(`This is for ${library} itself: a library that creates`);
  },
);

test.each<[Seen, string[]]>([
  [
    { waited: [{ work: 'BRPOP jobs', kind: 'blocking', on: 'oldMaster', blockMs: 3000 }] },
    [
      '?socket_timeout=4',
      'client=redis.Redis.from_url(url, socket_timeout=4)',
      'connection_pool=redis.ConnectionPool.from_url(url, socket_timeout=4)',
    ],
  ],
  [
    READ_ONLY,
    [
      'client=redis.Redis.from_url(url, retry_on_error=[redis.ReadOnlyError])',
      'connection_pool=redis.ConnectionPool.from_url(url, retry_on_error=[redis.ReadOnlyError])',
    ],
  ],
  [{ library: 'ioredis' }, ['?socketTimeout=2000', 'new Redis(url, { socketTimeout: 2000 })']],
  [
    { library: 'ioredis', work: ['SUBSCRIBE news'] },
    ['?socketTimeout=2000', 'new Redis(url, { socketTimeout: 2000 })', expect.stringContaining('ping()')],
  ],
  [{ via: 'forwarder' }, []],
])('after its option, %j gets the forms %j', (seen, forms) => {
  expect(advise(seen).flatMap(adviceCodeLines).slice(1)).toEqual(forms);
});

test.each<[string[], string?]>([
  [['EVALSHA dramatiq'], 'dramatiq'],
  [['BRPOP huey.redis.shop', 'GET page:*'], 'huey'],
  [['EVALSHA asynq:{default}:pending'], 'asynq'],
  [['GET shop:cart']],
  [['BRPOP mail']],
  [['EVAL lock:*', 'LPUSH jobs:mail']],
  [['LPUSH shop:mail', 'LPUSH blog:mail']],
])('the prefix that is named for %j is %s', (work, prefix) => {
  for (const library of ['redis-py', ''])
    expect(/prefix “(.*?)”/.exec(shortReport({ library, work }))?.[1]).toBe(prefix);
});

test('keys that Bull has too do not prove BullMQ', () => {
  const work = ['EVALSHA bull:mail:wait'];
  expect(shortReport({ library: 'ioredis', work })).toMatch(/ioredis itself.*With BullMQ, do this instead/s);
  const proven = advise({ library: 'ioredis', work: [...work, 'HMSET bull:mail:meta'] });
  expect(proven.flatMap(({ snippets: code }) => code.map(({ library }) => library))).toEqual(['BullMQ']);
});

test.each<[Seen, string]>([
  [{ command: 'java' }, 'Your program'],
  [{ command: 'run.sh', builtWith: 'Spring Boot' }, 'Your Spring Boot program'],
  [{ command: 'bash run.sh' }, 'Your program'],
  [{ command: 'python3 tasks.py', builtWith: 'redis-py' }, 'python3 tasks.py'],
  [{ command: 'java', name: 'api' }, 'api'],
])('sentences and the table call %j “%s”', (seen, title) => {
  const one = program(seen);
  for (const name of [programSentenceSubject(one, [one]), programImpactTable([one]).rows[0]?.[0] ?? ''])
    expect(render(text('{0}', name))).toBe(title);
});

test('a doubtful verdict does not call a program java', () => {
  const doubtful = program({ command: 'java', builtWith: 'Jedis', outcome: 'back', ending: undefined });
  expect(render(summarizePrograms([doubtful]))).toContain('not certain that your Jedis program came back');
});

test('advice names three of many commands that waited', () => {
  const waited = [...'abcdefghijk'].map(
    (key) => ({ work: `GET ${key}`, kind: 'command', on: 'program' }) as const,
  );
  expect(shortReport({ waited })).toContain('GET a, GET b, GET c and 8 more.');
});
