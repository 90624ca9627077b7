import { expect, test } from 'vitest';
import { GENERATED_CLIENT_NAME } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo, connectionThroughEndpoint } from '../../../../src/core/model/connection-info';
import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import { render } from '../../../../src/core/model/text';
import { withProgramRunState } from '../../../../src/drills/drill/with-programs/program-run';
import { CLIENT_LIBRARIES } from '../../../../src/drills/programs/advice/catalog';
import {
  adviceForPrograms,
  adviceForProgram as allAdviceFor,
} from '../../../../src/drills/programs/advice/program-advice';
import { summarizePrograms } from '../../../../src/drills/programs/programs-outcome';
import { formatCommandPattern } from '../../../../src/drills/programs/workloads/pattern-trackers';
import { CONNECTION_CODE_GENERATORS } from '../../../../src/topologies/connection-code/clients';
import { IOREDIS_RECONNECT_CODE } from '../../../../src/topologies/connection-code/libraries/client-libraries';
import {
  NODE_REDIS_CLUSTER_WATCHDOG_CODE,
  nodeRedisPingWatchdogCode,
} from '../../../../src/topologies/connection-code/libraries/node-redis-watchdogs';
import { isIndirect } from '../../../fixtures/offline/indirect-advice';
import { master, observed, topology } from '../../../fixtures/offline/observed';

/** unknown-framework.test.ts has the rest. */
const adviceFor: typeof allAdviceFor = (...given) =>
  allAdviceFor(...given).filter(({ snippets: code }) => !code.some(({ line }) => isIndirect(line)));

const hanging = (seen: Partial<ClientProgramImpact>): ClientProgramImpact => ({
  ...{ name: 'api', library: '', user: '', host: '127.0.0.1', connections: 1, perSecond: undefined },
  ...{ outcome: 'gone', ending: 'silent', node: 'a', silentMs: 9000, fromMs: 0, refusals: [] },
  ...seen,
});

test.each<[Partial<ClientProgramImpact>, string?]>([
  [{}],
  [{ library: 'predis', name: 'php worker.php' }],
  [{ library: 'GlidePy' }],
  [{ missingWork: ['BRPOP queue:mine'] }],
  [{ name: 'bull:b3JkZXJz' }, 'BullMQ'],
  [{ name: 'php -S', work: ['GET PHPREDIS_SESSION:*'] }, 'PHP sessions'],
  [{ library: 'ioredis', name: 'sidekiq-exporter', missingWork: ['BRPOP queue:default'] }, 'ioredis'],
  [{ library: 'redis-py', missingWork: ['BRPOP jobs'] }, 'redis-py'],
  [{ library: 'redis-py', missingWork: ['BRPOP celery'] }],
  [{ library: 'redis-py', name: 'celery', ending: 'stopped' }],
  [
    {
      library: 'redis-py',
      name: 'celery',
      ending: 'stopped',
      refusals: [{ node: 'a', code: 'UNBLOCKED', times: 1 }],
    },
    'Celery',
  ],
  [{ name: 'bundle exec sidekiq' }, 'Sidekiq'],
  [{ missingWork: ['BRPOP queue:default'] }, 'Sidekiq'],
  [{ name: 'php8.2 worker.php' }, 'phpredis'],
  [{ library: 'GlideJS' }, 'GLIDE'],
])('behind an endpoint, %j gets code for %s', (seen, library) => {
  const advice = adviceFor(hanging({ ...seen, via: 'endpoint' }), 'sentinel');
  expect(advice.map(({ snippets: code }) => code.map((one) => one.library))).toEqual([
    library ? [library] : [],
  ]);
});

test.each([
  [5000, 12_000],
  [10_000, 12_000],
  [30_000, 32_000],
])(
  'a BullMQ worker that waits %d ms gets a timeout of %d ms, and is not told to wait less',
  (blockMs, timeout) => {
    const waited = [
      { work: 'BZPOPMIN bull:mail:marker', kind: 'blocking', on: 'oldMaster', blockMs },
    ] as const;
    const advice = adviceFor(hanging({ library: 'ioredis', via: 'endpoint', waited }), 'sentinel');
    expect(advice.flatMap(({ snippets: code }) => code.map(({ line }) => line))).toEqual([
      `socketTimeout: ${timeout}`,
    ]);
    expect(advice.map(({ message: what }) => render(what)).join()).not.toContain('Let it wait');
  },
);

test.each([
  ['GET :*:page', ['Django', 'django-redis']],
  ['INCR visits', ['redis-py']],
  ['GET shop:*:page', ['redis-py', 'Django', 'django-redis']],
  ['HSET user:*:cart', ['redis-py']],
])(
  'a process with Django’s cache and another client, in which %s hangs, gets code for %j',
  (work, libraries) => {
    const waited = [{ work, kind: 'command', on: 'oldMaster' }] as const;
    const program = hanging({
      library: 'redis-py',
      via: 'endpoint',
      work: ['GET :*:page', 'INCR visits'],
      waited,
    });
    expect(
      adviceFor(program, 'sentinel').flatMap(({ snippets: code }) => code.map((one) => one.library)),
    ).toEqual(libraries);
  },
);

const QUIET = { ending: undefined, silentMs: 0, lostWrites: 0 };

test('a program that was started for a drill, and sent too little, is told what to change', () => {
  const idle = hanging({ ...QUIET, outcome: 'idle' });
  expect(adviceFor(idle, 'sentinel')).toEqual([]);
  const [advice] = adviceFor(withProgramRunState(idle, { command: 'node' }), 'sentinel');
  expect(advice && render(advice.message)).toContain('Give it work more often');
});

test('a pass names the work that did not run again', () => {
  const back = hanging({ ...QUIET, outcome: 'back', silentMs: 4000, unjudgedWork: ['INCR reports'] });
  expect(render(summarizePrograms([back]))).toBe(
    'api came back after 4.0 s and lost no writes. Work that did not run again was not judged: INCR reports.',
  );
});

test.each(['', 'redis-client'])('a Sentinel client with the library “%s” gets general advice', (library) => {
  const [advice] = adviceFor(hanging({ library }), 'sentinel');
  expect(advice?.snippets).toEqual([]);
  expect(advice && render(advice.message)).toContain('Set a timeout for replies');
});

const EXPIRY = formatCommandPattern({ name: 'subscribe', key: '__keyevent@0__:expired' });

test.each<[Partial<ClientProgramImpact>, string]>([
  [
    {
      ending: 'stopped',
      missingWork: ['BRPOP mail'],
      refusals: ['UNBLOCKED', 'READONLY'].map((code) => ({ node: 'a', code, times: 1 })),
    },
    'after the error UNBLOCKED',
  ],
  [
    {
      outcome: 'back',
      ending: undefined,
      missingWork: [EXPIRY],
      changedWork: [{ work: EXPIRY, change: 'silent' }],
    },
    'notify-keyspace-events',
  ],
  [{ library: 'jedis' }, 'was not tested'],
  [{ library: 'GlideJS' }, 'where the program catches errors'],
  [{ name: 'php' }, 'It seems to use phpredis'],
  [{ name: 'php' }, 'Create a new client after each error'],
  [{ name: 'celery' }, 'even with socket_timeout'],
])('the advice for %j has the words “%s”', (seen, words) => {
  const [advice] = adviceFor(hanging({ ...seen, via: 'endpoint' }), 'sentinel');
  expect(advice && render(advice.message)).toContain(words);
});

test.each(['sentinel', 'cluster', 'endpoint'] as const)(
  'connection code has a name and all that a drill would advise, and warns of its timeouts: %s',
  (way) => {
    const shape = way === 'endpoint' ? 'sentinel' : way;
    const direct = buildConnectionInfo(topology(shape, [observed(0, master())]), 'host', false);
    const info =
      way === 'endpoint' ? connectionThroughEndpoint(direct, { host: '127.0.0.1', port: 4000 }) : direct;
    const pairs = CLIENT_LIBRARIES.flatMap((library) =>
      CONNECTION_CODE_GENERATORS.filter(({ name }) => name.startsWith(`${library.title} (`)).map(
        ({ generateCode: code }) => ({
          library,
          code,
        }),
      ),
    );
    expect(pairs).toHaveLength(8);
    for (const { library, code } of pairs) {
      const written = code(info);
      const { endpointReconnectCode: endpoint, blockingCommands: blocking, defaultTimeoutOption } = library;
      // Jedis needs a timeout only for blocking commands.
      const timeout =
        (defaultTimeoutOption && blocking?.timeout?.(1)) ||
        (way === 'endpoint' ? endpoint?.timeout : library.timeout);
      const lines = (
        way === 'endpoint'
          ? Object.values({ ...endpoint, timeout })
          : [library.leaveOldMasterCode[way], timeout]
      ).filter((line) => line !== undefined);
      expect(written).toContain(GENERATED_CLIENT_NAME);
      // Lettuce's two handlers share one condition.
      for (const option of lines.flatMap((line) => line.split(/, |if \(|\) \{|[{}\n]/)))
        expect(written).toContain(option.trim());
      for (const { keyword, line } of library.additionalCode ?? [])
        if (lines.join().includes(keyword))
          expect(written.replace(/^ +/gm, '')).toContain(line(0).replace(/^ +/gm, ''));
      expect(written.includes('BLPOP'), library.title).toBe(/timeout/i.test(lines.join()));
    }
  },
);

test.each<[Partial<ClientProgramImpact>, unknown[]]>([
  [
    { library: 'redis-py', work: ['SUBSCRIBE news'] },
    ['socket_timeout=2', expect.stringContaining('pubsub.ping()')],
  ],
  [{ library: 'redis-py', work: ['GET a', 'PSUBSCRIBE n*'] }, ['socket_timeout=2', 'PING']],
  [{ library: 'ioredis', work: ['SUBSCRIBE news'] }, ['failoverDetector: true', IOREDIS_RECONNECT_CODE]],
  [
    { library: 'ioredis', work: ['SUBSCRIBE news'], via: 'endpoint' },
    ['socketTimeout: 2000', expect.stringContaining('subscriber.ping()')],
  ],
])('a hanging subscriber, %j, is advised %j', (seen, expected) => {
  const advice = adviceFor(hanging(seen), 'sentinel');
  expect(
    advice.map(({ message: what, snippets: code }) => code[0]?.line ?? /PING/.exec(render(what))?.[0]),
  ).toEqual(expected);
});

test.each<[Partial<ClientProgramImpact>, unknown[]]>([
  [{}, [NODE_REDIS_CLUSTER_WATCHDOG_CODE]],
  [{ stuckSubscriptions: 'only' }, [NODE_REDIS_CLUSTER_WATCHDOG_CODE]],
  [{ via: 'endpoint' }, [expect.stringContaining('pingInterval'), nodeRedisPingWatchdogCode(0)]],
  [
    { ending: 'refused', refusals: [{ node: 'a', code: 'MOVED', times: 9 }] },
    [expect.stringContaining('createCluster'), NODE_REDIS_CLUSTER_WATCHDOG_CODE],
  ],
])('node-redis with %j in a cluster gets a watchdog, which is not called an option', (seen, expected) => {
  const advice = adviceFor(hanging({ library: 'node-redis', ...seen }), 'cluster');
  expect(advice.map(({ snippets: code }) => code[0]?.line)).toEqual(expected);
  expect(advice.map(({ message: what }) => render(what)).at(-1)).toContain('between creating and connecting');
});

test.each(['endpoint', 'forwarder', undefined] as const)(
  'a program that is gone (via %s) is said to have exited only if it may have',
  (via) => {
    const said = (exitCode: number | undefined): string => {
      const program = withProgramRunState(hanging({ via, ending: 'disconnected' }), {
        command: 'npm start',
        exitCode,
      });
      return adviceFor(program, 'sentinel')
        .map(({ message: what }) => render(what))
        .join();
    };
    expect(said(undefined)).toContain('npm start is still running');
    expect(said(undefined)).not.toContain('exited');
    expect(said(1)).toContain('it has exited');
  },
);

test('the code for ioredis says where a BullMQ program gets its client', () => {
  const [options, listener] = adviceFor(hanging({ name: 'bull:b3JkZXJz' }), 'sentinel');
  expect(listener?.snippets[0]?.line).toBe(IOREDIS_RECONNECT_CODE);
  expect(options && render(options.message)).toContain('as “connection”, with maxRetriesPerRequest: null');
});

const linesFor = (seen: Partial<ClientProgramImpact>): string[] =>
  adviceFor(hanging({ via: 'endpoint', ...seen }), 'sentinel').flatMap(({ snippets: code }) =>
    code.map(({ line }) => line),
  );

const STUCK = { work: 'INCR visits', kind: 'command', on: 'oldMaster' } as const;

test('a timeout is longer than a wait that did not hang', () => {
  const clients = [{ library: 'ioredis', work: ['INCR visits', 'BRPOP jobs'], longestWaitMs: 30_000 }];
  expect(linesFor({ library: 'ioredis', waited: [STUCK], clients })).toEqual(['socketTimeout: 31000']);
});

test('a timeout is not for a client that waits without a limit', () => {
  const clients = [{ library: 'ioredis', work: ['INCR visits', 'BRPOP jobs'], endlessWork: ['BRPOP jobs'] }];
  const advice = adviceFor(
    hanging({ via: 'endpoint', library: 'ioredis', waited: [STUCK], clients }),
    'sentinel',
  );
  expect(advice.map(({ shortMessage: brief }) => brief && render(brief)).join()).toContain(
    'Do not give it to the client that sends BRPOP jobs',
  );
});

test.each([
  ['node-redis 6.4.0', [expect.stringContaining('pingInterval'), nodeRedisPingWatchdogCode(0)]],
  ['', []],
])('beside an ioredis client that has moved, the library “%s” gets its own code', (library, lines) => {
  const clients = [
    { library: 'ioredis 6.2.0', work: ['GET page'], closesAfterMs: 2000, longestWaitMs: 5000 },
    { library, work: ['INCR visits'] },
  ];
  const seen = { library: 'ioredis 6.2.0', behavior: { closesAfterMs: 2000 }, clients };
  expect(linesFor({ ...seen, waited: [{ ...STUCK, library }] })).toEqual(lines);
});

test.each<[Partial<ClientProgramImpact>, string]>([
  [
    { library: 'redis-py', work: ['GET :*:page'], via: 'forwarder' },
    'No setting of Django is known to cure this.',
  ],
  [
    { library: 'jedis', via: 'endpoint', waited: [{ kind: 'subscription', on: 'oldMaster' }] },
    'No code for Jedis is known.',
  ],
])('%j is told that no cure is known', (seen, words) => {
  const advice = adviceFor(hanging(seen), 'sentinel');
  expect(advice.flatMap(({ snippets: code }) => code)).toEqual([]);
  expect(advice.map(({ shortMessage: brief }) => brief && render(brief)).join()).toContain(words);
});

test('a pass says that the messages of an interrupted subscriber are not counted', () => {
  const back = hanging({ ...QUIET, outcome: 'back', silentMs: 4000, work: ['PSUBSCRIBE socket.io#/#*'] });
  expect(render(summarizePrograms([back]))).toContain('Messages that subscribers missed are not counted.');
});

test('code that two programs need is given once', () => {
  const advice = adviceForPrograms(
    ['api', 'jobs'].map((name) => hanging({ name, library: 'ioredis' })),
    'cluster',
  );
  expect(advice.map(({ message: what, snippets: code }) => code[0]?.line ?? render(what))).toEqual([
    'slotsRefreshInterval: 2000',
    'jobs: it needs the same change.',
  ]);
});

test('a program that was started with --spring gets no code for plain Lettuce', () => {
  const advice = adviceFor(hanging({ library: 'Lettuce 6.6.0', builtWith: 'Spring Boot' }), 'sentinel');
  expect(advice.flatMap(({ snippets: code }) => code.map(({ library }) => library))).toEqual(['Spring Boot']);
});

test.each([
  ['SUBSCRIBE news', false],
  ['SUBSCRIBE __keyevent@0__:expired', true],
])('Spring Boot gets a bean for %s, and is told of key events: %s', (work, isTold) => {
  const waited = [{ work, kind: 'subscription', on: 'oldMaster' }] as const;
  const seen = { library: 'Lettuce', builtWith: 'Spring Boot', work: [work], waited };
  const words = adviceFor(hanging(seen), 'sentinel').map(({ shortMessage: brief }) => brief && render(brief));
  expect(linesFor(seen)).toEqual([expect.stringContaining('redisSubscriptionWatchdog')]);
  expect(words.join().includes('notify-keyspace-events')).toBe(isTold);
});

const briefFor = (seen: Parameters<typeof hanging>[0]) =>
  adviceFor(hanging(seen), 'sentinel')
    .map(({ shortMessage: brief }) => brief && render(brief))
    .join(' ');

test('a Lettuce program that may be Spring Boot is told what the bean does not cure', () => {
  const work = 'SUBSCRIBE __keyevent@0__:expired';
  const waited = [{ work, kind: 'subscription', on: 'oldMaster' }] as const;
  expect(briefFor({ library: 'Lettuce', work: [work], waited })).toContain('notify-keyspace-events');
});

test('the read-from property comes with the version that it needs', () => {
  expect(briefFor({ library: 'Lettuce', builtWith: 'Spring Boot' })).toContain('Before Boot 3.5');
});

test('Spring Boot with Jedis gets no code for a pool that it does not create', () => {
  const seen = { library: 'jedis 6.0.0', via: 'endpoint' } as const;
  expect(linesFor(seen)).not.toEqual([]);
  expect(linesFor({ ...seen, builtWith: 'Spring Boot' })).toEqual([]);
  expect(briefFor({ ...seen, builtWith: 'Spring Boot' })).toContain('No setting of Spring Boot');
});

test('the short timeout of a producer does not count for the RQ worker beside it', () => {
  const clients = [{ library: 'redis-py', work: ['BLMOVE rq:queue:default'], longestWaitMs: 405_000 }];
  const seen = { library: 'redis-py', clients, behavior: { closesAfterMs: 2000 }, lostWrites: 23 };
  const waited = [{ work: 'SUBSCRIBE rq:pubsub:*', kind: 'subscription', on: 'oldMaster' }] as const;
  expect(linesFor({ ...seen, waited })).toEqual([expect.stringContaining('--worker-ttl 16')]);
});

test('a program that exits after one READONLY gets the code for both', () => {
  const refusals = [{ node: 'old', code: 'READONLY', times: 1 }];
  const refused = hanging({
    library: 'node-redis',
    via: 'endpoint',
    ending: 'refused',
    node: 'old',
    refusals,
  });
  const linesAfter = (exitCode?: number) =>
    linesFor(withProgramRunState(refused, { command: 'node', exitCode }));
  const [handler, readOnly] = [expect.stringContaining("on('error'"), expect.stringContaining('READONLY')];
  expect(linesAfter(1)).toEqual([handler, readOnly]);
  expect(linesAfter()).toEqual([readOnly]);
});
