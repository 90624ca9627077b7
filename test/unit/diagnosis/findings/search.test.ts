import { expect, test } from 'vitest';
import {
  bundledSearchNeedsRelay,
  searchVersionNeedsRelay,
} from '../../../../src/core/model/config/loopback-relay';
import { parseServerVersion } from '../../../../src/core/model/images/server-version';
import { searchVersionIn } from '../../../../src/core/redis/queries/query-evidence';
import { searchCannotReachMastersRule } from '../../../../src/diagnosis/findings/cluster/modules';
import { master, observed, topology, view } from '../../../fixtures/offline/observed';

function findings(hostname: string | undefined, searchMisses: number[] | undefined): string[] {
  const seen = view('a', { a: [[0, 16383]] });
  const cluster = seen && { ...seen, peers: seen.peers.map((peer) => ({ ...peer, hostname })) };
  const node = observed(0, master(1, [], cluster), {
    evidence: { at: 1, searchVersion: 80_213, portsUnreachableBySearch: searchMisses },
  });
  return searchCannotReachMastersRule
    .find(topology('cluster', [node]))
    .flatMap(({ evidence }) => evidence.map((e) => e.content));
}

test('search is reported only while a node announces 127.0.0.1 and misses another master there', () => {
  expect(findings('127.0.0.1', [7001])).toEqual(['(module search 80213; nothing listens at 127.0.0.1:7001)']);
  expect(findings('127.0.0.1', [])).toEqual([]);
  expect(findings('127.0.0.1', undefined)).toEqual([]);
  expect(findings(undefined, [7001])).toEqual([]);
});

test.each([
  ['Redis server v=7.4.2', 21_020, false],
  ['Redis server v=8.0.2', 80_002, true],
  ['Redis server v=8.8.0', 80_800, true],
  ['Redis server v=8.10.0', 81_000, false],
  ['Valkey server v=8.1.0', 10_000, false],
])('%s with search %d dials announced endpoints: %s', (said, version, dials) => {
  const server = parseServerVersion(said);
  expect(server && bundledSearchNeedsRelay(server)).toBe(dials);
  const modules = [
    ['name', 'bf', 'ver', 80_000],
    ['name', 'search', 'ver', version],
  ];
  expect(searchVersionNeedsRelay(searchVersionIn(modules) ?? 0)).toBe(dials);
});
