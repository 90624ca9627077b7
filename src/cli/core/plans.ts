import { text } from '../../core/model/text';
import { type Confirmation, type Proposal, predictLoss } from '../../topologies/proposal';
import type { CliInvocation } from './invocation';
import { renderForCli } from './output';
import { wrapIfTerminal } from './wrap-lines';

export const confirmationToJson = ({ title, remarks, stepLines: lines }: Confirmation) => ({
  title: renderForCli(title),
  remarks: remarks.map(renderForCli),
  steps: lines.map(renderForCli).filter((line) => line !== ''),
});

export function confirmationLines(confirmation: Confirmation): string[] {
  const { title, remarks, steps } = confirmationToJson(confirmation);
  return [...[title, ...remarks].flatMap((one) => wrapIfTerminal(one)), ...steps.map((step) => `  ${step}`)];
}

/** In a dry run, a plan begins with the loss that its checks find. @throws Failure, Cancelled */
export async function withPredictedLossRemark<P extends Proposal<unknown>>(
  { options, operation }: CliInvocation,
  proposal: P,
): Promise<P> {
  const loss = options.dryRun && (await predictLoss(proposal, operation));
  if (!loss) return proposal;
  const refusalRemarks = options.acceptLoss ? [] : [text('This is refused without --accept-loss.')];
  return { ...proposal, remarks: [loss, ...refusalRemarks, ...proposal.remarks] };
}

/** The last line of a command that only showed what it would do. */
export const nothingChangedLine = ({ options }: CliInvocation): string =>
  options.dryRun ? 'Nothing has been changed.' : 'Nothing has been changed. To do it, add --yes.';

/** Prints what a command would do. */
export function printDryRunPlans(invocation: CliInvocation, ...confirmations: readonly Confirmation[]): void {
  invocation.out.printResult({ dryRun: true, plans: confirmations.map(confirmationToJson) }, [
    ...confirmations.flatMap(confirmationLines),
    nothingChangedLine(invocation),
  ]);
}
