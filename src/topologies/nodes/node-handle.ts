import { Failure } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { parseClusterView } from '../../core/model/parse/cluster-nodes';
import { flatReplyToMap, parseSentinelView } from '../../core/model/parse/sentinel';
import type {
  ClusterView,
  IntendedRole,
  JoiningNode,
  NodeSnapshot,
  SentinelView,
  TopologySnapshot,
} from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hostOf, observedRole, requireContainer } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { NodeConnection } from '../../core/redis/connection';
import type { ServerTarget } from '../../core/redis/dial';
import { type RedisReply, ServerError } from '../../core/redis/reply';
import type { TopologyOperationScope } from './operation-scope';

/** A node and its topology, from a recent snapshot. */
export interface NodeInTopology {
  readonly node: NodeSnapshot;
  readonly topology: TopologySnapshot;
}

/** A node as operations use it: its identity, the address its peers reach it at, and a connection to its server. */
export interface NodeHandle {
  readonly name: string;
  /** Empty for a server outside the engine, whose connection has no route either. */
  readonly containerId: string;
  readonly role: IntendedRole;
  readonly shard: number | undefined;
  /** Its machine, on a Swarm. */
  readonly machine?: string | undefined;
  /** Address on the topology's network. */
  readonly address: string;
  readonly port: number;
  /**
   * Other addresses its peers may know it by, as `host:port`. Discovered topologies may use published ports or host
   * names.
   */
  readonly alsoAt?: readonly string[];
  readonly connection: NodeConnection;
  /** Why its container has exited, from the server's last output; undefined while it runs. */
  readonly readExitReason: () => Promise<string | undefined>;
}

/** Whether `host:port` refers to this node. */
export const handleHasAddress = ({ address, port, alsoAt }: NodeHandle, hostAndPort: string): boolean =>
  hostAndPort === `${address}:${port}` || (alsoAt?.includes(hostAndPort) ?? false);

/**
 * The address peers reach a node at. A container on the host network has no IP of its own, so its alias is used
 * instead.
 */
export const addressForPeers = ({ address, port, alsoAt }: NodeHandle): string =>
  address === '' ? (alsoAt?.[0] ?? `:${port}`) : `${address}:${port}`;

export const isDataNodeHandle = (node: NodeHandle) => node.role !== 'sentinel';

/**
 * The role that a server reports right now: `master`, `slave` or `sentinel`.
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function readRole(
  { connection }: Pick<NodeHandle, 'connection'>,
  timeoutMs?: number,
): Promise<string> {
  const reply = await connection.run(['ROLE'], timeoutMs);
  return String(Array.isArray(reply) ? reply[0] : reply);
}

/** Handles for all nodes of a topology. @throws Failure when a node has disappeared in the meantime */
export function createNodeHandles(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
): Promise<NodeHandle[]> {
  return Promise.all(
    topology.nodes.map(async (node) => ({
      name: node.name,
      containerId: node.container?.id ?? '',
      role: node.intendedRole,
      shard: node.shard,
      machine: node.container?.machine,
      address: hostOf(node) ?? '',
      port: node.port,
      ...(node.otherAddresses ? { alsoAt: node.otherAddresses } : {}),
      connection: await monitor.connectionTo(node.id),
      readExitReason: () => monitor.readExitReason(node),
    })),
  );
}

/** A node's view of the cluster. @throws NoRouteError, NoReplyError, ServerError */
export async function readClusterView(node: NodeHandle): Promise<ClusterView> {
  return parseClusterViewReplies(
    node,
    await node.connection.runAllSettled([
      ['CLUSTER', 'NODES'],
      ['CLUSTER', 'INFO'],
    ]),
  );
}

/** A node's view of the cluster, from its replies to CLUSTER NODES and CLUSTER INFO. @throws ServerError, Failure */
export function parseClusterViewReplies(
  { name }: NodeHandle,
  replies: readonly (RedisReply | ServerError)[],
): ClusterView {
  for (const reply of replies) if (reply instanceof ServerError) throw reply;
  const view = parseClusterView(String(replies[0]), String(replies[1]));
  if (!view) throw new Failure(text('{0} did not return a readable cluster state', name));
  return view;
}

/** How to reach a node now. @throws Failure when the node is gone */
export function serverTargetOf(
  monitor: Pick<RedisServerAccess, 'targetTo'>,
  { id, name }: Pick<NodeSnapshot, 'id' | 'name'>,
): ServerTarget {
  const target = monitor.targetTo(id);
  if (!target) throw new Failure(text('Node {0} no longer exists.', name));
  return target;
}

/**
 * Opens a connection for a single purpose. On a shared connection, a paused write would block every command queued
 * after it, and SELECT would affect all users. The caller closes it.
 * @throws Failure when the node is gone
 */
export const openDedicatedConnection = (
  monitor: RedisServerAccess,
  node: Pick<NodeSnapshot, 'id' | 'name'>,
  clientName?: string,
): NodeConnection => new NodeConnection({ ...serverTargetOf(monitor, node), clientName });

/** A node that takes part in a failover, with its reference in the plan. */
export interface FailoverNode extends NodeHandle {
  readonly ref: NodeRef;
  /**
   * Sends commands that change who is master. Proves the topology lock first: two windows doing this at once could
   * create two masters.
   * @throws LockLostFailure, NoRouteError, NoReplyError
   */
  readonly sendUnderLock: (
    commands: readonly (readonly string[])[],
    timeoutMs: number,
  ) => Promise<(RedisReply | ServerError)[]>;
}

/** Returns a function that resolves the node references of a plan. @throws Failure when a node no longer exists */
export async function createFailoverNodeResolver(
  scope: TopologyOperationScope<RedisServerAccess>,
): Promise<(ref: NodeRef) => FailoverNode> {
  const { monitor, topology, operation } = scope;
  const nodes = await createNodeHandles(monitor, topology);
  const handlesById = new Map(topology.nodes.map((n, i) => [n.id, nodes[i]]));
  return (ref) => {
    const node = handlesById.get(ref.id);
    if (!node) throw new Failure(text('Node {0} no longer exists.', ref.name));
    const sendUnderLock: FailoverNode['sendUnderLock'] = async (commands, timeoutMs) => {
      await operation.assertLockHeld?.();
      return node.connection.runAllSettled(commands, timeoutMs);
    };
    return { ...node, alsoAt: [...(node.alsoAt ?? []), `${ref.ip}:${ref.port}`], ref, sendUnderLock };
  };
}

/** A node that is being removed: how its peers know it, and what it leaves behind on the engine. */
export interface NodeBeingRemoved {
  readonly name: string;
  readonly role: IntendedRole;
  readonly ip: string | undefined;
  readonly port: number;
  readonly containerId: string;
  readonly volume: string | undefined;
}

export const toNodeBeingRemoved = (node: NodeSnapshot | JoiningNode): NodeBeingRemoved => ({
  name: node.name,
  role: node.intendedRole,
  ip: hostOf(node),
  port: node.port,
  containerId: requireContainer(node).id,
  volume: node.container?.volumeName,
});

/** Handles for the nodes that respond and are not being removed, with the roles they reported. */
export async function respondingNodeHandles(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
  nodesBeingRemoved: readonly NodeBeingRemoved[] = [],
): Promise<NodeHandle[]> {
  const removedIds = new Set(nodesBeingRemoved.map((removedNode) => removedNode.containerId));
  const nodes = topology.nodes.filter(
    (n) => observedRole(n) !== undefined && !removedIds.has(requireContainer(n).id),
  );
  const handles = await createNodeHandles(monitor, { ...topology, nodes });
  const roles = new Map(nodes.map((n) => [requireContainer(n).id, observedRole(n)]));
  return handles.map((m) => ({ ...m, role: roles.get(m.containerId) ?? m.role }));
}

/** @throws Failure unless exactly one of the nodes is master */
export function requireSingleMaster(nodes: readonly NodeHandle[]): NodeHandle {
  const [master, ...otherMasters] = nodes.filter((m) => m.role === 'master');
  if (!master || otherMasters.length > 0)
    throw new Failure(
      text(
        '{0} nodes claim to be master, but there must be exactly one master',
        master ? otherMasters.length + 1 : 0,
      ),
    );
  return master;
}

/** @throws NoRouteError, NoReplyError, ServerError */
export async function readSentinelView(
  { connection }: Pick<NodeHandle, 'connection'>,
  masterName: string,
): Promise<SentinelView> {
  const commands = ['MASTER', 'REPLICAS', 'SENTINELS'].map((subcommand) => [
    'SENTINEL',
    subcommand,
    masterName,
  ]);
  const [master, replicas, sentinels] = await connection.runAllSettled(commands);
  for (const reply of [master, replicas]) if (reply instanceof ServerError) throw reply;
  return parseSentinelView(flatReplyToMap(master) ?? new Map(), replicas, sentinels, '');
}
