/** The output of `repair`: the outcome, what was done, what is left, the patch, and the next command. */

import {
  describePatchCaveat,
  describeStartCaveat,
  describeStepsAfterPatch,
  patchedFileNames,
  UNCHECKED_WITHOUT_COMPOSE,
} from '../../compose/describe-start';
import { isFixedByPatch } from '../../compose/fixed-by-patch';
import { conditionLeftByRepair } from '../../core/model/conditions';
import { isUnsavedRemark } from '../../core/model/config/saving';
import { formatFailure } from '../../core/model/failure';
import type { ComposePatch } from '../../core/model/observed/next-start';
import { quoteShellArg } from '../../core/model/quoting';
import type { Finding } from '../../core/model/rules/rule';
import { describeFindingGroup, groupSimilarFindings, withoutSymptoms } from '../../core/model/rules/symptoms';
import type { HealthLevel, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import {
  type FindingPlan,
  guessedEdits,
  previewStepsOf,
  type RepairPreview,
  type RepairRequest,
} from '../../diagnosis/repair/preview-repairs';
import type { RepairOutcome } from '../../diagnosis/repair/repair';
import { mergeMessagesByNodes } from '../../diagnosis/repair-plans/merge-by-nodes';
import { stepLines } from '../../topologies/failover/failover-plan';
import { hasSucceeded, type RepairFileOutcome } from '../compose/file-outcome';
import { patchLines, startWarningLines } from '../compose/next-start-lines';
import { failureLines, nextCommandLines, translateForCli } from '../core/advice';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';
import { findingLines } from './finding-lines';

/** The user's arguments, as far as the next command has to repeat them. */
export interface RepairCall extends Pick<RepairRequest, 'finding' | 'strategy' | 'ignore'> {
  readonly name: string;
  readonly isBrief: boolean;
  /** Whether long plans are shortened. */
  readonly cutsPlans: boolean;
}

const MAX_BRIEF_STEPS = 6;

const ignoreArgs = ({ ignore = [] }: RepairCall): string[] =>
  ignore.length > 0 ? ['--ignore', ignore.join()] : [];

const outcomeLines = (level: HealthLevel, message: string): string[] =>
  sentenceLines(message, `${STATUS_SYMBOLS[level]} `);

const remarkLines = (remarks: readonly Text[]): string[] =>
  remarks.flatMap((one) => sentenceLines(renderForCli(one)));

const joinedRemarkLines = (remarks: readonly Text[], { nodes }: TopologySnapshot): string[] =>
  remarkLines(mergeMessagesByNodes(remarks, (word) => nodes.some(({ name }) => name === word)));

/** Each cause once, with its nodes. */
const causeLines = (lead: string, findings: readonly Finding[], { nodes }: TopologySnapshot): string[] =>
  groupSimilarFindings(findings, nodes).flatMap((similarFindings) =>
    sentenceLines(`${lead}: ${renderForCli(describeFindingGroup(similarFindings, nodes))}`, '  '),
  );

const editLines = (edits: readonly Text[]): string[] =>
  edits.length === 0
    ? []
    : [
        'For the repair to last, change this yourself:',
        // Each begins with the names of nodes or of their services.
        ...mergeMessagesByNodes(edits, () => true).flatMap((edit) => sentenceLines(renderForCli(edit), '  ')),
      ];

/** The findings that a repair has left, or would leave. */
interface RepairRemainder {
  readonly call: RepairCall;
  readonly files: RepairFileOutcome;
  readonly examined: TopologySnapshot;
  readonly remaining: readonly Finding[];
  /** The findings that stay only until the patch takes effect. Their own advice would not help. */
  readonly awaitingPatch: readonly Finding[];
  /** The other findings that remain. */
  readonly unresolved: readonly Finding[];
}

function remainderOf(
  repair: RepairPreview | RepairOutcome,
  files: RepairFileOutcome,
  call: RepairCall,
): RepairRemainder {
  const { remaining, examinedTopology } = repair;
  const { nextStart, failure } = files;
  const causes = remaining.filter(
    (finding) => nextStart?.patch && !failure && isFixedByPatch(finding, nextStart.problems),
  );
  const awaitingPatch = remaining.filter((one) =>
    causes.some(({ id }) => id === one.id || id === one.causedBy),
  );
  const unresolved = remaining.filter((finding) => !awaitingPatch.includes(finding));
  return { call, files, examined: examinedTopology, remaining, awaitingPatch, unresolved };
}

/**
 * The outcome if nothing was repaired on the running servers.
 * @param result of the attempt, which may have changed them; undefined for a plan
 */
function unrepairedOutcome(
  { files, remaining, awaitingPatch, unresolved }: RepairRemainder,
  result?: RepairOutcome,
): string[] {
  const attemptSummary = result?.summary;
  const { nextStart, writtenPatch, isDone } = files;
  if (writtenPatch) {
    const changedMessage = `Changed ${patchedFileNames(writtenPatch)}`;
    if (!isDone) return outcomeLines('warning', `${changedMessage}, but problems remain.`);
    if (unresolved.length > 0)
      return outcomeLines(
        'warning',
        `${changedMessage}. Check again once that has taken effect: the running servers still have the problems below.`,
      );
    const effect =
      awaitingPatch.length > 0
        ? ', which removes the cause. The running servers keep the problem until it takes effect'
        : '';
    const isOk = result ? hasSucceeded(result, files) : remaining.length === 0;
    return outcomeLines(isOk ? 'ok' : 'warning', `${changedMessage}${effect}.`);
  }
  if (remaining.length === 0)
    return [
      nextStart?.problems.length
        ? 'The running servers need no repair, but their files do.'
        : 'There is nothing to repair.',
    ];
  if (!nextStart?.patch || files.failure)
    return outcomeLines(
      'error',
      attemptSummary ? renderForCli(attemptSummary) : 'This cannot be repaired automatically:',
    );
  const effect = unresolved.length > 0 ? 'solve part of this' : 'remove the cause';
  const offer = `A patch for ${patchedFileNames(nextStart.patch)} would ${effect}.`;
  return attemptSummary
    ? outcomeLines('error', `${renderForCli(attemptSummary)}. ${offer}`)
    : sentenceLines(`${offer} Nothing has been changed.`);
}

function fileLines({ files, call: { isBrief } }: RepairRemainder): string[] {
  const { nextStart, writtenPatch, failure, shouldWrite } = files;
  if (!nextStart) return shouldWrite ? ['No patch was applied: these containers name no Compose file.'] : [];
  if (writtenPatch) {
    // What Compose has not checked is said with the command that applies the patch.
    const notChecked = writtenPatch.result.notChecked.filter(
      ({ key }) => !isBrief || key !== UNCHECKED_WITHOUT_COMPOSE.key,
    );
    return [
      ...startWarningLines({ ...nextStart, ...writtenPatch.result, notChecked }, isBrief),
      ...patchLines(writtenPatch),
    ];
  }
  const { patch } = nextStart;
  const warnings = startWarningLines(nextStart, isBrief);
  if (!patch) return [...warnings, ...(shouldWrite && files.isDone ? ['The files need no patch.'] : [])];
  return [
    ...warnings,
    ...patchLines(patch),
    ...(failure
      ? outcomeLines('error', formatFailure(failure, translateForCli))
      : remarkLines([describePatchCaveat(patch) ?? []].flat())),
  ];
}

function fixedLines({
  awaitingPatch,
  files: { nextStart, writtenPatch },
  examined,
}: RepairRemainder): string[] {
  if (!writtenPatch) return causeLines('The patch would fix', withoutSymptoms(awaitingPatch), examined);
  const fixed = nextStart?.problems.filter(({ isPatched }) => isPatched) ?? [];
  return fixed.flatMap(({ what }) => sentenceLines(`Fixed in the files: ${renderForCli(what)}`, '  '));
}

/** Ends with the command that makes a patch take effect only if that deletes no data. */
function patchEffectLines(patch: ComposePatch): string[] {
  const steps = patch.review?.steps ?? [];
  const [step, secondStep] = steps;
  const deletesData = patch.backups?.length || (step && step.emptied.length + step.atRisk.length > 0);
  if (!step || secondStep || deletesData || patch.result.problems.some(({ losesData }) => losesData))
    return ['', renderForCli(describeStepsAfterPatch(patch))];
  return [
    '',
    ...sentenceLines(renderForCli(describeStepsAfterPatch(patch, 'below'))),
    ...step.commands.map((command) => `  ${command}`),
  ];
}

/**
 * A state that the repair leaves to another command, as a sentence and as that command.
 * @param hasFindings whether the result tells of any, which then include the nodes that have crashed
 */
function describeLeftoverState(
  { examined, call }: RepairRemainder,
  hasFindings: boolean,
): { lines: string[]; next: string[] } {
  const state = conditionLeftByRepair(examined);
  if (!state || (hasFindings && state.remedies.includes('openDashboard'))) return { lines: [], next: [] };
  const [sentence = '', command] = failureLines(state, call.name);
  return {
    lines: outcomeLines('warning', command ? renderForCli(state.what) : sentence),
    next: command ? ['', command] : [],
  };
}

/** The last lines, if no plan is waiting for --yes. */
function closingLines(remainder: RepairRemainder): string[] {
  const { files, remaining, call } = remainder;
  const { nextStart, writtenPatch, failure } = files;
  const state = describeLeftoverState(remainder, remaining.length > 0);
  if (writtenPatch) return [...state.lines, ...patchEffectLines(writtenPatch)];
  if (nextStart?.patch && !failure)
    return [
      ...state.lines,
      ...nextCommandLines('To apply it', 'repair', call.name, ...ignoreArgs(call), '--write'),
    ];
  const checkAgainLines =
    remaining.length > 0 ? nextCommandLines('Afterwards, check again', 'status', call.name) : [];
  return [...state.lines, ...(state.next.length > 0 ? state.next : checkAgainLines)];
}

const unresolvedLines = ({ unresolved, examined, call: { name, isBrief } }: RepairRemainder): string[] =>
  findingLines(unresolved, { ...examined, name }, { isBrief });

/** The plans for one cause on several nodes, as one. */
function findingPlanLines(
  similarPlans: readonly FindingPlan[],
  title: Text,
  { examined, call }: RepairRemainder,
): string[] {
  const steps = stepLines(similarPlans.flatMap(({ plan }) => previewStepsOf(plan))).map(
    (line) => `  ${renderForCli(line)}`,
  );
  const hiddenSteps =
    call.cutsPlans && steps.length > MAX_BRIEF_STEPS + 1 ? steps.splice(MAX_BRIEF_STEPS) : [];
  const strategies = similarPlans.flatMap((one) => one.strategies);
  return [
    '',
    ...remarkLines([title]),
    ...joinedRemarkLines(
      similarPlans.flatMap(({ plan }) => plan.costs),
      examined,
    ),
    ...steps,
    ...(hiddenSteps.length > 0 ? [`  … and ${hiddenSteps.length} more lines (--verbose lists them)`] : []),
    ...new Set(strategies.map(({ name, label }) => `--strategy ${name}: ${renderForCli(label)}`)),
    ...(similarPlans.some(losesData) ? ['This is done only with --accept-loss.'] : []),
  ];
}

const losesData = ({ plan }: FindingPlan): boolean => plan.losses !== undefined;

function allPlanLines({ plans }: RepairPreview, remainder: RepairRemainder): string[] {
  const { nodes } = remainder.examined;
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
  { plans, nextStart }: RepairPreview,
  { files, call }: RepairRemainder,
): string[] {
  const needsLoss = plans.every(losesData);
  const options = [
    ...(call.finding === undefined ? [] : [quoteShellArg(call.finding)]),
    ...(typeof call.strategy === 'number' ? ['--way', `${call.strategy}`] : []),
    ...(typeof call.strategy === 'string' ? ['--strategy', quoteShellArg(call.strategy)] : []),
    ...ignoreArgs(call),
    '--yes',
    ...(nextStart?.patch && !files.writtenPatch ? ['--write'] : []),
    ...(needsLoss ? ['--accept-loss'] : []),
  ];
  const lead = needsLoss
    ? 'To do it, and accept the loss'
    : plans.some(losesData)
      ? 'To do the rest'
      : 'To do it';
  const [blankLine = '', ...command] = nextCommandLines(lead, 'repair', call.name, ...options);
  const followUpNote =
    'Problems that this uncovers, also on other nodes, are repaired too if that adds no risk.';
  return [blankLine, ...(call.finding === undefined ? sentenceLines(followUpNote) : []), ...command];
}

/** For a repair that has only been planned. The files may have been patched, if the servers need nothing first. */
export function repairPreviewLines(
  preview: RepairPreview,
  files: RepairFileOutcome,
  call: RepairCall,
): string[] {
  const { plans, remarks, nextStart } = preview;
  const remainder = remainderOf(preview, files, call);
  const { unresolved } = remainder;
  const fixed = fixedLines(remainder);
  const rest = [
    ...(unresolved.length > 0 && plans.length > 0 ? ['', 'This cannot be repaired automatically:'] : []),
    ...unresolvedLines(remainder).slice(plans.length > 0 ? 1 : 0),
    ...remarkLines(remarks),
    ...fileLines(remainder),
  ];
  if (plans.length === 0)
    return [...unrepairedOutcome(remainder), ...fixed, ...rest, ...closingLines(remainder)];
  const startsNodes = plans.some(({ plan }) =>
    plan.steps.some(({ kind }) => ['start', 'rebuild', 'finishCreation'].includes(kind)),
  );
  return [
    files.writtenPatch
      ? `Changed ${patchedFileNames(files.writtenPatch)}. The running servers have not been changed, but can be repaired:`
      : `${unresolved.length > 0 ? 'Part of this' : 'This'} can be repaired. Nothing has been changed.`,
    ...fixed,
    ...allPlanLines(preview, remainder),
    ...rest,
    ...editLines(guessedEdits(plans, nextStart)),
    ...(startsNodes ? [] : describeLeftoverState(remainder, true).lines),
    ...(files.writtenPatch ? ['', renderForCli(describeStepsAfterPatch(files.writtenPatch))] : []),
    ...confirmCommandLines(preview, remainder),
  ];
}

function repairedOutcome(
  { files, call, awaitingPatch, unresolved }: RepairRemainder,
  result: RepairOutcome,
): string[] {
  const { resolved, summary, needsEdits } = result;
  const { nextStart, writtenPatch } = files;
  const subject = call.finding === undefined ? 'the running servers' : 'this finding';
  const headline = `Repaired ${subject}${writtenPatch ? `, and changed ${patchedFileNames(writtenPatch)}` : ''}`;
  if (!resolved && writtenPatch && awaitingPatch.length > 0 && unresolved.length === 0)
    return outcomeLines(
      'warning',
      `Repaired some problems, and changed ${patchedFileNames(writtenPatch)}, which removes the cause of the others once it takes effect.`,
    );
  if (!resolved) return outcomeLines('error', `${renderForCli(summary)}.`);
  const caveat = describeStartCaveat(
    writtenPatch && nextStart ? { ...nextStart, ...writtenPatch.result } : nextStart,
  );
  if (caveat) return outcomeLines('warning', `${headline}, but ${renderForCli(caveat)}.`);
  return outcomeLines(hasSucceeded(result, files) && !needsEdits ? 'ok' : 'warning', `${headline}.`);
}

/** For a repair that has run. */
export function repairResultLines(
  result: RepairOutcome,
  files: RepairFileOutcome,
  call: RepairCall,
): string[] {
  const { examinedTopology, unchecked, remarks, edits, isPatchRevised } = result;
  const repaired = result.repaired.map(({ finding }) => finding);
  const causes = call.isBrief ? withoutSymptoms(repaired) : repaired;
  const remainder = remainderOf(result, files, call);
  const isSavedInFiles = call.isBrief && files.writtenPatch && files.isDone;
  return [
    ...(repaired.length > 0 ? repairedOutcome(remainder, result) : unrepairedOutcome(remainder, result)),
    ...causeLines('Repaired', causes, examinedTopology),
    ...fixedLines(remainder),
    ...unresolvedLines(remainder),
    ...remarkLines(unchecked),
    ...joinedRemarkLines(
      remarks.filter((remark) => !(isSavedInFiles && isUnsavedRemark(remark))),
      examinedTopology,
    ),
    ...(isPatchRevised && files.nextStart?.patch
      ? sentenceLines('The repair has changed what the files need, so the patch differs from its preview.')
      : []),
    ...fileLines(remainder),
    ...editLines(edits),
    ...closingLines(remainder),
  ];
}
