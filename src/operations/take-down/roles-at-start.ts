/** A server starts in the role that its command or file gives it, which may be from before a failover. */

import {
  DROP_CLIENTS,
  type NodeRef,
  nodeRef,
  type Promotion,
  replicaOfCommand,
} from '../../domain/failover/failover-plan';
import { newMasterRef } from '../../domain/failover/master-address';
import { failingOver, promotions, shardFor } from '../../domain/failover/plan-failover';
import { errorMessage, Failure } from '../../domain/failure';
import { sentinelViews } from '../../domain/health/node-health';
import { LockLost, type OperationContext } from '../../domain/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/snapshot';
import { namedBySentinels } from '../../domain/take-down/succession';
import { type Text, text } from '../../domain/text';
import { containerOf, findNodeByName, nodeAt, selfPeer, sentinelsMaster } from '../../domain/topology';
import { userAction } from '../../domain/user-actions';
import { readStartup, type Startup } from '../../monitor/discovery/startup';
import type { NodeControl } from '../../monitor/roles';
import { promote } from '../failover/promote';
import { rejoinAsReplicas } from '../failover/rejoin-as-replica';
import { runFailover } from '../failover/run-failover';
import { StepLog } from '../failover/switch-roles';
import { isServerTrouble } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { NotYet, waitUntil } from '../nodes/wait';
import { readSettings } from '../settings/server-settings';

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
  { signal, step }: OperationContext,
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
  const options = { signal, step, timeoutMs: FAILED_OVER_MS, everyMs: 200 };
  return waitUntil(text('Waiting for the sentinels to finish their failover'), look, options);
}

export const startupOf = async (monitor: NodeControl, node: NodeSnapshot): Promise<Startup> =>
  readStartup(await monitor.connect(), containerOf(node).id);

/**
 * Promotes a node that has more data than the stopped master.
 * @returns the new master, which is another node if that was elected meanwhile
 * @throws LossRefused, Failure, Cancelled
 */
export async function takeOver(
  monitor: NodeControl,
  topologyId: string,
  { id, name }: NodeSnapshot,
  old: NodeSnapshot,
  operation: OperationContext,
): Promise<NodeSnapshot> {
  operation.step(
    text(
      '{0} has lost data that its replicas still have, so {1} is promoted to master first',
      old.name,
      name,
    ),
  );
  const look = async (): Promise<NodeSnapshot | Promotion | NotYet> => {
    const now = await monitor.query(topologyId, { retry: true });
    const node = findNodeByName(now, id);
    const shard = shardFor(now, id);
    const busy = failingOver(now);
    if (busy !== undefined) return new NotYet(`${busy} is failing over`);
    if (shard?.master === node && namedBySentinels(now)?.id === old.id && !sentinelsMaster(now)) {
      // It has started as a master, but the sentinels name the old one, and we tell them only as part of a promotion.
      // So it first becomes a replica of the old master, which is down and cannot overwrite its data.
      await (await monitor.connectionTo(id)).run(replicaOfCommand(placeOf(now, old)));
      return new NotYet(`${name} is not a replica yet`);
    }
    if (shard?.master)
      return isContested(shard.master, now) ? new NotYet(`${name} has outdated slots`) : shard.master;
    return (
      (shard && promotions(now, shard, node)[0]) ??
      new NotYet(`${name} does not answer as a replica with data`)
    );
  };
  const refused = text('{0} was not started, because its replicas would then lose their data', old.name);
  const found = await waitUntil(refused, look, {
    signal: operation.signal,
    step: operation.step,
    shown: text('Waiting until {0} can be promoted', name),
    timeoutMs: FAILED_OVER_MS,
    everyMs: 200,
  });
  if (!('method' in found)) return found;
  await promote(monitor, topologyId, id, found.method, operation, { isForStart: true, isCompared: true });
  return findNodeByName(await monitor.query(topologyId), id);
}

/** Whether other cluster nodes know a master without its slots. */
function isContested(master: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  const id = selfPeer(master)?.id;
  const peers = nodes.flatMap(({ answer }) => (answer.kind === 'data' ? (answer.cluster?.peers ?? []) : []));
  return peers.some((peer) => peer.id === id && peer.slots.length === 0);
}

/** Gives a master its role back once it has copied the data. @returns what became of it @throws Cancelled, LockLost */
export async function handBack(
  monitor: NodeControl,
  topologyId: string,
  from: NodeSnapshot,
  to: NodeSnapshot,
  operation: OperationContext,
): Promise<Text> {
  const copying = text('{0} synchronizes with {1}', to.name, from.name);
  const isLinked = async (): Promise<true | NotYet> =>
    (await readInfo(monitor, to, 'replication')).get('master_link_status') === 'up' ||
    new NotYet('master_link_status:down');
  try {
    operation.step(copying);
    await waitUntil(copying, isLinked, { signal: operation.signal, timeoutMs: FAILED_OVER_MS, everyMs: 200 });
    await runFailover(monitor, topologyId, to.id, operation);
    return text(
      '{0} had lost data, and got it back from {1} before it became master again',
      to.name,
      from.name,
    );
  } catch (error) {
    if (error instanceof LockLost || !(error instanceof Failure || isServerTrouble(error))) throw error;
    return text(
      '{0} had lost data, so {1} was promoted. Giving the role back failed ({2}). Use {3} to try again.',
      to.name,
      from.name,
      errorMessage(error),
      userAction('failover'),
    );
  }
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
    await lendLogin(monitor, master, node);
    await connection.run(replicaOfCommand(placeOf(await monitor.query(topology.id), master)));
    await connection.batch([DROP_CLIENTS]);
  };
  return [[node.id, demote]];
}

/** A node that was set up only as a master has no login for its successor. */
async function lendLogin(monitor: NodeControl, from: NodeSnapshot, to: NodeSnapshot): Promise<void> {
  if (monitor.store.findNode(from.id)?.node.container?.state !== 'running') return;
  const connection = await monitor.connectionTo(to.id);
  const { config: own } = await readSettings(connection);
  const { config: its } = await readSettings(await monitor.connectionTo(from.id));
  const user = its?.get('masteruser');
  const password = its?.get(user ? 'masterauth' : 'requirepass');
  if (own?.get('masterauth') !== '' || !password) return;
  if (user) await connection.run(['CONFIG', 'SET', 'masteruser', user]);
  await connection.run(['CONFIG', 'SET', 'masterauth', password]);
}

/** The address under which the sentinels know a master, if they do. */
function placeOf(now: TopologySnapshot, { id }: NodeSnapshot): NodeRef {
  const master = findNodeByName(now, id);
  const view = sentinelViews(now).find(
    (one) => nodeAt(now, one.view.masterIp, one.view.masterPort) === master,
  )?.view;
  return view ? { ...nodeRef(master), ip: view.masterIp, port: view.masterPort } : newMasterRef(now, master);
}
