import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { withLogFile } from '../../../src/app/log-file';
import { silentLog } from '../../../src/domain/log';

const folder = mkdtempSync(join(tmpdir(), 'log-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('the log file gets the details, without secrets', () => {
  const file = join(folder, 'lab.log');
  withLogFile(silentLog, { TOPOLOGY_LAB_LOG_FILE: file }).debug('connecting to redis://app:hunter22@db:6379');
  expect(readFileSync(file, 'utf8')).toMatch(/\[debug\] connecting to redis:.*db:6379\n$/);
  expect(readFileSync(file, 'utf8')).not.toContain('hunter22');
});

test('a log file that cannot be written is reported once, and the log goes on', () => {
  const said: string[] = [];
  const shown = { ...silentLog, warn: (message: string) => void said.push(message) };
  const log = withLogFile(shown, { TOPOLOGY_LAB_LOG_FILE: join(folder, 'missing', 'lab.log') });
  log.warn('first');
  log.warn('second');
  expect(said).toEqual(['first', expect.stringMatching(/TOPOLOGY_LAB_LOG_FILE .*ENOENT/), 'second']);
});
