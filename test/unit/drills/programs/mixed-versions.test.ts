import { expect, test } from 'vitest';
import { type ClientListEntry, parseClientList } from '../../../../src/core/model/parse/client-list';
import { adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';
import { programVerdict } from '../../../../src/drills/programs/program-impact';
import type { SampledProgramLog } from '../../../../src/drills/programs/sampled/program-log';
import type { DroppedWrites } from '../../../../src/drills/programs/workloads/dropped-writes';
import { AT, client, impactsOf, type Moment, observe, sent } from './looks';

type Listed = Partial<ClientListEntry>;

const OLD: Listed = { library: '', isLibraryUnknown: true };
const NODE: Listed = { library: 'ioredis 6.0.0' };
const PYTHON: Listed = { library: 'redis-py 8.1.0' };

const working = (name: string, clients: readonly Listed[], ms: number): Moment => ({
  clients: clients.map((one, i) =>
    client({ ...one, id: `${i} ${one.library}`, name, commandCount: sent(ms) }),
  ),
  sets: [sent(ms), 0],
});

/** Node a is replaced by b without a pause. @param beside the clients of b from the beginning */
const handOver = (
  name: string,
  before: Listed[],
  after: Listed[],
  beside: Listed[] = [],
): SampledProgramLog =>
  observe({
    a: (ms) => (ms <= 1000 ? working(name, before, ms) : undefined),
    b: (ms) => working(name, ms <= 1000 ? beside : [...beside, ...after], ms),
  });

const verdicts = (log: SampledProgramLog, shards = {}): string[] =>
  impactsOf(log, shards)
    .map((one) => `${one.library.split(' ')[0] || '?'} ${programVerdict(one)}`)
    .sort();

test('a server that lists no libraries differs from a client that names none', () => {
  const clients = parseClientList('id=1 addr=a:1 name=\nid=2 addr=a:2 name= lib-name= lib-ver=');
  expect(clients.map(({ isLibraryUnknown }) => isLibraryUnknown)).toEqual([true, undefined]);
});

test.each<[string, string, Listed[], Listed[], Listed[], string[]]>([
  ['moves to a new server', 'api', [OLD], [NODE], [], ['ioredis survived']],
  ['has no name', '', [OLD], [NODE], [], ['ioredis survived']],
  ['moves to an old server', 'api', [NODE], [OLD], [], ['ioredis survived']],
  ['turns out to be two', '', [OLD, OLD], [NODE, PYTHON], [], ['? survived']],
  ['turns out to be two, of which one has died', '', [OLD, OLD], [NODE], [], ['ioredis unknown']],
  ['moves next to another', '', [OLD], [NODE], [PYTHON], ['ioredis survived', 'redis-py survived']],
  ['dies next to another', 'api', [OLD], [], [PYTHON], ['? unknown', 'redis-py survived']],
  ['dies', 'api', [OLD], [], [], ['? failed']],
  [
    'names no library, and dies as another starts',
    '',
    [{ library: '' }],
    [NODE],
    [],
    ['? failed', 'ioredis unknown'],
  ],
  ['may be either of two', '', [NODE, PYTHON], [OLD], [], ['ioredis unknown', 'redis-py unknown']],
])(
  'across server versions, a program that %s gets the right library and verdict',
  (_, name, before, after, beside, expected) => {
    expect(verdicts(handOver(name, before, after, beside))).toEqual(expected);
  },
);

test.each(['api', ''])('“%s” is one program in a cluster with both versions', (name) => {
  const log = observe({
    a: (ms) => (ms <= 1000 ? working(name, [OLD], ms) : undefined),
    b: (ms) => working(name, ms <= 4000 ? [] : [NODE], ms),
    c: (ms) => working(name, [NODE], ms),
  });
  expect(verdicts(log, { c: 1 })).toEqual(['ioredis survived']);
  expect(impactsOf(log, { c: 1 })).toMatchObject([{ outcome: 'back', node: 'b', silentMs: 3125 }]);
});

test('work on another shard does not excuse a program that has died', () => {
  const log = handOver('', [OLD], [], [PYTHON]);
  expect(verdicts(log, { a: 0, b: 1 })).toEqual(['? failed', 'redis-py survived']);
});

test('a program that cannot be told from another is not advised to change', () => {
  const impacts = impactsOf(handOver('api', [OLD], [], [PYTHON]));
  expect(impacts.flatMap((one) => adviceForProgram(one, 'sentinel'))).toEqual([]);
});

test('writes that the old server dropped count for the program on the new one', () => {
  const program = { name: 'api', library: '', user: 'default', host: '10.0.0.9' };
  const dropped: DroppedWrites[] = [
    { program, node: 'a', firstWriteAt: AT + 1000, writeCount: 3, acknowledgment: 'received' },
  ];
  expect(impactsOf(handOver('api', [OLD], [NODE]), {}, { dropped })).toMatchObject([
    { library: 'ioredis 6.0.0', connections: 1, lostWrites: 3 },
  ]);
});

test.each([
  ['', ['ioredis survived']],
  ['6.0.0', ['ioredis survived']],
  ['ioredis', ['ioredis survived']],
  ['redis-py 8.1.0', ['ioredis survived', 'redis-py unknown']],
])(
  'a new connection that is listed once with the library “%s” is another program only if that differs',
  (library, expected) => {
    const slow = client({ id: 'slow', library, command: 'client|setinfo', ageSeconds: 1 });
    const log = observe({
      a: (ms) => {
        const moment = working('api', [NODE], ms);
        return ms === 3000 ? { ...moment, clients: [...moment.clients, slow] } : moment;
      },
    });
    expect(verdicts(log)).toEqual(expected);
  },
);
