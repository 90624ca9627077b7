import type { Persistence } from '../../../src/core/model/spec';
import { Dice, type Weighted } from './dice';
import type { Sequence, Setup, Step, Work } from './sequence';
import type { WriteKind } from './writes';

export const SEQUENCE_IMAGES = [
  'redis:7.0',
  'redis:8.0',
  'redis:8.8',
  'valkey/valkey:8.1',
  'valkey/valkey:9.1',
] as const;

export function planSequence(seed: number, images: readonly string[] = SEQUENCE_IMAGES): Sequence {
  const dice = new Dice(seed);
  const setup = planSetup(dice, images);
  return { seed, setup, steps: new Planner(dice, setup).steps() };
}

function planSetup(dice: Dice, images: readonly string[]): Setup {
  const shape = dice.named({ sentinel: 5, replication: 3, cluster: 2 });
  const origin = dice.named({ ours: 3, 'hand-made': 2 });
  // Each replica of a cluster of ours costs three servers.
  const nodes = dice.chance({ sentinel: 0.35, replication: 0.65, cluster: 0.2 }[shape]) ? 3 : 2;
  const anyPersistence = (): Persistence => dice.named({ aof: 13, rdb: 4, none: 3 });
  const usual = anyPersistence();
  const isMixed = origin === 'hand-made' && dice.chance(0.25);
  // A topology of ours cannot have a log file.
  const quiet = origin === 'ours' || dice.chance(0.4) ? 'loglevel warning' : 'logfile server.log';
  const logging = dice.chance(0.35) ? quiet : undefined;
  return {
    ...{ shape, origin, image: dice.one(images) },
    persistence: Array.from({ length: nodes }, () => (isMixed ? anyPersistence() : usual)),
    ...(logging && { logging }),
  };
}

/**
 * Chooses each step by what the earlier ones have probably led to, and prefers those that leave copies of different ages.
 * A wrong guess does no harm: a step that is not possible is skipped.
 */
class Planner {
  readonly #steps: Step[] = [];
  readonly #nodes: readonly number[];
  readonly #stopped = new Set<number>();
  readonly #outdated = new Set<number>();
  #master = 0;
  /** The master that the last step has replaced. */
  #demoted: number | undefined;
  #writes = 0;
  /** Programs repeat themselves: this is the write with which the client's work mostly ends. */
  readonly #habit: WriteKind;
  readonly #databases: readonly number[];
  readonly #dockerShare: number;

  constructor(
    private readonly dice: Dice,
    private readonly setup: Setup,
  ) {
    this.#nodes = setup.persistence.map((_, i) => i);
    this.#habit = dice.named({ job: 4, count: 4, keys: 1, delete: 1, expire: 1 });
    this.#databases = setup.shape !== 'cluster' && dice.chance(0.3) ? [0, 0, 3] : [0];
    this.#dockerShare = dice.one([0, 0, 0.3, 0.6]);
  }

  steps(): Step[] {
    const first = this.#databases.includes(3) ? [this.#write('keys', 3)] : [];
    // Deletes and expiry need keys to work on.
    if (['delete', 'expire'].includes(this.#habit) || this.dice.chance(0.3))
      first.push(this.#write('keys', 0));
    this.#steps.push({ by: 'client', work: [...first, this.#write(this.#habit, 0)] });
    const length = this.dice.one([6, 7, 8, 9]);
    while (this.#steps.length < length) {
      const choices = this.#stopped.has(this.#master) ? this.#withoutMaster() : this.#withMaster();
      this.#demoted = undefined;
      this.dice.weighted(choices)();
    }
    // Only an election shows that a promotion block is missing.
    if (this.#isElectionDue) this.#elect();
    return [...this.#steps, { by: 'us', command: 'start', nodes: [], waits: true }];
  }

  get #runningReplicas(): number[] {
    return this.#nodes.filter((node) => node !== this.#master && !this.#stopped.has(node));
  }

  get #stoppedReplicas(): number[] {
    return [...this.#stopped].filter((node) => node !== this.#master);
  }

  get #isElectionDue(): boolean {
    if (this.setup.shape === 'replication' || this.#steps.at(-1)?.by === 'election') return false;
    return this.#stopped.has(this.#master) && this.#runningReplicas.length > 0;
  }

  #withMaster(): Weighted<() => void> {
    const [running, stopped, demoted] = [this.#runningReplicas, this.#stoppedReplicas, this.#demoted];
    const hasOutdated = stopped.some((node) => this.#outdated.has(node));
    const [hasRunning, hasStopped] = [Number(running.length > 0), Number(stopped.length > 0)];
    const mayWrite = Number(this.#steps.at(-1)?.by !== 'client');
    return [
      [mayWrite * (hasStopped && !hasOutdated ? 14 : 3), () => this.#work()],
      [hasRunning * (hasStopped ? 1.5 : 9), () => this.#stop([this.dice.one(running)])],
      [hasOutdated ? 7 : 2, () => this.#stop([this.#master])],
      [hasStopped * (hasOutdated ? 1.5 : 0.5), () => this.#start([this.dice.one(stopped)])],
      [hasRunning * (demoted === undefined ? 3 + 5 * hasStopped : 0.5), () => this.#failOver(running)],
      [demoted === undefined ? 0 : 14, () => this.#restart(demoted ?? 0)],
      [1.2, () => this.#restart(this.dice.one([this.#master, this.#master, ...running]))],
      [hasRunning * 0.4, () => this.#stop([this.#master, ...running])],
      [0.4, () => this.#restartEverything()],
    ];
  }

  #withoutMaster(): Weighted<() => void> {
    const [running, stopped] = [this.#runningReplicas, this.#stoppedReplicas];
    const [hasRunning, hasStopped] = [Number(running.length > 0), Number(stopped.length > 0)];
    const hasCurrent = running.some((node) => !this.#outdated.has(node));
    return [
      [this.#isElectionDue ? 12 : 0, () => this.#elect()],
      [hasStopped * (hasRunning ? 3 : 10), () => this.#start([this.dice.one(stopped)])],
      [hasRunning ? 3 : 1, () => this.#start([this.#master])],
      [hasStopped * 0.7, () => this.#start([...this.#stopped].sort())],
      [hasRunning * (hasCurrent ? 3 : 0.5), () => this.#stop([this.dice.one(running)])],
      [hasRunning * 0.7, () => this.#restart(this.dice.one(running))],
      [hasRunning * 0.7, () => this.#failOver(running)],
      // Only an outdated replica that was wrongly elected would accept this.
      [this.#steps.at(-1)?.by === 'election' ? 2 : 0, () => this.#work()],
    ];
  }

  #write(kind: WriteKind, db = this.dice.one(this.#databases)): Work {
    return { kind, db, number: ++this.#writes };
  }

  #work(): void {
    const { dice } = this;
    const any = (): Work =>
      this.#write(
        dice.named({ keys: 4, count: 3, job: 1, overwrite: 1, delete: 2, expire: 2, persist: 1, flush: 1 }),
      );
    const hasAof = this.setup.persistence.includes('aof');
    const work = Array.from({ length: dice.one([0, 1, 1, 1, 2]) }, any);
    if (dice.chance(0.6)) {
      const kind = dice.chance(hasAof ? 0.85 : 0) ? 'rewrite' : 'snapshot';
      work.push({ kind, everywhere: dice.chance(0.4) });
    }
    if (!work.some((one) => 'db' in one) || dice.chance(0.65)) work.push(this.#write(this.#habit, 0));
    this.#steps.push({ by: 'client', work });
    if (!this.#stopped.has(this.#master)) for (const node of this.#stopped) this.#outdated.add(node);
  }

  #stop(nodes: readonly number[]): void {
    if (this.dice.chance(this.#dockerShare))
      this.#steps.push({ by: 'docker', command: this.dice.named({ stop: 2, kill: 1 }), nodes });
    else this.#steps.push({ by: 'us', command: 'stop', nodes });
    for (const node of nodes) this.#stopped.add(node);
  }

  #start(nodes: readonly number[]): void {
    // Rarer than Docker's stop, since little can be asked of the product after it.
    this.#steps.push({
      by: this.dice.chance(this.#dockerShare / 2) ? 'docker' : 'us',
      command: 'start',
      nodes,
    });
    for (const node of nodes) this.#stopped.delete(node);
    if (!this.#stopped.has(this.#master))
      for (const node of this.#runningReplicas) this.#outdated.delete(node);
  }

  #restart(node: number): void {
    const by = this.dice.chance(this.#dockerShare) ? 'docker' : 'us';
    this.#steps.push({ by, command: 'restart', nodes: [node] });
  }

  #restartEverything(): void {
    for (const command of this.dice.one([['restart'], ['stop', 'start']] as const))
      this.#steps.push({ by: 'us', command, nodes: [] });
    this.#stopped.clear();
    this.#outdated.clear();
  }

  #failOver(replicas: readonly number[]): void {
    const node = this.dice.one(replicas);
    this.#steps.push({ by: 'us', command: 'failover', nodes: [node] });
    if (this.#stopped.has(this.#master)) return;
    this.#demoted = this.#master;
    this.#master = node;
  }

  #elect(): void {
    this.#steps.push({ by: 'election' });
    this.#master = this.#runningReplicas.find((node) => !this.#outdated.has(node)) ?? this.#master;
  }
}
