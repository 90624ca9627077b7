import {
  assertOutlivesStop,
  inspectContainer,
  killContainer,
  pauseContainer,
  unpauseContainer,
} from '../../core/docker/containers/containers';
import { startServer } from '../../core/docker/containers/start-server';
import type { Engine } from '../../core/docker/engine';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { assertHolder, stopIdleHolder } from '../../core/docker/networks/shared-network';
import { forgetEndedAbsences } from '../../core/docker/records/absence-records';
import { forgetStopRecords } from '../../core/docker/records/stop-records';
import { forgetMembers, rememberMembers } from '../../core/docker/records/stopped-topologies';
import { afterChanges, failAfter } from '../../core/model/failure';
import { isUp } from '../../core/model/node-presence';
import { LockLost, NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetwork } from '../../core/model/spec';
import { joinTexts, nameList, type Text, text } from '../../core/model/text';
import {
  containerOf,
  dataNodes,
  hasContainer,
  observedRole,
  topologyStructure,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { EngineAccess, NodeControl, Provisioner, TopologyReader } from '../../core/monitor/roles';
import { discardSyncSnapshots } from '../backup/snapshots/data-files';
import type { Remark, Server, Task } from '../nodes/node-handle';
import { forEachLimit, NotYet, waitUntil } from '../nodes/wait';
import { WriteBlocks } from '../nodes/write-blocks';
import { rebuildTopology } from '../rebuild/rebuild-topology';
import { confirmStarted } from '../verify/node-states';
import { assertStoppable } from './assert-stoppable';
import { replicaWaits, restartOrder } from './await-replicas';
import { bringBack } from './bring-back';
import { freeze } from './freeze';
import { endIsolation } from './isolation';
import { beforeRestart, beforeStop, finishOpenSlots, lossByStopping } from './newest-copy/before-stop';
import { topologiesOf, withNeighbors } from './newest-copy/find-shards';
import type { StartOptions } from './newest-copy/prepare-starts';
import { withStopRecord } from './newest-copy/record-stop';
import { releaseAfterFailure, releaseHolds } from './release-holds';
import { serversIn, stopContainerOf } from './stop-container';
import { detectionMs } from './succession';

/** The engine sets up networks one at a time, so a higher limit is no faster. */
const AT_A_TIME = 3;

/** How many containers stop side by side. More could keep a small machine too busy to check the masters in time. */
const WAVE = 16;

type Act = (engine: Engine, containerId: string, signal: AbortSignal) => Promise<void>;

const idsOf = (nodes: readonly NodeSnapshot[]): string[] => nodes.map(({ id }) => id);

/** The nodes that still exist. */
const nodesOf = ({ store }: TopologyReader, ids: readonly string[]): NodeSnapshot[] =>
  ids.flatMap((id) => store.findNode(id)?.node ?? []);

/** A sentence about the nodes that are done, for the failure of a later step; none if there are none. */
function already(monitor: TopologyReader, ids: readonly string[], say: (names: Text) => Text): Text[] {
  const names = [...new Set(ids)].map((id) => monitor.store.findNode(id)?.node.name ?? id);
  return names.length > 0 ? [say(nameList(names))] : [];
}

/** Applies `act` to the containers of several nodes, once per container. Nodes that no longer exist are skipped. */
async function each(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
  step: (name: string) => Text,
  act: Act,
  atATime = AT_A_TIME,
): Promise<readonly Remark[]> {
  const engine = await monitor.connect();
  const nodes = nodesOf(monitor, nodeIds);
  const byContainer = new Map(nodes.map((node) => [containerOf(node).id, node]));
  try {
    await forEachLimit([...byContainer], atATime, async ([containerId, node]) => {
      const several = nodes.some((other) => other !== node && other.container?.id === containerId);
      await operation.proveLock?.();
      operation.step(step(several ? containerOf(node).name : node.name));
      await act(engine, containerId, operation.signal);
    });
  } finally {
    await monitor.relistAfterwards();
  }
  return [];
}

/**
 * Starts the nodes' containers and returns once the engine has started them. A master that would come back with less
 * data than its replicas is started as a replica. What they need and was removed is created again.
 * @throws Failure, Cancelled
 */
export async function startNodes(
  monitor: Provisioner,
  nodeIds: readonly string[],
  operation: OperationContext,
  options: StartOptions = {},
): Promise<readonly Remark[]> {
  if (nodeIds.length > 0) await monitor.relist();
  const wanted = new Set(nodeIds);
  const rebuilt: Text[] = [];
  for (const topology of toRebuild(monitor, nodeIds)) {
    for (const { id } of strandedIn(topology)) wanted.add(id);
    await rebuild({ monitor, topology, operation });
    rebuilt.push(text('The missing parts of {0} were created again.', topology.name));
  }
  // A node that dies from now on stays stopped, because nobody has checked what it would come back with.
  const stopped = await notRunning(monitor, [...wanted], operation.signal);
  const started: string[] = [];
  const start = async (ids: readonly string[], own: OperationContext): Promise<void> => {
    await discardSyncSnapshots(monitor, ids);
    await each(monitor, ids, own, (name) => text('Starting {0}', name), startServer);
    started.push(...ids);
  };
  const done = () => [
    ...rebuilt,
    ...already(monitor, started, (names) => text('Already started: {0}.', names)),
  ];
  const remarks = await bringBack(monitor, stopped, operation, start, options).catch(failAfter(done));
  const discovered = topologiesOf(monitor, stopped).filter(({ origin }) => origin === 'discovered');
  if (discovered.length === 0) return remarks;
  await forgetMembers(await monitor.connect());
  // Nothing of ours is left among the user's volumes once all data nodes run.
  const running = discovered.map(dataNodes).flatMap((nodes) => (nodes.every(isUp) ? nodes : []));
  await forgetStopRecords(await monitor.connect(), running);
  return remarks;
}

/**
 * The topologies whose missing parts have to be there before these nodes start. If a master is down, that includes
 * nodes that stay stopped: their volumes may hold the newest data.
 */
export function toRebuild({ store }: TopologyReader, nodeIds: readonly string[]): TopologySnapshot[] {
  const isToStart = ({ id }: NodeSnapshot) => nodeIds.includes(id);
  return store.topologies.filter((topology) => {
    const { nodes, missing, state } = topology;
    if (!missing) return false;
    if (missing.nodes.some(isToStart)) return true;
    const isDown =
      !dataNodes(topology).some(isUp) || topologyStructure(topology).shards.some(({ master }) => !master);
    return nodes.some(isToStart) && (missing.network || missing.holder || (isDown && state === 'complete'));
  });
}

const strandedIn = ({ missing, nodes }: TopologySnapshot): NodeSnapshot[] =>
  missing?.network || missing?.holder ? nodes.filter(isUp) : [];

/**
 * Creates what was removed from a topology. Nodes that run without their network are stopped first.
 * @param suggestedImage for a topology of which nothing records the image
 * @throws Failure, LossRefused, Cancelled
 */
export async function rebuild(task: Task<Provisioner>, suggestedImage?: string): Promise<void> {
  const { monitor, topology, operation } = task;
  const stranded = strandedIn(topology);
  const loss = joinTexts((await lossByStopping(monitor, stranded)).warnings, '. ');
  const next = text(
    'The nodes have to restart to be connected to a network again. Stop them, then use {0}.',
    userAction('startAll'),
  );
  if (loss) refuseLoss(operation, [loss], next);
  if (stranded.length > 0) await stopNodes(monitor, idsOf(stranded), operation);
  // This needs their logs, which go with containers that are created again.
  await discardSyncSnapshots(monitor, idsOf(topology.nodes));
  await rebuildTopology(task, suggestedImage);
}

/** Docker lists a container as running for up to a second after it has exited (core/monitor/listing/container-exits.ts). ms */
const LISTED_MS = 20_000;

/** Those of the nodes that are not running, once the engine's list has caught up. @throws Failure, Cancelled */
export async function notRunning(
  monitor: NodeControl,
  nodeIds: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const engine = await monitor.connect();
  const look = async () => {
    await monitor.relist();
    const running = nodesOf(monitor, nodeIds)
      .filter(hasContainer)
      .filter(({ container }) => container?.state === 'running');
    for (const { name, container } of running) {
      const found = await inspectContainer(engine, container.id, signal).catch(ignoreNotFound);
      if (!found?.State.Running) return new NotYet(`${name} has exited, but is listed as running`);
    }
    return nodeIds.filter((id) => !running.some((node) => node.id === id));
  };
  return waitUntil(text('Checking which nodes are stopped'), look, {
    signal,
    timeoutMs: LISTED_MS,
    everyMs: 200,
  });
}

export interface StopOptions {
  /** Ids of the nodes that are stopped or restarted even if their memory holds the only copy of their keys. */
  readonly mayLoseData?: readonly string[];
}

/** An election, and the other replicas' change to the new master, take this much longer than noticing the failure. ms */
const ELECTED_MS = 15_000;

/** Nobody wants to wait longer for a stop. `status` then shows the replica that is still held back. ms */
const MAX_WAIT_MS = 60_000;

/**
 * Stops the nodes' containers; their servers may save first. A master is replaced only by a replica that has all of its
 * data, which is why the sentinels stop first and the replicas last.
 * @throws LossRefused, Failure, Cancelled
 */
export async function stopNodes(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
  { mayLoseData = [] }: StopOptions = {},
): Promise<readonly Remark[]> {
  const work = { monitor, operation };
  const alsoDown = withNeighbors(monitor, nodesOf(monitor, nodeIds));
  const topologies = topologiesOf(monitor, alsoDown).map(({ id }) => id);
  const remarks: Remark[] = [];
  await using blocks = new WriteBlocks(work);
  for (const id of topologies) {
    // A replica may still be held for a master that Docker has brought back, and is needed as its successor now.
    await releaseHolds(work, id);
    const topology = await monitor.query(id, { retry: true });
    const servers = topology.nodes
      .filter((node) => alsoDown.includes(node.id))
      .map((node) => ({ node, topology }));
    await assertStoppable(work, servers);
    remarks.push(...(await beforeStop({ ...work, topology }, alsoDown, mayLoseData, blocks)));
    remarks.push(...(await finishOpenSlots({ ...work, topology }, alsoDown)));
  }
  const turnOf = ({ container }: NodeSnapshot): number => {
    const roles = nodesOf(monitor, alsoDown).flatMap((n) =>
      n.container?.id === container?.id ? [observedRole(n)] : [],
    );
    return roles.includes('master') ? 1 : roles.every((role) => role === 'sentinel') ? 0 : 2;
  };
  const nodes = nodesOf(monitor, nodeIds);
  const waves = [0, 1, 2].flatMap((turn) => {
    const containers = [
      ...new Set(nodes.filter((node) => turnOf(node) === turn).map((node) => containerOf(node).id)),
    ];
    return Array.from({ length: Math.ceil(containers.length / WAVE) }, (_, i) =>
      containers.slice(i * WAVE, (i + 1) * WAVE),
    );
  });
  const step = (name: string) => text('Stopping {0}, which may save its data first', name);
  let awaitsFailover = false;
  const stopped: string[] = [];
  try {
    for (const wave of waves) {
      // A node that is still listed as running would be asked, which takes until its connection times out.
      if (stopped.length > 0) await notRunning(monitor, stopped, operation.signal);
      const servers = await serversIn(monitor, wave);
      const stop: Act = async (_, id) => {
        blocks.confirm(idsOf(servers.map(({ node }) => node)));
        if (await stopContainerOf(work, id, servers, { alsoDown, mayLoseData }, remarks))
          awaitsFailover = true;
        stopped.push(...idsOf(nodes.filter(({ container }) => container?.id === id)));
      };
      const ids = idsOf(nodes.filter((node) => wave.includes(containerOf(node).id)));
      await each(monitor, ids, operation, step, stop, WAVE);
    }
  } catch (error) {
    // The sentinels may still be waiting for a master that was stopped before the failure.
    if (!(error instanceof LockLost)) for (const id of topologies) await releaseAfterFailure(work, id);
    const done = already(monitor, stopped, (names) => text('Already stopped: {0}.', names));
    throw afterChanges(error, done);
  }
  // What follows goes by the engine's list.
  await notRunning(monitor, alsoDown, NEVER);
  for (const topology of topologiesOf(monitor, alsoDown)) {
    await rememberMembers(await monitor.connect(), topology);
    if (awaitsFailover) operation.step(text('Waiting for a replica to take over'));
    const waitMs = awaitsFailover
      ? Math.min((detectionMs(topology) ?? ELECTED_MS) + ELECTED_MS, MAX_WAIT_MS)
      : 0;
    remarks.push(...(await releaseHolds(work, topology.id, { waitMs })));
    if (!sharesNetwork(topology.spec)) continue;
    await operation.proveLock?.();
    await stopIdleHolder(await monitor.connect(), topology.id);
  }
  return remarks;
}

/**
 * Which containers of these nodes would be deleted if they stopped, because they were started with `--rm`.
 * @returns a sentence that names them; none if there are none
 * @throws Failure, Cancelled
 */
export async function deletedByStopping(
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
  monitor: Provisioner,
  nodeIds: readonly string[],
  operation: OperationContext,
  { mayLoseData = [], isFault }: StopOptions & Pick<StartOptions, 'isFault'> = {},
): Promise<readonly Remark[]> {
  const engine = await monitor.connect();
  for (const { container } of nodesOf(monitor, nodeIds).filter(hasContainer))
    assertOutlivesStop(await inspectContainer(engine, container.id, operation.signal));
  for (const { id, name } of topologiesOf(monitor, nodeIds).filter(({ spec }) => sharesNetwork(spec)))
    await assertHolder(engine, { topology: id, name }, operation.signal);
  const remarks: Remark[] = [];
  const step = (name: string) => text('Restarting {0}, which may save its data first', name);
  // A drill measures how the servers recover.
  const replicas = await replicaWaits({ monitor, operation }, isFault ? [] : nodeIds);
  const restart = async (id: string): Promise<void> => {
    await replicas.before(id);
    await using blocks = new WriteBlocks({ monitor, operation });
    remarks.push(...(await beforeRestart({ monitor, operation }, id, mayLoseData.includes(id), blocks)));
    // A stopped node is only started, which can still be refused.
    const comesBack = nodesOf(monitor, [id]).some(isUp);
    const start = async (): Promise<void> => {
      // Not cancellable: the node would stay stopped.
      const starting = startNodes(monitor, [id], { ...operation, signal: NEVER }, { comesBack, isFault });
      const done = () =>
        already(monitor, comesBack ? [id] : [], (name) => text('{0} was stopped for its restart.', name));
      remarks.push(...(await starting.catch(failAfter(done))));
      // A server that does not come back ends the restart before the next one is stopped.
      await confirmStarted(monitor, [id], { ...operation, signal: NEVER });
    };
    const policy = { alsoDown: withNeighbors(monitor, nodesOf(monitor, [id])), mayLoseData, isFault };
    await each(monitor, [id], operation, step, async (_, containerId) => {
      const servers = await serversIn(monitor, [containerId]);
      await stopContainerOf({ monitor, operation }, containerId, servers, policy, remarks, start);
    });
  };
  const restarted: string[] = [];
  try {
    for (const id of restartOrder(monitor, nodeIds)) {
      await restart(id);
      restarted.push(id);
    }
    await replicas.atEnd();
  } catch (error) {
    const done = already(monitor, restarted, (names) => text('Already restarted: {0}.', names));
    // The remarks tell of failovers and backups.
    throw afterChanges(error, [...done, ...remarks.map(({ what }) => what)]);
  }
  return remarks;
}

/** Freezes the nodes: their connections stay open but silent. @throws Failure, Cancelled */
export async function pauseNodes(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
): Promise<readonly Remark[]> {
  await forgetEndedAbsences(await monitor.connect());
  const pause: Act = (engine, id, signal) => {
    const server = serverIn(monitor, nodeIds, id);
    // In an exercise, the learner is meant to see what a master does when it wakes up.
    return server && !server.topology.exercise
      ? freeze(monitor, server, signal)
      : pauseContainer(engine, id, signal);
  };
  return each(monitor, nodeIds, operation, (name) => text('Pausing {0}', name), pause);
}

const serverIn = (
  { store }: TopologyReader,
  nodeIds: readonly string[],
  containerId: string,
): Server | undefined =>
  nodeIds.map((id) => store.findNode(id)).find((one) => one?.node.container?.id === containerId);

/** A master that was replaced meanwhile comes back as a replica. @throws LossRefused, Failure, Cancelled */
export function unpauseNodes(
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
): Promise<readonly Remark[]> {
  const unpaused: string[] = [];
  const wake: Act = (engine, id, signal) => {
    const server = serverIn(monitor, nodeIds, id);
    return (server && !isUp(server.node) ? startServer : unpauseContainer)(engine, id, signal);
  };
  const unpause = async (ids: readonly string[], own: OperationContext): Promise<void> => {
    await each(monitor, ids, own, (name) => text('Unpausing {0}', name), wake);
    unpaused.push(...ids);
  };
  const done = () => already(monitor, unpaused, (names) => text('Already unpaused: {0}.', names));
  return bringBack(monitor, nodeIds, operation, unpause).catch(failAfter(done));
}

/**
 * Brings back a node that is cut off from its network.
 * @param connect connects its container, unless an interrupted start has taken its networks
 * @throws LossRefused, Failure, Cancelled
 */
export function reconnectNode(
  monitor: NodeControl,
  node: NodeSnapshot,
  operation: OperationContext,
  connect: () => Promise<unknown>,
): Promise<readonly Remark[]> {
  return bringBack(monitor, [node.id], operation, async () => {
    await endIsolation(await monitor.connect(), [containerOf(node).id]);
    await connect();
    await monitor.relist();
  });
}

/** Kills the nodes as a crash would: nothing is saved first. @throws Failure, Cancelled */
export const killNodes = (
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
): Promise<readonly Remark[]> =>
  each(
    monitor,
    nodeIds,
    operation,
    (name) => text('Killing {0}', name),
    (engine, id, signal) => {
      const kill = () => killContainer(engine, id, 'SIGKILL', signal);
      const server = serverIn(monitor, nodeIds, id);
      return server ? withStopRecord(monitor, server, 'kill', kill) : kill();
    },
  );
