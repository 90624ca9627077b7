import { chmod, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { type SaveDialogOptions, Uri, window, workspace } from 'vscode';
import { Cancelled, errorMessage, Failure } from '../../../core/model/failure';
import { text } from '../../../core/model/text';
import type { ExportedFile } from '../../../topologies/export/blueprint';
import { t } from '../localize';

/** The initial folder of file dialogs: the first workspace folder, or the user's home. */
export const defaultDialogFolder = (): Uri => workspace.workspaceFolders?.[0]?.uri ?? Uri.file(homedir());

/** How to show a location to the user: a path on this machine, or a URI in another of VS Code's file systems. */
export const displayPathOf = (uri: Uri): string => (uri.scheme === 'file' ? uri.fsPath : uri.toString(true));

/**
 * Writes a file to a location chosen by the user, which may be on another machine.
 * @param mode permission bits, applied if {@link supportsFilePermissions}. They are set before the content is written,
 * because it may be secret.
 * @throws Failure
 */
export async function writeFileToUri(file: Uri, content: string, mode: number): Promise<void> {
  try {
    if (supportsFilePermissions(file)) {
      await writeFile(file.fsPath, '', { mode });
      // `writeFile` leaves the mode of an existing file alone, and applies the process's umask to a new one.
      await chmod(file.fsPath, mode);
    }
    await workspace.fs.writeFile(file, new TextEncoder().encode(content));
  } catch (error) {
    throw writeFailure(file, errorMessage(error));
  }
}

/**
 * Whether a file can be made readable for its owner only. VS Code's file system API has no permissions, so it must be on
 * this machine, and on Windows, `chmod` only changes whether a file can be written.
 */
export const supportsFilePermissions = ({ scheme }: Uri): boolean =>
  scheme === 'file' && process.platform !== 'win32';

/**
 * Writes files into a new folder, and deletes it again if one of them cannot be written.
 * @throws Failure, also if the folder exists, because its contents must not be overwritten
 */
export async function writeNewFolderToUri(folder: Uri, files: readonly ExportedFile[]): Promise<void> {
  if (await uriExists(folder)) throw writeFailure(folder, 'it already exists');
  try {
    for (const { path, content, mode } of files) {
      const file = Uri.joinPath(folder, path);
      await workspace.fs.createDirectory(Uri.joinPath(file, '..'));
      await writeFileToUri(file, content, mode);
    }
  } catch (error) {
    if (await uriExists(folder)) await workspace.fs.delete(folder, { recursive: true });
    throw error instanceof Failure ? error : writeFailure(folder, errorMessage(error));
  }
}

/** A location that cannot be read counts as missing: writing to it fails too, and says why. */
export const uriExists = (uri: Uri): Promise<boolean> =>
  Promise.resolve(workspace.fs.stat(uri)).then(
    () => true,
    () => false,
  );

const writeFailure = (uri: Uri, why: string): Failure =>
  new Failure(text('{0} could not be written', displayPathOf(uri)), { why, remedies: ['retry'] });

/** Asks where to save a file, and suggests this name. @throws Cancelled */
export async function chooseFileToSave(name: string, options: SaveDialogOptions): Promise<Uri> {
  const file = await window.showSaveDialog({
    ...options,
    defaultUri: Uri.joinPath(defaultDialogFolder(), name),
  });
  if (!file) throw new Cancelled();
  return file;
}

/** Asks where a new folder of this name belongs. @throws Cancelled */
export async function chooseNewFolderLocation(name: string): Promise<Uri> {
  const [parent] =
    (await window.showOpenDialog({
      canSelectFiles: false,
      canSelectFolders: true,
      openLabel: t('Export Here'),
      title: t('Select a folder for {0}', name),
      defaultUri: defaultDialogFolder(),
    })) ?? [];
  if (!parent) throw new Cancelled();
  return Uri.joinPath(parent, name);
}

/** The folder itself if it does not exist, or else the first of `name-2`, `name-3` and so on that does not. */
export async function findUnusedFolder(preferredFolder: Uri): Promise<Uri> {
  let folder = preferredFolder;
  for (let n = 2; await uriExists(folder); n++)
    folder = preferredFolder.with({ path: `${preferredFolder.path}-${n}` });
  return folder;
}
