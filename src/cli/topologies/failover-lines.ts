import type { FailoverCondition } from '../../core/model/rules/rule';
import type { Health } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import {
  decisiveCondition,
  failoverCaveat,
  failoverOutlook,
  outcomeWords,
} from '../../diagnosis/findings/outlook/failover-outlook';
import { SIGNS, say } from '../core/output';
import { sentenceLines } from '../core/wrap-lines';

const OUTCOME_WIDTH = 'not checked'.length;

const outcomeLine = (condition: FailoverCondition, words: string): string =>
  `  ${say(outcomeWords(condition)).padEnd(OUTCOME_WIDTH)}  ${words}`;

function conditionLines(condition: FailoverCondition): string[] {
  const { what, reason } = condition;
  const line = outcomeLine(condition, say(what));
  return reason ? [line, `${' '.repeat(OUTCOME_WIDTH + 6)}${say(reason)}`] : [line];
}

/** A paragraph with the outlook and each of its conditions; nothing for a topology that has none. */
export const failoverLines = (conditions: readonly FailoverCondition[]): string[] =>
  conditions.length === 0
    ? []
    : ['', ...sentenceLines(say(failoverOutlook(conditions))), ...conditions.flatMap(conditionLines)];

/** Only the outlook, below the findings, which it does not repeat. */
export function outlookLines(conditions: readonly FailoverCondition[]): string[] {
  if (conditions.length === 0) return [];
  const isToldAbove = decisiveCondition(conditions)?.findings.length;
  return sentenceLines(say(failoverOutlook(conditions, isToldAbove ? text('see above') : undefined)));
}

/** The health with its sign, which promises a failover only as far as that was confirmed. */
export function headline(
  { level, sentence }: Health,
  conditions: readonly FailoverCondition[],
  prefix = '',
): string {
  const caveat = level === 'ok' ? failoverCaveat(conditions) : undefined;
  return `${SIGNS[level]} ${prefix}${say(sentence)}${caveat ? `; ${say(caveat)}` : ''}`;
}
