import { posix } from 'node:path';
import { readRegularFile, writeContainerFiles } from '../../core/docker/files/files';
import { connectNetwork } from '../../core/docker/networks/networks';
import { startableNodes } from '../../core/model/capabilities';
import { unsavedConfigRemarks } from '../../core/model/config/saving';
import {
  addChangesToFailure,
  Cancelled,
  Failure,
  requireTopologyExists,
  throwIfCancelled,
  withNothingChanged,
} from '../../core/model/failure';
import { isPausedOrCutOff } from '../../core/model/node-presence';
import type { OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, requireContainer } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { deepEqual } from '../../core/model/util/deep-equal';
import { cancelableDelay } from '../../core/wait';
import { backUpOverwrittenNodes } from '../../topologies/failover/back-up-overwritten';
import { findNodeByRef } from '../../topologies/failover/failover-plan';
import { planPromotions } from '../../topologies/failover/plan-failover';
import { runPromotion } from '../../topologies/failover/promote';
import { runFailover } from '../../topologies/failover/run-failover';
import { wrapServerError } from '../../topologies/nodes/server-errors';
import { shardOfNode } from '../../topologies/nodes/shard-roles';
import { releasePromotionBlocks } from '../../topologies/promotion-blocks/release-promotion-blocks';
import { finishInterruptedAddition, removeUnfinishedAddition } from '../../topologies/scaling/add-nodes';
import { finishOpenSlotMoves, undoOpenSlotMoves } from '../../topologies/slots/close-migration';
import { finishInterruptedCreation } from '../../topologies/start-stop/bring-up';
import { reconnectNode, restartNodes, startNodes, unpauseNodes } from '../../topologies/start-stop/lifecycle';
import { resumePausedSentinels } from '../../topologies/start-stop/outdated-sentinels';
import { confirmNodesStarted } from '../../topologies/verify/node-states';
import { WriteBlocks } from '../../topologies/write-pause/write-blocks';
import { type RepairPlan, type RepairPlanResult, repairPlansIn } from '../repair-plans/repair-plan';
import {
  formatStepCommands,
  type JoinNetworkStep,
  type PromoteStep,
  type RepairStep,
  writesConfigFile,
} from '../repair-plans/repair-step';
import { resolveInterruptedRecreation } from './interrupted-recreation';
import { prepareRepair } from './prepare-repair';
import { recreateNode } from './recreate-node';
import { renewCertificate } from './renew-certificate';
import { nodeOfStep, type RepairContext, type RepairStepContext, type RunningRepair } from './repair-context';
import { returnKeysToSlotOwner } from './return-keys';
import { sendStepCommands } from './send-commands';
import { waitUntilDataOverwritten } from './wait-for-discards';
import { refreshExaminedTopology, waitForStepCondition } from './wait-for-effect';

/**
 * Executes the repair plan that the user agreed to, step by step, waiting for each. After every step the topology is in
 * a state from which the repair can be planned anew, so one that failed or was cancelled can be continued.
 * @returns remarks for the result: backups, and what a restart would undo
 * @throws Failure when the topology has changed since the plan was shown, or when a step fails; Cancelled between steps
 */
export async function executeRepairPlan(
  context: RepairContext,
  topologyId: string,
  agreedPlan: RepairPlan,
  operation: OperationContext,
): Promise<Text[]> {
  try {
    const plan = findSamePlan(agreedPlan, await prepareRepair(context, topologyId, agreedPlan.repair));
    if (!plan)
      throw new Failure(text('The topology has changed since the plan was shown'), {
        next: withNothingChanged(text('Use {0} again to see the current plan.', userActionTitle('repair'))),
        remedies: ['retry'],
      });
    const topology = requireTopologyExists(context.diagnostics.topologyWithEvidence(topologyId));
    assertLossAccepted(
      operation,
      plan.lossesNeedingConsent ?? [],
      withNothingChanged(text('If you go on, data that would be lost is backed up first.')),
    );
    const scope = { ...context, topology, operation };
    await using writeBlocks = new WriteBlocks(scope);
    const remarks = await backUpOverwrittenNodes(scope, plan.overwrites ?? [], writeBlocks);
    const conflicts: Failure[] = [];
    const runningRepair = { ...context, operation, remarks, keyConflictFailures: conflicts, writeBlocks };
    for (const [i, step] of plan.steps.entries()) {
      throwIfCancelled(operation.signal);
      // Keys that belong to other masters still return, but a slot with two values of a key has to stay open.
      if (conflicts[0] && step.kind !== 'returnKeys') break;
      operation.reportStep(text('{0} of {1}: {2}', i + 1, plan.steps.length, step.what));
      await runStep(runningRepair, topologyId, step).catch((error: unknown) => {
        const failure = wrapServerError(text('The repair failed on {0}', step.node.name), error);
        throw withCompletedStepCount(failure, i, plan.steps.length, remarks);
      });
    }
    if (conflicts[0]) throw conflicts[0];
    await waitUntilDataOverwritten(runningRepair, topologyId, plan.overwrites ?? []);
    // Say the plan already warns that a node cannot save its config file,
    // and another step on that node runs into the same obstacle. The user is told only once.
    const plannedWarnings = plan.steps.flatMap((step) =>
      step.kind === 'command' && step.configSaveObstacle
        ? unsavedConfigRemarks([{ node: step.node.name, obstacle: step.configSaveObstacle }])
        : [],
    );
    return [
      ...remarks.filter((one) => !plannedWarnings.some((other) => deepEqual(one, other))),
      ...(plan.remarks ?? []),
    ];
  } finally {
    await context.monitor.queryNodes(topologyId);
  }
}

async function runStep(runningRepair: RunningRepair, topologyId: string, step: RepairStep): Promise<void> {
  const { operation } = runningRepair;
  const context = { ...runningRepair, topology: await refreshExaminedTopology(runningRepair, topologyId) };
  const refusal = step.whyMustNotRun?.(context.topology);
  if (refusal) throw new Failure(refusal);
  const perform = async (): Promise<void> => {
    await operation.assertLockHeld?.();
    runningRepair.writeBlocks.assertNoBlockLapsed();
    await executeStep(context, step);
  };
  await perform();
  if (step.until) await waitForStepCondition(context, step.node, step.until, perform);
  if (step.delayAfterMs) await cancelableDelay(step.delayAfterMs, operation.signal);
}

/** Adds to a failure how many steps were completed. */
function withCompletedStepCount(
  error: unknown,
  doneSteps: number,
  totalSteps: number,
  remarks: readonly Text[],
): unknown {
  if (!(error instanceof Failure) || doneSteps + remarks.length === 0) return error;
  const progress = text(
    '{0} of {1} steps are done. Use {2} again to continue.',
    doneSteps,
    totalSteps,
    userActionTitle('repair'),
  );
  // Each step on a node makes the same remark.
  const distinctRemarks = remarks.filter(
    (one, i) => remarks.findIndex((other) => deepEqual(one, other)) === i,
  );
  const { what, why, next, remedies } = error;
  const failure =
    remedies.length > 0
      ? error
      : new Failure(what, { why, next, remedies: ['retry', 'showLog'], cause: error });
  return addChangesToFailure(failure, [...distinctRemarks, progress]);
}

/** How long a failover that is under way may delay the end of a promotion block. */
const UNBLOCK_PROMOTION_TIMEOUT_MS = 20_000;

/** Executes one step of a repair, and adds to the remarks. @throws Failure, Cancelled */
async function executeStep(context: RepairStepContext, step: RepairStep): Promise<void> {
  const { monitor, migrations, topology, operation, remarks } = context;
  switch (step.kind) {
    case 'command': {
      const obstacle = await sendStepCommands(context, step);
      if (obstacle && obstacle !== step.configSaveObstacle)
        remarks.push(...unsavedConfigRemarks([{ node: step.node.name, obstacle }]));
      else if (!step.configSaveObstacle && topology.origin === 'discovered' && writesConfigFile(step))
        remarks.push(text('Saved in the configuration file of {0}.', step.node.name));
      return;
    }
    case 'returnKeys':
      return returnKeysToSlotOwner(context, step);
    case 'takeOver':
      return promoteReplica(context, step);
    case 'failOver':
      await runFailover({ monitor, operation }, topology.id, step.node.id);
      return;
    case 'endMoves': {
      const endMigration = step.action === 'finish' ? finishOpenSlotMoves : undoOpenSlotMoves;
      const { outcome, remarks: migrationRemarks } = await endMigration(
        { monitor, operation },
        migrations,
        topology.id,
      );
      remarks.push(...migrationRemarks);
      // A migration that was cancelled returns normally, but the repair must stop.
      if (outcome === 'cancelled') throw new Cancelled();
      return;
    }
    case 'recreate':
      return recreateNode(context, step, remarks);
    case 'join':
      return joinNetwork(context, step);
    case 'renewCertificates':
      return renewCertificate(context, step);
    case 'renewSentinelId':
      return renewSentinelId(context, findNodeByName(topology, step.node.id), step.path);
    case 'settle':
      return resolveInterruptedRecreation(context, step);
    case 'release': {
      const [remainingBlockRemark] = await releasePromotionBlocks(context, topology.id, {
        waitMs: UNBLOCK_PROMOTION_TIMEOUT_MS,
      });
      if (remainingBlockRemark) throw new Failure(remainingBlockRemark.what);
      return;
    }
    case 'finishCreation':
      return finishInterruptedCreation({ monitor, operation }, topology.id);
    case 'endAddition':
      if (step.action === 'finish')
        remarks.push(...(await finishInterruptedAddition({ monitor, operation }, step.node.id)));
      else await removeUnfinishedAddition(context, step.additionId);
      return;
    case 'rebuild': {
      const ids = startableNodes(topology).map(({ id }) => id);
      for (const { what } of await startNodes({ monitor, operation }, ids)) remarks.push(what);
      await confirmNodesStarted({ monitor, operation }, ids);
      return;
    }
    case 'start': {
      const resumeRemarks =
        step.action === 'start'
          ? []
          : await resumePausedSentinels({ monitor, operation }, topology.id, [step.node.id]);
      const startOrUnpause = step.action === 'start' ? startNodes : unpauseNodes;
      const startRemarks = await startOrUnpause({ monitor, operation }, [step.node.id]);
      // Later steps change the roles that other remarks are about.
      remarks.push(
        ...[...resumeRemarks, ...startRemarks]
          .filter(({ reportsFateOfData }) => reportsFateOfData)
          .map(({ what }) => what),
      );
    }
  }
}

/**
 * The current plan that matches what the user agreed to: the same commands for the same nodes in the same order, and no
 * further loss.
 */
function findSamePlan(agreedPlan: RepairPlan, planResult: RepairPlanResult): RepairPlan | undefined {
  const currentPlans = repairPlansIn(planResult);
  const losesNoMore = ({ replicasLosingKeys = [] }: RepairPlan) =>
    replicasLosingKeys.every((id) => agreedPlan.replicasLosingKeys?.includes(id));
  return currentPlans.find((plan) => stepsKeyOf(plan) === stepsKeyOf(agreedPlan) && losesNoMore(plan));
}

const stepsKeyOf = ({ steps }: RepairPlan): string =>
  JSON.stringify(
    steps.map((step) => [
      step.kind,
      step.node.id,
      'action' in step ? step.action : '',
      formatStepCommands(step),
    ]),
  );

/**
 * Promotes a replica whose master is gone, by the least drastic method available now. With several to promote, the
 * first may restore the majority that can elect the next one.
 * @throws Failure, Cancelled
 */
async function promoteReplica(
  context: RepairStepContext,
  { node: replicaRef, masterIdToKill: kills, startsOldMasterLater: isForStart }: PromoteStep,
): Promise<void> {
  const { monitor, topology, operation, remarks } = context;
  const shard = shardOfNode(topology, replicaRef.id);
  const node = findNodeByRef(topology, replicaRef);
  const [promotion] = shard && node ? planPromotions(topology, shard, node) : [];
  if (!promotion)
    throw new Failure(text('{0} cannot be promoted: it is not responding as a replica', replicaRef.name));
  if (promotion.masterToKill && promotion.masterToKill.id !== kills)
    throw new Failure(
      text(
        '{0} is still running and may be serving clients, so it is not replaced',
        promotion.masterToKill.name,
      ),
    );
  const result = await runPromotion({ monitor, operation }, topology.id, replicaRef.id, promotion.method, {
    isBeforeOldMasterStart: isForStart,
  });
  remarks.push(...(result.remarks ?? []));
}

/** Connects a node's running container to a network. @throws LossNotAcceptedFailure, Failure, Cancelled */
async function joinNetwork(context: RepairStepContext, step: JoinNetworkStep): Promise<void> {
  const { monitor, topology, operation, remarks } = context;
  const { network, address } = step;
  const node = nodeOfStep(topology, step);
  const engine = await monitor.connect();
  const connect = () =>
    connectNetwork(engine, requireContainer(node).id, network, { address }, operation.signal);
  // The plan has protected the data of a node that could be queried.
  const reconnectRemarks = isPausedOrCutOff(node)
    ? await reconnectNode({ monitor, operation }, node, connect)
    : await connect();
  await monitor.relistTopologies();
  remarks.push(...(reconnectRemarks ?? []).map(({ what }) => what));
}

/** Restarts a sentinel without the id in its file, so that it picks a new one. @throws Failure, Cancelled */
async function renewSentinelId(context: RepairStepContext, node: NodeSnapshot, path: string): Promise<void> {
  const { monitor, operation } = context;
  const engine = await monitor.connect();
  const containerId = requireContainer(node).id;
  const file = await readRegularFile(engine, containerId, path, operation.signal);
  if (!file)
    throw new Failure(text('{0} no longer has a file {1}', node.name, path), { remedies: ['showLog'] });
  // Latin-1 preserves every byte: a password may not be valid UTF-8.
  const content = file.content.toString('latin1').replace(/^[ \t]*sentinel\s+myid\b.*$/gim, '');
  const editedFile = { ...file, path: posix.basename(path), content: Buffer.from(content, 'latin1') };
  await writeContainerFiles(engine, containerId, posix.dirname(path), [editedFile], {
    signal: operation.signal,
  });
  await restartNodes({ monitor, operation }, [node.id]);
}
