import { removeUnstartedHelpers } from '../../../core/docker/containers/helper-container';
import { listBackups, listBackupVolumes } from '../../../core/docker/volumes/volumes';
import type { Backup } from '../../../core/model/backup';
import { assertChecksPassed } from '../../../core/model/checks';
import { Failure, withAdvice } from '../../../core/model/failure';
import { monitoredMasterName } from '../../../core/model/health/node-health';
import { LockLostFailure } from '../../../core/model/operation-context';
import { LossNotAcceptedFailure } from '../../../core/model/refuse-loss';
import { type Text, text } from '../../../core/model/text';
import { mastersOf } from '../../../core/model/topology';
import type { NodeProvisioner } from '../../../core/monitor/monitor-interfaces';
import { LABEL } from '../../../core/stored/labels';
import { suggestedBackupName } from '../../backup/backup-layout';
import { createBackup, deleteBackup } from '../../backup/create-backup';
import { createNodeHandles } from '../../nodes/node-handle';
import type { OperationScope, TopologyOperationScope } from '../../nodes/operation-scope';
import { wrapServerError } from '../../nodes/server-errors';
import { releasePromotionBlocks } from '../../promotion-blocks/release-promotion-blocks';
import type { SettingValues } from '../../servers/node-change';
import { needsImageChange, type RollingRestartChange } from '../../servers/node-change';
import { findNodesLackingChange } from '../../servers/node-config';
import { trialContainerPurpose } from '../../servers/trial-server';
import { DataNotLoadedFailure } from '../../start-stop/confirm-data';
import { startNodes } from '../../start-stop/lifecycle';
import { runReadinessChecks } from '../../verify/verify-topology';
import { assertCreatedHereAndComplete, testRollingRestart } from './check-restart';
import { ReplicaDiffersFailure } from './compare-replicas';
import { ChangeRolledBackFailure, type RestartAllResult, restartNodesOneByOne } from './restart-all';
import { finishInterruptedFailover } from './restart-failover';
import { distinctTexts, type RestartTestResult, stoppedNodes } from './restart-plan';
import { resolveInterruptedReplacements } from './restore-containers';
import { type RollingRestartScope, STABILIZATION_TIMEOUT_MS } from './rolling-restart-scope';
import { planSettingsTransfers, transferSettings } from './transfer-settings';

export interface RollingRestartResult extends RestartAllResult {
  /** The data from before a change of the image. */
  readonly backup: Backup | undefined;
}

/**
 * Restarts the nodes that lack a change one at a time, without losing an acknowledged write. Each step follows from
 * what the nodes report, so after a failure, a cancellation or a crash, running it again finishes the job.
 * @param restartCheck the result of {@link testRollingRestart} for this change, if the caller has it
 * @throws Failure, Cancelled
 */
export async function rollingRestart(
  scope: OperationScope<NodeProvisioner>,
  topologyId: string,
  change: RollingRestartChange,
  restartCheck?: RestartTestResult,
): Promise<RollingRestartResult> {
  const { monitor, operation } = scope;
  await monitor.connect();
  const initialTopology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
  assertCreatedHereAndComplete(initialTopology);
  const unfinishedMessage = text('The rolling restart of {0} was not finished', initialTopology.name);
  try {
    await recoverInterruptedRestart({ ...scope, topology: initialTopology });
    const { reportedSettings: settings, consequences: notes } = restartCheck?.reportedSettings
      ? restartCheck
      : await testRollingRestart(scope, topologyId, change);
    if (!settings)
      throw new Failure(unfinishedMessage, {
        why: 'a node has stopped, or may not be promoted',
        remedies: ['retry', 'openDashboard'],
      });
    const topology = await monitor.queryNodesOrThrow(topologyId, { relist: true });
    const pendingIds = await findNodesLackingChange(monitor, topology, change, settings);
    const rollout = { monitor, topology, change, operation };
    const backup = await backUpBeforeImageChange(rollout);
    const settingsRemarks: Text[] = [];
    for (const transfer of await planSettingsTransfers(rollout, pendingIds))
      settingsRemarks.push(...(await transferSettings(rollout, transfer)));
    const outcome = await restartNodesOneByOne(rollout, pendingIds).catch((error: unknown) => {
      throw withPartialProgressAdvice(wrapServerError(unfinishedMessage, error));
    });
    await verifyRestarted(rollout, settings);
    return { ...outcome, backup, notes: distinctTexts([...notes, ...settingsRemarks, ...outcome.notes]) };
  } catch (error) {
    throw wrapServerError(unfinishedMessage, error);
  }
}

/** The advice of a single step may say that nothing was changed, which is not true of the whole. */
function withPartialProgressAdvice(error: unknown): unknown {
  const failuresWithCorrectAdvice = [
    LockLostFailure,
    LossNotAcceptedFailure,
    ChangeRolledBackFailure,
    ReplicaDiffersFailure,
    DataNotLoadedFailure,
  ];
  if (!(error instanceof Failure) || failuresWithCorrectAdvice.some((kind) => error instanceof kind))
    return error;
  const next = text(
    'Nodes that have already restarted keep the change. Fix the cause, then apply the change again to continue. As long as no master has the change, you can also go back by applying the previous image and settings.',
  );
  return withAdvice(error, next);
}

/** Cleans up after an interrupted run. */
async function recoverInterruptedRestart(
  topologyScope: TopologyOperationScope<NodeProvisioner>,
): Promise<void> {
  const { monitor, topology, operation } = topologyScope;
  const engine = await monitor.connect();
  await removeUnstartedHelpers(engine, trialContainerPurpose(topology.id));
  await resolveInterruptedReplacements(engine, topologyScope);
  const stoppedIds = stoppedNodes(await monitor.queryNodesOrThrow(topology.id, { relist: true })).map(
    ({ id }) => id,
  );
  if (stoppedIds.length > 0) await startNodes({ monitor, operation }, stoppedIds);
  await finishInterruptedFailover(topologyScope, topology.id);
  await releasePromotionBlocks(topologyScope, topology.id);
}

/** Once a master has the new image, the earlier backup is kept: the old image might be unable to read a new one. */
async function backUpBeforeImageChange({
  monitor,
  topology,
  change,
  operation,
}: RollingRestartScope): Promise<Backup | undefined> {
  if (!topology.nodes.some((node) => needsImageChange(node, change))) return undefined;
  const engine = await monitor.connect();
  const name = `${topology.name.slice(0, 40)} before ${change.image?.slice(-45)}`;
  const { completed: existingBackups } = await listBackups(engine, operation.signal);
  const [earlierBackup] = existingBackups
    .filter((backup) => backup.topology.id === topology.id && backup.name.startsWith(name))
    .sort((a, b) => b.at - a.at);
  if (earlierBackup && mastersOf(topology).some((node) => !needsImageChange(node, change)))
    return earlierBackup;
  const unusedName = suggestedBackupName(name, existingBackups);
  for (const { labels } of await listBackupVolumes(engine)) {
    // No finished backup has this name, so an interrupted run has left the volume.
    const id = labels[LABEL.backupName] === unusedName ? labels[LABEL.saved] : undefined;
    if (id !== undefined) await deleteBackup(engine, id);
  }
  return createBackup({ monitor, operation }, topology.id, unusedName);
}

async function verifyRestarted(rollout: RollingRestartScope, settings: SettingValues): Promise<void> {
  const { monitor, change, operation } = rollout;
  const topology = await monitor.queryNodesOrThrow(rollout.topology.id, { relist: true });
  operation.reportStep(text('Checking {0}', topology.name));
  const lackingIds = await findNodesLackingChange(monitor, topology, change, settings);
  const names = topology.nodes.filter(({ id }) => lackingIds.has(id)).map(({ name }) => name);
  if (names.length > 0)
    throw new Failure(text('The change has not taken effect on {0}', names.join(', ')), {
      remedies: ['retry', 'showLog'],
    });
  const expected = { shape: topology.shape, name: monitoredMasterName(topology) };
  assertChecksPassed(
    await runReadinessChecks(
      expected,
      await createNodeHandles(monitor, topology),
      STABILIZATION_TIMEOUT_MS,
      operation.signal,
      false,
    ),
  );
}
