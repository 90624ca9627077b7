/** Before version 1.3.0, only containers said what a node is. Without them, that is read from the nodes' files. */

import { CLUSTER_BUS_PORT_OFFSET } from '../model/cluster-facts';
import { requirepassIn } from '../model/config/directives';
import { withCurrentNodeCounts } from '../model/sizes';
import type { IntendedRole } from '../model/snapshot';
import { defaultSpec, type Spec } from '../model/spec';
import { parseDirectives, parseServerConfiguration } from '../startup/configuration';
import type { NodeLabels, TopologyLabels } from './labels';
import type { NodeVolume } from './node-volumes';

/** A node's volume, with the files that say what the node is. */
export interface NodeVolumeWithFiles extends NodeVolume {
  /** Its redis.conf or sentinel.conf; empty if there is none. Contains secrets. */
  readonly configuration: string;
  /** Its nodes.conf; empty if there is none. */
  readonly clusterFile: string;
}

type PlannedNode = Pick<NodeLabels, 'role' | 'index' | 'shard'> & { readonly name: string };

const myselfFieldsInNodesConf = ({ clusterFile }: NodeVolumeWithFiles): string[] =>
  (/^.* \S*\bmyself\b.*$/m.exec(clusterFile)?.[0] ?? '').split(' ');

function roleOf(node: NodeVolumeWithFiles): IntendedRole {
  if (node.isSentinel) return 'sentinel';
  const [, , flags = ''] = myselfFieldsInNodesConf(node);
  return flags.includes('slave') || parseServerConfiguration(node.configuration).replicaOf
    ? 'replica'
    : 'master';
}

/** The values of the last line that begins with this prefix; `*` stands for any word. */
const lastDirectiveValues = (node: NodeVolumeWithFiles | undefined, ...prefix: string[]): string[] =>
  parseDirectives(node?.configuration ?? '')
    .findLast((line) => prefix.every((word, i) => word === '*' || line[i] === word))
    ?.slice(prefix.length) ?? [];

const MEGABYTES_PER_UNIT: Readonly<Record<string, number>> = { '': 2 ** -20, kb: 2 ** -10, mb: 1, gb: 1024 };

/**
 * The spec that fits the files of all nodes, which are sorted by port. It has no extra configuration lines: they are
 * still in effect, but cannot be told from what the servers have added.
 */
export function specFromNodeFiles(name: string, image: string, nodes: readonly NodeVolumeWithFiles[]): Spec {
  const dataNode = nodes.find(({ isSentinel }) => !isSentinel);
  const sentinel = nodes.find(({ isSentinel }) => isSentinel);
  const {
    clusterConfigFile: clusterFile,
    persistence = 'aof',
    tls,
  } = parseServerConfiguration(dataNode?.configuration ?? '');
  const [, amount, unit = ''] =
    /^(\d+)([kmg]b)?$/.exec(lastDirectiveValues(dataNode, 'maxmemory')[0] ?? '') ?? [];
  const maxmemoryMb = Math.round(Number(amount) * (MEGABYTES_PER_UNIT[unit] ?? 0));
  const hasUsers =
    lastDirectiveValues(dataNode, 'user', 'admin').length > 0 &&
    lastDirectiveValues(dataNode, 'user', 'default')[0] === 'off';
  const defaults = defaultSpec(clusterFile ? 'cluster' : sentinel ? 'sentinel' : 'replication', name, image);
  const spec: Spec = {
    ...defaults,
    firstPort: dataNode?.port ?? defaults.firstPort,
    auth: hasUsers ? 'users' : requirepassIn(dataNode?.configuration ?? '') ? 'password' : 'none',
    persistence,
    ...(tls && { tls: true }),
    ...(maxmemoryMb > 0 && { maxmemoryMb }),
  };
  return withCurrentNodeCounts(withShapeSettings(spec, dataNode, sentinel), nodes.map(roleOf));
}

/** Servers leave settings that have their default values out of their files. */
function withShapeSettings(
  spec: Spec,
  dataNode: NodeVolumeWithFiles | undefined,
  sentinel: NodeVolumeWithFiles | undefined,
): Spec {
  if (spec.shape === 'replication') return spec;
  if (spec.shape === 'cluster')
    return {
      ...spec,
      nodeTimeoutMs: Number(lastDirectiveValues(dataNode, 'cluster-node-timeout')[0] ?? 15_000),
      ...(lastDirectiveValues(dataNode, 'cluster-announce-hostname')[0] === '127.0.0.1' && {
        clients: 'host',
      }),
    };
  const [masterName = spec.name, address, , quorum = spec.quorum] = lastDirectiveValues(
    sentinel,
    'sentinel',
    'monitor',
  );
  const setting = (name: string, fallback: number) =>
    Number(lastDirectiveValues(sentinel, 'sentinel', name, '*')[0] ?? fallback);
  return {
    ...spec,
    firstSentinelPort: sentinel?.port ?? spec.firstSentinelPort,
    quorum: Number(quorum),
    downAfterMs: setting('down-after-milliseconds', 30_000),
    failoverTimeoutMs: setting('failover-timeout', 180_000),
    parallelSyncs: setting('parallel-syncs', 1),
    ...(masterName !== spec.name && { masterName }),
    ...(address === '127.0.0.1' && { clients: 'host' }),
  };
}

/**
 * The labels for the containers of nodes that have none, in the same order.
 * @param existingLabels the labels of the containers that are left
 * @param planNodes returns the nodes with which a topology is created
 */
export function recoverNodeLabels(
  topology: TopologyLabels,
  spec: Spec,
  nodes: readonly NodeVolumeWithFiles[],
  existingLabels: readonly NodeLabels[],
  planNodes: (spec: Spec) => readonly PlannedNode[],
): NodeLabels[] {
  const knownLabels = [...existingLabels, ...nodes.flatMap(({ labels }) => labels ?? [])];
  const shardIds = [...new Set(nodes.filter(({ isSentinel }) => !isSentinel).map(shardIdOf))];
  const firstUnusedShard = Math.max(-1, ...knownLabels.map(({ shard }) => shard ?? -1)) + 1;
  return nodes.map((node) => {
    if (node.labels) return node.labels;
    const { addition, machine, port = 0 } = node;
    const labelsFromSameAddition = knownLabels.find((labels) => labels.addition === addition);
    const plannedSpec =
      addition === undefined && existingLabels.includes(labelsFromSameAddition as NodeLabels)
        ? labelsFromSameAddition?.spec
        : undefined;
    const newShard = spec.shape === 'cluster' ? firstUnusedShard + shardIds.indexOf(shardIdOf(node)) : 0;
    const { role, index, shard } = (plannedSpec &&
      planNodes(plannedSpec).find(({ name }) => name === node.node)) ?? {
      role: roleOf(node),
      index: Math.max(-1, ...knownLabels.map((labels) => labels.index)) + 1,
      shard: node.isSentinel ? undefined : (shardOfMaster(node, knownLabels) ?? newShard),
    };
    const topologySpec = labelsFromSameAddition?.spec ?? spec;
    const nodeCountInAddition =
      labelsFromSameAddition?.nodes ?? nodes.filter((other) => other.addition === addition).length;
    const nodeFields = {
      node: node.node,
      role,
      index,
      shard,
      port,
      machine,
      addition,
      nodes: nodeCountInAddition,
    };
    const labels = { ...topology, ...nodeFields, shape: topologySpec.shape, spec: topologySpec };
    knownLabels.push(labels);
    return labels;
  });
}

/** The cluster node id of a node's master, or its own if it is one. */
function shardIdOf(node: NodeVolumeWithFiles): string {
  const [id = '', , , master = '-'] = myselfFieldsInNodesConf(node);
  return master === '-' ? id : master;
}

function shardOfMaster(node: NodeVolumeWithFiles, knownLabels: readonly NodeLabels[]): number | undefined {
  const line = node.clusterFile.split('\n').find((one) => one.startsWith(shardIdOf(node)));
  return knownLabels.find(({ port }) => line?.includes(`@${port + CLUSTER_BUS_PORT_OFFSET}`))?.shard;
}
