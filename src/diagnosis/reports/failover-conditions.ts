import type { Section } from '../../core/document';
import type { FailoverCondition } from '../../core/model/rules/examination';
import { text } from '../../core/model/text';
import { failoverOutlook, outcomeWords } from '../findings/outlook/failover-outlook';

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
