import { removeUnstarted } from '../../../core/docker/containers/helper-container';
import { LABEL } from '../../../core/docker/labels';
import { listBackups, listBackupVolumes } from '../../../core/docker/volumes/volumes';
import type { Backup } from '../../../core/model/backup';
import { assertChecks } from '../../../core/model/checks';
import { Failure, withAdvice } from '../../../core/model/failure';
import { monitoredName } from '../../../core/model/health/node-health';
import { LockLost, LossRefused, type OperationContext } from '../../../core/model/operation-context';
import { type Text, text } from '../../../core/model/text';
import { mastersOf } from '../../../core/model/topology';
import type { Provisioner } from '../../../core/monitor/roles';
import { suggestedBackupName } from '../../backup/backup-layout';
import { createBackup, deleteBackup } from '../../backup/create-backup';
import { explained, nodeHandles, type Task } from '../../nodes/node-handle';
import { nodesLacking } from '../../servers/node-config';
import { trialPurpose } from '../../servers/trial-server';
import { DataNotLoaded } from '../../start-stop/confirm-data';
import { startNodes } from '../../start-stop/lifecycle';
import { releaseHolds } from '../../start-stop/release-holds';
import { checkTopology } from '../../verify/verify-topology';
import type { Values } from '../settings';
import { carryOver, planCarries } from './carry-settings';
import { assertManaged, checkRestart } from './check-restart';
import { finishHandOver, type Rollout, SETTLED_MS } from './hand-over';
import { ReplicaDiffers } from './proven-copy';
import { settleContainers } from './put-back';
import { BackedOut, type Restarted, restartAll } from './restart-all';
import { distinctTexts, type NodeChange, needsImage, type RestartCheck, stoppedNodes } from './restart-plan';

export interface RestartOutcome extends Restarted {
  /** The data from before a change of the image. */
  readonly backup: Backup | undefined;
}

/**
 * Restarts the nodes that lack a change one at a time, without losing an acknowledged write. Each step follows from
 * what the nodes report, so after a failure, a cancellation or a crash, running it again finishes the job.
 * @param checked the result of {@link checkRestart} for this change, if the caller has it
 * @throws Failure, Cancelled
 */
export async function rollingRestart(
  monitor: Provisioner,
  topologyId: string,
  change: NodeChange,
  operation: OperationContext,
  checked?: RestartCheck,
): Promise<RestartOutcome> {
  await monitor.connect();
  const found = await monitor.query(topologyId, { relist: true });
  assertManaged(found);
  const unfinished = text('The rolling restart of {0} was not finished', found.name);
  try {
    await recover({ monitor, topology: found, operation });
    const { settings, notes } = checked?.settings
      ? checked
      : await checkRestart(monitor, topologyId, change, operation);
    if (!settings)
      throw new Failure(unfinished, {
        why: 'a node has stopped, or may not be promoted',
        remedies: ['retry', 'openDashboard'],
      });
    const topology = await monitor.query(topologyId, { relist: true });
    const pending = await nodesLacking(monitor, topology, change, settings);
    const rollout = { monitor, topology, change, operation };
    const backup = await backUp(rollout);
    const carried: Text[] = [];
    for (const carry of await planCarries(rollout, pending))
      carried.push(...(await carryOver(rollout, carry)));
    const outcome = await restartAll(rollout, pending).catch((error: unknown) => {
      throw partlyDone(explained(unfinished, error));
    });
    await readBack(rollout, settings);
    return { ...outcome, backup, notes: distinctTexts([...notes, ...carried, ...outcome.notes]) };
  } catch (error) {
    throw explained(unfinished, error);
  }
}

/** The advice of a single step may say that nothing was changed, which is not true of the whole. */
function partlyDone(error: unknown): unknown {
  const keepsAdvice = [LockLost, LossRefused, BackedOut, ReplicaDiffers, DataNotLoaded];
  if (!(error instanceof Failure) || keepsAdvice.some((kind) => error instanceof kind)) return error;
  const next = text(
    'Nodes that have already restarted keep the change. Fix the cause, then apply the change again to continue. As long as no master has the change, you can also go back by applying the previous image and settings.',
  );
  return withAdvice(error, next);
}

/** Cleans up after an interrupted run. */
async function recover(task: Task<Provisioner>): Promise<void> {
  const { monitor, topology, operation } = task;
  const engine = await monitor.connect();
  await removeUnstarted(engine, trialPurpose(topology.id));
  await settleContainers(engine, task);
  const stopped = stoppedNodes(await monitor.query(topology.id, { relist: true })).map(({ id }) => id);
  if (stopped.length > 0) await startNodes(monitor, stopped, operation);
  await finishHandOver(task, topology.id);
  await releaseHolds(task, topology.id);
}

/** Once a master has the new image, the earlier backup is kept: the old image might be unable to read a new one. */
async function backUp({ monitor, topology, change, operation }: Rollout): Promise<Backup | undefined> {
  if (!topology.nodes.some((node) => needsImage(node, change))) return undefined;
  const engine = await monitor.connect();
  const name = `${topology.name.slice(0, 40)} before ${change.image?.slice(-45)}`;
  const { saved } = await listBackups(engine, operation.signal);
  const [earlier] = saved
    .filter((backup) => backup.topology.id === topology.id && backup.name.startsWith(name))
    .sort((a, b) => b.at - a.at);
  if (earlier && mastersOf(topology).some((node) => !needsImage(node, change))) return earlier;
  const free = suggestedBackupName(name, saved);
  for (const { labels } of await listBackupVolumes(engine)) {
    // No finished backup has this name, so an interrupted run has left the volume.
    const id = labels[LABEL.savedName] === free ? labels[LABEL.saved] : undefined;
    if (id !== undefined) await deleteBackup(engine, id);
  }
  return createBackup(monitor, topology.id, free, operation);
}

async function readBack(rollout: Rollout, settings: Values): Promise<void> {
  const { monitor, change, operation } = rollout;
  const topology = await monitor.query(rollout.topology.id, { relist: true });
  operation.step(text('Checking {0}', topology.name));
  const lacking = await nodesLacking(monitor, topology, change, settings);
  const names = topology.nodes.filter(({ id }) => lacking.has(id)).map(({ name }) => name);
  if (names.length > 0)
    throw new Failure(text('The change has not taken effect on {0}', names.join(', ')), {
      remedies: ['retry', 'showLog'],
    });
  const whole = { shape: topology.shape, name: monitoredName(topology) };
  assertChecks(
    await checkTopology(whole, await nodeHandles(monitor, topology), SETTLED_MS, operation.signal, false),
  );
}
