/** A server starts in the role that its command or file gives it, which may be from before a failover. */

import { peersOf, selfPeer } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import { sentinelViews } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import { LockLost } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, nodeAt, sentinelsMaster } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { nodeRef, type Promotion, replicaOfCommand } from '../failover/failover-plan';
import { newMasterRef } from '../failover/master-address';
import { failingOver, promotions, shardFor } from '../failover/plan-failover';
import { promote } from '../failover/promote';
import { runFailover } from '../failover/run-failover';
import { isForeseen, type Task } from '../nodes/node-handle';
import { readInfo } from '../nodes/node-state';
import { NotYet, waitUntil } from '../nodes/wait';
import { FAILED_OVER_MS } from './elections';
import { promotedFirst } from './newest-copy/decision';
import { namedBySentinels } from './succession';

/**
 * Promotes a node that has more data than the stopped master.
 * @returns the new master, which is another node if that was elected meanwhile
 * @throws LossRefused, Failure, Cancelled
 */
export async function takeOver(task: Task, heir: NodeSnapshot, old: NodeSnapshot): Promise<NodeSnapshot> {
  const { monitor, topology, operation } = task;
  const { id, name } = heir;
  operation.step(promotedFirst(old.name, name));
  const look = async (): Promise<NodeSnapshot | Promotion | NotYet> => {
    const now = await monitor.query(topology.id, { retry: true });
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
  await promote(monitor, topology.id, id, found.method, operation, { isForStart: true, isCompared: true });
  return findNodeByName(await monitor.query(topology.id), id);
}

/** Whether other cluster nodes know a master without its slots. */
function isContested(master: NodeSnapshot, { nodes }: TopologySnapshot): boolean {
  const id = selfPeer(master)?.id;
  const peers = nodes.flatMap(peersOf);
  return peers.some((peer) => peer.id === id && peer.slots.length === 0);
}

/** Gives a master its role back once it has copied the data. @returns what became of it @throws Cancelled, LockLost */
export async function handBack(task: Task, from: NodeSnapshot, to: NodeSnapshot): Promise<Text> {
  const { monitor, topology, operation } = task;
  const copying = text('{0} synchronizes with {1}', to.name, from.name);
  const isLinked = async (): Promise<true | NotYet> =>
    (await readInfo(monitor, to, 'replication')).get('master_link_status') === 'up' ||
    new NotYet('master_link_status:down');
  try {
    operation.step(copying);
    await waitUntil(copying, isLinked, { signal: operation.signal, timeoutMs: FAILED_OVER_MS, everyMs: 200 });
    await runFailover(monitor, topology.id, to.id, operation);
    return text(
      '{0} had lost data, and got it back from {1} before it became master again',
      to.name,
      from.name,
    );
  } catch (error) {
    if (error instanceof LockLost || !isForeseen(error)) throw error;
    return text(
      '{0} had lost data, so {1} was promoted. Giving the role back failed ({2}). Use {3} to try again.',
      to.name,
      from.name,
      errorMessage(error),
      userAction('failover'),
    );
  }
}

/** The address under which the sentinels know a master, if they do. */
export function placeOf(now: TopologySnapshot, { id }: NodeSnapshot): NodeRef {
  const master = findNodeByName(now, id);
  const view = sentinelViews(now).find(
    (one) => nodeAt(now, one.view.masterIp, one.view.masterPort) === master,
  )?.view;
  return view ? { ...nodeRef(master), ip: view.masterIp, port: view.masterPort } : newMasterRef(now, master);
}
