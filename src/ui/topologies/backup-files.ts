import { basename, dirname } from 'node:path';
import { type Uri, window } from 'vscode';
import { Cancelled, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import { exportFolderName } from '../../topologies/backup/backup-layout';
import { appendOnlyBeside } from '../../topologies/backup/data-sources';
import { exportBackup } from '../../topologies/backup/export-backup';
import { proposeImport } from '../../topologies/backup/propose-restore';
import type { Command } from '../core/command-context';
import { chooseFolder, firstFolder, unusedFolder } from '../core/dialogs/chosen-files';
import { chooseEngine, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { quickPick } from '../core/dialogs/quick-pick';
import { localize, t } from '../core/localize';
import { backupIdsOf } from '../core/tree/top-rows';
import { pickBackup, replaceData } from './backup';
import { queryLoaded } from './loaded';

/** Replaces a topology's data with that of snapshots or append-only files. */
export const importDataCommand: Command = async (from, args) => {
  const which = text('Select a topology to import data into');
  const { context, topology } = await pickTopology(from, args, which, 'verifiable');
  const chosen = await window.showOpenDialog({
    title: t('Import RDB files into {0}', topology.name),
    openLabel: t('Import'),
    canSelectMany: true,
    filters: { [t('Data files')]: ['rdb', 'aof', 'manifest', 'gz'], [t('All files')]: ['*'] },
    defaultUri: firstFolder(),
  });
  if (!chosen?.length) throw new Cancelled();
  const paths = await orDataFolder(await withOtherShards(chosen.map(pathOf)));
  const proposal = await proposeImport(context, await queryLoaded(context, topology.id, 'restore'), paths);
  await replaceData(context, topology.id, proposal, t('Importing data into {0}', topology.name));
};

/** In remote windows, the file dialog can select only one file, but an exported cluster has one for each shard. */
async function withOtherShards(paths: readonly string[]): Promise<readonly string[]> {
  const [path, ...others] = paths;
  if (!path || others.length > 0 || !/^shard-\d+\.rdb$/.test(basename(path))) return paths;
  const placeHolder = t('This file is one shard of a cluster. What do you want to import?');
  return folderOrFile(path, t('All RDB files in the same folder'), placeHolder);
}

/** On Windows and Linux, a dialog for files cannot select a folder. */
async function orDataFolder(paths: readonly string[]): Promise<readonly string[]> {
  const [path, ...others] = paths;
  const log = path && others.length === 0 && (await appendOnlyBeside(path));
  if (!log) return paths;
  const placeHolder = t('The folder also has {0}, which may be newer. What do you want to import?', log);
  return folderOrFile(path, t('What a server would load from this folder'), placeHolder);
}

async function folderOrFile(path: string, folderLabel: string, placeHolder: string): Promise<string[]> {
  const items = [
    { label: folderLabel, path: dirname(path) },
    { label: t('Only {0}', basename(path)), path },
  ];
  return [(await quickPick(items, { placeHolder })).path];
}

/** Writes a backup into a new folder, as RDB files. */
export const exportBackupCommand: Command = async (from, args) => {
  const [id] = backupIdsOf(args.slice(0, 1));
  const { monitor, log } = id === undefined ? await chooseEngine(from, args) : from;
  const backup = await pickBackup(monitor, t('Export a backup'), id);
  const folder = pathOf(await unusedFolder(await chooseFolder(exportFolderName(backup))));
  const { what } = await withNotificationProgress(log, t('Exporting "{0}"', backup.name), true, (operation) =>
    exportBackup(monitor, backup, folder, operation),
  );
  void window.showInformationMessage(localize(what));
};

/** The files are streamed, which VS Code's API for other file systems cannot do. */
function pathOf(uri: Uri): string {
  if (uri.scheme === 'file') return uri.fsPath;
  throw new Failure(text('{0} is not on the machine that runs this extension', uri.path), {
    next: text('Choose a location on that machine.'),
    remedies: ['retry'],
  });
}
