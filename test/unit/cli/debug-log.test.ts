import { expect, onTestFinished, test, vi } from 'vitest';
import { createDebugLog } from '../../../src/cli/core/debug-log';

function standardError(): () => string {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  return () => write.mock.calls.map(([line]) => line).join('');
}

test.each([
  [undefined, []],
  ['testcontainers*', []],
  ['redis.topology.lab', []],
  ['redis-topology-lab', ['WARN']],
  ['express:*, redis-topology-lab*', ['WARN', 'DEBUG']],
  ['redis-topology-lab:*', ['DEBUG']],
  ['*,-*:debug', ['WARN']],
  ['* -redis-*', []],
])('DEBUG=%s prints %j', (patterns, levels) => {
  const printed = standardError();
  const log = createDebugLog(patterns);
  log.warn('a');
  log.debug('b');
  expect(printed().match(/WARN|DEBUG/g) ?? []).toEqual(levels);
});

test('the log has no passwords', () => {
  const printed = standardError();
  createDebugLog('*').warn('CONFIG SET masterauth s3cret failed on redis://:s3cret@cache');
  expect(printed()).toMatch(
    / redis-topology-lab \[WARN\] CONFIG SET masterauth ••• failed on redis:\/\/:•••@cache\n$/,
  );
});
