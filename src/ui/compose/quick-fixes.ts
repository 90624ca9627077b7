/**
 * The code actions on Compose projects. Each runs a command, which checks the files again before it edits them: VS Code
 * would apply an action's own edit to whatever text there is by then.
 */
import {
  CodeAction,
  type CodeActionContext,
  CodeActionKind,
  CodeActionTriggerKind,
  type Diagnostic,
  type Range,
  Uri,
} from 'vscode';
import { summarizeFixSideEffects, summarizePatchSideEffects } from '../../compose/lint/cautions';
import type { LintFix, LintFixScope, LintProblem } from '../../compose/lint/lint-result';
import type { LintRule } from '../../compose/rules';
import type { FilePosition } from '../../core/model/file-location';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import type { CommandId } from '../command-ids';
import { fileUriKey } from '../core/compose-documents';
import { joinNames, localize, t } from '../core/localize';
import type { CheckedComposeProject } from './checked-project';
import type { RunningComposeProject } from './running-project';
import { isBeingSavedWithProject } from './save-together';

export const FIX_ALL_KIND = CodeActionKind.SourceFixAll.append('redisTopologyLab');

/** The edit that a code action has offered, with the files as it would leave them. */
export type OfferedEdit = { readonly files: readonly PatchedFile[] } & (
  | { readonly kind: 'all' }
  /** `saving` is the {@link fileUriKey} of the file whose saving has requested the edit. */
  | { readonly kind: 'safe'; readonly saving?: string | undefined }
  | { readonly kind: 'patch'; readonly topologyId: string; readonly diff: string }
  | { readonly kind: 'one' | 'accept'; readonly problemId: string }
);

export interface CodeActionRequest {
  readonly uri: Uri;
  readonly range: Range;
  readonly context: CodeActionContext;
}

/** The check of a project's files, with the checks of its containers. */
export interface ComposeProjectChecks {
  readonly project: CheckedComposeProject;
  readonly runningProjects: readonly RunningComposeProject[];
}

export const combineProjectChecks = (
  project: CheckedComposeProject,
  runningProjects: readonly RunningComposeProject[],
): ComposeProjectChecks => ({
  project,
  runningProjects: runningProjects.filter((one) => one.isSameProjectAs(project)),
});

export function provideComposeCodeActions(
  { uri, range, context }: CodeActionRequest,
  projects: readonly CheckedComposeProject[],
  running: readonly RunningComposeProject[],
): CodeAction[] {
  const key = uri.toString();
  if (context.only?.intersects(FIX_ALL_KIND)) {
    if (isBeingSavedWithProject(key)) return [];
    const savingFileKey = context.triggerKind === CodeActionTriggerKind.Automatic ? key : undefined;
    return projects
      .filter((one) => one.dependsOn(key))
      .flatMap((one) => safeFixActions(combineProjectChecks(one, running), FIX_ALL_KIND, savingFileKey))
      .slice(0, 1);
  }
  const isInRange = ({ file, line }: FilePosition): boolean =>
    range.start.line < line && line <= range.end.line + 1 && fileUriKey(file) === key;
  const projectsWithPatch = running.filter(({ nextStart }) =>
    nextStart.problems.some(({ isPatched, filePositions: places }) => isPatched && places.some(isInRange)),
  );
  const upToDateProjects = projectsWithPatch.filter((one) => one.isUpToDateFor(uri.fsPath));
  const actions = projects.flatMap((project) => {
    const problemsInRange = project.problems.filter(({ position: place }) => isInRange(place));
    const checks = combineProjectChecks(project, running);
    const offersFixAll =
      problemsInRange.length > 0 && !checks.runningProjects.some((one) => upToDateProjects.includes(one));
    return [
      ...problemsInRange.flatMap((problem) => singleFixActions(checks, problem, context)),
      ...(problemsInRange.length > 0 ? safeFixActions(checks) : []),
      ...(offersFixAll ? fixAllActions(checks) : []),
    ];
  });
  actions.sort((a, b) => Number(b.isPreferred === true) - Number(a.isPreferred === true));
  const ignoreActions = projects.flatMap((project) =>
    project.problems
      .filter(({ position: place }) => isInRange(place))
      .flatMap((one) => ignoreProblemActions(project, one)),
  );
  // Several open files may be of one project.
  return firstOfEach(
    [...actions, ...upToDateProjects.flatMap(patchActions), ...ignoreActions],
    ({ title, command }) => JSON.stringify([title, command?.arguments?.[1]]),
  );
}

export function findAllowedFix(
  { project, runningProjects: running }: ComposeProjectChecks,
  scope: LintFixScope,
): LintFix | undefined {
  const { fix } = project.attemptFix(scope);
  return fix && running.every((one) => one.allowsFix(fix)) ? fix : undefined;
}

/** Why a problem has no Quick Fix, although one was tried. */
export function whyFixIsWithheld(
  { project, runningProjects: running }: ComposeProjectChecks,
  problem: LintProblem,
): Text | undefined {
  if (!problem.mayBeFixed) return undefined;
  const { fix, withheldReasons } = project.attemptFix(problem);
  return fix ? running.flatMap((one) => one.whyFixIsRefused(fix) ?? [])[0] : withheldReasons.get(problem.id);
}

const titleWithSideEffect = (title: string, sideEffect: Text | undefined): string =>
  sideEffect ? t('{0} ({1})', title, sideEffect) : title;

function commandAction(
  title: string,
  command: CommandId,
  args: unknown[],
  kind = CodeActionKind.QuickFix,
): CodeAction {
  return Object.assign(new CodeAction(title, kind), { command: { title, command, arguments: args } });
}

const editAction = (
  title: string,
  { file }: CheckedComposeProject,
  offeredEdit?: OfferedEdit,
  kind?: CodeActionKind,
): CodeAction => commandAction(title, 'redisTopologyLab.fixCompose', [Uri.file(file), offeredEdit], kind);

const ruleOf = ({ code }: Diagnostic): unknown => (typeof code === 'object' ? code.value : code);

const diagnosticsOfRule = (rule: LintRule, { diagnostics }: CodeActionContext): Diagnostic[] =>
  diagnostics.filter((one) => ruleOf(one) === rule);

function singleFixActions(
  checks: ComposeProjectChecks,
  problem: LintProblem,
  context: CodeActionContext,
): CodeAction[] {
  const { project } = checks;
  if (!problem.mayBeFixed) return [];
  const fix = findAllowedFix(checks, problem);
  // Only the attempt shows that no edit is possible, so the problem's message does not say how to fix it by hand.
  if (!fix) {
    const title = whyFixIsWithheld(checks, problem)
      ? t('Show why {0} is not fixed automatically', problem.rule)
      : t('Show how to fix {0} by hand', problem.rule);
    return [commandAction(title, 'redisTopologyLab.checkCompose', [Uri.file(project.file)])];
  }
  const sideEffect =
    summarizeFixSideEffects(fix) ??
    (project.hasSafeFix(problem) ? undefined : text('may affect other services'));
  const fixAction = editAction(titleWithSideEffect(localize(fix.title), sideEffect), project, {
    kind: 'one',
    problemId: problem.id,
    files: fix.patchedFiles,
  });
  return [
    Object.assign(fixAction, {
      diagnostics: diagnosticsOfRule(problem.rule, context),
      isPreferred: !sideEffect,
    }),
  ];
}

function safeFixActions(
  checks: ComposeProjectChecks,
  kind?: CodeActionKind,
  savingFileKey?: string,
): CodeAction[] {
  const { project } = checks;
  const fix = project.problems.some(({ fixIsSafe }) => fixIsSafe) && findAllowedFix(checks, 'safe');
  if (!fix || summarizeFixSideEffects(fix)) return [];
  return [
    editAction(
      t('Apply all safe Redis fixes'),
      project,
      { kind: 'safe', files: fix.patchedFiles, saving: savingFileKey },
      kind,
    ),
  ];
}

function fixAllActions(checks: ComposeProjectChecks): CodeAction[] {
  const { project, runningProjects: running } = checks;
  const fix = findAllowedFix(checks, 'all');
  if (!fix) return running.filter(({ nextStart }) => nextStart.patch).map(previewPatchAction);
  const title = titleWithSideEffect(t('Fix all Redis problems'), summarizeFixSideEffects(fix));
  return [
    editAction(title, project, { kind: 'all', files: fix.patchedFiles }),
    editAction(t('Preview all Redis fixes'), project),
  ];
}

const previewPatchAction = ({ topologyId }: RunningComposeProject): CodeAction =>
  commandAction(t('Preview all Redis fixes'), 'redisTopologyLab.fixFiles', [topologyId]);

function patchActions(runningProject: RunningComposeProject): CodeAction[] {
  const { topologyId, nextStart } = runningProject;
  const { patch } = nextStart;
  if (!patch) return [previewPatchAction(runningProject)];
  const offeredEdit: OfferedEdit = { kind: 'patch', topologyId, diff: patch.diff, files: patch.patchedFiles };
  const title = titleWithSideEffect(t('Fix all Redis problems'), summarizePatchSideEffects(patch));
  return [
    commandAction(title, 'redisTopologyLab.fixCompose', [undefined, offeredEdit]),
    previewPatchAction(runningProject),
  ];
}

/** The action has no diagnostics, because VS Code would then list it before Fix All. */
function ignoreProblemActions(project: CheckedComposeProject, problem: LintProblem): CodeAction[] {
  const files = project.filesWithIgnoreComments(problem);
  if (!files) return [];
  const title = t('Ignore {0} for {1}', problem.rule, joinNames(problem.services));
  return [editAction(title, project, { kind: 'accept', problemId: problem.id, files })];
}
