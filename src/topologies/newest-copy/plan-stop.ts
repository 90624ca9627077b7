import { type DataCopyComparer, wasDataChangedLater } from './data-copy-comparer';
import type {
  ShardActionPlan,
  ShardDataLoss,
  ShardRestartAction,
  ShardStep,
  ShardStopAction,
} from './decision';
import {
  isRunningMaster,
  mayHaveData,
  replicationChainOf,
  rootMasterOf,
  type ShardMember,
  type ShardState,
  shapeHasAutomaticFailover,
} from './shard';

/** The nodes of a shard, by what a stop does to them. */
interface StopContext {
  readonly shard: ShardState;
  readonly action: ShardStopAction;
  readonly comparer: DataCopyComparer;
  readonly stoppingMembers: readonly ShardMember[];
  /** The members whose data is still there afterwards, in memory or on disk. */
  readonly membersKeepingData: readonly ShardMember[];
  /** The running replicas, including those that stop. */
  readonly replicas: readonly ShardMember[];
}

export function planShardStop(
  shard: ShardState,
  action: ShardStopAction,
  comparer: DataCopyComparer,
): ShardActionPlan {
  const stopping = shard.members.filter(({ id, state }) => action.nodes.includes(id) && state !== 'stopped');
  const membersLosingData = stopping.filter(({ afterStop }) => !afterStop?.keepsData);
  const membersKeepingData = shard.members.filter(
    (member) => !membersLosingData.includes(member) && !member.isDataLossAccepted,
  );
  const stayingUp = shard.members.filter(
    (member) => member.state === 'running' && !stopping.includes(member),
  );
  // A replica whose master keeps running is no safe copy: its next sync may replace its data with the master's.
  const safeCopies = membersKeepingData.filter(
    (member) => !stayingUp.includes(member) || (rootMasterOf(member, stayingUp) ?? member) === member,
  );
  const { steps, losses } = planMemoryLoss(action.acceptsLoss ? [] : membersLosingData, safeCopies, comparer);
  const replicas = shard.members.filter((member) => member.state === 'running' && !isRunningMaster(member));
  return {
    steps: [
      ...steps,
      ...planElectionGuard({
        shard,
        action,
        comparer,
        stoppingMembers: stopping,
        membersKeepingData,
        replicas,
      }),
    ],
    losses,
  };
}

const stepsFor = (kind: 'trust' | 'hold' | 'giveUp', members: readonly ShardMember[]): ShardStep[] =>
  members.map(({ id }) => ({ kind, node: id }));

/** Plans how to drop the memory of some nodes, while the copies of others are kept. */
function planMemoryLoss(
  membersLosingData: readonly ShardMember[],
  membersKeepingData: readonly ShardMember[],
  comparer: DataCopyComparer,
): ShardActionPlan {
  const steps: ShardStep[] = [];
  const losses: ShardDataLoss[] = [];
  const running = membersKeepingData.filter(({ state }) => state === 'running');
  // Running nodes are cheaper to compare than files.
  const copies = [...running, ...membersKeepingData.filter(({ state }) => state === 'stopped')];
  for (const member of membersLosingData.filter(mayHaveData)) {
    // A frozen node can be neither compared nor backed up, and must still be stoppable beside a working master.
    if (member.state === 'silent') {
      if (!running.some((other) => isRunningMaster(other) && mayHaveData(other)))
        losses.push({ kind: 'dropped', node: member.id });
      continue;
    }
    const successor =
      copies.find((other) => comparer.hasAllWritesByHistory(other, member)) ??
      copies.find((other) => comparer.hasAllWritesOf(other, member));
    if (successor) {
      if (comparer.needsBackupDespiteProof(successor, member))
        steps.push({ kind: 'backUp', node: member.id, other: successor.id });
      continue;
    }
    // Say the node has no keys, but a module that we do not know. Whether that module keeps any data is no reason to
    // refuse the stop.
    const mayHaveModuleData = member.dataCopy.content === 'unknown' && member.dataCopy.kind === 'whole';
    const possiblyNewerCopy = mayHaveModuleData
      ? member
      : copies.find((other) => !hasMoreData(member, other, comparer));
    if (possiblyNewerCopy) steps.push({ kind: 'backUp', node: member.id, other: possiblyNewerCopy.id });
    else losses.push({ kind: 'dropped', node: member.id });
  }
  return { steps, losses };
}

/** Whether a running node seems to have all that another has, and more. If that is unclear, a backup spares the user a question. */
function hasMoreData(member: ShardMember, other: ShardMember, comparer: DataCopyComparer): boolean {
  if (comparer.hasAllWritesByHistory(member, other)) return true;
  if (comparer.hasAllKeysOf(other, member) || wasDataChangedLater(other, member)) return false;
  // A master that has copied nobody can only have changed by writes of its own.
  const hasReplicated = member.dataCopy.recencyHints?.hasReplicated || member.dataCopy.hasFormerStream;
  const hasDirectWrites =
    isRunningMaster(member) &&
    !hasReplicated &&
    member.dataCopy.recencyHints?.changedAt === Number.POSITIVE_INFINITY;
  return hasDirectWrites || comparer.hasAllKeysOf(member, other);
}

function planElectionGuard(context: StopContext): ShardStep[] {
  const { shard, action, stoppingMembers: stopping, membersKeepingData } = context;
  const runningMasters = shard.members.filter(isRunningMaster);
  const master =
    runningMasters.find(({ id }) => id === shard.reportedMasterId) ??
    runningMasters.find((member) => stopping.includes(member));
  if (!master) return planWithMasterDown(context);
  if (!stopping.includes(master) || (action.isPreview && membersKeepingData.includes(master))) return [];
  return planMasterStop(context, master);
}

/** Say the master was killed, and now its best replica stops. The other one must not be elected in its place. */
function planWithMasterDown(context: StopContext): ShardStep[] {
  const { shard, comparer, stoppingMembers: stopping, membersKeepingData, replicas } = context;
  if (!shapeHasAutomaticFailover(shard)) return [];
  const stoppingWithData = membersKeepingData.filter((member) => stopping.includes(member));
  const laggingReplicas = replicas.filter((member) =>
    stoppingWithData.some((other) => comparer.isPreferredOver(other, member)),
  );
  return blockPromotionsOrAcceptLoss(context, laggingReplicas, false);
}

/** Say one replica has lost its link. Only the other, which is proven to have every write, may replace the master. */
function planMasterStop(context: StopContext, master: ShardMember): ShardStep[] {
  const { shard, action, comparer, stoppingMembers: stopping, membersKeepingData, replicas } = context;
  const syncedReplicas = replicas.filter((member) => {
    // Comparing all keys takes long, and is of no use if this replica will not replace the master anyway.
    const takesOver =
      shapeHasAutomaticFailover(shard) && !action.isPartOfRestart && !stopping.includes(member);
    return takesOver || !membersKeepingData.includes(master)
      ? comparer.hasAllWritesOf(member, master)
      : comparer.hasAllWritesByHistory(member, master);
  });
  const trustSteps = stepsFor('trust', syncedReplicas);
  if (!shapeHasAutomaticFailover(shard)) return trustSteps;
  const isMasterKept = [master, ...syncedReplicas].some((member) => membersKeepingData.includes(member));
  const lacksData = (member: ShardMember): boolean =>
    !syncedReplicas.includes(member) &&
    (isMasterKept || membersKeepingData.some((other) => comparer.isPreferredOver(other, member)));
  const laggingReplicas = replicas.filter((member) => member.cannotReplaceMaster || lacksData(member));
  const mayElectReturningReplica =
    shard.hasRunningVoters &&
    syncedReplicas.length === 0 &&
    membersKeepingData.some(({ state }) => state !== 'running');
  return [...blockPromotionsOrAcceptLoss(context, laggingReplicas, mayElectReturningReplica), ...trustSteps];
}

/**
 * Say the only replica is behind, and the user stops the master with --accept-loss. That is a wish for the failover.
 * @param mayElectReturningReplica a replica that does not run may be elected when it returns
 */
function blockPromotionsOrAcceptLoss(
  context: StopContext,
  laggingReplicas: readonly ShardMember[],
  mayElectReturningReplica: boolean,
): ShardStep[] {
  const { action, stoppingMembers: stopping, membersKeepingData, replicas } = context;
  const replicasStayingUp = replicas.filter((member) => !stopping.includes(member));
  const wantsFailover =
    action.acceptsLoss &&
    !action.isPartOfRestart &&
    replicasStayingUp.every((member) => laggingReplicas.includes(member));
  if (!wantsFailover) return stepsFor('hold', laggingReplicas);
  const willMasterBeReplaced = mayElectReturningReplica || replicasStayingUp.length > 0;
  return stepsFor(
    'giveUp',
    willMasterBeReplaced ? stopping.filter((member) => membersKeepingData.includes(member)) : [],
  );
}

/** Plans the precautions before a node is stopped for a restart, since its start cannot be refused afterwards. */
export function planShardRestart(
  shard: ShardState,
  { node, acceptsLoss }: ShardRestartAction,
  comparer: DataCopyComparer,
): ShardActionPlan {
  const member = shard.members.find(({ id }) => id === node);
  if (!member?.afterStop) return { steps: [], losses: [] };
  const { keepsData, masterId: follows } = member.afterStop;
  const others = shard.members.filter((other) => other !== member && !other.isDataLossAccepted);
  const running = others.filter(({ state }) => state === 'running');
  if (keepsData) {
    if (acceptsLoss) return { steps: [], losses: [] };
    const source =
      follows === undefined ? undefined : rootMasterOf({ ...member, masterId: follows }, running);
    if (source && comparer.isPreferredOver(member, source))
      return { steps: [], losses: [{ kind: 'overwritten', node, other: source.id }] };
    // Its replicas may connect anew when it is back. Comparing them now keeps no client waiting.
    const followers = running.filter(
      (other) =>
        shapeHasAutomaticFailover(shard) || replicationChainOf(other, [member, ...running]).includes(member),
    );
    const mayBecomeMaster =
      !running.some(isRunningMaster) && (follows === undefined || shard.reportedMasterId === node);
    const isMaster = isRunningMaster(member) || mayBecomeMaster;
    const followersNeedingBackup = isMaster
      ? followers.filter((other) => !other.isCatchingUp && !comparer.hasAllWritesOf(member, other))
      : [];
    return {
      steps: followersNeedingBackup.map(({ id }) => ({ kind: 'backUp', node: id, other: node })),
      losses: [],
    };
  }
  // A failover needs every replica. Without one, the start promotes the replica that has the most.
  const canFailOver =
    isRunningMaster(member) &&
    mayHaveData(member) &&
    (shard.reportedMasterId ?? node) === node &&
    running.every((other) => other.isLinkUp && other.masterId === node);
  const [successor] = canFailOver ? running : [];
  if (successor) return { steps: [{ kind: 'handOver', node, other: successor.id }], losses: [] };
  // A master would come back empty, and overwrite the stopped nodes when they return.
  return planMemoryLoss(acceptsLoss ? [] : [member], isRunningMaster(member) ? running : others, comparer);
}
