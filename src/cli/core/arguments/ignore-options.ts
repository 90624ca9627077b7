import type { LintRule } from '../../../compose/rules';

export interface IgnoredLintRulesOptions {
  readonly ignore?: readonly LintRule[];
}
