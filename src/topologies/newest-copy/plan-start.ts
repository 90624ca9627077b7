import type { CopyOrder } from './copy-order';
import type { ShardActionPlan, ShardLoss, ShardStep, StartAction } from './decision';
import {
  electsReplicas,
  isRunningMaster,
  mayHaveData,
  replicationChainOf,
  rootMasterOf,
  type ShardMember,
  type ShardState,
} from './shard';

export const planStart = (shard: ShardState, action: StartAction, order: CopyOrder): ShardActionPlan =>
  new StartPlanner(shard, action, order).plan();

interface PlannedRoles {
  readonly master: ShardMember;
  /** The node that would be master if we did nothing. */
  readonly defaultMaster: ShardMember;
  /** The others that would start as masters, and those of them that become replicas. */
  readonly rivals: readonly ShardMember[];
  readonly demoted: readonly ShardMember[];
}

class StartPlanner {
  readonly #steps: ShardStep[] = [];
  readonly #losses: ShardLoss[] = [];
  readonly #running: readonly ShardMember[];
  readonly #starting: readonly ShardMember[];
  /** The running and the starting nodes. */
  readonly #up: readonly ShardMember[];
  readonly #silent: readonly ShardMember[];
  /** The nodes that stay stopped, with data that the user has not given up. */
  readonly #stayingStopped: readonly ShardMember[];
  readonly #backedUp: ShardMember[] = [];

  constructor(
    private readonly shard: ShardState,
    private readonly action: StartAction,
    private readonly order: CopyOrder,
  ) {
    const stopped = shard.members.filter(({ state }) => state === 'stopped');
    this.#running = shard.members.filter(({ state }) => state === 'running');
    this.#starting = stopped.filter(({ id }) => action.nodes.includes(id));
    this.#up = [...this.#running, ...this.#starting];
    this.#silent = shard.members.filter(({ state }) => state === 'silent');
    this.#stayingStopped = stopped.filter((member) => !this.#isStarting(member) && !member.isGivenUp);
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
    const hasReplicated = ({ follows, copy }: ShardMember): boolean =>
      follows !== undefined || copy.hints?.hasReplicated === true || copy.hasFormerStream === true;
    return this.shard.savesRoles || this.shard.named !== undefined || hasReplicated(a) || hasReplicated(b);
  }

  /** The node that is master after the start, unless its data speaks against it. */
  #findDefaultMaster(): ShardMember | undefined {
    const { named, members, savesRoles } = this.shard;
    if (named !== undefined) {
      const master = this.#up.find(({ id }) => id === named);
      const root = master && rootMasterOf(master, savesRoles ? this.#up : this.#running);
      return root ?? (savesRoles || this.#starting.length === 0 ? undefined : master);
    }
    const serving = this.#running.find(isRunningMaster);
    if (serving) return serving;
    const byRecency = members.toSorted((a, b) => (b.masterUntil ?? 0) - (a.masterUntil ?? 0));
    const [lastMaster] = byRecency;
    const isLastKnown = !savesRoles && this.#silent.length === 0 && lastMaster?.masterUntil !== undefined;
    if (isLastKnown && this.#isStarting(lastMaster) && !lastMaster.isGivenUp) return lastMaster;
    return byRecency.find((member) => this.#isStarting(member) && member.follows === undefined);
  }

  /** A master runs already, or starts now. */
  #planWithMaster(defaultMaster: ShardMember): void {
    const master = isRunningMaster(defaultMaster) ? defaultMaster : this.#findNewestCopy(defaultMaster);
    if (!isRunningMaster(defaultMaster)) this.#checkAbsentNodes(master, defaultMaster);
    const rivals = this.#starting.filter((member) => member !== master && member.follows === undefined);
    const demoted = rivals.filter((member) => member === defaultMaster || this.#shouldFollow(member, master));
    const roles = { master, defaultMaster, rivals, demoted };
    // Say a master restarts with all its data. planRestart has compared its replicas with it before the stop,
    // while clients could still write, so that is not repeated.
    const isBack = this.action.comesBack && master === defaultMaster && master.copy.kind === 'whole';
    if (!(isBack && this.#isStarting(master))) this.#protectFollowers(roles);
    this.#planMaster(roles);
    this.#planReplicas(roles);
  }

  /** Say a replica starts beside its master. It copies that master, and so do its own replicas. */
  #protectFollowers({ master, defaultMaster, demoted }: PlannedRoles): void {
    for (const member of this.#up.filter((other) => other !== master)) {
      const chain = replicationChainOf(member, this.#up);
      const root = rootMasterOf(member, this.#up);
      const isRedirected =
        electsReplicas(this.shard) || (master !== defaultMaster && member.state === 'running');
      const joinsMaster = isRedirected || chain.some((link) => link === master || demoted.includes(link));
      const source = joinsMaster ? master : root;
      const isAffected =
        !isRunningMaster(defaultMaster) ||
        chain.some((link) => this.#isStarting(link)) ||
        (this.action.startsVoters && root !== master);
      if (source && source !== member && isAffected) this.#protectFromOverwrite(member, source, master);
    }
  }

  /** Say the master was killed with an old snapshot. Its best replica starts first, and is promoted before any other is elected. */
  #planMaster({ master, defaultMaster, demoted }: PlannedRoles): void {
    const { shard, order } = this;
    if (master !== defaultMaster && electsReplicas(shard) && this.#isStarting(master))
      for (const { id } of this.#running.filter(
        (member) => !isRunningMaster(member) && order.isAhead(master, member),
      ))
        this.#steps.push({ kind: 'hold', node: id });
    const changesRoles =
      master !== defaultMaster ||
      master.follows !== undefined ||
      demoted.length > 0 ||
      this.#findStrayReplicas(master).length > 0;
    const couldLoseRace = shard.isWatched && this.#starting.length > 1;
    if (this.#isStarting(master) && (changesRoles || couldLoseRace))
      this.#steps.push({ kind: 'startFirst', node: master.id });
    if (master !== defaultMaster)
      this.#steps.push({ kind: 'promote', node: master.id, other: defaultMaster.id });
    else if (master.follows !== undefined) this.#steps.push({ kind: 'keepMaster', node: master.id });
  }

  /** Say a node was stopped during a failover. It would start as a second master, or as a replica of the old one. */
  #planReplicas({ master, defaultMaster, rivals, demoted }: PlannedRoles): void {
    const { shard } = this;
    for (const member of rivals) {
      // Cluster nodes learn their roles from each other.
      if (demoted.includes(member) && shard.shape !== 'cluster')
        this.#steps.push({ kind: 'follow', node: member.id, other: master.id });
      else if (!electsReplicas(shard))
        this.#steps.push({ kind: 'secondMaster', node: member.id, other: master.id });
    }
    for (const { id } of master === defaultMaster ? this.#findStrayReplicas(master) : [])
      this.#steps.push({ kind: 'follow', node: id, other: master.id });
    // Say replica B is promoted because its master A has lost data.
    // Without sentinels, clients keep writing to A, so B hands the role back once A has copied the data.
    const isPair = this.#up.length === 2 && !electsReplicas(shard) && !shard.savesRoles;
    if (isPair && demoted.includes(defaultMaster) && this.#isStarting(master))
      this.#steps.push({ kind: 'handOver', node: master.id, other: defaultMaster.id });
  }

  /** The starting replicas that have missed a failover. No sentinel would find them behind the old master. */
  #findStrayReplicas(master: ShardMember): ShardMember[] {
    const { shape, savesRoles } = this.shard;
    const isStray = (member: ShardMember): boolean =>
      shape === 'sentinel'
        ? savesRoles || member.followsOldMaster === true
        : shape === 'replication' &&
          member.followsOldMaster === true &&
          rootMasterOf(member, this.#up) === master;
    return this.#starting.filter(
      (member) => member !== master && (member.follows ?? master.id) !== master.id && isStray(member),
    );
  }

  /** The node that has the most, among those that can become master before anything overwrites them. */
  #findNewestCopy(defaultMaster: ShardMember): ShardMember {
    let best = defaultMaster;
    // Two passes. Say A never had keys, B ran FLUSHALL, and C is from before that flush.
    // B does not beat A, as both are empty. C beats A, and only the second pass finds that B beats C.
    for (const member of [...this.#up, ...this.#up]) {
      const isCandidate = !member.isGivenUp && this.#areRelated(member, defaultMaster);
      const isFree = member.state === 'running' || (rootMasterOf(member, this.#running) ?? member) === member;
      if (isCandidate && isFree && this.order.isAhead(member, best)) best = member;
    }
    return best;
  }

  /** Once a master accepts writes, the data of absent nodes can no longer take the place of its own. */
  #checkAbsentNodes(master: ShardMember, defaultMaster: ShardMember): void {
    const { acceptsLoss, comesBack } = this.action;
    const [silent] = this.#silent;
    if (silent && master.copy.kind === 'stale' && this.#running.every(({ copy }) => copy.content === 'blank'))
      this.#losses.push({ kind: 'unasked', node: silent.id, other: defaultMaster.id });
    if (comesBack) return;
    const { order } = this;
    // Say a node that stays stopped only seems newer, by its file times, and the master has every key that it has.
    // That is no reason to refuse this start: the node can be backed up when it is started itself.
    const isMissed = (member: ShardMember): boolean =>
      order.isAhead(member, master) &&
      (order.coversByHistory(member, master) || !order.hasKeysOf(master, member));
    for (const { id } of this.#stayingStopped.filter(
      (member) => this.#areRelated(member, defaultMaster) && isMissed(member),
    )) {
      if (acceptsLoss) this.#steps.push({ kind: 'giveUp', node: id });
      else this.#losses.push({ kind: 'leftOut', node: id, other: defaultMaster.id });
    }
  }

  /** For a node that would start as a second master. Writes that it accepts until somebody demotes it are lost. */
  #shouldFollow(member: ShardMember, master: ShardMember): boolean {
    const isOutdated = member.copy.kind === 'stale' || member.exit === 'unknown' || !isRunningMaster(master);
    if (electsReplicas(this.shard)) return !this.action.isUnassisted || isOutdated || member.exit === 'clean';
    // The user has promoted another node in its place.
    if (member.isGivenUp && isRunningMaster(master)) return true;
    // Say a server has no config file, and the user's command line starts it as a master beside the running one.
    // If no replica follows it, it overwrites nobody's data, so it stays a master.
    const isLeftAlone =
      !member.hasConfigFile &&
      (member.masterUntil !== undefined || !member.copy.hints?.hasReplicated) &&
      isRunningMaster(master) &&
      this.#up.every(({ follows }) => follows !== member.id);
    if (isLeftAlone) return false;
    // Say A stopped as a master with its data intact, and B is master now. Without sentinels, nothing would demote A.
    // Demoting it replaces its data with B's, so we leave that decision to the user.
    if (!(isOutdated || member.masterUntil === undefined) || !this.#areRelated(member, master)) return false;
    const { order } = this;
    return order.covers(master, member) || (order.isAhead(master, member) && order.hasKeysOf(master, member));
  }

  /** A node is going to copy the data of `source`. */
  #protectFromOverwrite(member: ShardMember, source: ShardMember, master = source): void {
    const { order, action } = this;
    if (action.acceptsLoss || member.isGivenUp) return;
    const successor = order.succeedsKilled(source, member)
      ? source
      : [source, master].find((other) => order.covers(other, member));
    if (successor) {
      if (order.needsBackupAnyway(successor, member)) this.#planBackup(member, successor);
      return;
    }
    // Say master A crashed with writes that B lacks, and B was elected.
    // Clients write to B by now, so A's data is backed up, and its start is not refused.
    const hasFailedOver =
      member.exit === 'crash' && member.masterUntil !== undefined && source.id === this.shard.named;
    if (!action.comesBack && !action.afterPartition && !hasFailedOver && order.isAhead(member, source))
      this.#losses.push({ kind: 'overwritten', node: member.id, other: source.id });
    else this.#planBackup(member, source);
  }

  #planBackup(member: ShardMember, source: ShardMember): void {
    const { order } = this;
    if (
      this.#backedUp.some((other) => order.covers(other, member) && !order.needsBackupAnyway(other, member))
    )
      return;
    this.#backedUp.push(member);
    if (!this.action.afterPartition?.backedUp.includes(member.id))
      this.#steps.push({ kind: 'backUp', node: member.id, other: source.id });
  }

  /**
   * Whether a replica must not be elected while another node has its present data. Say the replica was stopped, clients
   * went on, and the master was stopped: even if nothing shows which has more, the replica waits for that master.
   */
  #mustWaitFor(replica: ShardMember, other: ShardMember): boolean {
    const { order, shard } = this;
    if (order.succeedsKilled(replica, other)) return false;
    const isLastMaster = other.id === shard.named && other.masterUntil !== undefined;
    if (!isLastMaster || other.copy.kind === 'stale') return order.isAhead(other, replica);
    return !order.covers(replica, other) && !order.isAhead(replica, other);
  }

  /** The master stays down, so sentinels or a cluster will elect any replica that is not held back. */
  #planWithoutMaster(): void {
    const { shard, action, order } = this;
    const { named } = shard;
    for (const member of this.#up) {
      const source = rootMasterOf(member, this.#up);
      if (
        source &&
        source !== member &&
        replicationChainOf(member, this.#up).some((link) => this.#isStarting(link))
      )
        this.#protectFromOverwrite(member, source);
    }
    if (!electsReplicas(shard)) return;

    const isDemoted = (member: ShardMember): boolean =>
      this.#isStarting(member) &&
      member.follows === undefined &&
      named !== undefined &&
      (shard.isWatched || (shard.shape === 'sentinel' && shard.savesRoles));
    const resuming = this.#silent.filter(({ id }) => action.nodes.includes(id));
    const isReturning = (member: ShardMember): boolean =>
      this.#isStarting(member) || resuming.includes(member);
    const willMeet = (a: ShardMember, b: ShardMember): boolean =>
      a !== b && (action.startsVoters === true || isReturning(a) || isReturning(b));
    const replicas = [
      ...this.#up.filter((member) => member.follows !== undefined || isDemoted(member)),
      ...resuming,
    ];
    const rivals = action.acceptsLoss ? this.#up : [...this.#up, ...this.#stayingStopped];
    const lacksData = (member: ShardMember): boolean =>
      (member.isUnfit === true && !action.acceptsLoss) ||
      rivals.some((other) => willMeet(member, other) && !other.isGivenUp && this.#mustWaitFor(member, other));
    const heldReplicas = replicas.filter(lacksData);
    const candidates = replicas.filter(
      (member) => !heldReplicas.includes(member) && member.state !== 'silent',
    );
    if (action.acceptsLoss) {
      for (const member of this.#stayingStopped.filter((other) =>
        candidates.some((candidate) => this.#mustWaitFor(candidate, other)),
      ))
        this.#steps.push({ kind: 'giveUp', node: member.id });
    } else {
      for (const member of this.#up.filter(({ isGivenUp }) => !isGivenUp)) {
        const isSafeSuccessor = (other: ShardMember): boolean =>
          (order.succeedsKilled(other, member) || order.covers(other, member)) &&
          !order.needsBackupAnyway(other, member);
        const overwriters = candidates.filter((other) => willMeet(member, other) && !isSafeSuccessor(other));
        // Say `member` is empty after FLUSHALL, and a stopped master is empty because it saved nothing. They are equal,
        // but that master would not keep the deleted keys from returning. So here only replication history counts.
        const preservesData = (other: ShardMember): boolean =>
          mayHaveData(member)
            ? order.covers(other, member) && !order.needsBackupAnyway(other, member)
            : order.coversByHistory(other, member);
        if (overwriters.length === 0 || this.#stayingStopped.some(preservesData)) continue;
        for (const overwriter of overwriters) this.#planBackup(member, overwriter);
      }
    }
    for (const { id } of heldReplicas) this.#steps.push({ kind: 'hold', node: id });
    if (named !== undefined)
      for (const { id } of this.#up.filter(isDemoted))
        this.#steps.push({ kind: 'follow', node: id, other: named });
  }
}
