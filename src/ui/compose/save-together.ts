/**
 * A fix leaves all its files unsaved, some of them in hidden tabs. Problems follows their unsaved text, but Compose does
 * not, so they are saved as soon as any file of their project is.
 */
import { Disposable, type TextDocument, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { fileUriKey, joinDocumentNames } from '../core/compose-documents';
import { showInfoNotification } from '../core/dialogs/inform';
import { t } from '../core/localize';
import type { NotificationButton } from '../core/notice';

interface FileWithAppliedFix {
  /** The {@link fileUriKey} of each file of its project. */
  readonly projectFileKeys: ReadonlySet<string>;
  /** Its versions that have no unsaved edit of the user's: after the fix, and after Undo. */
  readonly textsWithoutUserEdits: readonly string[];
  state?: 'saving' | 'leftBehind' | undefined;
}

const fixedFiles = new Map<TextDocument, FileWithAppliedFix>();

/** Whether saving the document would save more than a fix. */
export const hasUserEdits = (document: TextDocument): boolean =>
  document.isDirty && !fixedFiles.get(document)?.textsWithoutUserEdits.includes(document.getText());

/**
 * Whether a file is being saved because another file of its project was. Such a save must not start a fix of its own,
 * which would bring back one that was undone.
 */
export const isBeingSavedWithProject = (key: string): boolean =>
  [...fixedFiles].some(([{ uri }, { state }]) => state === 'saving' && uri.toString() === key);

/** The fixed files that are unsaved, although another file of their project has been saved. */
export const unsavedFixedDocuments = (): TextDocument[] =>
  [...fixedFiles].flatMap(([one, { state }]) => (one.isDirty && state === 'leftBehind' ? [one] : []));

/** Makes an edit, and has its documents saved with the other files of their project. */
export async function applyAndTrackFixEdit(
  documents: readonly TextDocument[],
  projectFiles: readonly string[],
  applyEdit: () => Promise<void>,
): Promise<void> {
  const textsBefore = new Map(
    documents.filter((one) => !hasUserEdits(one)).map((one) => [one, one.getText()]),
  );
  await applyEdit();
  const projectFileKeys = new Set(projectFiles.map(fileUriKey));
  for (const document of documents) {
    const oldText = textsBefore.get(document);
    const previousEntry = fixedFiles.get(document);
    const texts =
      oldText === undefined
        ? []
        : [...(previousEntry?.textsWithoutUserEdits ?? []), oldText, document.getText()];
    fixedFiles.set(document, { projectFileKeys, textsWithoutUserEdits: texts, state: previousEntry?.state });
  }
}

/** VS Code itself says why a file cannot be saved. */
export const saveDocumentsButton = (documents: readonly TextDocument[]): NotificationButton => ({
  title: t('Save Changes'),
  async run() {
    for (const one of documents) if (one.isDirty && !(await one.save())) return;
  },
});

/** @param onChange is called when {@link unsavedFixedDocuments} may give another result */
export function saveFixedFilesTogether(log: Log, onChange: () => void): Disposable {
  return Disposable.from(
    // Only after the save: if that fails, none of the files is saved.
    workspace.onDidSaveTextDocument((savedDocument) =>
      saveOtherFixedFiles(savedDocument, log).then(onChange, (error: unknown) =>
        log.error(`save: ${errorMessage(error)}`),
      ),
    ),
    workspace.onDidCloseTextDocument((document) => fixedFiles.delete(document)),
  );
}

async function saveOtherFixedFiles(savedDocument: TextDocument, log: Log): Promise<void> {
  const savedEntry = fixedFiles.get(savedDocument);
  if (savedEntry?.state === 'saving') return;
  if (savedEntry?.textsWithoutUserEdits.includes(savedDocument.getText())) savedEntry.state = undefined;
  else fixedFiles.delete(savedDocument);
  const otherFiles = [...fixedFiles].filter(
    ([document, { projectFileKeys, state }]) =>
      document !== savedDocument &&
      document.isDirty &&
      state !== 'saving' &&
      projectFileKeys.has(savedDocument.uri.toString()),
  );
  const hasUnreportedFiles = otherFiles.some(([, { state }]) => state !== 'leftBehind');
  for (const [, file] of otherFiles) file.state = 'saving';
  try {
    for (const [document] of otherFiles) if (!hasUserEdits(document)) await document.save();
  } finally {
    for (const [document, file] of otherFiles) file.state = document.isDirty ? 'leftBehind' : undefined;
  }
  const documents = otherFiles.map(([one]) => one);
  const stillUnsaved = documents.filter(({ isDirty }) => isDirty);
  if (stillUnsaved.length > 0 && hasUnreportedFiles)
    showInfoNotification(log, unsavedFixMessage(stillUnsaved), saveDocumentsButton(stillUnsaved));
  if (stillUnsaved.length === 0 && documents.length > 0)
    showInfoNotification(log, t('Also saved {0}, which a fix had changed.', joinDocumentNames(documents)));
}

export const unsavedFixMessage = (documents: readonly TextDocument[]): string =>
  t(
    'Not saved: {0}. Compose reads only saved files, so a fix may be incomplete.',
    joinDocumentNames(documents),
  );
