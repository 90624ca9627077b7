import type { TopologySnapshot } from '../snapshot';
import type { Text } from '../text';
import type { Finding, RuleInput } from './rule';
import type { RuleId } from './rule-id';

/** Something that could not be checked. */
export interface UncheckedInput {
  /** `findings`: all of them are hidden from the user. */
  readonly input: RuleInput | 'findings';
  /** Says what could not be checked, and why. */
  readonly reason: Text;
  readonly nodeIds: readonly string[];
  /** The rules that need the input. */
  readonly rules: readonly RuleId[];
}

/** One thing that an automatic failover needs, and whether the topology has it. */
export interface FailoverCondition {
  /** Part of the JSON results, so it never changes. */
  readonly id:
    | 'monitoring'
    | 'quorum'
    | 'votes'
    | 'peers'
    | 'candidate'
    | 'commands'
    | 'logins'
    | 'names'
    | 'writes';
  readonly description: Text;
  readonly outcome: 'confirmed' | 'violated' | 'notChecked';
  /** Undefined if it is confirmed. */
  readonly reason?: Text | undefined;
  /** The ids of the warnings and errors that violate it. There are none if the user chose to do without it. */
  readonly findingIds: readonly string[];
  /** Set if it is violated in a way that does not rule out a failover, as by one sentinel of three. */
  readonly isSurvivable?: true;
}

/** A topology with its evidence, and everything that is wrong with it. */
export interface TopologyExamination {
  readonly topology: TopologySnapshot;
  readonly findings: readonly Finding[];
  /** What could not be checked. */
  readonly uncheckedInputs?: readonly UncheckedInput[];
  readonly failoverConditions?: readonly FailoverCondition[];
}
