/** Brings back the nodes that were killed, stopped or removed during a partition, in which `start` is refused. */

import { startServer } from '../../core/docker/containers/start-server';
import type { PartitionRecord } from '../../core/docker/records/partition-records';
import { readSentinelPauses } from '../../core/docker/records/take-down-records';
import { isLoadingData } from '../../core/model/answers/node-answers';
import { startableNodes } from '../../core/model/capabilities';
import { reportsClusterDown } from '../../core/model/cluster-facts';
import { outageOf } from '../../core/model/health/outage';
import { someNames } from '../../core/model/node-names';
import { isPresent, isUp } from '../../core/model/node-presence';
import { areSeparated } from '../../core/model/observed/partition';
import { LossRefused } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  containerOf,
  dataNodes,
  isLocked,
  mastersOf,
  observedRole,
  sentinelNodes,
} from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { Provisioner } from '../../core/monitor/roles';
import { poll } from '../../core/wait';
import type { Remark, Task, Work } from '../nodes/node-handle';
import { reportingWait, settleAll } from '../nodes/wait';
import { failsOverByItself, holdReplica } from '../start-stop/holds';
import { notRunning, rebuild, startNodes } from '../start-stop/lifecycle';
import { resumeSentinels } from '../start-stop/misled-sentinels';
import { releaseHolds } from '../start-stop/release-holds';
import { BACK_MS } from '../start-stop/topology-return';
import { confirmStarted } from '../verify/node-states';
import { replacementOf, winnerFor } from './plan-heal';

/** A server that was started a moment ago replies within this time, unless it has much data to load. In ms. */
const RESPONDS_MS = 5000;

const LOADED_MS = 60_000;

/** The topology, once the nodes that Docker has just killed are listed as stopped, and those it has started reply. */
export async function afterRestarts(
  { monitor, operation }: Work,
  topologyId: string,
): Promise<TopologySnapshot> {
  const awaitedIn = ({ nodes }: TopologySnapshot): NodeSnapshot[] =>
    nodes.filter((node) => isPresent(node) && !observedRole(node) && !isLocked(node));
  const look = (): Promise<TopologySnapshot> => monitor.query(topologyId, { relist: true, retry: true });
  const first = await look();
  const awaited = awaitedIn(first);
  if (awaited.length === 0) return first;
  const { step, signal } = operation;
  await notRunning(
    monitor,
    awaited.map(({ id }) => id),
    signal,
  );
  const patientUntil = performance.now() + RESPONDS_MS;
  const isOver = (now: TopologySnapshot): boolean =>
    !awaitedIn(now).some((node) => isLoadingData(node) || performance.now() < patientUntil);
  return reportingWait(step, text('Waiting for {0} to respond', someNames(awaited)), () =>
    poll(look, isOver, { timeoutMs: LOADED_MS, everyMs: 100, signal }),
  );
}

/**
 * Creates the containers of removed nodes, because the others may take one of those for their master. A lost network is left
 * to {@link startStopped}: it needs all nodes stopped.
 * @throws Failure, Cancelled
 */
export async function recreateRemoved(task: Task<Provisioner>): Promise<void> {
  const { missing } = task.topology;
  if (missing && missing.nodes.length > 0 && !missing.network && !missing.holder) await rebuild(task);
}

/** The stopped sentinels that have to be asked first, since they may be the only ones to know which master was elected. */
export const sentinelsToAsk = (topology: TopologySnapshot): NodeSnapshot[] =>
  mastersOf(topology).length > 0 && !topology.missing
    ? sentinelNodes(topology).filter((node) => !isUp(node))
    : [];

/** @throws Failure, Cancelled */
export async function startSentinels(
  { monitor, operation }: Work,
  sentinels: readonly NodeSnapshot[],
): Promise<void> {
  const engine = await monitor.connect();
  await operation.proveLock?.();
  operation.step(text('Starting {0}', someNames(sentinels)));
  await settleAll(sentinels.map((node) => startServer(engine, containerOf(node).id, operation.signal)));
}

/**
 * Keeps the nodes that a stopped master could not reach from being elected in its place, between the end of the cut and
 * its start. {@link startStopped} releases them.
 * @throws Failure
 */
export async function holdOutdated(
  { monitor, topology, operation }: Task,
  record: PartitionRecord,
): Promise<void> {
  if (!failsOverByItself(topology)) return;
  const asCut = { partition: { nodes: record.nodes.map(({ id }) => id), since: record.since } };
  for (const node of dataNodes(topology).filter(observedRole)) {
    const master = winnerFor(node, topology);
    if (!master || isUp(master) || !(areSeparated(asCut, node, master) || replacementOf(node, topology)))
      continue;
    await operation.proveLock?.();
    await holdReplica(monitor, topology, node);
  }
}

/**
 * Starts all stopped nodes as `start` does, and ends what an interrupted start has left.
 * @param backedUp the ids of the nodes whose present data is in a backup
 * @returns remarks
 * @throws Failure, Cancelled
 */
export async function startStopped(task: Task<Provisioner>, backedUp: readonly string[]): Promise<Text[]> {
  const { monitor, topology, operation } = task;
  const ids = startableNodes(topology).map(({ id }) => id);
  const start = (acceptLoss: boolean): Promise<readonly Remark[]> =>
    startNodes(monitor, ids, { ...operation, acceptLoss }, { afterPartition: { backedUp } });
  const remarks: Remark[] = [];
  if (ids.length > 0) {
    // A start that may lose data makes no backups at all, whereas a heal gives up only those that fail.
    const started = await start(false).catch((error: unknown) => {
      if (error instanceof LossRefused && operation.acceptLoss) return start(true);
      throw error;
    });
    remarks.push(...started, ...(await confirmStarted(monitor, ids, operation)));
  }
  if ((await readSentinelPauses(await monitor.connect(), topology)).length > 0)
    remarks.push(...(await resumeSentinels(monitor, topology.id, operation)));
  if (ids.length === 0) remarks.push(...(await releaseHolds(task, topology.id, { waitMs: BACK_MS })));
  return remarks.map(({ what }) => what);
}

/** A cluster node that was in the minority waits for up to 5 s, and an election may have to come first. In ms. */
const WRITABLE_MS = 30_000;

/** @returns a remark if some data has no master that accepts writes by then @throws Failure, Cancelled */
export async function untilWritable({ monitor, topology, operation }: Task): Promise<Text[]> {
  // The nodes of an exercise may not be connected yet.
  if (topology.exercise) return [];
  const isWritable = (now: TopologySnapshot): boolean =>
    !outageOf(now) && !mastersOf(now).some(reportsClusterDown);
  const pace = { timeoutMs: WRITABLE_MS, everyMs: 100, signal: operation.signal };
  const last = await reportingWait(operation.step, text('Waiting until {0} is ready', topology.name), () =>
    poll(() => monitor.query(topology.id), isWritable, pace),
  );
  return isWritable(last)
    ? []
    : [
        text(
          '{0} does not accept all writes yet. {1} shows the cause.',
          topology.name,
          userAction('showStatus'),
        ),
      ];
}
