/**
 * Sentinels can miss a promotion, for example while they hang in a DNS lookup of the stopped master. If that one then
 * started as a master, even for a moment, they would make its successor copy its older data.
 */

import { inspectContainer, pauseContainer, unpauseContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import {
  readSentinelPauses,
  removeSentinelPause,
  writeSentinelPause,
} from '../../core/docker/records/shutdown-records';
import { errorMessage, Failure, withAdvice } from '../../core/model/failure';
import { joinFirstThreeNames } from '../../core/model/node-names';
import { isRunningOrPaused } from '../../core/model/node-presence';
import type { PausedSentinelsRecord } from '../../core/model/observed/sentinel-pause';
import { LockLostFailure } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  findNodeAt,
  findNodeByName,
  masterOf,
  observedRole,
  onlyMaster,
  otherNodesInContainer,
  requireContainer,
  sentinelViewsOf,
} from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { backUpOverwrittenNodes } from '../failover/back-up-overwritten';
import { replicaOfCommand, toNodeRef } from '../failover/failover-plan';
import { refWithMasterAddress } from '../failover/master-address';
import { redirectSentinels, sentinelsDisagreeRemark } from '../failover/sentinel-failover';
import { KILL_NORMAL_CLIENTS_COMMAND } from '../nodes/commands';
import { createFailoverNodeResolver } from '../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { isExpectedError, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow, ConditionNotMet, waitUntil } from '../nodes/wait';
import { WriteBlocks } from '../write-pause/write-blocks';

/** A DNS lookup that hangs ends within this time. */
const SENTINEL_REPLY_TIMEOUT_MS = 30_000;

const runningSentinels = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(
    ({ intendedRole: intended, container }) => intended === 'sentinel' && container?.state === 'running',
  );

const sentinelsNotReportingMaster = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
  runningSentinels(topology).filter(
    (node) =>
      !sentinelViewsOf(node).some(
        (view) => findNodeAt(topology, view.masterIp, view.masterPort)?.id === master.id,
      ),
  );

/**
 * Freezes the sentinels that are not known to name `master` while the old master starts and is demoted.
 *
 * The pause must not end by itself: if this process died before the demotion, the sentinels would wake up to the very
 * master that they are kept from. So it is recorded first, and {@link resumePausedSentinels} ends it in a later
 * operation.
 * @throws Failure; what `start` throws
 */
export async function withOutdatedSentinelsPaused(
  { monitor, operation }: OperationScope,
  topologyId: string,
  master: NodeSnapshot,
  start: () => Promise<void>,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = await monitor.queryNodesOrThrow(topologyId);
  const pausableSentinels = sentinelsNotReportingMaster(master, topology).filter(
    (node) => otherNodesInContainer(node, topology.nodes).length === 0,
  );
  if (pausableSentinels.length === 0) return start();
  const { Id, State } = await inspectContainer(engine, requireContainer(master).id);
  const pause: PausedSentinelsRecord = {
    kind: 'pause',
    sentinels: pausableSentinels.map((node) => requireContainer(node).id),
    master: Id,
    masterStartedAt: State.StartedAt,
    stopped: topology.nodes
      .filter((node) => node.intendedRole !== 'sentinel' && !isRunningOrPaused(node))
      .flatMap(({ container }) => container?.id ?? []),
  };
  await writeSentinelPause(engine, topology, pause);
  const pausedIds: string[] = [];
  const endPause = async (): Promise<void> => {
    await awaitAllThenThrow(pausedIds.map((id) => unpauseContainer(engine, id)));
    await removeSentinelPause(engine, pause);
  };
  try {
    for (const id of pause.sentinels) {
      // Whoever has taken the lock meanwhile has also removed the record.
      await operation.assertLockHeld?.();
      await pauseContainer(engine, id);
      pausedIds.push(id);
    }
    await start();
  } catch (error) {
    if (error instanceof LockLostFailure) throw error;
    const currentTopology = await monitor.queryNodesOrThrow(topologyId, {
      relist: true,
      retry: true,
    });
    const competingMasters = await findRestartedMasters(engine, currentTopology, pause);
    if (competingMasters.length > 0)
      throw error instanceof Failure
        ? withAdvice(error, stopCompetingMastersAdvice(competingMasters))
        : error;
    await endPause();
    throw error;
  }
  await endPause();
}

const stopCompetingMastersAdvice = (competingMasters: readonly NodeSnapshot[]): Text =>
  text(
    'The sentinels stay paused. Stop {0} or make it a replica (REPLICAOF), and then use {1}.',
    joinFirstThreeNames(competingMasters),
    userActionTitle('repair'),
  );

/** The nodes that have started since the pause began, and are not known to be replicas. @throws Failure */
async function findRestartedMasters(
  engine: Engine,
  { nodes }: TopologySnapshot,
  { stopped }: PausedSentinelsRecord,
): Promise<NodeSnapshot[]> {
  const restartedNodes: NodeSnapshot[] = [];
  for (const node of nodes) {
    if (!node.container || !stopped.includes(node.container.id) || observedRole(node) === 'replica') continue;
    // The engine's list may not show a start that was requested a moment ago.
    if ((await inspectContainer(engine, node.container.id)).State.Running) restartedNodes.push(node);
  }
  return restartedNodes;
}

/** @returns a remark if some sentinels still name another master @throws Cancelled, LockLostFailure */
export async function informSentinelsOfMaster(
  scope: TopologyOperationScope,
  master: NodeSnapshot,
): Promise<Text | undefined> {
  const { monitor, operation } = scope;
  const check = async (): Promise<TopologySnapshot | ConditionNotMet> => {
    const currentTopology = await monitor.queryNodesOrThrow(scope.topology.id, {
      relist: true,
      retry: true,
    });
    const unresponsiveSentinel = runningSentinels(currentTopology).find(
      ({ pollResult }) => pollResult.kind !== 'sentinel',
    );
    return unresponsiveSentinel
      ? new ConditionNotMet(`${unresponsiveSentinel.name} does not answer`)
      : currentTopology;
  };
  try {
    const options = {
      signal: operation.signal,
      reportStep: operation.reportStep,
      timeoutMs: SENTINEL_REPLY_TIMEOUT_MS,
      pollIntervalMs: 200,
    };
    const topology = await waitUntil(text('Waiting for the sentinels to respond'), check, options);
    if (sentinelsNotReportingMaster(master, topology).length === 0) return undefined;
    operation.reportStep(text('Telling the sentinels that {0} is master', master.name));
    const failoverNodeOf = await createFailoverNodeResolver({ ...scope, topology });
    const sentinels = runningSentinels(topology).map((node) => failoverNodeOf(toNodeRef(node)));
    const newMaster = failoverNodeOf(refWithMasterAddress(topology, findNodeByName(topology, master.id)));
    const { outcome, evidence } = await redirectSentinels({ ...scope, topology }, sentinels, newMaster);
    return outcome === 'passed' ? undefined : sentinelsDisagreeRemark(master, evidence.join('; '));
  } catch (error) {
    if (error instanceof LockLostFailure || !isExpectedError(error)) throw error;
    return sentinelsDisagreeRemark(master, errorMessage(error));
  }
}

/**
 * Ends a pause that its own operation could not end. Makes an old master that has started meanwhile a replica, and then
 * unpauses the sentinels. If it is unclear which master has the newer data, they stay paused, with a remark. The caller
 * has the topology's lock.
 * @param wakingNodeIds the nodes that the user is about to wake. For those, staying paused is a refusal instead
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function resumePausedSentinels(
  { monitor, operation }: OperationScope,
  topologyId: string,
  wakingNodeIds: readonly string[] = [],
): Promise<Remark[]> {
  const topology = monitor.store.get(topologyId);
  if (!topology) return [];
  const remarks: Remark[] = [];
  for (const pause of await readSentinelPauses(await monitor.connect(), topology))
    remarks.push(...(await endSentinelPause({ monitor, topology, operation }, pause, wakingNodeIds)));
  return remarks;
}

async function endSentinelPause(
  scope: TopologyOperationScope,
  pause: PausedSentinelsRecord,
  wakingNodeIds: readonly string[],
): Promise<Remark[]> {
  const { monitor, operation } = scope;
  const engine = await monitor.connect();
  const topology = await monitor.queryNodesOrThrow(scope.topology.id, {
    relist: true,
    retry: true,
  });
  const pausedSentinels = topology.nodes.filter(
    ({ container }) => container?.state === 'paused' && pause.sentinels.includes(container.id),
  );
  const [firstSentinel] = pausedSentinels;
  if (!firstSentinel) {
    await removeSentinelPause(engine, pause);
    return [];
  }
  const master = topology.nodes.find(({ container }) => container?.id === pause.master);
  const followedMaster =
    master && observedRole(master) === 'replica' ? masterOf(master, topology) : undefined;
  // If the new master follows a restarted node, somebody has already chosen that node as master.
  const competingMasters = (await findRestartedMasters(engine, topology, pause)).filter(
    ({ id }) => id !== followedMaster?.id,
  );
  const backupRemarks: Text[] = [];
  if (competingMasters.length > 0 && master && (await mayDemote(monitor, master, competingMasters, pause)))
    backupRemarks.push(...(await demoteCompetingMasters({ ...scope, topology }, competingMasters, master)));
  else if (competingMasters.length > 0) {
    const loss = text(
      '{0} may take {1} for the master, and would then make the other nodes copy its older data.',
      joinFirstThreeNames(pausedSentinels),
      joinFirstThreeNames(competingMasters),
    );
    const next = stopCompetingMastersAdvice(competingMasters);
    if (!pausedSentinels.some(({ id }) => wakingNodeIds.includes(id)))
      return [{ node: firstSentinel.id, what: text('{0} {1}', loss, next), reportsFateOfData: true }];
    assertLossAccepted(operation, [loss], next);
  }
  for (const sentinel of pausedSentinels) {
    await operation.assertLockHeld?.();
    operation.reportStep(text('Unpausing {0}', sentinel.name));
    await unpauseContainer(engine, requireContainer(sentinel).id);
  }
  await removeSentinelPause(engine, pause);
  const soleMaster = onlyMaster(await monitor.queryNodesOrThrow(topology.id, { relist: true, retry: true }));
  const disagreementRemark = soleMaster && (await informSentinelsOfMaster(scope, soleMaster));
  const resumedRemark = text(
    'Unpaused {0}, which an interrupted operation had left paused.',
    joinFirstThreeNames(pausedSentinels),
  );
  return [
    { node: firstSentinel.id, what: resumedRemark },
    ...backupRemarks.map((what): Remark => ({ node: firstSentinel.id, what, reportsFateOfData: true })),
    ...(disagreementRemark ? [{ node: firstSentinel.id, what: disagreementRemark }] : []),
  ];
}

/** Whether all these nodes respond as masters, and the new master is still the process that had the newer data. */
async function mayDemote(
  monitor: ServerAndContainerAccess,
  master: NodeSnapshot,
  competingMasters: readonly NodeSnapshot[],
  { masterStartedAt }: PausedSentinelsRecord,
): Promise<boolean> {
  if (![master, ...competingMasters].every((node) => observedRole(node) === 'master')) return false;
  const { State } = await inspectContainer(await monitor.connect(), requireContainer(master).id);
  return State.StartedAt === masterStartedAt;
}

/**
 * The competing masters may have accepted writes since they started, so they are backed up.
 * @returns a remark about each backup
 */
async function demoteCompetingMasters(
  scope: TopologyOperationScope,
  competingMasters: readonly NodeSnapshot[],
  master: NodeSnapshot,
): Promise<Text[]> {
  const { monitor, topology, operation } = scope;
  const overwrites = competingMasters.map(({ id }) => ({
    node: id,
    sourceNodeId: master.id,
    needsConsent: false,
  }));
  await using writeBlocks = new WriteBlocks(scope);
  const remarks = await backUpOverwrittenNodes(scope, overwrites, writeBlocks);
  for (const { id, name } of competingMasters) {
    await operation.assertLockHeld?.();
    writeBlocks.assertNoBlockLapsed();
    try {
      const connection = await monitor.connectionTo(id);
      await connection.run(replicaOfCommand(refWithMasterAddress(topology, master)));
      await connection.runAllSettled([KILL_NORMAL_CLIENTS_COMMAND]);
    } catch (error) {
      throw wrapServerError(text('{0} was started, but its role could not be set', name), error);
    }
  }
  return remarks;
}
