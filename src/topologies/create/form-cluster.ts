import { startContainer, stopContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { putFiles } from '../../core/docker/files/files';
import { DATA_DIR } from '../../core/model/config/node-paths';
import { Failure, withAdvice } from '../../core/model/failure';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { answeredIn, configSignature } from '../../core/model/parse/cluster-nodes';
import { eachSlot } from '../../core/model/slot-ranges';
import type { ClusterView } from '../../core/model/snapshot';
import type { ClusterSpec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { itemsIn } from '../../core/model/util/json';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { refreshTimeSeriesOn } from '../nodes/modules';
import { type NodeHandle, readClusterView } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { PRIVATE_FILE } from '../servers/inspect-image';
import { allotSlots, formedCommands, mastersTakeOver } from './cluster-config';
import { linkUp, ServerEnded, waitForServer } from './configure-replication';

/**
 * How long a step may take, in ms. Every node connects to every other one, which delays their replies when many nodes
 * share few cores.
 */
const patienceMs = (nodes: number) => 30_000 + 600 * nodes;

/**
 * Forms the planned cluster from servers that were started with a complete nodes.conf. Every designated master that
 * started as a replica takes over its shard (cluster-config.ts explains why). They do so one after another, each once
 * it has seen the previous one's epoch, so that no two masters end up with the same config epoch.
 */
export async function formCluster(
  nodes: readonly NodeHandle[],
  spec: ClusterSpec,
  operation: OperationContext,
): Promise<void> {
  try {
    const timeoutMs = patienceMs(nodes.length);
    await Promise.all(nodes.map((m) => waitForServer(m, operation.signal, timeoutMs)));
    let epoch = 0;
    const masters = nodes.filter((m) => m.role === 'master');
    const someTakeOver = masters.length < nodes.length && mastersTakeOver(masters.length);
    if (someTakeOver) await acquaintance(nodes, operation.signal);
    for (const node of masters) epoch = await takeOver(node, epoch, timeoutMs, operation.signal);
    await agreement(nodes, operation.signal);
    await Promise.all(nodes.filter((m) => m.role === 'replica').map((m) => linkUp(m, operation.signal)));
    await announceReplicas(nodes, operation.signal);
    await Promise.all(nodes.map((m) => m.connection.runAll(formedCommands(spec))));
    await Promise.all(nodes.map((m) => refreshTimeSeriesOn(m.connection)));
  } catch (error) {
    throw withNeighbourAdvice(error, nodes.length);
  }
}

const OFFSET_CHANNEL = 'redis-topology-lab:offset';

/**
 * Waits until every node lists all replicas in CLUSTER SLOTS, where clients find them. From Redis 7 on, that reply omits
 * a replica until its node has heard of a replication offset above 0 (`isReplicaAvailable` in the server's source). A
 * client that connected before would use no replica, and ioredis does not ask again by itself.
 */
async function announceReplicas(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const masters = nodes.filter((m) => m.role === 'master');
  const replicas = nodes.filter((m) => m.role === 'replica');
  if (replicas.length === 0) return;
  // A WAIT for more replicas than there are sends them REPLCONF GETACK, which raises the offset without a write.
  const replies = await Promise.all(
    masters.map((m) => m.connection.batch([['WAIT', `${nodes.length}`, '1']])),
  );
  // If the user's configuration has disabled WAIT, the offsets rise only with a write or the master's next ping.
  if (replies.flat().some((reply) => reply instanceof ServerError)) return;
  let waiting = nodes;
  await waitUntil(
    text('waiting for the nodes to agree on the cluster'),
    async () => {
      // Its message over the bus has the sender's offset, which the others would learn only with the next ping. Where
      // it fails or lacks the offset, as in Valkey, they still do.
      if (mastersTakeOver(masters.length))
        await Promise.all(replicas.map((m) => m.connection.batch([['PUBLISH', OFFSET_CHANNEL, '']])));
      const listed = await Promise.all(waiting.map(countListedNodes));
      waiting = waiting.filter((_, i) => (listed[i] ?? 0) < nodes.length);
      return waiting.length === 0
        ? true
        : new NotYet(`${namesOf(waiting)}: CLUSTER SLOTS does not list all replicas yet`);
    },
    { signal, timeoutMs: patienceMs(nodes.length), everyMs: 20 },
  );
}

/** Each range of CLUSTER SLOTS is `[first, last, ...nodes]`, and each node is `[address, port, id]`. */
async function countListedNodes(asked: NodeHandle): Promise<number> {
  const ranges = itemsIn(await asked.connection.run(['CLUSTER', 'SLOTS']));
  return new Set(ranges.flatMap((range) => itemsIn(range).slice(2)).map((node) => itemsIn(node)[2])).size;
}

/**
 * Waits until every node has had a reply from every other over its own link. What a node reports about its role before
 * taking over must not arrive after what it reports then (see topologies/create/cluster-config.ts).
 */
async function acquaintance(members: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  // Accumulated between polls: with many nodes, some ping is always unanswered.
  const answered = members.map(() => new Set<string>());
  await waitUntil(
    text('waiting for the nodes to connect to each other'),
    async () => {
      const told = await Promise.all(members.map((m) => m.connection.run(['CLUSTER', 'NODES'])));
      for (const [i, nodes] of told.entries())
        for (const id of answeredIn(String(nodes))) answered[i]?.add(id);
      const waiting = members.filter((_, i) => (answered[i]?.size ?? 0) < members.length - 1);
      return waiting.length === 0
        ? true
        : new NotYet(`${namesOf(waiting)} have not heard from all other nodes yet`);
    },
    { signal, timeoutMs: patienceMs(members.length), everyMs: 10 },
  );
}

/** @returns the node's config epoch once it is master */
async function takeOver(
  node: NodeHandle,
  after: number,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<number> {
  return waitUntil(
    text('{0}: taking over its slots', node.name),
    async () => {
      const view = await readClusterView(node);
      const me = view.peers.find((p) => p.id === view.myId);
      if (me?.flags.includes('master') && me.slots.length > 0) return me.configEpoch;
      // It must have seen a working cluster while still a replica; otherwise it would refuse writes for two seconds as
      // a master.
      if (view.state !== 'ok' || view.currentEpoch < after)
        return new NotYet(`${node.name}: cluster_state ${view.state}, epoch ${view.currentEpoch}`);
      const reply = (await node.connection.batch([['CLUSTER', 'FAILOVER', 'TAKEOVER']]))[0];
      return new NotYet(`${node.name}: ${reply instanceof ServerError ? reply.message : 'took over'}`);
    },
    { signal, timeoutMs, everyMs: 10 },
  );
}

/** Waits until all nodes report a working cluster and agree on slot owners and replicas. */
export async function agreement(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  await waitUntil(
    text('waiting for the nodes to agree on the cluster'),
    async () => {
      const views = await Promise.all(nodes.map(readClusterView));
      const down = nodes.filter((_, i) => views[i]?.state !== 'ok');
      if (down.length > 0) return new NotYet(`${namesOf(down)}: cluster_state fail`);
      const signatures = new Set(views.map((v) => `${configSignature(v)} ${following(v, views)}`));
      return signatures.size === 1 ? true : new NotYet(`${signatures.size} different opinions`);
    },
    { signal, timeoutMs: patienceMs(nodes.length), everyMs: 20 },
  );
}

/** Leaves out nodes that were not asked: one that is gone stays listed by those that knew it, but a new node never hears of it. */
const following = (view: ClusterView, asked: readonly ClusterView[]) =>
  view.peers
    .filter((p) => asked.some(({ myId }) => myId === p.id))
    .map((p) => `${p.id}>${p.masterId ?? ''}`)
    .sort()
    .join(' ');

const MEET_MS = 60_000;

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
  operation.step(text('Forming the cluster with CLUSTER MEET'));
  await Promise.all(nodes.map((m) => startEmpty(engine, m, operation.signal)));
  await Promise.all(nodes.map((m) => waitForServer(m, operation.signal)));
  const slots = allotSlots(spec.masters);
  const masters = nodes.filter((m) => m.role === 'master');
  await Promise.all(
    masters.map(async (m, i) => {
      const own = Array.from(eachSlot([slots[m.shard ?? i] ?? [0, -1]]), String);
      await m.connection.run(['CLUSTER', 'ADDSLOTS', ...own], timeLimits.slowReply);
      // Distinct from the start, so that masters need not resolve a collision.
      await m.connection.run(['CLUSTER', 'SET-CONFIG-EPOCH', String(i + 1)]);
    }),
  );
  await meet(nodes, operation.signal);
  await Promise.all(
    nodes
      .filter((m) => m.role === 'replica')
      .map(async (m) => {
        const master = masters.find((x) => x.shard === m.shard);
        if (master) await m.connection.run(['CLUSTER', 'REPLICATE', (await readClusterView(master)).myId]);
      }),
  );
}

async function startEmpty(engine: Engine, node: NodeHandle, signal: AbortSignal): Promise<void> {
  await stopContainer(engine, node.containerId, { timeoutSeconds: 5 }, signal);
  const empty = { path: 'nodes.conf', content: '', ...PRIVATE_FILE };
  await putFiles(engine, node.containerId, DATA_DIR, [empty], { signal });
  await startContainer(engine, node.containerId, signal);
}

/** Introduces all other nodes to the first one; gossip does the rest. */
async function meet(nodes: readonly NodeHandle[], signal: AbortSignal): Promise<void> {
  const [first, ...others] = nodes;
  if (!first) return;
  await first.connection.batch(others.map((m) => ['CLUSTER', 'MEET', m.address, String(m.port)]));
  await waitUntil(
    text('waiting for the nodes to discover each other'),
    async () => {
      const views = await Promise.all(nodes.map(readClusterView));
      const known = views.map(({ peers }) => peers.filter((p) => !p.flags.includes('handshake')).length);
      const lonely = nodes.filter((_, i) => (known[i] ?? 0) < nodes.length);
      return lonely.length === 0 ? true : new NotYet(`${namesOf(lonely)} do not know all other nodes yet`);
    },
    { signal, timeoutMs: MEET_MS, everyMs: 50 },
  );
}

/** How many neighbor addresses Linux caches for all containers together by default (gc_thresh3 in arp(7)). */
const REMEMBERED = 1024;

/**
 * Adds the likely cause to a failure to form a large cluster. Every node talks to every other one, so from 33 nodes on,
 * the neighbor cache of the engine's machine overflows constantly and servers hang; a server that exits has another
 * problem. With gc_thresh1 to 3 raised to 20000, 40000 and 60000, 100 nodes on two cores took about 70 s.
 */
export function withNeighbourAdvice(error: unknown, nodes: number): unknown {
  const needed = nodes * (nodes - 1);
  if (!(error instanceof Failure) || error instanceof ServerEnded || needed <= REMEMBERED) return error;
  const next = text(
    'Use fewer nodes. If the engine runs on Linux, you can also raise its neighbor limit: sysctl -w net.ipv4.neigh.default.gc_thresh3={0}',
    4 * needed,
  );
  return withAdvice(error, next);
}
