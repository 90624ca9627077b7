import { describe, expect, it } from 'vitest';
import { groupServers, type ServerGroup } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import type { ContainerObservation } from '../../../../src/diagnosis/discovery/grouping/server-observation';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

/** Names of each group's members, and the addresses of its missing. */
const inShort = (groups: readonly ServerGroup[]) =>
  groups
    .map(({ members, missingPeers: missing }) =>
      [...members.map((s) => s.container.facts.name), ...missing.map((g) => `?${g.ip}:${g.port}`)]
        .sort()
        .join(' '),
    )
    .sort();
const grouped = (servers: readonly ContainerObservation[], hostAddresses: readonly string[] = []) =>
  inShort(groupServers(servers, hostAddresses));

describe('replication', () => {
  const m = server(row('m', '172.17.0.2'), master('x', [['172.17.0.3', 6379]]));

  it('is grouped by the address that a replica names', () => {
    const r = server(row('r', '172.17.0.3'), replica('172.17.0.2', 6379, { replicationId: 'x' }));
    const other = server(row('o', '172.17.0.4'), master('y'));
    expect(grouped([m, r, other])).toEqual(['m r', 'o']);
  });

  it('believes the replication id more than an address that leads to somebody else', () => {
    const r = server(row('r', '172.17.0.3'), replica('172.17.0.4', 6379, { replicationId: 'x' }));
    const other = server(row('o', '172.17.0.4'), master('y'));
    expect(grouped([m, r, other])).toEqual(['m r', 'o']);
  });

  it('groups a chain of replicas through its middle node', () => {
    const middle = server(row('n', '172.17.0.3'), replica('172.17.0.2', 6379, { replicationId: 'x' }));
    const end = server(row('o', '172.17.0.4'), replica('172.17.0.3', 6379, { replicationId: 'x' }));
    const [group] = groupServers([m, middle, end], []);
    expect(group && inShort([group])).toEqual(['m n o']);
    expect([...(group?.addressesByMember.get(middle) ?? [])]).toContain('172.17.0.3:6379');
  });

  it('groups a replica that connects through the host with its master', () => {
    const far = server(row('m', '172.17.0.2'), master('x', [['172.17.0.1', 6379]]));
    const r = server(row('r', '172.18.0.3'), replica('172.17.0.1', 6400, { replicationId: 'x' }));
    expect(grouped([far, r])).toEqual(['m r']);
  });

  it('shows a master that was not found only once, however many replicas name it', () => {
    const a = server(row('a', '172.17.0.3'), replica('172.17.0.9', 6379, { up: false }));
    const b = server(row('b', '172.17.0.4'), replica('172.17.0.9', 6379, { up: false }));
    expect(grouped([a, b])).toEqual(['?172.17.0.9:6379 a b']);
  });

  it('knows a server by either port, with TLS and without', () => {
    const both = server(row('m', '172.17.0.2'), master('x'), { otherPort: 6390 });
    const r = server(row('r', '172.17.0.3'), replica('172.17.0.2', 6390, { replicationId: 'x', up: false }));
    expect(grouped([both, r])).toEqual(['m r']);
    const [group] = groupServers([both, r], []);
    expect([...(group?.addressesByMember.get(both) ?? [])]).toContain('172.17.0.2:6390');
  });

  it('does not join two that both follow themselves', () => {
    const a = server(row('a', '172.17.0.3'), replica('127.0.0.1', 6379, { up: false }));
    const b = server(row('b', '172.17.0.4'), replica('127.0.0.1', 6379, { up: false }));
    expect(grouped([a, b])).toEqual(['a', 'b']);
  });

  it('finds servers in the host’s network and behind published ports', () => {
    const a = server(row('a', undefined), replica('127.0.0.1', 6400), { port: 6380 });
    const b = server(
      row('b', '172.17.0.3', { ports: [{ containerPort: 6379, hostPort: 6400 }] }),
      master('r'),
    );
    const c = server(row('c', '172.17.0.4'), replica('192.168.1.7', 6380));
    expect(grouped([a, b, c], ['192.168.1.7'])).toEqual(['a b c']);
  });

  it('has no further server at the master’s own address if a replica announces that', () => {
    const head = server(row('a', undefined), master('x', [['127.0.0.1', 6379]]));
    const r = server(row('b', undefined), replica('127.0.0.1', 6379, { replicationId: 'x' }), { port: 6380 });
    expect(grouped([head, r])).toEqual(['a b']);
  });

  it('keeps a stopped server in its last topology', () => {
    const stopped = server(row('s', '172.17.0.5', { state: 'exited' }), undefined, { lastTopologyId: 'T' });
    expect(grouped([{ ...m, lastTopologyId: 'T' }, stopped])).toContain('?172.17.0.3:6379 m s');
  });
});

describe('sentinels', () => {
  const m = server(row('m', '172.17.0.2'), master('x'));
  const s = (name: string, ...views: Parameters<typeof sentinel>[1][]) =>
    server(row(name, undefined), sentinel(name, ...views), { port: 26_379 });
  const peer = (runId: string) => ({
    ip: '172.17.0.1',
    port: 26_379,
    runId,
    flags: ['sentinel'],
    msSinceLastHello: 0,
  });

  it('are grouped with the master that they monitor, and recognize each other by id', () => {
    const a = s('a', { masterName: 'one', otherSentinels: [peer('b')] });
    const b = s('b', { masterName: 'two', otherSentinels: [peer('a')] });
    const [group] = groupServers([m, a, b], []);
    expect(group && inShort([group])).toEqual(['a b m']);
    expect([group?.masterNamesBySentinel.get(a), group?.masterNamesBySentinel.get(b)]).toEqual([
      ['one'],
      ['two'],
    ]);
  });

  it('stand in the topology of every master that they monitor', () => {
    const n = server(row('n', '172.17.0.3'), master('y'));
    const a = s('a', { masterName: 'one' }, { masterName: 'two', masterIp: '172.17.0.3' });
    const groups = groupServers([m, n, a], []);
    expect(inShort(groups)).toEqual(['a m', 'a n']);
    expect(groups.map((g) => g.masterNamesBySentinel.get(a))).toEqual([['one'], ['two']]);
  });

  it('do not bring in an unrelated server that now has the address of a former replica', () => {
    const gone = {
      ip: '172.17.0.3',
      port: 6379,
      runId: 'old',
      flags: ['slave', 's_down'],
      isMasterLinkUp: false,
      offset: 0,
    };
    const stranger = server(row('n', '172.17.0.3'), master('y'));
    const a = s('a', { masterName: 'one', replicas: [gone] });
    expect(grouped([m, stranger, a])).toEqual(['?172.17.0.3:6379 a m', 'n']);
  });

  it('take along a locked server in their own container, but not one in another', () => {
    const a = s('a', { masterName: 'one' });
    const beside = server(a.container, undefined, { id: 'a:6379', rejectsOurLogin: true });
    const elsewhere = server(row('n', '172.17.0.3'), undefined, { rejectsOurLogin: true });
    expect(grouped([m, a, beside, elsewhere])).toEqual(['a a m', 'n']);
  });

  it('that monitor nothing and that no other sentinel lists are a topology of their own', () => {
    expect(grouped([m, s('a')])).toEqual(['a', 'm']);
  });

  it('bring in a master that we created, which discovery does not show without them', () => {
    const ours = { ...m, isCreatedByUs: true };
    expect(grouped([ours])).toEqual([]);
    expect(grouped([ours, s('a', { masterName: 'one' })])).toEqual(['a m']);
  });
});

describe('clusters', () => {
  const peers = [
    { id: 'a', ip: '172.17.0.2', port: 6379 },
    { id: 'b', ip: '172.17.0.3', port: 6379 },
  ];

  it('are grouped by node ids, whatever their addresses have become', () => {
    const a = server(row('a', '172.17.0.8'), clusterNode('a', peers));
    const b = server(row('b', '172.17.0.9'), clusterNode('b', peers));
    expect(grouped([a, b])).toEqual(['a b']);
  });

  it('do not take in a node of another cluster that has an old address', () => {
    const a = server(row('a', '172.17.0.2'), clusterNode('a', peers));
    const c = server(row('c', '172.17.0.3'), clusterNode('c', [{ id: 'c', ip: '172.17.0.3', port: 6379 }]));
    expect(grouped([a, c])).toEqual(['?172.17.0.3:6379 a', 'c']);
  });

  it('leave out peers that are still in the handshake or have no address', () => {
    const strays = [
      { id: 'h', ip: '172.17.0.7', port: 6379, flags: ['handshake'] },
      { id: 'n', ip: '', port: 0, flags: ['noaddr', 'fail'] },
    ];
    expect(
      grouped([server(row('a', '172.17.0.2'), clusterNode('a', [...peers.slice(0, 1), ...strays]))]),
    ).toEqual(['a']);
  });
});
