import { refusedWith } from '../../core/model/failure';
import { LossRefused } from '../../core/model/operation-context';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import { remainingNodes, type Work } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { assertAddressesFor } from '../scaling/allocate-addresses';
import { COPY_DATA_MS } from '../scaling/join-cluster';
import type { AdditionRequest } from '../scaling/plan-addition';
import { isMigratingAtomically } from '../slots/atomic';
import { planForMoves } from '../slots/carry-beside-keys';
import { checkInheritance, checkMoves } from '../slots/check-moves';
import { countMoves } from '../slots/count-keys';
import { checkOnNodes } from '../slots/migration-node';
import { chooseMethod } from '../slots/plans/migration-method';
import { movingObstacle, slotsByMaster } from '../slots/plans/moves';
import { AVOID_CARRYING_LOSS } from '../slots/plans/plan-carrying';
import { AVOID_RULE_LOSS, lostCompactionRules } from '../slots/time-series-rules';
import { type ApplyPlan, type ApplyStep, allSteps, removedBy, type SizeStep } from './apply-plan';
import { concernedDirectives, planApply, reachableGoal } from './plan-apply';
import { planShares } from './plan-size';
import { readRunning, trySettings } from './read-settings';
import type { ApplyRequest } from './wanted-spec';

/**
 * Asks the servers what they have, and plans a request. Changes nothing.
 * @param earlier a plan whose settings need not be tried again if they are the same
 * @throws CannotChangeInPlace, Failure, Cancelled
 */
export async function prepareApply(
  work: Work,
  topologyId: string,
  request: ApplyRequest,
  earlier?: ApplyPlan,
): Promise<ApplyPlan> {
  const { monitor, operation } = work;
  await monitor.relist();
  const asked = await monitor.query(topologyId, { retry: true });
  const topology = asked.unfinishedChange?.rebalance ? await onceSlotsRest(work, topologyId) : asked;
  const goal = reachableGoal(topology, request);
  const directives = concernedDirectives(topology, goal);
  const isTried =
    earlier &&
    deepEqual([earlier.goal.wanted, earlier.settings.map(({ name }) => name)], [goal.wanted, directives]);
  const settings = isTried
    ? earlier.settings
    : await trySettings(monitor, topology, goal.wanted, directives, operation);
  const plan = planApply(await readRunning(monitor, topology, settings), goal, settings);
  const losses = await checkSize(work, plan);
  return {
    ...plan,
    losses: [...plan.losses, ...losses.map(({ what }) => what)],
    avoidLosses: losses[0]?.next,
  };
}

/** Waits for atomic migrations that an interrupted change has started, and until all nodes know their result. */
export function onceSlotsRest(work: Work, topologyId: string): Promise<TopologySnapshot> {
  const { monitor } = work;
  const { signal, step } = work.operation;
  const what = text('Waiting for the servers to finish moving slots');
  const notYet = (because: string): NotYet => {
    step(what);
    return new NotYet(because);
  };
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const nodes = await remainingNodes(monitor, await monitor.query(topologyId, { retry: true }));
    for (const { name, role, connection } of nodes)
      if (role === 'master' && (await isMigratingAtomically(connection)))
        return notYet(`${name} is migrating slots`);
    const topology = await monitor.query(topologyId, { retry: true });
    // Open slots do not settle by themselves.
    const isSpreading = slotOwners(topology).disputed.length > 0 && openSlots(topology).length === 0;
    return isSpreading ? notYet('the nodes disagree about the owners of slots') : topology;
  };
  return waitUntil(what, look, { signal, timeoutMs: COPY_DATA_MS, everyMs: 250 });
}

type SizeLoss = Pick<LossRefused, 'what' | 'next'>;

type AdditionStep = Extract<SizeStep, { kind: `add${string}` }>;

const isAddition = (step: ApplyStep | SizeStep): step is AdditionStep => step.kind.startsWith('add');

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
async function checkSize({ monitor, operation }: Work, plan: ApplyPlan): Promise<SizeLoss[]> {
  const { topology } = plan;
  const additions = allSteps(plan).filter(isAddition).map(additionOf);
  await assertAddressesFor(await monitor.connect(), topology, additions);
  const unaccepted = { ...operation, acceptLoss: false };
  return [
    ...(await refusedBy(checkInheritance({ monitor, topology, operation: unaccepted }, removedBy(plan)))),
    ...(await lossesOfMoves({ monitor, operation: unaccepted }, plan)),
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

async function lossesOfMoves(work: Work, plan: ApplyPlan): Promise<SizeLoss[]> {
  const { monitor, operation } = work;
  const { topology } = plan;
  const steps = allSteps(plan);
  const move = steps.find((step) => step.kind === 'moveSlots');
  // What an interrupted change has left open is closed first.
  if (!move || topology.unfinishedChange) return [];
  const obstacle = movingObstacle(topology);
  if (obstacle) throw refusedWith(text('Slots of {0} cannot be moved: {1}', topology.name, obstacle));
  // Say the plan also upgrades Redis or changes maxmemory.
  // The present servers then do not show how the slots will move, or whether their keys will fit.
  const changesServers = steps.some(
    (step) => step.kind === 'restart' || (step.kind === 'configure' && step.values.has('maxmemory')),
  );
  const added = steps
    .filter(({ kind }) => kind === 'addShard')
    .map((_, i) => ({ id: `new-${i}`, name: '', slots: [] }));
  const shares = planShares([...slotsByMaster(topology), ...added], move.drained);
  if (shares.kind !== 'move') return [];
  if (added.length === 0 && !changesServers)
    return refusedBy(checkMoves({ ...work, topology }, shares.moves));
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
