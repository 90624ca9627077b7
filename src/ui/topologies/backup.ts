import { basename, dirname } from 'node:path';
import { env, type QuickInputButton, type QuickPickItem, ThemeIcon, type Uri, window } from 'vscode';
import { type BackupList, listBackups } from '../../core/docker/volumes/volumes';
import type { Backup } from '../../core/model/backup';
import { topologyCapabilities } from '../../core/model/capabilities';
import { Cancelled, Failure } from '../../core/model/failure';
import { formatBytes, formatCount } from '../../core/model/format';
import { describeShapeAndRoleCounts } from '../../core/model/health/describe';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { findFreeTopologyName, topologyNameProblem } from '../../core/model/validate-spec';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { ensureTopologiesListed } from '../../core/monitor/known-topologies';
import { backUpTopology, deleteBackups, type RestoreResult } from '../../topologies/backup/backup';
import {
  backupExportFolderName,
  backupNameProblem,
  suggestedBackupName,
  totalBackupBytes,
  totalBackupKeys,
} from '../../topologies/backup/backup-layout';
import { findSiblingAppendOnlyFile } from '../../topologies/backup/data-sources';
import { exportBackup } from '../../topologies/backup/export-backup';
import {
  canBackupReplaceData,
  describeBackupOrigin,
  isSingleShardBackup,
} from '../../topologies/backup/single-shard-backup';
import type { Proposal } from '../../topologies/proposal';
import {
  proposeImport,
  proposeRestore,
  proposeRestoreAsNewTopology,
} from '../../topologies/up/propose-restore';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { chooseNewFolderLocation, defaultDialogFolder, findUnusedFolder } from '../core/dialogs/chosen-files';
import {
  confirmAndRunProposal,
  confirmInDialog,
  runWithProgressAndLossPrompt,
} from '../core/dialogs/confirm';
import { copyPasswordButton, newPasswordNote } from '../core/dialogs/inform';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { validationError } from '../core/dialogs/prompt';
import { inputBox, pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { getSelectedRowId, sortSelectedFirst } from '../core/tree/selection';
import { backupIdsInCommandArgs } from '../core/tree/top-rows';
import { compareBackupAndRestoreKeys } from './compare-backup';
import { queryAndWaitForDataLoading } from './query-loaded';

/** Saves a topology's current data under a name. */
export const backUpCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to back up');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log } = context;
  const { completed: backups } = await listBackups(await monitor.connect());
  const takenNames = backups.map(({ name }) => name);
  const name = await inputBox({
    title: t('Back up the data of {0}', topology.name),
    prompt: t(
      'Enter a name for the backup. It stays on the engine until you delete it, even if the topology is removed. Writes pause briefly while the backup starts.',
    ),
    value: suggestedBackupName(topology.name, backups),
    validateInput: (input) => validationError(backupNameProblem(input, takenNames)),
  });
  const title = t('Backing up the data of {0}', topology.name);
  const summary = await withNotificationProgress(log, title, true, (operation) =>
    backUpTopology(context, topology, name, operation),
  );
  context.notify(summary);
  await monitor.relistAfterOperation();
};

/** Restores a backup: chosen keys or all data into an existing topology, or into a new one like the original. */
export const restoreBackupCommand: CommandHandler = async (baseContext, args) => {
  const [clickedId] = args;
  const clickedTopology =
    typeof clickedId === 'string' ? baseContext.monitor.store.get(clickedId) : undefined;
  const [backupId] = backupIdsInCommandArgs(args);
  const context =
    clickedTopology || backupId !== undefined ? baseContext : await chooseEngine(baseContext, args);
  const { monitor } = context;
  const title = clickedTopology
    ? t('Restore a backup into {0}', clickedTopology.name)
    : t('Restore a backup');
  const backup = await pickBackup(monitor, title, backupId);
  const choice = await chooseRestoreMode(monitor, backup, clickedTopology);
  if (choice.mode === 'new') return restoreAsNewTopology(context, backup);
  const { mode, target } = choice;
  if (mode === 'keys') return compareBackupAndRestoreKeys(context, backup, target.id);
  const proposal = await proposeRestore(
    context,
    await queryAndWaitForDataLoading(context, target.id, 'restore'),
    backup,
  );
  await confirmAndReplaceData(context, proposal, t('Restoring data into {0}', target.name));
};

/**
 * Lists the keys in which a backup and a topology differ, and restores those that the user ticks. The argument may be the
 * row of a backup or a topology, or the id of a backup. That is compared with the topology that it came from.
 */
export const compareBackupCommand: CommandHandler = async (baseContext, args) => {
  const [clickedId] = args;
  const clickedTopology =
    typeof clickedId === 'string' ? baseContext.monitor.store.get(clickedId) : undefined;
  const isBackupId = typeof clickedId === 'string' && !baseContext.engineSessions.sessionOf(clickedId);
  const backupId = isBackupId ? clickedId : backupIdsInCommandArgs([clickedId])[0];
  const backupSession = baseContext.engineSessions.all.find(({ monitor }) =>
    monitor.store.backups.some(({ id }) => id === backupId),
  );
  const context =
    clickedTopology || backupId !== undefined
      ? baseContext.contextForEngineOf(isBackupId ? backupSession?.id : clickedId)
      : await chooseEngine(baseContext, args);
  const { monitor } = context;
  const backup = await pickBackup(monitor, t('Compare with a backup'), backupId);
  await ensureTopologiesListed(monitor);
  const target =
    clickedTopology ?? monitor.store.get(backup.topology.id) ?? (await chooseOtherTopology(monitor, backup));
  await compareBackupAndRestoreKeys(context, backup, target.id);
};

/** For a backup whose topology has been removed. @throws Failure, Cancelled */
async function chooseOtherTopology(monitor: EngineMonitor, backup: Backup): Promise<TopologySnapshot> {
  const items = restorableTopologies(monitor).map((target) => ({
    label: target.name,
    description: localize(describeShapeAndRoleCounts(target)),
    target,
  }));
  if (items.length === 0)
    throw new Failure(text('There is no running topology to compare "{0}" with', backup.name), {
      next: text('Use {0}.', userActionTitle('restore')),
    });
  return (await quickPick(items, { placeHolder: t('Select a topology to compare with "{0}"', backup.name) }))
    .target;
}

const restorableTopologies = ({ store }: EngineMonitor): TopologySnapshot[] =>
  store.topologies.filter((one) => topologyCapabilities(one).includes('running'));

/** Carries out a restore or an import if the user agrees. @throws Failure, Cancelled */
async function confirmAndReplaceData(
  context: CommandContext,
  proposal: Proposal<RestoreResult>,
  progressTitle: string,
): Promise<void> {
  try {
    context.notify((await confirmAndRunProposal(context, proposal, t('Replace'), progressTitle)).summary);
  } finally {
    // The previous data may have been kept as a backup.
    await context.monitor.relistAfterOperation();
  }
}

async function restoreAsNewTopology(context: CommandContext, backup: Backup): Promise<void> {
  const takenNames = context.monitor.store.topologies.map(({ name }) => name);
  const name = await inputBox({
    title: t('New topology from the backup "{0}"', backup.name),
    prompt: t('Enter a name for the topology. Its containers, network and volumes are named after it.'),
    value: findFreeTopologyName(backup.topology.name, takenNames, '-restored'),
    validateInput: (input) => validationError(topologyNameProblem(input.trim(), takenNames)),
  });
  const { run } = await proposeRestoreAsNewTopology(context, name.trim(), backup);
  const { id, summary: what } = await runWithProgressAndLossPrompt(
    context,
    t('Creating {0}', name.trim()),
    run,
  );
  context.notify(what);
  if (backup.spec?.auth !== 'none') context.notify(newPasswordNote(), { buttons: [copyPasswordButton(id)] });
  await context.revealInTree(id);
}

/** Deletes backups, and the remains of interrupted ones. */
export const deleteBackupsCommand: CommandHandler = async (baseContext, args) => {
  const backupIds = backupIdsInCommandArgs(args);
  const { monitor, log } = backupIds.length > 0 ? baseContext : await chooseEngine(baseContext, args);
  const engine = await monitor.connect();
  const backupList = await listBackups(engine);
  const backupsToDelete =
    backupIds.length > 0
      ? backupList.completed.filter(({ id }) => backupIds.includes(id))
      : await pickBackupsToDelete(engine.name, backupList);
  if (backupsToDelete.length === 0) throw new Cancelled();
  await confirmDeletion(backupsToDelete.map(({ name }) => name));
  await withViewProgress(log, (operation) => deleteBackups({ monitor, operation }, backupsToDelete));
};

/** @throws Cancelled */
function confirmDeletion(names: readonly string[]): Promise<void> {
  const [first = '', ...rest] = names;
  const title =
    rest.length === 0 ? text('Delete the backup "{0}"?', first) : text('Delete {0} backups?', names.length);
  const nameLines = rest.length === 0 ? [] : [text('{0}', joinNames(names))];
  return confirmInDialog(
    { title, remarks: [...nameLines, text('This cannot be undone.')], stepLines: [] },
    t('Delete'),
  );
}

async function pickBackupsToDelete(
  engineName: string,
  { completed: saved, unfinished }: BackupList,
): Promise<Pick<Backup, 'id' | 'name'>[]> {
  const items = [
    ...backupItems(saved).map((item) => ({ ...item, id: item.backup.id, name: item.backup.name })),
    ...unfinished.map(({ id, name, topology }) => ({
      id,
      name,
      label: `$(warning) ${name}`,
      description: name === topology ? '' : t('of {0}', topology),
      detail: t('Incomplete: another window is still saving it, or it was interrupted.'),
    })),
  ];
  if (items.length === 0) throw new Failure(text('There are no backups on {0}', engineName));
  const chosen = await window.showQuickPick(items, {
    canPickMany: true,
    matchOnDescription: true,
    placeHolder: t('Select backups to delete'),
  });
  return chosen ?? [];
}

/**
 * The backup with the given id, or else one that the user picks from a list, in which others can be deleted.
 * @throws Failure, Cancelled
 */
async function pickBackup(monitor: EngineMonitor, title: string, backupId?: string): Promise<Backup> {
  const engine = await monitor.connect();
  for (;;) {
    const { completed: backups } = await listBackups(engine);
    const backup = backups.find(({ id }) => id === backupId);
    if (backup) return backup;
    if (backupId !== undefined) throw new Failure(text('This backup no longer exists.'));
    if (backups.length === 0)
      throw new Failure(text('There are no backups on {0}', engine.name), {
        next: text('Use Back Up Data… to create one.'),
      });
    const { backup: item, remove } = await showBackupPicker(backups, title);
    if (!remove) return item;
    await confirmDeletion([item.name]);
    await withViewProgress(monitor.log, (operation) => deleteBackups({ monitor, operation }, [item]));
  }
}

function showBackupPicker(
  backups: readonly Backup[],
  title: string,
): Promise<{ backup: Backup; remove: boolean }> {
  const input = window.createQuickPick<BackupItem>();
  const deleteButton: QuickInputButton = {
    iconPath: new ThemeIcon('trash'),
    tooltip: t('Delete this backup'),
  };
  input.title = title;
  input.placeholder = t('Select a backup');
  input.matchOnDescription = true;
  input.items = backupItems(backups).map((item) => ({ ...item, buttons: [deleteButton] }));
  const picked = new Promise<{ backup: Backup; remove: boolean }>((resolve, reject) => {
    input.onDidTriggerItemButton(({ item }) => resolve({ backup: item.backup, remove: true }));
    input.onDidAccept(() => {
      const [item] = input.selectedItems;
      if (item) resolve({ backup: item.backup, remove: false });
    });
    input.onDidHide(() => reject(new Cancelled()));
    input.show();
  });
  return picked.finally(() => input.dispose());
}

type RestoreChoice =
  { readonly mode: 'new' } | { readonly mode: 'keys' | 'all'; readonly target: TopologySnapshot };

/**
 * Asks where and how to restore a backup. The choices that replace all data come last, so that Enter does not choose
 * them.
 * @param clickedTopology the only topology to offer
 * @throws Failure, Cancelled
 */
async function chooseRestoreMode(
  monitor: EngineMonitor,
  backup: Backup,
  clickedTopology: TopologySnapshot | undefined,
): Promise<RestoreChoice> {
  await ensureTopologiesListed(monitor);
  const targets = clickedTopology
    ? [clickedTopology]
    : sortSelectedFirst(restorableTopologies(monitor), ({ id }) => id === backup.topology.id);
  const items: (QuickPickItem & RestoreChoice)[] = targets.map((target) => ({
    label: `$(checklist) ${t('Choose keys to bring back into {0}', target.name)}`,
    description: t('shows what differs; all other keys stay'),
    mode: 'keys',
    target,
  }));
  if (backup.spec && !clickedTopology)
    items.push({
      label: `$(add) ${t('A new topology')}`,
      description: isSingleShardBackup(backup)
        ? t('with the keys of one shard only')
        : t('with the configuration of the original'),
      mode: 'new',
    });
  for (const target of targets.filter((one) => canBackupReplaceData(backup, one)))
    items.push({
      label: `$(replace-all) ${t('Replace all data of {0}', target.name)}`,
      description: localize(describeShapeAndRoleCounts(target)),
      mode: 'all',
      target,
    });
  if (items.length === 0) throw new Failure(text('No topology is available for this command.'));
  return pickUnlessSingle(items, {
    placeHolder: t('Where do you want to restore "{0}"?', backup.name),
    matchOnDescription: true,
  });
}

type BackupItem = QuickPickItem & { readonly backup: Backup };

/** Backups in a list, each with its name, origin, time and size. */
const backupItems = (backups: readonly Backup[]): BackupItem[] =>
  sortSelectedFirst(backups, ({ id }) => backupIdsInCommandArgs([getSelectedRowId()]).includes(id)).map(
    (backup) => ({
      backup,
      label: `$(database) ${backup.name}`,
      description:
        backup.name === backup.topology.name && !isSingleShardBackup(backup)
          ? backup.server
          : t('of {0} · {1}', localize(describeBackupOrigin(backup)), backup.server),
      detail: t(
        '{0} · {1} keys · {2}',
        new Date(backup.at).toLocaleString(env.language, { dateStyle: 'medium', timeStyle: 'medium' }),
        formatCount(totalBackupKeys(backup)),
        formatBytes(totalBackupBytes(backup)),
      ),
    }),
  );

/** Replaces a topology's data with that of snapshots or append-only files. */
export const importDataCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to import data into');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const uris = await window.showOpenDialog({
    title: t('Import RDB files into {0}', topology.name),
    openLabel: t('Import'),
    canSelectMany: true,
    filters: { [t('Data files')]: ['rdb', 'aof', 'manifest', 'gz'], [t('All files')]: ['*'] },
    defaultUri: defaultDialogFolder(),
  });
  if (!uris?.length) throw new Cancelled();
  const paths = await offerToImportDataFolder(await offerToImportOtherShards(uris.map(requireLocalPath)));
  const proposal = await proposeImport(
    context,
    await queryAndWaitForDataLoading(context, topology.id, 'restore'),
    paths,
  );
  await confirmAndReplaceData(context, proposal, t('Importing data into {0}', topology.name));
};

/** In remote windows, the file dialog can select only one file, but an exported cluster has one for each shard. */
async function offerToImportOtherShards(paths: readonly string[]): Promise<readonly string[]> {
  const [path, ...others] = paths;
  if (!path || others.length > 0 || !/^shard-\d+\.rdb$/.test(basename(path))) return paths;
  const placeHolder = t('This file is one shard of a cluster. What do you want to import?');
  return chooseFolderOrFile(path, t('All RDB files in the same folder'), placeHolder);
}

/** On Windows and Linux, a dialog for files cannot select a folder. */
async function offerToImportDataFolder(paths: readonly string[]): Promise<readonly string[]> {
  const [path, ...others] = paths;
  const appendOnlyFile = path && others.length === 0 && (await findSiblingAppendOnlyFile(path));
  if (!appendOnlyFile) return paths;
  const placeHolder = t(
    'The folder also has {0}, which may be newer. What do you want to import?',
    appendOnlyFile,
  );
  return chooseFolderOrFile(path, t('What a server would load from this folder'), placeHolder);
}

async function chooseFolderOrFile(path: string, folderLabel: string, placeHolder: string): Promise<string[]> {
  const items = [
    { label: folderLabel, path: dirname(path) },
    { label: t('Only {0}', basename(path)), path },
  ];
  return [(await quickPick(items, { placeHolder })).path];
}

/** Writes a backup into a new folder, as RDB files. */
export const exportBackupCommand: CommandHandler = async (baseContext, args) => {
  const [id] = backupIdsInCommandArgs(args.slice(0, 1));
  const { monitor, log } = id === undefined ? await chooseEngine(baseContext, args) : baseContext;
  const backup = await pickBackup(monitor, t('Export a backup'), id);
  const folder = requireLocalPath(
    await findUnusedFolder(await chooseNewFolderLocation(backupExportFolderName(backup))),
  );
  const { what } = await withNotificationProgress(log, t('Exporting "{0}"', backup.name), true, (operation) =>
    exportBackup({ monitor, operation }, backup, folder),
  );
  void window.showInformationMessage(localize(what));
};

/** The files are streamed, which VS Code's API for other file systems cannot do. */
function requireLocalPath(uri: Uri): string {
  if (uri.scheme === 'file') return uri.fsPath;
  throw new Failure(text('{0} is not on the machine that runs this extension', uri.path), {
    next: text('Choose a location on that machine.'),
    remedies: ['retry'],
  });
}
