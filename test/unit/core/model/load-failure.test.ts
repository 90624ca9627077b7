import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import {
  findStartupError,
  hasLoggedFatalError,
  hasRejectedRdb,
  rdbLoadFailure,
} from '../../../../src/topologies/nodes/load-failure';

const logged = (...entries: string[]): string =>
  entries.map((entry) => `1:M 28 Dec 2026 07:00:00.000 ${entry}\n`).join('');

const BANNERS = logged(
  '# WARNING Memory overcommit must be enabled! Without it, a background save or replication may fail under low memory condition.',
  '* <bf> RedisBloom version 8.10.0 (Git=unknown)',
  '* <bf> \t{ bf-error-rate       :      0.01 }',
  '* <ReJSON> version: 81000 git sha: unknown branch: unknown',
);

test('the reason for an exit is a warning, not the banner of a module', () => {
  const output =
    BANNERS +
    logged(
      '# Unresolved Configuration(s) Detected:',
      "#  >>> 'maxmemory-polcy allkeys-lru'",
      '# Module Configuration detected without loadmodule directive or no ApplyConfig call: aborting',
    );
  const { why } = rdbLoadFailure('node', 'redis:8', output);
  expect(why).toContain('maxmemory-polcy');
  expect(why).not.toContain('<');
});

test('a server that was killed while it loaded has no complaint', () => {
  expect(findStartupError(BANNERS + logged('* Loading RDB produced by version 8.0.2'))).toBeUndefined();
});

test('a crash is called one, instead of quoting the end of its report', () => {
  const output = [
    '*** Preparing to test memory region 7fa709e04000 (12288 bytes)',
    '.O.O.O',
    '=== REDIS BUG REPORT END. Make sure to include from START to END. ===',
    '  Suspect RAM error? Use redis-server --test-memory to verify it.',
  ].join('\n');
  expect(rdbLoadFailure('node', 'redis:8', output).why).toBe('the server crashed');
});

test.each([
  ['Invalid or unsupported RDB stream envelope', 'compressed in a way that this image cannot read'],
  ['Corrupt streaming-compressed RDB input', 'truncated or damaged'],
  ...[
    'Stream listpacks loading failed.',
    'Stream master ID loading failed: invalid encoding or I/O error.',
    'Error reading the consumer group name from Stream',
    'Error reading the consumer name from Stream group.',
  ].map((words) => [
    `Internal error in RDB reading offset 0, function at rdb.c:2355 -> ${words}`,
    'truncated or damaged',
  ]),
  ['Wrong signature trying to load DB from file', 'needs Valkey 9.2 or later'],
])('"%s" is explained', (message, advice) => {
  const output = logged(`# ${message}`, '# Fatal error loading the DB, check server logs. Exiting.');
  const { why, next } = rdbLoadFailure('node', 'valkey/valkey:9', output);
  expect(why).toBe(message);
  expect(next && render(next)).toContain(advice);
});

const INTERNAL = '# Internal error in RDB reading offset 9, function at rdb.c:1 ->';

test.each([
  ['* Loading RDB produced by version 8.0.2', false, false],
  ['=== REDIS BUG REPORT START: Cut & paste starting from here ===', true, false],
  [`${INTERNAL} Unexpected EOF reading RDB file`, true, false],
  [`${INTERNAL} Stream listpacks loading failed.`, true, false],
  [`${INTERNAL} Unknown RDB encoding type 99`, true, true],
  [`${INTERNAL} Short read. Failure loading rdb format from socket, resuming operation.`, false, false],
])('after “%s”, the server is lost: %s; more of the file would not help: %s', (line, isLost, isFinal) => {
  const output = BANNERS + logged(line);
  expect([hasLoggedFatalError(output), hasRejectedRdb(output)]).toEqual([isLost, isFinal]);
});
