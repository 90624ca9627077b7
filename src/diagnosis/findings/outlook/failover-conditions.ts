import { awaitsFirstPollResults } from '../../../core/model/health/node-health';
import { observedPartitionOf } from '../../../core/model/health/sides';
import { awaitsManualSetup } from '../../../core/model/manual-mode';
import { secretChangedSincePodStartOf } from '../../../core/model/poll-results/refusals';
import type { FailoverCondition } from '../../../core/model/rules/examination';
import type { Finding } from '../../../core/model/rules/rule';
import { SLOT_COUNT } from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { clusterMembersIn } from '../../cluster-views';
import { CLUSTER_FAILOVER_CONDITIONS } from './cluster-conditions';
import {
  type FailoverConditionDefinition,
  notCheckedOutcome,
  type UnconfirmedOutcome,
} from './common-conditions';
import { SENTINEL_FAILOVER_CONDITIONS } from './sentinel-conditions';

const CONDITIONS_BY_SHAPE: Readonly<
  Record<TopologySnapshot['shape'], readonly FailoverConditionDefinition[]>
> = {
  // Nothing fails over by itself.
  replication: [],
  sentinel: SENTINEL_FAILOVER_CONDITIONS,
  cluster: CLUSTER_FAILOVER_CONDITIONS,
};

/**
 * Whether a topology could fail over by itself. Empty if it is not meant to, is not running, or has not been formed.
 * The absence of findings confirms nothing: each condition also has to be observed.
 * @param snapshot with evidence
 * @param pendingIds the ids of problems that have not lasted long enough to be findings
 */
export function evaluateFailoverConditions(
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  pendingIds: readonly string[] = [],
): FailoverCondition[] {
  const hasEvidence = snapshot.nodes.some((node) => observedRole(node) && node.evidence);
  if (
    snapshot.state !== 'complete' ||
    !hasEvidence ||
    awaitsFirstPollResults(snapshot) ||
    awaitsManualSetup(snapshot)
  )
    return [];
  // Among nodes that have not met, most conditions would hold only because there is nobody to violate them.
  const members = snapshot.shape === 'cluster' ? clusterMembersIn(snapshot) : [];
  if (
    members.length > 0 &&
    members.every(({ view }) => view.peers.length === 1 && view.slotsAssigned < SLOT_COUNT)
  )
    return [];
  return CONDITIONS_BY_SHAPE[snapshot.shape].map((definition) =>
    evaluateCondition(definition, snapshot, findings, pendingIds),
  );
}

function evaluateCondition(
  {
    id,
    description: what,
    violatingRuleIds: rules,
    isRelevant,
    canFailOverAnyway,
    check,
  }: FailoverConditionDefinition,
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  pendingIds: readonly string[],
): FailoverCondition {
  if (snapshot.nodes.some(secretChangedSincePodStartOf))
    return {
      id,
      description: what,
      ...notCheckedOutcome(text('the pods have different passwords')),
      findingIds: [],
    };
  // Whether a failover would work then depends on which node fails, and most rules are not evaluated.
  if (observedPartitionOf(snapshot))
    return {
      id,
      description: what,
      ...notCheckedOutcome(text('the network is partitioned')),
      findingIds: [],
    };
  const violations = findings.filter(
    (finding) =>
      finding.severity !== 'info' &&
      rules.some((rule) => rule === finding.rule) &&
      (isRelevant?.(finding, snapshot) ?? true),
  );
  const [first] = violations;
  const hasPendingFinding = pendingIds.some((findingId) =>
    rules.some((rule) => findingId.startsWith(`${rule}/`)),
  );
  const pendingOutcome: UnconfirmedOutcome = hasPendingFinding
    ? notCheckedOutcome(text('not checked yet'))
    : undefined;
  const unconfirmedOutcome: UnconfirmedOutcome = first
    ? { outcome: 'violated', reason: first.what }
    : (check(snapshot) ?? pendingOutcome);
  return {
    id,
    description: what,
    outcome: 'confirmed',
    ...unconfirmedOutcome,
    findingIds: violations.map((f) => f.id),
    ...(unconfirmedOutcome?.outcome === 'violated' &&
      canFailOverAnyway?.(violations, snapshot) && { isSurvivable: true }),
  };
}
