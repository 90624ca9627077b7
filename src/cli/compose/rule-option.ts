import { InvalidArgumentError, Option } from 'commander';
import { describeUnknownRule } from '../../compose/lint/unknown-rule';
import { isLintRule, type LintRule } from '../../compose/rules';

function parseRuleIds(value: string, previous: readonly LintRule[] = []): readonly LintRule[] {
  const ids = value.split(/[\s,]+/).filter((id) => id !== '');
  const unknownId = ids.find((id) => !isLintRule(id));
  if (unknownId !== undefined) throw new InvalidArgumentError(describeUnknownRule(unknownId));
  return [...previous, ...ids.filter(isLintRule)];
}

export const createIgnoreRuleOption = (): Option =>
  new Option(
    '--ignore <rule>',
    'accept what this rule finds in Compose files; can be repeated, or a list with commas',
  ).argParser(parseRuleIds);
