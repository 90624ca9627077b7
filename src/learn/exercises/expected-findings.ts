import { claimedSlotsOf } from '../../core/model/cluster-facts';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import type { BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { currentBuiltInStep } from '../goals/exercise-steps';

const RULES_EXPECTED_BEFORE_MONITOR: readonly RuleId[] = ['idle-sentinel', 'no-quorum', 'settings-differ'];
const RULES_EXPECTED_BEFORE_SLOTS: readonly RuleId[] = ['unassigned-slots', 'refuses-all', 'views-differ'];

const EXPECTED_RULES_BY_STEP: Readonly<Partial<Record<BuiltInExerciseStepId, readonly RuleId[]>>> = {
  firstReplica: ['two-masters'],
  secondReplica: ['two-masters'],
  replicas: ['two-masters', ...RULES_EXPECTED_BEFORE_MONITOR],
  monitor: RULES_EXPECTED_BEFORE_MONITOR,
  timeouts: ['settings-differ'],
  meet: ['not-in-cluster', 'bare-master', 'equal-epochs', ...RULES_EXPECTED_BEFORE_SLOTS],
  pair: ['bare-master', 'equal-epochs', ...RULES_EXPECTED_BEFORE_SLOTS],
  slots: RULES_EXPECTED_BEFORE_SLOTS,
};

/** The ids of the rules that would only report what the learner has yet to do. */
export function ruleIdsExpectedInCurrentStep(snapshot: TopologySnapshot): readonly string[] {
  const step = currentBuiltInStep(snapshot);
  if (!step) return [];
  // Once every master has its share, slots that are left over are a mistake.
  const hasEveryMasterSlots =
    step === 'slots' &&
    snapshot.nodes.every((node) => observedRole(node) !== 'master' || claimedSlotsOf(node).length > 0);
  return hasEveryMasterSlots ? [] : (EXPECTED_RULES_BY_STEP[step] ?? []);
}
