import { type CopyOrder, changedLater } from './copy-order';
import type { RestartAction, ShardActionPlan, ShardLoss, ShardStep, StopAction } from './decision';
import {
  electsReplicas,
  isRunningMaster,
  mayHaveData,
  replicationChainOf,
  rootMasterOf,
  type ShardMember,
  type ShardState,
} from './shard';

/** The nodes of a shard, by what a stop does to them. */
interface StopContext {
  readonly shard: ShardState;
  readonly action: StopAction;
  readonly order: CopyOrder;
  readonly stopping: readonly ShardMember[];
  /** The members whose data is still there afterwards, in memory or on disk. */
  readonly kept: readonly ShardMember[];
  /** The running replicas, including those that stop. */
  readonly replicas: readonly ShardMember[];
}

export function planStop(shard: ShardState, action: StopAction, order: CopyOrder): ShardActionPlan {
  const stopping = shard.members.filter(({ id, state }) => action.nodes.includes(id) && state !== 'stopped');
  const dropped = stopping.filter(({ afterStop }) => !afterStop?.keepsData);
  const kept = shard.members.filter((member) => !dropped.includes(member) && !member.isGivenUp);
  const staying = shard.members.filter((member) => member.state === 'running' && !stopping.includes(member));
  // A replica whose master keeps running is no safe copy: its next sync may replace its data with the master's.
  const safeCopies = kept.filter(
    (member) => !staying.includes(member) || (rootMasterOf(member, staying) ?? member) === member,
  );
  const { steps, losses } = planDrop(action.acceptsLoss ? [] : dropped, safeCopies, order);
  const replicas = shard.members.filter((member) => member.state === 'running' && !isRunningMaster(member));
  return {
    steps: [...steps, ...planElectionGuard({ shard, action, order, stopping, kept, replicas })],
    losses,
  };
}

const stepsFor = (kind: 'trust' | 'hold' | 'giveUp', members: readonly ShardMember[]): ShardStep[] =>
  members.map(({ id }) => ({ kind, node: id }));

/** Plans how to drop the memory of some nodes, while the copies of others are kept. */
function planDrop(
  dropped: readonly ShardMember[],
  kept: readonly ShardMember[],
  order: CopyOrder,
): ShardActionPlan {
  const steps: ShardStep[] = [];
  const losses: ShardLoss[] = [];
  const running = kept.filter(({ state }) => state === 'running');
  // Running nodes are cheaper to compare than files.
  const copies = [...running, ...kept.filter(({ state }) => state === 'stopped')];
  for (const member of dropped.filter(mayHaveData)) {
    // A frozen node can be neither compared nor backed up, and must still be stoppable beside a working master.
    if (member.state === 'silent') {
      if (!running.some((other) => isRunningMaster(other) && mayHaveData(other)))
        losses.push({ kind: 'dropped', node: member.id });
      continue;
    }
    const successor =
      copies.find((other) => order.coversByHistory(other, member)) ??
      copies.find((other) => order.covers(other, member));
    if (successor) {
      if (order.needsBackupAnyway(successor, member))
        steps.push({ kind: 'backUp', node: member.id, other: successor.id });
      continue;
    }
    // Say the node has no keys, but a module that we do not know. Whether that module keeps any data is no reason to
    // refuse the stop.
    const isInDoubt = member.copy.content === 'unknown' && member.copy.kind === 'whole';
    const rival = isInDoubt ? member : copies.find((other) => !hasMoreData(member, other, order));
    if (rival) steps.push({ kind: 'backUp', node: member.id, other: rival.id });
    else losses.push({ kind: 'dropped', node: member.id });
  }
  return { steps, losses };
}

/** Whether a running node seems to have all that another has, and more. If that is unclear, a backup spares the user a question. */
function hasMoreData(member: ShardMember, other: ShardMember, order: CopyOrder): boolean {
  if (order.coversByHistory(member, other)) return true;
  if (order.hasKeysOf(other, member) || changedLater(other, member)) return false;
  // A master that has copied nobody can only have changed by writes of its own.
  const hasCopied = member.copy.hints?.hasReplicated || member.copy.hasFormerStream;
  const hasOwnWrites =
    isRunningMaster(member) && !hasCopied && member.copy.hints?.changedAt === Number.POSITIVE_INFINITY;
  return hasOwnWrites || order.hasKeysOf(member, other);
}

function planElectionGuard(context: StopContext): ShardStep[] {
  const { shard, action, stopping, kept } = context;
  const serving = shard.members.filter(isRunningMaster);
  const master =
    serving.find(({ id }) => id === shard.named) ?? serving.find((member) => stopping.includes(member));
  if (!master) return planWithMasterDown(context);
  if (!stopping.includes(master) || (action.isPreview && kept.includes(master))) return [];
  return planMasterStop(context, master);
}

/** Say the master was killed, and now its best replica stops. The other one must not be elected in its place. */
function planWithMasterDown(context: StopContext): ShardStep[] {
  const { shard, order, stopping, kept, replicas } = context;
  if (!electsReplicas(shard)) return [];
  const rivals = kept.filter((member) => stopping.includes(member));
  const laggingReplicas = replicas.filter((member) => rivals.some((other) => order.isAhead(other, member)));
  return holdOrGiveUp(context, laggingReplicas, false);
}

/** Say one replica has lost its link. Only the other, which is proven to have every write, may replace the master. */
function planMasterStop(context: StopContext, master: ShardMember): ShardStep[] {
  const { shard, action, order, stopping, kept, replicas } = context;
  const syncedReplicas = replicas.filter((member) => {
    // Comparing all keys takes long, and is of no use if this replica will not replace the master anyway.
    const takesOver = electsReplicas(shard) && !action.comesBack && !stopping.includes(member);
    return takesOver || !kept.includes(master)
      ? order.covers(member, master)
      : order.coversByHistory(member, master);
  });
  const trustSteps = stepsFor('trust', syncedReplicas);
  if (!electsReplicas(shard)) return trustSteps;
  const isMasterKept = [master, ...syncedReplicas].some((member) => kept.includes(member));
  const lacksData = (member: ShardMember): boolean =>
    !syncedReplicas.includes(member) && (isMasterKept || kept.some((other) => order.isAhead(other, member)));
  const laggingReplicas = replicas.filter((member) => member.isUnfit || lacksData(member));
  const isAwaited =
    shard.isWatched && syncedReplicas.length === 0 && kept.some(({ state }) => state !== 'running');
  return [...holdOrGiveUp(context, laggingReplicas, isAwaited), ...trustSteps];
}

/**
 * Say the only replica is behind, and the user stops the master with --accept-loss. That is a wish for the failover.
 * @param isAwaited a replica that does not run may be elected when it returns
 */
function holdOrGiveUp(
  context: StopContext,
  laggingReplicas: readonly ShardMember[],
  isAwaited: boolean,
): ShardStep[] {
  const { action, stopping, kept, replicas } = context;
  const staying = replicas.filter((member) => !stopping.includes(member));
  const wantsFailover =
    action.acceptsLoss && !action.comesBack && staying.every((member) => laggingReplicas.includes(member));
  if (!wantsFailover) return stepsFor('hold', laggingReplicas);
  const isReplaced = isAwaited || staying.length > 0;
  return stepsFor('giveUp', isReplaced ? stopping.filter((member) => kept.includes(member)) : []);
}

/** Plans the precautions before a node is stopped for a restart, since its start cannot be refused afterwards. */
export function planRestart(
  shard: ShardState,
  { node, acceptsLoss }: RestartAction,
  order: CopyOrder,
): ShardActionPlan {
  const member = shard.members.find(({ id }) => id === node);
  if (!member?.afterStop) return { steps: [], losses: [] };
  const { keepsData, follows } = member.afterStop;
  const others = shard.members.filter((other) => other !== member && !other.isGivenUp);
  const running = others.filter(({ state }) => state === 'running');
  if (keepsData) {
    if (acceptsLoss) return { steps: [], losses: [] };
    const source = follows === undefined ? undefined : rootMasterOf({ ...member, follows }, running);
    if (source && order.isAhead(member, source))
      return { steps: [], losses: [{ kind: 'overwritten', node, other: source.id }] };
    // Its replicas may connect anew when it is back. Comparing them now keeps no client waiting.
    const followers = running.filter(
      (other) => electsReplicas(shard) || replicationChainOf(other, [member, ...running]).includes(member),
    );
    const mayBecomeMaster = !running.some(isRunningMaster) && (follows === undefined || shard.named === node);
    const isMaster = isRunningMaster(member) || mayBecomeMaster;
    const unprovenFollowers = isMaster
      ? followers.filter((other) => !other.isCatchingUp && !order.covers(member, other))
      : [];
    return {
      steps: unprovenFollowers.map(({ id }) => ({ kind: 'backUp', node: id, other: node })),
      losses: [],
    };
  }
  // A failover needs every replica. Without one, the start promotes the replica that has the most.
  const canFailOver =
    isRunningMaster(member) &&
    mayHaveData(member) &&
    (shard.named ?? node) === node &&
    running.every((other) => other.isLinked && other.follows === node);
  const [successor] = canFailOver ? running : [];
  if (successor) return { steps: [{ kind: 'handOver', node, other: successor.id }], losses: [] };
  // A master would come back empty, and overwrite the stopped nodes when they return.
  return planDrop(acceptsLoss ? [] : [member], isRunningMaster(member) ? running : others, order);
}
