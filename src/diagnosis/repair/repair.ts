import type { Application } from '../../core/application';
import {
  catchFailure,
  describeWithCause,
  Failure,
  requireDefined,
  requireTopologyExists,
  withoutNothingChanged,
} from '../../core/model/failure';
import type { NextStartPrediction } from '../../core/model/observed/next-start';
import { LockLostFailure, type OperationContext } from '../../core/model/operation-context';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import { describeFinishedRepair } from '../../core/model/rules/repair-text';
import { type Finding, findCurrentFinding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text, withEditorWording } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { distinctBy, groupBy } from '../../core/model/util/collections';
import { proposeApply } from '../../topologies/apply/apply';
import { runOperation } from '../../topologies/run-operation';
import {
  type RepairRecheckResult,
  recheckAfterRepair,
  unintendedProblemsIn,
} from '../findings/repairs/recheck';
import { findingShortName } from '../repair-plans/finding-name';
import type { KeyConflictResolver, RepairOf, RepairPlan } from '../repair-plans/repair-plan';
import {
  findingsFingerprint,
  findingsRepairedByDefault,
  findUnagreedRisk,
  isCoveredByPlans,
  mergeRepairs,
  repairMergeKey,
} from '../repair-plans/repair-rounds';
import { type RepairStrategyChoice, StrategyNeededFailure } from '../repair-plans/strategy';
import { type RepairFollowUp, waitForRepairResult } from './check-repair';
import { findNoChangedFiles, trackMountedFiles } from './mounted-files';
import { prepareRepair } from './prepare-repair';
import {
  deliberateChoiceRemarks,
  editsForUnreadableFiles,
  examineForRepair,
  type FindingRepairPlan,
  planRepairs,
  type RepairPreview,
  type RepairRequest,
  tryPlanRepairOfFinding,
  withMoreAdvice,
} from './preview-repairs';
import { recordRepairedSettings } from './repair-record';
import { executeRepairPlan } from './run-repair';

export interface RepairOutcome extends RepairRecheckResult {
  readonly summary: Text;
  /** The findings that are gone, and what was done about each. */
  readonly repaired: readonly { readonly finding: Finding; readonly done: Text }[];
  /** The edits for the user's files or commands, where no file could be read. */
  readonly manualEdits: readonly Text[];
  /** Whether a problem returns without those edits. Edits that only follow advice are optional. */
  readonly needsManualEdits?: boolean;
  /** Undefined unless Compose has started the topology. */
  readonly nextStartPrediction?: NextStartPrediction | undefined;
  /** Whether a patch was planned before the repair, which has since changed what the files need. */
  readonly isPatchRevised?: boolean;
  /** The mounted files that changed while the servers were repaired, as paths on the engine's host. */
  readonly changedFiles: readonly string[];
  /** Backups that were made, what a restart would undo, and advice that was not followed. */
  readonly remarks: readonly Text[];
}

/**
 * Plans and runs the repair of one finding, or of all. If a key has two values, both are kept.
 * @throws Failure, StrategyNeededFailure, Cancelled
 */
export async function repairTopology(
  app: Application,
  topologyId: string,
  request: RepairRequest,
  operation: OperationContext,
): Promise<RepairOutcome> {
  return runRepairs(app, await planRepairs(app, topologyId, request), request, operation);
}

/** Far more than any known chain of problems needs. Ends a repair whose findings keep changing. */
const MAX_REPAIR_ROUNDS = 8;

/**
 * Carries out the plans that the user has agreed to. Unless the request names a finding, it then plans again, round
 * after round, until nothing is wrong, a round changes nothing, or only repairs with a new risk are left.
 * @param resolveConflict chooses which of two values of a key to keep; by default, both are kept
 * @throws Failure if the first plan fails; the failure of a later one is a remark of the result. Cancelled
 */
export async function runRepairs(
  app: Application,
  {
    examinedTopology: topologyBefore,
    plans,
    remainingProblems: remaining,
    remarks: previewRemarks,
    nextStartPrediction: plannedNextStart,
  }: RepairPreview,
  { findingNameOrId: requestedFinding, strategy, patchesFiles, ignoredRuleIds: ignore }: RepairRequest,
  operation: OperationContext,
  resolveConflict: KeyConflictResolver = async () => 'leave',
): Promise<RepairOutcome> {
  // A loss that was not accepted must not hold up the other repairs.
  const skippedLossyPlans =
    requestedFinding === undefined && !operation.acceptLoss
      ? plans.filter(({ plan }) => plan.lossesNeedingConsent)
      : [];
  const agreedPlans = plans.filter((one) => !skippedLossyPlans.includes(one));
  const run: RepairRun = {
    app,
    topologyBefore,
    operation,
    resolveConflict,
    strategy,
    agreedPlans: agreedPlans.map(({ plan }) => plan),
    repairsNewFindings: requestedFinding === undefined,
    hasFilesToFix: patchesFiles === true && Boolean(plannedNextStart?.problems.length),
    appliedPlans: [],
    remarks: [],
    latestRecheck: recheckAfterRepair(
      topologyBefore,
      topologyBefore,
      [...findingsOf(skippedLossyPlans), ...remaining],
      [],
    ),
  };
  const findChangedFiles =
    agreedPlans.length > 0 ? await trackMountedFiles(app.monitor, topologyBefore) : findNoChangedFiles;
  try {
    const stopReason = await tryRound(run, agreedPlans, 1);
    const initialFindings = [...findingsOf(plans), ...remaining];
    if (stopReason) run.remarks.push(stopReason);
    else if (run.repairsNewFindings && plans.length > 0)
      run.remarks.push(...(await runLaterRounds(run, initialFindings)));
  } catch (error) {
    // There is no result, but the user still needs the names of backups and changed files, and the edits to make.
    const { remarks } = await findChangedFiles();
    for (const remark of distinctTexts([
      ...run.remarks,
      ...editsForUnreadableFiles(run.appliedPlans, undefined),
      ...remarks,
    ]))
      operation.reportStep(remark);
    throw withRemarks(error, remarks);
  }
  const fileChanges = await findChangedFiles();
  // A deliberate choice may have become visible only during the repair, such as that of a replica which was stopped.
  const deliberateChoiceNotes =
    requestedFinding === undefined ? deliberateChoiceRemarks(run.latestRecheck.advisoryFindings) : [];
  const result = toOutcome(run.appliedPlans, run.latestRecheck, [
    ...run.remarks,
    ...fileChanges.remarks,
    ...previewRemarks,
    ...deliberateChoiceNotes,
  ]);
  const { examinedTopology: topology, remainingProblems: problems, advisoryFindings: advice } = result;
  const mustPersist = ({ severity }: Finding): boolean =>
    requestedFinding !== undefined || severity !== 'info';
  const nextStart =
    run.appliedPlans.length === 0 && plannedNextStart
      ? plannedNextStart
      : await app.featureHooks.predictNextComposeStart(
          app,
          { topology, findings: [...problems, ...advice] },
          findingsOf(plans).filter(mustPersist),
          ignore,
        );
  const persistentPlans = run.appliedPlans.filter(({ finding }) => mustPersist(finding));
  return {
    ...result,
    nextStartPrediction: nextStart,
    isPatchRevised:
      plannedNextStart?.patch !== undefined && plannedNextStart.patch.diff !== nextStart?.patch?.diff,
    changedFiles: fileChanges.hostPaths,
    manualEdits: editsForUnreadableFiles(run.appliedPlans, nextStart),
    needsManualEdits: editsForUnreadableFiles(persistentPlans, nextStart).length > 0,
  };
}

/** Steps are not shown everywhere. Callers tell the kinds of Failure apart, so only a plain one is replaced. */
function withRemarks(error: unknown, remarks: readonly Text[]): unknown {
  if (!(error instanceof Failure) || error.constructor !== Failure || remarks.length === 0) return error;
  return withMoreAdvice(error, remarks, '\n');
}

interface RepairRun {
  readonly app: Application;
  readonly topologyBefore: TopologySnapshot;
  readonly operation: OperationContext;
  readonly resolveConflict: KeyConflictResolver;
  readonly strategy: RepairStrategyChoice;
  readonly agreedPlans: readonly RepairPlan[];
  /** Whether problems that turn up are repaired too. */
  readonly repairsNewFindings: boolean;
  /** Whether the files are to be patched, which may solve problems that no repair of the servers can. */
  readonly hasFilesToFix: boolean;
  readonly appliedPlans: FindingRepairPlan[];
  readonly remarks: Text[];
  latestRecheck: RepairRecheckResult;
  /** The plans for the next round, set if the latest recheck ended early because there is more to repair. */
  nextPlans?: UnpreviewedPlans | undefined;
}

interface UnpreviewedPlans {
  readonly plans: readonly FindingRepairPlan[];
  /** Why the other problems are left alone. */
  readonly obstacles: readonly Text[];
}

/**
 * @param initialFindings the findings before the first round
 * @returns why the repair stopped although repairable problems are left
 */
async function runLaterRounds(run: RepairRun, initialFindings: readonly Finding[]): Promise<readonly Text[]> {
  const earlierFingerprints = new Set(
    run.appliedPlans.length > 0
      ? [findingsFingerprint(initialFindings), findingsFingerprint(unintendedProblemsIn(initialFindings))]
      : [],
  );
  for (let round = 2; !run.latestRecheck.isResolved; round++) {
    const { examinedTopology, advisoryFindings: advice } = run.latestRecheck;
    // If no problem is left and it is still not healthy, advice may be about the reason, such as a replica that is gone.
    const remaining =
      run.latestRecheck.remainingProblems.length > 0 ? run.latestRecheck.remainingProblems : advice;
    const { plans, obstacles } =
      run.nextPlans ?? (await planUnpreviewedRepairs(run, remaining, examinedTopology));
    run.nextPlans = undefined;
    if (plans.length === 0) return obstacles;
    if (earlierFingerprints.has(findingsFingerprint(remaining)))
      return [...obstacles, text('The repair stopped, because its last round changed nothing.')];
    if (round > MAX_REPAIR_ROUNDS)
      return [
        ...obstacles,
        text('The repair stopped after {0} rounds, because new problems keep appearing.', MAX_REPAIR_ROUNDS),
      ];
    earlierFingerprints.add(findingsFingerprint(remaining));
    run.operation.reportStep(text('Round {0}: repairing what is left', round));
    const stopReason = await tryRound(run, plans, round);
    if (stopReason) return [stopReason];
  }
  return [];
}

/**
 * Runs a round. Once anything was repaired, a failure must not hide that, so it becomes part of the result.
 * @returns why the round stopped; undefined if it did not
 */
async function tryRound(
  run: RepairRun,
  plans: readonly FindingRepairPlan[],
  round: number,
): Promise<Text | undefined> {
  try {
    await runRound(run, plans, round > 1);
    return undefined;
  } catch (error) {
    const isTotalFailure = round === 1 && run.appliedPlans.length === 0 && !run.hasFilesToFix;
    if (!(error instanceof Failure) || error instanceof LockLostFailure || isTotalFailure) throw error;
    const { topology, findings } = await examineForRepair(run.app, run.topologyBefore.id);
    run.latestRecheck = recheckAfterRepair(run.topologyBefore, topology, findings, findingsOf(plans));
    return text('The repair stopped in round {0}: {1}', round, explanationOf(error, '\n'));
  }
}

/** Describes a failure for a result. The result lists what was changed, so any claim that nothing was is removed. */
function explanationOf({ what, why, next }: Failure, separator = '. '): Text {
  const cause = describeWithCause({ what: withoutNothingChanged(what) ?? what, why });
  const advice = withoutNothingChanged(next);
  return advice ? joinTexts([cause, advice], separator) : cause;
}

/** Plans for problems that no preview has shown. */
async function planUnpreviewedRepairs(
  run: RepairRun,
  findings: readonly Finding[],
  examinedTopology: TopologySnapshot,
): Promise<UnpreviewedPlans> {
  const plans: FindingRepairPlan[] = [];
  const obstacles: Text[] = [];
  for (const finding of findingsRepairedByDefault(findings)) {
    const pendingPlan = tryPlanRepairOfFinding(
      run.app,
      examinedTopology,
      finding,
      strategyForLaterRounds(run),
    );
    const planResult = await pendingPlan.catch(catchFailure((failure) => failure));
    const obstacle =
      planResult instanceof Failure ? refusalRemark(planResult, finding) : riskRemark(planResult, run);
    if (obstacle) obstacles.push(text('{0}. {1}', finding.what, obstacle));
    else if (!(planResult instanceof Failure)) plans.push(planResult);
  }
  return { plans, obstacles };
}

const refusalRemark = (refusal: Failure, finding: Finding): Text =>
  refusal instanceof StrategyNeededFailure
    ? withEditorWording(
        text(
          'This needs your decision: repair {0} with {1} ({2}).',
          findingShortName(finding),
          userActionTitle('chooseStrategy'),
          refusal.strategies.map(({ name }) => name).join(', '),
        ),
        text('This needs your decision: choose Repair… on this finding in the dashboard.'),
      )
    : explanationOf(refusal);

/** A strategy's position is dropped, because it referred to the list that the user saw. */
const strategyForLaterRounds = ({ strategy }: RepairRun): RepairStrategyChoice =>
  typeof strategy === 'string' ? strategy : undefined;

function riskRemark(
  { finding, plan }: FindingRepairPlan,
  { agreedPlans, appliedPlans }: RepairRun,
): Text | undefined {
  const loss = joinTexts(plan.lossesNeedingConsent ?? [], ' ');
  if (loss)
    return withEditorWording(
      text(
        '{0} To go ahead, repair {1} with {2}.',
        loss,
        findingShortName(finding),
        userActionTitle('acceptLoss'),
      ),
      text('{0} To go ahead, choose Repair… on this finding in the dashboard.'),
    );
  const risk = findUnagreedRisk(plan, agreedPlans);
  if (
    risk &&
    appliedPlans.some((one) => findingsFingerprint([one.finding]) === findingsFingerprint([finding]))
  )
    return text('Its repair was carried out, but did not solve it.');
  return (
    risk &&
    withEditorWording(
      text(
        'This problem is repaired only if you specify it by name ({0}), because the repair has a drawback: {1}',
        findingShortName(finding),
        risk,
      ),
      text(
        'This problem is repaired only if you choose Repair… on it in the dashboard, because the repair has a drawback: {1}',
      ),
    )
  );
}

/**
 * Runs plans one after another, and those that do the same on different nodes together.
 * @param isUnpreviewed whether no preview has shown the plans. They then take no new risk, and no accepted loss extends
 * to them
 */
async function runRound(
  run: RepairRun,
  plans: readonly FindingRepairPlan[],
  isUnpreviewed = false,
): Promise<void> {
  const { app, topologyBefore, agreedPlans } = run;
  const operation = isUnpreviewed ? { ...run.operation, acceptLoss: false } : run.operation;
  const isAllowed = (plan: RepairPlan): boolean =>
    !isUnpreviewed || findUnagreedRisk(plan, agreedPlans) === undefined;
  const canContinueWith: RepairFollowUp['canContinueWith'] = async (lastingFindings, examinedTopology) => {
    const nextPlans = await planUnpreviewedRepairs(run, lastingFindings, examinedTopology);
    if (nextPlans.plans.length > 0) run.nextPlans = nextPlans;
    return run.nextPlans !== undefined;
  };
  const groups: FindingRepairPlan[][] = groupBy(plans, (one) => repairMergeKey(one.plan.repair) ?? one);
  // Finishing a change needs a sound topology, so the other leftovers of its process are repaired first.
  const orderOf = ([one]: FindingRepairPlan[]): number => Number(one?.plan.repair.kind === 'finishChange');
  groups.sort((a, b) => orderOf(a) - orderOf(b));
  let hasChanged = false;
  for (let group = groups.shift(); group; group = groups.shift()) {
    const currentPlans = hasChanged
      ? await planAgain(run, group, isUnpreviewed ? strategyForLaterRounds(run) : run.strategy)
      : group;
    const plan = await planMergedRepair(run, currentPlans);
    const followUp = {
      isNextRepairPlanned: groups.length > 0,
      ...(run.repairsNewFindings && { canContinueWith }),
    };
    if (plan && isAllowed(plan)) {
      const joinedPlans = currentPlans.map((one) => ({ ...one, plan }));
      run.latestRecheck = await runPlanAndRecheck(run, joinedPlans, plan, followUp, operation);
      hasChanged = true;
    } else if (currentPlans.length > 1) {
      groups.unshift(...currentPlans.map((one) => [one]));
    } else if (groups.length === 0) {
      run.latestRecheck = await waitForRepairResult(
        app,
        topologyBefore,
        findingsOf(group),
        followUp,
        operation,
      );
    }
  }
}

/** An earlier repair may have solved a problem, or changed what its repair would have to do. */
async function planAgain(
  { app, agreedPlans }: RepairRun,
  group: readonly FindingRepairPlan[],
  strategy: RepairStrategyChoice,
): Promise<FindingRepairPlan[]> {
  const { topology, findings } = await examineForRepair(app, requireDefined(group[0]).examinedTopology.id);
  const plans: FindingRepairPlan[] = [];
  for (const { finding, plan } of group) {
    const stillPresent = findCurrentFinding(findingsRepairedByDefault(findings), finding.id);
    const planResult = stillPresent && (await tryPlanRepairOfFinding(app, topology, stillPresent, strategy));
    if (!planResult || planResult instanceof Failure) continue;
    if (
      planResult.plan.repair.kind === plan.repair.kind &&
      mayReplacePlans(planResult.plan, [plan], agreedPlans)
    )
      plans.push(planResult);
  }
  return plans;
}

/** One plan that does what all of these do; undefined if there are none, or if they have to run one by one. */
async function planMergedRepair(
  { app, agreedPlans }: RepairRun,
  group: readonly FindingRepairPlan[],
): Promise<RepairPlan | undefined> {
  const [first, ...others] = group;
  if (!first || others.length === 0) return first?.plan;
  const plans = group.map(({ plan }) => plan);
  if (new Set(plans.map(({ repair }) => repairMergeKey(repair))).size > 1) return undefined;
  const repair = mergeRepairs(
    first.plan.repair,
    others.map(({ plan }) => plan.repair),
  );
  const mergedPlan = await prepareRepair(app, first.examinedTopology.id, repair);
  return mergedPlan.kind === 'repair' && mayReplacePlans(mergedPlan, plans, agreedPlans)
    ? mergedPlan
    : undefined;
}

/** Beyond the plans that it replaces, a plan may do only what a later round could do without asking. */
const mayReplacePlans = (
  plan: RepairPlan,
  replacedPlans: readonly RepairPlan[],
  agreedPlans: readonly RepairPlan[],
): boolean => isCoveredByPlans(plan, replacedPlans) || findUnagreedRisk(plan, agreedPlans) === undefined;

/** Applies an interrupted change again, with all checks of `apply`. @returns remarks */
async function reapplyInterruptedChange(
  { app, topologyBefore }: RepairRun,
  repair: RepairOf<'finishChange'>,
  operation: OperationContext,
): Promise<readonly Text[]> {
  await app.monitor.relistTopologies();
  const planResult = await prepareRepair(app, topologyBefore.id, repair);
  if (planResult.kind === 'cannot') throw new Failure(planResult.why);
  const topology = requireTopologyExists(app.monitor.store.get(topologyBefore.id));
  const proposal = await proposeApply(app, topology, repair.request, operation);
  // The plan of the repair has shown no loss, so none was accepted.
  const applyResult = await proposal.run({ ...operation, acceptLoss: false }).catch((error: unknown) => {
    if (!(error instanceof LossNotAcceptedFailure)) throw error;
    throw new Failure(error.what, { next: text('To go ahead, apply the change again.'), cause: error });
  });
  return applyResult.remarks;
}

async function runPlanAndRecheck(
  run: RepairRun,
  findingPlans: readonly FindingRepairPlan[],
  plan: RepairPlan,
  followUp: RepairFollowUp,
  operation: OperationContext,
): Promise<RepairOutcome> {
  const { app, topologyBefore, resolveConflict } = run;
  const findings = findingsOf(findingPlans);
  const describeEnd = ({ isResolved: resolved, summary }: RepairOutcome) =>
    ({ severity: resolved ? 'good' : 'warning', what: summary }) as const;
  const operationOptions = {
    progressTitle: text('Repairing {0}', topologyBefore.name),
    activityEntry: {
      nodes: [...new Set(findings.flatMap(({ nodes }) => nodes))],
      actionsShownAsSteps: ['slotMove'] as const,
      describeOutcome: describeEnd,
    },
  };
  // A change takes the lock itself.
  const changeRemarks =
    plan.repair.kind === 'finishChange' && (await reapplyInterruptedChange(run, plan.repair, operation));
  return runOperation(app, topologyBefore, operationOptions, operation, async (repairOperation) => {
    const examinedTopology = findingPlans[0]?.examinedTopology ?? topologyBefore;
    const reason =
      run.repairsNewFindings && findings.every(({ severity }) => severity === 'info') ? 'advice' : 'repair';
    await recordRepairedSettings(app, examinedTopology, plan, reason);
    const remarks =
      changeRemarks ||
      (await executeRepairPlan({ ...app, resolveConflict }, topologyBefore.id, plan, repairOperation));
    run.remarks.push(...remarks);
    run.appliedPlans.push(...findingPlans);
    return toOutcome(
      findingPlans,
      await waitForRepairResult(app, topologyBefore, findings, followUp, repairOperation),
      remarks,
    );
  });
}

function toOutcome(
  appliedPlans: readonly FindingRepairPlan[],
  recheckResult: RepairRecheckResult,
  remarks: readonly Text[],
): RepairOutcome {
  const solvedPlans = appliedPlans.filter(
    ({ finding }) => !findCurrentFinding(recheckResult.remainingProblems, finding.id),
  );
  // A finding may have taken two rounds.
  const repaired = groupBy(solvedPlans, ({ finding }) => finding.id).map(([{ finding, plan }]) => ({
    finding,
    done: describeCompletedPlan(plan),
  }));
  const doneSummary = joinTexts(distinctTexts(repaired.map((one) => one.done)), '. ');
  const result = {
    ...recheckResult,
    repaired,
    remarks: distinctTexts(remarks),
    manualEdits: [],
    changedFiles: [],
  };
  if (recheckResult.isResolved)
    return { ...result, summary: doneSummary ?? text('There is nothing to repair') };
  if (doneSummary) return { ...result, summary: text('{0}, but problems remain', doneSummary) };
  const summary =
    appliedPlans.length > 0
      ? text('The repair did not solve the problem')
      : text('Nothing can be repaired automatically');
  return { ...result, summary };
}

const findingsOf = (plans: readonly FindingRepairPlan[]): Finding[] => plans.map(({ finding }) => finding);

const distinctTexts = (texts: readonly Text[]): Text[] => distinctBy(texts, (one) => JSON.stringify(one));

function describeCompletedPlan({ repair, steps }: RepairPlan): Text {
  const namesOf = (stepList: RepairPlan['steps']) => stepList.map(({ node }) => node.name);
  const promotions = steps.filter(({ kind }) => kind === 'takeOver');
  if (repair.kind !== 'startNodes' || promotions.length === 0)
    return describeFinishedRepair(repair, namesOf(steps));
  const starts = steps.filter(({ kind }) => kind === 'start');
  return text('Promoted {0} and started {1}', namesOf(promotions).join(', '), namesOf(starts).join(', '));
}
