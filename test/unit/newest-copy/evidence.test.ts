import { expect, test } from 'vitest';
import { hasLastCommands } from '../../../src/domain/newest-copy/copies';
import { historyIn } from '../../../src/domain/newest-copy/data-history';

const commands = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => `*2\r\n$4\r\nINCR\r\n$8\r\ncount:${from + i}\r\n`).join('');

test.each([
  ['more', commands(120, 201), true],
  ['the same', commands(120, 200), true],
  [
    'the same, around a restart',
    `${commands(120, 198)}*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n${commands(198, 200)}`,
    true,
  ],
  ['less', commands(120, 199), false],
  ['only what came later', commands(200, 300), false],
])('an append-only file that has %s', (_, file, expected) => {
  expect(hasLastCommands(file, commands(100, 200))).toBe(expected);
});

test('the end of a file tells nothing if it occurs twice, in either file', () => {
  const end = commands(100, 200);
  expect(hasLastCommands(end + end, end)).toBe(false);
  expect(hasLastCommands(end, end + commands(1, 2) + end)).toBe(false);
  expect(hasLastCommands(end, '')).toBe(false);
});

const second = (i: number) => Date.UTC(2026, 0, 1, 12, 0, 10 + i);
/** One line a second, from a server whose clock is eight hours ahead. */
const read = (role: string, ...lines: string[]) =>
  historyIn(
    lines
      .map((line, i) => `2026-01-01T12:00:${10 + i}.004Z 1:${role} 01 Jan 2026 20:00:${10 + i}.000 ${line}`)
      .join('\n'),
    (host) => host,
  );

const READY = '* Ready to accept connections tcp';
const EXIT = '# Redis is now ready to exit, bye bye...';

test.each([
  ['saved its snapshot', ['* Saving the final RDB snapshot before exiting.', EXIT], 'disk', 0],
  ['was killed, and loads a snapshot', ['* Background saving started', '* DB saved on disk'], 'disk', 4],
  [
    'was killed, and loads its append-only file',
    ['* Background saving started', '* DB saved on disk'],
    'append only file',
    0,
  ],
  [
    'had its append-only file turned off',
    ['* Saving the final RDB snapshot before exiting.', EXIT],
    'append only file',
    4,
  ],
])('the log shows whether a master that %s has lost data', (_, end, file, since) => {
  expect(read('M', READY, ...end, `* DB loaded from ${file}: 0.001 seconds`, READY)?.intactSince).toBe(
    second(since),
  );
});

test('a replica has its data from the last master that answered, not from the last that it tried', () => {
  const history = read(
    'S',
    '* Connecting to PRIMARY a:6379',
    '* Trying a partial resynchronization (request 1:1).',
    '* Successful partial resynchronization with primary.',
    '* Connection with primary lost.',
    '* Connecting to PRIMARY b:6379',
  );
  expect(history?.sync).toEqual({ source: 'a', at: second(1), until: second(3) });
});

test('a log with only warnings tells nothing', () => {
  expect(read('M', '# Server initialized', EXIT)).toBeUndefined();
});
