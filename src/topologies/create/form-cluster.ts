import { startContainer, stopContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { writeContainerFiles } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, withAdvice } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { respondingPeerIds, slotOwnershipSignature } from '../../core/model/parse/cluster-nodes';
import { eachSlot } from '../../core/model/slot-ranges';
import type { ClusterView } from '../../core/model/snapshot';
import type { ClusterSpec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { asArray } from '../../core/model/util/json';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { type NodeHandle, readClusterView } from '../nodes/node-handle';
import { refreshTimeSeriesClusterMapOn } from '../nodes/refresh-time-series';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import {
  commandsAfterClusterFormation,
  mastersStartAsReplicas,
  splitSlotsEvenly,
} from '../server-config/cluster-config';
import { SERVER_ONLY_FILE_ATTRIBUTES } from '../servers/inspect-image';
import { ServerExitedFailure, waitForLinkUp, waitForServer } from './configure-replication';

/**
 * How long a step may take, in ms. Every node connects to every other one, which delays their replies when many nodes
 * share few cores.
 */
const stepTimeoutMs = (nodeCount: number) => 30_000 + 600 * nodeCount;

/**
 * Forms the planned cluster from servers that were started with a complete nodes.conf. Every designated master that
 * started as a replica takes over its shard (cluster-config.ts explains why). They do so one after another, each once
 * it has seen the previous one's epoch, so that no two masters end up with the same config epoch.
 */
export async function finishClusterFormation(
  nodes: readonly NodeHandle[],
  spec: ClusterSpec,
  operation: OperationContext,
): Promise<void> {
  try {
    const timeoutMs = stepTimeoutMs(nodes.length);
    await Promise.all(nodes.map((node) => waitForServer(node, operation.signal, timeoutMs)));
    let epoch = 0;
    const masters = nodes.filter((node) => node.role === 'master');
    const needsTakeovers = masters.length < nodes.length && mastersStartAsReplicas(masters.length);
    if (needsTakeovers) await waitForBusLinks(nodes, operation.signal);
    for (const node of masters) epoch = await takeOverShard(node, epoch, timeoutMs, operation.signal);
    await waitForClusterAgreement(nodes, operation.signal);
    await Promise.all(
      nodes.filter((node) => node.role === 'replica').map((node) => waitForLinkUp(node, operation.signal)),
    );
    await waitForReplicasListed(nodes, operation.signal);
    await Promise.all(
      nodes.map((node) => node.connection.runAllOrThrow(commandsAfterClusterFormation(spec))),
    );
    await Promise.all(nodes.map((node) => refreshTimeSeriesClusterMapOn(node.connection)));
  } catch (error) {
    throw withArpCacheAdvice(error, nodes.length);
  }
}

const OFFSET_GOSSIP_CHANNEL = 'redis-topology-lab:offset';

/**
 * Waits until every node lists all replicas in CLUSTER SLOTS, where clients find them. From Redis 7 on, that reply omits
 * a replica until its node has heard of a replication offset above 0 (`isReplicaAvailable` in the server's source). A
 * client that connected before would use no replica, and ioredis does not ask again by itself.
 */
async function waitForReplicasListed(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const masters = nodes.filter((node) => node.role === 'master');
  const replicas = nodes.filter((node) => node.role === 'replica');
  if (replicas.length === 0) return;
  // A WAIT for more replicas than there are sends them REPLCONF GETACK, which raises the offset without a write.
  const replies = await Promise.all(
    masters.map((node) => node.connection.runAllSettled([['WAIT', `${nodes.length}`, '1']])),
  );
  // If the user's configuration has disabled WAIT, the offsets rise only with a write or the master's next ping.
  if (replies.flat().some((reply) => reply instanceof ServerError)) return;
  let pendingNodes = nodes;
  await waitUntil(
    text('waiting for the nodes to agree on the cluster'),
    async () => {
      // PUBLISH sends a bus message with the sender's offset, which the other nodes would otherwise learn only with the
      // next ping. If it fails or lacks the offset, as in Valkey, they still learn it from that ping.
      if (mastersStartAsReplicas(masters.length))
        await Promise.all(
          replicas.map((node) => node.connection.runAllSettled([['PUBLISH', OFFSET_GOSSIP_CHANNEL, '']])),
        );
      const listedCounts = await Promise.all(pendingNodes.map(countListedNodes));
      pendingNodes = pendingNodes.filter((_, i) => (listedCounts[i] ?? 0) < nodes.length);
      return pendingNodes.length === 0
        ? true
        : new ConditionNotMet(`${joinNames(pendingNodes)}: CLUSTER SLOTS does not list all replicas yet`);
    },
    { signal, timeoutMs: stepTimeoutMs(nodes.length), pollIntervalMs: 20 },
  );
}

/** Each range of CLUSTER SLOTS is `[first, last, ...nodes]`, and each node is `[address, port, id]`. */
async function countListedNodes(queriedNode: NodeHandle): Promise<number> {
  const ranges = asArray(await queriedNode.connection.run(['CLUSTER', 'SLOTS']));
  return new Set(ranges.flatMap((range) => asArray(range).slice(2)).map((node) => asArray(node)[2])).size;
}

/**
 * Waits until every node has had a reply from every other over its own link. What a node reports about its role before
 * taking over must not arrive after what it reports then (see topologies/server-config/cluster-config.ts).
 */
async function waitForBusLinks(clusterNodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  // Accumulated between polls: with many nodes, some ping is always unanswered.
  const answeredPeerIds = clusterNodes.map(() => new Set<string>());
  await waitUntil(
    text('waiting for the nodes to connect to each other'),
    async () => {
      const replies = await Promise.all(
        clusterNodes.map((node) => node.connection.run(['CLUSTER', 'NODES'])),
      );
      for (const [i, reply] of replies.entries())
        for (const id of respondingPeerIds(String(reply))) answeredPeerIds[i]?.add(id);
      const pendingNodes = clusterNodes.filter(
        (_, i) => (answeredPeerIds[i]?.size ?? 0) < clusterNodes.length - 1,
      );
      return pendingNodes.length === 0
        ? true
        : new ConditionNotMet(`${joinNames(pendingNodes)} have not heard from all other nodes yet`);
    },
    { signal, timeoutMs: stepTimeoutMs(clusterNodes.length), pollIntervalMs: 10 },
  );
}

/** @returns the node's config epoch once it is master */
async function takeOverShard(
  node: NodeHandle,
  previousEpoch: number,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<number> {
  return waitUntil(
    text('{0}: taking over its slots', node.name),
    async () => {
      const view = await readClusterView(node);
      const myself = view.peers.find((p) => p.id === view.myId);
      if (myself?.flags.includes('master') && myself.slots.length > 0) return myself.configEpoch;
      // The node must have seen a working cluster while still a replica; otherwise it would refuse writes for two
      // seconds as a master.
      if (view.state !== 'ok' || view.currentEpoch < previousEpoch)
        return new ConditionNotMet(`${node.name}: cluster_state ${view.state}, epoch ${view.currentEpoch}`);
      const reply = (await node.connection.runAllSettled([['CLUSTER', 'FAILOVER', 'TAKEOVER']]))[0];
      return new ConditionNotMet(
        `${node.name}: ${reply instanceof ServerError ? reply.message : 'took over'}`,
      );
    },
    { signal, timeoutMs, pollIntervalMs: 10 },
  );
}

/** Waits until all nodes report a working cluster and agree on slot owners and replicas. */
export async function waitForClusterAgreement(
  nodes: readonly NodeHandle[],
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('waiting for the nodes to agree on the cluster'),
    async () => {
      const views = await Promise.all(nodes.map(readClusterView));
      const downNodes = nodes.filter((_, i) => views[i]?.state !== 'ok');
      if (downNodes.length > 0) return new ConditionNotMet(`${joinNames(downNodes)}: cluster_state fail`);
      const signatures = new Set(
        views.map((v) => `${slotOwnershipSignature(v)} ${replicationSignature(v, views)}`),
      );
      return signatures.size === 1 ? true : new ConditionNotMet(`${signatures.size} different opinions`);
    },
    { signal, timeoutMs: stepTimeoutMs(nodes.length), pollIntervalMs: 20 },
  );
}

/**
 * Leaves out nodes that were not queried: a removed node stays listed by the nodes that knew it, but a new node never
 * hears of it.
 */
const replicationSignature = (view: ClusterView, queriedViews: readonly ClusterView[]) =>
  view.peers
    .filter((p) => queriedViews.some(({ myId }) => myId === p.id))
    .map((p) => `${p.id}>${p.masterId ?? ''}`)
    .sort()
    .join(' ');

const MEET_TIMEOUT_MS = 60_000;

/**
 * Forms the cluster the slow way, as `redis-cli --cluster create` does, for servers that reject a prepared nodes.conf.
 * All servers restart with an empty one, get their slots and epochs, and meet; then the replicas get their masters.
 * There must be no data yet.
 * @throws Failure, Cancelled
 */
export async function formWithClusterMeet(
  engine: Engine,
  nodes: readonly NodeHandle[],
  spec: ClusterSpec,
  operation: OperationContext,
): Promise<void> {
  operation.reportStep(text('Forming the cluster with CLUSTER MEET'));
  await Promise.all(nodes.map((node) => restartWithEmptyNodesConf(engine, node, operation.signal)));
  await Promise.all(nodes.map((node) => waitForServer(node, operation.signal)));
  const slots = splitSlotsEvenly(spec.masters);
  const masters = nodes.filter((node) => node.role === 'master');
  await Promise.all(
    masters.map(async (node, i) => {
      const slotArgs = Array.from(eachSlot([slots[node.shard ?? i] ?? [0, -1]]), String);
      await node.connection.run(['CLUSTER', 'ADDSLOTS', ...slotArgs], timeLimits.slowReply);
      // Distinct from the start, so that masters need not resolve a collision.
      await node.connection.run(['CLUSTER', 'SET-CONFIG-EPOCH', String(i + 1)]);
    }),
  );
  await meetAll(nodes, operation.signal);
  await Promise.all(
    nodes
      .filter((node) => node.role === 'replica')
      .map(async (node) => {
        const master = masters.find((candidate) => candidate.shard === node.shard);
        if (master) await node.connection.run(['CLUSTER', 'REPLICATE', (await readClusterView(master)).myId]);
      }),
  );
}

async function restartWithEmptyNodesConf(
  engine: Engine,
  node: NodeHandle,
  signal: AbortSignal,
): Promise<void> {
  await stopContainer(engine, node.containerId, { timeoutSeconds: 5 }, signal);
  const empty = { path: 'nodes.conf', content: '', ...SERVER_ONLY_FILE_ATTRIBUTES };
  await writeContainerFiles(engine, node.containerId, DATA_DIR, [empty], { signal });
  await startContainer(engine, node.containerId, signal);
}

/** Introduces all other nodes to the first one; gossip does the rest. */
async function meetAll(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const [first, ...others] = nodes;
  if (!first) return;
  await first.connection.runAllSettled(
    others.map((node) => ['CLUSTER', 'MEET', node.address, String(node.port)]),
  );
  await waitUntil(
    text('waiting for the nodes to discover each other'),
    async () => {
      const views = await Promise.all(nodes.map(readClusterView));
      const knownCounts = views.map(
        ({ peers }) => peers.filter((p) => !p.flags.includes('handshake')).length,
      );
      const pendingNodes = nodes.filter((_, i) => (knownCounts[i] ?? 0) < nodes.length);
      return pendingNodes.length === 0
        ? true
        : new ConditionNotMet(`${joinNames(pendingNodes)} do not know all other nodes yet`);
    },
    { signal, timeoutMs: MEET_TIMEOUT_MS, pollIntervalMs: 50 },
  );
}

/** How many neighbor addresses Linux caches for all containers together by default (gc_thresh3 in arp(7)). */
const NEIGHBOR_CACHE_SIZE = 1024;

/**
 * Adds the likely cause to a failure to form a large cluster. Every node talks to every other one, so from 33 nodes on,
 * the neighbor cache of the engine's machine overflows constantly and servers hang; a server that exits has another
 * problem. With gc_thresh1 to 3 raised to 20000, 40000 and 60000, 100 nodes on two cores took about 70 s.
 */
export function withArpCacheAdvice(error: unknown, nodeCount: number): unknown {
  const neededEntries = nodeCount * (nodeCount - 1);
  if (
    !(error instanceof Failure) ||
    error instanceof ServerExitedFailure ||
    neededEntries <= NEIGHBOR_CACHE_SIZE
  )
    return error;
  const next = text(
    'Use fewer nodes. If the engine runs on Linux, you can also raise its neighbor limit: sysctl -w net.ipv4.neigh.default.gc_thresh3={0}',
    4 * neededEntries,
  );
  return withAdvice(error, next);
}
