/** Before version 1.3.0, only containers said what a node is. Without them, that is read from the nodes' files. */

import { requirepassIn } from '../model/config/directives';
import { withCurrentSizes } from '../model/sizes';
import type { IntendedRole } from '../model/snapshot';
import { defaultSpec, type Spec } from '../model/spec';
import { parseDirectives, readConfiguration } from '../startup/configuration';
import type { NodeLabels, TopologyLabels } from './labels';
import type { NodeVolume } from './node-volumes';

/** A node's volume, with the files that say what the node is. */
export interface NodeFiles extends NodeVolume {
  /** Its redis.conf or sentinel.conf; empty if there is none. Contains secrets. */
  readonly configuration: string;
  /** Its nodes.conf; empty if there is none. */
  readonly clusterFile: string;
}

type PlannedNode = Pick<NodeLabels, 'role' | 'index' | 'shard'> & { readonly name: string };

const myselfLineFields = ({ clusterFile }: NodeFiles): string[] =>
  (/^.* \S*\bmyself\b.*$/m.exec(clusterFile)?.[0] ?? '').split(' ');

function roleOf(node: NodeFiles): IntendedRole {
  if (node.isSentinel) return 'sentinel';
  const [, , flags = ''] = myselfLineFields(node);
  return flags.includes('slave') || readConfiguration(node.configuration).follows ? 'replica' : 'master';
}

/** The values of the last line that begins with this prefix; `*` stands for any word. */
const valuesOf = (node: NodeFiles | undefined, ...prefix: string[]): string[] =>
  parseDirectives(node?.configuration ?? '')
    .findLast((line) => prefix.every((word, i) => word === '*' || line[i] === word))
    ?.slice(prefix.length) ?? [];

const MEGABYTES_PER_UNIT: Readonly<Record<string, number>> = { '': 2 ** -20, kb: 2 ** -10, mb: 1, gb: 1024 };

/**
 * The spec that fits the files of all nodes, which are sorted by port. It has no extra configuration lines: they are
 * still in effect, but cannot be told from what the servers have added.
 */
export function specFromFiles(name: string, image: string, nodes: readonly NodeFiles[]): Spec {
  const dataNode = nodes.find(({ isSentinel }) => !isSentinel);
  const sentinel = nodes.find(({ isSentinel }) => isSentinel);
  const { clusterFile, persistence = 'aof', tls } = readConfiguration(dataNode?.configuration ?? '');
  const [, amount, unit = ''] = /^(\d+)([kmg]b)?$/.exec(valuesOf(dataNode, 'maxmemory')[0] ?? '') ?? [];
  const maxmemoryMb = Math.round(Number(amount) * (MEGABYTES_PER_UNIT[unit] ?? 0));
  const hasUsers =
    valuesOf(dataNode, 'user', 'admin').length > 0 && valuesOf(dataNode, 'user', 'default')[0] === 'off';
  const defaults = defaultSpec(clusterFile ? 'cluster' : sentinel ? 'sentinel' : 'replication', name, image);
  const spec: Spec = {
    ...defaults,
    firstPort: dataNode?.port ?? defaults.firstPort,
    auth: hasUsers ? 'users' : requirepassIn(dataNode?.configuration ?? '') ? 'password' : 'none',
    persistence,
    ...(tls && { tls: true }),
    ...(maxmemoryMb > 0 && { maxmemoryMb }),
  };
  return withCurrentSizes(withShapeSettings(spec, dataNode, sentinel), nodes.map(roleOf));
}

/** Servers leave settings that have their default values out of their files. */
function withShapeSettings(
  spec: Spec,
  dataNode: NodeFiles | undefined,
  sentinel: NodeFiles | undefined,
): Spec {
  if (spec.shape === 'replication') return spec;
  if (spec.shape === 'cluster')
    return {
      ...spec,
      nodeTimeoutMs: Number(valuesOf(dataNode, 'cluster-node-timeout')[0] ?? 15_000),
      ...(valuesOf(dataNode, 'cluster-announce-hostname')[0] === '127.0.0.1' && { clients: 'host' }),
    };
  const [masterName = spec.name, address, , quorum = spec.quorum] = valuesOf(sentinel, 'sentinel', 'monitor');
  const setting = (name: string, fallback: number) =>
    Number(valuesOf(sentinel, 'sentinel', name, '*')[0] ?? fallback);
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
 * @param nodeSpecs the nodes with which a topology is created
 */
export function recoverLabels(
  topology: TopologyLabels,
  spec: Spec,
  nodes: readonly NodeFiles[],
  existingLabels: readonly NodeLabels[],
  nodeSpecs: (spec: Spec) => readonly PlannedNode[],
): NodeLabels[] {
  const knownLabels = [...existingLabels, ...nodes.flatMap(({ labels }) => labels ?? [])];
  const shardIds = [...new Set(nodes.filter(({ isSentinel }) => !isSentinel).map(shardIdOf))];
  const firstShard = Math.max(-1, ...knownLabels.map(({ shard }) => shard ?? -1)) + 1;
  return nodes.map((node) => {
    if (node.labels) return node.labels;
    const { addition, machine, port = 0 } = node;
    const siblingLabels = knownLabels.find((labels) => labels.addition === addition);
    const plannedSpec =
      addition === undefined && existingLabels.includes(siblingLabels as NodeLabels)
        ? siblingLabels?.spec
        : undefined;
    const newShard = spec.shape === 'cluster' ? firstShard + shardIds.indexOf(shardIdOf(node)) : 0;
    const { role, index, shard } = (plannedSpec &&
      nodeSpecs(plannedSpec).find(({ name }) => name === node.node)) ?? {
      role: roleOf(node),
      index: Math.max(-1, ...knownLabels.map((labels) => labels.index)) + 1,
      shard: node.isSentinel ? undefined : (shardOfMaster(node, knownLabels) ?? newShard),
    };
    const nodeSpec = siblingLabels?.spec ?? spec;
    const groupSize = siblingLabels?.nodes ?? nodes.filter((other) => other.addition === addition).length;
    const nodeFields = { node: node.node, role, index, shard, port, machine, addition, nodes: groupSize };
    const labels = { ...topology, ...nodeFields, shape: nodeSpec.shape, spec: nodeSpec };
    knownLabels.push(labels);
    return labels;
  });
}

/** The cluster node id of a node's master, or its own if it is one. */
function shardIdOf(node: NodeFiles): string {
  const [id = '', , , master = '-'] = myselfLineFields(node);
  return master === '-' ? id : master;
}

function shardOfMaster(node: NodeFiles, knownLabels: readonly NodeLabels[]): number | undefined {
  const line = node.clusterFile.split('\n').find((one) => one.startsWith(shardIdOf(node)));
  return knownLabels.find(({ port }) => line?.includes(`@${port + 10_000}`))?.shard;
}
