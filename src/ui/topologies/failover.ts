import { nextStartAfter } from '../../compose/projects/next-start';
import { possibleAdditions } from '../../core/model/capabilities';
import { ownSlots } from '../../core/model/cluster-facts';
import { Failure } from '../../core/model/failure';
import { formatBytes } from '../../core/model/format';
import { formatSlots } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { observedRole, type Shard, topologyStructure } from '../../core/model/topology';
import { failoverOutcome, proposeFailover, proposePromotion } from '../../topologies/failover/failover';
import type { Candidate, FailoverPlan, Promotion } from '../../topologies/failover/failover-plan';
import { candidates, planFailover, planForShard, shardFor } from '../../topologies/failover/plan-failover';
import { warnOfNextStart } from '../compose/fix-files';
import type { Command, CommandContext } from '../core/command-context';
import { confirmAndRun } from '../core/dialogs/confirm';
import { inform, offerCommand } from '../core/dialogs/inform';
import { tellResult } from '../core/dialogs/notices';
import { pickTopology } from '../core/dialogs/pick';
import { pickUnlessSingle } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { isSelected, selectedFirst } from '../core/tree/selection';
import { queryLoaded } from './loaded';

/**
 * Fails over to a replica; invoked on a topology, a master or a replica. If the master is lost, it offers to promote a
 * replica and says what would be lost.
 */
export const failoverCommand: Command = async (from, args) => {
  const which = text('Select a topology to fail over');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'verifiable');
  const topology = await queryLoaded(context, chosen.id, 'failOver');
  const node = topology.nodes.find(({ id }) => id === args[0]);
  const clicked = node && shardFor(topology, node.id);
  const { shards } = topologyStructure(topology);
  if (!clicked && shards.length > 0 && shards.every(isLone)) return offerReplica(context, topology, topology);
  const shard = clicked ?? (await chooseShard(topology));
  if (shard.master && isLone(shard)) return offerReplica(context, topology, shard.master);
  const plan =
    node && observedRole(node) === 'replica'
      ? planFailover(topology, node.id)
      : await choosePlan(topology, shard);
  const proposal =
    plan.kind === 'failover'
      ? proposeFailover(context, topology, { node: plan.to.id })
      : proposePromotion(context, topology, await choosePromotion(topology, plan));
  const remarks = [...(plan.kind === 'cannot' ? [plan.why] : []), ...proposal.remarks];
  const yes = proposal.promotes ? t('Promote') : t('Fail Over');
  const doing = t('Failover of {0}', topology.name);
  const outcome = await confirmAndRun(context, { ...proposal, remarks }, yes, doing);
  const result = failoverOutcome(outcome);
  if (outcome.remarks?.length) context.notify(result);
  else tellResult(context, topology.id, result);
  warnOfNextStart(context, topology.id, await nextStartAfter(context, topology));
};

const isLone = ({ replicas }: Shard): boolean => replicas.length === 0;

/** @param lone the topology or the master that has no replica */
function offerReplica(
  { log }: CommandContext,
  topology: TopologySnapshot,
  lone: TopologySnapshot | NodeSnapshot,
): void {
  const offer = offerCommand(t('Add Replica…'), 'redisTopologyLab.addReplica', lone.id);
  const offers = possibleAdditions(topology).includes('replica') ? [offer] : [];
  inform(log, t('{0} has no replica to fail over to.', lone.name), ...offers);
}

/** Plans the failover of a shard, to the replica that the user picks. */
async function choosePlan(topology: TopologySnapshot, shard: Shard): Promise<FailoverPlan> {
  const able = candidates(shard, topology);
  if (!shard.master || able.every(({ unfit }) => unfit)) return planForShard(topology, shard);
  return planFailover(topology, (await chooseReplica(shard.master.name, able)).node.id);
}

async function chooseShard(topology: TopologySnapshot): Promise<Shard> {
  const { shards } = topologyStructure(topology);
  if (shards.length === 0) throw new Failure(text('{0} has no master and no replica', topology.name));
  const holdsSelected = ({ master, replicas }: Shard) =>
    [master, ...replicas].some((node) => node && isSelected(node.id));
  const items = selectedFirst(shards, holdsSelected).map((shard) => ({
    label: shard.master?.name ?? t('no master'),
    description: describeShard(shard),
    shard,
  }));
  const picked = await pickUnlessSingle(items, { placeHolder: t('Select a master to fail over') });
  return picked.shard;
}

/** Who can take over, and which slots. */
function describeShard({ master, replicas }: Shard): string {
  const heirs = replicas.length > 0 ? `→ ${joinNames(replicas.map(({ name }) => name))}` : t('no replica');
  const slots = master ? ownSlots(master) : [];
  return slots.length > 0 ? `${heirs} · ${t('slots {0}', formatSlots(slots, 3))}` : heirs;
}

async function chooseReplica(master: string, able: readonly Candidate[]): Promise<Candidate> {
  const items = selectedFirst(able, ({ node }) => isSelected(node.id)).map((candidate) => ({
    label: candidate.node.name,
    description: localize(standing(candidate)),
    candidate,
  }));
  const placeHolder = t('Select the replica of {0} to promote', master);
  const picked = await pickUnlessSingle(items, { placeHolder, matchOnDescription: true });
  if (picked.candidate.unfit) throw new Failure(picked.candidate.unfit);
  return picked.candidate;
}

function standing({ unfit, lagBytes }: Candidate): Text {
  if (unfit) return unfit;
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
