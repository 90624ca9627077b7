import { formatUsersFile, USERS_FILE } from '../../core/model/config/acl';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { TopologySecrets } from '../../core/model/secrets';
import type { IntendedRole } from '../../core/model/snapshot';
import { nodeCount, type Spec } from '../../core/model/spec';
import { initialNodesConfLines, nodesConfText } from '../server-config/cluster-config';
import {
  confFileName,
  dataNodeConf,
  initialSentinelConf,
  serverStartCommand,
} from '../server-config/server-config';
import { tlsFiles } from '../server-config/tls';
import { assignNodesToMachines } from './placement';

interface PlannedFile {
  readonly name: string;
  readonly content: string;
}

export interface PlannedNode extends AddressedNode {
  readonly volume: string;
  readonly files: readonly PlannedFile[];
  readonly command: readonly string[];
}

/** Everything that will be created, as plain data. */
export interface TopologyPlan {
  readonly id: string;
  readonly spec: Spec;
  readonly network: string;
  readonly nodes: readonly PlannedNode[];
}

/** A node as far as the spec alone determines it. */
interface NodeSpec {
  /** Unique within the topology: `orders-7000`, `sentinel-1`. */
  readonly name: string;
  readonly container: string;
  readonly role: IntendedRole;
  readonly index: number;
  readonly shard: number | undefined;
  /** The same inside the container and on the host. */
  readonly port: number;
}

/** The nodes a spec asks for: shard by shard, then the sentinels. */
export function nodeSpecsOf(spec: Spec): NodeSpec[] {
  const nodes: NodeSpec[] = [];
  const shardCount = spec.shape === 'cluster' ? spec.masters : 1;
  const replicaCount = spec.shape === 'cluster' ? spec.replicasPerMaster : spec.replicas;
  for (let shard = 0; shard < shardCount; shard++) {
    for (let positionInShard = 0; positionInShard <= replicaCount; positionInShard++) {
      const index = nodes.length;
      const port = spec.firstPort + index;
      const name = `${spec.name}-${port}`;
      nodes.push({
        name,
        container: name,
        role: positionInShard === 0 ? 'master' : 'replica',
        index,
        shard,
        port,
      });
    }
  }
  for (let i = 0; spec.shape === 'sentinel' && i < spec.sentinels; i++) {
    const name = `sentinel-${i + 1}`;
    const container = `${spec.name}-${name}`;
    nodes.push({
      name,
      container,
      role: 'sentinel',
      index: nodes.length,
      shard: undefined,
      port: spec.firstSentinelPort + i,
    });
  }
  return nodes;
}

export interface TopologyPlanInput {
  readonly id: string;
  readonly spec: Spec;
  readonly secrets: TopologySecrets;
  readonly serverVersion: ServerVersion;
  /** One address per node on the topology's network, in the order of {@link nodeSpecsOf}. */
  readonly addresses: readonly string[];
  /** The machines of a Swarm; none for a single engine. */
  readonly machines?: readonly string[];
  /** Returns 40 new random hex digits on each call, for cluster node ids and shard ids. */
  readonly randomId: () => string;
  /** The nodes are to be connected by hand, so those of a cluster start without knowing each other. */
  readonly leavesNodesUnconnected?: boolean | undefined;
}

/**
 * Plans a topology: its containers, their files and addresses. Pure: the same input gives the same plan.
 * @throws RangeError if there are fewer addresses than nodes
 */
export function planTopology(input: TopologyPlanInput): TopologyPlan {
  const { id, spec, addresses } = input;
  if (addresses.length < nodeCount(spec))
    throw new RangeError(`${addresses.length} addresses for ${nodeCount(spec)} nodes`);
  const addressedNodes = nodeSpecsOf(spec).map(
    (node, i): AddressedNode => ({ ...node, address: addresses[i] ?? '' }),
  );
  const placedNodes = assignNodesToMachines(addressedNodes, input.machines ?? []);
  const isCluster = spec.shape === 'cluster';
  const confLines =
    isCluster && !input.leavesNodesUnconnected
      ? initialNodesConfLines(placedNodes, spec.masters, input.randomId)
      : [];
  const nodeTimeoutMs = isCluster && input.leavesNodesUnconnected ? spec.nodeTimeoutMs : undefined;
  const nodes = placedNodes.map((placedNode, i): PlannedNode => {
    const confLine = confLines[i];
    const node = planNode(placedNode, input, nodeTimeoutMs);
    if (!confLine) return node;
    const conf = {
      name: 'nodes.conf',
      content: nodesConfText(confLines, confLine.id, input.serverVersion, spec.tls === true),
    };
    return { ...node, files: [...node.files, conf] };
  });
  return { id, spec, network: spec.name, nodes };
}

/** A planned node with its address on the topology's network. */
export interface AddressedNode extends NodeSpec {
  readonly address: string;
  /** The machine that it is created on, if the engine is a Swarm. */
  readonly machine?: string | undefined;
}

/**
 * One node with its server's configuration, not yet part of a topology.
 * @param nodeTimeoutMs initial node timeout of a cluster node; by default the one for forming a cluster
 */
export function planNode(
  node: AddressedNode,
  {
    id,
    spec,
    secrets,
    serverVersion: server,
  }: Pick<TopologyPlanInput, 'id' | 'spec' | 'secrets' | 'serverVersion'>,
  nodeTimeoutMs?: number,
): PlannedNode {
  const isSentinel = node.role === 'sentinel';
  const content = isSentinel
    ? initialSentinelConf(spec, node.port, secrets, server)
    : dataNodeConf(spec, node.port, secrets, server, nodeTimeoutMs);
  return {
    ...node,
    // The id makes the name unique. An existing volume of the same name would be used with the data in it.
    volume: `${node.container}-${id.slice(0, 8)}`,
    files: [
      { name: confFileName(isSentinel), content },
      ...(secrets.userPasswords
        ? [{ name: USERS_FILE, content: formatUsersFile(secrets.userPasswords) }]
        : []),
      ...(spec.tls ? tlsFiles(node, secrets.certificateIssuer) : []),
    ],
    command: serverStartCommand(server, isSentinel),
  };
}
