import { expect, test } from 'vitest';
import { Failure, formatFailure } from '../../../../../src/core/model/failure';
import { render, text } from '../../../../../src/core/model/text';
import {
  explainMisspelledLine,
  findRejectedConfigLine,
  suggestDirectiveSpelling,
} from '../../../../../src/topologies/create/rejected-line';
import { rdbLoadFailure } from '../../../../../src/topologies/nodes/load-failure';

const SPEC = {
  name: 'shop',
  extraConfig: ['hz 20', 'hz-max 1', 'maxmemory-polcy allkeys-lru', 'appendfsync often'],
};

const exited = (why: string): Failure => new Failure(text('shop-6379: its server exited'), { why });

test('a line that the server quotes is named, with the setting that is probably meant', () => {
  const failure = findRejectedConfigLine(
    exited(">>> 'maxmemory-polcy allkeys-lru' Bad directive or wrong number of arguments"),
    SPEC,
  );
  expect(failure && render(failure.what)).toContain(
    'rejects the configuration line “maxmemory-polcy allkeys-lru”',
  );
  expect(failure && formatFailure(failure)).toMatch(/lru”\. Did you mean “maxmemory-policy”\? >>> /);
  const value = findRejectedConfigLine(exited(">>> 'appendfsync often' argument(s) must be one of"), SPEC);
  expect(value?.why).toContain('must be one of');
});

test('a change that fails at a misspelled line also has the suggestion before the server’s words', () => {
  const explain = (line: string, reason: string) => {
    const output = `\n*** FATAL CONFIG FILE ERROR (Redis 8.0.2) ***\nReading the configuration file, at line 9\n>>> '${line}'\n${reason}\n`;
    return explainMisspelledLine(rdbLoadFailure('shop-6379', 'redis:8.0', output), SPEC.extraConfig);
  };
  expect(
    explain('maxmemory-polcy allkeys-lru', 'Bad directive or wrong number of arguments')?.message,
  ).toMatch(/Did you mean “maxmemory-policy”\?.*Bad directive/);
  expect(explain('appendfsync often', 'argument(s) must be one of')).toBeUndefined();
});

test('other exits are not blamed on the user’s lines', () => {
  expect(findRejectedConfigLine(exited(">>> 'tls-port 6379' Bad directive"), SPEC)).toBeUndefined();
  expect(findRejectedConfigLine(exited('out of memory'), SPEC)).toBeUndefined();
});

test.each(['hz 20', 'HZ 20', '# maxmemory-polcy', '', 'search-timeout 5', 'mine.size 1'])(
  '“%s” is no misspelling',
  (line) => expect(suggestDirectiveSpelling(line)).toBeUndefined(),
);
