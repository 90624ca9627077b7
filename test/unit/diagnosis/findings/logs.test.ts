import { describe, expect, test } from 'vitest';
import {
  MAX_LOG_LINES,
  MAX_LOG_MESSAGE_LENGTH,
  parseServerLog,
} from '../../../../src/core/model/parse/parse-log';
import {
  FATAL_ERROR_EXPLANATIONS,
  findLogMessageExplanation,
} from '../../../../src/diagnosis/logs/known-messages';
import {
  findFatalLine,
  findLastFatalLine,
  findLinkErrorLine,
  findUnresolvedHostnames,
} from '../../../../src/diagnosis/logs/log-causes';
import { pickOne, randomNumbers } from '../../../lab/random';

const TIME = '03 Mar 2025 10:00:00.000';
const warning = (message: string): string => `1:M ${TIME} # ${message}`;
const notice = (message: string): string => `1:M ${TIME} * ${message}`;
const bitnami = (level: string, message: string): string =>
  `\x1b[38;5;6mredis \x1b[38;5;5m10:00:00.12 \x1b[0m\x1b[38;5;1m${level}\x1b[0m ==> ${message}`;
const rejected = (line: string, reason = 'Bad directive or wrong number of arguments'): string[] => [
  '',
  '*** FATAL CONFIG FILE ERROR (Redis 8.0.2) ***',
  'Reading the configuration file, at line 2',
  `>>> '${line}'`,
  reason,
];
const parse = (lines: readonly string[]) => parseServerLog(lines.join('\n'));

const START = [
  warning('WARNING Memory overcommit must be enabled!'),
  notice('oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo'),
];
const SERVING = [...START, notice('Ready to accept connections tcp')];
const STOPPED = [...SERVING, warning('Redis is now ready to exit, bye bye...')];
const failedStart = (...messages: string[]): string[] => [...START, ...messages.map(warning)];

const EXITS: [cause: string, log: string[]][] = [
  ['resolve a host name', rejected('sentinel monitor m master 6379 2', "Can't resolve instance hostname.")],
  ['rejects a line', rejected('apendonly yes')],
  ['not started as a sentinel', rejected('sentinel myid 1', 'sentinel directive while not in sentinel mode')],
  [
    'does not recognize a setting',
    failedStart(
      'Unresolved Configuration(s) Detected:',
      ">>> 'apendonly yes'",
      'Module Configuration detected: aborting',
    ),
  ],
  ['is missing', rejected('dir /nowhere', 'No such file or directory')],
  [
    'RDB format',
    failedStart(
      "Can't handle RDB format version 12",
      'Fatal error loading the DB: Invalid argument. Exiting.',
    ),
  ],
  [
    'already in use',
    failedStart(
      'Warning: Could not create server TCP listening socket *:6379: bind: Address already in use',
      'Failed listening on port 6379 (tcp), aborting.',
    ),
  ],
  ['no permission', failedStart("Can't open or create append-only dir appendonlydir: Permission denied")],
  [
    'append-only file is damaged',
    failedStart('Bad file format reading the append only file a.aof: make a backup'),
  ],
  [
    'a part of its append-only file is missing',
    failedStart(
      'Unable to obtain the AOF file appendonly.aof.1.base.rdb length. stat: No such file or directory',
    ),
  ],
  [
    'needs a module or command',
    failedStart(
      "Error reading the append only file appendonly.aof.1.incr.aof, error: unknown command 'BF.ADD'",
    ),
  ],
  [
    'can write to',
    failedStart('Sentinel config file /s.conf is not writable: Permission denied. Exiting...'),
  ],
  [
    'crashed',
    [
      ...SERVING,
      warning('Redis 8.0.2 crashed by signal: 11, si_code: 1'),
      'used_memory:1',
      '=== REDIS BUG REPORT END. ===',
      'Some other issues could be detected by redis-server --check-system',
    ],
  ],
  ['no permission', ["chown: changing ownership of '.': Operation not permitted"]],
  ['this machine', ['exec /usr/local/bin/docker-entrypoint.sh: exec format error']],
  [
    'requires a password',
    [
      bitnami('INFO ', 'Welcome to the Bitnami redis container'),
      bitnami('ERROR', 'The REDIS_PASSWORD environment variable is empty or not set.'),
    ],
  ],
  [
    'cannot reach another node',
    [
      bitnami('INFO ', 'Configuring replication mode'),
      'timeout reached before the port went into state "inuse"',
    ],
  ],
];

const causeOf = (lines: readonly string[]): string | undefined =>
  findLogMessageExplanation(findFatalLine(parse(lines)), FATAL_ERROR_EXPLANATIONS)?.cause.key;

test.each(EXITS)('the cause of an exit is found in the log: %s', (cause, log) => {
  expect(causeOf(log)).toContain(cause);
});

test('an unknown fatal line is quoted, and a log without one yields nothing', () => {
  expect(findFatalLine(parse([...STOPPED, 'The vault is sealed']))).toBe('The vault is sealed');
  expect(findFatalLine(parse(failedStart('The moon is in the wrong phase')))).toBe(
    'The moon is in the wrong phase',
  );
  expect(findFatalLine(parse(STOPPED))).toBeUndefined();
  expect(
    findFatalLine(parse([...SERVING, warning('Connection with replica 10.0.0.3:6379 lost.')])),
  ).toBeUndefined();
  expect(findFatalLine(parse([...SERVING, warning("Failed to resolve hostname 'master'")]))).toBeUndefined();
});

test('an error on stderr is found wherever the engine puts a line from stdout', () => {
  const error = rejected('sentinel monitor m master 6379 2', "Can't resolve instance hostname.");
  for (let i = 0; i <= error.length; i++) {
    const log = error.toSpliced(i, 0, warning("Failed to resolve hostname 'master'"));
    expect(findFatalLine(parse(log))).toMatch(/line 2 .*'sentinel monitor .* instance hostname/);
  }
});

test('a container that was just restarted is explained by its previous run', () => {
  expect(findLastFatalLine(parse([...failedStart('Fatal error'), ...START]))).toBe('Fatal error');
});

test('a link error is the most specific line of the latest failed attempt, until one succeeds', () => {
  const connecting = notice('Connecting to PRIMARY master:6379');
  const log = [
    ...[connecting, warning('Unable to AUTH to PRIMARY: -WRONGPASS invalid username-password pair')],
    ...[
      connecting,
      warning("Can't handle RDB format version 12"),
      warning('Failed trying to load the PRIMARY synchronization DB'),
    ],
    connecting,
  ];
  expect(findLinkErrorLine(parse(log))).toBe("Can't handle RDB format version 12");
  expect(
    findLinkErrorLine(parse([...log, notice('PRIMARY <-> REPLICA sync: Finished with success')])),
  ).toBeUndefined();
});

test.each([
  ['master', ['master']],
  ['10.0.0.2', []],
])('a failure to connect to %s is a failed lookup only for a name', (host, names) => {
  const log = [
    notice(`Connecting to MASTER ${host}:6379`),
    warning('Unable to connect to MASTER: Invalid argument'),
  ];
  expect([...findUnresolvedHostnames(parse(log)).keys()]).toEqual(names);
});

test('a failed lookup counts until the TILT mode that it caused has been over for a while', () => {
  const at = (time: string, message: string) => `1:X 03 Mar 2025 10:${time} # ${message}`;
  const namesIn = (log: string[]) => [...findUnresolvedHostnames(parse(log)).keys()];
  const failed = at('00:00.000', "Failed to resolve hostname 'master'");
  const tilted = [
    failed,
    at('00:10.008', '+tilt #tilt mode entered'),
    at('00:40.028', '-tilt #tilt mode exited'),
  ];
  expect(namesIn(tilted)).toEqual(['master']);
  expect(namesIn([...tilted, at('01:15.000', '+new-epoch 1')])).toEqual([]);
  expect(namesIn([failed, at('00:40.028', '+new-epoch 1')])).toEqual([]);
});

describe.each([1, 2, 3])('random logs with seed %i', (seed) => {
  const FORMATS: readonly ((message: string) => string)[] = [
    warning,
    (message) => `7:S 2025-03-03T11:00:00.000+01:00 # ${message}\r`,
    (message) => `7:X 1740996000000 # ${message}`,
    (message) => `pid=1 role=primary timestamp="${TIME}" level=warning message="${message}"`,
    (message) => JSON.stringify({ pid: 1, role: 'primary', timestamp: TIME, level: 'warning', message }),
  ];

  function generator() {
    const random = randomNumbers(seed);
    const pick = <T>(among: readonly T[]): T => pickOne(among, random()) as T;
    const upTo = <T>(most: number, make: () => T): T[] => Array.from({ length: 1 + random() * most }, make);
    return { random, pick, upTo };
  }

  test('every format yields the same entry', () => {
    const { pick, upTo } = generator();
    for (let i = 0; i < 200; i++) {
      const message = upTo(12, () => pick(['Error', '#', '*', '-', '"a"', 'C:\\x', '键', '1:M', '==>'])).join(
        ' ',
      );
      expect(parseServerLog(pick(FORMATS)(message))).toEqual([
        { level: 'warning', at: 1_740_996_000_000, message },
      ]);
    }
  });

  test('any text yields a bounded number of bounded, printable lines', () => {
    const { random, pick, upTo } = generator();
    const pieces = [
      ...EXITS.flatMap(([, log]) => log),
      '\x1b]52;c;',
      '\u202e',
      '\0',
      '\r',
      '"',
      'x '.repeat(400),
    ];
    const piece = () => (random() < 0.5 ? pick(pieces) : String.fromCharCode(random() * 0x3000));
    for (let i = 0; i < 5; i++) {
      const entries = parse(upTo(3 * MAX_LOG_LINES, () => upTo(6, piece).join('')));
      expect(entries.length).toBeLessThanOrEqual(MAX_LOG_LINES);
      expect(
        entries.filter(
          ({ message }) => message.length > MAX_LOG_MESSAGE_LENGTH || /[\p{Cc}\p{Cf}]/u.test(message),
        ),
      ).toEqual([]);
      expect([undefined, ...entries.map(({ message }) => message)]).toContain(findFatalLine(entries));
    }
  });

  test('no part of a password is kept', () => {
    const { pick, upTo } = generator();
    for (let i = 0; i < 300; i++) {
      const secret = upTo(4, () => `Zq${pick(['', '$', '#', '-', '=', 'é'])}`).join('');
      const log = pick([
        rejected(
          `${pick(['requirepass', 'requirpass', 'masterauht', 'sentinel auth-pass', 'user app on'])} ${secret} ${secret}`,
        ),
        [`+ exec redis-server --masterauth\t${secret}`],
        [pick(FORMATS)(`${'x'.repeat(pick([1, MAX_LOG_MESSAGE_LENGTH - 16]))} redis://app:${secret}@master`)],
        [bitnami('DEBUG', `REDIS_PASSWORD=\x1b[1m${secret}`)],
      ]);
      expect(JSON.stringify(parse(log))).not.toContain('Zq');
    }
  });

  test('earlier runs do not change the cause', () => {
    const { pick, upTo } = generator();
    for (let i = 0; i < 300; i++) {
      const [cause, last] = pick(EXITS);
      const log = [...upTo(4, () => pick([STOPPED, SERVING, pick(EXITS)[1]])).flat(), ...last];
      expect(causeOf(log), log.join('\n')).toContain(cause);
    }
  });
});
