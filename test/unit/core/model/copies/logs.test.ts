import { expect, test } from 'vitest';
import { endOfStream } from '../../../../../src/core/model/copies/copy';
import { parseDataHistory } from '../../../../../src/core/model/copies/read-log';

const second = (i: number) => Date.UTC(2026, 0, 1, 12, 0, 10 + i);
const at = (replicationId: string, offset: number) => ({ replicationId, offset });

/** One line a second, from a server whose clock is eight hours ahead. Each begins with its role and its level. */
const logOf = (...lines: string[]) =>
  lines
    .map(
      (line, i) =>
        `2026-01-01T12:00:${10 + i}.004Z 1:${line[0]} 01 Jan 2026 20:00:${10 + i}.000 ${line.slice(2)}`,
    )
    .join('\n');
const read = (...lines: string[]) => parseDataHistory(logOf(...lines));

const start = (role: string, file?: string) => [
  `${role} * Server initialized`,
  ...(file ? [`${role} * DB loaded from ${file}: 0.001 seconds`] : []),
  `${role} * Ready to accept connections tcp`,
];
const exit = (role: string, saving = 'Calling fsync() on the AOF file.') => [
  `${role} * ${saving}`,
  `${role} # Redis is now ready to exit, bye bye...`,
];
const AOF = 'append only file';
const LEADS = [...start('M'), "M * Replication backlog created, my new replication IDs are 'x' and '0000'"];
const COPIES = [
  'S * Connecting to MASTER a:6379',
  'S * Full resync from master: x:14',
  'S * MASTER <-> REPLICA sync: Flushing old data',
  'S * MASTER <-> REPLICA sync: Finished with success',
];
const SNAPSHOT = 'Saving the final RDB snapshot before exiting.';

test.each([
  ['saved its snapshot', exit('M', SNAPSHOT), 'disk', true],
  ['closed its append-only file', exit('M'), AOF, true],
  ['was killed, and loads a snapshot', ['M * DB saved on disk'], 'disk', false],
  ['was killed, and loads its append-only file', [], AOF, false],
  ['had its append-only file turned off', exit('M', SNAPSHOT), AOF, false],
  ['finds no file', exit('M'), undefined, false],
])('the log shows whether a master that %s still has all of its stream', (_, end, file, hasAll) => {
  expect(read(...LEADS, ...end, ...start('M', file))?.reaches).toEqual(hasAll ? [endOfStream('x')] : []);
});

test('a stream that a restarted master begins includes the one before', () => {
  const again = "M * Replication backlog created, my new replication IDs are 'y' and '0000'";
  expect(read(...LEADS, ...exit('M'), ...start('M', AOF), again)?.positionLinks).toEqual([
    { from: at('y', 0), to: endOfStream('x') },
  ]);
});

test.each([
  ['stays a replica', [...exit('S'), ...start('S', AOF)], [endOfStream('x')]],
  ['is killed', start('S', AOF), [endOfStream('x')]],
  ['starts as a master', [...exit('S'), ...start('M', AOF)], []],
  ['is a master in any line', ['M # Accepting client connection: error'], []],
  ['drops its data for another synchronization', ['S * MASTER <-> REPLICA sync: Flushing old data'], []],
  [
    'starts in a cluster, as a master that never accepts writes',
    [
      ...exit('S'),
      'C # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo',
      'M * Node configuration loaded, I am 1',
      ...start('M', AOF),
      'S * Cluster state changed: ok',
    ],
    [endOfStream('x')],
  ],
  [
    'starts in a cluster, and serves slots',
    [
      ...exit('S'),
      'C # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo',
      'M * Node configuration loaded, I am 1',
      ...start('M', AOF),
      'M * Cluster state changed: ok',
    ],
    [],
  ],
])('the log shows whether a replica that %s has no writes of its own', (_, then, endsAt) => {
  expect(read(...start('S'), ...COPIES, ...then)?.endsAt).toEqual(endsAt);
});

test('a master whose backlog was freed has writes outside its stream', () => {
  expect(read(...LEADS)?.endsAt).toEqual([endOfStream('x')]);
  expect(read(...LEADS, 'M * Replication backlog freed after 3600 seconds')?.endsAt).toEqual([]);
});

test('a former master tells where its stream has ended, and what continues it', () => {
  const history = read(
    ...LEADS,
    'S * Connecting to PRIMARY b:6379',
    'S * Trying a partial resynchronization (request x:51).',
    'S * Successful partial resynchronization with primary.',
    'S * Primary replication ID changed to y',
    'S * Connection with primary lost.',
    'S * Connecting to PRIMARY c:6379',
  );
  expect(history).toMatchObject({
    lastMasterAddress: 'b:6379',
    endsAt: [endOfStream('y')],
    lastMasterContactAt: second(7),
  });
  expect(history?.positionLinks).toEqual([
    { from: at('x', 50), to: endOfStream('x') },
    { from: at('y', 50), to: at('x', 50) },
  ]);
});

test('the snapshot names the stream of a synchronization over an RDB channel, unless the node has been a master since', () => {
  const lines = [
    'S * Connecting to MASTER a:6379',
    'S * Trying a partial resynchronization (request old:9).',
    'S * PSYNC is not possible, initialize RDB channel.',
    'S * MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF to disk',
    'S * MASTER <-> REPLICA sync: Finished with success',
  ];
  expect(parseDataHistory(logOf(...lines))?.endsAt).toEqual([]);
  expect(parseDataHistory(logOf(...lines), at('x', 7))?.endsAt).toEqual([endOfStream('x')]);
  const promoted =
    'M * Setting secondary replication ID to x, valid up to offset: 21. New replication ID is y';
  expect(parseDataHistory(logOf(...lines, promoted), at('y', 90))?.positionLinks).toEqual([
    { from: at('y', 20), to: at('x', 20) },
  ]);
});

test.each([
  ['was in sync', [], 2, ['b:6379', 'c:6379']],
  ['had left', ['M * Connection with replica c:6379 lost.'], 1, ['b:6379']],
  ['was lagging', ['M * Lagging replica c:6379 reported offset 9 behind master'], 1, ['b:6379']],
])(
  'the log shows which replicas were in sync at a master’s shutdown, if the second %s',
  (_, lines, count, replicas) => {
    const history = read(
      ...LEADS,
      'M * Synchronization with replica b:6379 succeeded',
      'M * Partial resynchronization request from c:6379 accepted. Sending 0 bytes',
      ...lines,
      `M * ${count} of 2 replicas are in sync when shutting down.`,
    );
    expect(history?.syncedShutdown).toMatchObject({ replicationId: 'x', replicas });
  },
);

test('a log with only warnings tells nothing', () => {
  expect(read('M # Server initialized', 'M # Redis is now ready to exit, bye bye...')).toBeUndefined();
});

test('a replica that is promoted after a failed synchronization does not continue its former stream', () => {
  const promoted =
    'M * Setting secondary replication ID to x, valid up to offset: 21. New replication ID is y';
  const failed = ['S * Full resync from master: z:0', 'S * MASTER <-> REPLICA sync: Flushing old data'];
  expect(read(...COPIES, promoted)?.positionLinks).toContainEqual({ from: at('y', 20), to: at('x', 20) });
  expect(read(...COPIES, ...failed, promoted)?.positionLinks).toEqual([]);
});

test('the snapshot of an interrupted synchronization does not name the stream of the one before', () => {
  const sync = [
    'S * Connecting to MASTER a:6379',
    'S * PSYNC is not possible, initialize RDB channel.',
    'S * MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF to disk',
    'S * MASTER <-> REPLICA sync: Flushing old data',
  ];
  const between = [
    'S * MASTER <-> REPLICA sync: Finished with success',
    'S * Trying a partial resynchronization (request x:51).',
  ];
  expect(parseDataHistory(logOf(...sync, ...between, ...sync), at('y', 7))?.positionLinks).toEqual([]);
});
