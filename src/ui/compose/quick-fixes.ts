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
import { briefCost, briefPatchCost } from '../../compose/lint/cautions';
import type { FixScope, LintFix, LintProblem } from '../../compose/lint/lint-result';
import type { LintRule } from '../../compose/rules';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { firstOfEach } from '../../core/model/util/collections';
import type { Place } from '../../core/startup/traced';
import type { CommandId } from '../command-ids';
import { joinNames, localize, t } from '../core/localize';
import type { CheckedProject, RunningProject } from './checked-project';
import { fileKey } from './documents';
import { isSavedAlong } from './save-together';

export const FIX_ALL = CodeActionKind.SourceFixAll.append('redisTopologyLab');

/** What a code action has offered, with the files as it would leave them. */
export type OfferedEdit = { readonly files: readonly PatchedFile[] } & (
  | { readonly kind: 'all' }
  /** `saving`: the {@link fileKey} of the file whose saving has asked for it. */
  | { readonly kind: 'safe'; readonly saving?: string | undefined }
  | { readonly kind: 'patch'; readonly topologyId: string; readonly diff: string }
  | { readonly kind: 'one' | 'accept'; readonly problemId: string }
);

export interface Question {
  readonly uri: Uri;
  readonly range: Range;
  readonly context: CodeActionContext;
}

/** A project's files, with what the checks of its containers have found. */
export interface ProjectInUse {
  readonly project: CheckedProject;
  readonly running: readonly RunningProject[];
}

export const inUse = (project: CheckedProject, all: readonly RunningProject[]): ProjectInUse => ({
  project,
  running: all.filter((one) => one.isOf(project)),
});

export function codeActions(
  { uri, range, context }: Question,
  projects: readonly CheckedProject[],
  running: readonly RunningProject[],
): CodeAction[] {
  const key = uri.toString();
  if (context.only?.intersects(FIX_ALL)) {
    if (isSavedAlong(key)) return [];
    const saving = context.triggerKind === CodeActionTriggerKind.Automatic ? key : undefined;
    return projects
      .filter((one) => one.reads(key))
      .flatMap((one) => fixSafe(inUse(one, running), FIX_ALL, saving))
      .slice(0, 1);
  }
  const isHere = ({ file, line }: Place): boolean =>
    range.start.line < line && line <= range.end.line + 1 && fileKey(file) === key;
  const patching = running.filter(({ next }) =>
    next.problems.some(({ isPatched, places }) => isPatched && places.some(isHere)),
  );
  const live = patching.filter((one) => one.isCurrentIn(uri.fsPath));
  const actions = projects.flatMap((project) => {
    const here = project.problems.filter(({ place }) => isHere(place));
    const own = inUse(project, running);
    const isWhole = here.length > 0 && !own.running.some((one) => live.includes(one));
    return [
      ...here.flatMap((problem) => fixOne(own, problem, context)),
      ...(here.length > 0 ? fixSafe(own) : []),
      ...(isWhole ? fixWhole(own) : []),
    ];
  });
  actions.sort((a, b) => Number(b.isPreferred === true) - Number(a.isPreferred === true));
  const accepting = projects.flatMap((project) =>
    project.problems.filter(({ place }) => isHere(place)).flatMap((one) => accept(project, one)),
  );
  // Several open files may be of one project.
  return firstOfEach([...actions, ...live.flatMap(patchActions), ...accepting], ({ title, command }) =>
    JSON.stringify([title, command?.arguments?.[1]]),
  );
}

export function allowedFix({ project, running }: ProjectInUse, scope: FixScope): LintFix | undefined {
  const { fix } = project.attempt(scope);
  return fix && running.every((one) => one.allows(fix)) ? fix : undefined;
}

/** Why a problem has no Quick Fix, although one was tried. */
export function whyWithheld({ project, running }: ProjectInUse, problem: LintProblem): Text | undefined {
  if (!problem.mayBeFixed) return undefined;
  const { fix, withheld } = project.attempt(problem);
  return fix ? running.flatMap((one) => one.objectionTo(fix) ?? [])[0] : withheld.get(problem.id);
}

const withCost = (title: string, cost: Text | undefined): string =>
  cost ? t('{0} ({1})', title, cost) : title;

function action(
  title: string,
  command: CommandId,
  args: unknown[],
  kind = CodeActionKind.QuickFix,
): CodeAction {
  return Object.assign(new CodeAction(title, kind), { command: { title, command, arguments: args } });
}

const editing = (
  title: string,
  { file }: CheckedProject,
  offered?: OfferedEdit,
  kind?: CodeActionKind,
): CodeAction => action(title, 'redisTopologyLab.fixCompose', [Uri.file(file), offered], kind);

const ruleOf = ({ code }: Diagnostic): unknown => (typeof code === 'object' ? code.value : code);

const marksFor = (rule: LintRule, { diagnostics }: CodeActionContext): Diagnostic[] =>
  diagnostics.filter((one) => ruleOf(one) === rule);

function fixOne(own: ProjectInUse, problem: LintProblem, context: CodeActionContext): CodeAction[] {
  const { project } = own;
  if (!problem.mayBeFixed) return [];
  const fix = allowedFix(own, problem);
  // That no edit is possible shows only now, so the problem's message does not have the cure.
  if (!fix) {
    const title = whyWithheld(own, problem)
      ? t('Show why {0} is not fixed automatically', problem.rule)
      : t('Show how to fix {0} by hand', problem.rule);
    return [action(title, 'redisTopologyLab.checkCompose', [Uri.file(project.file)])];
  }
  const cost =
    briefCost(fix) ?? (project.hasSafeFix(problem) ? undefined : text('may affect other services'));
  const offered = editing(withCost(localize(fix.title), cost), project, {
    kind: 'one',
    problemId: problem.id,
    files: fix.files,
  });
  return [Object.assign(offered, { diagnostics: marksFor(problem.rule, context), isPreferred: !cost })];
}

function fixSafe(own: ProjectInUse, kind?: CodeActionKind, saving?: string): CodeAction[] {
  const { project } = own;
  const fix = project.problems.some(({ fixIsSafe }) => fixIsSafe) && allowedFix(own, 'safe');
  if (!fix || briefCost(fix)) return [];
  return [
    editing(t('Apply all safe Redis fixes'), project, { kind: 'safe', files: fix.files, saving }, kind),
  ];
}

function fixWhole(own: ProjectInUse): CodeAction[] {
  const { project, running } = own;
  const fix = allowedFix(own, 'all');
  if (!fix) return running.filter(({ next }) => next.patch).map(previewPatch);
  const title = withCost(t('Fix all Redis problems'), briefCost(fix));
  return [
    editing(title, project, { kind: 'all', files: fix.files }),
    editing(t('Preview all Redis fixes'), project),
  ];
}

const previewPatch = ({ topologyId }: RunningProject): CodeAction =>
  action(t('Preview all Redis fixes'), 'redisTopologyLab.fixFiles', [topologyId]);

function patchActions(running: RunningProject): CodeAction[] {
  const { topologyId, next } = running;
  const { patch } = next;
  if (!patch) return [previewPatch(running)];
  const offered: OfferedEdit = { kind: 'patch', topologyId, diff: patch.diff, files: patch.files };
  const title = withCost(t('Fix all Redis problems'), briefPatchCost(patch));
  return [action(title, 'redisTopologyLab.fixCompose', [undefined, offered]), previewPatch(running)];
}

/** Without diagnostics, with which VS Code would list it before Fix All. */
function accept(project: CheckedProject, problem: LintProblem): CodeAction[] {
  const files = project.accepting(problem);
  if (!files) return [];
  const title = t('Ignore {0} for {1}', problem.rule, joinNames(problem.services));
  return [editing(title, project, { kind: 'accept', problemId: problem.id, files })];
}
