import { expect, test } from 'vitest';
import { groupServers } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

const service = (n: number) =>
  row(`node-${n}`, `172.17.0.${n}`, { rawLabels: { 'com.docker.compose.project': 'shop' } });

test.each([
  [true, 0],
  [false, 1],
])(
  'a replica’s former port is no missing node, unless its container may have more servers (%s)',
  (isOnlyServer, missing) => {
    const former = {
      ip: '172.17.0.3',
      port: 6379,
      runId: '',
      flags: ['s_down'],
      isMasterLinkUp: false,
      offset: 0,
    };
    const servers = [
      server(service(2), master('r', [['172.17.0.3', 6400]])),
      server(service(3), replica('172.17.0.2', 6379), { port: 6400, isOnlyServer }),
      server(service(4), sentinel('s', { masterName: 'main', replicas: [former] })),
    ];
    expect(groupServers(servers, []).map((group) => group.missingPeers.length)).toEqual([missing]);
  },
);

test('a locked cluster node belongs to the only cluster of its project', () => {
  const peers = [2, 3].map((n) => ({ id: `id${n}`, ip: `172.17.0.${n}`, port: 6379 }));
  const servers = [
    ...[2, 3].map((n) => server(service(n), clusterNode(`id${n}`, peers))),
    server(service(4), undefined, { kind: 'cluster', rejectsOurLogin: true }),
  ];
  expect(groupServers(servers, []).map(({ members }) => members.length)).toEqual([3]);
});
