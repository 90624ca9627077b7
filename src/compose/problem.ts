import type { RepairKind } from '../core/model/rules/remedy';
import type { RuleId } from '../core/model/rules/rule-id';
import type { Text } from '../core/model/text';
import type { SourceSpan } from '../core/startup/traced';
import type { ServiceChange } from './change';
import type { LintRule } from './rules';
import type { ComposeMember } from './setup';

/**
 * Something that would go wrong at the next start, as the check of one member finds it. A `ComposeProblem` adds the
 * member.
 */
export interface ComposeProblemDetails {
  readonly rule: LintRule;
  /** The subject of the problem, if a service can have several problems of this rule: a setting, a port or a path. */
  readonly setting?: string | undefined;
  /** Set if the project may work all the same, on some machines or if it is started in another way. */
  readonly isUncertain?: boolean;
  /** Describes the problem for a list of service names, so that one sentence covers all services that have it. */
  readonly describeForServices: (names: string) => Text;
  readonly losesData?: boolean;
  /** Set if `up` would fail or never end. Like a loss of data, no patch may bring that about. */
  readonly blocksStart?: boolean;
  /** The text that causes the problem; by default, the service's definition. */
  readonly span?: SourceSpan | undefined;
  /** The changes that fix the problem. All of them, or none, must be made. */
  readonly changes?: readonly ServiceChange[];
  /** The side effects of those changes besides what their rule says. `lint` replaces them with all side effects. */
  readonly fixRisk?: Text | undefined;
  /** Advice for the user, if there are no changes. */
  readonly advice?: Text | undefined;
  /** The findings that the problem causes, by their rules or repairs. */
  readonly causedFindingKinds?: readonly (RuleId | RepairKind)[];
  /** Set if the files are only known to be wrong because the running server differs. */
  readonly isRuntimeDifference?: boolean;
}

/** A problem's details, and the member that has the problem. */
export interface ComposeProblem extends ComposeProblemDetails {
  readonly member: ComposeMember;
  readonly changes: readonly ServiceChange[];
}
