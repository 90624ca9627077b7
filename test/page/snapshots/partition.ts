import type { ClusterPeer, NodeSnapshot, SentinelView } from '../../../src/core/model/snapshot';
import type { PageSnapshot } from '../../../src/protocol';
import { cluster, hundredNodes } from './cluster';
import { hexOf, ipOf, masterAnswer, NOW } from './nodes';
import { replication, withNode } from './replication';
import { clusterAfterFailover, withRoles } from './roles';
import { sentinel, sentinelNode, view } from './sentinel';

/** With the record of a partition around these nodes, whose answers stay as they are. */
export const partitioned = (snapshot: PageSnapshot, ...names: string[]): PageSnapshot => ({
  ...snapshot,
  partition: { cutOffNodeIds: names.map((name) => `${snapshot.id}/${name}`), since: NOW - 23_000 },
});

/** A replica that has not noticed yet. */
export const cutOffReplica = (): PageSnapshot => partitioned(replication(), 'cache-6381');

export const largePartition = (): PageSnapshot => partitioned(hundredNodes(), 'grid-7000', 'grid-7003');

const suspected = <T extends { readonly flags: readonly string[] }>(entry: T): T => ({
  ...entry,
  flags: [...entry.flags, 's_down'],
});

/** The sentinels have promoted 6380, while 6379 goes on as a master. */
export function splitBrain(writes = 412): PageSnapshot {
  const sentinels = [0, 1, 2].map((self) => {
    const replicas = view({ self }).replicas.map((replica, i) =>
      i === 0 ? suspected({ ...replica, ip: ipOf(0), port: 6379 }) : replica,
    );
    return sentinelNode(self, [view({ self, masterIp: ipOf(1), masterPort: 6380, replicas })]);
  });
  const roles = withRoles('master', 'master', 1);
  const silent = [1, 2].map((i) => ({
    ip: ipOf(i),
    port: 6379 + i,
    state: 'online',
    offset: 0,
    lagSeconds: 23,
  }));
  const whole = withNode(
    { ...roles, nodes: [...roles.nodes.slice(0, 3), ...sentinels] },
    'sessions-6379',
    (n) => ({
      ...n,
      pollResult: masterAnswer(4_840_112, silent),
      unreplicatedWrites: { least: writes, most: writes },
    }),
  );
  return partitioned(whole, 'sessions-6379');
}

/** With a quorum of 1, the first sentinel calls an election that it cannot win. */
export function cutOffSentinel(): PageSnapshot {
  const usual = view({ self: 0 });
  const alone: SentinelView = {
    ...usual,
    quorum: 1,
    flags: ['master', 's_down', 'o_down', 'failover_in_progress'],
    failoverState: 'wait_start',
    ckquorumReply: 'NOQUORUM 1 usable Sentinels. Not enough available Sentinels to reach the majority',
    replicas: usual.replicas.map(suspected),
    otherSentinels: usual.otherSentinels.map(suspected),
  };
  const name = 'sessions-sentinel-1';
  return partitioned(
    withNode(sentinel(), name, () => sentinelNode(0, [alone])),
    name,
  );
}

/** Changes what a cluster node says about the others. */
export function withPeers(node: NodeSnapshot, change: (peer: ClusterPeer) => ClusterPeer): NodeSnapshot {
  const { pollResult } = node;
  if (pollResult.kind !== 'data' || !pollResult.cluster) throw new Error(`${node.name} has no view`);
  return {
    ...node,
    pollResult: {
      ...pollResult,
      cluster: { ...pollResult.cluster, peers: pollResult.cluster.peers.map(change) },
    },
  };
}

/** 7001 has replaced 7000, which suspects all others and refuses commands. */
export function clusterSplitBrain(): PageSnapshot {
  const [old] = cluster().nodes;
  if (old?.pollResult.kind !== 'data' || !old.pollResult.cluster) throw new Error('no cluster');
  const down = { ...old.pollResult, cluster: { ...old.pollResult.cluster, state: 'fail' as const } };
  const alone = withPeers(
    { ...old, pollResult: down, unreplicatedWrites: { least: 98, most: 112 } },
    (peer) =>
      peer.flags.includes('myself')
        ? peer
        : { ...peer, flags: [...peer.flags, 'fail?'], linkConnected: false },
  );
  const after = clusterAfterFailover();
  const rest = after.nodes
    .slice(1)
    .map((node) =>
      withPeers(node, (peer) => (peer.id === hexOf('orders1', 40) ? { ...peer, configEpoch: 4 } : peer)),
    );
  return partitioned({ ...after, nodes: [alone, ...rest] }, old.name);
}

/** The first two shards are cut off. They have the majority, but no node for the slots of the third. */
export function majorityCutOff(): PageSnapshot {
  const whole = cluster();
  const isCutOff = (port: number): boolean => port < 7004;
  const nodes = whole.nodes.map((node) => {
    const { pollResult } = node;
    if (pollResult.kind !== 'data' || !pollResult.cluster) throw new Error('no cluster');
    const down = { ...pollResult, cluster: { ...pollResult.cluster, state: 'fail' as const } };
    return withPeers({ ...node, pollResult: down }, (peer) =>
      isCutOff(peer.port) === isCutOff(node.port)
        ? peer
        : { ...peer, flags: [...peer.flags, isCutOff(node.port) ? 'fail' : 'fail?'], linkConnected: false },
    );
  });
  return partitioned(
    { ...whole, nodes },
    ...nodes.filter(({ port }) => isCutOff(port)).map(({ name }) => name),
  );
}
