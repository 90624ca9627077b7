import type { CopyOrder } from './copy-order';
import type { Loss, Plan, Start, Step } from './decision';
import { chainOf, electsReplicas, isServing, type Member, mayHaveData, rootOf, type Shard } from './shard';

export const planStart = (shard: Shard, action: Start, order: CopyOrder): Plan =>
  new StartPlanner(shard, action, order).plan();

interface Roles {
  readonly master: Member;
  /** The one that would be master if we did nothing. */
  readonly expected: Member;
  /** The others that would start as masters, and those of them that become replicas. */
  readonly rivals: readonly Member[];
  readonly demoted: readonly Member[];
}

class StartPlanner {
  readonly #steps: Step[] = [];
  readonly #losses: Loss[] = [];
  readonly #running: readonly Member[];
  readonly #starting: readonly Member[];
  /** Both of those. */
  readonly #up: readonly Member[];
  readonly #silent: readonly Member[];
  /** The nodes that stay stopped, with data that the user has not given up. */
  readonly #resting: readonly Member[];
  readonly #backedUp: Member[] = [];

  constructor(
    private readonly shard: Shard,
    private readonly action: Start,
    private readonly order: CopyOrder,
  ) {
    const stopped = shard.members.filter(({ state }) => state === 'stopped');
    this.#running = shard.members.filter(({ state }) => state === 'running');
    this.#starting = stopped.filter(({ id }) => action.nodes.includes(id));
    this.#up = [...this.#running, ...this.#starting];
    this.#silent = shard.members.filter(({ state }) => state === 'silent');
    this.#resting = stopped.filter((one) => !this.#starts(one) && !one.isGivenUp);
  }

  plan(): Plan {
    const expected = this.#expectedMaster();
    if (expected) this.#withMaster(expected);
    else this.#withoutMaster();
    return { steps: this.#steps, losses: this.#losses };
  }

  #starts(member: Member): boolean {
    return this.#starting.includes(member);
  }

  /** Hand-made servers can be listed together although neither has ever been a replica. */
  #areRelated(a: Member, b: Member): boolean {
    const hasReplicated = ({ follows, copy }: Member): boolean =>
      follows !== undefined || copy.hints?.hasReplicated === true || copy.hasFormerStream === true;
    return this.shard.savesRoles || this.shard.named !== undefined || hasReplicated(a) || hasReplicated(b);
  }

  /** The node that is master after the start, unless its data speaks against it. */
  #expectedMaster(): Member | undefined {
    const { named, members, savesRoles } = this.shard;
    if (named !== undefined) {
      const master = this.#up.find(({ id }) => id === named);
      const root = master && rootOf(master, savesRoles ? this.#up : this.#running);
      return root ?? (savesRoles || this.#starting.length === 0 ? undefined : master);
    }
    const serving = this.#running.find(isServing);
    if (serving) return serving;
    const byRecency = members.toSorted((a, b) => (b.masterUntil ?? 0) - (a.masterUntil ?? 0));
    const [last] = byRecency;
    const isLastKnown = !savesRoles && this.#silent.length === 0 && last?.masterUntil !== undefined;
    if (isLastKnown && this.#starts(last) && !last.isGivenUp) return last;
    return byRecency.find((one) => this.#starts(one) && one.follows === undefined);
  }

  /** A master runs already, or starts now. */
  #withMaster(expected: Member): void {
    const master = isServing(expected) ? expected : this.#newest(expected);
    if (!isServing(expected)) this.#checkAbsent(master, expected);
    const rivals = this.#starting.filter((one) => one !== master && one.follows === undefined);
    const demoted = rivals.filter((one) => one === expected || this.#shouldFollow(one, master));
    const roles = { master, expected, rivals, demoted };
    // Say a master restarts with all its data. planRestart has compared its replicas with it before the stop,
    // while clients could still write, so that is not repeated.
    const isBack = this.action.comesBack && master === expected && master.copy.kind === 'whole';
    if (!(isBack && this.#starts(master))) this.#protectFollowers(roles);
    this.#makeMaster(roles);
    this.#makeReplicas(roles);
  }

  /** Say a replica starts beside its master. It copies that master, and so do its own replicas. */
  #protectFollowers({ master, expected, demoted }: Roles): void {
    for (const one of this.#up.filter((other) => other !== master)) {
      const chain = chainOf(one, this.#up);
      const root = rootOf(one, this.#up);
      const isRedirected = electsReplicas(this.shard) || (master !== expected && one.state === 'running');
      const joins = isRedirected || chain.some((link) => link === master || demoted.includes(link));
      const source = joins ? master : root;
      const isAffected =
        !isServing(expected) ||
        chain.some((link) => this.#starts(link)) ||
        (this.action.startsVoters && root !== master);
      if (source && source !== one && isAffected) this.#protect(one, source, master);
    }
  }

  /** Say the master was killed with an old snapshot. Its best replica starts first, and is promoted before any other is elected. */
  #makeMaster({ master, expected, demoted }: Roles): void {
    const { shard, order } = this;
    if (master !== expected && electsReplicas(shard) && this.#starts(master))
      for (const { id } of this.#running.filter((one) => !isServing(one) && order.isAhead(master, one)))
        this.#steps.push({ kind: 'hold', node: id });
    const changesRoles =
      master !== expected ||
      master.follows !== undefined ||
      demoted.length > 0 ||
      this.#strays(master).length > 0;
    const couldLoseRace = shard.isWatched && this.#starting.length > 1;
    if (this.#starts(master) && (changesRoles || couldLoseRace))
      this.#steps.push({ kind: 'startFirst', node: master.id });
    if (master !== expected) this.#steps.push({ kind: 'promote', node: master.id, other: expected.id });
    else if (master.follows !== undefined) this.#steps.push({ kind: 'keepMaster', node: master.id });
  }

  /** Say a node was stopped during a failover. It would start as a second master, or as a replica of the old one. */
  #makeReplicas({ master, expected, rivals, demoted }: Roles): void {
    const { shard } = this;
    for (const one of rivals) {
      // Cluster nodes learn their roles from each other.
      if (demoted.includes(one) && shard.shape !== 'cluster')
        this.#steps.push({ kind: 'follow', node: one.id, other: master.id });
      else if (!electsReplicas(shard))
        this.#steps.push({ kind: 'secondMaster', node: one.id, other: master.id });
    }
    for (const { id } of master === expected ? this.#strays(master) : [])
      this.#steps.push({ kind: 'follow', node: id, other: master.id });
    // Say replica B is promoted because its master A has lost data.
    // Without sentinels, clients keep writing to A, so B hands the role back once A has copied the data.
    const isPair = this.#up.length === 2 && !electsReplicas(shard) && !shard.savesRoles;
    if (isPair && demoted.includes(expected) && this.#starts(master))
      this.#steps.push({ kind: 'handOver', node: master.id, other: expected.id });
  }

  /** The starting replicas that have missed a failover. No sentinel would find them behind the old master. */
  #strays(master: Member): Member[] {
    const { shape, savesRoles } = this.shard;
    const isStray = (one: Member): boolean =>
      shape === 'sentinel'
        ? savesRoles || one.followsOldMaster === true
        : shape === 'replication' && one.followsOldMaster === true && rootOf(one, this.#up) === master;
    return this.#starting.filter(
      (one) => one !== master && (one.follows ?? master.id) !== master.id && isStray(one),
    );
  }

  /** The node that has the most, among those that can become master before anything overwrites them. */
  #newest(expected: Member): Member {
    let best = expected;
    // Two passes. Say A never had keys, B ran FLUSHALL, and C is from before that flush.
    // B does not beat A, as both are empty. C beats A, and only the second pass finds that B beats C.
    for (const one of [...this.#up, ...this.#up]) {
      const isCandidate = !one.isGivenUp && this.#areRelated(one, expected);
      const isFree = one.state === 'running' || (rootOf(one, this.#running) ?? one) === one;
      if (isCandidate && isFree && this.order.isAhead(one, best)) best = one;
    }
    return best;
  }

  /** Once a master accepts writes, the data of absent nodes can no longer take the place of its own. */
  #checkAbsent(master: Member, expected: Member): void {
    const { acceptsLoss, comesBack } = this.action;
    const [silent] = this.#silent;
    if (silent && master.copy.kind === 'stale' && this.#running.every(({ copy }) => copy.content === 'blank'))
      this.#losses.push({ kind: 'unasked', node: silent.id, other: expected.id });
    if (comesBack) return;
    const { order } = this;
    // Say a node that stays stopped only seems newer, by its file times, and the master has every key that it has.
    // That is no reason to refuse this start: the node can be backed up when it is started itself.
    const isMissed = (one: Member): boolean =>
      order.isAhead(one, master) && (order.descends(one, master) || !order.hasKeysOf(master, one));
    for (const { id } of this.#resting.filter((one) => this.#areRelated(one, expected) && isMissed(one))) {
      if (acceptsLoss) this.#steps.push({ kind: 'giveUp', node: id });
      else this.#losses.push({ kind: 'leftOut', node: id, other: expected.id });
    }
  }

  /** For a node that would start as a second master. Writes that it accepts until somebody demotes it are lost. */
  #shouldFollow(one: Member, master: Member): boolean {
    const isOutdated = one.copy.kind === 'stale' || one.exit === 'unknown' || !isServing(master);
    if (electsReplicas(this.shard)) return !this.action.isLesson || isOutdated || one.exit === 'clean';
    // The user has promoted another node in its place.
    if (one.isGivenUp && isServing(master)) return true;
    // Say a server has no config file, and the user's command line starts it as a master beside the running one.
    // If no replica follows it, it overwrites nobody's data, so it stays a master.
    const isLeftAlone =
      !one.hasConfigFile &&
      (one.masterUntil !== undefined || !one.copy.hints?.hasReplicated) &&
      isServing(master) &&
      this.#up.every(({ follows }) => follows !== one.id);
    if (isLeftAlone) return false;
    // Say A stopped as a master with its data intact, and B is master now. Without sentinels, nothing would demote A.
    // Demoting it replaces its data with B's, so we leave that decision to the user.
    if (!(isOutdated || one.masterUntil === undefined) || !this.#areRelated(one, master)) return false;
    const { order } = this;
    return order.covers(master, one) || (order.isAhead(master, one) && order.hasKeysOf(master, one));
  }

  /** A node is going to copy the data of `source`. */
  #protect(one: Member, source: Member, master = source): void {
    const { order, action } = this;
    if (action.acceptsLoss || one.isGivenUp) return;
    const heir = order.succeedsKilled(source, one)
      ? source
      : [source, master].find((other) => order.covers(other, one));
    if (heir) {
      if (order.isVetoed(heir, one)) this.#backUp(one, heir);
      return;
    }
    // Say master A crashed with writes that B lacks, and B was elected.
    // Clients write to B by now, so A's data is backed up, and its start is not refused.
    const hasFailedOver =
      one.exit === 'crash' && one.masterUntil !== undefined && source.id === this.shard.named;
    if (!action.comesBack && !action.afterPartition && !hasFailedOver && order.isAhead(one, source))
      this.#losses.push({ kind: 'overwritten', node: one.id, other: source.id });
    else this.#backUp(one, source);
  }

  #backUp(one: Member, source: Member): void {
    const { order } = this;
    if (this.#backedUp.some((other) => order.covers(other, one) && !order.isVetoed(other, one))) return;
    this.#backedUp.push(one);
    if (!this.action.afterPartition?.backedUp.includes(one.id))
      this.#steps.push({ kind: 'backUp', node: one.id, other: source.id });
  }

  /**
   * Whether a replica must not be elected while another node has its present data. Say the replica was stopped, clients
   * went on, and the master was stopped: even if nothing shows which has more, the replica waits for that master.
   */
  #waitsFor(replica: Member, other: Member): boolean {
    const { order, shard } = this;
    if (order.succeedsKilled(replica, other)) return false;
    const isLastMaster = other.id === shard.named && other.masterUntil !== undefined;
    if (!isLastMaster || other.copy.kind === 'stale') return order.isAhead(other, replica);
    return !order.covers(replica, other) && !order.isAhead(replica, other);
  }

  /** The master stays down, so sentinels or a cluster will elect any replica that is not held back. */
  #withoutMaster(): void {
    const { shard, action, order } = this;
    const { named } = shard;
    for (const one of this.#up) {
      const source = rootOf(one, this.#up);
      if (source && source !== one && chainOf(one, this.#up).some((link) => this.#starts(link)))
        this.#protect(one, source);
    }
    if (!electsReplicas(shard)) return;

    const isDemoted = (one: Member): boolean =>
      this.#starts(one) &&
      one.follows === undefined &&
      named !== undefined &&
      (shard.isWatched || (shard.shape === 'sentinel' && shard.savesRoles));
    const resuming = this.#silent.filter(({ id }) => action.nodes.includes(id));
    const returns = (one: Member): boolean => this.#starts(one) || resuming.includes(one);
    const meet = (a: Member, b: Member): boolean =>
      a !== b && (action.startsVoters === true || returns(a) || returns(b));
    const replicas = [...this.#up.filter((one) => one.follows !== undefined || isDemoted(one)), ...resuming];
    const rivals = action.acceptsLoss ? this.#up : [...this.#up, ...this.#resting];
    const lacksData = (one: Member): boolean =>
      (one.isUnfit === true && !action.acceptsLoss) ||
      rivals.some((other) => meet(one, other) && !other.isGivenUp && this.#waitsFor(one, other));
    const held = replicas.filter(lacksData);
    const candidates = replicas.filter((one) => !held.includes(one) && one.state !== 'silent');
    if (action.acceptsLoss) {
      for (const one of this.#resting.filter((other) =>
        candidates.some((candidate) => this.#waitsFor(candidate, other)),
      ))
        this.#steps.push({ kind: 'giveUp', node: one.id });
    } else {
      for (const one of this.#up.filter(({ isGivenUp }) => !isGivenUp)) {
        const isHeir = (other: Member): boolean =>
          (order.succeedsKilled(other, one) || order.covers(other, one)) && !order.isVetoed(other, one);
        const threats = candidates.filter((other) => meet(one, other) && !isHeir(other));
        // Say `one` is empty after FLUSHALL, and a stopped master is empty because it saved nothing. They are equal,
        // but that master would not keep the deleted keys from returning. So here only replication history counts.
        const keeps = (other: Member): boolean =>
          mayHaveData(one)
            ? order.covers(other, one) && !order.isVetoed(other, one)
            : order.descends(other, one);
        if (threats.length === 0 || this.#resting.some(keeps)) continue;
        for (const threat of threats) this.#backUp(one, threat);
      }
    }
    for (const { id } of held) this.#steps.push({ kind: 'hold', node: id });
    if (named !== undefined)
      for (const { id } of this.#up.filter(isDemoted))
        this.#steps.push({ kind: 'follow', node: id, other: named });
  }
}
