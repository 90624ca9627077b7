import { expect, test } from 'vitest';
import { parseServerConfiguration } from '../../../../src/core/startup/configuration';
import { persistenceAfterRestart } from '../../../../src/topologies/nodes/persistence';

test.each([
  ['', 'rdb'],
  ['save 900 1\nappendonly yes', 'aof'],
  ['save 900 1\nsave ""', 'none'],
  ['save ""\nsave 900 1', 'rdb'],
  ['appendonly no\ninclude /other.conf', undefined],
])('a server configured with %j keeps its data as %s', (file, persistence) => {
  expect(parseServerConfiguration(file).persistence).toBe(persistence);
});

test.each([
  // Turned off with CONFIG SET: at the next start, the server would load an outdated file.
  [false, true, 'aof', 'none'],
  [false, false, 'rdb', 'none'],
  // Turned on with CONFIG SET: at the next start, the server would not load the file.
  [true, false, 'none', 'none'],
  [true, true, 'rdb', 'rdb'],
  [true, false, 'aof', 'aof'],
  [true, false, undefined, 'aof'],
  [false, true, undefined, 'rdb'],
] as const)(
  'append-only file %s, snapshots %s, started with %s: has %s after a restart',
  (appendOnlyFile, snapshots, atStart, expected) => {
    expect(persistenceAfterRestart({ writesAof: appendOnlyFile, writesRdb: snapshots }, atStart)).toBe(
      expected,
    );
  },
);

test('a server that does not tell is judged by its configuration, and without one it may lose everything', () => {
  expect(persistenceAfterRestart(undefined, 'aof')).toBe('aof');
  expect(persistenceAfterRestart(undefined, undefined)).toBe('none');
});
