import { window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Proposal, Question } from '../../../topologies/proposal';
import type { CommandContext } from '../command-context';
import { localize, t } from '../localize';
import { askingAboutLoss } from './accept-loss';
import { type Act, withNotificationProgress } from './progress';

/**
 * Asks in a dialog before anything is changed. The steps and their commands are one click away.
 * @param yes label of the confirming button
 * @throws Cancelled if the user declines
 */
export async function confirm(
  { title, remarks, lines, brief = remarks }: Question,
  yes: string,
): Promise<void> {
  const ask = (detail: string, ...buttons: string[]) =>
    window.showWarningMessage(localize(title), { modal: true, detail }, yes, ...buttons);
  const short = brief.map(localize).join('\n');
  const whole = [...remarks.map(localize), '', ...lines.map(localize)].join('\n').trim();
  const more = t('Show Details');
  let answer = await (whole === short ? ask(short) : ask(short, more));
  if (answer === more) answer = await ask(whole);
  if (answer !== yes) throw new Cancelled();
}

/** Shows progress that can be canceled, and asks about a loss that the work refuses. @throws Failure, Cancelled */
export const runWithProgress = <T>({ log }: CommandContext, title: string, work: Act<T>): Promise<T> =>
  askingAboutLoss((acceptLoss) =>
    withNotificationProgress(log, title, true, (operation, report) =>
      work({ ...operation, acceptLoss }, report),
    ),
  );

/**
 * Carries out a proposal if the user agrees.
 * @param doing title of the progress notification
 * @throws Failure, Cancelled
 */
export async function confirmAndRun<T>(
  context: CommandContext,
  proposal: Proposal<T>,
  yes: string,
  doing: string,
): Promise<T> {
  await confirm(proposal, yes);
  return runWithProgress(context, doing, proposal.run);
}
