import { nothingChangedFailure } from '../../core/model/failure';
import { LossRefused } from '../../core/model/refuse-loss';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { ServerAccess } from '../../core/monitor/roles';
import { remainingNodes } from '../nodes/node-handle';
import type { Work } from '../nodes/task';
import { NotYet, waitUntil } from '../nodes/wait';
import { assertRoomForAdditions } from '../scaling/allocate-addresses';
import { FULL_SYNC_TIMEOUT_MS } from '../scaling/join-cluster';
import type { AdditionRequest } from '../scaling/plan-addition';
import { isMigratingAtomically } from '../slots/atomic';
import { checkMoves, checkNonKeyDataPreserved } from '../slots/check-moves';
import { planNonKeyDataCopy } from '../slots/copy-non-key-data';
import { countKeysOfMoves } from '../slots/count-keys';
import { checkWithMigrationNodes } from '../slots/migration-node';
import { chooseMoveMethod } from '../slots/plans/migration-method';
import { slotMoveObstacle, slotsByMaster } from '../slots/plans/moves';
import { NON_KEY_DATA_LOSS_ADVICE } from '../slots/plans/plan-non-key-data';
import { describeCompactionRuleLoss, RULE_LOSS_ADVICE } from '../slots/time-series-rules';
import { type ApplyPlan, type ApplyStep, allApplySteps, nodesRemovedBy, type SizeStep } from './apply-plan';
import { concernedDirectives, planApply, resolveGoal } from './plan-apply';
import { planEqualShares } from './plan-size';
import { readRunningSettings, trySettings } from './read-settings';
import type { ApplyRequest } from './wanted-spec';

/**
 * Asks the servers what they have, and plans a request. Changes nothing.
 * @param earlierPlan a plan whose settings need not be tried again if they are the same
 * @throws CannotChangeInPlace, Failure, Cancelled
 */
export async function prepareApply(
  work: Work,
  topologyId: string,
  request: ApplyRequest,
  earlierPlan?: ApplyPlan,
): Promise<ApplyPlan> {
  const { monitor } = work;
  await monitor.relist();
  const queried = await monitor.query(topologyId, { retry: true });
  const topology = queried.unfinishedChange?.rebalance
    ? await waitForSlotsToSettle(work, topologyId)
    : queried;
  const goal = resolveGoal(topology, request);
  const directives = concernedDirectives(topology, goal);
  const canReuseSettings =
    earlierPlan &&
    deepEqual(
      [earlierPlan.goal.wanted, earlierPlan.settings.map(({ name }) => name)],
      [goal.wanted, directives],
    );
  const settings = canReuseSettings
    ? earlierPlan.settings
    : await trySettings({ ...work, topology }, goal.wanted, directives);
  const plan = planApply(await readRunningSettings(monitor, topology, settings), goal, settings);
  const losses = await checkSize(work, plan);
  return {
    ...plan,
    losses: [...plan.losses, ...losses.map(({ what }) => what)],
    avoidLosses: losses[0]?.next,
  };
}

/** Waits for atomic migrations that an interrupted change has started, and until all nodes know their result. */
export function waitForSlotsToSettle(
  { monitor, operation: { signal, step } }: Work<ServerAccess>,
  topologyId: string,
): Promise<TopologySnapshot> {
  const what = text('Waiting for the servers to finish moving slots');
  const notYet = (reason: string): NotYet => {
    step(what);
    return new NotYet(reason);
  };
  const poll = async (): Promise<TopologySnapshot | NotYet> => {
    const nodes = await remainingNodes(monitor, await monitor.query(topologyId, { retry: true }));
    for (const { name, role, connection } of nodes)
      if (role === 'master' && (await isMigratingAtomically(connection)))
        return notYet(`${name} is migrating slots`);
    const topology = await monitor.query(topologyId, { retry: true });
    // Open slots do not settle by themselves.
    const isStillPropagating = slotOwners(topology).disputed.length > 0 && openSlots(topology).length === 0;
    return isStillPropagating ? notYet('the nodes disagree about the owners of slots') : topology;
  };
  return waitUntil(what, poll, { signal, timeoutMs: FULL_SYNC_TIMEOUT_MS, everyMs: 250 });
}

type SizeLoss = Pick<LossRefused, 'what' | 'next'>;

type AdditionStep = Extract<SizeStep, { kind: `add${string}` }>;

const isAddition = (step: ApplyStep | SizeStep): step is AdditionStep => step.kind.startsWith('add');

export function additionRequestOf(step: AdditionStep): AdditionRequest {
  if (step.kind === 'addReplica') return { kind: 'replica', of: step.master.id };
  if (step.kind === 'addShard') return { kind: 'shard', replicas: step.replicas };
  return { kind: 'sentinels', count: step.count, quorum: step.quorum };
}

/**
 * Makes in advance the checks that each step of a resize would make in its turn, when earlier steps have changed the
 * topology already.
 * @returns the losses that moving slots and removing masters would cause
 * @throws Failure, Cancelled
 */
async function checkSize({ monitor, operation }: Work, plan: ApplyPlan): Promise<SizeLoss[]> {
  const { topology } = plan;
  const additions = allApplySteps(plan).filter(isAddition).map(additionRequestOf);
  await assertRoomForAdditions(await monitor.connect(), topology, additions);
  const refusingLoss = { ...operation, acceptLoss: false };
  return [
    ...(await lossesRefusedBy(
      checkNonKeyDataPreserved({ monitor, topology, operation: refusingLoss }, nodesRemovedBy(plan)),
    )),
    ...(await lossesOfMoves({ monitor, operation: refusingLoss }, plan)),
  ];
}

const lossesRefusedBy = (check: Promise<void>): Promise<SizeLoss[]> =>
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
  const steps = allApplySteps(plan);
  const move = steps.find((step) => step.kind === 'moveSlots');
  // Slots that an interrupted change has left open are closed first.
  if (!move || topology.unfinishedChange) return [];
  const obstacle = slotMoveObstacle(topology);
  if (obstacle)
    throw nothingChangedFailure(text('Slots of {0} cannot be moved: {1}', topology.name, obstacle));
  // Say the plan also upgrades Redis or changes maxmemory.
  // The present servers then do not show how the slots will move, or whether their keys will fit.
  const changesServers = steps.some(
    (step) => step.kind === 'restart' || (step.kind === 'configure' && step.values.has('maxmemory')),
  );
  const newMasters = steps
    .filter(({ kind }) => kind === 'addShard')
    .map((_, i) => ({ id: `new-${i}`, name: '', slots: [] }));
  const shares = planEqualShares([...slotsByMaster(topology), ...newMasters], move.drained);
  if (shares.kind !== 'move') return [];
  if (newMasters.length === 0 && !changesServers)
    return lossesRefusedBy(checkMoves({ ...work, topology }, shares.moves));
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const countedMoves = await countKeysOfMoves(shares.moves, async (id) => nodes.of(id));
    const { method } = chooseMoveMethod(topology, shares.moves);
    const newIds = newMasters.map(({ id }) => id);
    const rules = await describeCompactionRuleLoss(nodes, countedMoves, operation.signal);
    const { losses } = await planNonKeyDataCopy(nodes, shares.moves, method, newIds);
    return [
      ...rules.map((what) => ({ what, next: RULE_LOSS_ADVICE })),
      ...losses.map((what) => ({ what, next: NON_KEY_DATA_LOSS_ADVICE })),
    ];
  });
}
