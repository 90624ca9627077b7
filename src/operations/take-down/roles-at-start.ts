/** A server starts in the role that its command or file gives it, which may be from before a failover. */

import {
  DROP_CLIENTS,
  type NodeRef,
  nodeRef,
  PROMOTE,
  replicaOfCommand,
} from '../../domain/failover/failover-plan';
import { newMasterRef } from '../../domain/failover/master-address';
import { failingOver } from '../../domain/failover/plan-failover';
import { sentinelViews } from '../../domain/health/node-health';
import { refuseLoss } from '../../domain/loss';
import type { OperationContext } from '../../domain/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import type { StoppedMaster } from '../../domain/take-down/records';
import { namedBySentinels } from '../../domain/take-down/succession';
import { text } from '../../domain/text';
import {
  containerOf,
  findNodeByName,
  isUp,
  masterOf,
  nodeAt,
  observedRole,
  rootMaster,
  sentinelsMaster,
} from '../../domain/topology';
import { readStartup, type Startup } from '../../monitor/discovery/startup';
import type { NodeControl } from '../../monitor/roles';
import { rejoinAsReplicas } from '../failover/rejoin-as-replica';
import { StepLog } from '../failover/switch-roles';
import { NotYet, settleAll, waitUntil } from '../wait';

/** What to send to a node as soon as it has loaded its data. */
export type AfterStart = readonly [nodeId: string, act: () => Promise<unknown>];

/** By then sentinels have completed or abandoned a failover that is in progress. In ms. */
const FAILED_OVER_MS = 60_000;

/** Sentinels that can reach a new master have done so by then. In ms. */
const CONNECTED_MS = 3000;

/**
 * A sentinel connects to a new master up to a second after the switch. With a shorter down-after-milliseconds, it takes
 * that master for dead meanwhile, and would promote the next node that starts.
 */
const doubtingSentinel = (now: TopologySnapshot, master: NodeSnapshot): string | undefined =>
  sentinelViews(now).find(
    ({ view }) =>
      nodeAt(now, view.masterIp, view.masterPort) !== master ||
      view.flags.some((flag) => ['disconnected', 's_down', 'failover_in_progress'].includes(flag)),
  )?.node;

/**
 * The topology, once its sentinels have either chosen a master or stopped trying.
 * @param onChosen is awaited when they first have a master that responds
 * @throws Failure, Cancelled
 */
export function afterFailover(
  monitor: NodeControl,
  topologyId: string,
  signal: AbortSignal,
  onChosen?: () => Promise<unknown>,
): Promise<TopologySnapshot> {
  let chosenAt: number | undefined;
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const now = await monitor.query(topologyId);
    const master = sentinelsMaster(now);
    if (master && chosenAt === undefined) await onChosen?.();
    chosenAt = master && (chosenAt ?? Date.now());
    const isRecent = chosenAt !== undefined && Date.now() - chosenAt < CONNECTED_MS;
    const busy = master ? (isRecent ? doubtingSentinel(now, master) : undefined) : failingOver(now);
    return busy === undefined ? now : new NotYet(`${busy} is failing over`);
  };
  const options = { signal, timeoutMs: FAILED_OVER_MS, everyMs: 200 };
  return waitUntil(text('Waiting for the sentinels to finish their failover'), look, options);
}

export const startupOf = async (monitor: NodeControl, node: NodeSnapshot): Promise<Startup> =>
  readStartup(await monitor.connect(), containerOf(node).id);

/**
 * The node that was master last, outside a cluster; undefined if nothing tells. Sentinels may have forgotten their
 * failover, so the record of a stop counts first.
 * @throws Failure
 */
export async function lastMaster(
  monitor: NodeControl,
  topology: TopologySnapshot,
  stops: readonly StoppedMaster[],
): Promise<NodeSnapshot | undefined> {
  const { nodes, origin } = topology;
  const present = sentinelsMaster(topology);
  if (present) return present;
  const stop = stops.find(({ complete }) => !mastersIn(topology).some((id) => complete.includes(id)));
  const known = nodes.find(({ id }) => id === stop?.node) ?? namedBySentinels(topology);
  if (known || origin === 'created') return known;
  const sentinels = nodes.filter(({ intended, container }) => intended === 'sentinel' && container);
  const files = await settleAll(sentinels.map((node) => startupOf(monitor, node)));
  const named = files.map(
    ({ monitors }) => monitors.flatMap(({ ip, port }) => nodeAt(topology, ip, port) ?? [])[0],
  );
  return named.find((node) => named.filter((other) => other === node).length * 2 > named.length);
}

/**
 * Keeps the last master from becoming a replica of a node with older data, which would replace its own.
 * @param starting ids of the nodes that are about to start
 * @throws LossRefused, Failure, and connection errors
 */
export async function keepMaster(
  monitor: NodeControl,
  topology: TopologySnapshot,
  master: NodeSnapshot,
  starting: readonly string[],
  operation: OperationContext,
): Promise<AfterStart[]> {
  const promote = async (): Promise<void> => {
    const before = mastersIn(topology);
    // A replica with more data may have been promoted before its start.
    if (mastersIn(await monitor.query(topology.id)).every((id) => before.includes(id)))
      await (await monitor.connectionTo(master.id)).run(PROMOTE);
  };
  if (master.answer.kind === 'data') {
    const { replication } = master.answer;
    // Somebody else has started it, and it has not been connected since.
    const isWaiting = replication.role === 'replica' && replication.linkDownSeconds === -1;
    if (isWaiting && starting.includes(masterOf(master, topology)?.id ?? '')) {
      await operation.proveLock?.();
      await promote();
    }
    return [];
  }
  const { follows } = starting.includes(master.id) && !isUp(master) ? await startupOf(monitor, master) : {};
  if (!follows) return [];
  const upstream = nodeAt(topology, follows.ip, follows.port);
  const source = upstream && rootMaster(upstream, topology);
  if (!source) return [[master.id, promote]];
  const loss = text(
    '{0} was the last master, but it starts as a replica of {1}, whose older data would replace its own.',
    master.name,
    source.name,
  );
  refuseLoss(operation, [loss], text('Stop {0} first, then start both together.', source.name));
  return [];
}

/**
 * Makes a node that would start as a second master follow the real one. It would otherwise accept writes until the
 * sentinels demote it, and these would be lost.
 * @throws Failure
 */
export async function follow(
  monitor: NodeControl,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  master: NodeSnapshot,
  operation: OperationContext,
): Promise<AfterStart[]> {
  // The files of discovered topologies are the user's.
  if (topology.origin === 'created') {
    const steps = new StepLog(operation, monitor.log);
    const { untold } = await rejoinAsReplicas(monitor, topology, [nodeRef(node)], nodeRef(master), steps);
    if (untold.length === 0) return [];
  }
  const demote = async (): Promise<void> => {
    const connection = await monitor.connectionTo(node.id);
    await connection.run(replicaOfCommand(placeOf(await monitor.query(topology.id), master)));
    await connection.batch([DROP_CLIENTS]);
  };
  return [[node.id, demote]];
}

/** The address under which the sentinels know a master, if they do. */
function placeOf(now: TopologySnapshot, { id }: NodeSnapshot): NodeRef {
  const master = findNodeByName(now, id);
  const view = sentinelViews(now).find(
    (one) => nodeAt(now, one.view.masterIp, one.view.masterPort) === master,
  )?.view;
  return view ? { ...nodeRef(master), ip: view.masterIp, port: view.masterPort } : newMasterRef(now, master);
}

export const mastersIn = ({ nodes }: TopologySnapshot): string[] =>
  nodes.flatMap((node) => (observedRole(node) === 'master' ? [node.id] : []));
