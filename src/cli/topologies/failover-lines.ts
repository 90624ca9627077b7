import type { FailoverCondition } from '../../core/model/rules/examination';
import type { Health } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  decisiveFailoverCondition,
  describeConditionOutcome,
  describeFailoverReadiness,
  failoverCaveat,
} from '../../diagnosis/findings/outlook/failover-outlook';
import { renderForCli, STATUS_SYMBOLS } from '../core/output';
import { wrapIfTerminal } from '../core/wrap-lines';

const OUTCOME_WIDTH = 'not checked'.length;

const outcomeLine = (condition: FailoverCondition, description: string): string =>
  `  ${renderForCli(describeConditionOutcome(condition)).padEnd(OUTCOME_WIDTH)}  ${description}`;

function conditionLines(condition: FailoverCondition): string[] {
  const { description: what, reason } = condition;
  const line = outcomeLine(condition, renderForCli(what));
  return reason ? [line, `${' '.repeat(OUTCOME_WIDTH + 6)}${renderForCli(reason)}`] : [line];
}

/** A paragraph with the outlook and each of its conditions; nothing for a topology that has none. */
export const failoverConditionLines = (conditions: readonly FailoverCondition[]): string[] =>
  conditions.length === 0
    ? []
    : [
        '',
        ...wrapIfTerminal(renderForCli(describeFailoverReadiness(conditions))),
        ...conditions.flatMap(conditionLines),
      ];

/** Only the outlook, below the findings, which it does not repeat. */
export function failoverOutlookLines(conditions: readonly FailoverCondition[]): string[] {
  if (conditions.length === 0) return [];
  const isExplainedByFindings = decisiveFailoverCondition(conditions)?.findingIds.length;
  return wrapIfTerminal(
    renderForCli(
      describeFailoverReadiness(conditions, isExplainedByFindings ? text('see above') : undefined),
    ),
  );
}

/** The health sentence with its status symbol. It promises a failover only as far as one was confirmed to work. */
export function healthHeadline(
  { level, sentence }: Health,
  conditions: readonly FailoverCondition[],
  prefix = '',
): string {
  const caveat = level === 'ok' ? failoverCaveat(conditions) : undefined;
  return `${STATUS_SYMBOLS[level]} ${prefix}${renderForCli(sentence)}${caveat ? `; ${renderForCli(caveat)}` : ''}`;
}
