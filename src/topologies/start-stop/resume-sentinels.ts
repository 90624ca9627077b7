/** Ends a pause of take-down/misled-sentinels.ts that its own operation could not end. */

import { inspectContainer, unpauseContainer } from '../../core/docker/containers/containers';
import { readSentinelPauses, removeSentinelPause } from '../../core/docker/records/sentinel-pauses';
import { refuseLoss } from '../../core/model/loss';
import { someNames } from '../../core/model/node-names';
import type { SentinelPause } from '../../core/model/observed/sentinel-pause';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf, masterOf, observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import type { NodeControl } from '../../core/monitor/roles';
import { DROP_CLIENTS, replicaOfCommand } from '../failover/failover-plan';
import { keepOverwritten } from '../failover/keep-overwritten';
import { newMasterRef } from '../failover/master-address';
import { explained } from '../nodes/node-handle';
import type { Remark } from '../nodes/remark';
import { informSentinels, returnedMasters } from './misled-sentinels';

/**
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
  const known = monitor.store.get(topologyId);
  const remarks: Remark[] = [];
  for (const pause of known ? await readSentinelPauses(await monitor.connect(), known) : [])
    remarks.push(...(await resume(monitor, topologyId, pause, operation, wanted)));
  return remarks;
}

async function resume(
  monitor: NodeControl,
  topologyId: string,
  pause: SentinelPause,
  operation: OperationContext,
  wanted: readonly string[],
): Promise<Remark[]> {
  const engine = await monitor.connect();
  const topology = await monitor.query(topologyId, { relist: true, retry: true });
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
    said.push(...(await demote(monitor, topology, rivals, master, operation)));
  else if (rivals.length > 0) {
    const loss = text(
      '{0} may take {1} for the master, and would then make the other nodes copy its older data.',
      someNames(paused),
      someNames(rivals),
    );
    const next = text(
      'The sentinels stay paused. Stop {0} or make it a replica (REPLICAOF), and then use {1}.',
      someNames(rivals),
      userAction('repair'),
    );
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
  const { nodes } = await monitor.query(topologyId, { relist: true, retry: true });
  const [only, ...others] = nodes.filter((node) => observedRole(node) === 'master');
  const misled = only && others.length === 0 && (await informSentinels(monitor, topologyId, only, operation));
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
async function demote(
  monitor: NodeControl,
  topology: TopologySnapshot,
  rivals: readonly NodeSnapshot[],
  master: NodeSnapshot,
  operation: OperationContext,
): Promise<Text[]> {
  const overwrites = rivals.map(({ id }) => ({ node: id, by: master.id, needsConsent: false }));
  const remarks = await keepOverwritten(monitor, topology, overwrites, operation);
  for (const { id, name } of rivals) {
    await operation.proveLock?.();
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
