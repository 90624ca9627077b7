import { text } from '../../core/model/text';
import { foreseenLoss, type Proposal, type Question } from '../../topologies/proposal';
import type { Invocation } from './invocation';
import { say } from './output';
import { sentenceLines } from './wrap-lines';

export const plainPlan = ({ title, remarks, lines }: Question) => ({
  title: say(title),
  remarks: remarks.map(say),
  steps: lines.map(say).filter((line) => line !== ''),
});

export function planLines(question: Question): string[] {
  const { title, remarks, steps } = plainPlan(question);
  return [...[title, ...remarks].flatMap((one) => sentenceLines(one)), ...steps.map((step) => `  ${step}`)];
}

/** In a dry run, a plan begins with the loss that its checks find. @throws Failure, Cancelled */
export async function checked<P extends Proposal<unknown>>(
  { options, operation }: Invocation,
  proposal: P,
): Promise<P> {
  const loss = options.dryRun && (await foreseenLoss(proposal, operation));
  if (!loss) return proposal;
  const refusal = options.acceptLoss ? [] : [text('This is refused without --accept-loss.')];
  return { ...proposal, remarks: [loss, ...refusal, ...proposal.remarks] };
}

/** The last line of a command that only showed what it would do. */
export const unchanged = ({ options }: Invocation): string =>
  options.dryRun ? 'Nothing has been changed.' : 'Nothing has been changed. To do it, add --yes.';

/** Prints what a command would do. */
export function showPlans(invocation: Invocation, ...questions: readonly Question[]): void {
  invocation.out.result({ dryRun: true, plans: questions.map(plainPlan) }, [
    ...questions.flatMap(planLines),
    unchanged(invocation),
  ]);
}
