import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { nodeRemovalEffects } from '../../core/model/health/effects';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { majorityOf } from '../../core/model/sizes';
import type { JoiningNode, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, mastersOf, sentinelNodes } from '../../core/model/topology';
import { selectNode } from '../../core/select-node';
import { waitForPublishedPortsOrNotify } from '../create/published-ports';
import { proposeFailover } from '../failover/failover';
import { describeNodeCommandSteps } from '../failover/failover-plan';
import { outcomeWithRemarks } from '../operations/activity-entry';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { checkNonKeyDataPreserved, checkSlotMoves } from '../slots/check-moves';
import {
  addNodes,
  finishInterruptedAddition,
  prepareNodeAddition,
  removeUnfinishedAddition,
} from './add-nodes';
import type { NodeAdditionPlan, NodeAdditionRequest } from './plan-addition';
import { type NodeRemovalPlan, planNodeRemoval } from './plan-removal';
import { additionQuestion, removalSummary } from './questions';
import { removeNode } from './remove-node';

/** Adds nodes as planned. @returns what was done, in a sentence. @throws Failure, Cancelled; nothing is left behind */
export async function growTopology(
  app: Application,
  topology: TopologySnapshot,
  plan: NodeAdditionPlan,
  operation: OperationContext,
): Promise<Text> {
  const names = joinNames(plan.newNodes);
  const nodeIds = plan.newNodes.map((p) => `${topology.id}/${p.name}`);
  const addedMessage = text('Added to {1}: {0}', names, topology.name);
  const describeEnd = outcomeWithRemarks(addedMessage);
  const options = {
    progressTitle: text('Adding {0}', names),
    intendedEffects: { starts: nodeIds },
    activityEntry: {
      nodes: nodeIds,
      actionsShownAsSteps: ['making', 'start'] as const,
      describeOutcome: describeEnd,
    },
  };
  const remarks = await runOperation(app, topology, options, operation, (innerOperation) =>
    addNodes({ monitor: app.monitor, operation: innerOperation }, plan),
  );
  await waitForPublishedPortsOrNotify(app, topology.id, operation);
  return describeEnd(remarks).what;
}

/** Finishes an addition that was interrupted because its window closed. @returns remarks. @throws Failure, Cancelled */
export const resumeNodeAddition = (
  app: Application,
  topology: TopologySnapshot,
  { id, name }: JoiningNode,
  operation: OperationContext,
): Promise<Text[]> =>
  runOperation(app, topology, { progressTitle: text('Adding {0}', name) }, operation, (innerOperation) =>
    finishInterruptedAddition({ monitor: app.monitor, operation: innerOperation }, id),
  );

/** Removes what is left of an interrupted addition. @throws Failure, Cancelled */
export function discardNodeAddition(
  app: Application,
  topology: TopologySnapshot,
  additionId: string,
  operation: OperationContext,
): Promise<void> {
  const progressTitle = text('Removing nodes that were only partly added');
  return runOperation(app, topology, { progressTitle }, operation, async (innerOperation) => {
    await removeUnfinishedAddition({ monitor: app.monitor, topology, operation: innerOperation }, additionId);
    await app.monitor.relistTopologies();
  });
}

/** Removes a node from its topology as planned. @returns what was done, in a sentence. @throws Failure, Cancelled */
export async function shrinkTopology(
  app: Application,
  topology: TopologySnapshot,
  plan: NodeRemovalPlan,
  operation: OperationContext,
): Promise<Text> {
  const { monitor, migrations } = app;
  const names = joinNames(plan.nodesToRemove);
  const nodeIds = plan.nodesToRemove.map((l) => l.id);
  const removedMessage = text('Removed from {1}: {0}', names, topology.name);
  const describeEnd = outcomeWithRemarks(removedMessage);
  const options = {
    progressTitle: text('Removing {0}', names),
    intendedEffects: nodeRemovalEffects(topology, nodeIds),
    activityEntry: {
      nodes: nodeIds,
      actionsShownAsSteps: [
        'end',
        'removal',
        ...(plan.slotMoves.length > 0 ? (['slotMove'] as const) : []),
      ] as const,
      describeOutcome: describeEnd,
    },
  };
  const slotMoveOptions = { maxMigrateCallMs: app.maxBlockingCallMs() };
  const remarks = await runOperation(app, topology, options, operation, (innerOperation) =>
    removeNode(
      { monitor, operation: innerOperation },
      migrations,
      topology.id,
      plan.node.id,
      plan.strategy,
      slotMoveOptions,
    ),
  );
  return describeEnd(remarks).what;
}

export interface ScalingOutcome {
  /** Names of the nodes that were added or removed. */
  readonly nodes: readonly string[];
  readonly summary: Text;
}

export interface NodeAdditionInput {
  readonly kind: 'replica' | 'shard' | 'sentinels';
  /** The master that a new replica follows; the only one if omitted. */
  readonly of?: string;
  /** The number of replicas of a new shard. */
  readonly replicas?: number;
  /** The number of sentinels to add. */
  readonly count?: number;
  /** A majority of all sentinels if omitted. */
  readonly quorum?: number;
}

/** Plans the addition of nodes. @throws Failure */
export async function proposeNodeAddition(
  app: Application,
  topology: TopologySnapshot,
  input: NodeAdditionInput,
): Promise<Proposal<ScalingOutcome>> {
  assertActionPossible(topology, 'addNodes');
  const plan = await prepareNodeAddition(app.monitor, topology.id, toAdditionRequest(topology, input));
  const nodes = plan.newNodes.map(({ name }) => name);
  return {
    title: additionQuestion(plan),
    remarks: plan.remarks,
    stepLines: describeNodeCommandSteps(plan.steps),
    run: async (operation) => ({ nodes, summary: await growTopology(app, topology, plan, operation) }),
  };
}

function toAdditionRequest(
  topology: TopologySnapshot,
  { kind, of, replicas = 1, count, quorum }: NodeAdditionInput,
): NodeAdditionRequest {
  switch (kind) {
    case 'shard':
      return { kind, replicas };
    case 'replica': {
      const masters = mastersOf(topology);
      if (of === undefined && masters.length > 1)
        throw new Failure(text('{0} has {1} masters', topology.name, masters.length), {
          why: masters.map(({ name }) => name).join(', '),
          remedies: ['chooseMaster'],
        });
      return { kind, masterId: selectNode(topology, of).id };
    }
    case 'sentinels': {
      const existingCount = sentinelNodes(topology).length;
      const addedCount = count ?? (existingCount === 0 ? 3 : 1);
      return { kind, count: addedCount, quorum: quorum ?? majorityOf(existingCount + addedCount) };
    }
  }
}

export interface RemovalProposal extends Proposal<ScalingOutcome> {
  readonly plan: NodeRemovalPlan;
}

/**
 * Plans the removal of a node in every possible way, least intrusive first.
 * @param strategy selects one, by name or by its position from 1
 * @throws Failure if there is none
 */
export function proposeNodeRemovals(
  app: Application,
  topology: TopologySnapshot,
  nodeName: string,
  strategy: string | number | undefined,
): RemovalProposal[] {
  assertActionPossible(topology, 'removeNode');
  const removal = planNodeRemoval(topology, findNodeByName(topology, nodeName).id);
  if (removal.kind === 'cannot') throw new Failure(text('{0} cannot be removed: {1}', nodeName, removal.why));
  const plans = removal.plans.filter(
    ({ strategy: way }, i) => strategy === undefined || strategy === way || strategy === i + 1,
  );
  if (plans.length === 0)
    throw new Failure(text('{0} cannot be removed with this strategy', nodeName), {
      why: `possible: ${removal.plans.map(({ strategy: way }) => way).join(', ')}`,
    });
  return plans.map((plan) => {
    const nodes = plan.nodesToRemove.map(({ name }) => name);
    return {
      plan,
      title: text('Remove {0}?', nodes.join(', ')),
      remarks: plan.remarks,
      disruptionSummary: removalSummary(topology, plan),
      stepLines: describeNodeCommandSteps(plan.steps),
      async runPreflightChecks(operation) {
        if (plan.successor)
          await proposeFailover(app, topology, { node: plan.successor.name }).runPreflightChecks?.(operation);
        else if (plan.slotMoves.length > 0)
          await checkSlotMoves({ monitor: app.monitor, topology, operation }, plan.slotMoves);
        else
          await checkNonKeyDataPreserved({ monitor: app.monitor, topology, operation }, plan.nodesToRemove);
      },
      run: async (operation) => ({ nodes, summary: await shrinkTopology(app, topology, plan, operation) }),
    };
  });
}
