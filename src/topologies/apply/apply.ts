import type { Application } from '../../core/application';
import { takeOperationLease } from '../../core/locks/operation-lease';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { ALL_SLOTS, nodeRemovalEffects, nodeRestartEffects } from '../../core/model/health/effects';
import { serverVersionOf } from '../../core/model/images/server-version';
import type { ClientProgramImpact } from '../../core/model/observed/program-impact';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { nodeIdsOf } from '../../core/model/rules/rule';
import type { OperationEffects, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { joinTexts, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { waitForPublishedPortsOrNotify } from '../create/published-ports';
import { waitForLoadedTopology } from '../loaded-topology';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { movedImageTagRemarks } from '../servers/running-image';
import { makeTopologyPermanent } from '../temporary/keep-topology';
import {
  type ApplyPlan,
  type ApplySpecResult,
  applyStepKindsOf,
  describeDifference,
  nodesRemovedBy,
  planChangesAnything,
  type SpecDifference,
} from './apply-plan';
import {
  applyPlanRemarks,
  describeApplyDisruption,
  describeApplySteps,
  effectiveDifferences,
  unappliedSettingRemarks,
} from './describe-plan';
import { applyGoalOf, findSpecDifferences, portDifferences } from './differences';
import { differsOnAnyNode, directivesCoveredByGoal, editedDirectives, planApply } from './plan-apply';
import { prepareApply } from './prepare-apply';
import { readRunningSettings, testSettingsOnTrialServer } from './read-settings';
import { testRollingRestart } from './rolling-restart/check-restart';
import type { RestartTestResult } from './rolling-restart/restart-plan';
import { runApply } from './run-apply';
import { configLinesForDirectives, guessWantedSetting, wantedSettingValue } from './settings';
import type { ApplyRequest } from './wanted-spec';

/** A plan whose settings and version were tried on temporary servers. */
interface CheckedChange {
  readonly request: ApplyRequest;
  readonly plan: ApplyPlan;
  /** Undefined if no node restarts. */
  readonly restartTestResult: RestartTestResult | undefined;
  readonly unappliedRemarks: readonly Text[];
}

/**
 * Remarks on the parts of a request that the topology will not have afterwards.
 * @throws Failure, Cancelled
 */
async function describeUnappliedParts(
  monitor: ServerAndContainerAccess,
  request: ApplyRequest,
  plan: ApplyPlan,
): Promise<Text[]> {
  // A topology file says `redis:8` every time it is applied. That is no request for the newest image with this tag.
  const asksForImage = request.omitted === 'keep' && request.fields.image !== undefined;
  const movedTagNotice = asksForImage
    ? await movedImageTagRemarks(monitor, plan.topology, plan.goal.wantedSpec.image)
    : [];
  return [
    ...unappliedSettingRemarks(plan),
    ...portDifferences(plan.topology, request).map(({ field, from, to }) =>
      text(
        '{0} is not applied, because the ports of a topology cannot be changed. Set it back to {1}, or use {2} for a new topology with a copy of the data (--copy-to).',
        field,
        from,
        to,
      ),
    ),
    ...movedTagNotice.map((remark) =>
      text('{0} To switch to the new image, specify it with a more exact tag or with its digest.', remark),
    ),
  ];
}

/** Changes a topology as planned, all under one lock. @throws LossNotAcceptedFailure, Failure, Cancelled */
async function applyChange(
  app: Application,
  { request, plan: agreedPlan, restartTestResult: restartCheck, unappliedRemarks }: CheckedChange,
  operation: OperationContext,
): Promise<ApplySpecResult> {
  const { monitor, migrations } = app;
  const { topology } = agreedPlan;
  const differences = effectiveDifferences(agreedPlan);
  const unmetMessage = text('{0} was not changed as requested', topology.name);
  await makeTopologyPermanent(app, topology, operation);
  if (!planChangesAnything(agreedPlan))
    return {
      hasChanged: false,
      differences,
      summary:
        unappliedRemarks.length > 0 ? unmetMessage : text('{0} is already as requested', topology.name),
      remarks: unappliedRemarks,
      programImpacts: [],
    };
  const doing = text('Changing {0}', topology.name);
  const differenceList = joinTexts(differences.map(describeDifference), '; ');
  const isOverriddenByServers = !differenceList && agreedPlan.differences.length > 0;
  const isResumed = !differenceList || differences.some(({ from, to }) => from === to);
  const successMessage = isResumed
    ? text('Finished the interrupted change of {0}', topology.name)
    : text('Changed {0} ({1})', topology.name, differenceList);
  const summary = isOverriddenByServers ? unmetMessage : successMessage;
  const entry = {
    nodes: nodeIdsOf(topology.nodes),
    actionsShownAsSteps: ['making', 'start', 'end', 'removal', 'slotMove'] as const,
    describeOutcome: ({ remarks }: ApplySpecResult) => {
      const joinedRemarks = joinTexts(remarks, ' ');
      return {
        severity: 'good' as const,
        what: joinedRemarks ? text('{0}. {1}', summary, joinedRemarks) : summary,
      };
    },
  };
  const effects = effectsOfApply(agreedPlan);
  return runOperation(
    app,
    topology,
    { progressTitle: doing, intendedEffects: effects, activityEntry: entry },
    operation,
    async (context) => {
      const plan = await prepareApply({ monitor, operation: context }, topology.id, request, agreedPlan);
      if (!matchesAgreedPlan(plan, agreedPlan))
        throw new Failure(text('{0} has changed since the plan was made', topology.name), {
          next: text('Nothing was changed.'),
          remedies: ['retry'],
        });
      let programs: readonly ClientProgramImpact[] = [];
      const onPrograms = (impacts: readonly ClientProgramImpact[]): void => {
        programs = impacts;
        context.onProgramImpacts?.(impacts);
      };
      const operationLease = await takeOperationLease(await monitor.connect(), topology.id, monitor.log);
      // A seed is a path on this machine, and is loaded only once.
      const repeatableRequest = { ...request, fields: { ...request.fields, seed: undefined } };
      const resumeInfo = { creator: operationLease.creator, request: repeatableRequest };
      const options = {
        monitor,
        migrations,
        restartTestResult: restartCheck,
        resumeInfo,
        blockBudgetMs: app.maxBlockingCallMs(),
      };
      const slotsMove = differences.some(({ field }) => field === 'masters');
      const apply = () => runApply(options, plan, context);
      const result = await app.featureHooks
        .observeClientPrograms(
          app,
          plan.topology,
          doing,
          { ...context, onProgramImpacts: onPrograms },
          apply,
          {
            slotsMove,
          },
        )
        .finally(() => operationLease.release());
      await waitForPublishedPortsOrNotify(app, topology.id, context);
      const changed = !isOverriddenByServers || plan.steps.length > 0;
      return {
        ...result,
        hasChanged: changed,
        differences,
        summary,
        programImpacts: programs,
        remarks: [...unappliedRemarks, ...result.remarks],
      };
    },
  );
}

/** Whether a plan has the same goal as the one that the user saw, and restarts and removes no more. */
function matchesAgreedPlan(plan: ApplyPlan, agreedPlan: ApplyPlan): boolean {
  const fields = agreedPlan.differences.map(({ field }) => field);
  // After an interruption, the servers may still be settling, which shows up in other fields.
  const isResumed = agreedPlan.topology.unfinishedChange !== undefined;
  return (
    deepEqual(plan.goal.wantedSpec, agreedPlan.goal.wantedSpec) &&
    (isResumed || plan.differences.every(({ field }) => fields.includes(field))) &&
    (applyStepKindsOf(agreedPlan).has('restart') || !applyStepKindsOf(plan).has('restart')) &&
    nodesRemovedBy(plan).length <= nodesRemovedBy(agreedPlan).length
  );
}

export interface ApplyProposal extends Proposal<ApplySpecResult> {
  readonly differences: readonly SpecDifference[];
  readonly disruptionSummary: readonly Text[];
  readonly wantedSpec: Spec;
  /** False if there is nothing to confirm. */
  readonly hasChanges: boolean;
  /** The losses that `run` refuses without `acceptLoss`. These are also the first remarks. */
  readonly losses: readonly Text[];
  readonly lossAvoidanceAdvice: Text | undefined;
}

/** Plans to make a running topology match a request. May pull an image. @throws CannotChangeInPlaceFailure, Failure, Cancelled */
export async function proposeApply(
  app: Application,
  topology: TopologySnapshot,
  request: ApplyRequest,
  operation: OperationContext,
): Promise<ApplyProposal> {
  assertActionPossible(topology, 'apply');
  const loadedTopology = await waitForLoadedTopology(app, topology, 'apply', operation);
  const plan = await prepareApply({ monitor: app.monitor, operation }, loadedTopology.id, request);
  const unappliedRemarks = await describeUnappliedParts(app.monitor, request, plan);
  const restart = plan.steps.find((step) => step.kind === 'restart');
  const operationOptions = {
    progressTitle: text('Checking {0}', loadedTopology.name),
    leavesNoUserChanges: true,
  };
  // Locked, because the check writes and deletes snapshots on the nodes, as backups and restarts do.
  const restartCheck =
    restart &&
    (await runOperation(app, loadedTopology, operationOptions, operation, (context) =>
      testRollingRestart({ monitor: app.monitor, operation: context }, loadedTopology.id, restart.change),
    ));
  const hasChanges = planChangesAnything(plan);
  const differences = effectiveDifferences(plan);
  const unchangedTitle =
    unappliedRemarks.length > 0
      ? text('{0} cannot be changed as requested', topology.name)
      : text('{0} is already as requested', topology.name);
  const leadingRemarks = [...plan.losses, ...differences.map(describeDifference), ...unappliedRemarks];
  const checkRemarks = restartCheck?.consequences ?? [];
  const downgradeRemarks =
    restartCheck?.canDowngrade === false
      ? [text('To downgrade, restore the backup from before the change into a new topology.')]
      : [];
  return {
    title: hasChanges ? text('Change {0}?', topology.name) : unchangedTitle,
    remarks: [
      ...leadingRemarks,
      ...(restartCheck?.trialRemarks ?? []),
      ...checkRemarks,
      ...downgradeRemarks,
      ...applyPlanRemarks(plan),
    ],
    disruptionSummary: [
      ...leadingRemarks,
      ...describeApplyDisruption(plan),
      ...checkRemarks,
      ...applyPlanRemarks(plan),
    ],
    stepLines: describeApplySteps(plan),
    differences: [...differences, ...portDifferences(plan.topology, request)],
    wantedSpec: plan.goal.wantedSpec,
    hasChanges,
    losses: plan.losses,
    lossAvoidanceAdvice: plan.lossAvoidanceAdvice,
    run: (context) =>
      applyChange(app, { request, plan, restartTestResult: restartCheck, unappliedRemarks }, context),
  };
}

/**
 * The differences that a plan for a request would have, including those that cannot be applied. Nodes that do not respond
 * are judged by the topology's spec. Needs no lock.
 * @throws Failure, Cancelled
 */
export async function readSpecDifferences(
  { monitor }: Application,
  listedTopology: TopologySnapshot,
  request: ApplyRequest,
): Promise<SpecDifference[]> {
  const topology = await monitor.queryNodesOrThrow(listedTopology.id, { retry: true });
  const goal = applyGoalOf(topology, request);
  const portChanges = portDifferences(listedTopology, request);
  const [serverFacts] = topology.nodes.flatMap(({ pollResult }) =>
    pollResult.kind === 'data' ? [pollResult.server] : [],
  );
  const version = serverFacts && serverVersionOf(serverFacts);
  if (!version || topology.spec?.shape !== goal.wantedSpec.shape || topology.state !== 'complete')
    return [...findSpecDifferences(topology, goal), ...portChanges];
  // A directive that the user has edited is a difference already,
  // so it is not tried on a server: the present image may not even know it.
  const editedDirectiveNames = editedDirectives(topology, goal);
  const directives = directivesCoveredByGoal(topology, goal).filter(
    (name) => !editedDirectiveNames.includes(name),
  );
  const lines = configLinesForDirectives(goal.currentSpec, version, directives);
  let settings = directives.map((name) => guessWantedSetting(name, lines));
  let runningSettings = await readRunningSettings(monitor, topology, settings);
  // Starting a server takes a second, so that is only done if a value may just be spelled differently.
  if (
    settings.some((setting) =>
      differsOnAnyNode(runningSettings.data, setting.name, wantedSettingValue(setting)),
    )
  ) {
    const operation = { signal: NEVER_ABORTED, reportStep() {} };
    settings = await testSettingsOnTrialServer(
      { monitor, topology, operation },
      goal.currentSpec,
      directives,
    );
    runningSettings = await readRunningSettings(monitor, topology, settings);
  }
  return [...planApply(runningSettings, goal, settings).differences, ...portChanges];
}

/**
 * The effects of applying a plan. Added nodes show no symptoms until they have joined, which is a running operation of
 * its own.
 */
function effectsOfApply(plan: ApplyPlan): OperationEffects {
  const { topology } = plan;
  const kinds = applyStepKindsOf(plan);
  const removedNodeIds = nodeIdsOf(nodesRemovedBy(plan));
  return {
    ...(removedNodeIds.length > 0 && nodeRemovalEffects(topology, removedNodeIds)),
    ...(kinds.has('restart') && nodeRestartEffects(topology, nodeIdsOf(topology.nodes))),
    ...(kinds.has('moveSlots') && { slots: ALL_SLOTS }),
  };
}
