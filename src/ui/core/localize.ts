import { l10n } from 'vscode';
import { errorMessage, Failure, formatFailure as sentenceOf } from '../../core/model/failure';
import { withLocalizedNameLists } from '../../core/model/joined-names';
import {
  joinTexts,
  nameList,
  render,
  type Text,
  type TextArg,
  type Translate,
  text,
} from '../../core/model/text';

/** Translates a template into VS Code's display language. */
export const translate: Translate = (template, _action, editorKey) => l10n.t(editorKey ?? template);

/** Renders a text in VS Code's display language. */
export function localize(message: Text): string {
  return render(withLocalizedNameLists(message), translate);
}

/** Translates an English template and fills in its arguments. */
export function t(template: string, ...args: TextArg[]): string {
  return localize(text(template, ...args));
}

/** A failure in one line, in VS Code's display language. */
export const failureSentence = (failure: Failure): string => sentenceOf(failure, translate);

/** Like {@link failureSentence}, for whatever was thrown. */
export const errorSentence = (error: unknown): string =>
  error instanceof Failure ? failureSentence(error) : errorMessage(error);

/** Names in a row, with the display language's separator. */
export const joinNames = (names: readonly (string | number)[]): string => localize(nameList(names));

/** Joins texts with the display language's form of an English separator. */
export const localizeAndJoin = (texts: readonly Text[], separator: string): string =>
  localize(joinTexts(texts, separator) ?? text(''));
