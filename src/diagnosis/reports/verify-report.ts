import {
  formatTimestamp,
  type ReportDocument,
  type ReportPart,
  type ReportSection,
} from '../../core/document';
import type { ReadinessCheck } from '../../core/model/checks';
import type { FailoverCondition } from '../../core/model/rules/examination';
import { type Text, text } from '../../core/model/text';
import { describeConditionOutcome, describeFailoverReadiness } from '../findings/outlook/failover-outlook';

/** Reports a topology's verification: every check with its evidence, as the servers worded it. */
export function verificationDocument(
  topologyName: string,
  checks: readonly ReadinessCheck[],
  verifiedAt: number,
  allowsWrites = true,
  conditions: readonly FailoverCondition[] = [],
): ReportDocument {
  return {
    heading: topologyName,
    introduction: [
      ...describeChecksVerdict(checks, allowsWrites),
      text('Verified {0}.', formatTimestamp(verifiedAt)),
    ],
    sections: [
      ...checks.map(
        (check): ReportSection => ({
          title: readinessCheckTitle(check),
          parts: [checkEvidenceReportPart(check)],
        }),
      ),
      ...failoverConditionSections(conditions),
    ],
  };
}

export function describeChecksVerdict(checks: readonly ReadinessCheck[], allowsWrites: boolean): Text[] {
  const failedCount = checks.filter((check) => check.outcome === 'failed').length;
  const verdict =
    failedCount === 0
      ? text('All {0} checks passed.', checks.length)
      : text('{0} of {1} checks failed.', failedCount, checks.length);
  return [verdict, ...(allowsWrites ? [] : [text('Writes were not checked.')])];
}

export const checkEvidenceReportPart = ({ evidence }: ReadinessCheck): ReportPart => ({
  kind: 'lines',
  lines: evidence,
});

export const readinessCheckTitle = ({ what, outcome }: ReadinessCheck): Text =>
  text('{0} {1}', outcome === 'passed' ? '✔' : '✖', what);

/** Whether a topology could fail over; no section if it is not meant to. */
export function failoverConditionSections(conditions: readonly FailoverCondition[] = []): ReportSection[] {
  if (conditions.length === 0) return [];
  const rows = conditions.map((condition) => {
    const outcome = describeConditionOutcome(condition);
    return [condition.description, condition.reason ? text('{0}: {1}', outcome, condition.reason) : outcome];
  });
  return [
    {
      title: describeFailoverReadiness(conditions),
      parts: [{ kind: 'grid', head: [text('Condition'), text('Result')], rows }],
    },
  ];
}
