import { parseEnv } from 'node:util';
import { expect, test } from 'vitest';
import { type EnvFormat, envAssignmentLines } from '../../../src/cli/user-program/env-formats';

test('a .env file is read back unchanged, and has quotes only where it needs them', () => {
  const variables = {
    URL: 'redis://:a%20b@127.0.0.1:1',
    MAP: '{"a":1}',
    A: ' $x #\\n',
    B: "it's",
    FILE: 'C:\\new\\ca.crt',
  };
  const lines = envAssignmentLines(variables, 'dotenv');
  expect(parseEnv(lines.join('\n'))).toEqual(variables);
  expect(lines[0]).toBe(`URL=${variables.URL}`);
});

test.each<[EnvFormat, string, string]>([
  ['sh', "a'$b", "export A='a'\\''$b'"],
  ['powershell', "a'$b’", "$env:A = 'a''$b' + [char]8217 + ''"],
  ['cmd', '%20"&b^', '@set A=%%20^"^&b^^'],
])('%s takes %s as text', (format, value, line) => {
  expect(envAssignmentLines({ A: value }, format)).toEqual([line]);
});

test('a value that a format cannot hold is refused', () => {
  expect(() => envAssignmentLines({ A: 'a\nb' }, 'cmd')).toThrow('A contains characters');
  expect(() => envAssignmentLines({ A: `'"` }, 'dotenv')).toThrow('A contains characters');
});
