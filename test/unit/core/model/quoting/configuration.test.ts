import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { requirepassIn } from '../../../../../src/core/model/config/directives';
import { quoteConfigArg, quoteConfigString, splitConfigLine } from '../../../../../src/core/model/quoting';

test('what is written as a word of a configuration file is one word in one line, and read back', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.boolean(), (value, bare) => {
      const line = `masterauth ${bare && value !== '' ? quoteConfigArg(value) : quoteConfigString(value)} end`;
      expect(line).not.toMatch(/[\n\r\0]/);
      expect(splitConfigLine(line)).toEqual(['masterauth', value, 'end']);
    }),
    { numRuns: 1000 },
  );
});

test.each([
  // As CONFIG REWRITE writes it (sdscatrepr in sds.c).
  ['requirepass "p\\xc3\\xa4ss\\x0a\\n\\t\\\\\\""', 'päss\n\n\t\\"'],
  ["requirepass 'it\\'s \\n'", "it's \\n"],
  ['requirepass abc', 'abc'],
])('%s sets the password %j', (line, password) => {
  expect(requirepassIn(`port 1\n${line}\n`)).toBe(password);
});
