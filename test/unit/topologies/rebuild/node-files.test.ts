import { expect, test } from 'vitest';
import { replaceAddressesInConfig } from '../../../../src/topologies/rebuild/assign-addresses';

test.each([
  ['a Docker network', '172.18.0.2', '172.19.0.2'],
  ['a network of the built-in engine', '127.23.0.2', '172.19.0.2'],
  ['a shared network namespace', '127.0.0.1', '127.0.0.1'],
])('in %s, the master %s becomes %s', (_, before, after) => {
  expect(replaceAddressesInConfig(`replicaof ${before} 7000\n`, () => '172.19.0.2')).toBe(
    `replicaof ${after} 7000\n`,
  );
});
