import { Failure } from './failure';
import type { OperationContext } from './operation-context';
import { joinTexts, type Text } from './text';

/** An operation stopped before it caused a loss. It goes ahead when it is run again with `acceptLoss`. */
export class LossNotAcceptedFailure extends Failure {}

/**
 * Refuses losses that the user has not accepted. Pass all at once: accepting covers the whole operation.
 * @param losses what would be lost, in whole sentences
 * @param advice how to avoid it
 * @throws LossNotAcceptedFailure
 */
export function assertLossAccepted(
  { acceptLoss }: Pick<OperationContext, 'acceptLoss'>,
  losses: readonly Text[],
  advice: Text,
): void {
  const what = joinTexts(losses, ' ');
  if (what && acceptLoss !== true)
    throw new LossNotAcceptedFailure(what, { next: advice, remedies: ['acceptLoss'] });
}
