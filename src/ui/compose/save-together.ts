/**
 * A fix leaves all its files unsaved, some of them in hidden tabs. Problems follows their unsaved text, but Compose does
 * not, so they are saved as soon as any file of their project is.
 */
import { Disposable, type TextDocument, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { inform, type Offer } from '../core/dialogs/inform';
import { t } from '../core/localize';
import { fileKey, namesOf } from './documents';

interface FixedFile {
  /** The {@link fileKey} of each file of its project. */
  readonly project: ReadonlySet<string>;
  /** Its versions that have no unsaved edit of the user's: after the fix, and after Undo. */
  readonly texts: readonly string[];
  state?: 'saving' | 'leftBehind' | undefined;
}

const fixedFiles = new Map<TextDocument, FixedFile>();

/** Whether saving it would save more than a fix. */
export const hasOwnEdits = (document: TextDocument): boolean =>
  document.isDirty && !fixedFiles.get(document)?.texts.includes(document.getText());

/** Such a save must not start a fix of its own, which would bring back one that was undone. */
export const isSavedAlong = (key: string): boolean =>
  [...fixedFiles].some(([{ uri }, { state }]) => state === 'saving' && uri.toString() === key);

/** The fixed files that are unsaved, although another file of their project has been saved. */
export const leftBehind = (): TextDocument[] =>
  [...fixedFiles].flatMap(([one, { state }]) => (one.isDirty && state === 'leftBehind' ? [one] : []));

/** Makes an edit, and has its documents saved with the other files of their project. */
export async function trackEdit(
  documents: readonly TextDocument[],
  inputs: readonly string[],
  edit: () => Promise<void>,
): Promise<void> {
  const before = new Map(documents.filter((one) => !hasOwnEdits(one)).map((one) => [one, one.getText()]));
  await edit();
  const project = new Set(inputs.map(fileKey));
  for (const document of documents) {
    const old = before.get(document);
    const earlier = fixedFiles.get(document);
    const texts = old === undefined ? [] : [...(earlier?.texts ?? []), old, document.getText()];
    fixedFiles.set(document, { project, texts, state: earlier?.state });
  }
}

/** VS Code itself says why a file cannot be saved. */
export const saveOffer = (documents: readonly TextDocument[]): Offer => ({
  title: t('Save Changes'),
  async run() {
    for (const one of documents) if (one.isDirty && !(await one.save())) return;
  },
});

/** @param onChange is told that {@link leftBehind} may give another result */
export function saveTogether(log: Log, onChange: () => void): Disposable {
  return Disposable.from(
    // Only after the save: if that fails, none of the files is saved.
    workspace.onDidSaveTextDocument((saved) =>
      saveOthers(saved, log).then(onChange, (error: unknown) => log.error(`save: ${errorMessage(error)}`)),
    ),
    workspace.onDidCloseTextDocument((document) => fixedFiles.delete(document)),
  );
}

async function saveOthers(saved: TextDocument, log: Log): Promise<void> {
  const own = fixedFiles.get(saved);
  if (own?.state === 'saving') return;
  if (own?.texts.includes(saved.getText())) own.state = undefined;
  else fixedFiles.delete(saved);
  const others = [...fixedFiles].filter(
    ([one, { project, state }]) =>
      one !== saved && one.isDirty && state !== 'saving' && project.has(saved.uri.toString()),
  );
  const isNews = others.some(([, { state }]) => state !== 'leftBehind');
  for (const [, file] of others) file.state = 'saving';
  try {
    for (const [one] of others) if (!hasOwnEdits(one)) await one.save();
  } finally {
    for (const [one, file] of others) file.state = one.isDirty ? 'leftBehind' : undefined;
  }
  const documents = others.map(([one]) => one);
  const left = documents.filter(({ isDirty }) => isDirty);
  if (left.length > 0 && isNews) inform(log, notSaved(left), saveOffer(left));
  if (left.length === 0 && documents.length > 0)
    inform(log, t('Also saved {0}, which a fix had changed.', namesOf(documents)));
}

export const notSaved = (documents: readonly TextDocument[]): string =>
  t('Not saved: {0}. Compose reads only saved files, so a fix may be incomplete.', namesOf(documents));
