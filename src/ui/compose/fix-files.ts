import { commands, Uri, window, workspace } from 'vscode';
import { afterPatch, fileNames, patchCaveat, startCaveat, startObstacle } from '../../compose/describe-start';
import { briefPatchCost } from '../../compose/lint/cautions';
import {
  engineOf,
  StopRefused,
  type WriteOptions,
  writeAfterBackups,
} from '../../compose/projects/keep-data';
import { assertUnchanged, writePatch } from '../../compose/projects/write-patch';
import { Failure } from '../../core/model/failure';
import type { NextStart, Patch, ServerAtStake } from '../../core/model/observed/next-start';
import { repairableFindings } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { isRecord } from '../../core/model/util/json';
import { SHOW_PROBLEMS } from '../command-ids';
import type { Command, CommandContext } from '../core/command-context';
import { askInDialog, runWithProgress } from '../core/dialogs/confirm';
import { inform, type Offer, offerCommand } from '../core/dialogs/inform';
import { pickShownTopology } from '../core/dialogs/pick';
import { withViewProgress } from '../core/dialogs/progress';
import { joinNames, localize, t } from '../core/localize';
import { runCommand } from '../core/run-command';
import { unsavedAmong } from './documents';
import { rangeOf } from './marks';
import { filesOfStart } from './next-starts';
import { closePreview, showPreview } from './patch-preview';

const ID = 'redisTopologyLab.fixFiles';

/**
 * Shows the patch for a Compose project, and offers to apply it. A Quick Fix passes the patch that it has named, which is
 * applied at once if it is still the current one.
 */
export const fixFilesCommand: Command = async (from, args) => {
  const topology = await pickShownTopology(from, args, text('Select a Compose project'));
  const context = from.at(topology.id);
  const read = () => withViewProgress(context.log, () => context.nextStarts.refresh(topology.id));
  let next = await read();
  if (next && (await askToSave(filesOfStart(next)))) next = await read();
  if (!next?.patch) return explainNoPatch(context, topology, next);
  const { patch } = next;
  if (isRecord(args[1]) && args[1].agreed === patch.diff) return apply(context, topology.id, next, patch);
  await preview(context, topology.id, next, patch);
};

/** For a user who has asked for a repair, and has yet to learn why there is a patch. */
export async function offerPatch(
  context: CommandContext,
  topologyId: string,
  next: NextStart,
  patch: Patch,
): Promise<void> {
  await preview(context, topologyId, next, patch);
  const caveat = startCaveat(next);
  const question = text('Apply this patch to {0}?', fileNames(patch));
  const run = () => runCommand(context, ID, [topologyId], () => apply(context, topologyId, next, patch));
  context.notify(caveat ? text('The servers have changed, but {0}. {1}', caveat, question) : question, {
    offers: [{ title: t('Apply'), run }],
  });
}

const preview = (context: CommandContext, topologyId: string, next: NextStart, patch: Patch): Promise<void> =>
  showPreview({
    files: patch.files,
    reasons: next.problems
      .filter(({ isPatched }) => isPatched)
      .map(({ rule, what, places: [place], edits = [] }) => ({ rule, what, place, cure: edits })),
    cautions: [briefPatchCost(patch) ? afterPatch(patch) : (patchCaveat(patch) ?? [])].flat(),
    apply: () => apply(context, topologyId, next, patch),
  });

/**
 * The patch of a running project is made from the saved files, as Compose reads those.
 * @returns whether any file had to be saved
 * @throws Cancelled, Failure
 */
async function askToSave(files: readonly string[]): Promise<boolean> {
  const names = unsavedAmong(files).map(({ uri }) => workspace.asRelativePath(uri));
  if (names.length === 0) return false;
  const question = t('Save {0} first?', joinNames(names));
  const detail = t('The patch for a running project is made from its saved files.');
  await askInDialog(question, detail, t('Save and Continue'));
  await save(files);
  return true;
}

/** @throws Failure */
async function save(files: readonly string[]): Promise<void> {
  for (const document of unsavedAmong(files))
    if (!(await document.save())) throw new Failure(text('{0} could not be written', document.fileName));
}

/**
 * The button that repairs a project's servers, unless none runs or there is nothing to repair.
 * @param files are saved first, because a repair goes on to check them
 */
export function repairOffers(context: CommandContext, topologyId: string, files: readonly string[]): Offer[] {
  const { monitor, diagnostics } = context.at(topologyId);
  const runs = monitor.store.get(topologyId)?.nodes.some(({ container }) => container?.state === 'running');
  if (!runs || repairableFindings(diagnostics.of(topologyId)).length === 0) return [];
  const repair = async (): Promise<void> => {
    await save(files);
    await commands.executeCommand('redisTopologyLab.fix', topologyId);
  };
  const title = unsavedAmong(files).length > 0 ? t('Save and Repair…') : t('Repair…');
  return [{ title, run: () => runCommand(context, ID, [topologyId], repair) }];
}

function explainNoPatch(
  { log }: CommandContext,
  { name }: TopologySnapshot,
  next: NextStart | undefined,
): void {
  const obstacle = next && startObstacle(next);
  const problems = offerCommand(t('Show Problems'), SHOW_PROBLEMS);
  if (!next) inform(log, t('The containers of {0} name no Compose file.', name));
  else if (obstacle) inform(log, localize(obstacle), ...(next.problems.length > 0 ? [problems] : []));
  else if (next.problems.length > 0)
    inform(log, t('What is wrong in the files of {0} needs your action.', name), problems);
  else inform(log, t('No problem was found in the files of {0}.', name));
}

async function apply(
  context: CommandContext,
  topologyId: string,
  next: NextStart,
  patch: Patch,
): Promise<void> {
  if (await askToSave(filesOfStart(next)))
    return fixFilesCommand(context, [topologyId, { agreed: patch.diff }]);
  const backups = await backUpAndWrite(
    context,
    patch.atStake ?? [],
    () => writePatch(patch),
    () => assertUnchanged(patch),
  );
  await showWritten(context, topologyId);
  inform(
    context.log,
    t('Changed {0}. {1}', fileNames(patch), afterPatch({ ...patch, backups })),
    ...repairOffers(context, topologyId, filesOfStart(next)),
    {
      title: t('Undo'),
      run: () => runCommand(context, ID, [topologyId], () => undo(context, topologyId, patch)),
    },
  );
}

async function undo(context: CommandContext, topologyId: string, patch: Patch): Promise<void> {
  const [edited] = unsavedAmong(patch.files.map(({ path }) => path));
  if (edited) {
    const name = workspace.asRelativePath(edited.uri);
    throw new Failure(text('{0} has unsaved changes, so no file was changed', name), {
      next: text('Use Undo in its editor.'),
    });
  }
  const files = patch.files.map((file) => ({ ...file, before: file.after, after: file.before }));
  await writePatch({ files });
  await showWritten(context, topologyId);
}

/** A patch is written on disk, where encodings and line ends stay as they are. An open editor follows, and can undo that. */
async function showWritten({ nextStarts }: CommandContext, topologyId: string): Promise<void> {
  await closePreview();
  await nextStarts.refresh(topologyId);
}

/** Says that the next start would undo a repair or lose data. */
export function warnOfNextStart(
  context: CommandContext,
  topologyId: string,
  next: NextStart | undefined,
): void {
  const caveat = startCaveat(next);
  const obstacle = next && startObstacle(next);
  const first = next?.problems.find(({ losesData }) => losesData) ?? next?.problems[0];
  if (!next || !caveat || !first) {
    if (obstacle) context.notify(obstacle);
    return;
  }
  const offer = next.patch
    ? offerCommand(t('Show Patch'), ID, topologyId)
    : offerCommand(t('Show Problems'), SHOW_PROBLEMS);
  context.notify(text('The servers have changed, but {0}: {1}', caveat, first.what), { offers: [offer] });
}

/** Opens a line that causes a problem. A page can name no other file. @throws Failure */
export async function showCause(
  { nextStarts }: CommandContext,
  topologyId: string,
  file: string,
  line: number,
): Promise<void> {
  const places = nextStarts.of(topologyId)?.problems.flatMap((problem) => problem.places);
  const place = places?.find((one) => one.file === file && one.line === line);
  if (!place) throw new Failure(text('This problem no longer exists.'));
  await window.showTextDocument(Uri.file(place.file), { selection: rangeOf(place) });
}

/**
 * {@link writeAfterBackups} with progress. It asks the user before it stops a server, and if a backup is impossible.
 * @throws Failure, Cancelled
 */
export async function backUpAndWrite(
  context: CommandContext,
  atStake: readonly ServerAtStake[],
  write: () => Promise<void>,
  check: NonNullable<WriteOptions['check']>,
): Promise<Text[]> {
  if (atStake.length === 0) return write().then(() => []);
  const run = (stopsServers: boolean): Promise<Text[]> =>
    runWithProgress(context, t('Applying the fix'), (operation) =>
      writeAfterBackups(engineOf(context), atStake, operation, write, { stopsServers, check }),
    );
  try {
    return await run(false);
  } catch (error) {
    if (!(error instanceof StopRefused)) throw error;
    await askInDialog(
      t('Stop {0} and apply the fix?', joinNames(error.containers)),
      t(
        'The fix could delete their keys at the next start. They are backed up and then stopped, as the next “up” would stop them, so that the backup has every write.',
      ),
      t('Back Up, Stop and Apply'),
    );
    return run(true);
  }
}
