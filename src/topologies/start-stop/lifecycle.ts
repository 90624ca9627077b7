import {
  assertNotAutoRemoved,
  inspectContainer,
  killContainer,
  pauseContainer,
  unpauseContainer,
} from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { requireNetworkHolder, stopIdleNetworkHolder } from '../../core/docker/networks/shared-network';
import { removeStalePauseAndIsolationRecords } from '../../core/docker/records/absence-records';
import { removeDiscoveredStopPositionRecords } from '../../core/docker/records/stop-records';
import {
  recordStoppedTopology,
  removeStaleStoppedTopologies,
} from '../../core/docker/records/stopped-topologies';
import { startServerContainer } from '../../core/docker/servers/start-server';
import { addChangesToFailure, rethrowWithChanges } from '../../core/model/failure';
import { isRunningOrPaused } from '../../core/model/node-presence';
import { LockLostFailure, NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetworkNamespace } from '../../core/model/spec';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import {
  dataNodes,
  hasContainer,
  observedRole,
  requireContainer,
  topologyStructure,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type {
  EngineAccess,
  NodeProvisioner,
  ServerAndContainerAccess,
  TopologyReader,
} from '../../core/monitor/monitor-interfaces';
import { discardLeftoverSyncRdbs } from '../data-files/discard-sync-snapshots';
import { nodeIdsInSameContainers, topologiesContainingNodes } from '../newest-copy/find-shards';
import { readInfoBeforeStop, recordStopPosition } from '../newest-copy/record-stop';
import { failureDetectionMs } from '../nodes/master-status';
import type { NodeInTopology } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { ConditionNotMet, forEachLimit, waitUntil } from '../nodes/wait';
import {
  releasePromotionBlocks,
  releasePromotionBlocksAfterFailure,
} from '../promotion-blocks/release-promotion-blocks';
import { rebuildTopology } from '../rebuild/rebuild-topology';
import { confirmNodesStarted } from '../verify/node-states';
import { WriteBlocks } from '../write-pause/write-blocks';
import { assertStoppable } from './assert-stoppable';
import { createReplicaRejoinWaiter, sortForRestart } from './await-replicas';
import {
  findLossesOfStop,
  finishOpenSlotsBeforeStop,
  prepareNodeForRestart,
  prepareNodesForStop,
} from './before-stop';
import { startNodesSafely } from './bring-back';
import { pauseWritesAndContainer } from './freeze';
import { endContainerIsolation } from './isolation';
import type { StartNodesOptions } from './prepare-starts';
import { queryNodesInContainers, stopNodeContainerSafely } from './stop-container';

/** The engine sets up networks one at a time, so a higher limit is no faster. */
const MAX_CONCURRENT_ACTIONS = 3;

/** How many containers stop side by side. More could keep a small machine too busy to check the masters in time. */
const MAX_CONCURRENT_STOPS = 16;

type ContainerAction = (engine: Engine, containerId: string, signal: AbortSignal) => Promise<void>;

const idsOf = (nodes: readonly NodeSnapshot[]): string[] => nodes.map(({ id }) => id);

const existingNodesOf = ({ store }: TopologyReader, ids: readonly string[]): NodeSnapshot[] =>
  ids.flatMap((id) => store.findNode(id)?.node ?? []);

/** A sentence about the nodes that are done, for the failure of a later step; none if there are none. */
function describeCompletedNodes(
  monitor: TopologyReader,
  ids: readonly string[],
  describe: (names: Text) => Text,
): Text[] {
  const names = [...new Set(ids)].map((id) => monitor.store.findNode(id)?.node.name ?? id);
  return names.length > 0 ? [describe(nameList(names))] : [];
}

/** Applies `action` to the containers of several nodes, once per container. Nodes that no longer exist are skipped. */
async function forEachContainer(
  { monitor, operation }: OperationScope,
  nodeIds: readonly string[],
  describeStep: (name: string) => Text,
  action: ContainerAction,
  concurrency = MAX_CONCURRENT_ACTIONS,
): Promise<readonly Remark[]> {
  const engine = await monitor.connect();
  const nodes = existingNodesOf(monitor, nodeIds);
  const byContainer = new Map(nodes.map((node) => [requireContainer(node).id, node]));
  try {
    await forEachLimit([...byContainer], concurrency, async ([containerId, node]) => {
      const isSharedContainer = nodes.some((other) => other !== node && other.container?.id === containerId);
      await operation.assertLockHeld?.();
      operation.reportStep(describeStep(isSharedContainer ? requireContainer(node).name : node.name));
      await action(engine, containerId, operation.signal);
    });
  } finally {
    await monitor.relistAfterOperation();
  }
  return [];
}

/**
 * Starts the nodes' containers and returns once the engine has started them. A master that would come back with less
 * data than its replicas is started as a replica. Removed containers and networks that the nodes need are created
 * again.
 * @throws Failure, Cancelled
 */
export async function startNodes(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  nodeIds: readonly string[],
  options: StartNodesOptions = {},
): Promise<readonly Remark[]> {
  if (nodeIds.length > 0) await monitor.relistTopologies();
  const idsToStart = new Set(nodeIds);
  const rebuildMessages: Text[] = [];
  for (const topology of topologiesToRebuild(monitor, nodeIds)) {
    for (const { id } of nodesWithoutNetwork(topology)) idsToStart.add(id);
    await stopAndRebuildTopology({ monitor, topology, operation });
    rebuildMessages.push(text('The missing parts of {0} were created again.', topology.name));
  }
  // A node that dies from now on stays stopped, because nobody has checked what it would come back with.
  const stoppedIds = await findStoppedNodeIds(monitor, [...idsToStart], operation.signal);
  const startedIds: string[] = [];
  const start = async (ids: readonly string[], innerOperation: OperationContext): Promise<void> => {
    await discardLeftoverSyncRdbs(monitor, ids);
    await forEachContainer(
      { monitor, operation: innerOperation },
      ids,
      (name) => text('Starting {0}', name),
      startServerContainer,
    );
    startedIds.push(...ids);
  };
  const completedChanges = () => [
    ...rebuildMessages,
    ...describeCompletedNodes(monitor, startedIds, (names) => text('Already started: {0}.', names)),
  ];
  const remarks = await startNodesSafely({ monitor, operation }, stoppedIds, start, options).catch(
    rethrowWithChanges(completedChanges),
  );
  const discoveredTopologies = topologiesContainingNodes(monitor, stoppedIds).filter(
    ({ origin }) => origin === 'discovered',
  );
  if (discoveredTopologies.length === 0) return remarks;
  await removeStaleStoppedTopologies(await monitor.connect());
  // Nothing of ours is left among the user's volumes once all data nodes run.
  const runningNodes = discoveredTopologies
    .map(dataNodes)
    .flatMap((nodes) => (nodes.every(isRunningOrPaused) ? nodes : []));
  await removeDiscoveredStopPositionRecords(await monitor.connect(), runningNodes);
  return remarks;
}

/**
 * The topologies whose missing parts have to be there before these nodes start. If a master is down, that includes
 * nodes that stay stopped: their volumes may hold the newest data.
 */
export function topologiesToRebuild(
  { store }: TopologyReader,
  nodeIds: readonly string[],
): TopologySnapshot[] {
  const isToStart = ({ id }: NodeSnapshot) => nodeIds.includes(id);
  return store.topologies.filter((topology) => {
    const { nodes, missingParts: missing, state } = topology;
    if (!missing) return false;
    if (missing.nodes.some(isToStart)) return true;
    const isAnyMasterDown =
      !dataNodes(topology).some(isRunningOrPaused) ||
      topologyStructure(topology).shards.some(({ master }) => !master);
    return (
      nodes.some(isToStart) &&
      (missing.isNetworkMissing ||
        missing.isNetworkHolderMissing ||
        (isAnyMasterDown && state === 'complete'))
    );
  });
}

const nodesWithoutNetwork = ({ missingParts: missing, nodes }: TopologySnapshot): NodeSnapshot[] =>
  missing?.isNetworkMissing || missing?.isNetworkHolderMissing ? nodes.filter(isRunningOrPaused) : [];

/**
 * Creates what was removed from a topology. Nodes that run without their network are stopped first.
 * @param suggestedImage for a topology of which nothing records the image
 * @throws Failure, LossNotAcceptedFailure, Cancelled
 */
export async function stopAndRebuildTopology(
  topologyScope: TopologyOperationScope<NodeProvisioner>,
  suggestedImage?: string,
): Promise<void> {
  const { monitor, topology, operation } = topologyScope;
  const disconnectedNodes = nodesWithoutNetwork(topology);
  const loss = joinTexts((await findLossesOfStop(monitor, disconnectedNodes)).warnings, '. ');
  const next = text(
    'The nodes have to restart to be connected to a network again. Stop them, then use {0}.',
    userActionTitle('startAll'),
  );
  if (loss) assertLossAccepted(operation, [loss], next);
  if (disconnectedNodes.length > 0) await stopNodes({ monitor, operation }, idsOf(disconnectedNodes));
  // This needs their logs, which go with containers that are created again.
  await discardLeftoverSyncRdbs(monitor, idsOf(topology.nodes));
  await rebuildTopology(topologyScope, suggestedImage);
}

/**
 * Docker lists a container as running for up to a second after it has exited (core/monitor/listing/container-exits.ts).
 */
const LISTING_TIMEOUT_MS = 20_000;

/** Those of the nodes that are not running, once the engine's list has caught up. @throws Failure, Cancelled */
export async function findStoppedNodeIds(
  monitor: ServerAndContainerAccess,
  nodeIds: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const engine = await monitor.connect();
  const check = async () => {
    await monitor.relistTopologies();
    const runningNodes = existingNodesOf(monitor, nodeIds)
      .filter(hasContainer)
      .filter(({ container }) => container?.state === 'running');
    for (const { name, container } of runningNodes) {
      const details = await inspectContainer(engine, container.id, signal).catch(ignoreNotFound);
      if (!details?.State.Running) return new ConditionNotMet(`${name} has exited, but is listed as running`);
    }
    return nodeIds.filter((id) => !runningNodes.some((node) => node.id === id));
  };
  return waitUntil(text('Checking which nodes are stopped'), check, {
    signal,
    timeoutMs: LISTING_TIMEOUT_MS,
    pollIntervalMs: 200,
  });
}

export interface StopNodesOptions {
  /** Ids of the nodes that are stopped or restarted even if their memory holds the only copy of their keys. */
  readonly lossAcceptedNodeIds?: readonly string[];
}

/** An election, and the other replicas' change to the new master, take this much longer than noticing the failure. */
const ELECTION_GRACE_MS = 15_000;

/** Nobody wants to wait longer for a stop. `status` then shows the replica whose promotion is still blocked. */
const FAILOVER_TIMEOUT_MS = 60_000;

/**
 * Stops the nodes' containers; their servers may save first. A master is replaced only by a replica that has all of its
 * data, which is why the sentinels stop first and the replicas last.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function stopNodes(
  { monitor, operation }: OperationScope,
  nodeIds: readonly string[],
  { lossAcceptedNodeIds = [] }: StopNodesOptions = {},
): Promise<readonly Remark[]> {
  const scope = { monitor, operation };
  const allStoppingIds = nodeIdsInSameContainers(monitor, existingNodesOf(monitor, nodeIds));
  const topologyIds = topologiesContainingNodes(monitor, allStoppingIds).map(({ id }) => id);
  const remarks: Remark[] = [];
  await using writeBlocks = new WriteBlocks(scope);
  for (const id of topologyIds) {
    // A replica may still have a promotion block for a master that Docker has brought back, and is needed as its
    // successor now.
    await releasePromotionBlocks(scope, id);
    const topology = await monitor.queryNodesOrThrow(id, { retry: true });
    const servers = topology.nodes
      .filter((node) => allStoppingIds.includes(node.id))
      .map((node) => ({ node, topology }));
    await assertStoppable(scope, servers);
    remarks.push(
      ...(await prepareNodesForStop(
        { ...scope, topology },
        allStoppingIds,
        lossAcceptedNodeIds,
        writeBlocks,
      )),
    );
    remarks.push(...(await finishOpenSlotsBeforeStop({ ...scope, topology }, allStoppingIds)));
  }
  const stopOrderOf = ({ container }: NodeSnapshot): number => {
    const roles = existingNodesOf(monitor, allStoppingIds).flatMap((n) =>
      n.container?.id === container?.id ? [observedRole(n)] : [],
    );
    return roles.includes('master') ? 1 : roles.every((role) => role === 'sentinel') ? 0 : 2;
  };
  const nodes = existingNodesOf(monitor, nodeIds);
  const batches = [0, 1, 2].flatMap((order) => {
    const containers = [
      ...new Set(
        nodes.filter((node) => stopOrderOf(node) === order).map((node) => requireContainer(node).id),
      ),
    ];
    return Array.from({ length: Math.ceil(containers.length / MAX_CONCURRENT_STOPS) }, (_, i) =>
      containers.slice(i * MAX_CONCURRENT_STOPS, (i + 1) * MAX_CONCURRENT_STOPS),
    );
  });
  const describeStep = (name: string) => text('Stopping {0}, which may save its data first', name);
  let awaitsFailover = false;
  const stoppedIds: string[] = [];
  try {
    for (const batch of batches) {
      // A node that is still listed as running would be asked, which takes until its connection times out.
      if (stoppedIds.length > 0) await findStoppedNodeIds(monitor, stoppedIds, operation.signal);
      const servers = await queryNodesInContainers(monitor, batch);
      const stop: ContainerAction = async (_, id) => {
        writeBlocks.assertNoBlockLapsed(idsOf(servers.map(({ node }) => node)));
        if (
          await stopNodeContainerSafely(scope, id, servers, { allStoppingIds, lossAcceptedNodeIds }, remarks)
        )
          awaitsFailover = true;
        stoppedIds.push(...idsOf(nodes.filter(({ container }) => container?.id === id)));
      };
      const ids = idsOf(nodes.filter((node) => batch.includes(requireContainer(node).id)));
      await forEachContainer(scope, ids, describeStep, stop, MAX_CONCURRENT_STOPS);
    }
  } catch (error) {
    // The sentinels may still be waiting for a master that was stopped before the failure.
    if (!(error instanceof LockLostFailure))
      for (const id of topologyIds) await releasePromotionBlocksAfterFailure(scope, id);
    const completedChanges = describeCompletedNodes(monitor, stoppedIds, (names) =>
      text('Already stopped: {0}.', names),
    );
    throw addChangesToFailure(error, completedChanges);
  }
  // The following steps rely on the engine's container list.
  await findStoppedNodeIds(monitor, allStoppingIds, NEVER_ABORTED);
  for (const topology of topologiesContainingNodes(monitor, allStoppingIds)) {
    await recordStoppedTopology(await monitor.connect(), topology);
    if (awaitsFailover) operation.reportStep(text('Waiting for a replica to take over'));
    const waitMs = awaitsFailover
      ? Math.min((failureDetectionMs(topology) ?? ELECTION_GRACE_MS) + ELECTION_GRACE_MS, FAILOVER_TIMEOUT_MS)
      : 0;
    remarks.push(...(await releasePromotionBlocks(scope, topology.id, { waitMs })));
    if (!sharesNetworkNamespace(topology.spec)) continue;
    await operation.assertLockHeld?.();
    await stopIdleNetworkHolder(await monitor.connect(), topology.id);
  }
  return remarks;
}

/**
 * Which containers of these nodes would be deleted if they stopped, because they were started with `--rm`.
 * @returns a sentence that names them; none if there are none
 * @throws Failure, Cancelled
 */
export async function describeAutoRemovedContainers(
  monitor: EngineAccess,
  nodes: readonly NodeSnapshot[],
): Promise<Text[]> {
  const engine = await monitor.connect();
  const ids = [...new Set(nodes.flatMap(({ container }) => container?.id ?? []))];
  const containers = await Promise.all(ids.map((id) => inspectContainer(engine, id)));
  const names = containers.flatMap(({ Name, HostConfig }) =>
    HostConfig.AutoRemove ? [Name.replace(/^\//, '')] : [],
  );
  if (names.length === 0) return [];
  return [
    text(
      'These containers were started with --rm, so they will be deleted, with their data: {0}',
      names.join(', '),
    ),
  ];
}

/**
 * Restarts the nodes' containers one after another, so that the other nodes keep the data available; the servers may
 * save first. A master without persistence fails over beforehand, and one that could not save comes back as a replica.
 * Any other has to prove that it is back with its data.
 * @throws Failure, also if the engine would delete one of the containers when it stops; Cancelled
 */
export async function restartNodes(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  nodeIds: readonly string[],
  { lossAcceptedNodeIds = [], isDrillFault }: StopNodesOptions & Pick<StartNodesOptions, 'isDrillFault'> = {},
): Promise<readonly Remark[]> {
  const scope = { monitor, operation };
  const engine = await monitor.connect();
  for (const { container } of existingNodesOf(monitor, nodeIds).filter(hasContainer))
    assertNotAutoRemoved(await inspectContainer(engine, container.id, operation.signal));
  for (const { id, name } of topologiesContainingNodes(monitor, nodeIds).filter(({ spec }) =>
    sharesNetworkNamespace(spec),
  ))
    await requireNetworkHolder(engine, { topology: id, name }, operation.signal);
  const remarks: Remark[] = [];
  const describeStep = (name: string) => text('Restarting {0}, which may save its data first', name);
  // A drill measures how the servers recover.
  const rejoinWaiter = await createReplicaRejoinWaiter(scope, isDrillFault ? [] : nodeIds);
  const restart = async (id: string): Promise<void> => {
    await rejoinWaiter.waitBeforeRestart(id);
    await using writeBlocks = new WriteBlocks(scope);
    remarks.push(...(await prepareNodeForRestart(scope, id, lossAcceptedNodeIds.includes(id), writeBlocks)));
    // A stopped node is only started, which can still be refused.
    const isPartOfRestart = existingNodesOf(monitor, [id]).some(isRunningOrPaused);
    const start = async (): Promise<void> => {
      // Not cancellable: the node would stay stopped.
      const startPromise = startNodes({ monitor, operation: { ...operation, signal: NEVER_ABORTED } }, [id], {
        isPartOfRestart,
        isDrillFault,
      });
      const completedChanges = () =>
        describeCompletedNodes(monitor, isPartOfRestart ? [id] : [], (name) =>
          text('{0} was stopped for its restart.', name),
        );
      remarks.push(...(await startPromise.catch(rethrowWithChanges(completedChanges))));
      // A server that does not come back ends the restart before the next one is stopped.
      await confirmNodesStarted({ monitor, operation: { ...operation, signal: NEVER_ABORTED } }, [id]);
    };
    const policy = {
      allStoppingIds: nodeIdsInSameContainers(monitor, existingNodesOf(monitor, [id])),
      lossAcceptedNodeIds,
      isDrillFault,
    };
    await forEachContainer(scope, [id], describeStep, async (_, containerId) => {
      const servers = await queryNodesInContainers(monitor, [containerId]);
      await stopNodeContainerSafely(scope, containerId, servers, policy, remarks, start);
    });
  };
  const restartedIds: string[] = [];
  try {
    for (const id of sortForRestart(monitor, nodeIds)) {
      await restart(id);
      restartedIds.push(id);
    }
    await rejoinWaiter.waitAfterRestarts();
  } catch (error) {
    const completedChanges = describeCompletedNodes(monitor, restartedIds, (names) =>
      text('Already restarted: {0}.', names),
    );
    // The remarks tell of failovers and backups.
    throw addChangesToFailure(error, [...completedChanges, ...remarks.map(({ what }) => what)]);
  }
  return remarks;
}

export interface PauseNodesOptions {
  /**
   * Ids of the nodes that get a plain `docker pause`: their writes are not paused first, so a master accepts them as soon
   * as it wakes up.
   */
  readonly idsWithoutWritePause?: readonly string[];
}

/** Freezes the nodes: their connections stay open but silent. @throws Failure, Cancelled */
export async function pauseNodes(
  { monitor, operation }: OperationScope,
  nodeIds: readonly string[],
  { idsWithoutWritePause = [] }: PauseNodesOptions = {},
): Promise<readonly Remark[]> {
  await removeStalePauseAndIsolationRecords(await monitor.connect());
  const pause: ContainerAction = (engine, id, signal) => {
    const server = findNodeInContainer(monitor, nodeIds, id);
    return server && !idsWithoutWritePause.includes(server.node.id)
      ? pauseWritesAndContainer(monitor, server, signal)
      : pauseContainer(engine, id, signal);
  };
  return forEachContainer({ monitor, operation }, nodeIds, (name) => text('Pausing {0}', name), pause);
}

const findNodeInContainer = (
  { store }: TopologyReader,
  nodeIds: readonly string[],
  containerId: string,
): NodeInTopology | undefined =>
  nodeIds.map((id) => store.findNode(id)).find((one) => one?.node.container?.id === containerId);

/** A master that was replaced meanwhile comes back as a replica. @throws LossNotAcceptedFailure, Failure, Cancelled */
export function unpauseNodes(
  { monitor, operation }: OperationScope,
  nodeIds: readonly string[],
): Promise<readonly Remark[]> {
  const unpausedIds: string[] = [];
  const unpauseOrStart: ContainerAction = (engine, id, signal) => {
    const server = findNodeInContainer(monitor, nodeIds, id);
    return (server && !isRunningOrPaused(server.node) ? startServerContainer : unpauseContainer)(
      engine,
      id,
      signal,
    );
  };
  const unpause = async (ids: readonly string[], innerOperation: OperationContext): Promise<void> => {
    await forEachContainer(
      { monitor, operation: innerOperation },
      ids,
      (name) => text('Unpausing {0}', name),
      unpauseOrStart,
    );
    unpausedIds.push(...ids);
  };
  const completedChanges = () =>
    describeCompletedNodes(monitor, unpausedIds, (names) => text('Already unpaused: {0}.', names));
  return startNodesSafely({ monitor, operation }, nodeIds, unpause).catch(
    rethrowWithChanges(completedChanges),
  );
}

/**
 * Brings back a node that is cut off from its network.
 * @param connect connects its container, unless an interrupted start has taken its networks
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export function reconnectNode(
  { monitor, operation }: OperationScope,
  node: NodeSnapshot,
  connect: () => Promise<unknown>,
): Promise<readonly Remark[]> {
  return startNodesSafely({ monitor, operation }, [node.id], async () => {
    await endContainerIsolation(await monitor.connect(), [requireContainer(node).id]);
    await connect();
    await monitor.relistTopologies();
  });
}

/** Kills the nodes as a crash would: nothing is saved first. @throws Failure, Cancelled */
export function killNodes(
  { monitor, operation }: OperationScope,
  nodeIds: readonly string[],
): Promise<readonly Remark[]> {
  const kill: ContainerAction = async (engine, id, signal) => {
    const server = findNodeInContainer(monitor, nodeIds, id);
    const position = server && (await readInfoBeforeStop(monitor, server, 'kill'));
    await killContainer(engine, id, 'SIGKILL', signal);
    if (position) await recordStopPosition(monitor, position);
  };
  return forEachContainer({ monitor, operation }, nodeIds, (name) => text('Killing {0}', name), kill);
}
