import type { LintRule } from '../../../compose/rules';

export interface IgnoreOptions {
  readonly ignore?: readonly LintRule[];
}
