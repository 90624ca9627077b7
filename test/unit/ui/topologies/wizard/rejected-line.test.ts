import { expect, test } from 'vitest';
import { Failure } from '../../../../../src/core/model/failure';
import { render, text } from '../../../../../src/core/model/text';
import {
  findRejectedConfigLine,
  suggestDirectiveSpelling,
} from '../../../../../src/topologies/create/rejected-line';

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
  expect(failure?.next && render(failure.next)).toContain('Did you mean “maxmemory-policy”?');
  const value = findRejectedConfigLine(exited(">>> 'appendfsync often' argument(s) must be one of"), SPEC);
  expect(value?.why).toContain('must be one of');
});

test('other exits are not blamed on the user’s lines', () => {
  expect(findRejectedConfigLine(exited(">>> 'tls-port 6379' Bad directive"), SPEC)).toBeUndefined();
  expect(findRejectedConfigLine(exited('out of memory'), SPEC)).toBeUndefined();
});

test.each(['hz 20', 'HZ 20', '# maxmemory-polcy', '', 'search-timeout 5', 'mine.size 1'])(
  '“%s” is no misspelling',
  (line) => expect(suggestDirectiveSpelling(line)).toBeUndefined(),
);
