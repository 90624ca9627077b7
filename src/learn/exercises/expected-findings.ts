import { ownSlots } from '../../core/model/cluster-facts';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';
import type { BuiltInStepId } from '../../core/stored/built-in-steps';
import { currentBuiltInStep } from '../goals/exercise-steps';

const RULES_WITHOUT_SENTINELS: readonly RuleId[] = ['idle-sentinel', 'no-quorum', 'settings-differ'];
const RULES_WITHOUT_SLOTS: readonly RuleId[] = ['unassigned-slots', 'refuses-all', 'views-differ'];

const EXPECTED_RULES_BY_STEP: Readonly<Partial<Record<BuiltInStepId, readonly RuleId[]>>> = {
  firstReplica: ['two-masters'],
  secondReplica: ['two-masters'],
  replicas: ['two-masters', ...RULES_WITHOUT_SENTINELS],
  monitor: RULES_WITHOUT_SENTINELS,
  timeouts: ['settings-differ'],
  meet: ['not-in-cluster', 'bare-master', 'equal-epochs', ...RULES_WITHOUT_SLOTS],
  pair: ['bare-master', 'equal-epochs', ...RULES_WITHOUT_SLOTS],
  slots: RULES_WITHOUT_SLOTS,
};

/** The ids of the rules that would only report what the learner has yet to do. */
export function expectedRuleIdsOf(snapshot: TopologySnapshot): readonly string[] {
  const step = currentBuiltInStep(snapshot);
  if (!step) return [];
  // Once every master has its share, slots that are left over are a mistake.
  const isAttempted =
    step === 'slots' &&
    snapshot.nodes.every((node) => observedRole(node) !== 'master' || ownSlots(node).length > 0);
  return isAttempted ? [] : (EXPECTED_RULES_BY_STEP[step] ?? []);
}
