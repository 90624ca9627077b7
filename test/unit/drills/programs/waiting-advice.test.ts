import { expect, test } from 'vitest';
import type {
  ClientProgramImpact,
  StalledWorkload,
} from '../../../../src/core/model/observed/program-impact';
import { render } from '../../../../src/core/model/text';
import { adviceForProgram } from '../../../../src/drills/programs/advice/program-advice';

type Way = 'endpoint' | 'sentinel' | 'cluster';
type Seen = Partial<ClientProgramImpact>;

const COMMAND: StalledWorkload = { work: 'INCR visits', kind: 'command', on: 'oldMaster' };
const SUBSCRIPTION: StalledWorkload = { work: 'SUBSCRIBE news', kind: 'subscription', on: 'oldMaster' };
const SEARCH: StalledWorkload = { work: 'FT.SEARCH books', kind: 'command', on: 'healthyNode', node: 'c' };
const LOCK: StalledWorkload = { work: 'EVAL lock', kind: 'command', on: 'program' };

const blocked = (blockMs: number | undefined, work = 'BRPOP jobs'): Seen => ({
  waited: [{ work, kind: 'blocking', on: 'oldMaster', blockMs }],
});

const MOVED_ON: Seen = { hung: false, waited: undefined };

const refused = (code: string): Seen => ({
  ...MOVED_ON,
  ending: 'refused',
  refusals: [{ node: 'a', code, times: 9 }],
});

const stopped = (work: string): Seen => ({ ...MOVED_ON, ending: 'stopped', missingWork: [work] });

/** For a forwarded program whose ordinary command hung, unless `seen` says otherwise. */
function advise(library: string, way: Way, seen: Seen) {
  const program: ClientProgramImpact = {
    ...{ name: 'api', library, user: '', host: '127.0.0.1', connections: 1, perSecond: 10, refusals: [] },
    ...{ outcome: seen.ending ? 'gone' : 'back', ending: undefined, node: 'a', silentMs: 9000, fromMs: 0 },
    ...{ via: way === 'endpoint' ? way : 'forwarder', hung: true, waited: [COMMAND], behavior: {} },
    ...seen,
  };
  const advice = adviceForProgram(program, way === 'cluster' ? way : 'sentinel');
  return {
    lines: advice.flatMap(({ snippets: code }) => code.map(({ line }) => line)),
    words: advice.map(({ message: what }) => render(what)).join('\n'),
  };
}

test.each<[string, Way, Seen, string[], string]>([
  ['jedis', 'endpoint', blocked(1000), ['.blockingSocketTimeoutMillis(3000)'], 'DefaultJedisClientConfig'],
  ['jedis', 'sentinel', blocked(5000), ['Millis(7000)'], 'BRPOP jobs keeps waiting'],
  ['jedis', 'cluster', blocked(0), ['Millis(3000)'], 'BRPOP jobs waits without a time limit'],
  ['jedis', 'endpoint', blocked(30_000), ['Millis(32000)'], 'drill it with --hold 80s'],
  ['jedis', 'sentinel', blocked(undefined), ['Millis(3000)'], 'Let it wait 1 s'],
  ['jedis', 'endpoint', {}, [], 'has a short timeout by default'],
  ['jedis', 'endpoint', refused('READONLY'), ['getPool().clear()'], 'With a JedisPool'],
  [
    'Lettuce',
    'sentinel',
    {},
    ['MasterReplica', 'withTimeout', 'read-from=upstream'],
    'instead of client.connect()',
  ],
  [
    'Lettuce',
    'cluster',
    {},
    ['PeriodicRefresh', 'withTimeout', 'refresh.period=5s'],
    'With Spring Boot, do this instead',
  ],
  [
    'Lettuce',
    'cluster',
    { behavior: { refreshesSlots: true } },
    ['withTimeout', 'timeout=2s'],
    'each RedisURI',
  ],
  [
    'Lettuce',
    'endpoint',
    { behavior: { keepsSending: true } },
    ['withTimeout', 'client.connect()', 'timeout=2s', 'sockets.close()'],
    'only fails the command',
  ],
  [
    'Lettuce',
    'endpoint',
    { ...blocked(1000), behavior: { keepsSending: true } },
    ['withTimeout', 'client.connect()', 'timeout=', 'sockets.close()'],
    'only fails the command',
  ],
  [
    'Lettuce',
    'endpoint',
    refused('READONLY'),
    ['instanceof RedisReadOnly', 'sockets.close()'],
    'Spring Boot',
  ],
  ['Lettuce', 'endpoint', { ...MOVED_ON, missingWork: ['GET price'] }, [], 'turn tracking on again'],
  [
    'go-redis',
    'endpoint',
    { ...blocked(0, 'XREADGROUP jobs'), lostWrites: 1 },
    ['Block: time.Second'],
    'Let it wait 1 s',
  ],
  ['go-redis', 'endpoint', blocked(1000), [], '10 s after its wait time'],
  [
    'go-redis',
    'sentinel',
    { waited: [SUBSCRIPTION], work: ['PUBLISH news'] },
    ['pubsub.Ping'],
    'instead of with Channel()',
  ],
  [
    'Lettuce',
    'sentinel',
    { ...refused('READONLY'), lostWrites: 3 },
    ['Builder.sentinel', 'MasterReplica', 'withTimeout', 'sentinel.nodes'],
    'fixed address',
  ],
  ['go-redis', 'cluster', {}, ['ReloadState'], 'after creating its client'],
  ['SE.Redis', 'endpoint', {}, ['SyncTimeout = 2000, AsyncTimeout = 2000'], 'was not tested'],
  ['redis-py', 'sentinel', blocked(2500), ['socket_timeout=4'], 'BRPOP jobs keeps waiting'],
  [
    'redis-py',
    'sentinel',
    { behavior: { closesAfterMs: 2000 } },
    [],
    'already closes a silent connection after 2.0 s',
  ],
  [
    'redis-py',
    'sentinel',
    { behavior: { closesAfterMs: 15_000 } },
    ['socket_timeout=2'],
    'keeps waiting for the old master',
  ],
  [
    'redis-py',
    'sentinel',
    { ...MOVED_ON, lostWrites: 3, work: ['SUBSCRIBE news'] },
    ['socket_timeout=2'],
    'keeps waiting for the old master',
  ],
  ['node-redis', 'endpoint', blocked(3000), ['socketTimeout: 5000', '}, 6000)'], 'Unless it subscribes'],
  ['ioredis', 'cluster', blocked(0), ['slotsRefreshInterval'], 'keeps waiting for the old master'],
  ['ioredis', 'sentinel', { behavior: { listensToSentinels: true } }, [], 'already keeps track'],
  [
    'ioredis',
    'cluster',
    { ...refused('MOVED'), behavior: { refreshesSlots: true } },
    [],
    'already keeps track',
  ],
  ['ioredis', 'cluster', { waited: [SEARCH] }, [], 'FT.SEARCH books waited on c'],
  ['ioredis', 'cluster', { ...refused('MOVED'), waited: [SEARCH] }, [], 'FT.SEARCH books waited on c'],
  ['ioredis', 'sentinel', { hung: false, waited: [LOCK] }, [], 'the program held back EVAL lock'],
  ['ioredis', 'endpoint', stopped('RPUSH orders'), [], 'that sends RPUSH orders has stopped'],
  ['ioredis', 'endpoint', stopped('RPUSH orders (database 2)'), [], 'may have continued in database 0'],
  ['ioredis', 'endpoint', refused('NOGROUP'), [], 'XGROUP CREATE'],
  ['ioredis', 'endpoint', refused('NOAUTH'), [], 'not logged in on a'],
  ['ioredis', 'endpoint', refused('NOREPLICAS'), [], 'the state of the server'],
  ['ioredis', 'endpoint', refused('WRONGTYPE'), [], 'a answers with WRONGTYPE errors'],
])('%s, %s, %j gets the lines %j and the words “%s”', (library, way, seen, lines, words) => {
  expect(advise(library, way, seen)).toEqual({
    lines: lines.map((part) => expect.stringContaining(part)),
    words: expect.stringContaining(words),
  });
});

test.each<[string, Way, Seen, boolean]>([
  ['', 'endpoint', {}, true],
  ['Lettuce', 'cluster', {}, true],
  ['ioredis', 'endpoint', { waited: [SUBSCRIPTION] }, true],
  ['ioredis', 'endpoint', {}, false],
  ['Lettuce', 'cluster', { via: undefined }, false],
  ['Lettuce', 'cluster', { waited: [SEARCH] }, false],
])('“%s”, %s, %j is told that the proxy defeats TCP timeouts: %s', (library, way, seen, isTold) => {
  expect(advise(library, way, seen).words.includes('TCP_USER_TIMEOUT')).toBe(isTold);
});
