import { window, workspace } from 'vscode';
import { Cancelled, Failure } from '../../../core/model/failure';
import { LossNotAcceptedFailure } from '../../../core/model/refuse-loss';
import { type Text, text } from '../../../core/model/text';
import type { Confirmation, Proposal } from '../../../topologies/proposal';
import type { CommandContext } from '../command-context';
import { failureSentence, localize, t } from '../localize';
import { awaitAnswer } from './open-questions';
import { type ProgressAction, withNotificationProgress } from './progress';

/**
 * Asks in a dialog before anything is changed. The steps and their commands are one click away.
 * @param confirmLabel label of the confirming button
 * @throws Cancelled if the user declines
 */
export async function confirmInDialog(
  { title, remarks, stepLines: lines, disruptionSummary: brief = remarks }: Confirmation,
  confirmLabel: string,
): Promise<void> {
  const showDialog = (detail: string, ...buttons: string[]) =>
    awaitAnswer(
      window.showWarningMessage(localize(title), { modal: true, detail }, confirmLabel, ...buttons),
    );
  const briefDetail = brief.map(localizeAsSentence).join('\n');
  const fullDetail = [...remarks.map(localizeAsSentence), '', ...lines.map(localize)].join('\n').trim();
  const detailsButton = t('Show Details');
  let answer = await (fullDetail === briefDetail
    ? showDialog(briefDetail)
    : showDialog(briefDetail, detailsButton));
  if (answer === detailsButton) answer = await showDialog(fullDetail);
  if (answer !== confirmLabel) throw new Cancelled();
}

/** Some remarks are also items of lists, and so have no full stop. One that only quotes names or settings needs none. */
function localizeAsSentence(remark: Text): string {
  const line = localize(remark);
  return remark.key === '{0}' || /[.!?:…。！？：]$/.test(line) ? line : t('{0}.', remark);
}

/** Asks in a dialog that has no further details. @returns the button that was chosen @throws Cancelled */
export async function askInDialog(
  question: string,
  detail: string | undefined,
  ...buttons: string[]
): Promise<string> {
  const answer = await awaitAnswer(window.showWarningMessage(question, { modal: true, detail }, ...buttons));
  if (!answer) throw new Cancelled();
  return answer;
}

/** Shows progress that can be canceled, and asks about a loss that the action refuses. @throws Failure, Cancelled */
export const runWithProgressAndLossPrompt = <T>(
  { log }: CommandContext,
  title: string,
  progressAction: ProgressAction<T>,
): Promise<T> =>
  runWithLossPrompt((acceptLoss) =>
    withNotificationProgress(log, title, true, (operation, report) =>
      progressAction({ ...operation, acceptLoss }, report),
    ),
  );

/**
 * Carries out a proposal if the user agrees.
 * @param progressTitle title of the progress notification
 * @throws Failure, Cancelled
 */
export async function confirmAndRunProposal<T>(
  context: CommandContext,
  proposal: Proposal<T>,
  confirmLabel: string,
  progressTitle: string,
): Promise<T> {
  await confirmInDialog(proposal, confirmLabel);
  return runWithProgressAndLossPrompt(context, progressTitle, proposal.run);
}

/**
 * Runs an operation. If it refuses because of a loss, shows that loss, and runs it again if the user accepts it.
 * @throws Cancelled if the user declines; what `run` throws
 */
export async function runWithLossPrompt<T>(run: (acceptLoss: boolean) => Promise<T>): Promise<T> {
  try {
    return await run(false);
  } catch (error) {
    if (!(error instanceof LossNotAcceptedFailure)) throw error;
    // Enter chooses the first button other than Cancel, and must not accept the loss.
    const declineButton = t('Do Not Continue');
    const acceptButton = t('Accept the Loss');
    const answer = await askInDialog(
      t('Continue and accept this loss?'),
      failureSentence(error),
      declineButton,
      acceptButton,
    );
    if (answer !== acceptButton) throw new Cancelled();
    return run(true);
  }
}

/** Someone who opens a stranger's folder has not asked for what its files request. @throws Failure in Restricted Mode */
export function assertWorkspaceTrusted(failureMessage: Text): void {
  if (workspace.isTrusted) return;
  throw new Failure(failureMessage, {
    next: text('Trust this workspace if you know who wrote its files.'),
    remedies: ['manageTrust'],
  });
}
