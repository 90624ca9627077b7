import { ProgressLocation, type ProgressOptions, window } from 'vscode';
import type { Log } from '../../../core/model/log';
import type { OperationContext } from '../../../core/model/operation-context';
import { render, type Text } from '../../../core/model/text';
import { localize } from '../localize';
import { TREE_VIEW_ID } from '../tree/tree-view';

export type ProgressAction<T> = (operation: OperationContext, report: (line: Text) => void) => Promise<T>;

/** Shows progress in the tree view, for short operations. */
export function withViewProgress<T>(
  log: Log,
  callback: (operation: OperationContext) => Promise<T>,
): Promise<T> {
  return withProgress(log, { location: { viewId: TREE_VIEW_ID } }, callback);
}

/** Like {@link withViewProgress}, and shows the steps in the status bar, because a view has no room for them. */
export function withStatusBarProgress<T>(
  log: Log,
  callback: (operation: OperationContext) => Promise<T>,
): Promise<T> {
  return withViewProgress(log, () => withProgress(log, { location: ProgressLocation.Window }, callback));
}

/**
 * Shows an operation's steps in a notification, along with details reported between them, which are not logged.
 * @param cancellable whether the operation can safely be stopped halfway
 */
export function withNotificationProgress<T>(
  log: Log,
  title: string,
  cancellable: boolean,
  callback: ProgressAction<T>,
): Promise<T> {
  return withProgress(log, { location: ProgressLocation.Notification, title, cancellable }, callback);
}

/** Nobody reads faster, and each report delays the tree in a busy window. ms */
const REPORT_INTERVAL_MS = 500;

/** Shows a line at once, and of those that follow too soon only the last. */
function throttle(show: (line: Text) => void): (line: Text) => void {
  let isThrottled = false;
  let pendingLine: Text | undefined;
  const report = (line: Text): void => {
    pendingLine = isThrottled ? line : undefined;
    if (isThrottled) return;
    show(line);
    isThrottled = true;
    setTimeout(() => {
      isThrottled = false;
      if (pendingLine) report(pendingLine);
    }, REPORT_INTERVAL_MS);
  };
  return report;
}

async function withProgress<T>(log: Log, options: ProgressOptions, callback: ProgressAction<T>): Promise<T> {
  return window.withProgress(options, (progress, token) => {
    const abortController = new AbortController();
    token.onCancellationRequested(() => abortController.abort());
    const report = throttle((line) => progress.report({ message: localize(line) }));
    const step = (message: Text) => {
      log.info(render(message));
      report(message);
    };
    return callback({ signal: abortController.signal, reportStep: step }, report);
  });
}
