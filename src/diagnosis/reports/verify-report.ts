import { type Document, type Section, type SectionPart, stamp } from '../../core/document';
import type { Check } from '../../core/model/checks';
import type { FailoverCondition } from '../../core/model/rules/rule';
import { type Text, text } from '../../core/model/text';
import { failoverOutlook, outcomeWords } from '../findings/outlook/failover-outlook';

/** Reports a topology's verification: every check with its evidence, as the servers worded it. */
export function verifyDocument(
  topologyName: string,
  checks: readonly Check[],
  at: number,
  writes = true,
  conditions: readonly FailoverCondition[] = [],
): Document {
  return {
    heading: topologyName,
    lead: [...checksVerdict(checks, writes), text('Verified {0}.', stamp(at))],
    sections: [
      ...checks.map((check): Section => ({ title: checkTitle(check), parts: [evidenceOf(check)] })),
      ...conditionSections(conditions),
    ],
  };
}

export function checksVerdict(checks: readonly Check[], writes: boolean): Text[] {
  const failed = checks.filter((check) => check.outcome === 'failed').length;
  const verdict =
    failed === 0
      ? text('All {0} checks passed.', checks.length)
      : text('{0} of {1} checks failed.', failed, checks.length);
  return [verdict, ...(writes ? [] : [text('Writes were not checked.')])];
}

export const evidenceOf = ({ evidence }: Check): SectionPart => ({ kind: 'lines', lines: evidence });

export const checkTitle = ({ what, outcome }: Check): Text =>
  text('{0} {1}', outcome === 'passed' ? '✔' : '✖', what);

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
