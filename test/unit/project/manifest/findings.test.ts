import { expect, it } from 'vitest';
import type { FindingRule } from '../../../../src/core/model/rules/rule';
import { ALL_RULES, RULES_BY_CATEGORY } from '../../../../src/diagnosis/findings/evaluate-rules';
import { findingKind } from '../../../../src/diagnosis/repair-plans/finding-name';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';

const INTRODUCTION = `# Findings

<!-- Generated from src/diagnosis/findings: \`npx vitest run --project unit manifest/findings -u\` -->

These are the problems that Topology Lab can diagnose, each with its \`kind\` in [JSON results](json.md#finding) and its severities. A ✔ means that
[**Repair…**](guide.md#find-and-repair-problems) can fix it.

A finding of severity \`info\` changes neither the topology's health nor the exit code of \`status\`. Problems that end by themselves
within seconds are not reported.`;

const item = ({ id, summary, severities, repairKinds: repairs }: FindingRule): string =>
  `- \`${findingKind({ id })}\`${repairs.length > 0 ? ' ✔' : ''} (${severities.join(', ')}): ${summary}.`;

const section = ([about, rules]: readonly [string, readonly FindingRule[]]): string =>
  `## ${about.replace(/^./, (first) => first.toUpperCase())}

${rules.map(item).join('\n')}`;

it('docs/findings.md lists every rule; option -u updates it', async () => {
  const page = [INTRODUCTION, ...Object.entries(RULES_BY_CATEGORY).map(section)].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot('../../../../docs/findings.md');
});

const engineTests = [...sourceFiles('test/engine'), ...sourceFiles('test/kubernetes')].map(readText);

it.each(ALL_RULES.map(({ id }) => id))('%s is provoked on real servers', (id) => {
  expect(engineTests.some((test) => test.includes(`'${id}'`))).toBe(true);
});
