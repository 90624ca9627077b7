import { canRemoveNodes } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import { describeNode } from '../../core/model/health/describe';
import { sentinelViews } from '../../core/model/health/node-health';
import { nameWithin } from '../../core/model/node-names';
import { majorityOf, quorumRemarks } from '../../core/model/sizes';
import { countSlots } from '../../core/model/slot-ranges';
import type { JoiningNode, NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { sentinelNodes, topologyStructure } from '../../core/model/topology';
import { allTopologies, ensureListed } from '../../core/monitor/known-topologies';
import type { Proposal } from '../../topologies/proposal';
import type { RemovalPlan } from '../../topologies/scaling/plan-removal';
import {
  discardAddition,
  type NamedAddition,
  proposeAddition,
  proposeNodeRemovals,
  type RemovalProposal,
  resumeAddition,
  type Scaled,
} from '../../topologies/scaling/scaling';
import { planMoves } from '../../topologies/slots/plans/plan-migration';
import type { Command, CommandContext } from '../core/command-context';
import { confirm, confirmAndRun, runWithProgress } from '../core/dialogs/confirm';
import { tellResult } from '../core/dialogs/notices';
import { pickNodes, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress } from '../core/dialogs/progress';
import { pickUnlessSingle, quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, localizeAll, t } from '../core/localize';
import { isSelected, selectedFirst, selectedRow } from '../core/tree/selection';
import { queryLoaded } from './loaded';
import { rebalanceOnto, resumable } from './migration';
import { askForReplica, askForShard } from './wizard/addition';

export const addReplicaCommand: Command = async (from, args) => {
  const which = text('Select a topology to add a replica to');
  const { context, topology } = await pickTopology(from, args, which, 'replicable');
  const now = await queryLoaded(context, topology.id, 'addNodes');
  const proposal = await askForReplica(now, args[0] ?? selectedRow(), (wanted) =>
    proposeAddition(context, now, wanted),
  );
  await add(context, now, proposal);
};

/** Adds a sentinel and recommends a quorum, which is then set on all sentinels. */
export const addSentinelCommand: Command = async (from, args) => {
  const which = text('Select a topology to add a sentinel to');
  const { context, topology } = await pickTopology(from, args, which, 'watchable');
  const now = await queryLoaded(context, topology.id, 'addNodes');
  const quorum = await askQuorum(now);
  await confirmAndAdd(context, now, { kind: 'sentinels', count: 1, quorum });
};

async function askQuorum(topology: TopologySnapshot): Promise<number> {
  const sentinels = 1 + sentinelNodes(topology).length;
  const [present] = sentinelViews(topology);
  const kept = present?.view.quorum ?? majorityOf(sentinels);
  const advised = majorityOf(sentinels);
  if (kept === advised) return kept;
  const items = [advised, kept].map((quorum) => ({
    label: t('Quorum {0}', quorum),
    description: quorum === advised ? t('recommended: a majority of {0} sentinels', sentinels) : t('current'),
    detail: localizeAll(quorumRemarks(sentinels, quorum), '. '),
    quorum,
  }));
  const picked = await quickPick(items, {
    title: t('Add Sentinel to {0}', topology.name),
    placeHolder: t('How many sentinels must agree that the master is down?'),
  });
  return picked.quorum;
}

/** The numbers of sentinels to offer; the first is the usual one. */
const COUNTS = [3, 5, 1];

/** Adds sentinels to a replication topology, which turns it into a Sentinel topology. */
export const addSentinelsCommand: Command = async (from, args) => {
  const which = text('Select a topology to add sentinels to');
  const { context, topology } = await pickTopology(from, args, which, 'unwatched');
  const items = COUNTS.map((count) => ({
    label: count === 1 ? t('1 sentinel') : t('{0} sentinels', count),
    description: t('quorum {0}', majorityOf(count)),
    detail: localizeAll(quorumRemarks(count, majorityOf(count)), '. '),
    count,
  }));
  const picked = await quickPick(items, {
    title: t('Convert {0} to Sentinel', topology.name),
    placeHolder: t('How many sentinels do you want to add?'),
  });
  await confirmAndAdd(context, await queryLoaded(context, topology.id, 'addNodes'), {
    kind: 'sentinels',
    count: picked.count,
  });
};

/** Adds a master with replicas to a cluster and, if the user wants, moves its share of the slots to it. */
export const addShardCommand: Command = async (from, args) => {
  const which = text('Select a cluster to add a shard to');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'shardable');
  const topology = await queryLoaded(context, chosen.id, 'addNodes');
  const { answers, proposal } = await askForShard(topology, (wanted) =>
    proposeAddition(context, topology, wanted),
  );
  await add(context, topology, proposal);
  if (answers.rebalance) await rebalanceOnto(context, topology);
};

/** Finishes an addition that was interrupted because its window closed. */
export const finishAdditionCommand: Command = async (from, args) => {
  await ensureListed(from.monitor);
  const [id] = args;
  const unfinished = allTopologies(from.monitor).flatMap(({ topology }) =>
    (topology.joining ?? []).map((node) => ({ topology, node })),
  );
  const [found] =
    typeof id === 'string'
      ? unfinished.filter(({ topology, node }) => topology.id === id || node.id === id)
      : selectedFirst(unfinished, ({ node }) => isSelected(node.id));
  if (!found) throw new Failure(text('There are no partly added nodes.'));
  const { topology, node } = found;
  const context = from.at(node.id);
  const remarks = await withNotificationProgress(context.log, t('Adding {0}', node.name), true, (operation) =>
    resumeAddition(context, topology, node, operation),
  );
  for (const remark of remarks) context.notify(remark, { severity: 'warning' });
};

/** Removes a node from its topology, after showing the steps that prevent data loss. */
export const removeNodeCommand: Command = async (from, args) => {
  const [id] = args;
  const joining = typeof id === 'string' ? from.monitor.store.findJoining(id) : undefined;
  if (joining) return removeUnfinished(from, joining.topology, joining.node);
  const which = text('Select a node to remove');
  const { context, chosen } = await pickNodes(from, args, which, (one) => canRemoveNodes(one.topology));
  const [{ node, topology }] = chosen;
  const now = await queryLoaded(context, topology.id, 'removeNode', node.name);
  const ways = proposeNodeRemovals(context, now, node.name, undefined);
  const { way } = await pickUnlessSingle(
    ways.map((way) => ({ label: label(way.plan), detail: localize(meaning(way.plan)), way })),
    {
      title: t('Remove {0}', node.name),
      placeHolder: t('This node is a master. What do you want to do with its slots?'),
    },
  );
  await remove(context, topology, node, way);
};

/** Moves a master's slots to the others, and removes it with its replicas. */
export const removeShardCommand: Command = async (from, args) => {
  const which = text('Select a cluster to remove a shard from');
  const { context, topology } = await pickTopology(from, args, which, 'shardable');
  const now = await context.monitor.query(topology.id);
  const items = topologyStructure(now).shards.flatMap(({ master, replicas }) =>
    master
      ? {
          label: nameWithin(master, now),
          description: localize(describeNode(master, now)),
          detail: joinNames(replicas.map((replica) => nameWithin(replica, now))),
          master,
        }
      : [],
  );
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  const { master } = await quickPick(
    selectedFirst(items, (item) => isSelected(item.master.id)),
    { placeHolder: t('Select the master of the shard to remove') },
  );
  const ways = proposeNodeRemovals(context, now, master.name, undefined);
  const whole = ways.find(({ plan }) => plan.way === 'together' || plan.way === 'leave');
  if (!whole) {
    // Only a failover is possible, so the slots cannot move.
    const drain = planMoves(now, { kind: 'drain', from: master.id, includeEmpty: false });
    throw new Failure(
      text('{0} cannot be removed: {1}', master.name, drain.kind === 'cannot' ? drain.why : ''),
    );
  }
  await remove(context, now, master, whole);
};

async function remove(
  context: CommandContext,
  { id }: TopologySnapshot,
  node: Pick<NodeSnapshot, 'id' | 'name'>,
  way: RemovalProposal,
): Promise<void> {
  const run = async (): Promise<void> => {
    const { summary } = await confirmAndRun(context, way, t('Remove'), t('Removing {0}', node.name));
    tellResult(context, id, summary);
  };
  if (way.plan.moves.length === 0) return run();
  // What is deleted may differ by then, so the user is asked again.
  await resumable(context, id, async (own, isAgain) => (isAgain ? removeNodeCommand(own, [node.id]) : run()));
}

function label(plan: RemovalPlan): string {
  switch (plan.way) {
    case 'failover':
      return t('Fail over to {0}', plan.successor?.name ?? '');
    case 'repoint':
      return t('Drain it, and attach its replicas to other masters');
    case 'together':
      return plan.leavers.length > 1 ? t('Drain it, and remove its replicas too') : t('Drain it');
    case 'leave':
      return t('Remove it');
  }
}

function meaning(plan: RemovalPlan): Text {
  if (plan.successor) return text('The shard stays, with one node fewer');
  const slots = plan.moves.reduce((sum, m) => sum + countSlots(m.slots), 0);
  return text('{0} slots move to {1} masters, and the shard is removed', slots, plan.moves.length);
}

/** Removes the nodes of an interrupted addition, and makes the topology's members forget them if necessary. */
async function removeUnfinished(
  context: CommandContext,
  topology: TopologySnapshot,
  node: JoiningNode,
): Promise<void> {
  const partners = (topology.joining ?? []).filter((n) => n.addition === node.addition);
  const names = joinNames(partners.map((n) => n.name));
  const why = text(
    'Adding to {0} was never finished. The containers and volumes that were created for it will be removed.',
    topology.name,
  );
  await confirm({ title: text('Remove {0}?', names), remarks: [why], lines: [] }, t('Remove'));
  await withNotificationProgress(context.log, t('Removing {0}', names), false, (operation) =>
    discardAddition(context, topology, node.addition, operation),
  );
}

async function confirmAndAdd(
  context: CommandContext,
  topology: TopologySnapshot,
  wanted: NamedAddition,
): Promise<void> {
  const proposal = await proposeAddition(context, topology, wanted);
  await confirm(proposal, t('Add'));
  await add(context, topology, proposal);
}

async function add(
  context: CommandContext,
  { id, name }: TopologySnapshot,
  { run }: Proposal<Scaled>,
): Promise<void> {
  const { summary } = await runWithProgress(context, t('Changing {0}', name), run);
  tellResult(context, id, summary);
}
