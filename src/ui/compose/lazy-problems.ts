import { Disposable, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { settings } from '../core/settings';
import { isComposeDocument } from './documents';
import type { NextStarts } from './next-starts';

/**
 * Shows the problems of Compose projects. The code for that is loaded once a Compose file is open, or the files of a
 * running project have been read.
 * @param manual the web address of the page that explains the rules, if it has one
 */
export function reportComposeProblems(starts: NextStarts, log: Log, manual: string | undefined): Disposable {
  let loaded: Disposable | undefined;
  let isDisposed = false;
  const load = (): void => {
    import('./compose-problems')
      .then(({ ComposeProblems }) => {
        if (!isDisposed) loaded ??= new ComposeProblems(starts, log, manual);
      })
      .catch((error: unknown) => log.error(`Compose files: ${errorMessage(error)}`));
  };
  const look = (documents = workspace.textDocuments): void => {
    if (!loaded && settings.lints() && documents.some(isComposeDocument)) load();
  };
  look();
  return Disposable.from(
    workspace.onDidOpenTextDocument((document) => look([document])),
    workspace.onDidSaveTextDocument((document) => look([document])),
    settings.onLintChange(look),
    new Disposable(starts.onChange(load)),
    new Disposable(() => {
      isDisposed = true;
      loaded?.dispose();
    }),
  );
}
