import type { NextStart, Patch, StartProblem } from '../core/model/observed/next-start';
import { causesIn, type Finding } from '../core/model/rules/rule';
import { render, type Text, text } from '../core/model/text';
import { firstOfEach, groupBy } from '../core/model/util/collections';
import { placeOf } from '../core/startup/traced';
import { type Difference, differenceIn } from './changed-since';
import { isOneOf, keyOf, type LiveState, type Problem } from './checks/check-context';
import { checkStart, type StartCheck } from './checks/check-start';
import { findMisread } from './checks/misread';
import { canBePatched, cure } from './cure';
import { byHand, describeAll, patchOf, shownSpan } from './describe-problems';
import { joinedByService } from './describe-start';
import { maskedText, passwordMask } from './passwords';
import { isServer, namesOf, readSetup, type Setup, type SetupSources } from './setup';

/**
 * Works out the next start from a setup's files, and the smallest patch that cures its problems.
 * @param mayPatch if false, every change is described for the user to make
 * @throws Failure
 */
export function planNextStart(sources: SetupSources, live: LiveState, { mayPatch = true } = {}): NextStart {
  const original = readSetup(sources);
  const misread = findMisread(original, live);
  const checked = (setup: Setup): StartCheck => checkStart(setup, live, misread);
  const check = checked(original);
  const differences = new Map<string, Difference | undefined>(
    check.problems.map((one) => [keyOf(one), differenceIn(one, original)]),
  );
  const found = [...differences.values()];
  const isOfFiles = (one: Problem): boolean => differences.get(keyOf(one))?.kind !== 'shell';
  const problems = check.problems.filter(isOfFiles);
  const edited = found.find((one) => one?.kind === 'edited')?.file;
  const mayCure = (one: Problem): boolean => mayPatch && edited === undefined && isOfFiles(one);
  const cured = cure(sources, original, check, { checked, mayCure });
  const variables = [...new Set(found.flatMap((one) => (one?.kind === 'shell' ? one.variable : [])))];
  const left = cured.check.problems.filter(isOfFiles);
  const isLeft = (problem: Problem) => left.some((one) => keyOf(one) === keyOf(problem));
  const unexplained = mayReturn(
    live.findings.filter((finding) => isUnexplained(finding, live.findings, [...problems, ...check.ignored])),
    live.findings,
    original,
  );
  const report = (
    { outlook, unchecked, differences: unexplainedValues }: StartCheck,
    all: readonly Problem[],
    setup: Setup,
  ) => ({
    outlook: variables.length > 0 ? [] : outlook,
    problems: groupBy(all, (one) => `${render(one.what(''))} ${isLeft(one)}`).map(
      (alike): StartProblem => ({
        ...saidOnce(alike, setup, live),
        isPatched: !isLeft(alike[0]),
        isForUser: !alike.every(canBePatched),
        edits: isLeft(alike[0]) ? [] : byHand(alike, setup),
        byHand: isLeft(alike[0]) ? byHand(alike, setup, cured.harms.get(keyOf(alike[0]))) : [],
      }),
    ),
    notChecked: [
      ...joinedByService(unchecked),
      ...unexplainedValues,
      ...unexplained,
      ...variables.map((name) =>
        text('what depends on {0} (it had another value when the project was started)', name),
      ),
    ],
  });
  const patch = patchOf(original, cured.draft);
  const [refused] = left.some(({ changes }) => changes.length > 0) ? cured.refused : [];
  const changes = [...cured.solved, ...left].flatMap((one) => one.changes);
  const next: NextStart = {
    files: sources.projects.flatMap(({ files }) => files),
    isRead: true,
    readNodeIds: original.members.filter(isServer).flatMap(({ node }) => node?.id ?? []),
    ...report(check, problems, original),
    obstacle: obstacleOf(edited, refused, original),
    patch: patch && {
      ...patch,
      dataKeeping: cured.check.dataKeeping,
      result: report(cured.check, left, cured.draft.setup),
    },
    edits: describeAll(changes, original),
  };
  return withoutPasswords(next, passwordMask([original, cured.draft.setup]));
}

/** Why the files are left alone: the user has edited one since the start, or the patch may not write one. */
function obstacleOf(
  edited: string | undefined,
  refused: string | undefined,
  { machine }: Setup,
): Text | undefined {
  if (edited !== undefined)
    return text('{0} has been changed since the containers were started', machine.nameOf(edited));
  if (refused !== undefined)
    return text('{0} is outside the project, or cannot be written', machine.nameOf(refused));
  return undefined;
}

/** Texts quote values from the files, and a misplaced password can be any of them. */
function withoutPasswords(next: NextStart, mask: (text: string) => string): NextStart {
  const masked = (one: Text): Text => maskedText(one, mask);
  const maskedResult = ({ outlook, problems, notChecked }: Patch['result']): Patch['result'] => ({
    outlook: outlook.map(masked),
    problems: problems.map((one) => ({
      ...one,
      what: masked(one.what),
      edits: one.edits?.map(masked),
      byHand: one.byHand.map(masked),
    })),
    notChecked: notChecked.map(masked),
  });
  const { edits, patch } = next;
  return {
    ...next,
    ...maskedResult(next),
    edits: edits.map(masked),
    patch: patch && { ...patch, result: maskedResult(patch.result) },
  };
}

/** Whether an error may come from the files, although no cause was found in them. */
function isUnexplained(finding: Finding, all: readonly Finding[], problems: readonly Problem[]): boolean {
  if (finding.severity !== 'error' || finding.causedBy) return false;
  const isExit = all.some(
    (one) => (one === finding || one.causedBy === finding.id) && isOneOf(one, ['exited', 'restarting']),
  );
  // Only a server's own settings explain its exit.
  // Other findings may be caused elsewhere: a replica's link may be down because of its master's `bind`.
  const related = problems.filter(({ member }) => !isExit || finding.nodes.includes(member.node?.id ?? ''));
  if (related.some(({ causes = [] }) => isOneOf(finding, causes))) return false;
  // What a repair of the servers can cure is checked again after that repair.
  return isExit || finding.remedy.kind === 'advice';
}

/** Refers to errors that are shown beside it, without repeating them. */
function mayReturn(unexplained: readonly Finding[], all: readonly Finding[], { members }: Setup): Text[] {
  if (unexplained.length === 0) return [];
  if (causesIn(all).every((one) => one.severity === 'info' || unexplained.includes(one)))
    return [
      unexplained.length === 1
        ? text('whether the present problem would happen again')
        : text('whether the present problems would happen again'),
    ];
  return joinedByService(
    unexplained.map(({ what, nodes }) => {
      const names = namesOf(members.filter(({ node }) => node && nodes.includes(node.id)));
      return names
        ? text('whether the problem with {0} would happen again', names)
        : text('whether this would happen again: {0}', what);
    }),
  );
}

function saidOnce(alike: readonly [Problem, ...Problem[]], setup: Setup, { findings }: LiveState) {
  const nodeIds = alike.flatMap(({ member }) => member.node?.id ?? []);
  const places = alike
    .map((one) => shownSpan(one, setup.machine))
    .map((span) => ({ ...placeOf(span, setup.contentOf(span.file)), name: setup.machine.nameOf(span.file) }));
  return {
    rule: alike[0].rule,
    what: alike[0].what(namesOf(alike.map(({ member }) => member))),
    losesData: alike.some(({ losesData }) => losesData === true),
    places: firstOfEach(places, ({ file, line }) => `${file} ${line}`),
    nodeIds,
    findingIds: findings
      .filter((finding) => isOneOf(finding, alike[0].causes ?? []))
      .filter(({ nodes }) => nodeIds.length === 0 || nodes.some((id) => nodeIds.includes(id)))
      .map(({ id }) => id),
  };
}
