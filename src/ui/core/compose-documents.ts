/** The files of projects as the editor has them. */
import { TabInputText, TabInputTextDiff, type TextDocument, Uri, window, workspace } from 'vscode';

/** Equal for all spellings of a path, such as those of a drive letter. */
export const fileUriKey = (file: string): string => Uri.file(file).toString();

/** Includes documents that are loaded, but in no tab. */
export function findOpenDocument(file: string): TextDocument | undefined {
  const key = fileUriKey(file);
  return workspace.textDocuments.find(({ uri }) => uri.toString() === key);
}

export const findUnsavedDocuments = (files: readonly string[]): TextDocument[] =>
  [...new Set(files.flatMap((file) => findOpenDocument(file) ?? []))].filter(({ isDirty }) => isDirty);

export const joinDocumentNames = (documents: readonly TextDocument[]): string =>
  documents.map(({ uri }) => workspace.asRelativePath(uri)).join(', ');

/**
 * The {@link fileUriKey} of each file that is in a tab. VS Code keeps a document loaded for minutes after its tab was
 * closed.
 */
export function fileUriKeysInTabs(): ReadonlySet<string> {
  const uris = window.tabGroups.all
    .flatMap(({ tabs }) => tabs)
    .flatMap(({ input }) => {
      if (input instanceof TabInputTextDiff) return [input.original, input.modified];
      return input instanceof TabInputText ? [input.uri] : [];
    });
  return new Set(uris.map((uri) => uri.toString()));
}

/** Decides whether the linter is loaded, so it reads no YAML. */
export function isComposeDocument(document: TextDocument): boolean {
  const { uri, languageId } = document;
  if (uri.scheme !== 'file') return false;
  if (languageId === 'dockercompose' || /compose[^/]*\.ya?ml$/i.test(uri.path)) return true;
  if (!/\.ya?ml$/i.test(uri.path)) return false;
  const content = document.getText();
  // .gitlab-ci.yml has `services:` too, but followed by a list (`- redis`), where Compose has a map.
  return /^services:[ \t]*(?:#.*)?$(?!\s*-)/m.test(content) && /redis|valkey/i.test(content);
}
