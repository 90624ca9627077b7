import { expect, test } from 'vitest';
import { summarizeFixSideEffects } from '../../../../src/compose/lint/cautions';
import type { LintFix } from '../../../../src/compose/lint/lint-result';
import { LINT_RULE_INFO, RUN_AS_ROOT_RISK, SENTINEL_FAILOVER_RISK } from '../../../../src/compose/rules';
import { type Text, text } from '../../../../src/core/model/text';

const summaryOf = (...risks: (Text | undefined)[]): string | undefined =>
  summarizeFixSideEffects({
    cautions: [],
    fixedProblems: risks.map((fixRisk) => ({ fixRisk })),
  } as unknown as LintFix)?.key;

test('the title of a Quick Fix names its gravest cost, and promises no review', () => {
  expect(summaryOf(undefined)).toBeUndefined();
  expect(summaryOf(text('{0} {1}', SENTINEL_FAILOVER_RISK, 'More.'))).toBe('may cause a failover');
  expect(summaryOf(SENTINEL_FAILOVER_RISK, RUN_AS_ROOT_RISK)).toBe('runs as root');
  expect(summaryOf(text('This fix assigns fixed addresses.'))).toBe('may have side effects');
});

test('the risk of every rule has a summary of its own', () => {
  const summaries = Object.values(LINT_RULE_INFO).flatMap(({ fix }) =>
    fix === 'none' ? [] : summaryOf(fix),
  );
  expect(summaries).not.toContain('may have side effects');
});
