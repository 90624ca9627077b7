import { commands, Uri, window, workspace } from 'vscode';
import {
  describeNextStartCaveat,
  describeNextStartObstacle,
  describePatchCaveat,
  describeStepsAfterPatch,
  patchedFileNames,
} from '../../compose/describe-start';
import { summarizePatchSideEffects } from '../../compose/lint/cautions';
import {
  projectEngineAccessOf,
  ServerStopNotAllowed,
  type WriteAfterBackupsOptions,
  writeAfterBackups,
} from '../../compose/projects/write-after-backups';
import { assertPatchInputsUnchanged, writeComposePatch } from '../../compose/projects/write-patch';
import { Failure } from '../../core/model/failure';
import type { ComposePatch, NextStartPrediction, ServerToBackUp } from '../../core/model/observed/next-start';
import { repairableFindings } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isRecord } from '../../core/model/util/json';
import { SHOW_PROBLEMS_COMMAND } from '../command-ids';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { findUnsavedDocuments } from '../core/compose-documents';
import { askInDialog, runWithProgressAndLossPrompt } from '../core/dialogs/confirm';
import { commandButton, showInfoNotification } from '../core/dialogs/inform';
import { pickTopologyToRead } from '../core/dialogs/pick';
import { withViewProgress } from '../core/dialogs/progress';
import { joinNames, localize, t } from '../core/localize';
import { nextStartInputFiles } from '../core/next-start-cache';
import type { NotificationButton } from '../core/notice';
import { runCommandReportingErrors } from '../core/run-command';
import { closePatchPreview, showPatchPreview } from './patch-preview';
import { filePositionToRange } from './problem-markers';

const FIX_FILES_COMMAND = 'redisTopologyLab.fixFiles';

/**
 * Shows the patch for a Compose project, and offers to apply it. A Quick Fix passes the patch that it has named, which is
 * applied at once if it is still the current one.
 */
export const fixFilesCommand: CommandHandler = async (baseContext, args) => {
  const topology = await pickTopologyToRead(baseContext, args, text('Select a Compose project'));
  const context = baseContext.contextForEngineOf(topology.id);
  const refreshNextStart = () =>
    withViewProgress(context.log, () => context.nextStartCache.refresh(topology.id));
  let nextStart = await refreshNextStart();
  if (nextStart && (await askToSaveUnsavedFiles(nextStartInputFiles(nextStart))))
    nextStart = await refreshNextStart();
  if (!nextStart?.patch) return explainNoPatch(context, topology, nextStart);
  const { patch } = nextStart;
  if (isRecord(args[1]) && args[1].agreed === patch.diff)
    return applyPatch(context, topology.id, nextStart, patch);
  await previewPatch(context, topology.id, nextStart, patch);
};

/** For a user who has asked for a repair, and has yet to learn why there is a patch. */
export async function offerPatch(
  context: CommandContext,
  topologyId: string,
  nextStart: NextStartPrediction,
  patch: ComposePatch,
): Promise<void> {
  await previewPatch(context, topologyId, nextStart, patch);
  const caveat = describeNextStartCaveat(nextStart);
  const question = text('Apply this patch to {0}?', patchedFileNames(patch));
  const applyAsCommand = () =>
    runCommandReportingErrors(context, FIX_FILES_COMMAND, [topologyId], () =>
      applyPatch(context, topologyId, nextStart, patch),
    );
  context.notify(caveat ? text('The servers have changed, but {0}. {1}', caveat, question) : question, {
    buttons: [{ title: t('Apply'), run: applyAsCommand }],
  });
}

const previewPatch = (
  context: CommandContext,
  topologyId: string,
  nextStart: NextStartPrediction,
  patch: ComposePatch,
): Promise<void> =>
  showPatchPreview({
    files: patch.patchedFiles,
    reasons: nextStart.problems
      .filter(({ isPatched }) => isPatched)
      .map(({ rule, what, filePositions: [place], edits = [] }) => ({
        rule,
        message: what,
        position: place,
        fixInstructions: edits,
      })),
    warnings: [
      summarizePatchSideEffects(patch) ? describeStepsAfterPatch(patch) : (describePatchCaveat(patch) ?? []),
    ].flat(),
    apply: () => applyPatch(context, topologyId, nextStart, patch),
  });

/**
 * The patch of a running project is made from the saved files, as Compose reads those.
 * @returns whether any file had to be saved
 * @throws Cancelled, Failure
 */
async function askToSaveUnsavedFiles(files: readonly string[]): Promise<boolean> {
  const names = findUnsavedDocuments(files).map(({ uri }) => workspace.asRelativePath(uri));
  if (names.length === 0) return false;
  const question = t('Save {0} first?', joinNames(names));
  const detail = t('The patch for a running project is made from its saved files.');
  await askInDialog(question, detail, t('Save and Continue'));
  await saveFiles(files);
  return true;
}

/** @throws Failure */
async function saveFiles(files: readonly string[]): Promise<void> {
  for (const document of findUnsavedDocuments(files))
    if (!(await document.save())) throw new Failure(text('{0} could not be written', document.fileName));
}

/**
 * The button that repairs a project's servers, unless none runs or there is nothing to repair.
 * @param files are saved first, because a repair goes on to check them
 */
export function serverRepairButtons(
  context: CommandContext,
  topologyId: string,
  files: readonly string[],
): NotificationButton[] {
  const { monitor, diagnostics } = context.contextForEngineOf(topologyId);
  const hasRunningNode = monitor.store
    .get(topologyId)
    ?.nodes.some(({ container }) => container?.state === 'running');
  if (!hasRunningNode || repairableFindings(diagnostics.findingsOf(topologyId)).length === 0) return [];
  const repair = async (): Promise<void> => {
    await saveFiles(files);
    await commands.executeCommand('redisTopologyLab.fix', topologyId);
  };
  const title = findUnsavedDocuments(files).length > 0 ? t('Save and Repair…') : t('Repair…');
  return [{ title, run: () => runCommandReportingErrors(context, FIX_FILES_COMMAND, [topologyId], repair) }];
}

function explainNoPatch(
  { log }: CommandContext,
  { name }: TopologySnapshot,
  nextStart: NextStartPrediction | undefined,
): void {
  const obstacle = nextStart && describeNextStartObstacle(nextStart);
  const showProblemsButton = commandButton(t('Show Problems'), SHOW_PROBLEMS_COMMAND);
  if (!nextStart) showInfoNotification(log, t('The containers of {0} name no Compose file.', name));
  else if (obstacle)
    showInfoNotification(
      log,
      localize(obstacle),
      ...(nextStart.problems.length > 0 ? [showProblemsButton] : []),
    );
  else if (nextStart.problems.length > 0)
    showInfoNotification(
      log,
      t('What is wrong in the files of {0} needs your action.', name),
      showProblemsButton,
    );
  else showInfoNotification(log, t('No problem was found in the files of {0}.', name));
}

async function applyPatch(
  context: CommandContext,
  topologyId: string,
  nextStart: NextStartPrediction,
  patch: ComposePatch,
): Promise<void> {
  if (await askToSaveUnsavedFiles(nextStartInputFiles(nextStart)))
    return fixFilesCommand(context, [topologyId, { agreed: patch.diff }]);
  const backups = await backUpServersAndWriteFiles(
    context,
    patch.serversToBackUp ?? [],
    () => writeComposePatch(patch),
    () => assertPatchInputsUnchanged(patch),
  );
  await refreshAfterWrite(context, topologyId);
  showInfoNotification(
    context.log,
    t(
      'Changed {0}. {1}',
      patchedFileNames(patch),
      describeStepsAfterPatch({ ...patch, backupRemarks: backups }),
    ),
    ...serverRepairButtons(context, topologyId, nextStartInputFiles(nextStart)),
    {
      title: t('Undo'),
      run: () =>
        runCommandReportingErrors(context, FIX_FILES_COMMAND, [topologyId], () =>
          undoPatch(context, topologyId, patch),
        ),
    },
  );
}

async function undoPatch(context: CommandContext, topologyId: string, patch: ComposePatch): Promise<void> {
  const [unsavedDocument] = findUnsavedDocuments(patch.patchedFiles.map(({ path }) => path));
  if (unsavedDocument) {
    const name = workspace.asRelativePath(unsavedDocument.uri);
    throw new Failure(text('{0} has unsaved changes, so no file was changed', name), {
      next: text('Use Undo in its editor.'),
    });
  }
  const files = patch.patchedFiles.map((file) => ({ ...file, before: file.after, after: file.before }));
  await writeComposePatch({ patchedFiles: files });
  await refreshAfterWrite(context, topologyId);
}

/** A patch is written on disk, where encodings and line ends stay as they are. An open editor follows, and can undo that. */
async function refreshAfterWrite(
  { nextStartCache: nextStarts }: CommandContext,
  topologyId: string,
): Promise<void> {
  await closePatchPreview();
  await nextStarts.refresh(topologyId);
}

/** Says that the next start would undo a repair or lose data. */
export function warnOfNextStartProblems(
  context: CommandContext,
  topologyId: string,
  nextStart: NextStartPrediction | undefined,
): void {
  const caveat = describeNextStartCaveat(nextStart);
  const obstacle = nextStart && describeNextStartObstacle(nextStart);
  const worstProblem = nextStart?.problems.find(({ losesData }) => losesData) ?? nextStart?.problems[0];
  if (!nextStart || !caveat || !worstProblem) {
    if (obstacle) context.notify(obstacle);
    return;
  }
  const button = nextStart.patch
    ? commandButton(t('Show Patch'), FIX_FILES_COMMAND, topologyId)
    : commandButton(t('Show Problems'), SHOW_PROBLEMS_COMMAND);
  context.notify(text('The servers have changed, but {0}: {1}', caveat, worstProblem.what), {
    buttons: [button],
  });
}

/** Opens a line that causes a problem. The dashboard cannot use this to open any other file. @throws Failure */
export async function revealProblemCause(
  { nextStartCache: nextStarts }: CommandContext,
  topologyId: string,
  file: string,
  line: number,
): Promise<void> {
  const locations = nextStarts.predictionOf(topologyId)?.problems.flatMap((problem) => problem.filePositions);
  const location = locations?.find((one) => one.file === file && one.line === line);
  if (!location) throw new Failure(text('This problem no longer exists.'));
  await window.showTextDocument(Uri.file(location.file), { selection: filePositionToRange(location) });
}

/**
 * {@link writeAfterBackups} with progress. It asks the user before it stops a server, and if a backup is impossible.
 * @throws Failure, Cancelled
 */
export async function backUpServersAndWriteFiles(
  context: CommandContext,
  serversToBackUp: readonly ServerToBackUp[],
  writeFiles: () => Promise<void>,
  assertFilesCurrent: NonNullable<WriteAfterBackupsOptions['checkBeforeStopping']>,
): Promise<Text[]> {
  if (serversToBackUp.length === 0) return writeFiles().then(() => []);
  const writeWithProgress = (stopsServers: boolean): Promise<Text[]> =>
    runWithProgressAndLossPrompt(context, t('Applying the fix'), (operation) =>
      writeAfterBackups(projectEngineAccessOf(context), serversToBackUp, operation, writeFiles, {
        stopsServers,
        checkBeforeStopping: assertFilesCurrent,
      }),
    );
  try {
    return await writeWithProgress(false);
  } catch (error) {
    if (!(error instanceof ServerStopNotAllowed)) throw error;
    await askInDialog(
      t('Stop {0} and apply the fix?', joinNames(error.containers)),
      t(
        'The fix could delete their keys at the next start. They are backed up and then stopped, as the next “up” would stop them, so that the backup has every write.',
      ),
      t('Back Up, Stop and Apply'),
    );
    return writeWithProgress(true);
  }
}
