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
} from '../../core/docker/records/take-down-records';
import { errorMessage, Failure, withAdvice } from '../../core/model/failure';
import { joinFirstNames } from '../../core/model/node-names';
import { hasProcess } from '../../core/model/node-presence';
import type { SentinelPause } from '../../core/model/observed/sentinel-pause';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import { refuseLoss } from '../../core/model/refuse-loss';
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
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { nodeRef, replicaOfCommand } from '../failover/failover-plan';
import { backUpOverwrittenNodes } from '../failover/keep-overwritten';
import { newMasterRef } from '../failover/master-address';
import { redirectSentinels, sentinelsDisagreeRemark } from '../failover/sentinel-failover';
import { DROP_CLIENTS_COMMAND } from '../nodes/commands';
import { connectFailoverNodes } from '../nodes/node-handle';
import type { Remark } from '../nodes/remark';
import { isExpectedError, wrapServerError } from '../nodes/server-errors';
import type { Task } from '../nodes/task';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { WriteBlocks } from '../write-pause/write-blocks';

/** A DNS lookup that hangs ends within this time. */
const SENTINEL_REPLY_TIMEOUT_MS = 30_000;

const runningSentinels = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended, container }) => intended === 'sentinel' && container?.state === 'running');

const sentinelsNotNaming = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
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
 * master that they are kept from. So it is recorded first, and {@link resumeSentinels} ends it in a later operation.
 * @throws Failure; what `start` throws
 */
export async function withMisledSentinelsPaused(
  monitor: NodeControl,
  topologyId: string,
  master: NodeSnapshot,
  operation: OperationContext,
  start: () => Promise<void>,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = await monitor.query(topologyId);
  const pausableSentinels = sentinelsNotNaming(master, topology).filter(
    (node) => otherNodesInContainer(node, topology.nodes).length === 0,
  );
  if (pausableSentinels.length === 0) return start();
  const { Id, State } = await inspectContainer(engine, requireContainer(master).id);
  const pause: SentinelPause = {
    kind: 'pause',
    sentinels: pausableSentinels.map((node) => requireContainer(node).id),
    master: Id,
    masterStartedAt: State.StartedAt,
    stopped: topology.nodes
      .filter((node) => node.intended !== 'sentinel' && !hasProcess(node))
      .flatMap(({ container }) => container?.id ?? []),
  };
  await writeSentinelPause(engine, topology, pause);
  const pausedIds: string[] = [];
  const endPause = async (): Promise<void> => {
    await settleAll(pausedIds.map((id) => unpauseContainer(engine, id)));
    await removeSentinelPause(engine, pause);
  };
  try {
    for (const id of pause.sentinels) {
      // Whoever has taken the lock meanwhile has also removed the record.
      await operation.proveLock?.();
      await pauseContainer(engine, id);
      pausedIds.push(id);
    }
    await start();
  } catch (error) {
    if (error instanceof LockLost) throw error;
    const currentTopology = await monitor.query(topologyId, { relist: true, retry: true });
    const rivalMasters = await findRestartedMasters(engine, currentTopology, pause);
    if (rivalMasters.length > 0)
      throw error instanceof Failure ? withAdvice(error, stopRivalsAdvice(rivalMasters)) : error;
    await endPause();
    throw error;
  }
  await endPause();
}

const stopRivalsAdvice = (rivalMasters: readonly NodeSnapshot[]): Text =>
  text(
    'The sentinels stay paused. Stop {0} or make it a replica (REPLICAOF), and then use {1}.',
    joinFirstNames(rivalMasters),
    userAction('repair'),
  );

/** The nodes that have started since the pause began, and are not known to be replicas. @throws Failure */
async function findRestartedMasters(
  engine: Engine,
  { nodes }: TopologySnapshot,
  { stopped }: SentinelPause,
): Promise<NodeSnapshot[]> {
  const restarted: NodeSnapshot[] = [];
  for (const node of nodes) {
    if (!node.container || !stopped.includes(node.container.id) || observedRole(node) === 'replica') continue;
    // The engine's list may not show a start that was requested a moment ago.
    if ((await inspectContainer(engine, node.container.id)).State.Running) restarted.push(node);
  }
  return restarted;
}

/** @returns a remark if some sentinels still name another master @throws Cancelled, LockLost */
export async function informSentinels(task: Task, master: NodeSnapshot): Promise<Text | undefined> {
  const { monitor, operation } = task;
  const check = async (): Promise<TopologySnapshot | NotYet> => {
    const currentTopology = await monitor.query(task.topology.id, { relist: true, retry: true });
    const unresponsiveSentinel = runningSentinels(currentTopology).find(
      ({ answer }) => answer.kind !== 'sentinel',
    );
    return unresponsiveSentinel
      ? new NotYet(`${unresponsiveSentinel.name} does not answer`)
      : currentTopology;
  };
  try {
    const options = {
      signal: operation.signal,
      step: operation.step,
      timeoutMs: SENTINEL_REPLY_TIMEOUT_MS,
      everyMs: 200,
    };
    const topology = await waitUntil(text('Waiting for the sentinels to respond'), check, options);
    if (sentinelsNotNaming(master, topology).length === 0) return undefined;
    operation.step(text('Telling the sentinels that {0} is master', master.name));
    const handleOf = await connectFailoverNodes({ ...task, topology });
    const sentinels = runningSentinels(topology).map((node) => handleOf(nodeRef(node)));
    const newMaster = handleOf(newMasterRef(topology, findNodeByName(topology, master.id)));
    const { outcome, evidence } = await redirectSentinels({ ...task, topology }, sentinels, newMaster);
    return outcome === 'passed' ? undefined : sentinelsDisagreeRemark(master, evidence.join('; '));
  } catch (error) {
    if (error instanceof LockLost || !isExpectedError(error)) throw error;
    return sentinelsDisagreeRemark(master, errorMessage(error));
  }
}

/**
 * Ends a pause that its own operation could not end. Makes an old master that has started meanwhile a replica, and then
 * unpauses the sentinels. If it is unclear which master has the newer data, they stay paused, with a remark. The caller
 * has the topology's lock.
 * @param wakingNodeIds the nodes that the user is about to wake. For those, staying paused is a refusal instead
 * @throws LossRefused, Failure, Cancelled
 */
export async function resumeSentinels(
  monitor: NodeControl,
  topologyId: string,
  operation: OperationContext,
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
  task: Task,
  pause: SentinelPause,
  wakingNodeIds: readonly string[],
): Promise<Remark[]> {
  const { monitor, operation } = task;
  const engine = await monitor.connect();
  const topology = await monitor.query(task.topology.id, { relist: true, retry: true });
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
  const rivalMasters = (await findRestartedMasters(engine, topology, pause)).filter(
    ({ id }) => id !== followedMaster?.id,
  );
  const backupRemarks: Text[] = [];
  if (rivalMasters.length > 0 && master && (await mayDemote(monitor, master, rivalMasters, pause)))
    backupRemarks.push(...(await demoteRivals({ ...task, topology }, rivalMasters, master)));
  else if (rivalMasters.length > 0) {
    const loss = text(
      '{0} may take {1} for the master, and would then make the other nodes copy its older data.',
      joinFirstNames(pausedSentinels),
      joinFirstNames(rivalMasters),
    );
    const next = stopRivalsAdvice(rivalMasters);
    if (!pausedSentinels.some(({ id }) => wakingNodeIds.includes(id)))
      return [{ node: firstSentinel.id, what: text('{0} {1}', loss, next), isAboutData: true }];
    refuseLoss(operation, [loss], next);
  }
  for (const sentinel of pausedSentinels) {
    await operation.proveLock?.();
    operation.step(text('Unpausing {0}', sentinel.name));
    await unpauseContainer(engine, requireContainer(sentinel).id);
  }
  await removeSentinelPause(engine, pause);
  const soleMaster = onlyMaster(await monitor.query(topology.id, { relist: true, retry: true }));
  const misledRemark = soleMaster && (await informSentinels(task, soleMaster));
  const resumedRemark = text(
    'Unpaused {0}, which an interrupted operation had left paused.',
    joinFirstNames(pausedSentinels),
  );
  return [
    { node: firstSentinel.id, what: resumedRemark },
    ...backupRemarks.map((what): Remark => ({ node: firstSentinel.id, what, isAboutData: true })),
    ...(misledRemark ? [{ node: firstSentinel.id, what: misledRemark }] : []),
  ];
}

/** Whether all these nodes respond as masters, and the new master is still the process that had the newer data. */
async function mayDemote(
  monitor: NodeControl,
  master: NodeSnapshot,
  rivalMasters: readonly NodeSnapshot[],
  { masterStartedAt }: SentinelPause,
): Promise<boolean> {
  if (![master, ...rivalMasters].every((node) => observedRole(node) === 'master')) return false;
  const { State } = await inspectContainer(await monitor.connect(), requireContainer(master).id);
  return State.StartedAt === masterStartedAt;
}

/**
 * The rival masters may have accepted writes since they started, so they are backed up.
 * @returns a remark about each backup
 */
async function demoteRivals(
  task: Task,
  rivalMasters: readonly NodeSnapshot[],
  master: NodeSnapshot,
): Promise<Text[]> {
  const { monitor, topology, operation } = task;
  const overwrites = rivalMasters.map(({ id }) => ({ node: id, by: master.id, needsConsent: false }));
  await using blocks = new WriteBlocks(task);
  const remarks = await backUpOverwrittenNodes(task, overwrites, blocks);
  for (const { id, name } of rivalMasters) {
    await operation.proveLock?.();
    blocks.assertUnbroken();
    try {
      const connection = await monitor.connectionTo(id);
      await connection.run(replicaOfCommand(newMasterRef(topology, master)));
      await connection.batch([DROP_CLIENTS_COMMAND]);
    } catch (error) {
      throw wrapServerError(text('{0} was started, but its role could not be set', name), error);
    }
  }
  return remarks;
}
