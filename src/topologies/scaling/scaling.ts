import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { removeEffects } from '../../core/model/health/effects';
import { joinNames } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { majorityOf } from '../../core/model/sizes';
import type { JoiningNode, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, mastersOf, sentinelNodes } from '../../core/model/topology';
import { selectNode } from '../../core/select-node';
import { waitForPortsOrNotify } from '../create/published-ports';
import { proposeFailover } from '../failover/failover';
import { stepLines } from '../failover/failover-plan';
import { outcomeWithRemarks } from '../operations/activity-entry';
import { type Proposal, withoutRoutineRemarks } from '../proposal';
import { runOperation } from '../run-operation';
import { checkMoves, checkNonKeyDataPreserved } from '../slots/check-moves';
import { addNodes, finishAddition, prepareAddition, removeAddition } from './add-nodes';
import type { AdditionPlan, AdditionRequest } from './plan-addition';
import { planNodeRemoval, type RemovalPlan } from './plan-removal';
import { removeNode } from './remove-node';

/** Adds nodes as planned. @returns what was done, in a sentence. @throws Failure, Cancelled; nothing is left behind */
export async function growTopology(
  app: Application,
  topology: TopologySnapshot,
  plan: AdditionPlan,
  operation: OperationContext,
): Promise<Text> {
  const names = joinNames(plan.newNodes);
  const nodes = plan.newNodes.map((p) => `${topology.id}/${p.name}`);
  const addedMessage = text('Added to {1}: {0}', names, topology.name);
  const describeEnd = outcomeWithRemarks(addedMessage);
  const options = {
    doing: text('Adding {0}', names),
    effects: { starts: nodes },
    entry: { nodes, stepActions: ['making', 'start'] as const, describeOutcome: describeEnd },
  };
  const remarks = await runOperation(app, topology, options, operation, (innerOperation) =>
    addNodes({ monitor: app.monitor, operation: innerOperation }, plan),
  );
  await waitForPortsOrNotify(app, topology.id, operation);
  return describeEnd(remarks).what;
}

/** Finishes an addition that was interrupted because its window closed. @returns remarks. @throws Failure, Cancelled */
export const resumeAddition = (
  app: Application,
  topology: TopologySnapshot,
  { id, name }: JoiningNode,
  operation: OperationContext,
): Promise<Text[]> =>
  runOperation(app, topology, { doing: text('Adding {0}', name) }, operation, (innerOperation) =>
    finishAddition({ monitor: app.monitor, operation: innerOperation }, id),
  );

/** Removes what is left of an interrupted addition. @throws Failure, Cancelled */
export function discardAddition(
  app: Application,
  topology: TopologySnapshot,
  addition: string,
  operation: OperationContext,
): Promise<void> {
  const doing = text('Removing nodes that were only partly added');
  return runOperation(app, topology, { doing }, operation, async (innerOperation) => {
    await removeAddition({ monitor: app.monitor, topology, operation: innerOperation }, addition);
    await app.monitor.relist();
  });
}

/** Removes a node from its topology as planned. @returns what was done, in a sentence. @throws Failure, Cancelled */
export async function shrinkTopology(
  app: Application,
  topology: TopologySnapshot,
  plan: RemovalPlan,
  operation: OperationContext,
): Promise<Text> {
  const { monitor, migrations } = app;
  const names = joinNames(plan.leavers);
  const nodes = plan.leavers.map((l) => l.id);
  const removedMessage = text('Removed from {1}: {0}', names, topology.name);
  const describeEnd = outcomeWithRemarks(removedMessage);
  const options = {
    doing: text('Removing {0}', names),
    effects: removeEffects(topology, nodes),
    entry: { nodes, stepActions: ['end', 'removal'] as const, describeOutcome: describeEnd },
  };
  const moveOptions = { budgetMs: app.blockBudgetMs() };
  const remarks = await runOperation(app, topology, options, operation, (innerOperation) =>
    removeNode(
      { monitor, operation: innerOperation },
      migrations,
      topology.id,
      plan.node.id,
      plan.way,
      moveOptions,
    ),
  );
  return describeEnd(remarks).what;
}

export interface ScalingOutcome {
  /** Names of the nodes that were added or removed. */
  readonly nodes: readonly string[];
  readonly summary: Text;
}

export interface AdditionInput {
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
export async function proposeAddition(
  app: Application,
  topology: TopologySnapshot,
  input: AdditionInput,
): Promise<Proposal<ScalingOutcome>> {
  assertActionPossible(topology, 'addNodes');
  const plan = await prepareAddition(app.monitor, topology.id, additionRequest(topology, input));
  const nodes = plan.newNodes.map(({ name }) => name);
  return {
    title: text('Add {0}?', nodes.join(', ')),
    remarks: plan.remarks,
    lines: stepLines(plan.steps),
    run: async (operation) => ({ nodes, summary: await growTopology(app, topology, plan, operation) }),
  };
}

function additionRequest(
  topology: TopologySnapshot,
  { kind, of, replicas = 1, count, quorum }: AdditionInput,
): AdditionRequest {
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
      return { kind, of: selectNode(topology, of).id };
    }
    case 'sentinels': {
      const existingCount = sentinelNodes(topology).length;
      const addedCount = count ?? (existingCount === 0 ? 3 : 1);
      return { kind, count: addedCount, quorum: quorum ?? majorityOf(existingCount + addedCount) };
    }
  }
}

export interface RemovalProposal extends Proposal<ScalingOutcome> {
  readonly plan: RemovalPlan;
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
    ({ way }, i) => strategy === undefined || strategy === way || strategy === i + 1,
  );
  if (plans.length === 0)
    throw new Failure(text('{0} cannot be removed with this strategy', nodeName), {
      why: `possible: ${removal.plans.map(({ way }) => way).join(', ')}`,
    });
  return plans.map((plan) => {
    const nodes = plan.leavers.map(({ name }) => name);
    return {
      plan,
      title: text('Remove {0}?', nodes.join(', ')),
      remarks: plan.remarks,
      brief: [
        ...(plan.successor ? [text('{0} becomes master first.', plan.successor.name)] : []),
        ...(plan.moves.length > 0 ? [text('Its slots move to other masters first, with their keys.')] : []),
        text('Containers and volumes are deleted, with the data in them. This cannot be undone.'),
        ...withoutRoutineRemarks(
          plan.remarks,
          text('For 60 s, the other nodes do not let {0} rejoin the cluster', ''),
        ),
      ],
      lines: stepLines(plan.steps),
      async check(operation) {
        if (plan.successor)
          await proposeFailover(app, topology, { node: plan.successor.name }).check?.(operation);
        else if (plan.moves.length > 0)
          await checkMoves({ monitor: app.monitor, topology, operation }, plan.moves);
        else await checkNonKeyDataPreserved({ monitor: app.monitor, topology, operation }, plan.leavers);
      },
      run: async (operation) => ({ nodes, summary: await shrinkTopology(app, topology, plan, operation) }),
    };
  });
}
