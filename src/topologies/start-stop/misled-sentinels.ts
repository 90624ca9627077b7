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
import { someNames } from '../../core/model/node-names';
import { isUp } from '../../core/model/node-presence';
import type { SentinelPause } from '../../core/model/observed/sentinel-pause';
import { LockLost, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  containerOf,
  findNodeByName,
  masterOf,
  nodeAt,
  observedRole,
  onlyMaster,
  serversBeside,
  viewsOf,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { DROP_CLIENTS, nodeRef, replicaOfCommand } from '../failover/failover-plan';
import { keepOverwritten } from '../failover/keep-overwritten';
import { newMasterRef } from '../failover/master-address';
import { notEverySentinel, tellSentinels } from '../failover/sentinel-failover';
import { connectNodes, explained, isForeseen, type Remark, type Task } from '../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { WriteBlocks } from '../nodes/write-blocks';

/** A DNS lookup that hangs ends within this time. In ms. */
const ANSWERS_MS = 30_000;

const runningSentinels = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended, container }) => intended === 'sentinel' && container?.state === 'running');

const misledAbout = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
  runningSentinels(topology).filter(
    (node) =>
      !viewsOf(node).some((view) => nodeAt(topology, view.masterIp, view.masterPort)?.id === master.id),
  );

/**
 * Freezes the sentinels that are not known to name `master` while the old master starts and is demoted.
 *
 * The pause must not end by itself: if this process died before the demotion, the sentinels would wake up to the very
 * master that they are kept from. So it is recorded first, and {@link resumeSentinels} ends it in a later operation.
 * @throws Failure; what `start` throws
 */
export async function withoutMisledSentinels(
  monitor: NodeControl,
  topologyId: string,
  master: NodeSnapshot,
  operation: OperationContext,
  start: () => Promise<void>,
): Promise<void> {
  const engine = await monitor.connect();
  const topology = await monitor.query(topologyId);
  const alone = misledAbout(master, topology).filter(
    (node) => serversBeside(node, topology.nodes).length === 0,
  );
  if (alone.length === 0) return start();
  const { Id, State } = await inspectContainer(engine, containerOf(master).id);
  const pause: SentinelPause = {
    kind: 'pause',
    sentinels: alone.map((node) => containerOf(node).id),
    master: Id,
    masterStartedAt: State.StartedAt,
    stopped: topology.nodes
      .filter((node) => node.intended !== 'sentinel' && !isUp(node))
      .flatMap(({ container }) => container?.id ?? []),
  };
  await writeSentinelPause(engine, topology, pause);
  const paused: string[] = [];
  const end = async (): Promise<void> => {
    await settleAll(paused.map((id) => unpauseContainer(engine, id)));
    await removeSentinelPause(engine, pause);
  };
  try {
    for (const id of pause.sentinels) {
      // Whoever has taken the lock meanwhile has also removed the record.
      await operation.proveLock?.();
      await pauseContainer(engine, id);
      paused.push(id);
    }
    await start();
  } catch (error) {
    if (error instanceof LockLost) throw error;
    const now = await monitor.query(topologyId, { relist: true, retry: true });
    const rivals = await returnedMasters(engine, now, pause);
    if (rivals.length > 0) throw error instanceof Failure ? withAdvice(error, stopRivals(rivals)) : error;
    await end();
    throw error;
  }
  await end();
}

const stopRivals = (rivals: readonly NodeSnapshot[]): Text =>
  text(
    'The sentinels stay paused. Stop {0} or make it a replica (REPLICAOF), and then use {1}.',
    someNames(rivals),
    userAction('repair'),
  );

/** The nodes that have started since the pause began, and are not known to be replicas. @throws Failure */
async function returnedMasters(
  engine: Engine,
  { nodes }: TopologySnapshot,
  { stopped }: SentinelPause,
): Promise<NodeSnapshot[]> {
  const found: NodeSnapshot[] = [];
  for (const node of nodes) {
    if (!node.container || !stopped.includes(node.container.id) || observedRole(node) === 'replica') continue;
    // The engine's list may not show a start that was requested a moment ago.
    if ((await inspectContainer(engine, node.container.id)).State.Running) found.push(node);
  }
  return found;
}

/** @returns a remark if some sentinels still name another master @throws Cancelled, LockLost */
export async function informSentinels(task: Task, master: NodeSnapshot): Promise<Text | undefined> {
  const { monitor, operation } = task;
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const now = await monitor.query(task.topology.id, { relist: true, retry: true });
    const silent = runningSentinels(now).find(({ answer }) => answer.kind !== 'sentinel');
    return silent ? new NotYet(`${silent.name} does not answer`) : now;
  };
  try {
    const options = { signal: operation.signal, step: operation.step, timeoutMs: ANSWERS_MS, everyMs: 200 };
    const topology = await waitUntil(text('Waiting for the sentinels to respond'), look, options);
    if (misledAbout(master, topology).length === 0) return undefined;
    operation.step(text('Telling the sentinels that {0} is master', master.name));
    const actor = await connectNodes({ ...task, topology });
    const sentinels = runningSentinels(topology).map((node) => actor(nodeRef(node)));
    const to = actor(newMasterRef(topology, findNodeByName(topology, master.id)));
    const { outcome, evidence } = await tellSentinels({ ...task, topology }, sentinels, to);
    return outcome === 'passed' ? undefined : notEverySentinel(master, evidence.join('; '));
  } catch (error) {
    if (error instanceof LockLost || !isForeseen(error)) throw error;
    return notEverySentinel(master, errorMessage(error));
  }
}

/**
 * Ends a pause that its own operation could not end.
 * Makes an old master that has started meanwhile a replica, and then unpauses the sentinels. If it is unclear which master
 * has the newer data, they stay paused, with a remark. The caller has the topology's lock.
 * @param wanted ids of nodes that the user is about to wake. For those, staying paused is a refusal instead
 * @throws LossRefused, Failure, Cancelled
 */
export async function resumeSentinels(
  monitor: NodeControl,
  topologyId: string,
  operation: OperationContext,
  wanted: readonly string[] = [],
): Promise<Remark[]> {
  const topology = monitor.store.get(topologyId);
  if (!topology) return [];
  const remarks: Remark[] = [];
  for (const pause of await readSentinelPauses(await monitor.connect(), topology))
    remarks.push(...(await resume({ monitor, topology, operation }, pause, wanted)));
  return remarks;
}

async function resume(task: Task, pause: SentinelPause, wanted: readonly string[]): Promise<Remark[]> {
  const { monitor, operation } = task;
  const engine = await monitor.connect();
  const topology = await monitor.query(task.topology.id, { relist: true, retry: true });
  const paused = topology.nodes.filter(
    ({ container }) => container?.state === 'paused' && pause.sentinels.includes(container.id),
  );
  const [first] = paused;
  if (!first) {
    await removeSentinelPause(engine, pause);
    return [];
  }
  const master = topology.nodes.find(({ container }) => container?.id === pause.master);
  const followed = master && observedRole(master) === 'replica' ? masterOf(master, topology) : undefined;
  // If the new master follows one of them, somebody has already chosen that one.
  const rivals = (await returnedMasters(engine, topology, pause)).filter(({ id }) => id !== followed?.id);
  const said: Text[] = [];
  if (rivals.length > 0 && master && (await mayDemote(monitor, master, rivals, pause)))
    said.push(...(await demote({ ...task, topology }, rivals, master)));
  else if (rivals.length > 0) {
    const loss = text(
      '{0} may take {1} for the master, and would then make the other nodes copy its older data.',
      someNames(paused),
      someNames(rivals),
    );
    const next = stopRivals(rivals);
    if (!paused.some(({ id }) => wanted.includes(id)))
      return [{ node: first.id, what: text('{0} {1}', loss, next), isAboutData: true }];
    refuseLoss(operation, [loss], next);
  }
  for (const sentinel of paused) {
    await operation.proveLock?.();
    operation.step(text('Unpausing {0}', sentinel.name));
    await unpauseContainer(engine, containerOf(sentinel).id);
  }
  await removeSentinelPause(engine, pause);
  const only = onlyMaster(await monitor.query(topology.id, { relist: true, retry: true }));
  const misled = only && (await informSentinels(task, only));
  const resumed = text('Unpaused {0}, which an interrupted operation had left paused.', someNames(paused));
  return [
    { node: first.id, what: resumed },
    ...said.map((what): Remark => ({ node: first.id, what, isAboutData: true })),
    ...(misled ? [{ node: first.id, what: misled }] : []),
  ];
}

/** Whether all respond as masters, and the new one is still the process that had the newer data. */
async function mayDemote(
  monitor: NodeControl,
  master: NodeSnapshot,
  rivals: readonly NodeSnapshot[],
  { masterStartedAt }: SentinelPause,
): Promise<boolean> {
  if (![master, ...rivals].every((node) => observedRole(node) === 'master')) return false;
  const { State } = await inspectContainer(await monitor.connect(), containerOf(master).id);
  return State.StartedAt === masterStartedAt;
}

/** They may have accepted writes since they started. @returns a remark about each backup */
async function demote(task: Task, rivals: readonly NodeSnapshot[], master: NodeSnapshot): Promise<Text[]> {
  const { monitor, topology, operation } = task;
  const overwrites = rivals.map(({ id }) => ({ node: id, by: master.id, needsConsent: false }));
  await using blocks = new WriteBlocks(task);
  const remarks = await keepOverwritten(task, overwrites, blocks);
  for (const { id, name } of rivals) {
    await operation.proveLock?.();
    blocks.confirm();
    try {
      const connection = await monitor.connectionTo(id);
      await connection.run(replicaOfCommand(newMasterRef(topology, master)));
      await connection.batch([DROP_CLIENTS]);
    } catch (error) {
      throw explained(text('{0} was started, but its role could not be set', name), error);
    }
  }
  return remarks;
}
