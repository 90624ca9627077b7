import { InvalidArgumentError, Option } from 'commander';
import { unknownRule } from '../../compose/lint/unknown-rule';
import { isLintRule, type LintRule } from '../../compose/rules';

export interface IgnoreOptions {
  readonly ignore?: readonly LintRule[];
}

function rules(given: string, before: readonly LintRule[] = []): readonly LintRule[] {
  const ids = given.split(/[\s,]+/).filter((id) => id !== '');
  const unknown = ids.find((id) => !isLintRule(id));
  if (unknown !== undefined) throw new InvalidArgumentError(unknownRule(unknown));
  return [...before, ...ids.filter(isLintRule)];
}

export const ignoreOption = (): Option =>
  new Option(
    '--ignore <rule>',
    'accept what this rule finds in Compose files; can be repeated, or a list with commas',
  ).argParser(rules);
