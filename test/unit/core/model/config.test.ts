import { expect, test } from 'vitest';
import { parseConfigNumber, requirepassIn } from '../../../../src/core/model/config/directives';
import { applyConfigChange } from '../../../../src/core/model/config/edit';
import { defaultSpec } from '../../../../src/core/model/spec';
import { findRuntimeConfigChanges } from '../../../../src/diagnosis/reports/config-section';
import { changedExtraDirectives } from '../../../../src/topologies/apply/settings';

test('another spelling of a directive is no change, and another value is one change', () => {
  const spec = (line: string) => ({ ...defaultSpec('replication', 't', 'redis:8'), extraConfig: [line] });
  expect(changedExtraDirectives(spec('slave-priority 5'), spec('Replica-Priority "5"'))).toEqual([]);
  expect(changedExtraDirectives(spec('slave-priority 5'), spec('replica-priority 6'))).toEqual([
    'replica-priority',
  ]);
});

test('a setting that a file has under its old name was not changed at run time', () => {
  const running = new Map([
    ['slave-priority', '5'],
    ['replica-priority', '5'],
  ]);
  expect(findRuntimeConfigChanges('slave-priority 5\n', running)).toEqual([]);
});

test('a change finds the name that Valkey writes, and keeps comments, empty lines and every byte', () => {
  const change = { directivesToRemove: ['masterauth'], linesToAdd: ['masterauth \xc3\xa0'] };
  expect(applyConfigChange('# masterauth\n\nprimaryauth old\nport 1\n', change)).toBe(
    '# masterauth\n\nport 1\nmasterauth \xc3\xa0\n',
  );
});

test('of several passwords, the last one counts', () => {
  expect(requirepassIn('requirepass old\nREQUIREPASS "new one"\n')).toBe('new one');
});

test('units of memory are powers of 1000 without a b, and of 1024 with it', () => {
  const values = ['7', '-1', '7b', '1k', '1KB', '2m', '2mb', '1gb', '', '1 k', 'kb'];
  expect(values.map(parseConfigNumber)).toEqual([
    7,
    -1,
    7,
    1000,
    1024,
    2e6,
    2 ** 21,
    2 ** 30,
    undefined,
    undefined,
    undefined,
  ]);
});
