import { failoverOutlook, outcomeWords } from '../../domain/diagnosis/findings/outlook/failover-outlook';
import type { FailoverCondition } from '../../domain/model/rules/examination';
import { text } from '../../domain/model/text';
import type { Section } from './document';

/** Whether a topology could fail over; no section if it is not meant to. */
export function conditionSections(conditions: readonly FailoverCondition[] = []): Section[] {
  if (conditions.length === 0) return [];
  const rows = conditions.map((condition) => {
    const outcome = outcomeWords(condition);
    return [condition.what, condition.reason ? text('{0}: {1}', outcome, condition.reason) : outcome];
  });
  return [
    {
      title: failoverOutlook(conditions),
      parts: [{ kind: 'grid', head: [text('Condition'), text('Result')], rows }],
    },
  ];
}
