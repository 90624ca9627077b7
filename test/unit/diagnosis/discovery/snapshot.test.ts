import { expect, it } from 'vitest';
import { monitoredMasterName } from '../../../../src/core/model/health/node-health';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { masterOf } from '../../../../src/core/model/topology';
import { toDiscoveredTopology } from '../../../../src/diagnosis/discovery/grouping/discovered-topology';
import { groupServers } from '../../../../src/diagnosis/discovery/grouping/group-servers';
import type { ContainerObservation } from '../../../../src/diagnosis/discovery/grouping/server-observation';
import { assignTopologyIdsAndNames } from '../../../../src/diagnosis/discovery/topology-identity';
import { topologyRow } from '../../../../src/ui/core/tree/topology-rows';
import { clusterNode, master, replica, row, sentinel, server } from './servers';

function topologies(
  servers: readonly ContainerObservation[],
  previous?: TopologySnapshot,
): TopologySnapshot[] {
  const around = {
    engineId: 'e',
    previousSnapshot: previous,
    now: 9,
    pollResultOf: ({ currentReply: liveAnswer }: ContainerObservation) => liveAnswer,
  };
  return [...assignTopologyIdsAndNames(groupServers(servers, []), 'e')].map(([group, identity]) =>
    toDiscoveredTopology(group, identity, around),
  );
}

const gone = (ip: string) => ({
  ip,
  port: 6379,
  runId: 'old',
  flags: ['slave', 's_down'],
  isMasterLinkUp: false,
  offset: 0,
});
const m = server(row('m', '172.17.0.2'), master('x'));
const r = server(row('r', '172.17.0.3'), replica('172.17.0.2', 6379, { replicationId: 'x' }));
const s = server(
  row('s', undefined),
  sentinel(
    's',
    { masterName: 'mymaster', replicas: [gone('172.17.0.9')] },
    { masterName: 'other', masterIp: '10.0.0.9' },
  ),
  { port: 26_379 },
);

it('discovered servers form a topology with a shape, roles, positions and ids, like a created one', () => {
  const [one, other] = topologies([m, r, s]).sort((a, b) => b.nodes.length - a.nodes.length);
  if (!one || !other) throw new Error('two topologies');
  expect(one).toMatchObject({ origin: 'discovered', shape: 'sentinel', state: 'complete', spec: undefined });
  expect(one.nodes.map((n) => [n.id.replace(one.id, 'T'), n.intendedRole, n.shard, n.index])).toEqual([
    ['T/m', 'master', 0, 0],
    ['T/r', 'replica', 0, 1],
    ['T/s', 'sentinel', undefined, 2],
    ['T/172.17.0.9:6379', 'replica', 0, 3],
  ]);
  const views = (t: TopologySnapshot) =>
    t.nodes.flatMap((n) =>
      n.pollResult.kind === 'sentinel' ? n.pollResult.masterViews.map((v) => v.masterName) : [],
    );
  expect([views(one), views(other)]).toEqual([['mymaster'], ['other']]);
  expect(monitoredMasterName(one)).toBe('mymaster');
});

it('the node that reports itself as master is the intended master, also after a failover', () => {
  const stopped = server(row('m', '172.17.0.2', { state: 'exited' }), undefined, { lastTopologyId: 'T' });
  const next = { ...server(row('r', '172.17.0.3'), master('y')), lastTopologyId: 'T' };
  const [one] = topologies([stopped, next]);
  expect(one?.nodes.map((n) => [n.name, n.intendedRole, n.pollResult.kind])).toEqual([
    ['m', 'replica', 'notRunning'],
    ['r', 'master', 'data'],
  ]);
});

it('gives the shards of a cluster the same numbers whoever leads them', () => {
  const peers = (lead: string, other: string) => [
    { id: lead, ip: '172.17.0.2', port: 6379, slots: [[0, 99] as const] },
    { id: other, ip: '172.17.0.3', port: 6379, flags: ['slave'], masterId: lead },
    { id: 'c', ip: '172.17.0.4', port: 6379, slots: [[100, 199] as const] },
  ];
  const shards = (lead: string, other: string) =>
    topologies(
      ['a', 'b', 'c'].map((id, i) =>
        server(row(id, `172.17.0.${i + 2}`), clusterNode(id, peers(lead, other))),
      ),
    )[0]?.nodes.map((n) => n.shard);
  expect(shards('a', 'b')).toEqual([0, 0, 1]);
  expect(shards('b', 'a')).toEqual([0, 0, 1]);
});

it('takes 127.0.0.1 for each replica’s own container, also if several use it', () => {
  const lost = (name: string, ip: string) =>
    server(row(name, ip), replica('127.0.0.1', 6379, { up: false, replicationId: name }), {
      explicitGroupKey: 'all',
    });
  const [one] = topologies([lost('a', '172.17.0.2'), lost('b', '172.17.0.3')]);
  expect(one?.nodes.map((node) => masterOf(node, one)?.name)).toEqual(['a', 'b']);
});

it('finds a master under the address that its replica uses, whatever its own is', () => {
  const inHost = server(row('m', undefined), master('x'), { port: 6400 });
  const outside = server(row('r', '172.17.0.3'), replica('172.17.0.1', 6400, { replicationId: 'x' }));
  const [one] = topologies([inHost, outside]);
  const [lead, follower] = one?.nodes ?? [];
  expect(one && follower && masterOf(follower, one)).toBe(lead);
});

it('a discovered topology has tree rows, but no removal, and no actions on a node that was not found', () => {
  const [one] = topologies([m, r, s]).sort((a, b) => b.nodes.length - a.nodes.length);
  if (!one) throw new Error('a topology');
  const whole = topologyRow(one);
  expect(whole.appearance.context.split(' ')).not.toContain('removable');
  const rows = (of: typeof whole): (typeof whole)[] => [of, ...of.children.flatMap(rows)];
  const contexts = new Map(rows(whole).map((x) => [x.appearance.label, x.appearance.context.split(' ')]));
  expect(contexts.get('r')).toContain('ignorable');
  expect(contexts.get('172.17.0.9:6379')).toEqual(['replica']);
});
