import { changedSecretOf } from '../../../core/model/answers/refusals';
import { isBeingWired } from '../../../core/model/exercise-steps';
import { isBeingChecked } from '../../../core/model/health/node-health';
import { splitOf } from '../../../core/model/health/sides';
import type { FailoverCondition, Finding } from '../../../core/model/rules/rule';
import { SLOT_COUNT } from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { observedRole } from '../../../core/model/topology';
import { membersIn } from '../cluster/cluster-views';
import { CLUSTER_CONDITIONS } from './cluster-conditions';
import { type Definition, type Doubt, notChecked } from './common-conditions';
import { SENTINEL_CONDITIONS } from './sentinel-conditions';

const DEFINITIONS: Readonly<Record<TopologySnapshot['shape'], readonly Definition[]>> = {
  // Nothing fails over by itself.
  replication: [],
  sentinel: SENTINEL_CONDITIONS,
  cluster: CLUSTER_CONDITIONS,
};

/**
 * Whether a topology could fail over by itself. Empty if it is not meant to, is not running, or has not been formed.
 * That no rule objects confirms nothing: each condition also has to be observed.
 * @param snapshot with evidence
 * @param pending the ids of problems that have not lasted long enough to be findings
 */
export function failoverConditions(
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  pending: readonly string[] = [],
): FailoverCondition[] {
  const isExamined = snapshot.nodes.some((node) => observedRole(node) && node.evidence);
  if (snapshot.state !== 'complete' || !isExamined || isBeingChecked(snapshot) || isBeingWired(snapshot))
    return [];
  // Among nodes that have not met, most conditions would hold only because there is nobody to violate them.
  const members = snapshot.shape === 'cluster' ? membersIn(snapshot) : [];
  if (
    members.length > 0 &&
    members.every(({ view }) => view.peers.length === 1 && view.slotsAssigned < SLOT_COUNT)
  )
    return [];
  return DEFINITIONS[snapshot.shape].map((definition) => judge(definition, snapshot, findings, pending));
}

function judge(
  { id, what, rules, concerns, isSurvivable, doubt }: Definition,
  snapshot: TopologySnapshot,
  findings: readonly Finding[],
  pending: readonly string[],
): FailoverCondition {
  if (snapshot.nodes.some(changedSecretOf))
    return { id, what, ...notChecked(text('the pods have different passwords')), findings: [] };
  // Whether a failover would work then depends on which node fails, and most rules are not evaluated.
  if (splitOf(snapshot)) return { id, what, ...notChecked(text('the network is partitioned')), findings: [] };
  const against = findings.filter(
    (f) =>
      f.severity !== 'info' && rules.some((rule) => rule === f.rule) && (concerns?.(f, snapshot) ?? true),
  );
  const [first] = against;
  const isUnsettled = pending.some((problem) => rules.some((rule) => problem.startsWith(`${rule}/`)));
  const unsettled: Doubt = isUnsettled ? notChecked(text('not checked yet')) : undefined;
  const found: Doubt = first ? { outcome: 'violated', reason: first.what } : (doubt(snapshot) ?? unsettled);
  return {
    id,
    what,
    outcome: 'confirmed',
    ...found,
    findings: against.map((f) => f.id),
    ...(found?.outcome === 'violated' && isSurvivable?.(against, snapshot) && { isSurvivable: true }),
  };
}
