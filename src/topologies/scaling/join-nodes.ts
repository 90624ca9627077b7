import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { assertChecksPassed } from '../../core/model/checks';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { Failure, isFailure, warnOnError } from '../../core/model/failure';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterNameOf, type SentinelSpec, type Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { observedRole, requireContainer } from '../../core/model/topology';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { replicateFrom, waitForServer } from '../create/configure-replication';
import { introduceSentinels, makeSentinelMonitorMaster } from '../create/configure-sentinels';
import { VERIFICATION_TIMEOUT_MS, writeCompletionMarker } from '../create/create-topology';
import { removeDumpsUnlessSavePoints } from '../data-files/discard-sync-snapshots';
import { interactiveRedisCliCommand } from '../nodes/cli-command';
import {
  isDataNodeHandle,
  type NodeHandle,
  requireSingleMaster,
  respondingNodeHandles,
} from '../nodes/node-handle';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { runReadinessChecks } from '../verify/verify-topology';
import {
  copySentinelMonitorOptions,
  copySettingsToNewNode,
  missingIndexRemarks,
  versionMismatchRemarks,
} from './copy-settings';
import { FULL_SYNC_TIMEOUT_MS, joinCluster, readMinReplicasToWrite } from './join-cluster';

/**
 * Joins running servers to a topology, checks all nodes together, and marks the new ones as complete. May be repeated
 * after an interruption.
 * @param spec the topology's spec after the addition
 * @param masterId the id of the master that a new replica follows. By default, that of the shard that it was created
 * for
 * @param willReceiveSlots whether the caller checks the search indexes of a new shard itself
 * @returns remarks on how the new nodes still differ from their peers
 * @throws Failure, Cancelled
 */
export async function joinNewNodes(
  { monitor, topology, operation }: TopologyOperationScope,
  newNodes: readonly NodeHandle[],
  spec: Spec,
  {
    of: masterId,
    slotsFollow: willReceiveSlots,
  }: { readonly of?: string | undefined; readonly slotsFollow?: boolean } = {},
): Promise<Text[]> {
  const engine = await monitor.connect();
  const existingNodes = await respondingNodeHandles(monitor, topology);
  const remarksByNode = await awaitAllThenThrow(
    newNodes.map(async (node) => {
      await waitForServer(node, operation.signal);
      const peers = existingNodes.filter((peer) => isDataNodeHandle(peer) === isDataNodeHandle(node));
      const master = findMasterToCopySettingsFrom(topology, masterId, node.shard);
      const source = peers.find(({ containerId }) => containerId === master?.container?.id) ?? peers[0];
      if (!source) return [];
      const remarks = [
        ...(await copySettingsToNewNode(source, node, peers)),
        ...(await versionMismatchRemarks(source, node)),
      ];
      return node.role === 'master' && !willReceiveSlots
        ? [...remarks, ...(await missingIndexRemarks(source, node))]
        : remarks;
    }),
  );
  const remarks = remarksByNode.flat();
  if (spec.shape === 'cluster') {
    const masterContainerId = topology.nodes.find(({ id }) => id === masterId)?.container?.id;
    const chosenMaster = existingNodes.find(({ containerId }) => containerId === masterContainerId);
    const masterOf = (r: NodeHandle) =>
      chosenMaster ?? masterFor(r, topology, [...existingNodes, ...newNodes]);
    await joinCluster(existingNodes, newNodes, masterOf, operation);
    for (const master of newNodes.filter(({ role }) => role === 'master'))
      remarks.push(...(await tooFewReplicasRemarks(master)));
  } else {
    const master = requireSingleMaster(existingNodes);
    const sentinels = existingNodes.filter((m) => m.role === 'sentinel');
    const newReplicas = newNodes.filter((m) => m.role !== 'sentinel');
    const newSentinels = newNodes.filter((m) => m.role === 'sentinel');
    await Promise.all(
      newReplicas.map(async (replica) => {
        operation.reportStep(text('{0} synchronizes with {1}', replica.name, master.name));
        await replicateFrom(replica, master, operation.signal, FULL_SYNC_TIMEOUT_MS);
      }),
    );
    if (newReplicas.length > 0 && sentinels.length > 0) {
      const managedNodes = topology.origin === 'created' ? topology.nodes : [];
      const refreshSentinel = async ({ containerId }: NodeHandle): Promise<void> => {
        const node = managedNodes.find(({ container }) => container?.id === containerId);
        if (node) await triggerSentinelRefresh(monitor, node);
      };
      await waitForReplicaDiscovery(master, sentinels, masterNameOf(spec), refreshSentinel, operation);
    }
    if (newSentinels.length > 0 && spec.shape === 'sentinel') {
      const login = await monitor.credentials.loginOf(topology.id, 'sentinel');
      remarks.push(...(await joinSentinels(engine, master, sentinels, newSentinels, spec, login, operation)));
    }
  }
  operation.reportStep(text('Checking that the topology is ready'));
  assertChecksPassed(
    await runReadinessChecks(
      spec,
      [...existingNodes, ...newNodes],
      VERIFICATION_TIMEOUT_MS,
      operation.signal,
    ),
  );
  if (newNodes.some(({ role }) => role === 'replica')) {
    const followedContainerId = findMasterToCopySettingsFrom(topology, masterId, newNodes[0]?.shard)
      ?.container?.id;
    const followedMasters = newNodes.some(({ role }) => role === 'master')
      ? []
      : existingNodes.filter(({ containerId }) => containerId === followedContainerId);
    await removeDumpsUnlessSavePoints(monitor, [...followedMasters, ...newNodes]);
  }
  for (const node of newNodes) await writeCompletionMarker(engine, [{ id: node.containerId }]);
  return remarks;
}

async function tooFewReplicasRemarks(master: NodeHandle): Promise<Text[]> {
  const minReplicas = await readMinReplicasToWrite(master);
  const replicaCount = await countConnectedReplicas(master);
  if (replicaCount >= minReplicas) return [];
  return [
    text(
      '{0} rejects writes, because it has {1} replicas and min-replicas-to-write is {2}. Add replicas before you move slots to it.',
      master.name,
      replicaCount,
      minReplicas,
    ),
  ];
}

/** The master whose settings a new data node gets: the one that it may have to replace, or else one that serves slots. */
export function findMasterToCopySettingsFrom(
  { nodes }: TopologySnapshot,
  masterId: string | undefined,
  shard?: number,
): NodeSnapshot | undefined {
  const masters = nodes.filter((node) => observedRole(node) === 'master');
  return (
    masters.find(({ id }) => id === masterId) ??
    masters.find((node) => node.shard === shard) ??
    masters.find((node) => claimedSlotsOf(node).length > 0) ??
    masters[0]
  );
}

/** The master of the shard that a new replica was created for; for a new shard, it is new as well. @throws Failure */
function masterFor(
  replica: NodeHandle,
  topology: TopologySnapshot,
  nodes: readonly NodeHandle[],
): NodeHandle {
  const masters = nodes.filter((m) => m.role === 'master');
  // Nodes can move to other shards, but their labels do not change. So the node that reports being master comes first,
  // then the one that was created as master.
  const reportedMaster = topology.nodes.find(
    (n) => n.shard === replica.shard && observedRole(n) === 'master',
  );
  const master =
    masters.find((m) => m.containerId === reportedMaster?.container?.id) ??
    masters.find((m) => m.shard === replica.shard);
  if (!master) throw new Failure(text('The shard that {0} was created for has no master', replica.name));
  return master;
}

/** Sentinels ask a master for its replicas every 10 s. */
const REPLICA_DISCOVERY_TIMEOUT_MS = 25_000;

/** After this many polls, a sentinel is made to ask its master again. */
const POLLS_BETWEEN_REFRESHES = 20;

/** Waits until the sentinels know all replicas of their master. @throws Failure, Cancelled */
async function waitForReplicaDiscovery(
  master: NodeHandle,
  sentinels: readonly NodeHandle[],
  masterName: string,
  refreshSentinel: (sentinel: NodeHandle) => Promise<void>,
  operation: OperationContext,
): Promise<void> {
  operation.reportStep(text('Waiting for the sentinels to detect the new replica'));
  let pollCount = 0;
  await waitUntil(
    text('waiting for every sentinel to detect the new replica'),
    async () => {
      const replicaCount = await countConnectedReplicas(master);
      const replicaCountsBySentinel = await Promise.all(
        sentinels.map((s) => countReplicasKnownTo(s, masterName)),
      );
      const pendingSentinels = sentinels.filter((_, i) => (replicaCountsBySentinel[i] ?? 0) < replicaCount);
      // On a busy machine, a sentinel may miss its moment.
      if (pollCount++ % POLLS_BETWEEN_REFRESHES === 0)
        await awaitAllThenThrow(pendingSentinels.map(refreshSentinel));
      return pendingSentinels.length === 0
        ? true
        : new ConditionNotMet(`${joinNames(pendingSentinels)} know fewer than ${replicaCount} replicas`);
    },
    { signal: operation.signal, timeoutMs: REPLICA_DISCOVERY_TIMEOUT_MS, pollIntervalMs: 50 },
  );
}

/** Number of replicas connected to a master. @throws NoRouteError, NoReplyError, ServerError */
export async function countConnectedReplicas(master: NodeHandle): Promise<number> {
  const info = parseInfo(String(await master.connection.run(['INFO', 'replication'])));
  return Number(info.get('connected_slaves') ?? 0);
}

async function countReplicasKnownTo(sentinel: NodeHandle, masterName: string): Promise<number> {
  const fields = flatReplyToMap(await sentinel.connection.run(['SENTINEL', 'MASTER', masterName]));
  return Number(fields?.get('num-slaves') ?? 0);
}

/**
 * Makes new sentinels monitor the master with the settings of the existing ones, introduces all of them to each other,
 * and sets the same quorum on all. May be repeated.
 * @throws Failure naming the node that did not respond as expected; Cancelled
 */
async function joinSentinels(
  engine: Engine,
  master: NodeHandle,
  existingSentinels: readonly NodeHandle[],
  newSentinels: readonly NodeHandle[],
  spec: SentinelSpec,
  login: Login | undefined,
  operation: OperationContext,
): Promise<Text[]> {
  operation.reportStep(text('The new sentinels start monitoring {0}', master.name));
  const masterName = masterNameOf(spec);
  await Promise.all(
    newSentinels.map((s) => makeSentinelMonitorMaster(s, master, { ...spec, name: masterName }, login)),
  );
  const [source] = existingSentinels;
  const remarks = source
    ? await awaitAllThenThrow(
        newSentinels.map((s) => copySentinelMonitorOptions(engine, source, s, masterName)),
      )
    : [];
  await introduceSentinels(
    [...existingSentinels, ...newSentinels],
    master,
    await countConnectedReplicas(master),
    masterName,
    operation.signal,
  );
  await setSentinelQuorum([...existingSentinels, ...newSentinels], masterName, spec.quorum);
  return remarks.flat();
}

/** Sets the quorum of sentinels, which save it, and reads it back. @throws Failure, ServerError, NoRouteError, NoReplyError */
export async function setSentinelQuorum(
  sentinels: readonly NodeHandle[],
  masterName: string,
  quorum: number,
): Promise<void> {
  await Promise.all(
    sentinels.map(async (sentinel) => {
      await sentinel.connection.run(['SENTINEL', 'SET', masterName, 'quorum', String(quorum)]);
      const reportedQuorum = Number(
        flatReplyToMap(await sentinel.connection.run(['SENTINEL', 'MASTER', masterName]))?.get('quorum'),
      );
      if (reportedQuorum !== quorum)
        throw new Failure(
          text('{0} reports quorum {1} instead of {2}', sentinel.name, reportedQuorum, quorum),
        );
    }),
  );
}

/** A sentinel trusts a reply for only two or three periods, so this must not be shorter than its timer's tick. */
const SHORT_INFO_INTERVAL_MS = 100;

/** Runs in the sentinel's container, so it sets the period back even if this process dies or stands still. */
const SHORTEN_INFO_PERIOD_SCRIPT = `exec >/dev/null 2>&1
"$@" SENTINEL DEBUG INFO-PERIOD ${SHORT_INFO_INTERVAL_MS}; sleep 0.2; "$@" SENTINEL DEBUG INFO-PERIOD "$0"`;

/**
 * Makes a sentinel that was created here ask its master for replicas now, instead of within 10 s. Only the period decides
 * when it asks (sentinel.c, sentinelSendPeriodicCommands): a new connection does not, and SENTINEL RESET makes it forget
 * the other sentinels. Before Redis 7 the period is fixed, and this does nothing.
 * @throws NoRouteError, NoReplyError, ServerError
 */
async function triggerSentinelRefresh(
  monitor: ServerAndContainerAccess,
  sentinel: NodeSnapshot,
): Promise<void> {
  const connection = await monitor.connectionTo(sentinel.id);
  const [periods] = await connection.runAllSettled([['SENTINEL', 'DEBUG']]);
  const usualPeriod = flatReplyToMap(periods)?.get('INFO-PERIOD');
  // The script of a process that was just killed may not have ended yet.
  if (usualPeriod === undefined || Number(usualPeriod) <= SHORT_INFO_INTERVAL_MS) return;
  const command = [
    'sh',
    '-c',
    SHORTEN_INFO_PERIOD_SCRIPT,
    usualPeriod,
    ...interactiveRedisCliCommand(sentinel, false),
  ];
  const warnOnFailure = warnOnError(
    monitor.log,
    `${sentinel.name} looks for replicas at its usual time`,
    isFailure,
  );
  await execInContainer(await monitor.connect(), requireContainer(sentinel).id, command).catch(warnOnFailure);
  // In case the script was cut short.
  await connection.run(['SENTINEL', 'DEBUG', 'INFO-PERIOD', usualPeriod]);
}
