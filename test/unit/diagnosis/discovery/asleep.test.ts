import { describe, expect, it } from 'vitest';
import { groupServers } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import type { ContainerObservation } from '../../../../src/diagnosis/discovery/grouping/server-observation';
import { assignTopologyIdsAndNames } from '../../../../src/diagnosis/discovery/topology-identity';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

const grouped = (servers: readonly ContainerObservation[]) =>
  groupServers(servers, [])
    .map(({ members, missingPeers: missing }) =>
      [...members.map((s) => s.name), ...missing.map((g) => `?${g.ip}:${g.port}`)].sort().join(' '),
    )
    .sort();

/** One that has not run since it was first seen; with an address only if it was given one. */
const asleep = (name: string, change: Partial<ContainerObservation> = {}, ip?: string) => {
  const stopped = row(name, '', { state: 'exited', networks: ['net'], usesHostNetwork: false });
  return server({ ...stopped, facts: { ...stopped.facts, ip } }, undefined, {
    notRunSinceDiscovery: true,
    ...change,
  });
};
const inNet = (name: string, ip: string) =>
  row(name, ip, { networks: ['net'], addresses: [{ network: 'net', ip, gateway: undefined }] });

const m = server(inNet('m', '172.20.0.2'), master('x'));

it('a stopped server that no other server refers to is not shown', () => {
  expect(grouped([m, asleep('old')])).toEqual(['m']);
});

it('a stopped server is a member if another refers to it by its name or its fixed address', () => {
  const r = server(inNet('r', '172.20.0.3'), replica('old', 6379, { up: false }));
  expect(grouped([r, asleep('old')])).toEqual(['old r']);
  const other = server(inNet('r', '172.20.0.3'), replica('172.20.0.9', 6379, { up: false }));
  expect(grouped([other, asleep('old', {}, '172.20.0.9')])).toEqual(['old r']);
  expect(grouped([other, asleep('old')])).toEqual(['?172.20.0.9:6379 r']);
});

it('a master that has stopped is the one at the address that its replica still names, unless another has it now', () => {
  const stopped = row('m', '', { state: 'exited', networks: ['net'], usesHostNetwork: false });
  const gone = server(stopped, undefined, { formerAddresses: ['172.20.0.2'] });
  const r = server(inNet('r', '172.20.0.3'), replica('172.20.0.2', 6379, { up: false }));
  expect(grouped([gone, r])).toEqual(['m r']);
  const successor = server(inNet('new', '172.20.0.2'), master('y'));
  expect(grouped([gone, r, successor])).toEqual(['m', 'new r']);
});

it('a stopped server’s name is not matched from another network', () => {
  const r = server(row('r', '172.17.0.3'), replica('old', 6379, { up: false }));
  expect(grouped([r, asleep('old')])).toEqual(['?old:6379 r']);
});

it('a name that a running and a stopped container share means the running one', () => {
  const now = server(inNet('new', '172.20.0.4'), master('y'), { networkAliases: ['redis'] });
  const r = server(inNet('r', '172.20.0.3'), replica('redis', 6379, { replicationId: 'y' }));
  expect(grouped([asleep('old', { networkAliases: ['redis'] }), now, r])).toEqual(['new r']);
});

it('a stopped replica joins the master that its command names, unless that is stopped too', () => {
  const follower = asleep('r2', { configuredMaster: { ip: 'm', port: 6379 } });
  expect(grouped([m, follower])).toEqual(['m r2']);
  expect(grouped([asleep('m2'), asleep('r2', { configuredMaster: { ip: 'm2', port: 6379 } })])).toEqual([]);
});

it('a stopped cluster node is matched by the id in its file, not by its address', () => {
  const peers = [
    { id: 'a', ip: '172.20.0.2', port: 6379 },
    { id: 'b', ip: '172.20.0.9', port: 6379 },
  ];
  const a = server(inNet('a', '172.20.0.2'), clusterNode('a', peers));
  const b = (id: string) => asleep('b', { ids: [id], kind: 'cluster' }, '172.20.0.9');
  expect(grouped([a, b('b')])).toEqual(['a b']);
  expect(grouped([a, b('c')])).toEqual(['?172.20.0.9:6379 a']);
});

it('a sentinel’s master that does not run is a member', () => {
  const s = server(inNet('s', '172.20.0.5'), sentinel('s', { masterName: 'one', masterIp: 'old' }), {
    port: 26_379,
  });
  expect(grouped([s, asleep('old')])).toEqual(['old s']);
});

it('servers in one container are linked over its loopback address, and get distinct ids', () => {
  const home = row('c', '172.17.0.2');
  const at = (port: number, told: ContainerObservation['currentReply']) =>
    server(home, told, { port, id: port === 7000 ? 'c' : `c:${port}`, name: `c:${port}` });
  const [first, second] = [
    at(7000, master('x')),
    at(7001, replica('127.0.0.1', 7000, { replicationId: 'x' })),
  ];
  expect(grouped([first, second, at(7002, master('z'))])).toEqual(['c:7000 c:7001', 'c:7002']);
  const names = [
    ...assignTopologyIdsAndNames(groupServers([first, at(7002, master('z'))], []), 'e').values(),
  ];
  expect(new Set(names.map((i) => i.id)).size).toBe(2);
  expect(names.map((i) => i.name).sort()).toEqual(['c (c:7000)', 'c (c:7002)']);
});

describe('a project that was stopped while it was shown', () => {
  const stopped = (name: string, before: string, ip?: string) => {
    const rawLabels = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': name };
    const home = row(name, '', { state: 'exited', networks: ['net'], usesHostNetwork: false, rawLabels });
    return server(home, undefined, {
      lastTopologyId: before,
      configuredMaster: ip ? { ip, port: 6379 } : undefined,
    });
  };

  it.each(['127.0.0.1', 'localhost', 'replica', 'typo'])(
    'stays one topology if its replica follows %s',
    (ip) => {
      expect(grouped([stopped('master', 'a'), stopped('replica', 'a', ip)])).toEqual(['master replica']);
    },
  );

  it('stays one while only the replica that follows itself has stopped', () => {
    const running = server(inNet('master', '172.20.0.2'), master('x'), { lastTopologyId: 'a' });
    expect(grouped([running, stopped('replica', 'a', '127.0.0.1')])).toEqual(['master replica']);
  });

  it('stays one if its commands link it only in parts', () => {
    const linked = [stopped('master', 'a'), stopped('r1', 'a', 'master')];
    const lost = [stopped('r2', 'a', 'typo'), stopped('r3', 'a', 'r2')];
    expect(grouped([...linked, ...lost])).toEqual(['master r1 r2 r3']);
  });

  it('keeps its independent servers apart', () => {
    const servers = [stopped('cache', 'a'), stopped('copy', 'a', '127.0.0.1'), stopped('queue', 'b')];
    expect(grouped(servers)).toEqual(['cache copy', 'queue']);
  });
});
