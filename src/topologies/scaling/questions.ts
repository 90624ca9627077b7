import { joinNames } from '../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { withoutRoutineRemarks } from '../proposal';
import { describeLastCopyLoss } from './last-copy';
import type { NodeAdditionPlan } from './plan-addition';
import type { NodeRemovalPlan } from './plan-removal';

/** The question with which an addition is confirmed. */
export function additionQuestion({ request, newNodes }: NodeAdditionPlan): Text {
  const [master, ...replicas] = newNodes;
  if (request.kind !== 'shard' || !master) return text('Add {0}?', joinNames(newNodes));
  if (replicas.length === 0) return text('Add the master {0}?', master.name);
  return replicas.length === 1
    ? text('Add the master {0} and its replica {1}?', master.name, joinNames(replicas))
    : text('Add the master {0} and its replicas {1}?', master.name, joinNames(replicas));
}

/** What the dialog of a removal says: first what becomes of the keys, then what is deleted. */
export function removalSummary(topology: TopologySnapshot, plan: NodeRemovalPlan): Text[] {
  const { lastCopyLoss, nodesToRemove } = plan;
  const isOneNode = nodesToRemove.length === 1;
  const remarks = withoutRoutineRemarks(
    plan.remarks.filter((remark) => remark !== lastCopyLoss),
    text('For 60 s, the other nodes do not let {0} rejoin the cluster', ''),
  );
  if (lastCopyLoss)
    return [
      lastCopyLoss,
      isOneNode
        ? text('The container, its volume and all its data will be deleted. This cannot be undone.')
        : text('The containers, their volumes and all their data will be deleted. This cannot be undone.'),
      ...remarks,
    ];
  const removedDataNodes = topology.nodes.filter(
    (node) => node.intendedRole !== 'sentinel' && nodesToRemove.some(({ id }) => id === node.id),
  );
  const risks = removedDataNodes.flatMap((node) => describeRiskToData(topology, node) ?? []);
  return [
    ...(removedDataNodes.length > 0 ? [describeKeptKeys(plan, risks.length > 0)] : []),
    ...risks,
    isOneNode
      ? text('The container and its volume will be deleted. This cannot be undone.')
      : text('The containers and their volumes will be deleted. This cannot be undone.'),
    ...remarks,
  ];
}

function describeKeptKeys({ node, successor, slotMoves }: NodeRemovalPlan, isDataAtRisk: boolean): Text {
  if (successor) return text('No keys are lost: {0} has them too, and becomes master first.', successor.name);
  if (slotMoves.length > 0)
    return text(
      'The keys are kept: first, the slots of {0} move to other masters, with their keys.',
      node.name,
    );
  return isDataAtRisk
    ? text('The remaining nodes keep their keys.')
    : text('No keys are lost: the remaining nodes have them too.');
}

/** Nobody can tell what is in the volume of a node that does not respond. */
const describeRiskToData = (topology: TopologySnapshot, node: NodeSnapshot): Text | undefined =>
  describeLastCopyLoss(topology, node) ??
  (observedRole(node) === undefined
    ? text('{0} is not responding. If it has data that no other node has, that data will be lost.', node.name)
    : undefined);
