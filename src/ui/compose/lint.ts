/** The commands that check and fix a Compose project by its files. They also work without an engine. */

import { EndOfLine, Range, type TextDocument, TextEdit, Uri, WorkspaceEdit, window, workspace } from 'vscode';
import { afterPatch } from '../../compose/describe-start';
import { briefPatchCost, costsOf, needsConsent, needsDown, withOurBackup } from '../../compose/lint/cautions';
import { lintDocument } from '../../compose/lint/lint-document';
import type { ProjectLint } from '../../compose/lint/lint-project';
import { type LintFix, withReasons } from '../../compose/lint/lint-result';
import { isComposeName } from '../../compose/lint/project-of-file';
import { writePatch } from '../../compose/projects/write-patch';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { errorMessage, Failure } from '../../core/model/failure';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { isRecord } from '../../core/model/util/json';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog } from '../core/dialogs/confirm';
import { inform, offerCommand } from '../core/dialogs/inform';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { hasRemoteFolder, RUNS_LOCALLY } from '../core/remote-window';
import { CheckedProject, runningProjects } from './checked-project';
import { isComposeDocument, namesOf, unsavedAmong } from './documents';
import { backUpAndWrite, fixFilesCommand, repairOffers } from './fix-files';
import { closePreview, showPreview } from './patch-preview';
import { allowedFix, inUse, type OfferedEdit, type ProjectInUse, whyWithheld } from './quick-fixes';
import { hasOwnEdits, saveOffer, trackEdit } from './save-together';
import { asEdited, textChanges } from './text-changes';

const STATUS_MS = 8000;

/** Opens a Compose file, and reports its project's problems and what was not checked. */
export const checkComposeCommand: Command = async (context, [wanted]) => {
  const uri = await chooseFile(wanted);
  const name = workspace.asRelativePath(uri);
  const checked = check(context, uri.fsPath);
  const lint = lintOf(checked.project);
  const reasons = checked.project.problems.flatMap((problem) => {
    const why = whyWithheld(checked, problem);
    return why ? [[problem.id, why] as const] : [];
  });
  if (!(wanted instanceof Uri)) await window.showTextDocument(uri, { preview: false });
  const nameOf = (file: string): string => workspace.asRelativePath(file);
  const result = withReasons(lint.result, new Map(reasons));
  const report = lintDocument(name, result, nameOf, lint.upCommand(lint.choice.folder));
  await context.showReport(t('Check of {0}', name.replace(/.*[\\/]/, '')), report);
};

/** Makes the edit that a code action has offered. Without one, it previews the fix of all problems. */
export const fixComposeCommand: Command = async (context, [wanted, offered]) => {
  if (isOffered(offered) && offered.kind === 'patch') {
    const patch = context.nextStarts.of(offered.topologyId)?.patch;
    if (patch && briefPatchCost(patch)) await confirmCost([afterPatch(patch)]);
    return fixFilesCommand(context, [offered.topologyId, { agreed: offered.diff }]);
  }
  const uri = await chooseFile(wanted);
  if (isOffered(offered)) return edit(context, uri.fsPath, offered);
  const checked = check(context, uri.fsPath);
  lintOf(checked.project);
  const patching = checked.running.find(({ next }) => next.patch);
  const fix = allowedFix(checked, 'all');
  if (patching && (!fix || patching.isCurrentIn(uri.fsPath)))
    return fixFilesCommand(context, [patching.topologyId]);
  if (!fix)
    return inform(
      context.log,
      t('Nothing in {0} can be fixed automatically.', workspace.asRelativePath(uri)),
      offerCommand(t('Show Details'), 'redisTopologyLab.checkCompose', uri),
    );
  const { files, fixed } = fix;
  const cautions = await costsHere(context, fix);
  const apply = async (): Promise<void> => {
    await edit(context, uri.fsPath, { kind: 'all', files }, { isCautioned: true });
    await closePreview();
  };
  await showPreview({ files, reasons: fixed, cautions, apply });
};

const isOffered = (value: unknown): value is OfferedEdit => isRecord(value) && Array.isArray(value.files);

const check = ({ log, nextStarts }: CommandContext, file: string): ProjectInUse =>
  inUse(new CheckedProject(file, log), runningProjects(nextStarts));

/** @throws Failure */
function lintOf({ lint, failure, file }: CheckedProject): ProjectLint {
  if (lint) return lint;
  if (failure) throw failure;
  const name = workspace.asRelativePath(file);
  throw new Failure(text('{0} is only a part of a project, whose other files were not found', name));
}

/** @throws Failure, Cancelled */
async function chooseFile(wanted: unknown): Promise<Uri> {
  if (wanted instanceof Uri && wanted.scheme === 'file') return wanted;
  const active = window.activeTextEditor?.document;
  if (active && isComposeDocument(active)) return active.uri;
  const items = (await workspace.findFiles('**/*compose*.{yml,yaml}', '**/node_modules/**'))
    .filter(({ scheme, path }) => scheme === 'file' && isComposeName(path.replace(/.*\//, '')))
    .map((uri) => ({ label: workspace.asRelativePath(uri), uri }))
    .sort((a, b) => a.label.localeCompare(b.label));
  if (items.length === 0 && hasRemoteFolder())
    throw new Failure(text('Compose files cannot be checked in this window'), { next: RUNS_LOCALLY });
  if (items.length === 0)
    throw new Failure(text('There is no Compose file in this workspace'), {
      next: text('Open one, and its Redis and Valkey services are checked.'),
    });
  return (await pickUnlessSingle(items, { placeHolder: t('Select a Compose file') })).uri;
}

const textsOf = (files: readonly PatchedFile[] = []): string[][] =>
  files.map(({ path, before, after }) => [path, asEdited(before), asEdited(after)]);

/** Works an edit out again: it also depends on files that it does not change. @throws Failure if it is another by now */
function current(context: CommandContext, file: string, offered: OfferedEdit) {
  const { project, running } = check(context, file);
  const problem = project.problems.find(({ id }) => 'problemId' in offered && id === offered.problemId);
  const scope = offered.kind === 'all' || offered.kind === 'safe' ? offered.kind : problem;
  if (!scope) throw outdatedFix();
  const fix = offered.kind === 'accept' ? undefined : allowedFix({ project, running }, scope);
  const files = offered.kind === 'accept' && problem ? project.accepting(problem) : fix?.files;
  if (!files || !deepEqual(textsOf(files), textsOf(offered.files))) throw outdatedFix();
  return { project, running, fix, files };
}

async function edit(
  context: CommandContext,
  file: string,
  offered: OfferedEdit,
  { isCautioned = false } = {},
): Promise<void> {
  let now = current(context, file, offered);
  const saving = offered.kind === 'safe' ? offered.saving : undefined;
  const isCostly = now.fix && needsConsent(now.fix);
  if (now.fix && isCostly && !isCautioned) {
    await confirmCost(await costsHere(context, now.fix));
    now = current(context, file, offered);
  }
  // Compose reads the saved files, and what they name may be a stranger's.
  const mayConfirm = context.isTrusted?.() !== false && unsavedAmong(now.project.inputs).length === 0;
  if (!('problemId' in offered) && !saving && now.fix && mayConfirm) {
    await confirm(lintOf(now.project), now.fix);
    now = current(context, file, offered);
  }
  const { project, running, fix, files } = now;
  const atStake = fix ? lintOf(project).atStakeIn(fix) : [];
  // The user may have typed while the data was being backed up.
  const assertCurrent = (): void => void current(context, file, offered);
  const write = (): Promise<void> => editFiles(files, project.inputs, saving);
  const backups = await backUpAndWrite(context, atStake, write, assertCurrent);
  tellWhetherSaved(context, files, saving !== undefined);
  if (!fix) return;
  // Without a button, a notification shows only the start of its text.
  const offers = [{ title: t('OK'), run: () => {} }];
  for (const backup of backups) context.notify(backup, { severity: 'warning', offers });
  if (!isCautioned && !isCostly)
    for (const caution of costsOf(fix)) context.notify(caution, { severity: 'warning', offers });
  const [repair] = running.flatMap(({ topologyId }) => repairOffers(context, topologyId, project.inputs));
  if (repair)
    context.notify(
      text('The fix takes effect at the next start. The running servers are not repaired yet.'),
      { offers: [repair] },
    );
}

function tellWhetherSaved(
  { notify }: CommandContext,
  files: readonly PatchedFile[],
  isSaving: boolean,
): void {
  const names = joinNames(files.map(({ name }) => name));
  const unsaved = unsavedAmong(files.map(({ path }) => path));
  // A notification cannot be taken back, so this has to stay true after the files are saved.
  const pending = text('Changed {0} in the editor.', names);
  if (unsaved.length === 0) notify(text('Changed and saved {0}.', names));
  else if (isSaving) window.setStatusBarMessage(t('Applied safe Redis fixes to {0}.', names), STATUS_MS);
  else if (unsaved.every((one) => one === window.activeTextEditor?.document))
    window.setStatusBarMessage(localize(pending), STATUS_MS);
  else notify(pending, { offers: [saveOffer(unsaved)] });
}

/** @throws Failure if Compose objects */
async function confirm(lint: ProjectLint, fix: LintFix): Promise<void> {
  const asking = lint.confirm(fix);
  window.setStatusBarMessage(
    `$(loading~spin) ${t('Compose is checking the fix…')}`,
    Promise.allSettled([asking]),
  );
  const answer = await asking;
  if (answer.kind === 'rejected')
    throw new Failure(text('{0}, so nothing was changed', answer.objection), {
      next: text('Fix the problems one at a time.'),
    });
}

/** Keys in a volume outlive their container, so only the warning about “down” depends on containers. */
async function costsHere(context: CommandContext, fix: LintFix): Promise<Text[]> {
  const costs = withOurBackup(costsOf(fix));
  const isUnused = costs.some(needsDown) && (await hasNoContainers(context, fix.result.services));
  return isUnused ? costs.filter((one) => !needsDown(one)) : costs;
}

/** Asks only engines that are connected already. It goes by the services, as a project can be started under any name. */
async function hasNoContainers(
  { sessions, log }: CommandContext,
  services: readonly string[],
): Promise<boolean> {
  if (!sessions.all.every(({ monitor }) => monitor.store.listed)) return false;
  try {
    const rows = await Promise.all(
      sessions.all.map(async ({ monitor }) => listAllContainers(await monitor.connect())),
    );
    return !rows.flat().some(({ facts }) => services.includes(facts.service ?? ''));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    log.warn(`containers of a Compose project: ${errorMessage(error)}`);
    return false;
  }
}

/** Says what a fix costs, before any file is changed. @throws Cancelled */
const confirmCost = (costs: readonly Text[]): Promise<unknown> =>
  askInDialog(t('Apply this fix?'), costs.map(localize).join('\n\n'), t('Apply'));

const outdatedFix = (): Failure =>
  new Failure(text('The files have changed since this fix was offered, so nothing was changed'), {
    next: text('Choose the fix again.'),
  });

const hasMark = (content: string): boolean => content.startsWith('\uFEFF');

const unsavedObstacle = (documents: readonly TextDocument[]): Failure =>
  new Failure(text('The Redis fix was not applied, because of unsaved changes in {0}', namesOf(documents)), {
    next: text('Save them, and choose the Quick Fix.'),
  });

/**
 * Changes files as typing would: the edit is unsaved, and can be undone.
 * @param inputs all files of their project
 * @param saving the `fileKey` of the file whose saving has asked for the edit
 * @throws Failure if one of them has changed, or they could not be saved together
 */
async function editFiles(
  files: readonly PatchedFile[],
  inputs: readonly string[],
  saving?: string,
): Promise<void> {
  const opened = await Promise.all(
    files.map(async (file) => ({ file, document: await workspace.openTextDocument(Uri.file(file.path)) })),
  );
  const documents = opened.map(({ document }) => document);
  const isSaving = ({ uri }: TextDocument): boolean => uri.toString() === saving;
  const withOwnEdits = documents.filter((one) => !isSaving(one) && hasOwnEdits(one));
  if (saving && withOwnEdits.length > 0) throw unsavedObstacle(withOwnEdits);
  const isEditable = opened.every(
    ({ file: { before, after }, document }) =>
      asEdited(document.getText()) === asEdited(before) && hasMark(before) === hasMark(after),
  );
  if (!isEditable) {
    const unsaved = documents.filter((one) => one.isDirty || isSaving(one));
    if (unsaved.length > 0) throw unsavedObstacle(unsaved);
    // The editor shows other characters than the file has, as for comments in GBK, and saving would destroy them.
    return writePatch({ files });
  }
  const edit = new WorkspaceEdit();
  for (const { file, document } of opened) {
    const edits = textChanges(file).map(({ start, end, text: written }) =>
      TextEdit.replace(new Range(start.line, start.character, end.line, end.character), written),
    );
    const losesCrlf = file.before.includes('\r\n') && !file.after.includes('\r\n');
    edit.set(document.uri, losesCrlf ? [...edits, TextEdit.setEndOfLine(EndOfLine.LF)] : edits);
  }
  await trackEdit(documents, inputs, async () => {
    // VS Code rejects the edit if a document has a later version than the one that was compared.
    if (!(await workspace.applyEdit(edit))) throw outdatedFix();
  });
}
