import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseClusterNodes } from '../../../../src/core/model/parse/cluster-nodes';
import { parseInfo, parseReplicationFacts, parseServerFacts } from '../../../../src/core/model/parse/info';
import { quoteConfigArg } from '../../../../src/core/model/quoting';
import { parseServerConfiguration } from '../../../../src/core/startup/configuration';

const forAll = <T>(values: fc.Arbitrary<T>, check: (value: T) => void) =>
  fc.assert(
    fc.property(values, (value) => void check(value)),
    { seed: 6379, numRuns: 200 },
  );

const ip = fc.oneof(fc.ipV4(), fc.ipV6());
const host = fc.oneof(ip, fc.constantFrom('redis', 'redis-0.cache.svc'));
const port = fc.integer({ min: 1, max: 65_535 });
const newline = fc.constantFrom('\n', '\r\n');
const nodeId = fc.string({ unit: fc.constantFrom(...'0123456789abcdef'), minLength: 40, maxLength: 40 });

test('INFO gives the replicas and the keys of all databases, whatever other fields it has', async () => {
  const replica = fc.record({ ip: host, port, offset: fc.maxSafeNat(), lagSeconds: fc.nat() });
  const reply = fc.tuple(fc.array(replica), fc.array(fc.nat()), fc.array(fc.string()), newline);
  await forAll(reply, ([replicas, databases, others, end]) => {
    const lines = [
      '# Replication',
      'role:master',
      ...replicas.map(
        (r, i) => `slave${i}:ip=${r.ip},port=${r.port},state=online,offset=${r.offset},lag=${r.lagSeconds}`,
      ),
      ...others.map((value, i) => `module_field_${i}:${value}`),
      ...databases.flatMap((keys, i) => [
        `db${i}:keys=${keys},expires=1,avg_ttl=0`,
        `db${i}_distrib_strings_sizes:1=${keys}`,
      ]),
    ];
    const info = parseInfo(lines.join(end));
    expect(parseReplicationFacts(info)).toMatchObject({ role: 'master', replicas });
    expect(parseServerFacts(info).keyCount).toBe(databases.reduce((sum, keys) => sum + keys, 0));
  });
});

const peer = fc.record({
  id: nodeId,
  ip: fc.oneof(ip, fc.constant('')),
  port,
  busPort: port,
  hostname: fc.constantFrom(undefined, 'node-1.cache'),
  flags: fc.subarray(['master', 'slave', 'fail?', 'fail', 'noaddr', 'nofailover'], { minLength: 1 }),
  masterId: fc.option(nodeId, { nil: undefined }),
  configEpoch: fc.nat(),
  linkConnected: fc.boolean(),
  slots: fc.array(fc.tuple(fc.nat(16_380), fc.nat(3)).map(([first, more]) => [first, first + more])),
});

const clusterNodes = fc
  .tuple(
    fc.array(peer, { maxLength: 5 }),
    fc.constantFrom('', ',tls-port=0,shard-id=ab'),
    fc.maxSafeNat(),
    newline,
  )
  .map(([peers, auxiliary, pong, end]) => {
    const lines = peers.map((p) =>
      [
        p.id,
        `${p.ip}:${p.port}@${p.busPort}${p.hostname || auxiliary ? `,${p.hostname ?? ''}${auxiliary}` : ''}`,
        `${p.flags.join()} ${p.masterId ?? '-'} 0 ${pong} ${p.configEpoch}`,
        p.linkConnected ? 'connected' : 'disconnected',
        ...p.slots.map((range) => [...new Set(range)].join('-')),
      ].join(' '),
    );
    return { peers, reply: lines.join(end) + end };
  });

test('CLUSTER NODES gives every peer as it was listed', async () => {
  await forAll(clusterNodes, ({ peers, reply }) => expect(parseClusterNodes(reply).peers).toEqual(peers));
});

test('a truncated nodes.conf gives the peers of its complete lines', async () => {
  await forAll(fc.tuple(clusterNodes, fc.nat(600)), ([{ peers, reply }, length]) => {
    const truncated = reply.slice(0, length);
    const complete = truncated.split('\n').length - 1;
    expect(parseClusterNodes(truncated).peers.slice(0, complete)).toEqual(peers.slice(0, complete));
  });
});

test('a configuration reads the same in any case and spacing, and the last of repeated lines counts', async () => {
  const values = fc.record({ port, host, password: fc.string({ unit: 'grapheme', minLength: 1 }) });
  const style = fc.tuple(
    fc.mixedCase(fc.constant('port replicaof requirepass cluster-enabled yes sentinel monitor')),
    fc.constantFrom(' ', '\t', '   '),
    newline,
  );
  await forAll(fc.tuple(values, style), ([given, [words, gap, end]]) => {
    const [port, replicaof, requirepass, clusterEnabled, yes, sentinel, monitor] = words.split(' ');
    const lines = [
      [port, 1],
      ['', port, given.port, ''],
      ['#', port, 2],
      [],
      [replicaof, given.host, given.port],
      [requirepass, quoteConfigArg(given.password)],
      [clusterEnabled, yes],
      [sentinel, monitor, 'MyMaster', given.host, given.port, 2],
    ];
    expect(parseServerConfiguration(lines.map((line) => line.join(gap)).join(end))).toMatchObject({
      port: given.port,
      replicaOf: { ip: given.host, port: given.port },
      login: { password: given.password },
      clusterConfigFile: 'nodes.conf',
      monitoredMasters: [{ name: 'MyMaster', ip: given.host, port: given.port }],
    });
  });
});
