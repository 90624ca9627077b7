import { describe, expect, test } from 'vitest';
import { parseClusterNodes, respondingPeerIds } from '../../../../src/core/model/parse/cluster-nodes';
import { type ClusterSpec, defaultSpec } from '../../../../src/core/model/spec';
import {
  clusterFormationConfigLines,
  commandsAfterClusterFormation,
  initialNodesConfLines,
  mastersStartAsReplicas,
  type NodesConfLine,
  nodesConfText,
} from '../../../../src/topologies/server-config/cluster-config';

const spec = (change: Partial<ClusterSpec> = {}): ClusterSpec => ({
  ...(defaultSpec('cluster', 'c', 'redis:8.0') as ClusterSpec),
  ...change,
});

describe('while a cluster is formed', () => {
  test('replicas begin no elections, and may afterwards', () => {
    expect(clusterFormationConfigLines(spec())).toContain('cluster-replica-no-failover yes');
    expect(commandsAfterClusterFormation(spec())).toContainEqual([
      'CONFIG',
      'SET',
      'cluster-replica-no-failover',
      'no',
    ]);
  });

  test.each([
    ['cluster-replica-no-failover yes', 'yes'],
    ['cluster-slave-no-failover "yes"', 'yes'],
    ['cluster-replica-no-failover no', 'no'],
    ["cluster-replica-no-failover 'yes'", 'yes'],
    ['cluster-replica-no-failover if-empty', 'if-empty'],
    ['# cluster-replica-no-failover yes', 'no'],
  ])('the user’s line “%s” is kept afterwards: cluster-replica-no-failover is set to %s', (line, wanted) => {
    const commands = commandsAfterClusterFormation(spec({ extraConfig: ['maxclients 100', line] }));
    expect(commands).toContainEqual(['CONFIG', 'SET', 'cluster-replica-no-failover', wanted]);
  });

  test('nodes hear of each other within 150 ms in a small cluster, and are not kept busy in a large one', () => {
    expect(clusterFormationConfigLines(spec())).toContain('cluster-node-timeout 300');
    expect(clusterFormationConfigLines(spec({ masters: 50 }))).toContain('cluster-node-timeout 13000');
  });
});

const hex = (n: number) => n.toString(16).padStart(40, '0');
function planned(masters: number): NodesConfLine[] {
  const members = Array.from({ length: masters * 2 }, (_, i) => ({
    address: `10.0.0.${i + 2}`,
    port: 7000 + i,
    shard: Math.floor(i / 2),
    role: i % 2 === 0 ? ('master' as const) : ('replica' as const),
  }));
  let ids = 0;
  return initialNodesConfLines(members, masters, () => hex(++ids));
}

test.each([
  [3, true],
  [8, true],
  [9, false],
])('with %s masters, the masters start as replicas: %s', (masters, detour) => {
  const all = planned(masters);
  const [first] = all as [NodesConfLine];
  const { peers } = parseClusterNodes(
    nodesConfText(all, first.id, { product: 'redis', major: 8, minor: 0, full: '8.0.0' }, false),
  );
  expect(mastersStartAsReplicas(masters)).toBe(detour);
  expect(peers.find((p) => p.id === first.id)?.flags).toContain(detour ? 'slave' : 'master');
});

describe('who has answered a node', () => {
  const line = (id: number, flags: string, ping: number, pong: number, link: string) =>
    `${hex(id)} 10.0.0.${id}:7000@17000 ${flags} - ${ping} ${pong} 1 ${link}`;
  const me = line(1, 'myself,master', 0, 1_700_000_000_000, 'connected');

  test.each([
    ['it has', line(2, 'master', 0, 1_700_000_000_000, 'connected'), [hex(2)]],
    ['no pong came yet', line(2, 'master', 0, 0, 'connected'), []],
    ['a ping waits for its pong', line(2, 'slave', 1_700_000_000_000, 1_700_000_000_000, 'connected'), []],
    ['there is no link', line(2, 'slave', 0, 1_700_000_000_000, 'disconnected'), []],
  ])('%s', (_, other, ids) => expect(respondingPeerIds(`${me}\n${other}\n`)).toEqual(ids));
});
