import { Range, type TextDocument, WorkspaceEdit, window, workspace } from 'vscode';
import { errorMessage, Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { updatedFile } from '../../topologies/apply/edit-file';
import { fileMark } from '../../topologies/topology-file/file-mark';
import { readTopologyFile } from '../../topologies/topology-file/topology-file';
import { FILE_GLOB, isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { t } from '../core/localize';

/** The file that a topology was created from, or else the only one that has its name; undefined if none is at hand. */
export async function fileOf({ name, file }: TopologySnapshot): Promise<TextDocument | undefined> {
  const open = workspace.textDocuments.map(({ uri }) => uri).filter(({ path }) => isTopologyFile(path));
  const found = await workspace.findFiles(FILE_GLOB, '**/node_modules/**', 100);
  if (file !== undefined) {
    const uri = [...open, ...found].find((one) => fileMark(one) === file);
    return uri && workspace.openTextDocument(uri);
  }
  // A file that cannot be opened describes no topology.
  const documents = await Promise.allSettled(found.map(async (uri) => workspace.openTextDocument(uri)));
  const [only, ...more] = documents.flatMap((one) =>
    one.status === 'fulfilled' && nameIn(one.value) === name ? one.value : [],
  );
  return more.length === 0 ? only : undefined;
}

function nameIn(document: TextDocument): string | undefined {
  try {
    return readTopologyFile(document.getText(), document.uri.path).name;
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

/** Writes changed fields to a topology file, and shows it. A file with unsaved edits is left for the user to save. */
export async function updateFile(
  document: TextDocument,
  spec: Spec,
  fields: readonly string[],
): Promise<void> {
  const place = workspace.asRelativePath(document.uri);
  try {
    const { document: current } = await window.showTextDocument(document.uri);
    const content = current.getText();
    const wasSaved = !current.isDirty;
    const edit = new WorkspaceEdit();
    edit.replace(
      current.uri,
      new Range(current.positionAt(0), current.positionAt(content.length)),
      updatedFile(content, current.uri.path, spec, fields),
    );
    const isDone =
      (await workspace.applyEdit(edit)) && (!wasSaved || !current.isDirty || (await current.save()));
    if (!isDone) throw new Error('the editor could not change or save it');
  } catch (error) {
    void window.showErrorMessage(t('{0} was not updated: {1}', place, errorMessage(error)));
  }
}
