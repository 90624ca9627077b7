import { clusterOf, ownSlots, peersOf, selfPeer } from '../../core/model/cluster-facts';
import { monitoredName, sentinelViews } from '../../core/model/health/node-health';
import { namesOf } from '../../core/model/node-names';
import type { NodeRef } from '../../core/model/node-ref';
import { majorityOf, quorumRemarks } from '../../core/model/sizes';
import { countSlots, formatSlots, type SlotRange } from '../../core/model/slot-ranges';
import type { Move } from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import {
  containerOf,
  dataNodes,
  hostOf,
  mastersOf,
  membersOf,
  observedRole,
  type Shard,
  topologyStructure,
  votingMasters,
} from '../../core/model/topology';
import { vitalMachines } from '../create/placement';
import { type FailoverStep, nodeRef, settingQuorum, stepOn } from '../failover/failover-plan';
import { failingOver, successorIn } from '../failover/plan-failover';
import { planMoves } from '../slots/plans/plan-migration';
import { lastCopyLoss } from './last-copy';

/** A failover needs votes from a majority of the masters with slots. With fewer than three, losing one leaves none. */
const MIN_MASTERS = 3;

const cannot = (why: Text): Removal => ({ kind: 'cannot', why });

const notOneMaster = (masters: readonly NodeSnapshot[]): Removal =>
  cannot(text('{0} nodes claim to be master, but there must be exactly one master', masters.length));

const withoutReplica = ({ name }: NodeSnapshot): Text =>
  text('{0} will have no replica, so its data is lost if that node is lost', name);

function clusterRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): Removal {
  if (!snapshot.nodes.some((n) => n !== node && observedRole(n) !== undefined))
    return cannot(text('No other cluster node is responding'));
  if (openSlots(snapshot).length > 0) return cannot(text('Slots are being migrated, or were left open'));
  const shard = topologyStructure(snapshot).shards.find((s) => s.master === node);
  return shard ? masterRemoval(snapshot, node, shard) : replicaRemoval(snapshot, node);
}

function replicaRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): Removal {
  const slots = reportedSlots(snapshot, node);
  if (slots.length > 0)
    return cannot(
      text(
        '{0} is not responding and owns slots {1}: fail over to a replica first',
        node.name,
        formatSlots(slots),
      ),
    );
  const shard = topologyStructure(snapshot).shards.find((s) => s.replicas.includes(node));
  const kin = shard?.replicas.filter((r) => r !== node && observedRole(r) === 'replica') ?? [];
  const remarks = shard?.master && kin.length === 0 ? [withoutReplica(shard.master)] : [];
  return { kind: 'ways', plans: [clusterDeparture(snapshot, [node], remarks)] };
}

function masterRemoval(snapshot: TopologySnapshot, node: NodeSnapshot, shard: Shard): Removal {
  const plans: RemovalPlan[] = [];
  const successor = successorIn(shard, snapshot);
  if (successor && ownSlots(node).length > 0) {
    const remarks = shard.replicas.length > 1 ? [] : [withoutReplica(successor.node)];
    plans.push(succession(clusterDeparture(snapshot, [node], remarks), node, nodeRef(successor.node)));
  }
  const drain = planMoves(snapshot, { kind: 'drain', from: node.id, includeEmpty: false });
  if (drain.kind === 'cannot') return plans.length > 0 ? { kind: 'ways', plans } : cannot(drain.why);
  const moves = drain.kind === 'move' ? drain.moves : [];
  const emptied = (leavers: readonly NodeSnapshot[]) => {
    const plan = clusterDeparture(snapshot, leavers, fewMasters(snapshot, node));
    return { ...plan, moves, steps: [...moves.map((move) => draining(snapshot, node, move)), ...plan.steps] };
  };
  if (shard.replicas.length === 0)
    plans.push({ ...emptied([node]), way: moves.length > 0 ? 'together' : 'leave' });
  else {
    if (shard.replicas.every((r) => observedRole(r) === 'replica'))
      plans.push(repointing(emptied([node]), shard.replicas));
    plans.push({ ...emptied([node, ...shard.replicas]), way: 'together' });
  }
  return { kind: 'ways', plans };
}

function repointing(plan: RemovalPlan, replicas: readonly NodeSnapshot[]): RemovalPlan {
  const steps = replicas.map((r) =>
    stepOn(r, text('{0} follows one of the remaining masters', r.name), 'CLUSTER REPLICATE'),
  );
  const at = plan.steps.findIndex((s) => s.commands.length === 0);
  return {
    ...plan,
    way: 'repoint',
    repointed: replicas.map(nodeRef),
    steps: [...plan.steps.slice(0, at), ...steps, ...plan.steps.slice(at)],
  };
}

function draining({ nodes }: TopologySnapshot, node: NodeSnapshot, { to, slots }: Move): FailoverStep {
  const target = nodes.find((n) => n.id === to)?.name ?? to;
  return stepOn(node, text('{0} slots move to {1}', countSlots(slots), target), formatSlots(slots));
}

function fewMasters(snapshot: TopologySnapshot, node: NodeSnapshot): Text[] {
  const serving = votingMasters(snapshot).filter((n) => n !== node);
  return serving.length >= MIN_MASTERS
    ? []
    : [
        text(
          '{0} masters are left: with fewer than 3, the cluster cannot fail over automatically when a master fails',
          serving.length,
        ),
      ];
}

function clusterDeparture(
  snapshot: TopologySnapshot,
  leavers: readonly NodeSnapshot[],
  remarks: readonly Text[],
): RemovalPlan {
  const ids = leavers.flatMap((n) => clusterOf(n)?.myId ?? []);
  const names = namesOf(leavers);
  const others = snapshot.nodes.filter((n) => !leavers.includes(n) && observedRole(n) !== undefined);
  const forgetting = {
    what: text('Each of the {0} other nodes forgets {1}', others.length, names),
    node: others[0]?.name ?? '',
    commands: ids.length > 0 ? ids.map((id) => `CLUSTER FORGET ${id}`) : ['CLUSTER FORGET'],
  };
  return departure(snapshot, leavers, {
    steps: [forgetting],
    remarks: [...remarks, text('For 60 s, the other nodes do not let {0} rejoin the cluster', names)],
  });
}

/** The last steps of every removal: stop the servers, make the others forget them (`steps`), remove containers and volumes. */
function departure(
  snapshot: TopologySnapshot,
  leavers: readonly NodeSnapshot[],
  { steps, remarks }: Pick<RemovalPlan, 'steps' | 'remarks'>,
): RemovalPlan {
  const ending = leavers.map((l) => stepOn(l, text('{0} is stopped', l.name)));
  const erasing = leavers.map((l) =>
    stepOn(l, text('Container {0} and its volume are removed, including the data', containerOf(l).name)),
  );
  const [node] = leavers;
  if (!node) throw new RangeError('nobody leaves');
  return {
    way: 'leave',
    node: nodeRef(node),
    leavers: leavers.map(nodeRef),
    successor: undefined,
    moves: [],
    repointed: [],
    quorum: undefined,
    steps: [...ending, ...steps, ...erasing],
    remarks: [...remarks, ...deafRemarks(snapshot, leavers)],
  };
}

/** Makes each responding sentinel monitor the master anew, one after another. */
function forgettingSentinels(snapshot: TopologySnapshot, leavers: readonly NodeSnapshot[]): FailoverStep[] {
  const name = monitoredName(snapshot);
  const names = namesOf(leavers);
  const commands = [`SENTINEL REMOVE ${name}`, `SENTINEL MONITOR ${name} …`];
  return snapshot.nodes
    .filter((n) => observedRole(n) === 'sentinel' && !leavers.includes(n))
    .map((s) => stepOn(s, text('{0} forgets {1} and rediscovers the others', s.name, names), ...commands));
}

/** Notes about remaining nodes that do not respond. They will still know the removed node when they come back. */
function deafRemarks({ nodes }: TopologySnapshot, leavers: readonly NodeSnapshot[]): Text[] {
  const names = namesOf(leavers);
  return nodes
    .filter((n) => observedRole(n) === undefined && !leavers.includes(n))
    .map((n) => text('{0} is not responding, so it will still list {1} when it comes back', n.name, names));
}

/** The ways to remove a data node from a replication or Sentinel topology. */
function groupRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): Removal {
  const masters = mastersOf(snapshot);
  if (masters.length !== 1) return notOneMaster(masters);
  const copies = dataNodes(snapshot).filter((n) => n !== node && observedRole(n) !== undefined);
  const leaving = departure(snapshot, [node], {
    steps: forgettingSentinels(snapshot, [node]),
    remarks: copies.length > 1 ? [] : [text('No replica will be left, so the data will be on only one node')],
  });
  if (masters[0] !== node) return { kind: 'ways', plans: [leaving] };
  const [shard] = topologyStructure(snapshot).shards;
  const successor = shard && successorIn(shard, snapshot);
  if (!successor) return cannot(text('{0} is the master, and no replica can take over from it', node.name));
  return { kind: 'ways', plans: [succession(leaving, node, nodeRef(successor.node))] };
}

interface Place {
  readonly ip: string | undefined;
  readonly port: number;
}

/**
 * Whether a node that we created is the one that others list at an address. Podman does not tell the address of a stopped
 * container. The port is enough then, as no two nodes that we create have the same.
 */
export const isListedAt = (node: Place, listed: Place): boolean =>
  node.port === listed.port && (node.ip === undefined || node.ip === listed.ip);

/** The slots that others list for a node that does not answer itself. */
function reportedSlots({ nodes }: TopologySnapshot, node: NodeSnapshot): readonly SlotRange[] {
  const place = { ip: hostOf(node), port: node.port };
  return nodes.flatMap(peersOf).find((p) => isListedAt(place, p) && p.slots.length > 0)?.slots ?? [];
}

/** Plans how a node can be removed from a topology, or says why it cannot. Pure. */
export function planRemoval(snapshot: TopologySnapshot, nodeId: string): Removal {
  const node = snapshot.nodes.find((n) => n.id === nodeId);
  if (!node) return cannot(text('This node no longer exists.'));
  const why = obstacle(snapshot);
  if (why) return cannot(why);
  const removal = removalOf(snapshot, node);
  if (removal.kind === 'cannot') return removal;
  const loss = lastCopyLoss(snapshot, node);
  const plans = removal.plans.map((plan) => ({
    ...plan,
    loss,
    remarks: [...(loss ? [loss] : []), ...plan.remarks, ...machineRemarks(snapshot, plan)],
  }));
  return { kind: 'ways', plans };
}

function removalOf(snapshot: TopologySnapshot, node: NodeSnapshot): Removal {
  if (snapshot.shape === 'cluster') return clusterRemoval(snapshot, node);
  return node.intended === 'sentinel' ? sentinelRemoval(snapshot, node) : groupRemoval(snapshot, node);
}

/**
 * Warns if a removal leaves a whole shard, or too many of the nodes that vote on a failover, on one machine of a Swarm.
 * Where too few nodes are left for any failover, other remarks say so.
 */
function machineRemarks(
  snapshot: TopologySnapshot,
  { leavers, repointed, successor, quorum }: RemovalPlan,
): Text[] {
  const stays = (node: NodeSnapshot) => ![...leavers, ...repointed].some(({ id }) => id === node.id);
  const newlyVital = (
    before: readonly NodeSnapshot[],
    after: readonly NodeSnapshot[],
    neededBefore = 1,
    neededAfter = 1,
  ) => {
    if (after.length <= neededAfter) return [];
    const already = vitalMachines(before, neededBefore);
    return vitalMachines(after, neededAfter).filter((machine) => !already.includes(machine));
  };
  const { shards, sentinels } = topologyStructure(snapshot);
  const isCluster = snapshot.shape === 'cluster';
  const voters = isCluster ? votingMasters(snapshot) : sentinels;
  const promoted = snapshot.nodes.filter(({ id }) => isCluster && id === successor?.id);
  const copies = shards.map(membersOf);
  const remaining = [...voters.filter(stays), ...promoted];
  const quorumNow = Math.max(0, ...sentinelViews(snapshot).map(({ view }) => view.quorum));
  const votesBefore = Math.max(majorityOf(voters.length), quorumNow);
  const votesAfter = Math.max(majorityOf(remaining.length), quorum ?? quorumNow);
  const machines = new Set([
    ...newlyVital(voters, remaining, votesBefore, votesAfter),
    ...copies.flatMap((nodes) => newlyVital(nodes, nodes.filter(stays))),
  ]);
  return [...machines].map((machine) =>
    text('Afterwards, the other machines cannot take over if machine {0} fails', machine),
  );
}

/**
 * Whether a node that has not fully joined may have the only copy of some data: it has become master, or its master does
 * not respond. Pure.
 * @param port identifies the node: a stopped one has no address, and no two nodes that we create have the same port
 */
export function mayBeAllThatIsLeft({ shape, nodes }: TopologySnapshot, port: number): boolean {
  const masters = nodes.filter((n) => observedRole(n) === 'master');
  if (shape !== 'cluster' || masters.length === 0) return masters.length === 0;
  const views = nodes.flatMap((n) => clusterOf(n) ?? []);
  const responding = new Set(masters.map((m) => selfPeer(m)?.id));
  return views.some(({ peers }) => {
    const self = peers.find((p) => p.port === port);
    const owner = self?.masterId === undefined ? self : peers.find((p) => p.id === self.masterId);
    return owner !== undefined && owner.slots.length > 0 && !responding.has(owner.id);
  });
}

function obstacle(snapshot: TopologySnapshot): Text | undefined {
  const { name, origin, state, joining = [] } = snapshot;
  if (origin !== 'created')
    return text('{0} was not created by this extension, so its nodes cannot be removed here', name);
  if (state !== 'complete') return text('{0} is incomplete', name);
  if (joining.length > 0)
    return text('{0} is still being added. First finish adding it, or remove it', namesOf(joining));
  const busy = failingOver(snapshot);
  return busy === undefined ? undefined : text('{0} is already failing over', busy);
}

/**
 * How a node is removed.
 *
 * - `leave`: nothing depends on it.
 * - `failover`: a replica becomes master first.
 * - `repoint`: its slots move to other masters first, and its replicas then follow other masters.
 * - `together`: its slots move to other masters first, and its replicas are removed with it.
 */
export type RemovalWay = 'leave' | 'failover' | 'repoint' | 'together';

/** Everything that a removal will do, as plain data. */
export interface RemovalPlan {
  readonly way: RemovalWay;
  readonly node: NodeRef;
  /** All nodes to be removed, starting with the selected one. */
  readonly leavers: readonly NodeRef[];
  /** The replica that becomes master first. */
  readonly successor: NodeRef | undefined;
  /** Slots to move first. */
  readonly moves: readonly Move[];
  /** Replicas of its shard that will follow other masters. */
  readonly repointed: readonly NodeRef[];
  /** New quorum for the remaining sentinels; undefined: unchanged. */
  readonly quorum: number | undefined;
  readonly steps: readonly FailoverStep[];
  /** Set if it may delete the last copy of some data, which the user has to accept. Also the first remark. */
  readonly loss?: Text | undefined;
  /** What the user should know, one sentence each. */
  readonly remarks: readonly Text[];
}

/** The possible ways, least intrusive first, or the reason why there are none. */
type Removal =
  | { readonly kind: 'ways'; readonly plans: readonly RemovalPlan[] }
  | { readonly kind: 'cannot'; readonly why: Text };

/** The ways to remove a sentinel. */
function sentinelRemoval(snapshot: TopologySnapshot, node: NodeSnapshot): Removal {
  const others = snapshot.nodes.filter((n) => n.intended === 'sentinel' && n.id !== node.id);
  if (others.length === 0)
    return cannot(text('{0} is the last sentinel: the master would no longer be monitored', node.name));
  const masters = mastersOf(snapshot);
  if (masters.length !== 1) return notOneMaster(masters);
  const now = Math.max(0, ...sentinelViews(snapshot).map(({ view }) => view.quorum));
  const quorum = quorumAfter(now, others.length + 1);
  const forgetting = forgettingSentinels(snapshot, [node]);
  const lowering = others.map((s) => settingQuorum(s, monitoredName(snapshot), quorum));
  const plan = departure(snapshot, [node], {
    steps: [...forgetting, ...(quorum === now ? [] : lowering)],
    remarks: quorumRemarks(others.length, quorum),
  });
  return { kind: 'ways', plans: [{ ...plan, quorum: quorum === now ? undefined : quorum }] };
}

/** A quorum that was a majority stays one. Any other quorum stays the same, up to the number of sentinels. */
function quorumAfter(quorum: number, before: number): number {
  const after = before - 1;
  return quorum === majorityOf(before) ? majorityOf(after) : Math.min(quorum, after);
}

/** A removal that starts with a failover to a replica. */
function succession(leaving: RemovalPlan, node: NodeSnapshot, successor: NodeRef): RemovalPlan {
  const handing = stepOn(
    successor,
    text('{0} fails over to {1} without losing a write', node.name, successor.name),
  );
  return { ...leaving, way: 'failover', successor, steps: [handing, ...leaving.steps] };
}
