import type { Persistence } from '../../../src/core/model/spec';
import type { Backup } from './backups';
import { areEqual, type Data, describeLoss, differences } from './data';
import { isWhole, judgeEnd } from './end';
import type { Finding } from './result';
import { describeStep, type Step } from './sequence';
import type { View } from './shard';

/** The data after some write, and what it was before. */
interface Version {
  readonly data: Data;
  readonly earlier?: Version;
}

/** The step at which something went wrong. Without an excuse, it is the product's fault. */
interface Cause {
  readonly step: number;
  readonly excuse: string | undefined;
}

interface Loss extends Cause {
  readonly expected: Data;
  readonly found: Data;
  /** Docker has made an outdated node the master, so there may be two copies of which only one can go on. */
  readonly mayBeForced: boolean;
}

/** Keeps account of the acknowledged writes and of the nodes that have them, and says who is to blame for a loss. */
export class Account {
  #version: Version = { data: new Map() };
  readonly #versions = [this.#version];
  /** What each node has in memory, or certainly has on disk if it is stopped. */
  readonly #copies = new Map<number, Data>();
  /** Outdated nodes whose promotion the product had no chance to block, and why. */
  readonly #unguarded = new Map<number, string>();
  /** Since when the serving master lacks writes. */
  #outdated: Cause | undefined;
  /** Since when no node certainly has them all. */
  #gone: Cause | undefined;
  #lastMaster = 0;
  readonly #formerMasters = new Set([0]);
  /** Copies of former masters that gave way to one with fewer than half as many keys, which is reason enough for a backup. */
  readonly #outweighing: Data[] = [];
  #view: View | undefined;
  #step = 0;
  #isForked = false;
  readonly #losses: Loss[] = [];
  readonly #findings: Finding[] = [];

  constructor(private readonly persistence: readonly Persistence[]) {}

  /**
   * Enters writes that the serving master has acknowledged.
   * @param served what it had before
   */
  enter(served: Data, change: (data: Data) => Data): void {
    // Until an outdated master has a write of its own, the newer copy can still take its place.
    if (!areEqual(change(served), served)) this.#rebase(served);
    this.#version = { data: change(this.#version.data), earlier: this.#version };
    this.#versions.push(this.#version);
  }

  /** Takes note of how the shard is after a step. */
  observe(index: number, step: Step, view: View): void {
    this.#step = index;
    this.#noteOutweighing(view);
    this.#noteCopies(step, view);
    this.#noteCauses(step, view);
    this.#view = view;
    const { running, serving } = view;
    if (serving) this.#lastMaster = serving.node;
    else this.#noteNeedlessHolds(view);
    if (
      serving &&
      isWhole(view, this.persistence.length) &&
      running.every(({ data }) => areEqual(data, serving.data))
    ) {
      this.#rebase(serving.data);
      this.#isForked = false;
    }
  }

  /**
   * Judges the sequence, after its last step.
   * @param said all that the product has printed
   */
  close(backups: readonly Backup[], said: string): Finding[] {
    this.#noteEnd();
    const keeps = ({ data }: Backup, { expected, found }: Loss): boolean =>
      !differences(expected, found).some((place) => differences(expected, data).includes(place));
    const judge = (loss: Loss): Finding => {
      const { step, excuse, expected, found, mayBeForced } = loss;
      const what = describeLoss(expected, found);
      const backup = backups.find((one) => keeps(one, loss) && said.includes(one.name));
      const kept = backup ? `${what}; kept in “${backup.name}”` : what;
      if (excuse) return { kind: 'excusedLoss', step, what: `${kept}; ${excuse}` };
      if (!backup) return { kind: 'silentLoss', step, what };
      if (mayBeForced)
        return { kind: 'excusedLoss', step, what: `${kept}; Docker had started an outdated master` };
      return { kind: 'backedUpLoss', step, what: kept };
    };
    const needless = backups
      .filter(({ data }) => !this.#outweighing.some((copy) => areEqual(copy, data)))
      .filter(
        (backup) => this.#isSuperseded(backup.data) && !this.#losses.some((loss) => keeps(backup, loss)),
      )
      .map(
        ({ name }): Finding => ({
          kind: 'needlessBackup',
          step: this.#step,
          what: `“${name}” has only writes that the master has or has superseded`,
        }),
      );
    return [...this.#losses.map(judge), ...this.#findings, ...needless];
  }

  #isCurrent(data: Data | undefined): boolean {
    return areEqual(data, this.#version.data);
  }

  #isSuperseded(data: Data): boolean {
    for (let version: Version | undefined = this.#version; version; version = version.earlier)
      if (areEqual(version.data, data)) return true;
    return false;
  }

  #noteOutweighing({ running, serving }: View): void {
    for (const { node, data, isMaster } of running) {
      const old = this.#copies.get(node);
      if (old && this.#formerMasters.has(node) && node !== serving?.node && 2 * data.size < old.size)
        this.#outweighing.push(old);
      if (isMaster) this.#formerMasters.add(node);
    }
  }

  #noteCopies(step: Step, { running }: View): void {
    for (const [node, persistence] of this.persistence.entries()) {
      const data = running.find((one) => one.node === node)?.data;
      const isKilled = step.by === 'docker' && step.command === 'kill' && step.nodes.includes(node);
      if (data) this.#copies.set(node, data);
      // A killed server's append-only file is complete, since each step waits until its buffer is empty.
      else if (persistence === 'none' || (persistence === 'rdb' && isKilled)) this.#copies.delete(node);
      if (!data || this.#isCurrent(data)) this.#unguarded.delete(node);
      else if (
        step.by === 'docker' &&
        step.nodes.some((one) => one === node || one === this.#view?.serving?.node)
      )
        this.#unguarded.set(node, `node ${node} was outdated after ${describeStep(step)}`);
    }
  }

  #noteCauses(step: Step, { running, serving }: View): void {
    // Clients may not find it, but its replicas copy it.
    const unguardedMaster = running.find(({ node, isMaster }) => isMaster && this.#unguarded.has(node));
    const unguarded = this.#unguarded.get((serving ?? unguardedMaster)?.node ?? -1);
    if ([...this.#copies.values()].some((copy) => this.#isCurrent(copy))) this.#gone = undefined;
    else if (!this.#gone) {
      const byDocker = step.by === 'docker' ? `${describeStep(step)} took the last copy` : unguarded;
      const isOurs = step.by === 'us' || (this.#outdated && !this.#outdated.excuse);
      this.#gone = { step: this.#step, excuse: isOurs ? undefined : byDocker };
    }
    if (!serving) return;
    if (this.#isCurrent(serving.data)) this.#outdated = undefined;
    else if (!this.#outdated) {
      const isPromotedByUs = step.by === 'us' && step.command === 'failover';
      const excuse = this.#gone?.excuse ?? (isPromotedByUs ? undefined : unguarded);
      this.#outdated = { step: this.#step, excuse };
      const what = `node ${serving.node} serves outdated data: ${describeLoss(this.#version.data, serving.data)}`;
      if (!excuse) this.#findings.push({ kind: 'outdatedMaster', step: this.#step, what });
    }
  }

  #noteNeedlessHolds({ running }: View): void {
    const master = this.#lastMaster;
    if (running.some(({ node }) => node === master) || this.#outdated) return;
    for (const { node, isHeld, data } of running) {
      const what = `node ${node} is held, although it has the same data as the stopped master ${master}`;
      if (isHeld && this.#isCurrent(data) && !this.#findings.some((finding) => finding.what === what))
        this.#findings.push({ kind: 'needlessHold', step: this.#step, what });
    }
  }

  #noteEnd(): void {
    if (!this.#view) return;
    const { running, serving } = this.#view;
    const holders = [...this.#copies].flatMap(([node, copy]) => (this.#isCurrent(copy) ? [node] : []));
    this.#findings.push(...judgeEnd(this.#step, this.#view, this.persistence.length, holders));
    const left = serving ?? running[0];
    if (holders.length === 0 && left) this.#rebase(left.data);
  }

  /** Gives up the writes that the surviving data lacks, so that the later steps are judged on their own. */
  #rebase(found: Data): void {
    if (this.#isCurrent(found)) return;
    const cause = this.#gone ?? this.#outdated ?? { step: this.#step, excuse: undefined };
    const mayBeForced = this.#isForked || this.#outdated?.excuse !== undefined;
    this.#losses.push({ ...cause, expected: this.#version.data, found, mayBeForced });
    this.#isForked ||= cause.excuse !== undefined;
    this.#version = this.#versions.findLast(({ data }) => areEqual(data, found)) ?? { data: found };
    this.#gone = undefined;
    this.#outdated = undefined;
  }
}
