import type { ComposePatch, NextStartPrediction, NextStartProblem } from '../core/model/observed/next-start';
import { type Finding, rootCausesIn } from '../core/model/rules/rule';
import { render, type Text, text } from '../core/model/text';
import { firstOfEach, groupBy } from '../core/model/util/collections';
import { filePositionOf } from '../core/startup/traced';
import { findUnappliedEdit, type UnappliedEdit } from './changed-since';
import { composeProblemKey, isFindingOfKind, type LiveTopologyState } from './checks/check-context';
import { checkNextStart, type StartCheckResult } from './checks/check-start';
import { findMisreadSettings } from './checks/misread';
import {
  buildComposePatch,
  describeManualFix,
  describeServiceChanges,
  visibleProblemSpanOf,
} from './describe-problems';
import { mergeTextsByService } from './describe-start';
import { canBePatched, fixComposeProblems } from './fix-problems';
import { createPasswordMask, maskTextArgs } from './passwords';
import type { ComposeProblem } from './problem';
import {
  type ComposeSetup,
  type ComposeSources,
  isServerMember,
  joinServiceNames,
  readComposeSetup,
} from './setup';

/**
 * Works out the next start from a setup's files, and the smallest patch that fixes its problems.
 * @param mayPatch if false, every change is described for the user to make
 * @throws Failure
 */
export function planNextStart(
  sources: ComposeSources,
  live: LiveTopologyState,
  { mayPatch = true } = {},
): NextStartPrediction {
  const originalSetup = readComposeSetup(sources);
  const misreadSettings = findMisreadSettings(originalSetup, live);
  const checkSetup = (setup: ComposeSetup): StartCheckResult => checkNextStart(setup, live, misreadSettings);
  const check = checkSetup(originalSetup);
  const unappliedEditsByProblem = new Map<string, UnappliedEdit | undefined>(
    check.problems.map((one) => [composeProblemKey(one), findUnappliedEdit(one, originalSetup)]),
  );
  const unappliedEdits = [...unappliedEditsByProblem.values()];
  const isCausedByFiles = (one: ComposeProblem): boolean =>
    unappliedEditsByProblem.get(composeProblemKey(one))?.kind !== 'shell';
  const problems = check.problems.filter(isCausedByFiles);
  const editedFile = unappliedEdits.find((one) => one?.kind === 'edited')?.file;
  const mayFix = (one: ComposeProblem): boolean =>
    mayPatch && editedFile === undefined && isCausedByFiles(one);
  const fixResult = fixComposeProblems(sources, originalSetup, check, { checkSetup, mayFix });
  const shellVariables = [
    ...new Set(unappliedEdits.flatMap((one) => (one?.kind === 'shell' ? one.variable : []))),
  ];
  const remainingProblems = fixResult.checkResult.problems.filter(isCausedByFiles);
  const isRemaining = (problem: ComposeProblem) =>
    remainingProblems.some((one) => composeProblemKey(one) === composeProblemKey(problem));
  const recurrenceCaveats = describePossibleRecurrence(
    live.findings.filter((finding) =>
      isUnexplainedByFiles(finding, live.findings, [...problems, ...check.ignoredProblems]),
    ),
    live.findings,
    originalSetup,
  );
  const summarizeCheck = (
    { predictions: outlook, notChecked: unchecked, runtimeDifferences: unexplainedValues }: StartCheckResult,
    checkProblems: readonly ComposeProblem[],
    setup: ComposeSetup,
  ) => ({
    outlook: shellVariables.length > 0 ? [] : outlook,
    problems: groupBy(
      checkProblems,
      (one) => `${render(one.describeForServices(''))} ${isRemaining(one)}`,
    ).map(
      (similarProblems): NextStartProblem => ({
        ...mergeSimilarProblems(similarProblems, setup, live),
        isPatched: !isRemaining(similarProblems[0]),
        needsManualFix: !similarProblems.every(canBePatched),
        edits: isRemaining(similarProblems[0]) ? [] : describeManualFix(similarProblems, setup),
        manualSteps: isRemaining(similarProblems[0])
          ? describeManualFix(
              similarProblems,
              setup,
              fixResult.harmsByProblemKey.get(composeProblemKey(similarProblems[0])),
            )
          : [],
      }),
    ),
    notChecked: [
      ...mergeTextsByService(unchecked),
      ...unexplainedValues,
      ...recurrenceCaveats,
      ...shellVariables.map((name) =>
        text('what depends on {0} (it had another value when the project was started)', name),
      ),
    ],
  });
  const patch = buildComposePatch(originalSetup, fixResult.draft);
  const [unwritableFile] = remainingProblems.some(({ changes }) => changes.length > 0)
    ? fixResult.unwritableFiles
    : [];
  const changes = [...fixResult.fixedProblems, ...remainingProblems].flatMap((one) => one.changes);
  const nextStart: NextStartPrediction = {
    files: sources.projects.flatMap(({ files }) => files),
    wereFilesRead: true,
    predictedNodeIds: originalSetup.members.filter(isServerMember).flatMap(({ node }) => node?.id ?? []),
    ...summarizeCheck(check, problems, originalSetup),
    obstacle: describePatchObstacle(editedFile, unwritableFile, originalSetup),
    patch: patch && {
      ...patch,
      dataRetention: fixResult.checkResult.dataRetention,
      nextStartAfterPatch: summarizeCheck(fixResult.checkResult, remainingProblems, fixResult.draft.setup),
    },
    edits: describeServiceChanges(changes, originalSetup),
  };
  return withoutPasswords(nextStart, createPasswordMask([originalSetup, fixResult.draft.setup]));
}

/** Why the files are left alone: the user has edited one since the start, or the patch may not write one. */
function describePatchObstacle(
  editedFile: string | undefined,
  unwritableFile: string | undefined,
  { fileSystem: machine }: ComposeSetup,
): Text | undefined {
  if (editedFile !== undefined)
    return text('{0} has been changed since the containers were started', machine.displayNameOf(editedFile));
  if (unwritableFile !== undefined)
    return text('{0} is outside the project, or cannot be written', machine.displayNameOf(unwritableFile));
  return undefined;
}

/** Texts quote values from the files, and a misplaced password can be any of them. */
function withoutPasswords(
  nextStart: NextStartPrediction,
  mask: (text: string) => string,
): NextStartPrediction {
  const maskText = (one: Text): Text => maskTextArgs(one, mask);
  const maskResult = ({
    outlook,
    problems,
    notChecked,
  }: ComposePatch['nextStartAfterPatch']): ComposePatch['nextStartAfterPatch'] => ({
    outlook: outlook.map(maskText),
    problems: problems.map((problem) => ({
      ...problem,
      what: maskText(problem.what),
      edits: problem.edits?.map(maskText),
      manualSteps: problem.manualSteps.map(maskText),
    })),
    notChecked: notChecked.map(maskText),
  });
  const { edits, patch } = nextStart;
  return {
    ...nextStart,
    ...maskResult(nextStart),
    edits: edits.map(maskText),
    patch: patch && { ...patch, nextStartAfterPatch: maskResult(patch.nextStartAfterPatch) },
  };
}

/** Whether an error may come from the files, although no cause was found in them. */
function isUnexplainedByFiles(
  finding: Finding,
  allFindings: readonly Finding[],
  problems: readonly ComposeProblem[],
): boolean {
  if (finding.severity !== 'error' || finding.causedBy) return false;
  const involvesServerExit = allFindings.some(
    (one) =>
      (one === finding || one.causedBy === finding.id) && isFindingOfKind(one, ['exited', 'restarting']),
  );
  // Only a server's own settings explain its exit.
  // Other findings may be caused elsewhere: a replica's link may be down because of its master's `bind`.
  const relatedProblems = problems.filter(
    ({ member }) => !involvesServerExit || finding.nodes.includes(member.node?.id ?? ''),
  );
  if (relatedProblems.some(({ causedFindingKinds: causes = [] }) => isFindingOfKind(finding, causes)))
    return false;
  // An error that a repair of the servers can fix is checked again after that repair.
  return involvesServerExit || finding.remedy.kind === 'advice';
}

/**
 * Says that it is unknown whether errors would recur. The errors are shown beside these texts, so the texts do not
 * repeat them.
 */
function describePossibleRecurrence(
  unexplainedFindings: readonly Finding[],
  allFindings: readonly Finding[],
  { members }: ComposeSetup,
): Text[] {
  if (unexplainedFindings.length === 0) return [];
  if (rootCausesIn(allFindings).every((one) => one.severity === 'info' || unexplainedFindings.includes(one)))
    return [
      unexplainedFindings.length === 1
        ? text('whether the present problem would happen again')
        : text('whether the present problems would happen again'),
    ];
  return mergeTextsByService(
    unexplainedFindings.map(({ what, nodes }) => {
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
  { findings }: LiveTopologyState,
) {
  const nodeIds = similarProblems.flatMap(({ member }) => member.node?.id ?? []);
  const places = similarProblems
    .map((one) => visibleProblemSpanOf(one, setup.fileSystem))
    .map((span) => ({
      ...filePositionOf(span, setup.contentOf(span.file)),
      name: setup.fileSystem.displayNameOf(span.file),
    }));
  return {
    rule: similarProblems[0].rule,
    what: similarProblems[0].describeForServices(
      joinServiceNames(similarProblems.map(({ member }) => member)),
    ),
    losesData: similarProblems.some(({ losesData }) => losesData === true),
    filePositions: firstOfEach(places, ({ file, line }) => `${file} ${line}`),
    nodeIds,
    findingIds: findings
      .filter((finding) => isFindingOfKind(finding, similarProblems[0].causedFindingKinds ?? []))
      .filter(({ nodes }) => nodeIds.length === 0 || nodes.some((id) => nodeIds.includes(id)))
      .map(({ id }) => id),
  };
}
