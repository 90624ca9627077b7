import { predictNextStartAfterOperation } from '../../compose/projects/next-start';
import { possibleNodeAdditions } from '../../core/model/capabilities';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { formatSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, type Shard, topologyStructure } from '../../core/model/topology';
import {
  describeFailoverOutcome,
  describePromotionLag,
  proposeFailover,
  proposePromotion,
} from '../../topologies/failover/failover';
import type { FailoverCandidate, FailoverPlan, PromotionPlan } from '../../topologies/failover/failover-plan';
import {
  planFailover,
  planShardFailover,
  rankFailoverCandidates,
} from '../../topologies/failover/plan-failover';
import { shardOfNode } from '../../topologies/nodes/shard-roles';
import { warnOfNextStartProblems } from '../compose/fix-files';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmAndRunProposal } from '../core/dialogs/confirm';
import { commandButton, showInfoNotification } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { isSelectedInTree, sortSelectedFirst } from '../core/tree/selection';
import { queryAndWaitForDataLoading } from './query-loaded';

/**
 * Fails over to a replica; invoked on a topology, a master or a replica. If the master is lost, it offers to promote a
 * replica and says what would be lost.
 */
export const failoverCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to fail over');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'running');
  const topology = await queryAndWaitForDataLoading(context, pickedTopology.id, 'failOver');
  const node = topology.nodes.find(({ id }) => id === args[0]);
  const clickedShard = node && shardOfNode(topology, node.id);
  const { shards } = topologyStructure(topology);
  if (!clickedShard && shards.length > 0 && shards.every(hasNoReplica))
    return offerToAddReplica(context, topology, topology);
  const shard = clickedShard ?? (await chooseShard(topology));
  if (shard.master && hasNoReplica(shard)) return offerToAddReplica(context, topology, shard.master);
  const plan =
    node && observedRole(node) === 'replica'
      ? planFailover(topology, node.id)
      : await choosePlan(topology, shard);
  const proposal =
    plan.kind === 'failover'
      ? proposeFailover(context, topology, { node: plan.to.id })
      : proposePromotion(context, topology, await choosePromotion(topology, plan));
  const remarks = [...(plan.kind === 'cannot' ? [plan.why] : []), ...proposal.remarks];
  const confirmLabel = proposal.replicaToPromote ? t('Promote') : t('Fail Over');
  const progressTitle = t('Failover of {0}', topology.name);
  const outcome = await confirmAndRunProposal(context, { ...proposal, remarks }, confirmLabel, progressTitle);
  const result = describeFailoverOutcome(outcome);
  context.notify(result);
  warnOfNextStartProblems(context, topology.id, await predictNextStartAfterOperation(context, topology));
};

const hasNoReplica = ({ replicas }: Shard): boolean => replicas.length === 0;

/** @param subject the topology or the master that has no replica */
function offerToAddReplica(
  { log }: CommandContext,
  topology: TopologySnapshot,
  subject: TopologySnapshot | NodeSnapshot,
): void {
  const addReplicaButton = commandButton(t('Add Replica…'), 'redisTopologyLab.addReplica', subject.id);
  const buttons = possibleNodeAdditions(topology).includes('replica') ? [addReplicaButton] : [];
  showInfoNotification(log, t('{0} has no replica to fail over to.', subject.name), ...buttons);
}

/** Plans the failover of a shard, to the replica that the user picks. */
async function choosePlan(topology: TopologySnapshot, shard: Shard): Promise<FailoverPlan> {
  const replicaCandidates = rankFailoverCandidates(shard, topology);
  if (!shard.master || replicaCandidates.every(({ unfitReason }) => unfitReason))
    return planShardFailover(topology, shard);
  return planFailover(topology, (await chooseReplica(shard.master.name, replicaCandidates)).node.id);
}

async function chooseShard(topology: TopologySnapshot): Promise<Shard> {
  const { shards } = topologyStructure(topology);
  if (shards.length === 0) throw new Failure(text('{0} has no master and no replica', topology.name));
  const containsSelectedNode = ({ master, replicas }: Shard) =>
    [master, ...replicas].some((node) => node && isSelectedInTree(node.id));
  const items = sortSelectedFirst(shards, containsSelectedNode).map((shard) => ({
    label: shard.master?.name ?? t('no master'),
    description: describeShard(shard),
    shard,
  }));
  const picked = await pickUnlessSingle(items, { placeHolder: t('Select a master to fail over') });
  return picked.shard;
}

/** Names the replicas that can take over, and the shard's slots. */
function describeShard({ master, replicas }: Shard): string {
  const successors =
    replicas.length > 0 ? `→ ${joinNames(replicas.map(({ name }) => name))}` : t('no replica');
  const slots = master ? claimedSlotsOf(master) : [];
  return slots.length > 0 ? `${successors} · ${t('slots {0}', formatSlots(slots, 3))}` : successors;
}

async function chooseReplica(
  masterName: string,
  replicaCandidates: readonly FailoverCandidate[],
): Promise<FailoverCandidate> {
  const items = sortSelectedFirst(replicaCandidates, ({ node }) => isSelectedInTree(node.id)).map(
    (candidate) => ({
      label: candidate.node.name,
      description: localize(describeCandidate(candidate)),
      candidate,
    }),
  );
  const placeHolder = t('Select the replica of {0} to promote', masterName);
  const picked = await pickUnlessSingle(items, { placeHolder, matchOnDescription: true });
  if (picked.candidate.unfitReason) throw new Failure(picked.candidate.unfitReason);
  return picked.candidate;
}

function describeCandidate({ unfitReason, lagBytes }: FailoverCandidate): Text {
  if (unfitReason) return unfitReason;
  return lagBytes === undefined ? text('lag unknown') : text('lag {0}', formatBytes(lagBytes));
}

async function choosePromotion(
  topology: TopologySnapshot,
  plan: Extract<FailoverPlan, { kind: 'cannot' }>,
): Promise<PromotionPlan> {
  if (plan.promotions.length === 0)
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  const items = plan.promotions.map((promotion) => ({
    label: promotion.to.name,
    description: localize(describePromotionLag(promotion)),
    promotion,
  }));
  const picked = await pickUnlessSingle(items, { placeHolder: localize(plan.why) });
  return picked.promotion;
}
