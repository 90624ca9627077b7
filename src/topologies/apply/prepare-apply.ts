import { nothingChangedFailure } from '../../core/model/failure';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';
import { respondingNodeHandles } from '../nodes/node-handle';
import type { OperationScope } from '../nodes/operation-scope';
import { ConditionNotMet, waitUntil } from '../nodes/wait';
import { assertFreeAddressesForAdditions } from '../scaling/allocate-addresses';
import { FULL_SYNC_TIMEOUT_MS } from '../scaling/join-cluster';
import type { NodeAdditionRequest } from '../scaling/plan-addition';
import { isMigratingAtomically } from '../slots/atomic';
import { checkNonKeyDataPreserved, checkSlotMoves } from '../slots/check-moves';
import { planNonKeyDataCopy } from '../slots/copy-non-key-data';
import { countKeysOfMoves } from '../slots/count-keys';
import { checkWithMigrationNodes } from '../slots/migration-node';
import { chooseSupportedMigrationMethod } from '../slots/plans/migration-method';
import { slotsByMaster, whySlotsCannotMove } from '../slots/plans/moves';
import { NON_KEY_DATA_LOSS_ADVICE } from '../slots/plans/plan-non-key-data';
import { COMPACTION_RULE_LOSS_ADVICE, describeCompactionRuleLoss } from '../slots/time-series-rules';
import { type ApplyPlan, type ApplyStep, allApplySteps, nodesRemovedBy, type ResizeStep } from './apply-plan';
import { directivesCoveredByGoal, planApply, resolveApplyGoal } from './plan-apply';
import { planEqualSlotShares } from './plan-size';
import { readRunningSettings, testSettingsOnTrialServer } from './read-settings';
import type { ApplyRequest } from './wanted-spec';

/**
 * Asks the servers what they have, and plans a request. Changes nothing.
 * @param earlierPlan a plan whose settings need not be tried again if they are the same
 * @throws CannotChangeInPlaceFailure, Failure, Cancelled
 */
export async function prepareApply(
  scope: OperationScope,
  topologyId: string,
  request: ApplyRequest,
  earlierPlan?: ApplyPlan,
): Promise<ApplyPlan> {
  const { monitor } = scope;
  await monitor.relistTopologies();
  const queriedTopology = await monitor.queryNodesOrThrow(topologyId, { retry: true });
  const topology = queriedTopology.unfinishedChange?.rebalance
    ? await waitForSlotMovesToFinish(scope, topologyId)
    : queriedTopology;
  const goal = resolveApplyGoal(topology, request);
  const directives = directivesCoveredByGoal(topology, goal);
  const canReuseSettings =
    earlierPlan &&
    deepEqual(
      [earlierPlan.goal.wantedSpec, earlierPlan.wantedSettings.map(({ name }) => name)],
      [goal.wantedSpec, directives],
    );
  const settings = canReuseSettings
    ? earlierPlan.wantedSettings
    : await testSettingsOnTrialServer({ ...scope, topology }, goal.wantedSpec, directives);
  const plan = planApply(await readRunningSettings(monitor, topology, settings), goal, settings);
  const losses = await precheckResize(scope, plan);
  return {
    ...plan,
    losses: [...plan.losses, ...losses.map(({ what }) => what)],
    lossAvoidanceAdvice: losses[0]?.next,
  };
}

/** Waits for atomic migrations that an interrupted change has started, and until all nodes know their result. */
export function waitForSlotMovesToFinish(
  { monitor, operation: { signal, reportStep: step } }: OperationScope<RedisServerAccess>,
  topologyId: string,
): Promise<TopologySnapshot> {
  const what = text('Waiting for the servers to finish moving slots');
  const notYet = (reason: string): ConditionNotMet => {
    step(what);
    return new ConditionNotMet(reason);
  };
  const poll = async (): Promise<TopologySnapshot | ConditionNotMet> => {
    const nodes = await respondingNodeHandles(
      monitor,
      await monitor.queryNodesOrThrow(topologyId, { retry: true }),
    );
    for (const { name, role, connection } of nodes)
      if (role === 'master' && (await isMigratingAtomically(connection)))
        return notYet(`${name} is migrating slots`);
    const topology = await monitor.queryNodesOrThrow(topologyId, { retry: true });
    // Open slots do not settle by themselves.
    const isStillPropagating =
      slotOwners(topology).disputedSlots.length > 0 && openSlots(topology).length === 0;
    return isStillPropagating ? notYet('the nodes disagree about the owners of slots') : topology;
  };
  return waitUntil(what, poll, { signal, timeoutMs: FULL_SYNC_TIMEOUT_MS, pollIntervalMs: 250 });
}

type ResizeLoss = Pick<LossNotAcceptedFailure, 'what' | 'next'>;

type AdditionStep = Extract<ResizeStep, { kind: `add${string}` }>;

const isAddition = (step: ApplyStep | ResizeStep): step is AdditionStep => step.kind.startsWith('add');

export function additionRequestOf(step: AdditionStep): NodeAdditionRequest {
  if (step.kind === 'addReplica') return { kind: 'replica', masterId: step.master.id };
  if (step.kind === 'addShard') return { kind: 'shard', replicas: step.replicas };
  return { kind: 'sentinels', count: step.count, quorum: step.quorum };
}

/**
 * Makes in advance the checks that each step of a resize would make in its turn, when earlier steps have changed the
 * topology already.
 * @returns the losses that moving slots and removing masters would cause
 * @throws Failure, Cancelled
 */
async function precheckResize(
  { monitor, operation }: OperationScope,
  plan: ApplyPlan,
): Promise<ResizeLoss[]> {
  const { topology } = plan;
  const additions = allApplySteps(plan).filter(isAddition).map(additionRequestOf);
  await assertFreeAddressesForAdditions(await monitor.connect(), topology, additions);
  const operationRefusingLoss = { ...operation, acceptLoss: false };
  return [
    ...(await lossesRefusedBy(
      checkNonKeyDataPreserved({ monitor, topology, operation: operationRefusingLoss }, nodesRemovedBy(plan)),
    )),
    ...(await lossesOfMoves({ monitor, operation: operationRefusingLoss }, plan)),
  ];
}

const lossesRefusedBy = (check: Promise<void>): Promise<ResizeLoss[]> =>
  check.then(
    () => [],
    (error: unknown) => {
      if (error instanceof LossNotAcceptedFailure) return [error];
      throw error;
    },
  );

async function lossesOfMoves(scope: OperationScope, plan: ApplyPlan): Promise<ResizeLoss[]> {
  const { monitor, operation } = scope;
  const { topology } = plan;
  const steps = allApplySteps(plan);
  const move = steps.find((step) => step.kind === 'moveSlots');
  // Slots that an interrupted change has left open are closed first.
  if (!move || topology.unfinishedChange) return [];
  const obstacle = whySlotsCannotMove(topology);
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
  const movePlan = planEqualSlotShares([...slotsByMaster(topology), ...newMasters], move.drainedMasters);
  if (movePlan.kind !== 'move') return [];
  if (newMasters.length === 0 && !changesServers)
    return lossesRefusedBy(checkSlotMoves({ ...scope, topology }, movePlan.moves));
  return checkWithMigrationNodes(monitor, topology, async (nodes) => {
    const countedMoves = await countKeysOfMoves(movePlan.moves, async (id) => nodes.nodeById(id));
    const { method } = chooseSupportedMigrationMethod(topology, movePlan.moves);
    const newIds = newMasters.map(({ id }) => id);
    const compactionRuleLosses = await describeCompactionRuleLoss(nodes, countedMoves, operation.signal);
    const { losses } = await planNonKeyDataCopy(nodes, movePlan.moves, method, newIds);
    return [
      ...compactionRuleLosses.map((what) => ({ what, next: COMPACTION_RULE_LOSS_ADVICE })),
      ...losses.map((what) => ({ what, next: NON_KEY_DATA_LOSS_ADVICE })),
    ];
  });
}
