/** What `repair` prints: the outcome, what was done, what is left, the patch, and the next command. */

import {
  afterPatch,
  fileNames,
  patchCaveat,
  startCaveat,
  WITHOUT_COMPOSE,
} from '../../compose/describe-start';
import { isLeftToPatch } from '../../compose/left-to-patch';
import { leftByRepair } from '../../core/model/conditions';
import { isAboutSaving } from '../../core/model/config/saving';
import { failureSentence } from '../../core/model/failure';
import type { Patch } from '../../core/model/observed/next-start';
import { shellWord } from '../../core/model/quoting';
import type { Finding } from '../../core/model/rules/rule';
import { groupAlike, sayOnce, withoutSymptoms } from '../../core/model/rules/symptoms';
import type { Level, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';
import { joinedByNodes } from '../../diagnosis/repair/plans/joined-by-nodes';
import {
  type FindingPlan,
  guessedEdits,
  type RepairPreview,
  type RepairRequest,
  shownSteps,
} from '../../diagnosis/repair/preview-repairs';
import type { RepairResult } from '../../diagnosis/repair/repair';
import { stepLines } from '../../topologies/failover/failover-plan';
import { type FileOutcome, hasSucceeded } from '../compose/file-outcome';
import { patchLines, startWarningLines } from '../compose/next-start-lines';
import { failureLines, inCommands, nextCommand } from '../core/advice';
import { SIGNS, say } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';
import { findingLines } from './finding-lines';

/** What the user has typed, as far as the next command has to repeat it. */
export interface RepairCall extends Pick<RepairRequest, 'finding' | 'strategy' | 'ignore'> {
  readonly name: string;
  readonly isBrief: boolean;
  /** Whether long plans are shortened. */
  readonly cutsPlans: boolean;
}

const MAX_BRIEF_STEPS = 6;

const ignoring = ({ ignore = [] }: RepairCall): string[] =>
  ignore.length > 0 ? ['--ignore', ignore.join()] : [];

const outcomeLines = (level: Level, words: string): string[] => sentenceLines(words, `${SIGNS[level]} `);

const remarkLines = (remarks: readonly Text[]): string[] => remarks.flatMap((one) => sentenceLines(say(one)));

const joinedRemarkLines = (remarks: readonly Text[], { nodes }: TopologySnapshot): string[] =>
  remarkLines(joinedByNodes(remarks, (word) => nodes.some(({ name }) => name === word)));

/** Each cause once, with its nodes. */
const causeLines = (lead: string, findings: readonly Finding[], { nodes }: TopologySnapshot): string[] =>
  groupAlike(findings, nodes).flatMap((alike) =>
    sentenceLines(`${lead}: ${say(sayOnce(alike, nodes))}`, '  '),
  );

const editLines = (edits: readonly Text[]): string[] =>
  edits.length === 0
    ? []
    : [
        'For the repair to last, change this yourself:',
        // Each begins with the names of nodes or of their services.
        ...joinedByNodes(edits, () => true).flatMap((edit) => sentenceLines(say(edit), '  ')),
      ];

/** What a repair has left, or would leave. */
interface Aftermath {
  readonly call: RepairCall;
  readonly files: FileOutcome;
  readonly examined: TopologySnapshot;
  readonly remaining: readonly Finding[];
  /** Those that stay only until the patch takes effect. Their own advice would not help. */
  readonly patched: readonly Finding[];
  /** The others that remain. */
  readonly left: readonly Finding[];
}

function aftermathOf(repair: RepairPreview | RepairResult, files: FileOutcome, call: RepairCall): Aftermath {
  const { remaining, examined } = repair;
  const { next, failure } = files;
  const causes = remaining.filter(
    (finding) => next?.patch && !failure && isLeftToPatch(finding, next.problems),
  );
  const patched = remaining.filter((one) => causes.some(({ id }) => id === one.id || id === one.causedBy));
  const left = remaining.filter((finding) => !patched.includes(finding));
  return { call, files, examined, remaining, patched, left };
}

/**
 * The outcome if nothing was repaired on the running servers.
 * @param result of the attempt, which may have changed them; undefined for a plan
 */
function unrepairedOutcome({ files, remaining, patched, left }: Aftermath, result?: RepairResult): string[] {
  const attempt = result?.summary;
  const { next, written, isDone } = files;
  if (written) {
    const changed = `Changed ${fileNames(written)}`;
    if (!isDone) return outcomeLines('warning', `${changed}, but problems remain.`);
    if (left.length > 0)
      return outcomeLines(
        'warning',
        `${changed}. Check again once that has taken effect: the running servers still have the problems below.`,
      );
    const effect =
      patched.length > 0
        ? ', which removes the cause. The running servers keep the problem until it takes effect'
        : '';
    const isWell = result ? hasSucceeded(result, files) : remaining.length === 0;
    return outcomeLines(isWell ? 'ok' : 'warning', `${changed}${effect}.`);
  }
  if (remaining.length === 0)
    return [
      next?.problems.length
        ? 'The running servers need no repair, but their files do.'
        : 'There is nothing to repair.',
    ];
  if (!next?.patch || files.failure)
    return outcomeLines('error', attempt ? say(attempt) : 'This cannot be repaired automatically:');
  const effect = left.length > 0 ? 'solve part of this' : 'remove the cause';
  const offer = `A patch for ${fileNames(next.patch)} would ${effect}.`;
  return attempt
    ? outcomeLines('error', `${say(attempt)}. ${offer}`)
    : sentenceLines(`${offer} Nothing has been changed.`);
}

function fileLines({ files, call: { isBrief } }: Aftermath): string[] {
  const { next, written, failure, writes } = files;
  if (!next) return writes ? ['No patch was applied: these containers name no Compose file.'] : [];
  if (written) {
    // What Compose has not checked is said with the command that applies the patch.
    const notChecked = written.result.notChecked.filter(({ key }) => !isBrief || key !== WITHOUT_COMPOSE.key);
    return [
      ...startWarningLines({ ...next, ...written.result, notChecked }, isBrief),
      ...patchLines(written),
    ];
  }
  const { patch } = next;
  const warnings = startWarningLines(next, isBrief);
  if (!patch) return [...warnings, ...(writes && files.isDone ? ['The files need no patch.'] : [])];
  return [
    ...warnings,
    ...patchLines(patch),
    ...(failure
      ? outcomeLines('error', failureSentence(failure, inCommands))
      : remarkLines([patchCaveat(patch) ?? []].flat())),
  ];
}

function fixedLines({ patched, files: { next, written }, examined }: Aftermath): string[] {
  if (!written) return causeLines('The patch would fix', withoutSymptoms(patched), examined);
  const fixed = next?.problems.filter(({ isPatched }) => isPatched) ?? [];
  return fixed.flatMap(({ what }) => sentenceLines(`Fixed in the files: ${say(what)}`, '  '));
}

/** Ends with the command that makes a patch take effect only if that deletes no data. */
function effectLines(patch: Patch): string[] {
  const steps = patch.review?.steps ?? [];
  const [step, another] = steps;
  const deletes = patch.backups?.length || (step && step.emptied.length + step.atRisk.length > 0);
  if (!step || another || deletes || patch.result.problems.some(({ losesData }) => losesData))
    return ['', say(afterPatch(patch))];
  return [
    '',
    ...sentenceLines(say(afterPatch(patch, 'below'))),
    ...step.commands.map((command) => `  ${command}`),
  ];
}

/**
 * A state that the repair leaves to another command, as a sentence and as that command.
 * @param hasFindings whether the result tells of any, which then include the nodes that have crashed
 */
function stateOf({ examined, call }: Aftermath, hasFindings: boolean): { lines: string[]; next: string[] } {
  const state = leftByRepair(examined);
  if (!state || (hasFindings && state.remedies.includes('openDashboard'))) return { lines: [], next: [] };
  const [sentence = '', command] = failureLines(state, call.name);
  return {
    lines: outcomeLines('warning', command ? say(state.what) : sentence),
    next: command ? ['', command] : [],
  };
}

/** The last lines, if no plan is waiting for --yes. */
function ending(aftermath: Aftermath): string[] {
  const { files, remaining, call } = aftermath;
  const { next, written, failure } = files;
  const state = stateOf(aftermath, remaining.length > 0);
  if (written) return [...state.lines, ...effectLines(written)];
  if (next?.patch && !failure)
    return [...state.lines, ...nextCommand('To apply it', 'repair', call.name, ...ignoring(call), '--write')];
  const check = remaining.length > 0 ? nextCommand('Afterwards, check again', 'status', call.name) : [];
  return [...state.lines, ...(state.next.length > 0 ? state.next : check)];
}

const leftLines = ({ left, examined, call: { name, isBrief } }: Aftermath): string[] =>
  findingLines(left, { ...examined, name }, { isBrief });

/** The plans for one cause on several nodes, as one. */
function planLines(alike: readonly FindingPlan[], what: Text, { examined, call }: Aftermath): string[] {
  const steps = stepLines(alike.flatMap(({ plan }) => shownSteps(plan))).map((line) => `  ${say(line)}`);
  const hidden = call.cutsPlans && steps.length > MAX_BRIEF_STEPS + 1 ? steps.splice(MAX_BRIEF_STEPS) : [];
  const strategies = alike.flatMap((one) => one.strategies);
  return [
    '',
    ...remarkLines([what]),
    ...joinedRemarkLines(
      alike.flatMap(({ plan }) => plan.givesUp),
      examined,
    ),
    ...steps,
    ...(hidden.length > 0 ? [`  … and ${hidden.length} more lines (--verbose lists them)`] : []),
    ...new Set(strategies.map(({ name, label }) => `--strategy ${name}: ${say(label)}`)),
    ...(alike.some(losesData) ? ['This is done only with --accept-loss.'] : []),
  ];
}

const losesData = ({ plan }: FindingPlan): boolean => plan.losses !== undefined;

function allPlanLines({ plans }: RepairPreview, aftermath: Aftermath): string[] {
  const { nodes } = aftermath.examined;
  return groupBy(plans, losesData).flatMap((some) =>
    groupAlike(
      some.map(({ finding }) => finding),
      nodes,
    ).flatMap((findings) => {
      const alike = some.filter(({ finding }) => findings.includes(finding));
      return planLines(alike, sayOnce(findings, nodes), aftermath);
    }),
  );
}

/** The command that carries out the plans. It accepts a loss only if it would do nothing otherwise. */
function agreeingLines({ plans, nextStart }: RepairPreview, { files, call }: Aftermath): string[] {
  const needsLoss = plans.every(losesData);
  const options = [
    ...(call.finding === undefined ? [] : [shellWord(call.finding)]),
    ...(typeof call.strategy === 'number' ? ['--way', `${call.strategy}`] : []),
    ...(typeof call.strategy === 'string' ? ['--strategy', shellWord(call.strategy)] : []),
    ...ignoring(call),
    '--yes',
    ...(nextStart?.patch && !files.written ? ['--write'] : []),
    ...(needsLoss ? ['--accept-loss'] : []),
  ];
  const lead = needsLoss
    ? 'To do it, and accept the loss'
    : plans.some(losesData)
      ? 'To do the rest'
      : 'To do it';
  const [gap = '', ...command] = nextCommand(lead, 'repair', call.name, ...options);
  const more = 'Problems that this uncovers, also on other nodes, are repaired too if that adds no risk.';
  return [gap, ...(call.finding === undefined ? sentenceLines(more) : []), ...command];
}

/** For a repair that has only been planned. The files may have been patched, if the servers need nothing first. */
export function previewLines(preview: RepairPreview, files: FileOutcome, call: RepairCall): string[] {
  const { plans, remarks, nextStart } = preview;
  const aftermath = aftermathOf(preview, files, call);
  const { left } = aftermath;
  const fixed = fixedLines(aftermath);
  const rest = [
    ...(left.length > 0 && plans.length > 0 ? ['', 'This cannot be repaired automatically:'] : []),
    ...leftLines(aftermath).slice(plans.length > 0 ? 1 : 0),
    ...remarkLines(remarks),
    ...fileLines(aftermath),
  ];
  if (plans.length === 0) return [...unrepairedOutcome(aftermath), ...fixed, ...rest, ...ending(aftermath)];
  const startsNodes = plans.some(({ plan }) =>
    plan.steps.some(({ kind }) => ['start', 'rebuild', 'finishCreation'].includes(kind)),
  );
  return [
    files.written
      ? `Changed ${fileNames(files.written)}. The running servers have not been changed, but can be repaired:`
      : `${left.length > 0 ? 'Part of this' : 'This'} can be repaired. Nothing has been changed.`,
    ...fixed,
    ...allPlanLines(preview, aftermath),
    ...rest,
    ...editLines(guessedEdits(plans, nextStart)),
    ...(startsNodes ? [] : stateOf(aftermath, true).lines),
    ...(files.written ? ['', say(afterPatch(files.written))] : []),
    ...agreeingLines(preview, aftermath),
  ];
}

function repairedOutcome({ files, call, patched, left }: Aftermath, result: RepairResult): string[] {
  const { resolved, summary, needsEdits } = result;
  const { next, written } = files;
  const subject = call.finding === undefined ? 'the running servers' : 'this finding';
  const what = `Repaired ${subject}${written ? `, and changed ${fileNames(written)}` : ''}`;
  if (!resolved && written && patched.length > 0 && left.length === 0)
    return outcomeLines(
      'warning',
      `Repaired some problems, and changed ${fileNames(written)}, which removes the cause of the others once it takes effect.`,
    );
  if (!resolved) return outcomeLines('error', `${say(summary)}.`);
  const caveat = startCaveat(written && next ? { ...next, ...written.result } : next);
  if (caveat) return outcomeLines('warning', `${what}, but ${say(caveat)}.`);
  return outcomeLines(hasSucceeded(result, files) && !needsEdits ? 'ok' : 'warning', `${what}.`);
}

/** For a repair that has run. */
export function resultLines(result: RepairResult, files: FileOutcome, call: RepairCall): string[] {
  const { examined, unchecked, remarks, edits, isPatchRevised } = result;
  const repaired = result.repaired.map(({ finding }) => finding);
  const causes = call.isBrief ? withoutSymptoms(repaired) : repaired;
  const aftermath = aftermathOf(result, files, call);
  const lasts = call.isBrief && files.written && files.isDone;
  return [
    ...(repaired.length > 0 ? repairedOutcome(aftermath, result) : unrepairedOutcome(aftermath, result)),
    ...causeLines('Repaired', causes, examined),
    ...fixedLines(aftermath),
    ...leftLines(aftermath),
    ...remarkLines(unchecked),
    ...joinedRemarkLines(
      remarks.filter((remark) => !(lasts && isAboutSaving(remark))),
      examined,
    ),
    ...(isPatchRevised && files.next?.patch
      ? sentenceLines('The repair has changed what the files need, so the patch differs from its preview.')
      : []),
    ...fileLines(aftermath),
    ...editLines(edits),
    ...ending(aftermath),
  ];
}
