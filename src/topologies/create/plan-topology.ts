import { USERS_FILE, usersFile } from '../../core/model/config/acl';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { Secrets } from '../../core/model/secrets';
import type { IntendedRole } from '../../core/model/snapshot';
import { nodeCount, type Spec } from '../../core/model/spec';
import { newClusterLines, nodesConfText } from './cluster-config';
import { placeNodes } from './placement';
import { confName, redisConf, sentinelConf, serverCommand } from './server-config';
import { tlsFiles } from './tls';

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
export interface Plan {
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
export function nodeSpecs(spec: Spec): NodeSpec[] {
  const found: NodeSpec[] = [];
  const shards = spec.shape === 'cluster' ? spec.masters : 1;
  const replicas = spec.shape === 'cluster' ? spec.replicasPerMaster : spec.replicas;
  for (let shard = 0; shard < shards; shard++) {
    for (let r = 0; r <= replicas; r++) {
      const index = found.length;
      const port = spec.firstPort + index;
      const name = `${spec.name}-${port}`;
      found.push({ name, container: name, role: r === 0 ? 'master' : 'replica', index, shard, port });
    }
  }
  for (let i = 0; spec.shape === 'sentinel' && i < spec.sentinels; i++) {
    const name = `sentinel-${i + 1}`;
    const container = `${spec.name}-${name}`;
    found.push({
      name,
      container,
      role: 'sentinel',
      index: found.length,
      shard: undefined,
      port: spec.firstSentinelPort + i,
    });
  }
  return found;
}

export interface PlanInput {
  readonly id: string;
  readonly spec: Spec;
  readonly secrets: Secrets;
  readonly server: ServerVersion;
  /** One address per node on the topology's network, in the order of {@link nodeSpecs}. */
  readonly addresses: readonly string[];
  /** The machines of a Swarm; none for a single engine. */
  readonly machines?: readonly string[];
  /** Returns 40 new random hex digits on each call, for cluster node ids and shard ids. */
  readonly randomId: () => string;
  /** The nodes are to be connected by hand, so those of a cluster start without knowing each other. */
  readonly unconnected?: boolean | undefined;
}

/**
 * Plans a topology: its containers, their files and addresses. Pure: the same input gives the same plan.
 * @throws RangeError if there are fewer addresses than nodes
 */
export function planTopology(input: PlanInput): Plan {
  const { id, spec, addresses } = input;
  if (addresses.length < nodeCount(spec))
    throw new RangeError(`${addresses.length} addresses for ${nodeCount(spec)} nodes`);
  const addressed = nodeSpecs(spec).map(
    (node, i): AddressedNode => ({ ...node, address: addresses[i] ?? '' }),
  );
  const places = placeNodes(addressed, input.machines ?? []);
  const isCluster = spec.shape === 'cluster';
  const clusterNodes =
    isCluster && !input.unconnected ? newClusterLines(places, spec.masters, input.randomId) : [];
  const nodeTimeoutMs = isCluster && input.unconnected ? spec.nodeTimeoutMs : undefined;
  const nodes = places.map((place, i): PlannedNode => {
    const member = clusterNodes[i];
    const node = planNode(place, input, nodeTimeoutMs);
    if (!member) return node;
    const conf = {
      name: 'nodes.conf',
      content: nodesConfText(clusterNodes, member.id, input.server, spec.tls === true),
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
  { id, spec, secrets, server }: Pick<PlanInput, 'id' | 'spec' | 'secrets' | 'server'>,
  nodeTimeoutMs?: number,
): PlannedNode {
  const sentinel = node.role === 'sentinel';
  const content = sentinel
    ? sentinelConf(spec, node.port, secrets, server)
    : redisConf(spec, node.port, secrets, server, nodeTimeoutMs);
  return {
    ...node,
    // The id makes the name unique. An existing volume of the same name would be used with the data in it.
    volume: `${node.container}-${id.slice(0, 8)}`,
    files: [
      { name: confName(sentinel), content },
      ...(secrets.users ? [{ name: USERS_FILE, content: usersFile(secrets.users) }] : []),
      ...(spec.tls ? tlsFiles(node, secrets.issuer) : []),
    ],
    command: serverCommand(server, sentinel),
  };
}
