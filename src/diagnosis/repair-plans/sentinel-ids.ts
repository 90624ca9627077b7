import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { isWithinPath } from '../../core/model/util/is-within-path';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { findFailingOverSentinel } from '../../topologies/nodes/shard-roles';
import { createRepairPlan, type RepairOf, type RepairPlanResult, refuseRepair } from './repair-plan';
import type { RepairStep } from './repair-step';
import { nodeRespondsCondition } from './step-condition';

/** Restarts all but the first of these sentinels without the id in their files. No command changes a sentinel's id. */
export function planRenewSentinelIds(
  repair: RepairOf<'renewSentinelIds'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const failingOverName = findFailingOverSentinel(snapshot);
  if (failingOverName !== undefined)
    return refuseRepair(text('{0} is failing over: wait until the failover has finished', failingOverName));
  const sentinels = snapshot.nodes.filter(({ id }) => repair.sentinels.includes(id));
  const steps: RepairStep[] = [];
  for (const node of sentinels.slice(1)) {
    const path = node.evidence?.sentinelConfigFile?.path;
    if (path === undefined || !canRestart(node) || !hasPrivateConfigFile(node, path, sentinels))
      return refuseRepair(
        text(
          'Give each sentinel a configuration file of its own, without the line “sentinel myid”, and restart them.',
        ),
      );
    if (node.evidence?.getsSameIdAtStart)
      return refuseRepair(
        text(
          '{0} gets this id again at every start. Remove “sentinel myid” from the file or command that the sentinels start from, and create their containers again.',
          node.name,
        ),
      );
    const what = text('{0} restarts with a new id', node.name);
    steps.push({
      kind: 'renewSentinelId',
      what,
      node: toNodeRef(node),
      path,
      until: nodeRespondsCondition(node),
    });
  }
  return createRepairPlan(repair, steps, [text('Each node is unavailable while it restarts.')]);
}

const canRestart = ({ evidence }: NodeSnapshot): boolean =>
  !evidence?.container?.isAutoRemoved && !evidence?.sharesContainerWith?.length;

/** A file that is mounted from the host is the user's to edit, and one on a shared volume would get one id again. */
function hasPrivateConfigFile(node: NodeSnapshot, path: string, sentinels: readonly NodeSnapshot[]): boolean {
  const mountsOf = ({ evidence }: NodeSnapshot) =>
    evidence?.container?.mounts.filter(({ destination }) => isWithinPath(path, destination)) ?? [];
  const otherMounts = sentinels.filter((other) => other !== node).flatMap(mountsOf);
  return mountsOf(node).every(
    ({ type, source }) => type === 'volume' && !otherMounts.some((m) => m.source === source),
  );
}
