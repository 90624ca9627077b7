// The responding nodes of each role, with what they report.

import { isMasterAccordingToPeers } from '../core/model/cluster-facts';
import { oncePerSnapshot } from '../core/model/rules/rule';
import type {
  MasterFacts,
  NodeSnapshot,
  ReplicaFacts,
  SentinelPollResult,
  SentinelView,
  TopologySnapshot,
} from '../core/model/snapshot';
import {
  mastersOf,
  replicationOf,
  type Shard,
  shardNodesOf,
  topologyStructure,
} from '../core/model/topology';
import { onlyItem } from '../core/model/util/collections';

/** The shards, each with all of its nodes, master first. */
export const shardsIn = oncePerSnapshot((snapshot): readonly (Shard & { nodes: readonly NodeSnapshot[] })[] =>
  topologyStructure(snapshot).shards.map((shard) => ({ ...shard, nodes: shardNodesOf(shard) })),
);

interface MasterNode {
  readonly node: NodeSnapshot;
  readonly replication: MasterFacts;
}

export interface ReplicaNode {
  readonly node: NodeSnapshot;
  readonly replication: ReplicaFacts;
}

export interface SentinelNode {
  readonly node: NodeSnapshot;
  readonly pollResult: SentinelPollResult;
  /** What it reports about the topology's master; undefined if it monitors nothing. */
  readonly view: SentinelView | undefined;
}

export const mastersIn = ({ nodes }: TopologySnapshot): MasterNode[] =>
  nodes.flatMap((node) => {
    const replication = replicationOf(node);
    return replication?.role === 'master' ? { node, replication } : [];
  });

export const replicasIn = ({ nodes }: TopologySnapshot): ReplicaNode[] =>
  nodes.flatMap((node) => {
    const replication = replicationOf(node);
    return replication?.role === 'replica' ? { node, replication } : [];
  });

export function sentinelsIn({ nodes }: TopologySnapshot): SentinelNode[] {
  return nodes.flatMap((node) =>
    node.pollResult.kind === 'sentinel'
      ? [{ node, pollResult: node.pollResult, view: node.pollResult.masterViews[0] }]
      : [],
  );
}

/** The only node that answers as master; undefined if there is none or several. */
export function soleMasterOf(snapshot: TopologySnapshot): NodeSnapshot | undefined {
  if (snapshot.nodes.some((node) => isMasterAccordingToPeers(node, snapshot))) return undefined;
  return onlyItem(mastersOf(snapshot));
}
