import type { DataCopyComparer } from './data-copy-comparer';
import type { ShardActionPlan, ShardDataLoss, ShardStartAction, ShardStep } from './decision';
import {
  isRunningMaster,
  mayHaveData,
  replicationChainOf,
  rootMasterOf,
  type ShardMember,
  type ShardState,
  shapeHasAutomaticFailover,
} from './shard';

export const planShardStart = (
  shard: ShardState,
  action: ShardStartAction,
  comparer: DataCopyComparer,
): ShardActionPlan => new ShardStartPlanner(shard, action, comparer).plan();

interface PlannedRoles {
  readonly master: ShardMember;
  /** The node that would be master if we did nothing. */
  readonly defaultMaster: ShardMember;
  /** The others that would start as masters, and those of them that become replicas. */
  readonly otherMasters: readonly ShardMember[];
  readonly mastersToDemote: readonly ShardMember[];
}

class ShardStartPlanner {
  readonly #steps: ShardStep[] = [];
  readonly #losses: ShardDataLoss[] = [];
  readonly #running: readonly ShardMember[];
  readonly #starting: readonly ShardMember[];
  /** The running and the starting nodes. */
  readonly #runningOrStarting: readonly ShardMember[];
  readonly #unresponsive: readonly ShardMember[];
  /** The nodes that stay stopped, with data that the user has not given up. */
  readonly #stayingStopped: readonly ShardMember[];
  readonly #backedUp: ShardMember[] = [];

  constructor(
    private readonly shard: ShardState,
    private readonly action: ShardStartAction,
    private readonly comparer: DataCopyComparer,
  ) {
    const stopped = shard.members.filter(({ state }) => state === 'stopped');
    this.#running = shard.members.filter(({ state }) => state === 'running');
    this.#starting = stopped.filter(({ id }) => action.nodes.includes(id));
    this.#runningOrStarting = [...this.#running, ...this.#starting];
    this.#unresponsive = shard.members.filter(({ state }) => state === 'silent');
    this.#stayingStopped = stopped.filter(
      (member) => !this.#isStarting(member) && !member.isDataLossAccepted,
    );
  }

  plan(): ShardActionPlan {
    const defaultMaster = this.#findDefaultMaster();
    if (defaultMaster) this.#planWithMaster(defaultMaster);
    else this.#planWithoutMaster();
    return { steps: this.#steps, losses: this.#losses };
  }

  #isStarting(member: ShardMember): boolean {
    return this.#starting.includes(member);
  }

  /** Hand-made servers can be listed together although neither has ever been a replica. */
  #areRelated(a: ShardMember, b: ShardMember): boolean {
    const hasReplicated = ({ masterId: follows, dataCopy: copy }: ShardMember): boolean =>
      follows !== undefined || copy.recencyHints?.hasReplicated === true || copy.hasFormerStream === true;
    return (
      this.shard.savesRoles ||
      this.shard.reportedMasterId !== undefined ||
      hasReplicated(a) ||
      hasReplicated(b)
    );
  }

  /** The node that is master after the start, unless its data speaks against it. */
  #findDefaultMaster(): ShardMember | undefined {
    const { reportedMasterId: named, members, savesRoles } = this.shard;
    if (named !== undefined) {
      const master = this.#runningOrStarting.find(({ id }) => id === named);
      const chainMaster =
        master && rootMasterOf(master, savesRoles ? this.#runningOrStarting : this.#running);
      return chainMaster ?? (savesRoles || this.#starting.length === 0 ? undefined : master);
    }
    const runningMaster = this.#running.find(isRunningMaster);
    if (runningMaster) return runningMaster;
    const byRecency = members.toSorted((a, b) => (b.exitedAsMasterAt ?? 0) - (a.exitedAsMasterAt ?? 0));
    const [lastMaster] = byRecency;
    const isLastMasterKnown =
      !savesRoles && this.#unresponsive.length === 0 && lastMaster?.exitedAsMasterAt !== undefined;
    if (isLastMasterKnown && this.#isStarting(lastMaster) && !lastMaster.isDataLossAccepted)
      return lastMaster;
    return byRecency.find((member) => this.#isStarting(member) && member.masterId === undefined);
  }

  /** A master runs already, or starts now. */
  #planWithMaster(defaultMaster: ShardMember): void {
    const master = isRunningMaster(defaultMaster) ? defaultMaster : this.#findNewestCopy(defaultMaster);
    if (!isRunningMaster(defaultMaster)) this.#planLossesOfAbsentNodes(master, defaultMaster);
    const otherMasters = this.#starting.filter(
      (member) => member !== master && member.masterId === undefined,
    );
    const mastersToDemote = otherMasters.filter(
      (member) => member === defaultMaster || this.#shouldFollow(member, master),
    );
    const roles = { master, defaultMaster, otherMasters, mastersToDemote };
    // Say a master restarts with all its data. planShardRestart has compared its replicas with it before the stop,
    // while clients could still write, so that is not repeated.
    const restartsWithAllData =
      this.action.isPartOfRestart && master === defaultMaster && master.dataCopy.kind === 'whole';
    if (!(restartsWithAllData && this.#isStarting(master))) this.#protectFollowers(roles);
    this.#planMaster(roles);
    this.#planReplicas(roles);
  }

  /** Say a replica starts beside its master. It copies that master, and so do its own replicas. */
  #protectFollowers({ master, defaultMaster, mastersToDemote: demoted }: PlannedRoles): void {
    for (const member of this.#runningOrStarting.filter((other) => other !== master)) {
      const chain = replicationChainOf(member, this.#runningOrStarting);
      const chainMaster = rootMasterOf(member, this.#runningOrStarting);
      const isRedirected =
        shapeHasAutomaticFailover(this.shard) || (master !== defaultMaster && member.state === 'running');
      const joinsMaster = isRedirected || chain.some((link) => link === master || demoted.includes(link));
      const source = joinsMaster ? master : chainMaster;
      const isAffected =
        !isRunningMaster(defaultMaster) ||
        chain.some((link) => this.#isStarting(link)) ||
        (this.action.startsVoters && chainMaster !== master);
      if (source && source !== member && isAffected) this.#protectFromOverwrite(member, source, master);
    }
  }

  /** Say the master was killed with an old snapshot. Its best replica starts first, and is promoted before any other is elected. */
  #planMaster({ master, defaultMaster, mastersToDemote: demoted }: PlannedRoles): void {
    const { shard, comparer } = this;
    if (master !== defaultMaster && shapeHasAutomaticFailover(shard) && this.#isStarting(master))
      for (const { id } of this.#running.filter(
        (member) => !isRunningMaster(member) && comparer.isPreferredOver(master, member),
      ))
        this.#steps.push({ kind: 'hold', node: id });
    const changesRoles =
      master !== defaultMaster ||
      master.masterId !== undefined ||
      demoted.length > 0 ||
      this.#findReplicasOfOldMaster(master).length > 0;
    const mayBeReplacedDuringStart = shard.hasRunningVoters && this.#starting.length > 1;
    if (this.#isStarting(master) && (changesRoles || mayBeReplacedDuringStart))
      this.#steps.push({ kind: 'startFirst', node: master.id });
    if (master !== defaultMaster)
      this.#steps.push({ kind: 'promote', node: master.id, other: defaultMaster.id });
    else if (master.masterId !== undefined) this.#steps.push({ kind: 'keepMaster', node: master.id });
  }

  /** Say a node was stopped during a failover. It would start as a second master, or as a replica of the old one. */
  #planReplicas({ master, defaultMaster, otherMasters, mastersToDemote: demoted }: PlannedRoles): void {
    const { shard } = this;
    for (const member of otherMasters) {
      // Cluster nodes learn their roles from each other.
      if (demoted.includes(member) && shard.shape !== 'cluster')
        this.#steps.push({ kind: 'follow', node: member.id, other: master.id });
      else if (!shapeHasAutomaticFailover(shard))
        this.#steps.push({ kind: 'secondMaster', node: member.id, other: master.id });
    }
    for (const { id } of master === defaultMaster ? this.#findReplicasOfOldMaster(master) : [])
      this.#steps.push({ kind: 'follow', node: id, other: master.id });
    // Say replica B is promoted because its master A has lost data.
    // Without sentinels, clients keep writing to A, so B hands the role back once A has copied the data.
    const isUnmonitoredPair =
      this.#runningOrStarting.length === 2 && !shapeHasAutomaticFailover(shard) && !shard.savesRoles;
    if (isUnmonitoredPair && demoted.includes(defaultMaster) && this.#isStarting(master))
      this.#steps.push({ kind: 'handOver', node: master.id, other: defaultMaster.id });
  }

  /** The starting replicas that have missed a failover. No sentinel would find them behind the old master. */
  #findReplicasOfOldMaster(master: ShardMember): ShardMember[] {
    const { shape, savesRoles } = this.shard;
    const missedFailover = (member: ShardMember): boolean =>
      shape === 'sentinel'
        ? savesRoles || member.followsOldMaster === true
        : shape === 'replication' &&
          member.followsOldMaster === true &&
          rootMasterOf(member, this.#runningOrStarting) === master;
    return this.#starting.filter(
      (member) => member !== master && (member.masterId ?? master.id) !== master.id && missedFailover(member),
    );
  }

  /** The node that has the most, among those that can become master before anything overwrites them. */
  #findNewestCopy(defaultMaster: ShardMember): ShardMember {
    let newestMember = defaultMaster;
    // Two passes. Say A never had keys, B ran FLUSHALL, and C is from before that flush.
    // B does not beat A, as both are empty. C beats A, and only the second pass finds that B beats C.
    for (const member of [...this.#runningOrStarting, ...this.#runningOrStarting]) {
      const isCandidate = !member.isDataLossAccepted && this.#areRelated(member, defaultMaster);
      const isSafeFromOverwrite =
        member.state === 'running' || (rootMasterOf(member, this.#running) ?? member) === member;
      if (isCandidate && isSafeFromOverwrite && this.comparer.isPreferredOver(member, newestMember))
        newestMember = member;
    }
    return newestMember;
  }

  /** Once a master accepts writes, the data of absent nodes can no longer take the place of its own. */
  #planLossesOfAbsentNodes(master: ShardMember, defaultMaster: ShardMember): void {
    const { acceptsLoss, isPartOfRestart: comesBack } = this.action;
    const [unresponsiveMember] = this.#unresponsive;
    if (
      unresponsiveMember &&
      master.dataCopy.kind === 'stale' &&
      this.#running.every(({ dataCopy: copy }) => copy.content === 'blank')
    )
      this.#losses.push({ kind: 'unasked', node: unresponsiveMember.id, other: defaultMaster.id });
    if (comesBack) return;
    const { comparer } = this;
    // Say a node that stays stopped only seems newer, by its file times, and the master has every key that it has.
    // That is no reason to refuse this start: the node can be backed up when it is started itself.
    const hasDataMasterLacks = (member: ShardMember): boolean =>
      comparer.isPreferredOver(member, master) &&
      (comparer.hasAllWritesByHistory(member, master) || !comparer.hasAllKeysOf(master, member));
    for (const { id } of this.#stayingStopped.filter(
      (member) => this.#areRelated(member, defaultMaster) && hasDataMasterLacks(member),
    )) {
      if (acceptsLoss) this.#steps.push({ kind: 'giveUp', node: id });
      else this.#losses.push({ kind: 'leftOut', node: id, other: defaultMaster.id });
    }
  }

  /** For a node that would start as a second master. Writes that it accepts until somebody demotes it are lost. */
  #shouldFollow(member: ShardMember, master: ShardMember): boolean {
    const isOutdated =
      member.dataCopy.kind === 'stale' || member.exitKind === 'unknown' || !isRunningMaster(master);
    if (shapeHasAutomaticFailover(this.shard))
      return !this.action.leavesDemotionToSentinels || isOutdated || member.exitKind === 'clean';
    // The user has promoted another node in its place.
    if (member.isDataLossAccepted && isRunningMaster(master)) return true;
    // Say a server has no config file, and the user's command line starts it as a master beside the running one.
    // If no replica follows it, it overwrites nobody's data, so it stays a master.
    const mayStayMaster =
      !member.hasConfigFile &&
      (member.exitedAsMasterAt !== undefined || !member.dataCopy.recencyHints?.hasReplicated) &&
      isRunningMaster(master) &&
      this.#runningOrStarting.every(({ masterId: follows }) => follows !== member.id);
    if (mayStayMaster) return false;
    // Say A stopped as a master with its data intact, and B is master now. Without sentinels, nothing would demote A.
    // Demoting it replaces its data with B's, so we leave that decision to the user.
    if (!(isOutdated || member.exitedAsMasterAt === undefined) || !this.#areRelated(member, master))
      return false;
    const { comparer } = this;
    return (
      comparer.hasAllWritesOf(master, member) ||
      (comparer.isPreferredOver(master, member) && comparer.hasAllKeysOf(master, member))
    );
  }

  /** A node is going to copy the data of `source`. */
  #protectFromOverwrite(member: ShardMember, source: ShardMember, master = source): void {
    const { comparer, action } = this;
    if (action.acceptsLoss || member.isDataLossAccepted) return;
    const successor = comparer.hasWritesUpToKill(source, member)
      ? source
      : [source, master].find((other) => comparer.hasAllWritesOf(other, member));
    if (successor) {
      if (comparer.needsBackupDespiteProof(successor, member)) this.#planBackup(member, successor);
      return;
    }
    // Say master A crashed with writes that B lacks, and B was elected.
    // Clients write to B by now, so A's data is backed up, and its start is not refused.
    const hasFailedOver =
      member.exitKind === 'crash' &&
      member.exitedAsMasterAt !== undefined &&
      source.id === this.shard.reportedMasterId;
    if (
      !action.isPartOfRestart &&
      !action.afterPartition &&
      !hasFailedOver &&
      comparer.isPreferredOver(member, source)
    )
      this.#losses.push({ kind: 'overwritten', node: member.id, other: source.id });
    else this.#planBackup(member, source);
  }

  #planBackup(member: ShardMember, source: ShardMember): void {
    const { comparer } = this;
    if (
      this.#backedUp.some(
        (other) => comparer.hasAllWritesOf(other, member) && !comparer.needsBackupDespiteProof(other, member),
      )
    )
      return;
    this.#backedUp.push(member);
    if (!this.action.afterPartition?.backedUpNodeIds.includes(member.id))
      this.#steps.push({ kind: 'backUp', node: member.id, other: source.id });
  }

  /**
   * Whether a replica must not be elected while another node has its present data. Say the replica was stopped, clients
   * went on, and the master was stopped: even if nothing shows which has more, the replica waits for that master.
   */
  #mustWaitFor(replica: ShardMember, other: ShardMember): boolean {
    const { comparer, shard } = this;
    if (comparer.hasWritesUpToKill(replica, other)) return false;
    const isLastMaster = other.id === shard.reportedMasterId && other.exitedAsMasterAt !== undefined;
    if (!isLastMaster || other.dataCopy.kind === 'stale') return comparer.isPreferredOver(other, replica);
    return !comparer.hasAllWritesOf(replica, other) && !comparer.isPreferredOver(replica, other);
  }

  /** The master stays down, so sentinels or a cluster will elect any replica without a promotion block. */
  #planWithoutMaster(): void {
    const { shard, action, comparer } = this;
    const { reportedMasterId: named } = shard;
    for (const member of this.#runningOrStarting) {
      const source = rootMasterOf(member, this.#runningOrStarting);
      if (
        source &&
        source !== member &&
        replicationChainOf(member, this.#runningOrStarting).some((link) => this.#isStarting(link))
      )
        this.#protectFromOverwrite(member, source);
    }
    if (!shapeHasAutomaticFailover(shard)) return;

    const isDemoted = (member: ShardMember): boolean =>
      this.#isStarting(member) &&
      member.masterId === undefined &&
      named !== undefined &&
      (shard.hasRunningVoters || (shard.shape === 'sentinel' && shard.savesRoles));
    const resumingMembers = this.#unresponsive.filter(({ id }) => action.nodes.includes(id));
    const isReturning = (member: ShardMember): boolean =>
      this.#isStarting(member) || resumingMembers.includes(member);
    const willReplicateTogether = (a: ShardMember, b: ShardMember): boolean =>
      a !== b && (action.startsVoters === true || isReturning(a) || isReturning(b));
    const replicas = [
      ...this.#runningOrStarting.filter((member) => member.masterId !== undefined || isDemoted(member)),
      ...resumingMembers,
    ];
    const possibleNewerCopies = action.acceptsLoss
      ? this.#runningOrStarting
      : [...this.#runningOrStarting, ...this.#stayingStopped];
    const lacksData = (member: ShardMember): boolean =>
      (member.cannotReplaceMaster === true && !action.acceptsLoss) ||
      possibleNewerCopies.some(
        (other) =>
          willReplicateTogether(member, other) &&
          !other.isDataLossAccepted &&
          this.#mustWaitFor(member, other),
      );
    const blockedReplicas = replicas.filter(lacksData);
    const candidates = replicas.filter(
      (member) => !blockedReplicas.includes(member) && member.state !== 'silent',
    );
    if (action.acceptsLoss) {
      for (const member of this.#stayingStopped.filter((other) =>
        candidates.some((candidate) => this.#mustWaitFor(candidate, other)),
      ))
        this.#steps.push({ kind: 'giveUp', node: member.id });
    } else {
      for (const member of this.#runningOrStarting.filter(
        ({ isDataLossAccepted: isGivenUp }) => !isGivenUp,
      )) {
        const isSafeSuccessor = (other: ShardMember): boolean =>
          (comparer.hasWritesUpToKill(other, member) || comparer.hasAllWritesOf(other, member)) &&
          !comparer.needsBackupDespiteProof(other, member);
        const overwritingCandidates = candidates.filter(
          (other) => willReplicateTogether(member, other) && !isSafeSuccessor(other),
        );
        // Say `member` is empty after FLUSHALL, and a stopped master is empty because it saved nothing. They are equal,
        // but that master would not keep the deleted keys from returning. So here only replication history counts.
        const preservesData = (other: ShardMember): boolean =>
          mayHaveData(member)
            ? comparer.hasAllWritesOf(other, member) && !comparer.needsBackupDespiteProof(other, member)
            : comparer.hasAllWritesByHistory(other, member);
        if (overwritingCandidates.length === 0 || this.#stayingStopped.some(preservesData)) continue;
        for (const overwriter of overwritingCandidates) this.#planBackup(member, overwriter);
      }
    }
    for (const { id } of blockedReplicas) this.#steps.push({ kind: 'hold', node: id });
    if (named !== undefined)
      for (const { id } of this.#runningOrStarting.filter(isDemoted))
        this.#steps.push({ kind: 'follow', node: id, other: named });
  }
}
