import { Failure } from '../../core/model/failure';
import { LossRefused } from '../../core/model/loss';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { assertAddressesFor } from '../scaling/allocate-addresses';
import type { AdditionRequest } from '../scaling/plan-addition';
import { planForMoves } from '../slots/carry-beside-keys';
import { checkInheritance, checkMoves } from '../slots/check-moves';
import { checkOnNodes, countMoves } from '../slots/migration-node';
import { chooseMethod } from '../slots/plans/migration-method';
import { movingObstacle, slotsByMaster } from '../slots/plans/moves';
import { AVOID_CARRYING_LOSS } from '../slots/plans/plan-carrying';
import { AVOID_RULE_LOSS, lostCompactionRules } from '../slots/time-series-rules';
import { type ApplyPlan, allSteps, type SizeStep } from './apply-plan';
import { planShares } from './plan-size';

type SizeLoss = Pick<LossRefused, 'what' | 'next'>;

type AdditionStep = Extract<SizeStep, { kind: `add${string}` }>;

const isAddition = (step: SizeStep): step is AdditionStep => step.kind.startsWith('add');

export function additionOf(step: AdditionStep): AdditionRequest {
  if (step.kind === 'addReplica') return { kind: 'replica', of: step.master.id };
  if (step.kind === 'addShard') return { kind: 'shard', replicas: step.replicas };
  return { kind: 'sentinels', count: step.count, quorum: step.quorum };
}

/**
 * Asks now what the steps of a resize would each ask in their turn, when earlier ones have changed the topology already.
 * @returns the losses that moving slots and removing masters would cause
 * @throws Failure, Cancelled
 */
export async function checkSize(
  monitor: NodeControl,
  plan: ApplyPlan,
  operation: OperationContext,
): Promise<SizeLoss[]> {
  const { topology } = plan;
  const steps = plan.steps.flatMap((step) => (step.kind === 'resize' ? step.steps : []));
  const additions = steps.filter(isAddition).map(additionOf);
  await assertAddressesFor(await monitor.connect(), topology, additions);
  const leaving = [...plan.steps, ...steps].flatMap((step) => (step.kind === 'remove' ? step.nodes : []));
  const unaccepted = { ...operation, acceptLoss: false };
  return [
    ...(await refusedBy(checkInheritance(monitor, topology, leaving, unaccepted))),
    ...(await lossesOfMoves(monitor, plan, steps, unaccepted)),
  ];
}

const refusedBy = (check: Promise<void>): Promise<SizeLoss[]> =>
  check.then(
    () => [],
    (error: unknown) => {
      if (error instanceof LossRefused) return [error];
      throw error;
    },
  );

async function lossesOfMoves(
  monitor: NodeControl,
  plan: ApplyPlan,
  steps: readonly SizeStep[],
  operation: OperationContext,
): Promise<SizeLoss[]> {
  const { topology } = plan;
  const move = steps.find((step) => step.kind === 'moveSlots');
  // What an interrupted change has left open is closed first.
  if (!move || topology.unfinishedChange) return [];
  const obstacle = movingObstacle(topology);
  if (obstacle)
    throw new Failure(text('Slots of {0} cannot be moved: {1}', topology.name, obstacle), {
      next: text('Nothing was changed.'),
    });
  // Say the plan also upgrades Redis or changes maxmemory.
  // The present servers then do not show how the slots will move, or whether their keys will fit.
  const changesServers = allSteps(plan).some(
    (step) => step.kind === 'restart' || (step.kind === 'configure' && step.values.has('maxmemory')),
  );
  const added = steps
    .filter(({ kind }) => kind === 'addShard')
    .map((_, i) => ({ id: `new-${i}`, name: '', slots: [] }));
  const shares = planShares([...slotsByMaster(topology), ...added], move.drained);
  if (shares.kind !== 'move') return [];
  if (added.length === 0 && !changesServers)
    return refusedBy(checkMoves(monitor, topology, shares.moves, operation));
  return checkOnNodes(monitor, topology, async (nodes) => {
    const counted = await countMoves(shares.moves, async (id) => nodes.of(id));
    const { method } = chooseMethod(topology, shares.moves);
    const newIds = added.map(({ id }) => id);
    const rules = await lostCompactionRules(nodes, counted, operation.signal);
    const { losses } = await planForMoves(nodes, shares.moves, method, newIds);
    return [
      ...rules.map((what) => ({ what, next: AVOID_RULE_LOSS })),
      ...losses.map((what) => ({ what, next: AVOID_CARRYING_LOSS })),
    ];
  });
}
