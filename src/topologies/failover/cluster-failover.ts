import { setTimeout as sleep } from 'node:timers/promises';
import { assertChecks, type Check } from '../../core/model/checks';
import {
  errorMessage,
  Failure,
  ignoring,
  isA,
  nothingChanged,
  throwIfCancelled,
} from '../../core/model/failure';
import { configSignature } from '../../core/model/parse/cluster-nodes';
import { majorityOf } from '../../core/model/sizes';
import type { ClusterView } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { isReached } from '../../core/model/topology';
import { NoRoute } from '../../core/redis/dial';
import { NoReply, ServerError } from '../../core/redis/reply';
import { type FailoverNode, type NodeHandle, readClusterView, roleOf } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { checkUntil, proveLinks, proveWrite } from '../verify/checks';
import { pauseUntilSynced, waitUntilNear } from './catch-up';
import { RELEASE } from './failover-plan';
import { type FailoverContext, SETTLING, type StepLog, type Switched } from './switch-roles';

/**
 * Waits until cluster nodes that are about to change roles have no ping under way. A link to a node that has just
 * restarted counts as connected while TCP is still retrying, and the ping that waits in it names the sender's old role.
 * If that arrives after the failover, the receiver makes the two each other's replica and hangs (seen on Redis 8.0.2;
 * see `mastersTakeOver`).
 * @param receivers the nodes that can be expected to answer
 * @throws Cancelled
 */
export function provePingsAnswered(
  senders: readonly Pick<NodeHandle, 'name' | 'connection'>[],
  receivers: readonly Pick<NodeHandle, 'connection'>[],
  patienceMs: number,
  signal: AbortSignal,
): Promise<Check> {
  // Once for each link is enough: in a large cluster, some ping is always under way.
  const answered = new Set<string>();
  let ids: unknown[] | undefined;
  const what = text('The nodes answer each other on the cluster bus');
  return checkUntil(what, { timeoutMs: patienceMs, signal }, async () => {
    ids ??= await Promise.all(receivers.map(({ connection }) => connection.run(['CLUSTER', 'MYID'])));
    const evidence: string[] = [];
    for (const { name, connection } of senders)
      for (const line of String(await connection.run(['CLUSTER', 'NODES'])).split('\n')) {
        const [id, address, flags, , pingSent, , , state] = line.split(' ');
        if (!ids.includes(id) || flags?.includes('myself')) continue;
        const link = `${name} to ${address}`;
        if (pingSent === '0' && state === 'connected') answered.add(link);
        if (!answered.has(link)) evidence.push(`${link}: no pong`);
      }
    return { passed: evidence.length === 0, evidence };
  });
}

/** The server aborts a manual failover after 5 s and resumes writes (cluster_legacy.c, CLUSTER_MF_TIMEOUT). */
const SERVER_MS = 6000;

const EQUAL_WITHIN_MS = 50;

const VETTED_WITHIN_MS = 250;

/**
 * Fails over the master of a shard with CLUSTER FAILOVER, which pauses writes, waits for the replica, and has it
 * elected. Beforehand we make sure that the replica keeps up, because the server would pause writes for up to 5 s for
 * one that does not. Afterwards we check that all nodes know the new master.
 * @throws Failure, Cancelled
 */
export async function failOverCluster(
  context: FailoverContext,
  everyone: readonly FailoverNode[],
  voters: readonly FailoverNode[],
): Promise<Switched> {
  const { master, to, others, steps, signal, isWritable, vet } = context;
  const { log } = steps;
  await untilBusConnected(context);
  await untilKnownAsReplica(context, voters);
  // A broken link to a bystander must not prevent a failover.
  const { evidence } = await provePingsAnswered([to, master], everyone, GOSSIP_MS, signal);
  for (const line of evidence) log.warn(line);
  await waitUntilNear(master, to, EQUAL_WITHIN_MS, signal);
  throwIfCancelled(signal);
  // The servers' own pause leaves no moment for a check, so ours begins before it.
  const pause = vet && (await pauseUntilSynced(master, to, 'pause', VETTED_WITHIN_MS, signal, log));
  let heldMs: number;
  try {
    await vet?.();
    const vettedMs = pause ? performance.now() - pause.since : 0;
    heldMs = vettedMs + (await clusterFailover(to, master, ['CLUSTER', 'FAILOVER'], SERVER_MS, steps));
  } finally {
    await pause?.release();
  }
  const checks = await proveClusterAgrees(to, [master, ...others], everyone, isWritable);
  assertChecks(checks);
  steps.note(text('Every node of the cluster knows {0} as master', to.name));
  // The server starts the election only once the replica has the master's offset, so no byte is lost.
  return { heldMs, lostBytes: 0, checks };
}

/**
 * Sends CLUSTER FAILOVER and waits until the replica reports that it is master and the old master, if present, that it
 * no longer is. The server's OK only means that the failover has started, and a replica may be master for a moment and
 * then be overruled.
 * @returns ms from sending the command until both roles have changed: the longest that writes can have been paused
 * @throws Failure
 */
async function clusterFailover(
  to: FailoverNode,
  old: FailoverNode | undefined,
  command: readonly string[],
  withinMs: number,
  steps: StepLog,
): Promise<number> {
  const began = performance.now();
  // A command whose reply is late may still be executed, so the roles decide.
  const [reply] = (await to.order([command], 1000).catch(ignoring(isA(NoReply)))) ?? [];
  if (reply instanceof ServerError)
    throw new Failure(text('{0} refuses to become master', to.name), { why: reply.message });
  let now = 'no reply';
  let before = 'no reply';
  while (performance.now() - began < withinMs) {
    [now, before] = await Promise.all([saysItIs(to), old ? saysItIs(old) : 'slave']);
    if (now === 'master' && before === 'slave') {
      const took = performance.now() - began;
      steps.note(text('{0} is master', to.name));
      // Before Redis 7.0, the old master keeps writers waiting for 10 s (redis/redis#9618). If it does not respond, that
      // ends by itself.
      await old?.order([RELEASE], 1000).catch(() => {});
      return took;
    }
    await sleep(2);
  }
  throw new Failure(text('{0} did not become master within {1} s', to.name, withinMs / 1000), {
    why: old ? `${to.name}: ${now}; ${old.name}: ${before}` : `${to.name}: ${now}`,
    next: text(
      'The old master is still the master. A replica cannot be elected again within seconds of its last election.',
    ),
    remedies: ['retry', 'showLog'],
  });
}

/** An election takes two rounds of messages, and votes may be delayed. In ms. */
const ELECTED_MS = 15_000;

/**
 * Promotes the replica of a master that is gone. If it was elected a moment ago, it wins with its old epoch (see
 * until-electable.ts), and the lost master would get its slots back. So it takes a new one then.
 * @throws Failure, and connection errors
 */
export async function electReplica(
  { to, others, steps, isWritable }: Pick<FailoverContext, 'to' | 'others' | 'steps' | 'isWritable'>,
  everyone: readonly FailoverNode[],
  method: 'force' | 'takeover',
): Promise<Check[]> {
  const selfIn = ({ peers, myId }: ClusterView) => peers.find(({ id }) => id === myId);
  const before = await readClusterView(to);
  const old = before.peers.find(({ id }) => id === selfIn(before)?.masterId);
  await clusterFailover(to, undefined, ['CLUSTER', 'FAILOVER', method.toUpperCase()], ELECTED_MS, steps);
  const now = selfIn(await readClusterView(to));
  if (old && now?.flags.includes('master') && now.configEpoch <= old.configEpoch)
    await to.connection.run(['CLUSTER', 'BUMPEPOCH']);
  const checks = await proveClusterAgrees(to, others, everyone, isWritable, method === 'force');
  assertChecks(checks);
  steps.note(text('Every responding node knows {0} as master', to.name));
  return checks;
}

const saysItIs = (node: FailoverNode) => roleOf(node, 500).catch(errorMessage);

/**
 * Checks that every responding node knows the new master, and that the shard's replicas follow it and receive its
 * writes.
 * @param whole whether the cluster as a whole works; without most of its masters it cannot
 */
async function proveClusterAgrees(
  master: FailoverNode,
  replicas: readonly FailoverNode[],
  everyone: readonly FailoverNode[],
  isWritable: boolean,
  whole = true,
): Promise<Check[]> {
  let own: ClusterView | undefined;
  let announceAt = performance.now() + GOSSIP_MS;
  const agree = checkUntil(text('Every node knows {0} as master', master.name), SETTLING, async () => {
    const at = await readClusterView(master);
    own = at;
    const followers = await Promise.all(replicas.map((r) => readClusterView(r)));
    const shard = followers.map((v) => v.myId);
    const views = await Promise.all(everyone.map((n) => readClusterView(n)));
    const doubts = views.map((v) => doubt(v, at, shard, whole));
    if (performance.now() > announceAt) {
      announceAt = performance.now() + GOSSIP_MS;
      await Promise.all(replicas.map((replica) => announceRole(replica, views)));
    }
    return {
      passed: doubts.every((d) => d === undefined),
      evidence: everyone.map((n, i) => `${n.name}: ${doubts[i] ?? 'agrees'}`),
    };
  });
  const checks = await Promise.all([agree, proveLinks(master, replicas, SETTLING)]);
  const slots = own?.peers.find((p) => p.id === own?.myId)?.slots[0];
  return slots && whole && isWritable
    ? [...checks, await proveWrite(master, replicas, slots, SETTLING)]
    : checks;
}

/** How long nodes are left to learn of new roles by themselves, in ms. */
const GOSSIP_MS = 5000;

/**
 * Makes a replica contact the nodes that do not know its master yet. They learn that only from the replica itself, and two
 * nodes need not ping each other while others report that both are well (cluster_legacy.c, clusterProcessGossipSection).
 * Among twelve nodes, that was seen to last 20 s. If the command is refused, they still learn it in the end.
 */
async function announceRole(replica: FailoverNode, views: readonly ClusterView[]): Promise<void> {
  const own = await readClusterView(replica);
  const masterIn = ({ peers }: ClusterView) => peers.find(({ id }) => id === own.myId)?.masterId;
  const meetings = own.peers
    .filter(({ id }) =>
      views.some((view) => view.myId === id && id !== own.myId && masterIn(view) !== masterIn(own)),
    )
    .map(({ ip, port, busPort }) => ['CLUSTER', 'MEET', ip, String(port), String(busPort)]);
  if (meetings.length > 0) await replica.connection.batch(meetings);
}

function doubt(
  view: ClusterView,
  master: ClusterView,
  shard: readonly string[],
  whole: boolean,
): string | undefined {
  if (configSignature(view) !== configSignature(master)) return 'another owner of slots';
  const seen = view.peers.find((p) => p.id === master.myId);
  if (!seen?.flags.includes('master') || seen.slots.length === 0) return 'not known as master';
  const stray = view.peers.find((p) => shard.includes(p.id) && p.masterId !== master.myId);
  if (stray) return `${stray.id.slice(0, 8)} does not follow it`;
  return view.state === 'ok' || !whole ? undefined : 'cluster_state fail';
}

/** The options of a wait for the nodes to hear of each other, before anything has changed. */
const gossipWait = ({ master, signal }: FailoverContext) => ({
  signal,
  timeoutMs: GOSSIP_MS,
  next: nothingChanged(text('{0} is still the master.', master.name)),
});

/**
 * A replica refuses CLUSTER FAILOVER without a cluster bus link to its master. For one that has just joined, that can
 * come later than its replication link.
 * @throws Failure, Cancelled, and connection errors
 */
async function untilBusConnected(context: FailoverContext): Promise<void> {
  const { master, to: replica } = context;
  const { myId } = await readClusterView(master);
  await waitUntil(
    text('{0}: waiting for the link to its master', replica.name),
    async () =>
      (await readClusterView(replica)).peers.some((peer) => peer.id === myId && isReached(peer)) ||
      new NotYet(`it does not reach ${master.name} on the cluster bus`),
    gossipWait(context),
  );
}

/**
 * A master ignores the request of a node that it does not know as its replica, and voters deny it their votes
 * (cluster_legacy.c, CLUSTERMSG_TYPE_MFSTART). That is so for some seconds after the node was master itself.
 * @throws Failure, Cancelled, and connection errors
 */
async function untilKnownAsReplica(context: FailoverContext, voters: readonly FailoverNode[]): Promise<void> {
  const { master, to: replica } = context;
  const { myId } = await readClusterView(replica);
  // A broken bystander must not prevent a failover.
  const viewOf = (voter: FailoverNode): Promise<ClusterView | undefined> =>
    readClusterView(voter).catch(ignoring(isA(NoRoute, NoReply, ServerError)));
  let isAnnounced = false;
  const look = async (): Promise<true | NotYet> => {
    const [own, ...others] = await Promise.all([
      readClusterView(master),
      ...voters.filter(({ name }) => name !== master.name).map(viewOf),
    ]);
    const views = [own, ...others.filter((view) => view !== undefined)];
    const unaware = views.filter(({ peers }) => peers.find(({ id }) => id === myId)?.masterId !== own.myId);
    const needed = Math.min(
      views.length,
      majorityOf(own.peers.filter(({ slots }) => slots.length > 0).length),
    );
    if (!unaware.includes(own) && views.length - unaware.length >= needed) return true;
    if (!isAnnounced) await announceRole(replica, unaware);
    isAnnounced = true;
    return new NotYet(
      `${unaware.length} of ${views.length} masters do not know it as a replica of ${master.name}`,
    );
  };
  const what = text('{0}: waiting until the masters know it as a replica', replica.name);
  await waitUntil(what, look, gossipWait(context));
}
