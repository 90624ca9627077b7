import { Disposable, workspace } from 'vscode';
import { errorMessage } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { isComposeDocument } from '../core/compose-documents';
import type { ComposeNextStartCache } from '../core/next-start-cache';
import { settings } from '../core/settings';

/**
 * Shows the problems of Compose projects. The code for that is loaded once a Compose file is open, or the files of a
 * running project have been read.
 */
export function reportComposeProblems(nextStarts: ComposeNextStartCache, log: Log): Disposable {
  let composeProblems: Disposable | undefined;
  let isDisposed = false;
  const loadComposeProblems = (): void => {
    import('./compose-problems')
      .then(({ ComposeProblems }) => {
        if (!isDisposed) composeProblems ??= new ComposeProblems(nextStarts, log);
      })
      .catch((error: unknown) => log.error(`Compose files: ${errorMessage(error)}`));
  };
  const loadIfComposeIsOpen = (documents = workspace.textDocuments): void => {
    if (!composeProblems && settings.isLintEnabled() && documents.some(isComposeDocument))
      loadComposeProblems();
  };
  loadIfComposeIsOpen();
  return Disposable.from(
    workspace.onDidOpenTextDocument((document) => loadIfComposeIsOpen([document])),
    workspace.onDidSaveTextDocument((document) => loadIfComposeIsOpen([document])),
    settings.onLintChange(loadIfComposeIsOpen),
    new Disposable(nextStarts.onChange(loadComposeProblems)),
    new Disposable(() => {
      isDisposed = true;
      composeProblems?.dispose();
    }),
  );
}
