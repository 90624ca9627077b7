/** The output of `repair`: the outcome, what was done, what is left, the patch, and the next command. */

import {
  describeNextStartCaveat,
  describePatchCaveat,
  describeStepsAfterPatch,
  patchedFileNames,
  UNCHECKED_WITHOUT_COMPOSE_MESSAGE,
} from '../../compose/describe-start';
import { isFindingFixedByPatch } from '../../compose/fixed-by-patch';
import { conditionLeftByRepair } from '../../core/model/conditions';
import { isUnsavedConfigRemark } from '../../core/model/config/saving';
import { formatFailure } from '../../core/model/failure';
import type { ComposePatch } from '../../core/model/observed/next-start';
import { quoteShellArg } from '../../core/model/quoting';
import type { Finding } from '../../core/model/rules/rule';
import { describeFindingGroup, groupSimilarFindings, withoutSymptoms } from '../../core/model/rules/symptoms';
import type { HealthLevel, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import {
  editsForUnreadableFiles,
  type FindingRepairPlan,
  previewStepsOf,
  type RepairPreview,
  type RepairRequest,
} from '../../diagnosis/repair/preview-repairs';
import type { RepairOutcome } from '../../diagnosis/repair/repair';
import { mergeMessagesByNodes } from '../../diagnosis/repair-plans/merge-by-nodes';
import { describeNodeCommandSteps } from '../../topologies/failover/failover-plan';
import { hasRepairSucceeded, type RepairFileOutcome } from '../compose/file-outcome';
import { nextStartWarningLines, patchLines } from '../compose/next-start-lines';
import { failureLines, suggestedCommandLines, translateForCli } from '../core/advice';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapIfTerminal } from '../core/wrap-lines';
import { findingLines } from './finding-lines';

/** The user's arguments, as far as the next command has to repeat them. */
export interface RepairCallInfo
  extends Pick<RepairRequest, 'findingNameOrId' | 'strategy' | 'ignoredRuleIds'> {
  readonly name: string;
  readonly isBrief: boolean;
  /** Whether long plans are shortened. */
  readonly shortensPlans: boolean;
}

const MAX_BRIEF_STEPS = 6;

const ignoreArgs = ({ ignoredRuleIds: ignore = [] }: RepairCallInfo): string[] =>
  ignore.length > 0 ? ['--ignore', ignore.join()] : [];

const outcomeLines = (level: HealthLevel, message: string): string[] =>
  wrapIfTerminal(message, `${STATUS_SYMBOLS[level]} `);

const remarkLines = (remarks: readonly Text[]): string[] =>
  remarks.flatMap((one) => wrapIfTerminal(renderForCli(one)));

const joinedRemarkLines = (remarks: readonly Text[], { nodes }: TopologySnapshot): string[] =>
  remarkLines(mergeMessagesByNodes(remarks, (word) => nodes.some(({ name }) => name === word)));

/** Each cause once, with its nodes. */
const causeLines = (lead: string, findings: readonly Finding[], { nodes }: TopologySnapshot): string[] =>
  groupSimilarFindings(findings, nodes).flatMap((similarFindings) =>
    wrapIfTerminal(`${lead}: ${renderForCli(describeFindingGroup(similarFindings, nodes))}`, '  '),
  );

const editLines = (edits: readonly Text[]): string[] =>
  edits.length === 0
    ? []
    : [
        'For the repair to last, change this yourself:',
        // Each begins with the names of nodes or of their services.
        ...mergeMessagesByNodes(edits, () => true).flatMap((edit) =>
          wrapIfTerminal(renderForCli(edit), '  '),
        ),
      ];

/** The findings that a repair has left, or would leave. */
interface RepairRemainder {
  readonly call: RepairCallInfo;
  readonly fileOutcome: RepairFileOutcome;
  readonly examinedTopology: TopologySnapshot;
  readonly remainingFindings: readonly Finding[];
  /** The findings that stay only until the patch takes effect. Their own advice would not help. */
  readonly findingsAwaitingPatch: readonly Finding[];
  /** The other findings that remain. */
  readonly unresolvedFindings: readonly Finding[];
}

function remainderOf(
  repair: RepairPreview | RepairOutcome,
  fileOutcome: RepairFileOutcome,
  call: RepairCallInfo,
): RepairRemainder {
  const { remainingProblems: remaining, examinedTopology } = repair;
  const { nextStart, writeFailure: failure } = fileOutcome;
  const causesFixedByPatch = remaining.filter(
    (finding) => nextStart?.patch && !failure && isFindingFixedByPatch(finding, nextStart.problems),
  );
  const awaitingPatch = remaining.filter((one) =>
    causesFixedByPatch.some(({ id }) => id === one.id || id === one.causedBy),
  );
  const unresolved = remaining.filter((finding) => !awaitingPatch.includes(finding));
  return {
    call,
    fileOutcome,
    examinedTopology,
    remainingFindings: remaining,
    findingsAwaitingPatch: awaitingPatch,
    unresolvedFindings: unresolved,
  };
}

/**
 * The outcome if nothing was repaired on the running servers.
 * @param result of the attempt, which may have changed them; undefined for a plan
 */
function unrepairedHeadlineLines(
  { fileOutcome, remainingFindings: remaining, findingsAwaitingPatch, unresolvedFindings }: RepairRemainder,
  result?: RepairOutcome,
): string[] {
  const attemptSummary = result?.summary;
  const { nextStart, writtenPatch, areFilesFixed } = fileOutcome;
  if (writtenPatch) {
    const changedMessage = `Changed ${patchedFileNames(writtenPatch)}`;
    if (!areFilesFixed) return outcomeLines('warning', `${changedMessage}, but problems remain.`);
    if (unresolvedFindings.length > 0)
      return outcomeLines(
        'warning',
        `${changedMessage}. Check again once that has taken effect: the running servers still have the problems below.`,
      );
    const effect =
      findingsAwaitingPatch.length > 0
        ? ', which removes the cause. The running servers keep the problem until it takes effect'
        : '';
    const isOk = result ? hasRepairSucceeded(result, fileOutcome) : remaining.length === 0;
    return outcomeLines(isOk ? 'ok' : 'warning', `${changedMessage}${effect}.`);
  }
  if (remaining.length === 0)
    return [
      nextStart?.problems.length
        ? 'The running servers need no repair, but their files do.'
        : 'There is nothing to repair.',
    ];
  if (!nextStart?.patch || fileOutcome.writeFailure)
    return outcomeLines(
      'error',
      attemptSummary ? renderForCli(attemptSummary) : 'This cannot be repaired automatically:',
    );
  const effect = unresolvedFindings.length > 0 ? 'solve part of this' : 'remove the cause';
  const offer = `A patch for ${patchedFileNames(nextStart.patch)} would ${effect}.`;
  return attemptSummary
    ? outcomeLines('error', `${renderForCli(attemptSummary)}. ${offer}`)
    : wrapIfTerminal(`${offer} Nothing has been changed.`);
}

function composeFileLines({ fileOutcome, call: { isBrief } }: RepairRemainder): string[] {
  const { nextStart, writtenPatch, writeFailure: failure, shouldWrite } = fileOutcome;
  if (!nextStart) return shouldWrite ? ['No patch was applied: these containers name no Compose file.'] : [];
  if (writtenPatch) {
    // What Compose has not checked is said with the command that applies the patch.
    const notChecked = writtenPatch.nextStartAfterPatch.notChecked.filter(
      ({ key }) => !isBrief || key !== UNCHECKED_WITHOUT_COMPOSE_MESSAGE.key,
    );
    return [
      ...nextStartWarningLines({ ...nextStart, ...writtenPatch.nextStartAfterPatch, notChecked }, isBrief),
      ...patchLines(writtenPatch),
    ];
  }
  const { patch } = nextStart;
  const warnings = nextStartWarningLines(nextStart, isBrief);
  if (!patch)
    return [...warnings, ...(shouldWrite && fileOutcome.areFilesFixed ? ['The files need no patch.'] : [])];
  return [
    ...warnings,
    ...patchLines(patch),
    ...(failure
      ? outcomeLines('error', formatFailure(failure, translateForCli))
      : remarkLines([describePatchCaveat(patch) ?? []].flat())),
  ];
}

function fixedByPatchLines({
  findingsAwaitingPatch,
  fileOutcome: { nextStart, writtenPatch },
  examinedTopology,
}: RepairRemainder): string[] {
  if (!writtenPatch)
    return causeLines('The patch would fix', withoutSymptoms(findingsAwaitingPatch), examinedTopology);
  const patchedProblems = nextStart?.problems.filter(({ isPatched }) => isPatched) ?? [];
  return patchedProblems.flatMap(({ what }) =>
    wrapIfTerminal(`Fixed in the files: ${renderForCli(what)}`, '  '),
  );
}

/** Ends with the command that makes a patch take effect only if that deletes no data. */
function patchEffectLines(patch: ComposePatch): string[] {
  const steps = patch.review?.rolloutSteps ?? [];
  const [step, secondStep] = steps;
  const deletesData =
    patch.backupRemarks?.length ||
    (step && step.emptiedServices.length + step.nodesAtRiskOfDataLoss.length > 0);
  if (
    !step ||
    secondStep ||
    deletesData ||
    patch.nextStartAfterPatch.problems.some(({ losesData }) => losesData)
  )
    return ['', renderForCli(describeStepsAfterPatch(patch))];
  return [
    '',
    ...wrapIfTerminal(renderForCli(describeStepsAfterPatch(patch, 'below'))),
    ...step.commands.map((command) => `  ${command}`),
  ];
}

/**
 * A state that the repair leaves to another command, as a sentence and as that command.
 * @param hasFindings whether the result tells of any, which then include the nodes that have crashed
 */
function describeLeftoverState(
  { examinedTopology, call }: RepairRemainder,
  hasFindings: boolean,
): { lines: string[]; next: string[] } {
  const leftoverCondition = conditionLeftByRepair(examinedTopology);
  if (!leftoverCondition || (hasFindings && leftoverCondition.remedies.includes('openDashboard')))
    return { lines: [], next: [] };
  const [sentence = '', command] = failureLines(leftoverCondition, call.name);
  return {
    lines: outcomeLines('warning', command ? renderForCli(leftoverCondition.what) : sentence),
    next: command ? ['', command] : [],
  };
}

/** The last lines, if no plan is waiting for --yes. */
function closingLines(remainder: RepairRemainder): string[] {
  const { fileOutcome, remainingFindings: remaining, call } = remainder;
  const { nextStart, writtenPatch, writeFailure: failure } = fileOutcome;
  const leftover = describeLeftoverState(remainder, remaining.length > 0);
  if (writtenPatch) return [...leftover.lines, ...patchEffectLines(writtenPatch)];
  if (nextStart?.patch && !failure)
    return [
      ...leftover.lines,
      ...suggestedCommandLines('To apply it', 'repair', call.name, ...ignoreArgs(call), '--write'),
    ];
  const checkAgainLines =
    remaining.length > 0 ? suggestedCommandLines('Afterwards, check again', 'status', call.name) : [];
  return [...leftover.lines, ...(leftover.next.length > 0 ? leftover.next : checkAgainLines)];
}

const unresolvedLines = ({
  unresolvedFindings,
  examinedTopology,
  call: { name, isBrief },
}: RepairRemainder): string[] => findingLines(unresolvedFindings, { ...examinedTopology, name }, { isBrief });

/** The plans for one cause on several nodes, as one. */
function findingPlanLines(
  similarPlans: readonly FindingRepairPlan[],
  title: Text,
  { examinedTopology, call }: RepairRemainder,
): string[] {
  const steps = describeNodeCommandSteps(similarPlans.flatMap(({ plan }) => previewStepsOf(plan))).map(
    (line) => `  ${renderForCli(line)}`,
  );
  const hiddenSteps =
    call.shortensPlans && steps.length > MAX_BRIEF_STEPS + 1 ? steps.splice(MAX_BRIEF_STEPS) : [];
  const strategies = similarPlans.flatMap((one) => one.strategies);
  return [
    '',
    ...remarkLines([title]),
    ...joinedRemarkLines(
      similarPlans.flatMap(({ plan }) => plan.sideEffects),
      examinedTopology,
    ),
    ...steps,
    ...(hiddenSteps.length > 0 ? [`  … and ${hiddenSteps.length} more lines (--verbose lists them)`] : []),
    ...new Set(strategies.map(({ name, label }) => `--strategy ${name}: ${renderForCli(label)}`)),
    ...(similarPlans.some(losesData) ? ['This is done only with --accept-loss.'] : []),
  ];
}

const losesData = ({ plan }: FindingRepairPlan): boolean => plan.lossesNeedingConsent !== undefined;

function allPlanLines({ plans }: RepairPreview, remainder: RepairRemainder): string[] {
  const { nodes } = remainder.examinedTopology;
  return groupBy(plans, losesData).flatMap((planGroup) =>
    groupSimilarFindings(
      planGroup.map(({ finding }) => finding),
      nodes,
    ).flatMap((findings) => {
      const similarPlans = planGroup.filter(({ finding }) => findings.includes(finding));
      return findingPlanLines(similarPlans, describeFindingGroup(findings, nodes), remainder);
    }),
  );
}

/** The command that carries out the plans. It accepts a loss only if it would do nothing otherwise. */
function confirmCommandLines(
  { plans, nextStartPrediction: nextStart }: RepairPreview,
  { fileOutcome, call }: RepairRemainder,
): string[] {
  const needsAcceptLoss = plans.every(losesData);
  const options = [
    ...(call.findingNameOrId === undefined ? [] : [quoteShellArg(call.findingNameOrId)]),
    ...(typeof call.strategy === 'number' ? ['--way', `${call.strategy}`] : []),
    ...(typeof call.strategy === 'string' ? ['--strategy', quoteShellArg(call.strategy)] : []),
    ...ignoreArgs(call),
    '--yes',
    ...(nextStart?.patch && !fileOutcome.writtenPatch ? ['--write'] : []),
    ...(needsAcceptLoss ? ['--accept-loss'] : []),
  ];
  const lead = needsAcceptLoss
    ? 'To do it, and accept the loss'
    : plans.some(losesData)
      ? 'To do the rest'
      : 'To do it';
  const [blankLine = '', ...command] = suggestedCommandLines(lead, 'repair', call.name, ...options);
  const followUpNote =
    'Problems that this uncovers, also on other nodes, are repaired too if that adds no risk.';
  return [blankLine, ...(call.findingNameOrId === undefined ? wrapIfTerminal(followUpNote) : []), ...command];
}

/** For a repair that has only been planned. The files may have been patched, if the servers need nothing first. */
export function repairPreviewLines(
  preview: RepairPreview,
  fileOutcome: RepairFileOutcome,
  call: RepairCallInfo,
): string[] {
  const { plans, remarks, nextStartPrediction: nextStart } = preview;
  const remainder = remainderOf(preview, fileOutcome, call);
  const { unresolvedFindings } = remainder;
  const patchFixLines = fixedByPatchLines(remainder);
  const remainingLines = [
    ...(unresolvedFindings.length > 0 && plans.length > 0
      ? ['', 'This cannot be repaired automatically:']
      : []),
    ...unresolvedLines(remainder).slice(plans.length > 0 ? 1 : 0),
    ...remarkLines(remarks),
    ...composeFileLines(remainder),
  ];
  if (plans.length === 0)
    return [
      ...unrepairedHeadlineLines(remainder),
      ...patchFixLines,
      ...remainingLines,
      ...closingLines(remainder),
    ];
  const startsNodes = plans.some(({ plan }) =>
    plan.steps.some(({ kind }) => ['start', 'rebuild', 'finishCreation'].includes(kind)),
  );
  return [
    fileOutcome.writtenPatch
      ? `Changed ${patchedFileNames(fileOutcome.writtenPatch)}. The running servers have not been changed, but can be repaired:`
      : `${unresolvedFindings.length > 0 ? 'Part of this' : 'This'} can be repaired. Nothing has been changed.`,
    ...patchFixLines,
    ...allPlanLines(preview, remainder),
    ...remainingLines,
    ...editLines(editsForUnreadableFiles(plans, nextStart)),
    ...(startsNodes ? [] : describeLeftoverState(remainder, true).lines),
    ...(fileOutcome.writtenPatch
      ? ['', renderForCli(describeStepsAfterPatch(fileOutcome.writtenPatch))]
      : []),
    ...confirmCommandLines(preview, remainder),
  ];
}

function repairedHeadlineLines(
  { fileOutcome, call, findingsAwaitingPatch, unresolvedFindings }: RepairRemainder,
  result: RepairOutcome,
): string[] {
  const { isResolved: resolved, summary, needsManualEdits: needsEdits } = result;
  const { nextStart, writtenPatch } = fileOutcome;
  const subject = call.findingNameOrId === undefined ? 'the running servers' : 'this finding';
  const headline = `Repaired ${subject}${writtenPatch ? `, and changed ${patchedFileNames(writtenPatch)}` : ''}`;
  if (!resolved && writtenPatch && findingsAwaitingPatch.length > 0 && unresolvedFindings.length === 0)
    return outcomeLines(
      'warning',
      `Repaired some problems, and changed ${patchedFileNames(writtenPatch)}, which removes the cause of the others once it takes effect.`,
    );
  if (!resolved) return outcomeLines('error', `${renderForCli(summary)}.`);
  const caveat = describeNextStartCaveat(
    writtenPatch && nextStart ? { ...nextStart, ...writtenPatch.nextStartAfterPatch } : nextStart,
  );
  if (caveat) return outcomeLines('warning', `${headline}, but ${renderForCli(caveat)}.`);
  return outcomeLines(
    hasRepairSucceeded(result, fileOutcome) && !needsEdits ? 'ok' : 'warning',
    `${headline}.`,
  );
}

/** For a repair that has run. */
export function repairResultLines(
  result: RepairOutcome,
  fileOutcome: RepairFileOutcome,
  call: RepairCallInfo,
): string[] {
  const {
    examinedTopology,
    problemsWithoutFinding: unchecked,
    remarks,
    manualEdits: edits,
    isPatchRevised,
  } = result;
  const repaired = result.repaired.map(({ finding }) => finding);
  const causes = call.isBrief ? withoutSymptoms(repaired) : repaired;
  const remainder = remainderOf(result, fileOutcome, call);
  const isSavedInFiles = call.isBrief && fileOutcome.writtenPatch && fileOutcome.areFilesFixed;
  return [
    ...(repaired.length > 0
      ? repairedHeadlineLines(remainder, result)
      : unrepairedHeadlineLines(remainder, result)),
    ...causeLines('Repaired', causes, examinedTopology),
    ...fixedByPatchLines(remainder),
    ...unresolvedLines(remainder),
    ...remarkLines(unchecked),
    ...joinedRemarkLines(
      remarks.filter((remark) => !(isSavedInFiles && isUnsavedConfigRemark(remark))),
      examinedTopology,
    ),
    ...(isPatchRevised && fileOutcome.nextStart?.patch
      ? wrapIfTerminal('The repair has changed what the files need, so the patch differs from its preview.')
      : []),
    ...composeFileLines(remainder),
    ...editLines(edits),
    ...closingLines(remainder),
  ];
}
