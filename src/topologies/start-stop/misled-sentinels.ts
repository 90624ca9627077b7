/**
 * Sentinels can miss a promotion, for example while they hang in a DNS lookup of the stopped master. If that one then
 * started as a master, even for a moment, they would make its successor copy its older data.
 */

import { inspectContainer, pauseContainer, unpauseContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { removeSentinelPause, writeSentinelPause } from '../../core/docker/records/sentinel-pauses';
import { errorMessage, Failure } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import { someNames } from '../../core/model/node-names';
import type { SentinelPause } from '../../core/model/observed/sentinel-pause';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  containerOf,
  findNodeByName,
  isUp,
  nodeAt,
  observedRole,
  serversBeside,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { nodeRef } from '../failover/failover-plan';
import { newMasterRef } from '../failover/master-address';
import { prepareSentinels, proveSentinelsReport, readDeployment } from '../failover/sentinel-failover';
import { StepLog } from '../failover/switch-roles';
import { connectNodes, isServerTrouble } from '../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';

/** A DNS lookup that hangs ends within this time. In ms. */
const ANSWERS_MS = 30_000;

const runningSentinels = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter(({ intended, container }) => intended === 'sentinel' && container?.state === 'running');

const misledAbout = (master: NodeSnapshot, topology: TopologySnapshot): NodeSnapshot[] =>
  runningSentinels(topology).filter(
    ({ answer }) =>
      answer.kind !== 'sentinel' ||
      !answer.views.some(
        ({ masterIp, masterPort }) => nodeAt(topology, masterIp, masterPort)?.id === master.id,
      ),
  );

/**
 * Freezes the sentinels that are not known to name `master` while the old master starts and is demoted.
 *
 * The pause must not end by itself: if this process died before the demotion, the sentinels would wake up to the very
 * master that they are kept from. So it is recorded first, and resume-sentinels.ts ends it in a later operation.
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
    if (rivals.length > 0) throw error instanceof Failure ? stillPaused(error, rivals) : error;
    await end();
    throw error;
  }
  await end();
}

const stillPaused = (failure: Failure, rivals: readonly NodeSnapshot[]): Failure =>
  new Failure(failure.what, {
    why: failure.why,
    next: text(
      'The sentinels stay paused. Stop {0} or make it a replica (REPLICAOF), and then use {1}.',
      someNames(rivals),
      userAction('repair'),
    ),
    remedies: failure.remedies,
    cause: failure,
  });

/** The nodes that have started since the pause began, and are not known to be replicas. @throws Failure */
export async function returnedMasters(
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
export async function informSentinels(
  monitor: NodeControl,
  topologyId: string,
  master: NodeSnapshot,
  operation: OperationContext,
): Promise<Text | undefined> {
  const remark = (why: string): Text =>
    text(
      'Not every sentinel sends clients to {0} ({1}). Use {2} to correct that.',
      master.name,
      why,
      userAction('repair'),
    );
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const now = await monitor.query(topologyId, { relist: true, retry: true });
    const silent = runningSentinels(now).find(({ answer }) => answer.kind !== 'sentinel');
    return silent ? new NotYet(`${silent.name} does not answer`) : now;
  };
  try {
    const options = { signal: operation.signal, step: operation.step, timeoutMs: ANSWERS_MS, everyMs: 200 };
    const topology = await waitUntil(text('Waiting for the sentinels to respond'), look, options);
    if (misledAbout(master, topology).length === 0) return undefined;
    operation.step(text('Telling the sentinels that {0} is master', master.name));
    const actor = await connectNodes(monitor, topology, operation);
    const sentinels = runningSentinels(topology).map((node) => actor(nodeRef(node)));
    const to = actor(newMasterRef(topology, findNodeByName(topology, master.id)));
    const deployment = await readDeployment(monitor, topology, sentinels);
    const update = await prepareSentinels(
      sentinels,
      deployment,
      new StepLog(operation, monitor.log),
      monitor.log,
    );
    await update.master(to);
    await update.settings();
    const { outcome, evidence } = await proveSentinelsReport(to, sentinels, monitoredName(topology));
    return outcome === 'passed' ? undefined : remark(evidence.join('; '));
  } catch (error) {
    if (error instanceof LockLost || !(error instanceof Failure || isServerTrouble(error))) throw error;
    return remark(errorMessage(error));
  }
}
