import { promotionBlockCommand } from '../../core/model/copies/shutdown-record';
import { joinNames } from '../../core/model/node-names';
import type { Repair } from '../../core/model/rules/remedy';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { keyCountOf, observedRole } from '../../core/model/topology';
import { deepEqual } from '../../core/model/util/deep-equal';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { isPromotionBlockInEffect } from '../../topologies/nodes/master-status';
import { mayHaveLastDataCopy } from '../../topologies/scaling/plan-removal';
import { createRepairPlan, type RepairOf, type RepairPlanResult, refuseRepair } from './repair-plan';
import { formatRepairCommand, type RepairStep } from './repair-step';
import { nodeRespondsCondition } from './step-condition';

/** Whether a node's previous container can take the place of its new one without a loss. */
export const canRestoreOldContainer = (node: NodeSnapshot): boolean =>
  observedRole(node) === 'master' && keyCountOf(node) === 0;

/** Leaves each node whose recreation was interrupted with one container: the one that has its data. */
export function planResolveInterruptedRecreation(
  repair: RepairOf<'settleContainers'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const steps: RepairStep[] = [];
  for (const node of snapshot.nodes.filter(({ id }) => repair.nodes.includes(id))) {
    const leftover = node.evidence?.interruptedRecreationContainer;
    if (!leftover) continue;
    const step = { kind: 'settle', node: toNodeRef(node) } as const;
    if (leftover.kind === 'replaced' && !leftover.hasOwnData) {
      const what = text('Removing {0}', leftover.name);
      steps.push({
        ...step,
        what,
        containerToKeep: 'new',
        displayedCommands: [`docker rm ${leftover.name}`],
      });
      continue;
    }
    if (leftover.kind === 'replaced' && !canRestoreOldContainer(node))
      return refuseRepair(
        text('{0} has data of its own now, so its previous container cannot take its place.', node.name),
      );
    steps.push({
      ...step,
      what: text('The container {0}, which has the data, takes its place again', leftover.name),
      containerToKeep: 'old',
      displayedCommands: ['docker rm …', `docker rename ${leftover.name} …`, 'docker start …'],
      until: nodeRespondsCondition(node),
    });
  }
  return steps.length > 0
    ? createRepairPlan(repair, steps)
    : refuseRepair(text('This problem no longer exists.'));
}

/** The nodes on which we block a promotion. */
export const nodesWithPromotionBlock = ({ nodes }: TopologySnapshot) =>
  nodes.flatMap((node) => {
    const promotionBlock = node.evidence?.promotionBlock;
    return promotionBlock && isPromotionBlockInEffect(promotionBlock, node)
      ? [{ node, hold: promotionBlock }]
      : [];
  });

/** Restores the settings that were changed to block a promotion. */
export function planReleasePromotionBlocks(
  repair: RepairOf<'releaseHolds'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const promotionBlocks = nodesWithPromotionBlock(snapshot);
  const [first] = promotionBlocks;
  if (!first) return refuseRepair(text('This problem no longer exists.'));
  const previewLines = promotionBlocks.map(
    ({ node, hold: promotionBlock }) =>
      `${node.name}: ${formatRepairCommand(promotionBlockCommand(promotionBlock, promotionBlock.value))}`,
  );
  return createRepairPlan(repair, [
    {
      kind: 'release',
      what: text('Allowing failovers again'),
      node: toNodeRef(first.node),
      displayedCommands: previewLines,
    },
  ]);
}

/** Connects and checks the nodes of a topology whose creation was interrupted. */
export function planFinishCreation(
  repair: Repair,
  { name, state, nodes }: TopologySnapshot,
): RepairPlanResult {
  const [first] = nodes;
  if (state !== 'incomplete' || !first) return refuseRepair(text('This problem no longer exists.'));
  return createRepairPlan(repair, [
    {
      kind: 'finishCreation',
      what: text('Finishing {0}', name),
      node: toNodeRef(first),
      displayedCommands: [],
    },
  ]);
}

export function planFinishChange(
  repair: RepairOf<'finishChange'>,
  { name, nodes: [first], unfinishedChange, isBeingChanged }: TopologySnapshot,
): RepairPlanResult {
  if (!first || isBeingChanged || !deepEqual(unfinishedChange?.request, repair.request))
    return refuseRepair(text('This problem no longer exists.'));
  const previewLines = [`apply ${JSON.stringify(repair.request.fields)}`];
  return createRepairPlan(
    repair,
    [
      {
        kind: 'finishChange',
        what: text('Changing {0}', name),
        node: toNodeRef(first),
        displayedCommands: previewLines,
      },
    ],
    [text('Nodes may be restarted, added or removed, as the change requires.')],
  );
}

/** By default, an interrupted addition is undone, like one that fails, unless a new node may have the only copy of some data. */
export function planResolveInterruptedAddition(
  repair: RepairOf<'settleAddition'>,
  snapshot: TopologySnapshot,
): RepairPlanResult {
  const { addition } = repair;
  const nodes = (snapshot.joiningNodes ?? []).filter(
    (n) => n.additionId === addition && n.state === 'abandoned',
  );
  const [first] = nodes;
  if (!first) return refuseRepair(text('This problem no longer exists.'));
  const names = joinNames(nodes);
  const containers = nodes.map(({ container }) => container.name).join(' ');
  const node = toNodeRef({ ...first, pollResult: { kind: 'pending' } });
  const step = { kind: 'endAddition', additionId: addition, node } as const;
  const previewLines = [`docker rm -f ${containers}`, 'docker volume rm …'];
  const undoPlan = createRepairPlan(
    repair,
    [{ ...step, action: 'undo', what: text('Removing {0}', names), displayedCommands: previewLines }],
    [text('The containers and volumes of {0} are removed.', names)],
  );
  if (nodes.length < first.plannedNodeCount) return undoPlan;
  const finishPlan = createRepairPlan(repair, [
    {
      ...step,
      action: 'finish',
      what: text('Adding {0}', names),
      displayedCommands: [`docker start ${containers}`],
    },
  ]);
  const mayHoldOnlyCopy = nodes.some(
    ({ intendedRole: intended, port }) => intended !== 'sentinel' && mayHaveLastDataCopy(snapshot, port),
  );
  return {
    kind: 'choose',
    question: text('Finish adding {0}, or undo it?', names),
    strategies: [
      { name: 'undo', label: text('Undo: remove the new nodes'), plan: undoPlan },
      { name: 'finish', label: text('Finish: let the new nodes join'), plan: finishPlan },
    ],
    defaultStrategy: mayHoldOnlyCopy ? undefined : 'undo',
  };
}
