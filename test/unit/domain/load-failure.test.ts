import { expect, test } from 'vitest';
import { lastComplaint, loadFailure } from '../../../src/domain/load-failure';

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
  const { why } = loadFailure('node', 'redis:8', output);
  expect(why).toContain('maxmemory-polcy');
  expect(why).not.toContain('<');
});

test('a server that was killed while it loaded has no complaint', () => {
  expect(lastComplaint(BANNERS + logged('* Loading RDB produced by version 8.0.2'))).toBeUndefined();
});

test('a crash is called one, instead of quoting the end of its report', () => {
  const output = [
    '*** Preparing to test memory region 7fa709e04000 (12288 bytes)',
    '.O.O.O',
    '=== REDIS BUG REPORT END. Make sure to include from START to END. ===',
    '  Suspect RAM error? Use redis-server --test-memory to verify it.',
  ].join('\n');
  expect(loadFailure('node', 'redis:8', output).why).toBe('the server crashed');
});
