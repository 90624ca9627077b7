import { hasAllKeysOf } from '../../../core/model/copies/compare-replies';
import { formatCount } from '../../../core/model/format';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { dataNodes, keyCountOf, observedRole } from '../../../core/model/topology';
import { findFailingOverSentinel } from '../../../topologies/nodes/shard-roles';
import {
  manualPromotionSteps,
  manualShellCommandsOf,
  manualStepsAdviceOf,
} from '../../repair-plans/manual-steps';
import { type ManualStep, reachableMasterRef } from '../../repair-plans/repair-plan';
import type { RuleMatchRemedy } from '../define-rule';
import { monitoringSentinelsIn } from '../sentinel/sentinel-views';

/**
 * The commands that give a master to nodes which are all replicas. After a restart, their offsets say nothing about each
 * other, so the data of every node that may have more is copied first. Sentinels leave nodes alone while they have no master.
 */
export function breakReplicationLoopRemedy(snapshot: TopologySnapshot): RuleMatchRemedy | undefined {
  const nodesWithData = dataNodes(snapshot);
  if (
    nodesWithData.some((node) => observedRole(node) !== 'replica') ||
    findFailingOverSentinel(snapshot) !== undefined
  )
    return undefined;
  const monitoredNodes = monitoringSentinelsIn(snapshot).map((sentinel) => sentinel.monitoredNode);
  const hasAllKeysScore = (node: NodeSnapshot): number =>
    Number(nodesWithData.every((other) => other === node || hasAllKeysOf(node, other)));
  const monitoredScore = (node: NodeSnapshot): number => Number(monitoredNodes.includes(node));
  const [newMaster, ...otherNodes] = nodesWithData.toSorted(
    (a, b) =>
      hasAllKeysScore(b) - hasAllKeysScore(a) ||
      keyCountOf(b) - keyCountOf(a) ||
      monitoredScore(b) - monitoredScore(a),
  );
  if (!newMaster) return undefined;
  const backupSteps = otherNodes
    .filter((node) => !hasAllKeysOf(newMaster, node))
    .map(({ id }): ManualStep => ({ kind: 'saveCopy', node: id }));
  const advice = text(
    'Make {0} the master (keys: {1}), and the other nodes its replicas. They then take over its data.',
    newMaster.name,
    formatCount(keyCountOf(newMaster)),
  );
  const plan = {
    next: advice,
    manualSteps: [
      ...backupSteps,
      ...manualPromotionSteps(reachableMasterRef(snapshot, newMaster), otherNodes),
    ],
  };
  const commands = manualShellCommandsOf(plan, snapshot);
  return { remedy: manualStepsAdviceOf(plan, commands) ?? advice, shellCommands: commands };
}
