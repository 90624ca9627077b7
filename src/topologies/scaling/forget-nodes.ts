import { errorMessage, Failure } from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import { joinNames } from '../../core/model/node-names';
import { parseInfo, parseReplicationFacts } from '../../core/model/parse/info';
import type { SentinelView } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { introduceSentinels, readRemonitorCommands } from '../create/configure-sentinels';
import {
  type NodeBeingRemoved,
  type NodeHandle,
  readClusterView,
  readSentinelView,
  requireSingleMaster,
} from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { readSentinelSetCommandsFromFile } from '../nodes/server-settings';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { countConnectedReplicas } from './join-nodes';
import { matchesListedAddress } from './plan-removal';

const FORGET_TIMEOUT_MS = 20_000;

/**
 * Makes every node of a cluster forget the removed nodes. CLUSTER FORGET goes to all at the same time: a node learns
 * about a forgotten one again from the gossip of a node that still knows it, unless it forgot it less than 60 s ago.
 * The removed servers must have stopped by then, or they would add the others again. Repeated until no node knows them.
 * @throws Failure naming the node that does not forget; Cancelled, NoRouteError, NoReplyError
 */
export async function makeClusterForgetNodes(
  nodes: readonly NodeHandle[],
  removedNodes: readonly NodeBeingRemoved[],
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('waiting for every node to forget {0}', joinNames(removedNodes)),
    async () => {
      const reports = (await Promise.all(nodes.map((m) => forgetRemovedOn(m, removedNodes)))).filter(
        (report) => report !== undefined,
      );
      return reports.length === 0 ? true : new ConditionNotMet(reports.join('; '));
    },
    { signal, timeoutMs: FORGET_TIMEOUT_MS, pollIntervalMs: 100 },
  );
}

/** @returns a description of the removed nodes that the node still knew; undefined if it knew none */
async function forgetRemovedOn(
  node: NodeHandle,
  removedNodes: readonly NodeBeingRemoved[],
): Promise<string | undefined> {
  const view = await readClusterView(node);
  const knownPeers = view.peers.filter(
    (p) => p.id !== view.myId && removedNodes.some((removedNode) => matchesListedAddress(removedNode, p)),
  );
  if (knownPeers.length === 0) return undefined;
  const slotOwner = knownPeers.find((p) => p.slots.length > 0);
  if (slotOwner)
    throw new Failure(
      text(
        '{0} still owns slots, so it cannot be removed from the cluster',
        `${slotOwner.ip}:${slotOwner.port}`,
      ),
      {
        why: `${node.name}: ${slotOwner.id.slice(0, 8)} owns ${slotOwner.slots.map((s) => s.join('-')).join(' ')}`,
        remedies: ['retry', 'showLog'],
      },
    );
  const replies = await node.connection.runAllSettled(knownPeers.map((p) => ['CLUSTER', 'FORGET', p.id]));
  const refusal = replies.find((r) => r instanceof ServerError && !/unknown node/i.test(r.message));
  return refusal instanceof ServerError
    ? `${node.name}: ${refusal.message}`
    : `${node.name} knew ${knownPeers.map((p) => p.id.slice(0, 8)).join(', ')}`;
}

/** The time within which a master notices that a stopped replica is gone. */
const REPLICA_DISCONNECT_TIMEOUT_MS = 20_000;

/**
 * Makes every sentinel forget the removed replicas and sentinels, one sentinel after another. The next one only starts
 * when the previous one knows all remaining nodes again, so there is always a majority that can fail over.
 *
 * SENTINEL RESET would leave a sentinel without replicas, and so unable to fail over, until it polls the master again,
 * which takes up to 10 s. A sentinel that is told in one batch to REMOVE the master and MONITOR it again with the same
 * settings polls it immediately (measured: it knows the replicas within 0.1 s, compared to 5 s after RESET). The other
 * sentinels are introduced to it with the hello messages they would send within 2 s anyway.
 * @throws Failure with the sentinel and what it does not know; Cancelled between two sentinels; NoRouteError, NoReplyError
 */
export async function makeSentinelsForgetNodes(
  { monitor, topology, operation }: TopologyOperationScope,
  nodes: readonly NodeHandle[],
  removedNodes: readonly NodeBeingRemoved[],
): Promise<void> {
  const sentinels = nodes.filter((m) => m.role === 'sentinel');
  if (sentinels.length === 0) return;
  const login = await monitor.credentials.loginOf(topology.id, 'sentinel');
  const masterName = monitoredMasterName(topology);
  const master = requireSingleMaster(nodes);
  await waitForReplicasGone(master, removedNodes, operation.signal);
  for (const sentinel of sentinels) {
    const view = await readSentinelView(sentinel, masterName);
    if (!knowsRemovedNode(view, removedNodes)) continue;
    operation.reportStep(text('{0} rediscovers the other nodes', sentinel.name));
    const savedOptionCommands = await readSentinelSetCommandsFromFile(
      await monitor.connect(),
      sentinel,
      masterName,
    );
    const remonitorCommands = await readRemonitorCommands(sentinel.connection, masterName, login);
    // Sent in one batch: after half of it, the sentinel would monitor nothing.
    const commands = [
      ...remonitorCommands.master(master.address, master.port),
      ...remonitorCommands.settingCommands,
      ...savedOptionCommands,
    ];
    for (const reply of await sentinel.connection.runAllSettled(commands))
      if (reply instanceof ServerError) throw new ServerError(`${sentinel.name}: ${errorMessage(reply)}`);
    await introduceSentinels(
      sentinels,
      master,
      await countConnectedReplicas(master),
      masterName,
      operation.signal,
    );
    monitor.log.debug(`${sentinel.name} forgot ${joinNames(removedNodes)}`);
  }
}

const knowsRemovedNode = (view: SentinelView, removedNodes: readonly NodeBeingRemoved[]) =>
  [...view.replicas, ...view.otherSentinels].some((p) =>
    removedNodes.some((removedNode) => matchesListedAddress(removedNode, p)),
  );

/**
 * Waits until the master no longer lists the removed replicas: a sentinel that polls it earlier would add them again.
 */
async function waitForReplicasGone(
  master: NodeHandle,
  removedNodes: readonly NodeBeingRemoved[],
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    text('waiting for {0} to disconnect the removed replicas', master.name),
    async () => {
      const replication = parseReplicationFacts(
        parseInfo(String(await master.connection.run(['INFO', 'replication']))),
      );
      if (!replication) return new ConditionNotMet(`${master.name} names no role`);
      const replicas = replication.role === 'master' ? replication.replicas : [];
      const stillConnected = removedNodes.filter((removedNode) =>
        replicas.some((r) => matchesListedAddress(removedNode, r)),
      );
      return stillConnected.length === 0
        ? true
        : new ConditionNotMet(`${joinNames(stillConnected)}: still linked`);
    },
    { signal, timeoutMs: REPLICA_DISCONNECT_TIMEOUT_MS, pollIntervalMs: 50 },
  );
}
