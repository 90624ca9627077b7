import { nextStartAfterOperation } from '../../compose/projects/next-start';
import { possibleAdditions } from '../../core/model/capabilities';
import { ownSlots } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { formatSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, type Shard, topologyStructure } from '../../core/model/topology';
import {
  describeFailoverOutcome,
  proposeFailover,
  proposePromotion,
} from '../../topologies/failover/failover';
import type { FailoverCandidate, FailoverPlan, Promotion } from '../../topologies/failover/failover-plan';
import { failoverCandidates, planFailover, planShardFailover } from '../../topologies/failover/plan-failover';
import { shardFor } from '../../topologies/nodes/shard-roles';
import { warnOfNextStart } from '../compose/fix-files';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmAndRun } from '../core/dialogs/confirm';
import { inform, offerCommand } from '../core/dialogs/inform';
import { notifyResult } from '../core/dialogs/notices';
import { pickTopology } from '../core/dialogs/pick';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { isSelectedInTree, selectedFirst } from '../core/tree/selection';
import { queryLoaded } from './query-loaded';

/**
 * Fails over to a replica; invoked on a topology, a master or a replica. If the master is lost, it offers to promote a
 * replica and says what would be lost.
 */
export const failoverCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to fail over');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'verifiable');
  const topology = await queryLoaded(context, pickedTopology.id, 'failOver');
  const node = topology.nodes.find(({ id }) => id === args[0]);
  const clickedShard = node && shardFor(topology, node.id);
  const { shards } = topologyStructure(topology);
  if (!clickedShard && shards.length > 0 && shards.every(hasNoReplica))
    return offerReplica(context, topology, topology);
  const shard = clickedShard ?? (await chooseShard(topology));
  if (shard.master && hasNoReplica(shard)) return offerReplica(context, topology, shard.master);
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
  const outcome = await confirmAndRun(context, { ...proposal, remarks }, confirmLabel, progressTitle);
  const result = describeFailoverOutcome(outcome);
  if (outcome.remarks?.length) context.notify(result);
  else notifyResult(context, topology.id, result);
  warnOfNextStart(context, topology.id, await nextStartAfterOperation(context, topology));
};

const hasNoReplica = ({ replicas }: Shard): boolean => replicas.length === 0;

/** @param subject the topology or the master that has no replica */
function offerReplica(
  { log }: CommandContext,
  topology: TopologySnapshot,
  subject: TopologySnapshot | NodeSnapshot,
): void {
  const offer = offerCommand(t('Add Replica…'), 'redisTopologyLab.addReplica', subject.id);
  const offers = possibleAdditions(topology).includes('replica') ? [offer] : [];
  inform(log, t('{0} has no replica to fail over to.', subject.name), ...offers);
}

/** Plans the failover of a shard, to the replica that the user picks. */
async function choosePlan(topology: TopologySnapshot, shard: Shard): Promise<FailoverPlan> {
  const replicaCandidates = failoverCandidates(shard, topology);
  if (!shard.master || replicaCandidates.every(({ unfitReason }) => unfitReason))
    return planShardFailover(topology, shard);
  return planFailover(topology, (await chooseReplica(shard.master.name, replicaCandidates)).node.id);
}

async function chooseShard(topology: TopologySnapshot): Promise<Shard> {
  const { shards } = topologyStructure(topology);
  if (shards.length === 0) throw new Failure(text('{0} has no master and no replica', topology.name));
  const holdsSelected = ({ master, replicas }: Shard) =>
    [master, ...replicas].some((node) => node && isSelectedInTree(node.id));
  const items = selectedFirst(shards, holdsSelected).map((shard) => ({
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
  const slots = master ? ownSlots(master) : [];
  return slots.length > 0 ? `${successors} · ${t('slots {0}', formatSlots(slots, 3))}` : successors;
}

async function chooseReplica(
  masterName: string,
  replicaCandidates: readonly FailoverCandidate[],
): Promise<FailoverCandidate> {
  const items = selectedFirst(replicaCandidates, ({ node }) => isSelectedInTree(node.id)).map(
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
): Promise<Promotion> {
  if (plan.promotions.length === 0)
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  const items = plan.promotions.map((promotion) => ({
    label: promotion.to.name,
    description: t('missing {0} of data that another replica has', formatBytes(promotion.behindBytes)),
    promotion,
  }));
  const picked = await pickUnlessSingle(items, { placeHolder: localize(plan.why) });
  return picked.promotion;
}
