import { EndOfLine, Range, type TextDocument, TextEdit, Uri, WorkspaceEdit, workspace } from 'vscode';
import { writePatch } from '../../compose/projects/write-patch';
import { Failure } from '../../core/model/failure';
import type { PatchedFile } from '../../core/model/observed/next-start';
import { text } from '../../core/model/text';
import { namesOf } from './documents';
import { hasOwnEdits, trackEdit } from './save-together';
import { asEdited, textChanges } from './text-changes';

export const outdatedFix = (): Failure =>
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
export async function editFiles(
  files: readonly PatchedFile[],
  inputs: readonly string[],
  saving?: string,
): Promise<void> {
  const opened = await Promise.all(
    files.map(async (file) => ({ file, document: await workspace.openTextDocument(Uri.file(file.path)) })),
  );
  const documents = opened.map(({ document }) => document);
  const isSaving = ({ uri }: TextDocument): boolean => uri.toString() === saving;
  const inUse = documents.filter((one) => !isSaving(one) && hasOwnEdits(one));
  if (saving && inUse.length > 0) throw unsavedObstacle(inUse);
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
