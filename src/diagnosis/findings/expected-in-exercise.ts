import { ownSlots } from '../../core/model/cluster-facts';
import { currentStep, type StepId } from '../../core/model/exercise-steps';
import type { RuleId } from '../../core/model/rules/rule-id';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { observedRole } from '../../core/model/topology';

const NO_SENTINELS: readonly RuleId[] = ['idle-sentinel', 'no-quorum', 'settings-differ'];
const NO_SLOTS: readonly RuleId[] = ['unassigned-slots', 'refuses-all', 'views-differ'];

const EXPECTED: Readonly<Partial<Record<StepId, readonly RuleId[]>>> = {
  firstReplica: ['two-masters'],
  secondReplica: ['two-masters'],
  replicas: ['two-masters', ...NO_SENTINELS],
  monitor: NO_SENTINELS,
  timeouts: ['settings-differ'],
  meet: ['not-in-cluster', 'bare-master', 'equal-epochs', ...NO_SLOTS],
  pair: ['bare-master', 'equal-epochs', ...NO_SLOTS],
  slots: NO_SLOTS,
};

/** The ids of the rules that would only report what the learner has yet to do. */
export function expectedFindings(snapshot: TopologySnapshot): readonly string[] {
  const step = currentStep(snapshot);
  if (!step) return [];
  // Once every master has its share, slots that are left over are a mistake.
  const isAttempted =
    step === 'slots' &&
    snapshot.nodes.every((node) => observedRole(node) !== 'master' || ownSlots(node).length > 0);
  return isAttempted ? [] : (EXPECTED[step] ?? []);
}
