import { describe, expect, test } from 'vitest';
import {
  parseClusterNodes,
  parseClusterView,
  slotOwnershipSignature,
} from '../../../../src/core/model/parse/cluster-nodes';
import { parseInfo, parseReplicationFacts, parseServerFacts } from '../../../../src/core/model/parse/info';
import { flatReplyToMap, parseSentinelView } from '../../../../src/core/model/parse/sentinel';

const id = (c: string) => c.repeat(40);

describe('CLUSTER NODES', () => {
  const reply = [
    `${id('a')} 172.20.0.2:7000@17000 myself,master - 0 0 4 connected 0-5459 5461 [5460->-${id('b')}] [7000-<-${id('c')}]`,
    `${id('b')} 172.20.0.3:7001@17001,host-b,tls-port=0,shard-id=${id('9')} slave,fail? ${id('a')} 0 1700000000000 4 disconnected`,
    `${id('c')} :0@0 master,noaddr,fail - 0 0 5 disconnected 5462-16383`,
    `${id('d')} fe80::1:7003@17003 handshake - 0 0 0 connected`,
    'garbage',
    '',
  ].join('\n');
  const { myId, peers, open } = parseClusterNodes(reply);

  test('gives the node’s own id and all its peers', () => {
    expect(myId).toBe(id('a'));
    expect(peers.length).toBe(4);
  });
  test('gives single slots and ranges, and lists migrating and importing slots separately', () => {
    expect(peers[0]?.slots).toEqual([
      [0, 5459],
      [5461, 5461],
    ]);
    expect(open).toEqual([
      { slot: 5460, kind: 'migrating', peerId: id('b') },
      { slot: 7000, kind: 'importing', peerId: id('c') },
    ]);
  });
  test('reads addresses with a hostname, empty addresses and IPv6 addresses', () => {
    expect(peers[1]).toMatchObject({
      ip: '172.20.0.3',
      port: 7001,
      busPort: 17001,
      hostname: 'host-b',
      masterId: id('a'),
      linkConnected: false,
    });
    expect(peers[2]).toMatchObject({ ip: '', port: 0, flags: ['master', 'noaddr', 'fail'] });
    expect(peers[3]).toMatchObject({ ip: 'fe80::1', port: 7003 });
  });
  test('gives a signature that changes with slot ownership, but not with the order of lines', () => {
    const view = parseClusterView(
      reply,
      'cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_current_epoch:7\r\n',
    );
    expect(view).toMatchObject({ state: 'ok', slotsAssigned: 16384, currentEpoch: 7 });
    const reordered = parseClusterNodes(reply.split('\n').reverse().join('\n'));
    expect(slotOwnershipSignature(reordered)).toBe(slotOwnershipSignature(parseClusterNodes(reply)));
    const moved = parseClusterNodes(reply.replace('0-5459', '0-5458'));
    expect(slotOwnershipSignature(moved)).not.toBe(slotOwnershipSignature(parseClusterNodes(reply)));
  });
});

describe('INFO', () => {
  const master = parseInfo(
    'redis_version:7.2.4\r\nvalkey_version:9.1.2\r\nrun_id:abc\r\nloading:0\r\nused_memory:1000\r\nmaxmemory:0\r\nrole:master\r\nconnected_slaves:2\r\nslave0:ip=172.20.0.3,port=6380,state=online,offset=100,lag=1\r\nslave1:ip=172.20.0.4,port=6381,state=wait_bgsave,offset=0,lag=0,type=replica\r\nmaster_replid:x\r\nmaster_repl_offset:140\r\nrepl_backlog_size:1048576\r\nrepl_backlog_histlen:140\r\n# Keyspace\r\ndb0:keys=3,expires=0\r\ndb5:keys=4,expires=0,avg_ttl=0\r\n',
  );
  test('gives Valkey’s own version, and the sum of the keys of all databases', () => {
    expect(parseServerFacts(master)).toMatchObject({
      product: 'valkey',
      version: '9.1.2',
      keyCount: 7,
      runId: 'abc',
      isLoading: false,
    });
  });
  test('memory and uptime that a server leaves out are unknown, not zero', () => {
    expect(parseServerFacts(parseInfo('redis_version:7.2.0'))).toMatchObject({
      usedMemory: undefined,
      uptimeSeconds: undefined,
    });
    expect(parseServerFacts(parseInfo('uptime_in_seconds:0')).uptimeSeconds).toBe(0);
  });
  test('of a master gives its offset and its replicas', () => {
    expect(parseReplicationFacts(master)).toMatchObject({
      role: 'master',
      offset: 140,
      replicas: [
        { ip: '172.20.0.3', port: 6380, state: 'online', offset: 100, lagSeconds: 1 },
        { ip: '172.20.0.4', port: 6381, state: 'wait_bgsave' },
      ],
    });
  });
  test('of a replica whose link is down gives how long it has been down', () => {
    const info = parseInfo(
      'role:slave\r\nmaster_host:172.20.0.2\r\nmaster_port:6379\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:12\r\nmaster_sync_in_progress:0\r\nslave_read_only:1\r\n',
    );
    expect(parseReplicationFacts(info)).toMatchObject({
      role: 'replica',
      linkStatus: 'down',
      linkDownSeconds: 12,
      lastIoSeconds: undefined,
      readOnly: true,
    });
  });
  test.each([
    ['total_bytes:-1\r\nmaster_sync_read_bytes:0', { readBytes: 0, totalBytes: 'preparing' }],
    ['total_bytes:0\r\nmaster_sync_read_bytes:512', { readBytes: 512, totalBytes: 'streamed' }],
    ['total_bytes:19839853\r\nmaster_sync_read_bytes:7651328', { readBytes: 7651328, totalBytes: 19839853 }],
  ])('of a replica in a full synchronization gives its progress: %s', (fields, sync) => {
    const info = parseInfo(
      `role:slave\nmaster_link_status:down\r\nmaster_sync_in_progress:1\r\nmaster_sync_${fields}\r\n`,
    );
    expect(parseReplicationFacts(info)).toMatchObject({ syncInProgress: true, fullSyncProgress: sync });
  });
  test('gives the former replication id and where it ended, if there is one', () => {
    const second = (id: string, offset: number) =>
      parseReplicationFacts(
        parseInfo(`role:master\r\nmaster_replid2:${id}\r\nsecond_repl_offset:${offset}\r\n`),
      );
    expect(second('0'.repeat(40), -1)).toMatchObject({ formerHistory: undefined });
    expect(second(id('b'), 1234)).toMatchObject({ formerHistory: { id: id('b'), endOffset: 1234 } });
  });
});

describe('SENTINEL', () => {
  const master = flatReplyToMap([
    'name',
    'orders',
    'ip',
    '172.20.0.2',
    'port',
    '6379',
    'flags',
    'master,s_down',
    's-down-time',
    '1200',
    'quorum',
    '2',
    'config-epoch',
    '3',
    'failover-state',
    'wait_start',
  ]);
  test('replies are parsed into a view of the master, its replicas and the other sentinels', () => {
    const view = parseSentinelView(
      master ?? new Map(),
      [
        [
          'ip',
          '172.20.0.3',
          'port',
          '6380',
          'runid',
          'r',
          'flags',
          'slave',
          'master-link-status',
          'ok',
          'slave-repl-offset',
          '5',
        ],
      ],
      [['ip', '172.20.0.9', 'port', '26380', 'runid', 's', 'flags', 'sentinel', 'last-hello-message', '812']],
      'OK 3 usable Sentinels.',
    );
    expect(view).toMatchObject({
      masterName: 'orders',
      flags: ['master', 's_down'],
      quorum: 2,
      configEpoch: 3,
      downForMs: 1200,
      failoverState: 'wait_start',
    });
    expect(view.replicas).toMatchObject([{ port: 6380, isMasterLinkUp: true, offset: 5 }]);
    expect(view.otherSentinels).toMatchObject([{ port: 26380, msSinceLastHello: 812 }]);
  });
  test('a reply that is not a list of fields gives undefined', () =>
    expect(flatReplyToMap('OK')).toBeUndefined());
});

test('a line of CLUSTER NODES that differs in its times alone is the same peer, and any other difference is seen', () => {
  const line = (pong: number, link = 'connected') =>
    `${'a'.repeat(40)} 10.0.0.1:7000@17000 myself,master - 0 ${pong} 3 ${link} 0-5 7 [9->-${'b'.repeat(40)}]`;
  const [first, again, cut] = [line(1), line(2), line(2, 'disconnected')].map((l) => parseClusterNodes(l));
  expect(again?.peers[0]).toBe(first?.peers[0]);
  expect(cut?.peers[0]).toEqual({ ...first?.peers[0], linkConnected: false });
  expect(first?.peers[0]?.slots).toEqual([
    [0, 5],
    [7, 7],
  ]);
  expect(again?.open).toEqual([{ slot: 9, kind: 'migrating', peerId: 'b'.repeat(40) }]);
  expect(parseClusterNodes('vars currentEpoch 12 lastVoteEpoch 0').peers).toEqual([]);
});

test('what a reply lacks is undefined, and not a master, a failed cluster or priority 0', () => {
  expect(parseReplicationFacts(parseInfo('redis_version:7.0.0'))).toBeUndefined();
  expect(parseReplicationFacts(parseInfo('role:slave\nmaster_link_status:up'))).toHaveProperty(
    'priority',
    undefined,
  );
  expect(
    parseClusterView('a 10.0.0.2:6379@16379 myself,master - 0 0 1 connected 0-16383', ''),
  ).toBeUndefined();
});
