import { describe, expect, it } from 'vitest';
import type { ContainerSummary } from '../../../../src/core/docker/containers/container-row';
import { groupServers } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import type {
  ContainerObservation,
  NodeReply,
} from '../../../../src/diagnosis/discovery/grouping/server-observation';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

const grouped = (...servers: ContainerObservation[]): string[] =>
  groupServers(servers, [])
    .map(({ members, missingPeers: missing }) =>
      [...members.map((s) => s.name), ...missing.map((peer) => `?${peer.ip}`)].sort().join(' '),
    )
    .sort();

let lastOctet = 1;

const serviceRow = (name: string, project = 'shop'): ContainerSummary =>
  row(name, `172.20.0.${++lastOctet}`, {
    networks: [project],
    rawLabels: { 'com.docker.compose.project': project, 'com.docker.compose.service': name },
  });

const service = (name: string, answer: NodeReply, project?: string): ContainerObservation =>
  server(serviceRow(name, project), answer);

function exited(
  name: string,
  code: number,
  change: Partial<ContainerObservation> = {},
): ContainerObservation {
  const running = serviceRow(name);
  const facts = { ...running.facts, state: 'exited', status: `Exited (${code})`, ip: undefined } as const;
  return server({ ...running, facts, addresses: [] }, undefined, { notRunSinceDiscovery: true, ...change });
}

const lostSentinel = (masterIp: string, masterPort = 6379): NodeReply =>
  sentinel('s', { masterName: 'main', masterIp, masterPort, flags: ['s_down', 'master', 'disconnected'] });

const primary = service('primary', master('x'));
const cache = service('cache', master('y'));

describe('a replica or sentinel with a wrong address', () => {
  it.each([
    ['127.0.0.1', 6379],
    ['localhost', 7000],
    ['primary', 6380],
    ['primray', 6379],
    ['172.31.0.2', 6379],
  ])('joins the master of its project: %s:%i', (host, port) => {
    const lost = [service('r', replica(host, port, { up: false })), service('s', lostSentinel(host, port))];
    expect(grouped(primary, cache, ...lost)).toEqual(['cache', 'primary r s']);
  });

  it('stays apart from the master of another project', () => {
    expect(grouped(primary, service('s', lostSentinel('127.0.0.1'), 'blog'))).toEqual([
      '?127.0.0.1 s',
      'primary',
    ]);
  });

  it('stays apart if two masters fit equally well', () => {
    const queue = service('queue', master('z'));
    expect(grouped(cache, queue, service('s', lostSentinel('127.0.0.1')))).toHaveLength(3);
  });

  it('stays apart if its master may be outside the engine', () => {
    expect(grouped(primary, service('r', replica('db.example.com', 6379, { up: false })))).toHaveLength(2);
    expect(grouped(primary, service('r', replica('10.1.1.1', 6379)))).toHaveLength(2);
  });

  it('does not take an unrelated server for a master that was removed', () => {
    expect(grouped(cache, service('replica', replica('primary', 6379, { up: false })))).toHaveLength(2);
  });
});

describe('sentinels in a project of their own, with the address of another machine,', () => {
  const on = (network: string, record: ContainerObservation): ContainerObservation => ({
    ...record,
    container: { ...record.container, networks: [network] },
  });
  const pair = (network: string, project = 'shop'): ContainerObservation[] => {
    const copy = service(`${project}-copy`, replica('10.9.9.9', 6379, { replicationId: project }), project);
    const db = service(`${project}-db`, master(project, [[copy.container.facts.ip ?? '', 6379]]), project);
    return [on(network, db), on(network, copy)];
  };
  const guest = (network: string, host = '172.31.0.3'): ContainerObservation =>
    on(network, service('s', lostSentinel(host), 'watchers'));

  it.each(['shop_default', 'redis-net'])('join the servers whose network they use: %s', (network) => {
    expect(grouped(...pair(network), guest(network))).toEqual(['s shop-copy shop-db']);
  });

  it('do not bring the replicas of that machine', () => {
    const replicas = [
      { ip: '172.31.0.4', port: 6379, runId: '', flags: ['s_down'], isMasterLinkUp: false, offset: 0 },
    ];
    const told = sentinel('s', { masterName: 'main', masterIp: '172.31.0.3', flags: ['s_down'], replicas });
    expect(grouped(...pair('shop_default'), { ...guest('shop_default'), currentReply: told })).toEqual([
      's shop-copy shop-db',
    ]);
  });

  it.each<[string, () => ContainerObservation[]]>([
    ['the network is for everybody', () => [...pair('proxy'), guest('proxy')]],
    ['two masters fit', () => [...pair('redis-net'), ...pair('redis-net', 'blog'), guest('redis-net')]],
    ['the server has no replicas', () => [on('shop_default', cache), guest('shop_default')]],
    [
      'their master may be elsewhere',
      () => [...pair('shop_default'), guest('shop_default', 'db.example.com')],
    ],
    [
      'the master has its own sentinels',
      () => [
        ...pair('shop_default'),
        service('own', sentinel('own', { masterName: 'shop', masterRunId: 'run-shop' })),
        guest('shop_default'),
      ],
    ],
  ])('stay apart if %s', (_, servers) => {
    expect(grouped(...servers())).toContainEqual(expect.stringMatching(/^\?\S+ s$/));
  });
});

describe('projects that each miss a master', () => {
  const orphan = (
    project: string,
    host: string,
    networks = [project],
    history = project,
  ): ContainerObservation =>
    server(
      { ...serviceRow(`${project}-r`, project), networks },
      replica(host, 6379, { up: false, replicationId: history }),
    );

  it.each(['redis-master', '172.31.0.2'])('of the same address stay apart: %s', (host) => {
    expect(grouped(orphan('shop', host), orphan('blog', host))).toEqual([
      `?${host} blog-r`,
      `?${host} shop-r`,
    ]);
  });

  it('stay apart if they share only a further network', () => {
    const both = ['shop', 'blog'].map((project) => orphan(project, 'db', [`${project}_default`, 'proxy']));
    expect(grouped(...both)).toEqual(['?db blog-r', '?db shop-r']);
  });

  it('are one topology if it is the same master', () => {
    const pair = (host: string, networks?: string[], history?: string) =>
      grouped(...['shop', 'blog'].map((project) => orphan(project, host, networks, history)));
    expect(pair('db.example.com')).toEqual(['?db.example.com blog-r shop-r']);
    expect(pair('db', ['shop_default'])).toEqual(['?db blog-r shop-r']);
    expect(pair('192.168.1.5', undefined, 'x')).toEqual(['?192.168.1.5 blog-r shop-r']);
  });

  it('list it once if the user puts them together', () => {
    const both = ['shop', 'blog'].map((project) => ({ ...orphan(project, 'db'), explicitGroupKey: 'both' }));
    expect(grouped(...both)).toEqual(['?db blog-r shop-r']);
  });
});

it('a promoted replica stays with the master that its command names', () => {
  const promoted = { ...service('r', master('z')), configuredMaster: { ip: 'primary', port: 6379 } };
  expect(grouped(primary, promoted)).toEqual(['primary r']);
});

describe('containers that have exited', () => {
  it('a stopped master is the one at the address that the engine no longer lists', () => {
    expect(grouped(exited('db', 0), service('s', lostSentinel('172.20.0.250')))).toEqual(['db s']);
  });

  it('a sentinel or replica that crashed without a readable file joins its project', () => {
    const crashed = [exited('s', 1, { kind: 'sentinel' }), exited('replica', 1), exited('queue', 1)];
    expect(grouped(primary, ...crashed)).toEqual(['primary replica s', 'queue']);
  });

  it('a sentinel that was stopped, and monitored something else, is left out', () => {
    const wouldMonitor = [{ name: 'old', ip: 'gone', port: 6379 }];
    expect(
      grouped(primary, exited('s', 0, { kind: 'sentinel', configuredMonitoredMasters: wouldMonitor })),
    ).toEqual(['primary']);
  });
});

describe('the master before a failover, which is stopped,', () => {
  const onHost = (record: ContainerObservation, port: number): ContainerObservation => ({
    ...record,
    port,
    container: { ...record.container, usesHostNetwork: true, networks: ['host'], addresses: [] },
  });
  const promoted = (ip?: string): ContainerObservation => ({
    ...service('r1', master('x')),
    configuredMaster: ip === undefined ? undefined : { ip, port: 6379 },
  });
  const remembering = (ip: string): ContainerObservation => {
    const replicas = [{ ip, port: 6379, runId: '', flags: ['s_down'], isMasterLinkUp: false, offset: 0 }];
    return service('s', sentinel('s', { masterName: 'main', masterRunId: 'run-x', replicas }));
  };

  it('belongs to the replica whose command names it, by an address that the engine does not list', () => {
    expect(grouped(exited('master', 0), promoted('172.20.0.250'))).toEqual(['master r1']);
    const [old, successor] = [onHost(exited('db', 0), 6379), onHost(promoted('192.168.1.5'), 6380)];
    expect(grouped(old, successor)).toEqual(['db r1']);
  });

  it('is the one that restarted sentinels on the host’s network name', () => {
    const s = onHost(service('s', lostSentinel('192.168.1.5')), 26_379);
    const [group] = groupServers([onHost(exited('db', 0), 6379), onHost(promoted('192.168.1.5'), 6380), s]);
    expect(group?.members.map((one) => [one.name, [...(group.addressesByMember.get(one) ?? [])]])).toEqual([
      ['db', ['192.168.1.5:6379']],
      ['r1', []],
      ['s', []],
    ]);
  });

  it('is the replica that sentinels remember', () => {
    expect(grouped(exited('master', 0), promoted(), remembering('172.20.0.250'))).toEqual(['master r1 s']);
  });

  it('brings its stopped replicas, in whichever order they are listed', () => {
    const r2 = exited('r2', 0, { configuredMaster: { ip: 'master', port: 6379 } });
    expect(grouped(r2, exited('master', 0), promoted('master'))).toEqual(['master r1 r2']);
  });

  it('is not confused with another stopped service', () => {
    expect(grouped(exited('cache', 0), promoted('172.20.0.250'))).toEqual(['r1']);
    expect(grouped(onHost(exited('db', 0), 6390), onHost(promoted('192.168.1.5'), 6380))).toEqual(['r1']);
  });
});

describe('cluster nodes that know no others', () => {
  function node(name: string, slotsAssigned = 0, peers = [name], project?: string): ContainerObservation {
    const answer = clusterNode(
      name,
      peers.map((id) => ({ id, ip: '10.0.0.1', port: 6379 })),
    );
    if (answer.kind !== 'data' || !answer.cluster) throw new Error('not a cluster node');
    return service(name, { ...answer, cluster: { ...answer.cluster, slotsAssigned } }, project);
  }

  it('form one topology per project, including those that crashed', () => {
    const crashed = exited('n3', 1, { kind: 'cluster' });
    const other = node('n4', 0, ['n4'], 'blog');
    expect(grouped(node('n1'), node('n2', 5461), crashed, other, cache)).toEqual(['cache', 'n1 n2 n3', 'n4']);
  });

  it('form two topologies if their names say so', () => {
    const nodes = ['east1', 'east2', 'east3', 'west1', 'west2', 'west3'].map((name) => node(name));
    expect(grouped(...nodes)).toEqual(['east1 east2 east3', 'west1 west2 west3']);
  });

  it('join the only cluster of their project', () => {
    const cluster = ['n1', 'n2'].map((name, _, all) => node(name, 16_384, all));
    expect(grouped(...cluster, node('n3'))).toEqual(['n1 n2 n3']);
  });

  it('stay apart if each serves all slots', () => {
    expect(grouped(node('n1', 16_384), node('n2', 16_384))).toEqual(['n1', 'n2']);
  });
});

it('a replica that announces a wrong address is not listed a second time at that address', () => {
  const db = service('db', master('x', [['10.9.9.9', 6379]]));
  const replicas = [
    { ip: '10.9.9.9', port: 6379, runId: '', flags: ['s_down'], isMasterLinkUp: false, offset: 0 },
  ];
  const s = service('s', sentinel('s', { masterName: 'main', masterIp: 'db', replicas }));
  expect(grouped(db, service('r', replica('db', 6379, { replicationId: 'x' })), s)).toEqual(['db r s']);
});

it('a sentinel whose data nodes were all recreated joins the master of its project', () => {
  const view = { masterName: 'main', masterIp: '172.20.0.250', masterRunId: 'old', flags: ['s_down'] };
  expect(grouped(primary, cache, service('s', sentinel('s', view)))).toEqual(['cache', 'primary s']);
});

it('cluster nodes that have dropped each other’s addresses are grouped by their ids', () => {
  const node = (id: string, other: string) =>
    server(row(id, '172.17.0.2'), clusterNode(id, [{ id: other, ip: '', port: 0, flags: ['noaddr'] }]));
  expect(grouped(node('a', 'b'), node('b', 'a'))).toEqual(['a b']);
});

it('a sentinel in TILT mode stays with a killed master that it still considers up', () => {
  const answer = {
    ...sentinel('s', { masterName: 'main', masterIp: '172.20.0.250', masterRunId: 'old' }),
    isInTilt: true,
  };
  expect(grouped(exited('db', 137), service('s', answer))).toEqual(['db s']);
});

it('joins a promoted replica with the master in its command if they were linked, also outside Compose', () => {
  const wouldFollow = { ip: '172.17.0.2', port: 6379 };
  const promotedFrom = (id: string): ContainerObservation => {
    const told = master('new');
    if (told.kind !== 'data') return expect.unreachable();
    const replication = { ...told.replication, formerHistory: { id, endOffset: 1 } };
    return server(row('b', '172.17.0.3'), { ...told, replication }, { configuredMaster: wouldFollow });
  };
  const first = server(row('a', '172.17.0.2'), master('old'));
  expect(grouped(first, promotedFrom('old'))).toEqual(['a b']);
  expect(grouped(first, promotedFrom('unrelated'))).toEqual(['a', 'b']);
});

it('shows a server in the container that starts it, if another container sees its port too', () => {
  const only = { startsServer: true, isOnlyServer: true };
  const [first, second] = [row('a', undefined), row('b', undefined)];
  const copy = replica('127.0.0.1', 6379, { replicationId: 'x', runId: 'copy' });
  expect(
    grouped(
      server(first, master('x'), only),
      server(first, copy, { ...only, port: 6380, id: 'a:6380', name: 'a:6380' }),
      server(second, copy, { ...only, port: 6380 }),
    ),
  ).toEqual(['a b']);
});
