import { expect, test } from 'vitest';
import { hasDnsQuery } from '../../../../src/core/docker/networks/name-lookups';
import type { ReplicaFacts } from '../../../../src/core/model/snapshot';
import { DnsStallDetector } from '../../../../src/core/redis/dns-stall-detector';
import { replicaWith } from '../../../fixtures/offline/broken';

const socket = (local: string, remote: string): string => `  12: ${local} ${remote} 07 00000000:00000000\n`;
const RESOLVER = socket('0B00007F:A1B2', '00000000:0000');
const UNCONNECTED = socket('00000000:C001', '00000000:0000');

test.each<[string, string, boolean]>([
  ['only Docker’s resolver', RESOLVER, false],
  ['a query of glibc', socket('0100007F:C001', '0B00007F:0035'), true],
  ['a query of musl', RESOLVER + UNCONNECTED, true],
  ['another program on the host’s network', UNCONNECTED, false],
])('the sockets of %s show whether a DNS query is pending', (_, listing, isQuery) => {
  expect(hasDnsQuery(listing)).toBe(isQuery);
});

function stallsAfter(facts: Partial<ReplicaFacts> | undefined, isWaiting: boolean): DnsStallDetector {
  const stalls = new DnsStallDetector({ routesKey: 'b', name: 'b', isWaitingForDns: async () => isWaiting });
  const answer = facts && replicaWith(0, facts);
  if (answer?.kind === 'data') stalls.observe(answer.replication);
  return stalls;
}

test('a server that has not answered yet gets more time only if it is waiting for a DNS server', async () => {
  expect(await stallsAfter(undefined, true).isStalledByDnsLookup(1500)).toBe(true);
  expect(await stallsAfter(undefined, false).isStalledByDnsLookup(1500)).toBe(false);
});

test('a replica that has lost a master with a name gets more time, until that was in vain', async () => {
  const stalls = stallsAfter({ masterHost: 'a', linkStatus: 'down' }, false);
  expect(await stalls.isStalledByDnsLookup(300)).toBe(true);
  stalls.ruleOutDnsStall();
  expect(await stalls.isStalledByDnsLookup(300)).toBe(false);
});

test('other replicas keep the short limits of a failover', async () => {
  expect(await stallsAfter({ masterHost: 'a', linkStatus: 'up' }, true).isStalledByDnsLookup(300)).toBe(
    false,
  );
  expect(await stallsAfter({ linkStatus: 'down' }, true).isStalledByDnsLookup(3000)).toBe(false);
});
