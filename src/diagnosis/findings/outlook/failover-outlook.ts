import type { FailoverCondition } from '../../../core/model/rules/examination';
import { type Text, text } from '../../../core/model/text';

export const describeConditionOutcome = ({ outcome }: FailoverCondition): Text =>
  ({ confirmed: text('confirmed'), violated: text('violated'), notChecked: text('not checked') })[outcome];

/** The condition that decides the outlook; undefined if all are confirmed. */
export function decisiveFailoverCondition(
  conditions: readonly FailoverCondition[],
): FailoverCondition | undefined {
  const violated = conditions.filter(({ outcome }) => outcome === 'violated');
  return (
    violated.find(({ isSurvivable }) => !isSurvivable) ??
    violated[0] ??
    conditions.find(({ outcome }) => outcome === 'notChecked')
  );
}

/** Yes, no or unknown, with the first reason. @param reason replaces that of the condition */
export function describeFailoverReadiness(conditions: readonly FailoverCondition[], reason?: Text): Text {
  const decisive = decisiveFailoverCondition(conditions);
  if (!decisive) return text('Would an automatic failover work? Yes');
  const why = reason ?? decisive.reason ?? decisive.description;
  return decisive.outcome === 'violated' && !decisive.isSurvivable
    ? text('Would an automatic failover work? No: {0}', why)
    : text('Would an automatic failover work? Unknown: {0}', why);
}

/** The phrase to append to “healthy”, which would otherwise promise a failover. */
export function failoverCaveat(conditions: readonly FailoverCondition[]): Text | undefined {
  const outcome = decisiveFailoverCondition(conditions)?.outcome;
  if (outcome === 'violated') return text('automatic failover is not assured');
  return outcome === 'notChecked' ? text('failover was not fully checked') : undefined;
}
