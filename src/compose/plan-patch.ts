import type { ComposePatch, NextStart, StartProblem } from '../core/model/observed/next-start';
import { type Finding, rootCausesIn } from '../core/model/rules/rule';
import { render, type Text, text } from '../core/model/text';
import { firstOfEach, groupBy } from '../core/model/util/collections';
import { filePositionOf } from '../core/startup/traced';
import { findUnappliedEdit, type UnappliedEdit } from './changed-since';
import { isFindingOfKind, type LiveState, problemKey } from './checks/check-context';
import { checkStart, type StartCheck } from './checks/check-start';
import { findMisreadSettings } from './checks/misread';
import { buildPatch, describeChanges, describeManualFix, visibleSpanOf } from './describe-problems';
import { mergeByService } from './describe-start';
import { canBePatched, fixProblems } from './fix-problems';
import { createPasswordMask, maskTextArgs } from './passwords';
import type { ComposeProblem } from './problem';
import {
  type ComposeSetup,
  type ComposeSources,
  isServer,
  joinServiceNames,
  readComposeSetup,
} from './setup';

/**
 * Works out the next start from a setup's files, and the smallest patch that fixes its problems.
 * @param mayPatch if false, every change is described for the user to make
 * @throws Failure
 */
export function planNextStart(sources: ComposeSources, live: LiveState, { mayPatch = true } = {}): NextStart {
  const original = readComposeSetup(sources);
  const misread = findMisreadSettings(original, live);
  const checkSetup = (setup: ComposeSetup): StartCheck => checkStart(setup, live, misread);
  const check = checkSetup(original);
  const editsByProblem = new Map<string, UnappliedEdit | undefined>(
    check.problems.map((one) => [problemKey(one), findUnappliedEdit(one, original)]),
  );
  const unappliedEdits = [...editsByProblem.values()];
  const isCausedByFiles = (one: ComposeProblem): boolean =>
    editsByProblem.get(problemKey(one))?.kind !== 'shell';
  const problems = check.problems.filter(isCausedByFiles);
  const editedFile = unappliedEdits.find((one) => one?.kind === 'edited')?.file;
  const mayFix = (one: ComposeProblem): boolean =>
    mayPatch && editedFile === undefined && isCausedByFiles(one);
  const fixResult = fixProblems(sources, original, check, { checkSetup, mayFix });
  const shellVariables = [
    ...new Set(unappliedEdits.flatMap((one) => (one?.kind === 'shell' ? one.variable : []))),
  ];
  const remainingProblems = fixResult.check.problems.filter(isCausedByFiles);
  const isRemaining = (problem: ComposeProblem) =>
    remainingProblems.some((one) => problemKey(one) === problemKey(problem));
  const unexplainedGaps = describePossibleRecurrence(
    live.findings.filter((finding) => isUnexplained(finding, live.findings, [...problems, ...check.ignored])),
    live.findings,
    original,
  );
  const summarizeCheck = (
    { outlook, unchecked, differences: unexplainedValues }: StartCheck,
    checkProblems: readonly ComposeProblem[],
    setup: ComposeSetup,
  ) => ({
    outlook: shellVariables.length > 0 ? [] : outlook,
    problems: groupBy(checkProblems, (one) => `${render(one.what(''))} ${isRemaining(one)}`).map(
      (similarProblems): StartProblem => ({
        ...mergeSimilarProblems(similarProblems, setup, live),
        isPatched: !isRemaining(similarProblems[0]),
        isForUser: !similarProblems.every(canBePatched),
        edits: isRemaining(similarProblems[0]) ? [] : describeManualFix(similarProblems, setup),
        byHand: isRemaining(similarProblems[0])
          ? describeManualFix(similarProblems, setup, fixResult.harms.get(problemKey(similarProblems[0])))
          : [],
      }),
    ),
    notChecked: [
      ...mergeByService(unchecked),
      ...unexplainedValues,
      ...unexplainedGaps,
      ...shellVariables.map((name) =>
        text('what depends on {0} (it had another value when the project was started)', name),
      ),
    ],
  });
  const patch = buildPatch(original, fixResult.draft);
  const [unwritableFile] = remainingProblems.some(({ changes }) => changes.length > 0)
    ? fixResult.unwritableFiles
    : [];
  const changes = [...fixResult.fixedProblems, ...remainingProblems].flatMap((one) => one.changes);
  const nextStart: NextStart = {
    files: sources.projects.flatMap(({ files }) => files),
    isRead: true,
    readNodeIds: original.members.filter(isServer).flatMap(({ node }) => node?.id ?? []),
    ...summarizeCheck(check, problems, original),
    obstacle: describePatchObstacle(editedFile, unwritableFile, original),
    patch: patch && {
      ...patch,
      dataKeeping: fixResult.check.dataKeeping,
      result: summarizeCheck(fixResult.check, remainingProblems, fixResult.draft.setup),
    },
    edits: describeChanges(changes, original),
  };
  return withoutPasswords(nextStart, createPasswordMask([original, fixResult.draft.setup]));
}

/** Why the files are left alone: the user has edited one since the start, or the patch may not write one. */
function describePatchObstacle(
  editedFile: string | undefined,
  unwritableFile: string | undefined,
  { machine }: ComposeSetup,
): Text | undefined {
  if (editedFile !== undefined)
    return text('{0} has been changed since the containers were started', machine.displayNameOf(editedFile));
  if (unwritableFile !== undefined)
    return text('{0} is outside the project, or cannot be written', machine.displayNameOf(unwritableFile));
  return undefined;
}

/** Texts quote values from the files, and a misplaced password can be any of them. */
function withoutPasswords(nextStart: NextStart, mask: (text: string) => string): NextStart {
  const maskText = (one: Text): Text => maskTextArgs(one, mask);
  const maskResult = ({ outlook, problems, notChecked }: ComposePatch['result']): ComposePatch['result'] => ({
    outlook: outlook.map(maskText),
    problems: problems.map((problem) => ({
      ...problem,
      what: maskText(problem.what),
      edits: problem.edits?.map(maskText),
      byHand: problem.byHand.map(maskText),
    })),
    notChecked: notChecked.map(maskText),
  });
  const { edits, patch } = nextStart;
  return {
    ...nextStart,
    ...maskResult(nextStart),
    edits: edits.map(maskText),
    patch: patch && { ...patch, result: maskResult(patch.result) },
  };
}

/** Whether an error may come from the files, although no cause was found in them. */
function isUnexplained(
  finding: Finding,
  allFindings: readonly Finding[],
  problems: readonly ComposeProblem[],
): boolean {
  if (finding.severity !== 'error' || finding.causedBy) return false;
  const isExit = allFindings.some(
    (one) =>
      (one === finding || one.causedBy === finding.id) && isFindingOfKind(one, ['exited', 'restarting']),
  );
  // Only a server's own settings explain its exit.
  // Other findings may be caused elsewhere: a replica's link may be down because of its master's `bind`.
  const relatedProblems = problems.filter(
    ({ member }) => !isExit || finding.nodes.includes(member.node?.id ?? ''),
  );
  if (relatedProblems.some(({ causes = [] }) => isFindingOfKind(finding, causes))) return false;
  // An error that a repair of the servers can fix is checked again after that repair.
  return isExit || finding.remedy.kind === 'advice';
}

/**
 * Says that it is unknown whether errors would recur. The errors are shown beside these texts, so the texts do not
 * repeat them.
 */
function describePossibleRecurrence(
  unexplained: readonly Finding[],
  allFindings: readonly Finding[],
  { members }: ComposeSetup,
): Text[] {
  if (unexplained.length === 0) return [];
  if (rootCausesIn(allFindings).every((one) => one.severity === 'info' || unexplained.includes(one)))
    return [
      unexplained.length === 1
        ? text('whether the present problem would happen again')
        : text('whether the present problems would happen again'),
    ];
  return mergeByService(
    unexplained.map(({ what, nodes }) => {
      const names = joinServiceNames(members.filter(({ node }) => node && nodes.includes(node.id)));
      return names
        ? text('whether the problem with {0} would happen again', names)
        : text('whether this would happen again: {0}', what);
    }),
  );
}

function mergeSimilarProblems(
  similarProblems: readonly [ComposeProblem, ...ComposeProblem[]],
  setup: ComposeSetup,
  { findings }: LiveState,
) {
  const nodeIds = similarProblems.flatMap(({ member }) => member.node?.id ?? []);
  const places = similarProblems
    .map((one) => visibleSpanOf(one, setup.machine))
    .map((span) => ({
      ...filePositionOf(span, setup.contentOf(span.file)),
      name: setup.machine.displayNameOf(span.file),
    }));
  return {
    rule: similarProblems[0].rule,
    what: similarProblems[0].what(joinServiceNames(similarProblems.map(({ member }) => member))),
    losesData: similarProblems.some(({ losesData }) => losesData === true),
    places: firstOfEach(places, ({ file, line }) => `${file} ${line}`),
    nodeIds,
    findingIds: findings
      .filter((finding) => isFindingOfKind(finding, similarProblems[0].causes ?? []))
      .filter(({ nodes }) => nodeIds.length === 0 || nodes.some((id) => nodeIds.includes(id)))
      .map(({ id }) => id),
  };
}
