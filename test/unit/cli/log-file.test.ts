import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { withLogFile } from '../../../src/core/log-file';
import { silentLog } from '../../../src/core/model/log';
import { projectDir } from '../../lab/paths';
import { tryRun } from '../../lab/run';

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

test('the command line reports an unwritable log file once, even without --verbose', async () => {
  const env = { ...process.env, TOPOLOGY_LAB_LOG_FILE: folder };
  const args = ['dist/command-line.js', 'ls', '--engine', `unix://${join(folder, 'no-engine.sock')}`];
  const { stderr } = await tryRun(process.execPath, args, { cwd: projectDir, env, timeoutMs: 30_000 });
  expect(stderr.match(/TOPOLOGY_LAB_LOG_FILE names a file that cannot be written/g)).toHaveLength(1);
});
