import type { NodeSnapshot } from '../../../src/core/model/snapshot';
import type { PageSnapshot } from '../../../src/protocol';
import { cluster } from './cluster';
import { hexOf, ipOf, masterAnswer, replicaAnswer } from './nodes';
import { sentinel, sentinelNode, view } from './sentinel';
import { stopped } from './states';

const OFFSET = 4_812_338;

/** What a data node is. A number is the position of the node that it replicates. */
export type Role = 'master' | 'stopped' | number;

/** Three data nodes in these roles, and sentinels that name the first master among them. */
export function withRoles(...roles: readonly [Role, Role, Role]): PageSnapshot {
  const whole = sentinel();
  const data = whole.nodes.slice(0, 3).map((node, i): NodeSnapshot => {
    const role = roles[i];
    if (role === 'stopped') return stopped(node);
    if (typeof role === 'number')
      return { ...node, pollResult: replicaAnswer(ipOf(role), 6379 + role, OFFSET) };
    const replicas = roles.flatMap((source, at) =>
      source === i ? { ip: ipOf(at), port: 6379 + at, state: 'online', offset: OFFSET, lagSeconds: 0 } : [],
    );
    return { ...node, pollResult: masterAnswer(OFFSET, replicas) };
  });
  const master = Math.max(roles.indexOf('master'), 0);
  const named = { masterIp: ipOf(master), masterPort: 6379 + master };
  return {
    ...whole,
    nodes: [...data, ...[0, 1, 2].map((self) => sentinelNode(self, [view({ self, ...named })]))],
  };
}

export const withoutSentinels = (snapshot: PageSnapshot): PageSnapshot => ({
  ...snapshot,
  shape: 'replication',
  nodes: snapshot.nodes.slice(0, 3),
});

/** A cluster in which 7001 has replaced 7000, which is stopped. */
export function clusterAfterFailover(): PageSnapshot {
  const whole = cluster();
  const [old, heir] = [hexOf('orders0', 40), hexOf('orders1', 40)];
  const nodes = whole.nodes.map((node, i): NodeSnapshot => {
    const { pollResult } = node;
    if (i === 0) return stopped(node);
    if (pollResult.kind !== 'data' || !pollResult.cluster) return node;
    const peers = pollResult.cluster.peers.map((peer) => {
      if (peer.id === old) return { ...peer, flags: ['master', 'fail'], linkConnected: false, slots: [] };
      if (peer.id !== heir) return peer;
      const flags = peer.flags.map((flag) => (flag === 'slave' ? 'master' : flag));
      return { ...peer, flags, masterId: undefined, slots: [[0, 5460] as const] };
    });
    const replication = i === 1 ? masterAnswer(OFFSET, []).replication : pollResult.replication;
    return { ...node, pollResult: { ...pollResult, replication, cluster: { ...pollResult.cluster, peers } } };
  });
  return { ...whole, nodes };
}
