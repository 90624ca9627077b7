import type { Application } from '../../core/application';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { removing } from '../../core/model/health/effects';
import { namesOf } from '../../core/model/node-names';
import type { OperationContext } from '../../core/model/operation-context';
import { majorityOf } from '../../core/model/sizes';
import type { JoiningNode, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { findNodeByName, mastersOf, sentinelNodes } from '../../core/model/topology';
import { selectNode } from '../../core/select-node';
import { settlePorts } from '../create/published-ports';
import { proposeFailover } from '../failover/failover';
import { stepLines } from '../failover/failover-plan';
import { type Proposal, without } from '../proposal';
import { endedWith, runOperation } from '../run-operation';
import { checkInheritance, checkMoves } from '../slots/check-moves';
import { addNodes, finishAddition, prepareAddition, removeAddition } from './add-nodes';
import type { AdditionPlan, AdditionRequest } from './plan-addition';
import { planRemoval, type RemovalPlan } from './plan-removal';
import { removeNode } from './remove-node';

/** Adds nodes as planned. @returns what was done, in a sentence. @throws Failure, Cancelled; nothing is left behind */
export async function growTopology(
  app: Application,
  topology: TopologySnapshot,
  plan: AdditionPlan,
  operation: OperationContext,
): Promise<Text> {
  const names = namesOf(plan.places);
  const nodes = plan.places.map((p) => `${topology.id}/${p.name}`);
  const added = text('Added to {1}: {0}', names, topology.name);
  const ended = endedWith(added);
  const shown = {
    doing: text('Adding {0}', names),
    effects: { starts: nodes },
    entry: { nodes, gathers: ['making', 'start'] as const, ended },
  };
  const remarks = await runOperation(app, topology, shown, operation, (own) =>
    addNodes(app.monitor, plan, own),
  );
  await settlePorts(app, topology.id, operation);
  return ended(remarks).what;
}

/** Finishes an addition that was interrupted because its window closed. @returns remarks. @throws Failure, Cancelled */
export const resumeAddition = (
  app: Application,
  topology: TopologySnapshot,
  { id, name }: JoiningNode,
  operation: OperationContext,
): Promise<Text[]> =>
  runOperation(app, topology, { doing: text('Adding {0}', name) }, operation, (own) =>
    finishAddition(app.monitor, id, own),
  );

/** Removes what is left of an interrupted addition. @throws Failure, Cancelled */
export function discardAddition(
  app: Application,
  topology: TopologySnapshot,
  addition: string,
  operation: OperationContext,
): Promise<void> {
  const doing = text('Removing nodes that were only partly added');
  return runOperation(app, topology, { doing }, operation, async (own) => {
    await removeAddition({ monitor: app.monitor, topology, operation: own }, addition);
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
  const names = namesOf(plan.leavers);
  const nodes = plan.leavers.map((l) => l.id);
  const removed = text('Removed from {1}: {0}', names, topology.name);
  const ended = endedWith(removed);
  const shown = {
    doing: text('Removing {0}', names),
    effects: removing(topology, nodes),
    entry: { nodes, gathers: ['end', 'removal'] as const, ended },
  };
  const options = { budgetMs: app.blockBudgetMs() };
  const remarks = await runOperation(app, topology, shown, operation, (own) =>
    removeNode(monitor, migrations, topology.id, plan.node.id, plan.way, own, options),
  );
  return ended(remarks).what;
}

export interface Scaled {
  /** Names of the nodes that were added or removed. */
  readonly nodes: readonly string[];
  readonly summary: Text;
}

export interface NamedAddition {
  readonly kind: 'replica' | 'shard' | 'sentinels';
  /** The master that a new replica follows; the only one if omitted. */
  readonly of?: string;
  /** Of a new shard. */
  readonly replicas?: number;
  /** Of sentinels. */
  readonly count?: number;
  /** A majority of all sentinels if omitted. */
  readonly quorum?: number;
}

/** Plans the addition of nodes. @throws Failure */
export async function proposeAddition(
  app: Application,
  topology: TopologySnapshot,
  wanted: NamedAddition,
): Promise<Proposal<Scaled>> {
  assertPossible(topology, 'addNodes');
  const plan = await prepareAddition(app.monitor, topology.id, additionRequest(topology, wanted));
  const nodes = plan.places.map(({ name }) => name);
  return {
    title: text('Add {0}?', nodes.join(', ')),
    remarks: plan.remarks,
    lines: stepLines(plan.steps),
    run: async (operation) => ({ nodes, summary: await growTopology(app, topology, plan, operation) }),
  };
}

function additionRequest(
  topology: TopologySnapshot,
  { kind, of, replicas = 1, count, quorum }: NamedAddition,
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
      const present = sentinelNodes(topology).length;
      const added = count ?? (present === 0 ? 3 : 1);
      return { kind, count: added, quorum: quorum ?? majorityOf(present + added) };
    }
  }
}

export interface RemovalProposal extends Proposal<Scaled> {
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
  node: string,
  strategy: string | number | undefined,
): RemovalProposal[] {
  assertPossible(topology, 'removeNode');
  const removal = planRemoval(topology, findNodeByName(topology, node).id);
  if (removal.kind === 'cannot') throw new Failure(text('{0} cannot be removed: {1}', node, removal.why));
  const plans = removal.plans.filter(
    ({ way }, i) => strategy === undefined || strategy === way || strategy === i + 1,
  );
  if (plans.length === 0)
    throw new Failure(text('{0} cannot be removed with this strategy', node), {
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
        ...without(plan.remarks, text('For 60 s, the other nodes do not let {0} rejoin the cluster', '')),
      ],
      lines: stepLines(plan.steps),
      async check(operation) {
        if (plan.successor)
          await proposeFailover(app, topology, { node: plan.successor.name }).check?.(operation);
        else if (plan.moves.length > 0)
          await checkMoves({ monitor: app.monitor, topology, operation }, plan.moves);
        else await checkInheritance({ monitor: app.monitor, topology, operation }, plan.leavers);
      },
      run: async (operation) => ({ nodes, summary: await shrinkTopology(app, topology, plan, operation) }),
    };
  });
}
