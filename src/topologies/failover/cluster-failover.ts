import { setTimeout as sleep } from 'node:timers/promises';
import { assertChecksPassed, type ReadinessCheck } from '../../core/model/checks';
import {
  errorMessage,
  Failure,
  ignoreErrors,
  isInstanceOf,
  throwIfCancelled,
  warnOnError,
  withNothingChanged,
} from '../../core/model/failure';
import { slotOwnershipSignature } from '../../core/model/parse/cluster-nodes';
import { majorityOf } from '../../core/model/sizes';
import type { ClusterView } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { isPeerReachable } from '../../core/model/topology';
import { NoRouteError } from '../../core/redis/dial';
import { NoReplyError, ServerError } from '../../core/redis/reply';
import { type FailoverNode, type NodeHandle, readClusterView, readRole } from '../nodes/node-handle';
import { CLIENT_UNPAUSE_COMMAND } from '../nodes/pause-commands';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { checkUntilPassed, verifyReplicationLinks, verifyWriteReplicates } from '../verify/checks';
import { pauseUntilSynced, waitUntilNearlySynced } from './catch-up';
import {
  CONVERGENCE_WAIT_OPTIONS,
  type FailoverContext,
  type FailoverStepLog,
  type RoleSwitchResult,
} from './switch-roles';

/**
 * Waits until cluster nodes that are about to change roles have no ping under way. A link to a node that has just
 * restarted counts as connected while TCP is still retrying, and the ping that waits in it names the sender's old role.
 * If that arrives after the failover, the receiver makes the two each other's replica and hangs (seen on Redis 8.0.2;
 * see `mastersStartAsReplicas`).
 * @param receivers the nodes that can be expected to answer
 * @throws Cancelled
 */
export function verifyBusPingsAnswered(
  senders: readonly Pick<NodeHandle, 'name' | 'connection'>[],
  receivers: readonly Pick<NodeHandle, 'connection'>[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<ReadinessCheck> {
  // Once for each link is enough: in a large cluster, some ping is always under way.
  const answeredLinks = new Set<string>();
  let receiverIds: unknown[] | undefined;
  const what = text('The nodes answer each other on the cluster bus');
  return checkUntilPassed(what, { timeoutMs, signal }, async () => {
    receiverIds ??= await Promise.all(receivers.map(({ connection }) => connection.run(['CLUSTER', 'MYID'])));
    const evidence: string[] = [];
    for (const { name, connection } of senders)
      for (const line of String(await connection.run(['CLUSTER', 'NODES'])).split('\n')) {
        const [id, address, flags, , pingSent, , , state] = line.split(' ');
        if (!receiverIds.includes(id) || flags?.includes('myself')) continue;
        const link = `${name} to ${address}`;
        if (pingSent === '0' && state === 'connected') answeredLinks.add(link);
        if (!answeredLinks.has(link)) evidence.push(`${link}: no pong`);
      }
    return { passed: evidence.length === 0, evidence };
  });
}

/** The server aborts a manual failover after 5 s and resumes writes (cluster_legacy.c, CLUSTER_MF_TIMEOUT). */
const MANUAL_FAILOVER_TIMEOUT_MS = 6000;

const CATCH_UP_TIMEOUT_MS = 50;

const PAUSED_CATCH_UP_TIMEOUT_MS = 250;

/**
 * Fails over the master of a shard with CLUSTER FAILOVER, which pauses writes, waits for the replica, and has it
 * elected. Beforehand we make sure that the replica keeps up, because the server would pause writes for up to 5 s for
 * one that does not. Afterwards we check that all nodes know the new master.
 * @throws Failure, Cancelled
 */
export async function failOverCluster(
  context: FailoverContext,
  allNodes: readonly FailoverNode[],
  voters: readonly FailoverNode[],
): Promise<RoleSwitchResult> {
  const { master, to, otherReplicas, steps, signal, isNewMasterWritable, checkBeforeSwitch } = context;
  const { log } = steps;
  await waitForBusLink(context);
  await waitUntilKnownAsReplica(context, voters);
  // A broken link to a bystander must not prevent a failover.
  const { evidence } = await verifyBusPingsAnswered([to, master], allNodes, GOSSIP_TIMEOUT_MS, signal);
  for (const line of evidence) log.warn(line);
  await waitUntilNearlySynced(master, to, CATCH_UP_TIMEOUT_MS, signal);
  throwIfCancelled(signal);
  // The pause of CLUSTER FAILOVER leaves no moment for a check, so we pause writes ourselves before it.
  const pause =
    checkBeforeSwitch &&
    (await pauseUntilSynced(master, to, 'pause', PAUSED_CATCH_UP_TIMEOUT_MS, signal, log));
  let writesPausedMs: number;
  try {
    await checkBeforeSwitch?.();
    const checkDurationMs = pause ? performance.now() - pause.startedAtMs : 0;
    writesPausedMs =
      checkDurationMs +
      (await sendClusterFailover(to, master, ['CLUSTER', 'FAILOVER'], MANUAL_FAILOVER_TIMEOUT_MS, steps));
  } finally {
    await pause?.release();
  }
  const checks = await verifyClusterAgrees(to, [master, ...otherReplicas], allNodes, isNewMasterWritable);
  assertChecksPassed(checks);
  steps.report(text('Every node of the cluster knows {0} as master', to.name));
  // The server starts the election only once the replica has the master's offset, so no byte is lost.
  return { writesPausedMs, lostBytes: 0, checks };
}

/**
 * Sends CLUSTER FAILOVER and waits until the replica reports that it is master and the old master, if present, that it
 * no longer is. The server's OK only means that the failover has started, and a replica may be master for a moment and
 * then be overruled.
 * @returns ms from sending the command until both roles have changed: the longest that writes can have been paused
 * @throws Failure
 */
async function sendClusterFailover(
  successor: FailoverNode,
  oldMaster: FailoverNode | undefined,
  command: readonly string[],
  timeoutMs: number,
  stepLog: FailoverStepLog,
): Promise<number> {
  const startedAt = performance.now();
  // A command whose reply is late may still be executed, so the roles decide.
  const [reply] =
    (await successor.sendUnderLock([command], 1000).catch(ignoreErrors(isInstanceOf(NoReplyError)))) ?? [];
  if (reply instanceof ServerError)
    throw new Failure(text('{0} refuses to become master', successor.name), { why: reply.message });
  let newMasterRole = 'no reply';
  let oldMasterRole = 'no reply';
  while (performance.now() - startedAt < timeoutMs) {
    [newMasterRole, oldMasterRole] = await Promise.all([
      readRoleOrError(successor),
      oldMaster ? readRoleOrError(oldMaster) : 'slave',
    ]);
    if (newMasterRole === 'master' && oldMasterRole === 'slave') {
      const elapsedMs = performance.now() - startedAt;
      stepLog.report(text('{0} is master', successor.name));
      // Before Redis 7.0, the old master keeps writers waiting for 10 s (redis/redis#9618). If it does not respond, that
      // ends by itself.
      await oldMaster
        ?.sendUnderLock([CLIENT_UNPAUSE_COMMAND], 1000)
        .catch(warnOnError(stepLog.log, `unpausing the clients of ${oldMaster.name}`));
      return elapsedMs;
    }
    await sleep(2);
  }
  throw new Failure(text('{0} did not become master within {1} s', successor.name, timeoutMs / 1000), {
    why: oldMaster
      ? `${successor.name}: ${newMasterRole}; ${oldMaster.name}: ${oldMasterRole}`
      : `${successor.name}: ${newMasterRole}`,
    next: text(
      'The old master is still the master. A replica cannot be elected again within seconds of its last election.',
    ),
    remedies: ['retry', 'showLog'],
  });
}

/** An election takes two rounds of messages, and votes may be delayed. */
const ELECTION_TIMEOUT_MS = 15_000;

/**
 * Promotes the replica of a master that is gone. If the replica was elected a moment ago, it wins with its old epoch
 * (see until-electable.ts), and the lost master would get its slots back. In that case, the replica bumps its epoch.
 * @throws Failure, and connection errors
 */
export async function promoteClusterReplica(
  {
    to,
    otherReplicas,
    steps,
    isNewMasterWritable,
  }: Pick<FailoverContext, 'to' | 'otherReplicas' | 'steps' | 'isNewMasterWritable'>,
  allNodes: readonly FailoverNode[],
  method: 'force' | 'takeover',
): Promise<ReadinessCheck[]> {
  const myselfEntryIn = ({ peers, myId }: ClusterView) => peers.find(({ id }) => id === myId);
  const viewBefore = await readClusterView(to);
  const oldMaster = viewBefore.peers.find(({ id }) => id === myselfEntryIn(viewBefore)?.masterId);
  await sendClusterFailover(
    to,
    undefined,
    ['CLUSTER', 'FAILOVER', method.toUpperCase()],
    ELECTION_TIMEOUT_MS,
    steps,
  );
  const myselfAfter = myselfEntryIn(await readClusterView(to));
  if (oldMaster && myselfAfter?.flags.includes('master') && myselfAfter.configEpoch <= oldMaster.configEpoch)
    await to.connection.run(['CLUSTER', 'BUMPEPOCH']);
  const checks = await verifyClusterAgrees(
    to,
    otherReplicas,
    allNodes,
    isNewMasterWritable,
    method === 'force',
  );
  assertChecksPassed(checks);
  steps.report(text('Every responding node knows {0} as master', to.name));
  return checks;
}

const readRoleOrError = (node: FailoverNode) => readRole(node, 500).catch(errorMessage);

/**
 * Checks that every responding node knows the new master, and that the shard's replicas follow it and receive its
 * writes.
 * @param isClusterUp whether the cluster as a whole works; without most of its masters it cannot
 */
async function verifyClusterAgrees(
  master: FailoverNode,
  replicas: readonly FailoverNode[],
  allNodes: readonly FailoverNode[],
  isNewMasterWritable: boolean,
  isClusterUp = true,
): Promise<ReadinessCheck[]> {
  let lastMasterView: ClusterView | undefined;
  let nextAnnouncementAt = performance.now() + GOSSIP_TIMEOUT_MS;
  const agreementCheck = checkUntilPassed(
    text('Every node knows {0} as master', master.name),
    CONVERGENCE_WAIT_OPTIONS,
    async () => {
      const masterView = await readClusterView(master);
      lastMasterView = masterView;
      const replicaViews = await Promise.all(replicas.map((r) => readClusterView(r)));
      const replicaIds = replicaViews.map((v) => v.myId);
      const views = await Promise.all(allNodes.map((n) => readClusterView(n)));
      const disagreements = views.map((v) => describeDisagreement(v, masterView, replicaIds, isClusterUp));
      if (performance.now() > nextAnnouncementAt) {
        nextAnnouncementAt = performance.now() + GOSSIP_TIMEOUT_MS;
        await Promise.all(replicas.map((replica) => announceRole(replica, views)));
      }
      return {
        passed: disagreements.every((d) => d === undefined),
        evidence: allNodes.map((n, i) => `${n.name}: ${disagreements[i] ?? 'agrees'}`),
      };
    },
  );
  const checks = await Promise.all([
    agreementCheck,
    verifyReplicationLinks(master, replicas, CONVERGENCE_WAIT_OPTIONS),
  ]);
  const slotRange = lastMasterView?.peers.find((p) => p.id === lastMasterView?.myId)?.slots[0];
  return slotRange && isClusterUp && isNewMasterWritable
    ? [...checks, await verifyWriteReplicates(master, replicas, slotRange, CONVERGENCE_WAIT_OPTIONS)]
    : checks;
}

/** How long nodes are left to learn of new roles by themselves. */
const GOSSIP_TIMEOUT_MS = 5000;

/**
 * Makes a replica contact the nodes that do not know its master yet. They learn that only from the replica itself, and two
 * nodes need not ping each other while others report that both are well (cluster_legacy.c, clusterProcessGossipSection).
 * Among twelve nodes, that was seen to last 20 s. If the command is refused, they still learn it in the end.
 */
async function announceRole(replica: FailoverNode, views: readonly ClusterView[]): Promise<void> {
  const replicaView = await readClusterView(replica);
  const masterIdIn = ({ peers }: ClusterView) => peers.find(({ id }) => id === replicaView.myId)?.masterId;
  const meetCommands = replicaView.peers
    .filter(({ id }) =>
      views.some(
        (view) => view.myId === id && id !== replicaView.myId && masterIdIn(view) !== masterIdIn(replicaView),
      ),
    )
    .map(({ ip, port, busPort }) => ['CLUSTER', 'MEET', ip, String(port), String(busPort)]);
  if (meetCommands.length > 0) await replica.connection.runAllSettled(meetCommands);
}

function describeDisagreement(
  view: ClusterView,
  masterView: ClusterView,
  replicaIds: readonly string[],
  isClusterUp: boolean,
): string | undefined {
  if (slotOwnershipSignature(view) !== slotOwnershipSignature(masterView)) return 'another owner of slots';
  const masterEntry = view.peers.find((p) => p.id === masterView.myId);
  if (!masterEntry?.flags.includes('master') || masterEntry.slots.length === 0) return 'not known as master';
  const nonFollowingReplica = view.peers.find(
    (p) => replicaIds.includes(p.id) && p.masterId !== masterView.myId,
  );
  if (nonFollowingReplica) return `${nonFollowingReplica.id.slice(0, 8)} does not follow it`;
  return view.state === 'ok' || !isClusterUp ? undefined : 'cluster_state fail';
}

/** The options of a wait for the nodes to hear of each other, before anything has changed. */
const gossipWaitOptions = ({ master, signal }: FailoverContext) => ({
  signal,
  timeoutMs: GOSSIP_TIMEOUT_MS,
  timeoutAdvice: withNothingChanged(text('{0} is still the master.', master.name)),
});

/**
 * A replica refuses CLUSTER FAILOVER without a cluster bus link to its master. For one that has just joined, that can
 * come later than its replication link.
 * @throws Failure, Cancelled, and connection errors
 */
async function waitForBusLink(context: FailoverContext): Promise<void> {
  const { master, to: replica } = context;
  const { myId } = await readClusterView(master);
  await waitUntil(
    text('{0}: waiting for the link to its master', replica.name),
    async () =>
      (await readClusterView(replica)).peers.some((peer) => peer.id === myId && isPeerReachable(peer)) ||
      new ConditionNotMet(`it does not reach ${master.name} on the cluster bus`),
    gossipWaitOptions(context),
  );
}

/**
 * A master ignores the request of a node that it does not know as its replica, and voters deny it their votes
 * (cluster_legacy.c, CLUSTERMSG_TYPE_MFSTART). That is so for some seconds after the node was master itself.
 * @throws Failure, Cancelled, and connection errors
 */
async function waitUntilKnownAsReplica(
  context: FailoverContext,
  voters: readonly FailoverNode[],
): Promise<void> {
  const { master, to: replica } = context;
  const { myId } = await readClusterView(replica);
  // A broken bystander must not prevent a failover.
  const viewOf = (voter: FailoverNode): Promise<ClusterView | undefined> =>
    readClusterView(voter).catch(ignoreErrors(isInstanceOf(NoRouteError, NoReplyError, ServerError)));
  let isAnnounced = false;
  const checkMastersKnowReplica = async (): Promise<true | ConditionNotMet> => {
    const [masterView, ...voterViews] = await Promise.all([
      readClusterView(master),
      ...voters.filter(({ name }) => name !== master.name).map(viewOf),
    ]);
    const views = [masterView, ...voterViews.filter((view) => view !== undefined)];
    const unawareViews = views.filter(
      ({ peers }) => peers.find(({ id }) => id === myId)?.masterId !== masterView.myId,
    );
    const neededVotes = Math.min(
      views.length,
      majorityOf(masterView.peers.filter(({ slots }) => slots.length > 0).length),
    );
    if (!unawareViews.includes(masterView) && views.length - unawareViews.length >= neededVotes) return true;
    if (!isAnnounced) await announceRole(replica, unawareViews);
    isAnnounced = true;
    return new ConditionNotMet(
      `${unawareViews.length} of ${views.length} masters do not know it as a replica of ${master.name}`,
    );
  };
  const what = text('{0}: waiting until the masters know it as a replica', replica.name);
  await waitUntil(what, checkMastersKnowReplica, gossipWaitOptions(context));
}
