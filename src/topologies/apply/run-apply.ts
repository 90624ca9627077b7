import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { assertChecksPassed } from '../../core/model/checks';
import { addChangesToFailure, Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import { monitoredMasterName } from '../../core/model/health/node-health';
import type { UnfinishedChange } from '../../core/model/observed/unfinished-change';
import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted, LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import { nodeIdsOf } from '../../core/model/rules/rule';
import { describeMigrationProgress, type MigrationResult } from '../../core/model/slots/migration-progress';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { masterNameOf } from '../../core/model/spec';
import { render, type Text, text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { VERIFICATION_TIMEOUT_MS } from '../create/create-topology';
import { removeDumpsUnlessSavePoints } from '../data-files/discard-sync-snapshots';
import { currentSpecOf } from '../export/current-spec';
import { setAnnouncedEndpoints } from '../nodes/announce-endpoints';
import { isDataNodeHandle, type NodeHandle, respondingNodeHandles } from '../nodes/node-handle';
import { wrapServerError } from '../nodes/server-errors';
import { addNodes, prepareNodeAddition, removeUnfinishedAddition } from '../scaling/add-nodes';
import { missingIndexRemarks } from '../scaling/copy-settings';
import type { NodeAdditionRequest } from '../scaling/plan-addition';
import { removeUnneededNodes } from '../scaling/remove-node';
import { withoutReplicaMigration } from '../scaling/replica-migration';
import { finishOpenSlotMoves } from '../slots/close-migration';
import { moveSlots } from '../slots/move-slots';
import { slotsByMaster } from '../slots/plans/moves';
import { runReadinessChecks } from '../verify/verify-topology';
import { type ApplyPlan, type ApplyStep, describeDifference, type ResizeStep } from './apply-plan';
import { ApplyProgressRecorder } from './apply-progress-recorder';
import { changeSentinelSettings, configureDataNodes, SettingsRolledBackFailure } from './change-settings';
import { describeApplySteps } from './describe-plan';
import { assertAllNodesReady, planApply } from './plan-apply';
import {
  nodesPendingRemoval,
  planEqualSlotShares,
  planResizeSteps,
  withoutNodesPendingRemoval,
} from './plan-size';
import { additionRequestOf, waitForSlotMovesToFinish } from './prepare-apply';
import { readRunningSettings } from './read-settings';
import { ChangeRolledBackFailure } from './rolling-restart/restart-all';
import type { RestartTestResult } from './rolling-restart/restart-plan';
import { rollingRestart } from './rolling-restart/rolling-restart';
import { MEMORY_LOSS_ADVICE } from './settings';
import { withSettingsOf } from './wanted-spec';

interface ApplyOptions {
  readonly monitor: NodeProvisioner;
  readonly migrations: MigrationRegistry;
  /** Limit for moving slots; see moveSlots. */
  readonly blockBudgetMs: number;
  /** The check of the plan's restart, if it has one. */
  readonly restartTestResult: RestartTestResult | undefined;
  /** Kept in the record, for the case that this process dies. */
  readonly resumeInfo: Pick<UnfinishedChange, 'creator' | 'request'>;
}

interface ApplyRun extends ApplyOptions {
  readonly plan: ApplyPlan;
  readonly progressRecorder: ApplyProgressRecorder;
  readonly operation: OperationContext;
  backupName?: string | undefined;
  /** Whether a step has been carried out, also one within another. */
  hasChanged?: boolean;
}

/**
 * Carries out a plan, and reads the result back. Wherever it stops, the next plan for the same request has the rest.
 * @throws LossNotAcceptedFailure, Failure, Cancelled
 */
export async function runApply(
  options: ApplyOptions,
  plan: ApplyPlan,
  operation: OperationContext,
): Promise<{ remarks: Text[]; backupName: string | undefined }> {
  assertLossAccepted(operation, plan.losses, plan.lossAvoidanceAdvice ?? MEMORY_LOSS_ADVICE);
  throwIfCancelled(operation.signal);
  const progressRecorder = new ApplyProgressRecorder({ monitor: options.monitor, operation }, plan);
  const run: ApplyRun = { ...options, plan, progressRecorder, operation };
  const remarks: Text[] = [];
  await progressRecorder.recordProgress(options.resumeInfo);
  await progressRecorder.removeOrphanedVolumes();
  for (const step of plan.steps) {
    try {
      remarks.push(...(await runStep(run, step)));
      run.hasChanged = true;
    } catch (error) {
      const isUndone =
        error instanceof SettingsRolledBackFailure ||
        error instanceof ChangeRolledBackFailure ||
        (error instanceof LossNotAcceptedFailure && step.kind === 'configure');
      if (isUndone && step === plan.steps[0]) await progressRecorder.restorePreviousRecord();
      else await progressRecorder.markAbandoned();
      const partialProgress = text(
        'Earlier steps of the change are done. Fix the cause, then apply the change again to continue.',
      );
      throw addChangesToFailure(
        wrapServerError(text('{0} was only partly changed', plan.topology.name), error),
        run.hasChanged ? [partialProgress] : [],
      );
    }
  }
  await verifyApplied(run);
  await progressRecorder.recordFinished();
  return { remarks, backupName: run.backupName };
}

/** @returns remarks */
async function runStep(run: ApplyRun, step: ApplyStep | ResizeStep): Promise<readonly Text[]> {
  const { monitor, migrations, blockBudgetMs, plan, progressRecorder, operation } = run;
  const { id } = plan.topology;
  throwIfCancelled(operation.signal);
  switch (step.kind) {
    case 'discardAdditions':
      for (const addition of new Set(step.nodes.map((node) => node.additionId)))
        await removeUnfinishedAddition({ ...run, topology: plan.topology }, addition);
      await monitor.relistTopologies();
      return [];
    case 'finishMigration':
      return withMigrationProgress(run, () =>
        finishOpenSlotMoves({ monitor, operation }, migrations, id, blockBudgetMs),
      );
    case 'restart': {
      await progressRecorder.recordProgress({ restarting: true, image: step.change.image });
      const { backup, notes } = await rollingRestart(
        { monitor, operation },
        id,
        step.change,
        run.restartTestResult,
      );
      run.backupName = backup?.name;
      await progressRecorder.recordProgress(
        { restarting: false, image: undefined },
        { image: plan.goal.wantedSpec.image },
      );
      return notes;
    }
    case 'configure': {
      const nodes = (await queryAllNodes(run)).filter(isDataNodeHandle);
      const losses = await configureDataNodes(nodes, step.values, operation);
      // With `save ""`, an existing dump.rdb is no longer updated, but the next start would still load it.
      if (step.values.get('save') === '') await removeDumpsUnlessSavePoints(monitor, nodes);
      return losses;
    }
    case 'configureSentinels': {
      const sentinels = (await queryAllNodes(run)).filter((node) => !isDataNodeHandle(node));
      await changeSentinelSettings(sentinels, monitoredMasterName(plan.topology), step.values, operation);
      return [];
    }
    case 'announce':
      await operation.assertLockHeld?.();
      await setAnnouncedEndpoints({ monitor, operation }, id, step.clients);
      return [];
    case 'resize':
      return resize(run);
    case 'addReplica':
    case 'addShard':
    case 'addSentinels':
      return runAddition(run, additionRequestOf(step));
    case 'moveSlots': {
      // After an interruption, only this record tells that a master without slots, or one that has become a replica of
      // another, was to be removed.
      await progressRecorder.recordProgress({ leaving: volumesOf(step.drainedMasters) });
      const movePlan = planEqualSlotShares(
        slotsByMaster(await waitForSlotMovesToFinish(run, id)),
        step.drainedMasters,
      );
      if (movePlan.kind === 'cannot') throw new Failure(movePlan.why);
      if (movePlan.kind === 'nothing') return [];
      return withoutReplicaMigration(monitor, step.drainedMasters, () =>
        withMigrationProgress(run, () =>
          moveSlots({ monitor, operation }, migrations, id, movePlan.moves, {
            maxMigrateCallMs: blockBudgetMs,
          }),
        ),
      );
    }
    case 'remove':
      return runRemoval(run, step.nodes);
  }
}

async function resize(run: ApplyRun): Promise<Text[]> {
  const topology = await run.monitor.queryNodesOrThrow(run.plan.topology.id, { retry: true });
  assertAllNodesReady(topology);
  // Finishing a migration may have emptied another shard.
  const pendingNodes = nodesPendingRemoval(topology);
  if (pendingNodes.length > 0) {
    const removalRemarks = await runRemoval(run, pendingNodes);
    run.hasChanged = true;
    return [...removalRemarks, ...(await resize(run))];
  }
  const steps = planResizeSteps(topology, run.plan.goal);
  await run.progressRecorder.recordProgress({
    leaving: [],
    rebalance: steps.some(({ kind }) => kind === 'moveSlots'),
  });
  const remarks: Text[] = [];
  for (const step of steps) {
    remarks.push(...(await runStep(run, step)));
    run.hasChanged = true;
  }
  if (!steps.some((step) => step.kind === 'moveSlots' && step.drainedMasters.length === 0)) return remarks;
  const [oldest, ...others] = (await queryAllNodes(run)).filter(({ role }) => role === 'master');
  for (const master of others) if (oldest) remarks.push(...(await missingIndexRemarks(oldest, master)));
  return remarks;
}

async function runAddition(
  { monitor, plan, operation }: ApplyRun,
  request: NodeAdditionRequest,
): Promise<Text[]> {
  const addition = await prepareNodeAddition(monitor, plan.topology.id, request);
  // The topology has the old spec until the end, but new nodes start with the new settings.
  const spec = withSettingsOf(plan.goal.wantedSpec, addition.spec);
  return addNodes({ monitor, operation }, { ...addition, spec }, { willReceiveSlots: true });
}

async function runRemoval(
  { monitor, plan, progressRecorder, operation }: ApplyRun,
  nodes: readonly NodeSnapshot[],
): Promise<Text[]> {
  const { id } = plan.topology;
  const volumes = volumesOf(nodes);
  const otherVolumes = (monitor.store.get(id)?.unfinishedChange?.leaving ?? []).filter(
    (name) => !volumes.includes(name),
  );
  await progressRecorder.recordProgress({ leaving: [...otherVolumes, ...volumes] });
  const remarks = await removeUnneededNodes({ monitor, operation }, id, nodeIdsOf(nodes));
  await progressRecorder.recordProgress({ leaving: otherVolumes });
  return remarks;
}

const volumesOf = (nodes: readonly NodeSnapshot[]): string[] =>
  nodes.flatMap(({ container }) => container?.volumeName ?? []);

/** Reports each tenth of a migration as a step. @returns its remarks */
async function withMigrationProgress(
  { migrations, plan, operation }: ApplyRun,
  migrate: () => Promise<MigrationResult>,
): Promise<readonly Text[]> {
  let reportedSlots = 0;
  const unsubscribe = migrations.onChange(() => {
    const progress = migrations.progressOf(plan.topology.id);
    if (!progress || progress.slotsDone - reportedSlots <= progress.slotsTotal / 10) return;
    reportedSlots = progress.slotsDone;
    operation.reportStep(describeMigrationProgress(progress));
  });
  const { outcome, remarks } = await migrate().finally(unsubscribe);
  if (outcome === 'cancelled') throw new Cancelled();
  return remarks;
}

/**
 * Handles for all nodes, with their current roles.
 * @throws Failure unless all respond
 */
async function queryAllNodes({ monitor, plan }: ApplyRun): Promise<NodeHandle[]> {
  const topology = await monitor.queryNodesOrThrow(plan.topology.id, { retry: true });
  assertAllNodesReady(topology);
  return respondingNodeHandles(monitor, withoutNodesPendingRemoval(topology));
}

/** The change is complete if the topology works, and planning it again finds nothing to do. @throws Failure */
async function verifyApplied(run: ApplyRun): Promise<void> {
  const { monitor, operation } = run;
  const { goal, wantedSettings: settings } = run.plan;
  const { id, name } = run.plan.topology;
  operation.reportStep(text('Checking {0}', name));
  const expected = { shape: goal.wantedSpec.shape, name: masterNameOf(goal.wantedSpec) };
  // Without test writes, which the new settings may rule out.
  assertChecksPassed(
    await runReadinessChecks(
      expected,
      await queryAllNodes(run),
      VERIFICATION_TIMEOUT_MS,
      operation.signal,
      false,
    ),
  );
  const topology = {
    ...(await monitor.queryNodesOrThrow(id, { retry: true })),
    spec: goal.wantedSpec,
    unfinishedChange: undefined,
  };
  assertAllNodesReady(topology);
  const runningSettings = await readRunningSettings(monitor, topology, settings);
  const remainingPlan = planApply(
    runningSettings,
    { ...goal, currentSpec: currentSpecOf(topology) },
    settings,
  );
  const remainingLines =
    remainingPlan.differences.length > 0
      ? remainingPlan.differences.map(describeDifference)
      : describeApplySteps(remainingPlan);
  if (remainingLines.length > 0)
    throw new Failure(text('{0} was only partly changed', name), {
      why: remainingLines.map((line) => render(line)).join('; '),
      next: text('Something else may have changed the topology in the meantime. Apply the change again.'),
      remedies: ['retry', 'showLog'],
    });
}
