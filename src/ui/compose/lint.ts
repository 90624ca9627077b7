/** The commands that check and fix a Compose project by its files. They also work without an engine. */

import { EndOfLine, Range, type TextDocument, TextEdit, Uri, WorkspaceEdit, window, workspace } from 'vscode';
import { describeStepsAfterPatch } from '../../compose/describe-start';
import {
  cautionsAndRisksOfFix,
  fixNeedsConsent,
  isComposeDownCaution,
  rewordSideEffectsForBackup,
  summarizePatchSideEffects,
} from '../../compose/lint/cautions';
import { lintReportDocument } from '../../compose/lint/lint-document';
import type { ProjectLint } from '../../compose/lint/lint-project';
import { type LintFix, withWithheldReasons } from '../../compose/lint/lint-result';
import { isComposeFileName } from '../../compose/lint/project-of-file';
import { writeComposePatch } from '../../compose/projects/write-patch';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { errorMessage, Failure } from '../../core/model/failure';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { isRecord } from '../../core/model/util/json';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { findUnsavedDocuments, isComposeDocument, joinDocumentNames } from '../core/compose-documents';
import { askInDialog } from '../core/dialogs/confirm';
import { commandButton, showInfoNotification } from '../core/dialogs/inform';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { hasRemoteFolder, RUNS_LOCALLY_MESSAGE } from '../core/remote-window';
import { CheckedComposeProject } from './checked-project';
import { backUpServersAndWriteFiles, fixFilesCommand, serverRepairButtons } from './fix-files';
import { closePatchPreview, showPatchPreview } from './patch-preview';
import {
  type ComposeProjectChecks,
  combineProjectChecks,
  findAllowedFix,
  type OfferedEdit,
  whyFixIsWithheld,
} from './quick-fixes';
import { listRunningProjects } from './running-project';
import { applyAndTrackFixEdit, hasUserEdits, saveDocumentsButton } from './save-together';
import { computeTextChanges, stripBomAndCrlf } from './text-changes';

const STATUS_MESSAGE_DURATION_MS = 8000;

/** Opens a Compose file, and reports its project's problems and what was not checked. */
export const checkComposeCommand: CommandHandler = async (context, [fileArgument]) => {
  const uri = await chooseComposeFile(fileArgument);
  const name = workspace.asRelativePath(uri);
  const checks = checkProject(context, uri.fsPath);
  const lint = requireLint(checks.project);
  const withheldFixReasons = checks.project.problems.flatMap((problem) => {
    const why = whyFixIsWithheld(checks, problem);
    return why ? [[problem.id, why] as const] : [];
  });
  if (!(fileArgument instanceof Uri)) await window.showTextDocument(uri, { preview: false });
  const nameOf = (file: string): string => workspace.asRelativePath(file);
  const result = withWithheldReasons(lint.result, new Map(withheldFixReasons));
  const report = lintReportDocument(name, result, nameOf, lint.upCommand(lint.choice.folder));
  await context.showReport(t('Check of {0}', name.replace(/.*[\\/]/, '')), report);
};

/** Makes the edit that a code action has offered. Without one, it previews the fix of all problems. */
export const fixComposeCommand: CommandHandler = async (context, [fileArgument, offeredEdit]) => {
  if (isOfferedEdit(offeredEdit) && offeredEdit.kind === 'patch') {
    const patch = context.nextStartCache.predictionOf(offeredEdit.topologyId)?.patch;
    if (patch && summarizePatchSideEffects(patch)) await confirmSideEffects([describeStepsAfterPatch(patch)]);
    return fixFilesCommand(context, [offeredEdit.topologyId, { agreed: offeredEdit.diff }]);
  }
  const uri = await chooseComposeFile(fileArgument);
  if (isOfferedEdit(offeredEdit)) return applyOfferedEdit(context, uri.fsPath, offeredEdit);
  const checks = checkProject(context, uri.fsPath);
  requireLint(checks.project);
  const projectWithPatch = checks.runningProjects.find(({ nextStart }) => nextStart.patch);
  const fix = findAllowedFix(checks, 'all');
  if (projectWithPatch && (!fix || projectWithPatch.isUpToDateFor(uri.fsPath)))
    return fixFilesCommand(context, [projectWithPatch.topologyId]);
  if (!fix)
    return showInfoNotification(
      context.log,
      t('Nothing in {0} can be fixed automatically.', workspace.asRelativePath(uri)),
      commandButton(t('Show Details'), 'redisTopologyLab.checkCompose', uri),
    );
  const { patchedFiles: files, fixedProblems: fixed } = fix;
  const cautions = await applicableSideEffects(context, fix);
  const apply = async (): Promise<void> => {
    await applyOfferedEdit(context, uri.fsPath, { kind: 'all', files }, { isCautioned: true });
    await closePatchPreview();
  };
  await showPatchPreview({ files, reasons: fixed, warnings: cautions, apply });
};

const isOfferedEdit = (value: unknown): value is OfferedEdit => isRecord(value) && Array.isArray(value.files);

const checkProject = (
  { log, nextStartCache: nextStarts }: CommandContext,
  file: string,
): ComposeProjectChecks =>
  combineProjectChecks(new CheckedComposeProject(file, log), listRunningProjects(nextStarts));

/** @throws Failure */
function requireLint({ lintResult: lint, readFailure: failure, file }: CheckedComposeProject): ProjectLint {
  if (lint) return lint;
  if (failure) throw failure;
  const name = workspace.asRelativePath(file);
  throw new Failure(text('{0} is only a part of a project, whose other files were not found', name));
}

/** @throws Failure, Cancelled */
async function chooseComposeFile(fileArgument: unknown): Promise<Uri> {
  if (fileArgument instanceof Uri && fileArgument.scheme === 'file') return fileArgument;
  const activeDocument = window.activeTextEditor?.document;
  if (activeDocument && isComposeDocument(activeDocument)) return activeDocument.uri;
  const items = (await workspace.findFiles('**/*compose*.{yml,yaml}', '**/node_modules/**'))
    .filter(({ scheme, path }) => scheme === 'file' && isComposeFileName(path.replace(/.*\//, '')))
    .map((uri) => ({ label: workspace.asRelativePath(uri), uri }))
    .sort((a, b) => a.label.localeCompare(b.label));
  if (items.length === 0 && hasRemoteFolder())
    throw new Failure(text('Compose files cannot be checked in this window'), { next: RUNS_LOCALLY_MESSAGE });
  if (items.length === 0)
    throw new Failure(text('There is no Compose file in this workspace'), {
      next: text('Open one, and its Redis and Valkey services are checked.'),
    });
  return (await pickUnlessSingle(items, { placeHolder: t('Select a Compose file') })).uri;
}

const normalizedTextsOf = (files: readonly PatchedFile[] = []): string[][] =>
  files.map(({ path, before, after }) => [path, stripBomAndCrlf(before), stripBomAndCrlf(after)]);

/**
 * Computes an offered edit again, because it also depends on files that it does not change.
 * @throws Failure if the result differs from the offer
 */
function recomputeEdit(context: CommandContext, file: string, offeredEdit: OfferedEdit) {
  const { project, runningProjects: running } = checkProject(context, file);
  const problem = project.problems.find(
    ({ id }) => 'problemId' in offeredEdit && id === offeredEdit.problemId,
  );
  const scope = offeredEdit.kind === 'all' || offeredEdit.kind === 'safe' ? offeredEdit.kind : problem;
  if (!scope) throw outdatedFixFailure();
  const fix =
    offeredEdit.kind === 'accept' ? undefined : findAllowedFix({ project, runningProjects: running }, scope);
  const files =
    offeredEdit.kind === 'accept' && problem ? project.filesWithIgnoreComments(problem) : fix?.patchedFiles;
  if (!files || !deepEqual(normalizedTextsOf(files), normalizedTextsOf(offeredEdit.files)))
    throw outdatedFixFailure();
  return { project, running, fix, files };
}

async function applyOfferedEdit(
  context: CommandContext,
  file: string,
  offeredEdit: OfferedEdit,
  { isCautioned: wereSideEffectsShown = false } = {},
): Promise<void> {
  let currentEdit = recomputeEdit(context, file, offeredEdit);
  const savingFileKey = offeredEdit.kind === 'safe' ? offeredEdit.saving : undefined;
  const needsConsent = currentEdit.fix && fixNeedsConsent(currentEdit.fix);
  if (currentEdit.fix && needsConsent && !wereSideEffectsShown) {
    await confirmSideEffects(await applicableSideEffects(context, currentEdit.fix));
    currentEdit = recomputeEdit(context, file, offeredEdit);
  }
  // Compose reads the saved files, and what they name may be a stranger's.
  const mayValidateWithCompose =
    context.isWorkspaceTrusted?.() !== false &&
    findUnsavedDocuments(currentEdit.project.inputFiles).length === 0;
  if (!('problemId' in offeredEdit) && !savingFileKey && currentEdit.fix && mayValidateWithCompose) {
    await validateWithCompose(requireLint(currentEdit.project), currentEdit.fix);
    currentEdit = recomputeEdit(context, file, offeredEdit);
  }
  const { project, running, fix, files } = currentEdit;
  const serversToBackUp = fix ? requireLint(project).serversToBackUpFor(fix) : [];
  // The user may have typed while the data was being backed up.
  const assertEditStillCurrent = (): void => void recomputeEdit(context, file, offeredEdit);
  const write = (): Promise<void> => editFiles(files, project.inputFiles, savingFileKey);
  const backupMessages = await backUpServersAndWriteFiles(
    context,
    serversToBackUp,
    write,
    assertEditStillCurrent,
  );
  notifyWhetherSaved(context, files, savingFileKey !== undefined);
  if (!fix) return;
  // Without a button, a notification shows only the start of its text.
  const buttons = [{ title: t('OK'), run: () => {} }];
  for (const backupMessage of backupMessages) context.notify(backupMessage, { severity: 'warning', buttons });
  if (!wereSideEffectsShown && !needsConsent)
    for (const caution of cautionsAndRisksOfFix(fix))
      context.notify(caution, { severity: 'warning', buttons });
  const [repairButton] = running.flatMap(({ topologyId }) =>
    serverRepairButtons(context, topologyId, project.inputFiles),
  );
  if (repairButton)
    context.notify(
      text('The fix takes effect at the next start. The running servers are not repaired yet.'),
      { buttons: [repairButton] },
    );
}

function notifyWhetherSaved(
  { notify }: CommandContext,
  files: readonly PatchedFile[],
  isSaving: boolean,
): void {
  const names = joinNames(files.map(({ name }) => name));
  const unsavedDocuments = findUnsavedDocuments(files.map(({ path }) => path));
  // A notification cannot be taken back, so this has to stay true after the files are saved.
  const unsavedMessage = text('Changed {0} in the editor.', names);
  if (unsavedDocuments.length === 0) notify(text('Changed and saved {0}.', names));
  else if (isSaving)
    window.setStatusBarMessage(t('Applied safe Redis fixes to {0}.', names), STATUS_MESSAGE_DURATION_MS);
  else if (unsavedDocuments.every((one) => one === window.activeTextEditor?.document))
    window.setStatusBarMessage(localize(unsavedMessage), STATUS_MESSAGE_DURATION_MS);
  else notify(unsavedMessage, { buttons: [saveDocumentsButton(unsavedDocuments)] });
}

/** @throws Failure if Compose objects */
async function validateWithCompose(lint: ProjectLint, fix: LintFix): Promise<void> {
  const validation = lint.confirmWithCompose(fix);
  window.setStatusBarMessage(
    `$(loading~spin) ${t('Compose is checking the fix…')}`,
    Promise.allSettled([validation]),
  );
  const result = await validation;
  if (result.kind === 'rejected')
    throw new Failure(text('{0}, so nothing was changed', result.objection), {
      next: text('Fix the problems one at a time.'),
    });
}

/** Keys in a volume outlive their container, so only the warning about “down” depends on containers. */
async function applicableSideEffects(context: CommandContext, fix: LintFix): Promise<Text[]> {
  const sideEffects = rewordSideEffectsForBackup(cautionsAndRisksOfFix(fix));
  const hasNothingToLoseOnDown =
    sideEffects.some(isComposeDownCaution) &&
    (await hasNoContainers(context, fix.resultAfterFix.redisServiceNames));
  return hasNothingToLoseOnDown ? sideEffects.filter((one) => !isComposeDownCaution(one)) : sideEffects;
}

/** Asks only engines that are connected already. It goes by the services, as a project can be started under any name. */
async function hasNoContainers(
  { engineSessions: sessions, log }: CommandContext,
  services: readonly string[],
): Promise<boolean> {
  if (!sessions.all.every(({ monitor }) => monitor.store.hasBeenListed)) return false;
  try {
    const rows = await Promise.all(
      sessions.all.map(async ({ monitor }) => listAllContainers(await monitor.connect())),
    );
    return !rows.flat().some(({ facts }) => services.includes(facts.composeService ?? ''));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    log.warn(`containers of a Compose project: ${errorMessage(error)}`);
    return false;
  }
}

/** Asks the user to accept the side effects of a fix, before any file is changed. @throws Cancelled */
const confirmSideEffects = (sideEffects: readonly Text[]): Promise<unknown> =>
  askInDialog(t('Apply this fix?'), sideEffects.map(localize).join('\n\n'), t('Apply'));

const outdatedFixFailure = (): Failure =>
  new Failure(text('The files have changed since this fix was offered, so nothing was changed'), {
    next: text('Choose the fix again.'),
  });

const hasByteOrderMark = (content: string): boolean => content.startsWith('\uFEFF');

const unsavedChangesFailure = (documents: readonly TextDocument[]): Failure =>
  new Failure(
    text('The Redis fix was not applied, because of unsaved changes in {0}', joinDocumentNames(documents)),
    {
      next: text('Save them, and choose the Quick Fix.'),
    },
  );

/**
 * Changes files as typing would: the edit is unsaved, and can be undone.
 * @param projectFiles all files of their project
 * @param savingFileKey the `fileUriKey` of the file whose saving has asked for the edit
 * @throws Failure if one of the files has changed, or they could not be saved together
 */
async function editFiles(
  files: readonly PatchedFile[],
  projectFiles: readonly string[],
  savingFileKey?: string,
): Promise<void> {
  const openedFiles = await Promise.all(
    files.map(async (file) => ({ file, document: await workspace.openTextDocument(Uri.file(file.path)) })),
  );
  const documents = openedFiles.map(({ document }) => document);
  const isSaving = ({ uri }: TextDocument): boolean => uri.toString() === savingFileKey;
  const documentsWithUserEdits = documents.filter((one) => !isSaving(one) && hasUserEdits(one));
  if (savingFileKey && documentsWithUserEdits.length > 0) throw unsavedChangesFailure(documentsWithUserEdits);
  const matchesEditorText = openedFiles.every(
    ({ file: { before, after }, document }) =>
      stripBomAndCrlf(document.getText()) === stripBomAndCrlf(before) &&
      hasByteOrderMark(before) === hasByteOrderMark(after),
  );
  if (!matchesEditorText) {
    const unsavedDocuments = documents.filter((one) => one.isDirty || isSaving(one));
    if (unsavedDocuments.length > 0) throw unsavedChangesFailure(unsavedDocuments);
    // The editor shows other characters than the file has, as for comments in GBK, and saving would destroy them.
    return writeComposePatch({ patchedFiles: files });
  }
  const edit = new WorkspaceEdit();
  for (const { file, document } of openedFiles) {
    const edits = computeTextChanges(file).map(({ start, end, text: newText }) =>
      TextEdit.replace(new Range(start.line, start.character, end.line, end.character), newText),
    );
    const losesCrlf = file.before.includes('\r\n') && !file.after.includes('\r\n');
    edit.set(document.uri, losesCrlf ? [...edits, TextEdit.setEndOfLine(EndOfLine.LF)] : edits);
  }
  await applyAndTrackFixEdit(documents, projectFiles, async () => {
    // VS Code rejects the edit if a document has a later version than the one that was compared.
    if (!(await workspace.applyEdit(edit))) throw outdatedFixFailure();
  });
}
