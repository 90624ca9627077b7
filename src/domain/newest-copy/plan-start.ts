import { chainOf, rootOf } from './chains';
import { type CopyOrder, changedLater } from './copy-order';
import type { Loss, Plan, Start, Step } from './decision';
import { electsReplicas, isServing, type Member, mayHaveKeys, type Shard } from './shard';

export const planStart = (shard: Shard, action: Start, order: CopyOrder): Plan =>
  new StartPlanner(shard, action, order).plan();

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
      follows !== undefined || copy.details?.history?.sync !== undefined || copy.reaches.length > 1;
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

  #withMaster(expected: Member): void {
    const { shard, action } = this;
    const isSettled = isServing(expected);
    const master = isSettled ? expected : this.#newest(expected);
    if (!isSettled) this.#checkAbsent(master, expected);

    const others = this.#starting.filter((one) => one !== master && one.follows === undefined);
    const demoted = others.filter((one) => one === expected || this.#shouldFollow(one, master));
    for (const one of this.#up.filter((other) => other !== master)) {
      const chain = chainOf(one, this.#up);
      const root = rootOf(one, this.#up);
      const isRedirected = electsReplicas(shard) || (master !== expected && one.state === 'running');
      const joins = isRedirected || chain.some((link) => link === master || demoted.includes(link));
      const source = joins ? master : root;
      const isAffected =
        !isSettled || chain.some((link) => this.#starts(link)) || (action.startsVoters && root !== master);
      if (source && source !== one && isAffected) this.#protect(one, source, master);
    }

    const changesRoles = master !== expected || master.follows !== undefined || demoted.length > 0;
    const couldLoseRace = shard.isWatched && this.#starting.length > 1;
    if (master !== expected && electsReplicas(shard) && this.#starts(master))
      for (const one of this.#running.filter(
        (other) => !isServing(other) && this.order.isNewer(master, other),
      ))
        this.#steps.push({ kind: 'hold', node: one.id });
    if (this.#starts(master) && (changesRoles || couldLoseRace))
      this.#steps.push({ kind: 'startFirst', node: master.id });
    if (master !== expected) this.#steps.push({ kind: 'promote', node: master.id, other: expected.id });
    else if (master.follows !== undefined) this.#steps.push({ kind: 'keepMaster', node: master.id });
    for (const one of others) {
      // Cluster nodes learn their roles from each other.
      if (demoted.includes(one) && shard.shape !== 'cluster')
        this.#steps.push({ kind: 'follow', node: one.id, other: master.id });
      else if (!electsReplicas(shard))
        this.#steps.push({ kind: 'secondMaster', node: one.id, other: master.id });
    }
    // Nothing would tell the clients of a hand-made pair about another master.
    const isPair = this.#up.length === 2 && !electsReplicas(shard) && !shard.savesRoles;
    if (isPair && demoted.includes(expected) && this.#starts(master))
      this.#steps.push({ kind: 'handOver', node: master.id, other: expected.id });
  }

  /** The node that has the most, among those that can become master before anything overwrites them. */
  #newest(expected: Member): Member {
    const { order } = this;
    let best = expected;
    for (const one of this.#up) {
      const isFree = (rootOf(one, this.#running) ?? one) === one || one.state === 'running';
      if (
        !isFree ||
        !this.#areRelated(one, expected) ||
        one.isGivenUp ||
        !mayHaveKeys(one) ||
        order.descends(best, one)
      )
        continue;
      // Comparing keys takes long, and an outdated file is rarely the better choice.
      const beatsStale =
        best.copy.kind === 'stale' &&
        (order.descends(one, best) ||
          (one.copy.kind !== 'stale' && !changedLater(best, one) && !order.covers(best, one)));
      const isLikelier = best !== expected && changedLater(one, best) && !order.covers(best, one);
      if (beatsStale || isLikelier || order.isNewer(one, best)) best = one;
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
    for (const { id } of this.#resting.filter(
      (one) => this.#areRelated(one, expected) && this.order.isNewer(one, master),
    )) {
      if (acceptsLoss) this.#steps.push({ kind: 'giveUp', node: id });
      else this.#losses.push({ kind: 'leftOut', node: id, other: expected.id });
    }
  }

  /** For a node that would start as a second master. Writes that it accepts until somebody demotes it are lost. */
  #shouldFollow(one: Member, master: Member): boolean {
    const isOutdated = one.copy.kind === 'stale' || one.exit === 'unknown' || !isServing(master);
    // A crash stays one, so that users can watch the sentinels demote the old master.
    if (electsReplicas(this.shard)) return isOutdated || one.exit === 'clean';
    // The user has set it up as a master, and it endangers no replica.
    const isLeftAlone =
      !one.hasConfigFile &&
      one.masterUntil !== undefined &&
      isServing(master) &&
      this.#up.every(({ follows }) => follows !== one.id);
    if (isLeftAlone) return false;
    // Without sentinels, nobody would discard the data of an old master, so that is left to the user.
    return (
      (isOutdated || one.masterUntil === undefined) &&
      this.#areRelated(one, master) &&
      this.order.covers(master, one)
    );
  }

  /** A node is going to copy the data of `source`. */
  #protect(one: Member, source: Member, master = source): void {
    const { order, action } = this;
    if (action.acceptsLoss || one.isGivenUp || order.covers(source, one) || order.covers(master, one)) return;
    // Its successor has been elected, and its clients have moved on.
    const hasFailedOver =
      one.exit === 'crash' && one.masterUntil !== undefined && source.id === this.shard.named;
    if (!action.comesBack && !hasFailedOver && order.isNewer(one, source))
      this.#losses.push({ kind: 'overwritten', node: one.id, other: source.id });
    else this.#backUp(one, source);
  }

  #backUp(one: Member, source: Member): void {
    const { order } = this;
    if (order.hasKeysOf(source, one) || this.#backedUp.some((other) => order.covers(other, one))) return;
    this.#backedUp.push(one);
    this.#steps.push({ kind: 'backUp', node: one.id, other: source.id });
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
      this.#starts(one) && one.follows === undefined && named !== undefined && shard.isWatched;
    const meet = (a: Member, b: Member): boolean =>
      a !== b && (action.startsVoters === true || this.#starts(a) || this.#starts(b));
    const resuming = this.#silent.filter(({ id }) => action.nodes.includes(id));
    const replicas = [...this.#up.filter((one) => one.follows !== undefined || isDemoted(one)), ...resuming];
    const rivals = action.acceptsLoss ? this.#up : [...this.#up, ...this.#resting];
    const lacksData = (one: Member): boolean =>
      (one.isUnfit === true && !action.acceptsLoss) ||
      rivals.some((other) => meet(one, other) && !other.isGivenUp && order.isNewer(other, one));
    const held = replicas.filter(lacksData);
    const candidates = replicas.filter((one) => !held.includes(one) && one.state !== 'silent');
    if (action.acceptsLoss) {
      for (const one of this.#resting.filter((other) =>
        candidates.some((candidate) => order.isNewer(other, candidate)),
      ))
        this.#steps.push({ kind: 'giveUp', node: one.id });
    } else {
      for (const one of this.#up.filter(({ isGivenUp }) => !isGivenUp)) {
        const threats = candidates.filter((other) => meet(one, other) && !order.covers(other, one));
        if (threats.length === 0 || this.#resting.some((other) => order.covers(other, one))) continue;
        for (const threat of threats) this.#backUp(one, threat);
      }
    }
    for (const { id } of held) this.#steps.push({ kind: 'hold', node: id });
    if (named !== undefined)
      for (const { id } of this.#up.filter(isDemoted))
        this.#steps.push({ kind: 'follow', node: id, other: named });
  }
}
