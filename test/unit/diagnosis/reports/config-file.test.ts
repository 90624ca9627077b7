import { describe, expect, test } from 'vitest';
import { SECRET_MASK } from '../../../../src/core/model/mask';
import {
  findRuntimeConfigChanges,
  maskedConfigLines,
} from '../../../../src/diagnosis/reports/config-section';

const file = `# comment
port 7000

maxmemory 64mb
dir "/data"
save 900 1 300 10
client-output-buffer-limit replica 256mb 64mb 60
requirepass "s3cret word"
`;

test('comments and empty lines of a file are left out, and its password is masked', () => {
  expect(maskedConfigLines(file)).toEqual([
    'port 7000',
    'maxmemory 64mb',
    'dir "/data"',
    'save 900 1 300 10',
    'client-output-buffer-limit replica 256mb 64mb 60',
    `requirepass ${SECRET_MASK}`,
  ]);
});

describe('changes since', () => {
  const same = new Map([
    ['port', '7000'],
    ['maxmemory', String(64 * 1024 ** 2)],
    ['dir', '/data'],
    ['save', '900 1 300 10'],
    ['client-output-buffer-limit', 'normal 0 0 0 replica 268435456 67108864 60 pubsub 0 0 0'],
    ['requirepass', 's3cret word'],
    ['maxclients', '10000'],
    ['unheard-of', '7'],
  ]);

  test('the same value in another notation is no change', () =>
    expect(findRuntimeConfigChanges(file, same)).toEqual([]));

  test('a value that differs from the file, or from a known default, is reported', () => {
    const running = new Map([...same, ['maxmemory', '100'], ['maxclients', '50']]);
    expect(findRuntimeConfigChanges(file, running)).toEqual([
      { directive: 'maxmemory', isSetInFile: true, startupValue: '64mb', runningValue: '100' },
      { directive: 'maxclients', isSetInFile: false, startupValue: '10000', runningValue: '50' },
    ]);
  });

  test('a changed password is reported with both values masked', () => {
    const [change] = findRuntimeConfigChanges(file, new Map([...same, ['requirepass', 'other']]));
    expect(change).toEqual({
      directive: 'requirepass',
      isSetInFile: true,
      startupValue: SECRET_MASK,
      runningValue: SECRET_MASK,
    });
  });
});

test('a password that reads like prose or like a placeholder is hidden too', () => {
  expect(
    maskedConfigLines('requirepass "<abc>"\nsentinel auth-pass m failed\nsentinel sentinel-pass pair'),
  ).toEqual(['requirepass •••', 'sentinel auth-pass m •••', 'sentinel sentinel-pass •••']);
});
