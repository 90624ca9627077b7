import { canRemoveNodes } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import { formatCount } from '../../core/model/format';
import { describeNode } from '../../core/model/health/describe';
import { allSentinelViews } from '../../core/model/health/node-health';
import { shortNodeName } from '../../core/model/node-names';
import { majorityOf, quorumRemarks } from '../../core/model/sizes';
import { countSlots } from '../../core/model/slot-ranges';
import type { JoiningNode, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { sentinelNodes, topologyStructure } from '../../core/model/topology';
import { ensureTopologiesListed, topologiesOfAllEngines } from '../../core/monitor/known-topologies';
import type { Proposal } from '../../topologies/proposal';
import type { NodeRemovalPlan } from '../../topologies/scaling/plan-removal';
import {
  discardNodeAddition,
  type NodeAdditionInput,
  proposeNodeAddition,
  proposeNodeRemovals,
  type RemovalProposal,
  resumeNodeAddition,
  type ScalingOutcome,
} from '../../topologies/scaling/scaling';
import { planSlotMoves } from '../../topologies/slots/plans/plan-migration';
import type { CommandContext, CommandHandler } from '../core/command-context';
import {
  confirmAndRunProposal,
  confirmInDialog,
  runWithProgressAndLossPrompt,
} from '../core/dialogs/confirm';
import { pickerFor, pickNodes, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, localizeAndJoin, t } from '../core/localize';
import { getSelectedRowId, isSelectedInTree, sortSelectedFirst } from '../core/tree/selection';
import { rebalanceAfterAddingShard, runResumableSlotOperation } from './migration';
import { queryAndWaitForDataLoading } from './query-loaded';
import { askForReplicaAddition, askForShardAddition } from './wizard/addition';

export const addReplicaCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to add a replica to');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'canAddReplica');
  const currentTopology = await queryAndWaitForDataLoading(context, topology.id, 'addNodes');
  const proposal = await askForReplicaAddition(currentTopology, args[0] ?? getSelectedRowId(), (addition) =>
    proposeNodeAddition(context, currentTopology, addition),
  );
  await runAddition(context, currentTopology, proposal);
};

/** Adds a sentinel and recommends a quorum, which is then set on all sentinels. */
export const addSentinelCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to add a sentinel to');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'canAddSentinel');
  const currentTopology = await queryAndWaitForDataLoading(context, topology.id, 'addNodes');
  const quorum = await askForQuorum(currentTopology);
  await confirmAndAdd(context, currentTopology, { kind: 'sentinels', count: 1, quorum });
};

async function askForQuorum(topology: TopologySnapshot): Promise<number> {
  const sentinelCount = 1 + sentinelNodes(topology).length;
  const [firstSentinel] = allSentinelViews(topology);
  const currentQuorum = firstSentinel?.view.quorum ?? majorityOf(sentinelCount);
  const recommendedQuorum = majorityOf(sentinelCount);
  if (currentQuorum === recommendedQuorum) return currentQuorum;
  const items = [recommendedQuorum, currentQuorum].map((quorum) => ({
    label: t('Quorum {0}', quorum),
    description:
      quorum === recommendedQuorum
        ? t('recommended: a majority of {0} sentinels', sentinelCount)
        : t('current'),
    detail: localizeAndJoin(quorumRemarks(sentinelCount, quorum), '. '),
    quorum,
  }));
  const picked = await quickPick(items, {
    title: t('Add Sentinel to {0}', topology.name),
    placeHolder: t('How many sentinels must agree that the master is down?'),
  });
  return picked.quorum;
}

/** The numbers of sentinels to offer; the first is the usual one. */
const SENTINEL_COUNTS = [3, 5, 1];

/** Adds sentinels to a replication topology, which turns it into a Sentinel topology. */
export const addSentinelsCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to add sentinels to');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'canAddSentinels');
  const items = SENTINEL_COUNTS.map((count) => ({
    label: count === 1 ? t('1 sentinel') : t('{0} sentinels', count),
    description: t('quorum {0}', majorityOf(count)),
    detail: localizeAndJoin(quorumRemarks(count, majorityOf(count)), '. '),
    count,
  }));
  const picked = await quickPick(items, {
    title: t('Convert {0} to Sentinel', topology.name),
    placeHolder: t('How many sentinels do you want to add?'),
  });
  await confirmAndAdd(context, await queryAndWaitForDataLoading(context, topology.id, 'addNodes'), {
    kind: 'sentinels',
    count: picked.count,
  });
};

/** Adds a master with replicas to a cluster and, if the user wants, moves its share of the slots to it. */
export const addShardCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a cluster to add a shard to');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'canAddShard');
  const topology = await queryAndWaitForDataLoading(context, pickedTopology.id, 'addNodes');
  const { answers, proposal } = await askForShardAddition(topology, (addition) =>
    proposeNodeAddition(context, topology, addition),
  );
  await runAddition(context, topology, proposal);
  if (answers.shouldRebalance) await rebalanceAfterAddingShard(context, topology);
};

/** Finishes an addition that was interrupted because its window closed. */
export const finishAdditionCommand: CommandHandler = async (baseContext, args) => {
  await ensureTopologiesListed(baseContext.monitor);
  const [id] = args;
  const joiningNodes = topologiesOfAllEngines(baseContext.monitor).flatMap(({ topology }) =>
    (topology.joiningNodes ?? []).map((node) => ({ topology, node })),
  );
  const matches =
    typeof id === 'string'
      ? joiningNodes.filter(({ topology, node }) => topology.id === id || node.id === id)
      : sortSelectedFirst(joiningNodes, ({ node }) => isSelectedInTree(node.id));
  if (matches.length === 0) throw new Failure(text('There are no partly added nodes.'));
  const { topology, node } = await pickerFor(args)(
    matches.map((match) => ({ ...match, label: match.node.name })),
    { placeHolder: t('Select a node to finish adding') },
  );
  const context = baseContext.contextForEngineOf(node.id);
  const remarks = await withNotificationProgress(context.log, t('Adding {0}', node.name), true, (operation) =>
    resumeNodeAddition(context, topology, node, operation),
  );
  for (const remark of remarks) context.notify(remark, { severity: 'warning' });
};

/** Removes a node from its topology, after showing the steps that prevent data loss. */
export const removeNodeCommand: CommandHandler = async (baseContext, args) => {
  const [id] = args;
  const joiningMatch = typeof id === 'string' ? baseContext.monitor.store.findJoiningNode(id) : undefined;
  if (joiningMatch) return removeUnfinishedAddition(baseContext, joiningMatch.topology, joiningMatch.node);
  const prompt = text('Select a node to remove');
  const { context, chosenNodes } = await pickNodes(baseContext, args, prompt, (one) =>
    canRemoveNodes(one.topology),
  );
  const [{ node, topology }] = chosenNodes;
  const currentTopology = await queryAndWaitForDataLoading(context, topology.id, 'removeNode', node.name);
  const proposals = proposeNodeRemovals(context, currentTopology, node.name, undefined);
  const { way: proposal } = await pickUnlessSingle(
    proposals.map((proposal) => ({
      label: removalLabel(proposal.plan),
      detail: localize(removalDetail(proposal.plan)),
      way: proposal,
    })),
    {
      title: t('Remove {0}', node.name),
      placeHolder: t('This node is a master. What do you want to do with its slots?'),
    },
  );
  await runRemoval(context, topology, node, proposal);
};

/** Moves a master's slots to the others, and removes it with its replicas. */
export const removeShardCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a cluster to remove a shard from');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'canRemoveShard');
  const currentTopology = await context.monitor.queryNodesOrThrow(topology.id);
  const items = topologyStructure(currentTopology).shards.flatMap(({ master, replicas }) =>
    master
      ? {
          label: shortNodeName(master, currentTopology),
          description: localize(describeNode(master, currentTopology)),
          detail: joinNames(replicas.map((replica) => shortNodeName(replica, currentTopology))),
          master,
        }
      : [],
  );
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  const { master } =
    items.find((item) => item.master.id === args[0]) ??
    (await quickPick(
      sortSelectedFirst(items, (item) => isSelectedInTree(item.master.id)),
      { placeHolder: t('Select the master of the shard to remove') },
    ));
  const proposals = proposeNodeRemovals(context, currentTopology, master.name, undefined);
  const shardRemoval = proposals.find(
    ({ plan }) => plan.strategy === 'together' || plan.strategy === 'leave',
  );
  if (!shardRemoval) {
    // Only a failover is possible, so the slots cannot move.
    const drainPlan = planSlotMoves(currentTopology, { kind: 'drain', from: master.id, includeEmpty: false });
    throw new Failure(
      text('{0} cannot be removed: {1}', master.name, drainPlan.kind === 'cannot' ? drainPlan.why : ''),
    );
  }
  await runRemoval(context, currentTopology, master, shardRemoval);
};

async function runRemoval(
  context: CommandContext,
  { id }: TopologySnapshot,
  node: Pick<NodeSnapshot, 'id' | 'name'>,
  proposal: RemovalProposal,
): Promise<void> {
  const run = async (): Promise<void> => {
    const { summary } = await confirmAndRunProposal(
      context,
      proposal,
      t('Remove'),
      t('Removing {0}', node.name),
    );
    context.notify(summary);
  };
  if (proposal.plan.slotMoves.length === 0) return run();
  // What is deleted may differ by then, so the user is asked again.
  await runResumableSlotOperation(context, id, async (attemptContext, isRetry) =>
    isRetry ? removeNodeCommand(attemptContext, [node.id]) : run(),
  );
}

function removalLabel(plan: NodeRemovalPlan): string {
  switch (plan.strategy) {
    case 'failover':
      return t('Fail over to {0}', plan.successor?.name ?? '');
    case 'repoint':
      return t('Drain it, and attach its replicas to other masters');
    case 'together':
      return plan.nodesToRemove.length > 1 ? t('Drain it, and remove its replicas too') : t('Drain it');
    case 'leave':
      return t('Remove it');
  }
}

function removalDetail(plan: NodeRemovalPlan): Text {
  if (plan.successor) return text('The shard stays, with one node fewer');
  const slotCount = plan.slotMoves.reduce((sum, m) => sum + countSlots(m.slots), 0);
  return text(
    '{0} slots move to {1} masters, and the shard is removed',
    formatCount(slotCount),
    plan.slotMoves.length,
  );
}

/** Removes the nodes of an interrupted addition, and makes the topology's members forget them if necessary. */
async function removeUnfinishedAddition(
  context: CommandContext,
  topology: TopologySnapshot,
  node: JoiningNode,
): Promise<void> {
  const nodesOfAddition = (topology.joiningNodes ?? []).filter((n) => n.additionId === node.additionId);
  const names = joinNames(nodesOfAddition.map((n) => n.name));
  const remark = text(
    'Adding to {0} was never finished. The containers and volumes that were created for it will be removed.',
    topology.name,
  );
  await confirmInDialog({ title: text('Remove {0}?', names), remarks: [remark], stepLines: [] }, t('Remove'));
  await withNotificationProgress(context.log, t('Removing {0}', names), false, (operation) =>
    discardNodeAddition(context, topology, node.additionId, operation),
  );
}

async function confirmAndAdd(
  context: CommandContext,
  topology: TopologySnapshot,
  addition: NodeAdditionInput,
): Promise<void> {
  const proposal = await proposeNodeAddition(context, topology, addition);
  await confirmInDialog(proposal, t('Add'));
  await runAddition(context, topology, proposal);
}

async function runAddition(
  context: CommandContext,
  { name }: TopologySnapshot,
  { run }: Proposal<ScalingOutcome>,
): Promise<void> {
  const { summary } = await runWithProgressAndLossPrompt(context, t('Changing {0}', name), run);
  context.notify(summary);
}
