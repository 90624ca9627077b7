import { hasAllKeysOf } from '../../../core/model/copies/compare-replies';
import { formatCount } from '../../../core/model/format';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, keyCountOf, observedRole } from '../../../core/model/topology';
import { findFailingOverSentinel } from '../../../topologies/nodes/shard-roles';
import { manualAdviceOf, manualCommandsOf, promotionSteps } from '../../repair-plans/manual-steps';
import { type ManualStep, reachableMasterRef } from '../../repair-plans/repair-plan';
import type { MatchRemedy } from '../define-rule';
import { monitoringSentinelsIn } from '../sentinel/sentinel-views';

/**
 * The commands that give a master to nodes which are all replicas. After a restart, their offsets say nothing about each
 * other, so the data of every node that may have more is copied first. Sentinels leave nodes alone while they have no master.
 */
export function breakLoopRemedy(snapshot: TopologySnapshot): MatchRemedy | undefined {
  const nodesWithData = dataNodes(snapshot);
  if (
    nodesWithData.some((node) => observedRole(node) !== 'replica') ||
    findFailingOverSentinel(snapshot) !== undefined
  )
    return undefined;
  const monitored = monitoringSentinelsIn(snapshot).map((sentinel) => sentinel.monitored);
  const hasAllKeysScore = (node: NodeSnapshot): number =>
    Number(nodesWithData.every((other) => other === node || hasAllKeysOf(node, other)));
  const monitoredScore = (node: NodeSnapshot): number => Number(monitored.includes(node));
  const [newMaster, ...others] = nodesWithData.toSorted(
    (a, b) =>
      hasAllKeysScore(b) - hasAllKeysScore(a) ||
      keyCountOf(b) - keyCountOf(a) ||
      monitoredScore(b) - monitoredScore(a),
  );
  if (!newMaster) return undefined;
  const backupSteps = others
    .filter((node) => !hasAllKeysOf(newMaster, node))
    .map(({ id }): ManualStep => ({ kind: 'saveCopy', node: id }));
  const next = text(
    'Make {0} the master (keys: {1}), and the other nodes its replicas. They then take over its data.',
    newMaster.name,
    formatCount(keyCountOf(newMaster)),
  );
  const plan = {
    next,
    manualSteps: [...backupSteps, ...promotionSteps(reachableMasterRef(snapshot, newMaster), others)],
  };
  const commands = manualCommandsOf(plan, snapshot);
  return { remedy: manualAdviceOf(plan, commands) ?? next, commands };
}
