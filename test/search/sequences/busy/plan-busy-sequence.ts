import type { Persistence } from '../../../../src/core/model/spec';
import { Dice, type Weighted } from '../dice';
import { SEQUENCE_IMAGES } from '../plan-sequence';
import type { OurStep, Sequence, Setup, Step } from '../sequence';

/** Longer than an append-only file may lag, so that a crash cannot excuse all writes of this time. ms */
const LONG_MS = 3000;

/** How long before an election a start acts. Most are aimed at the second in which the master returns too late to stop it. ms */
const LEADS: Weighted<number> = Array.from({ length: 50 }, (_, i) => 100 * i - 2000).map((ms) => [
  ms >= 900 && ms <= 2000 ? 6 : 1,
  ms,
]);

/** How a node goes down: by our `stop` or `kill`, or by Docker's `stop`, `kill` or `rm -f`. */
type Ending = 'stop' | 'kill' | 'dockerStop' | 'dockerKill' | 'remove';

const ENDINGS = {
  stop: { by: 'us', command: 'stop' },
  kill: { by: 'us', command: 'kill' },
  dockerStop: { by: 'docker', command: 'stop' },
  dockerKill: { by: 'docker', command: 'kill' },
  remove: { by: 'docker', command: 'rm' },
} as const;

export function planBusySequence(seed: number, images: readonly string[] = SEQUENCE_IMAGES): Sequence {
  const dice = new Dice(seed);
  const setup = planSetup(dice, images);
  return { seed, setup, steps: new Planner(dice, setup).steps() };
}

function planSetup(dice: Dice, images: readonly string[]): Setup {
  const shape = dice.named({ sentinel: 12, replication: 4, cluster: 4 });
  const origin = dice.named({ ours: 7, 'hand-made': 3 });
  // Each replica of a cluster of ours costs three servers.
  const nodes = dice.chance({ sentinel: 0.3, replication: 0.5, cluster: 0.1 }[shape]) ? 3 : 2;
  const persistence: Persistence = dice.named({ aof: 15, rdb: 3, none: 2 });
  return {
    ...{ shape, origin, image: dice.one(images) },
    persistence: Array.from({ length: nodes }, () => persistence),
    ...(dice.chance(0.15) && { logging: 'loglevel warning' as const }),
    ...(shape === 'sentinel' && dice.chance(0.3) && { sentinels: 3 }),
    workload: dice.named({ everything: 6, counters: 2, functions: 2 }),
    ...(origin === 'ours' && dice.chance(0.35) && { usesLibrary: true as const }),
  };
}

/**
 * Strings episodes together. Each begins and ends with all nodes running and a known master, so that what one leaves
 * behind meets the next. If a command is refused, the steps that are then impossible are skipped.
 */
class Planner {
  readonly #steps: Step[] = [{ by: 'time', ms: 500 }];
  /** The nodes that the product has ended, and about which it may have kept a note. */
  readonly #noted = new Set<number>();
  readonly #elects: boolean;
  #master = 0;

  constructor(
    private readonly dice: Dice,
    private readonly setup: Setup,
  ) {
    this.#elects = setup.shape !== 'replication';
  }

  steps(): Step[] {
    // A drain leaves the shard without a part to play, so it comes last.
    const drains = this.setup.shape === 'cluster' && this.dice.chance(0.6);
    const length = this.dice.one(drains ? [1, 4] : [5, 7, 9]);
    while (this.#steps.length < length)
      this.dice.weighted([
        [5, () => this.#replaceMaster()],
        [this.#elects ? 6 : 0, () => this.#raceElection()],
        [this.#noted.has(this.#master) ? 14 : 3, () => this.#outdateReplica()],
        [2, () => this.#bounce()],
        [2, () => this.#restart()],
        [this.setup.shape === 'cluster' ? 12 : 5, () => this.#pauseMaster()],
        [3, () => this.#pauseReplica()],
        [5, () => this.#restore()],
      ])();
    if (drains) this.#steps.push({ by: 'us', command: 'drain', nodes: [this.#master] });
    const last = this.#steps.at(-1);
    if (last?.by === 'us' && last.command === 'start' && last.nodes.length === 0) this.#steps.pop();
    return [...this.#steps, { by: 'us', command: 'start', nodes: [], waits: true }];
  }

  get #replicas(): number[] {
    return this.setup.persistence.flatMap((_, node) => (node === this.#master ? [] : [node]));
  }

  #replaceMaster(): void {
    const old = this.#master;
    this.#end([old], { stop: 2, kill: 6, dockerStop: 1, dockerKill: 2, remove: 1 });
    this.#replace();
    this.#perhapsSave();
    this.#perhapsRepair();
    this.#us('start', old);
    this.#failOver(this.dice.chance(0.7) ? old : this.#someNode());
  }

  #replace(): void {
    const nodes = [this.dice.one(this.#replicas)];
    this.#steps.push(
      this.#elects ? { by: 'election' } : { by: 'us', command: 'failover', nodes, confirms: true },
    );
  }

  #raceElection(): void {
    this.#end([this.#master], { stop: 0.5, kill: 6, dockerStop: 0, dockerKill: 3, remove: 0.5 });
    this.#steps.push({
      by: 'us',
      command: 'start',
      nodes: [this.#master],
      beforeElectionMs: this.dice.weighted(LEADS),
    });
    this.#failOver(this.#master);
  }

  /** The master goes down with writes that a stopped replica lacks, and that replica comes back first. */
  #outdateReplica(): void {
    const replica = this.dice.one(this.#replicas);
    const isAlone = this.#replicas.length === 1 || this.dice.chance(0.7);
    this.#end(isAlone ? this.#replicas : [replica], {
      stop: 6,
      kill: 1,
      dockerStop: 1,
      dockerKill: 1,
      remove: 1,
    });
    this.#perhapsSave();
    this.#steps.push({ by: 'time', ms: LONG_MS });
    const remove = this.#noted.has(this.#master) ? 10 : 3;
    this.#end([this.#master], { stop: 2, kill: 2, dockerStop: 1, dockerKill: 1, remove });
    this.#us('start', replica);
    this.#perhapsRepair();
    if (this.#elects) this.#steps.push({ by: 'election' });
    this.#us('start');
    if (!isAlone) this.#failOver(this.#master);
  }

  /** Nodes go down, and come back before any election. */
  #bounce(): void {
    const nodes = this.dice.one([[this.#master], [this.#someNode()], [this.#master, ...this.#replicas]]);
    this.#end(nodes, { stop: 2, kill: 2, dockerStop: 1, dockerKill: 2, remove: 2 });
    this.#perhapsRepair();
    this.#us('start', ...nodes);
    this.#failOver(this.#master);
  }

  #restart(): void {
    if (this.dice.chance(0.4)) this.#failOver(this.dice.one(this.#replicas));
    this.#us('restart', ...this.dice.one([[this.#master], [this.#master], [this.#someNode()], []]));
    this.#failOver(this.#master);
  }

  #pauseMaster(): void {
    this.#whilePaused(this.#master, (waker) => {
      // Without voters, nobody but us would tell the old master that it was replaced.
      if ((this.#elects || waker === 'us') && this.dice.chance(0.7)) this.#replace();
      else this.#steps.push({ by: 'time', ms: 500 });
    });
    this.#failOver(this.dice.chance(0.3) ? this.#someNode() : this.#master);
  }

  #pauseReplica(): void {
    const master = this.#master;
    this.#whilePaused(this.dice.one(this.#replicas), () => {
      // Otherwise the replica finds the writes in its socket when it wakes.
      const isBehind = this.dice.chance(0.7);
      if (isBehind) this.#steps.push({ by: 'timeout' });
      this.#steps.push({ by: 'time', ms: isBehind ? LONG_MS : 500 });
      this.#end([master], { stop: 4, kill: 2, dockerStop: 0, dockerKill: 1, remove: 1 });
    });
    if (this.#elects && this.dice.chance(0.8)) this.#steps.push({ by: 'election' });
    this.#us('start', master);
    this.#failOver(master);
  }

  /** Whoever has paused the node, anybody may wake it. */
  #whilePaused(node: number, meanwhile: (waker: 'us' | 'docker') => void): void {
    const waker = this.dice.named({ us: 7, docker: 3 });
    this.#steps.push({ by: this.dice.named({ us: 6, docker: 4 }), command: 'pause', nodes: [node] });
    meanwhile(waker);
    if (waker === 'us') this.#perhapsRepair();
    this.#steps.push({ by: waker, command: 'unpause', nodes: [node] });
  }

  /** A replica that is stopped meanwhile comes back with more data than its master has. */
  #restore(): void {
    const stopped = this.dice.chance(0.2) ? [this.dice.one(this.#replicas)] : [];
    const canceledAfter = this.dice.weighted<OurStep['canceledAfter']>([
      [4, undefined],
      [4, 'deletion'],
      [2, this.dice.one([500, 1000, 1500, 2000, 3000])],
    ]);
    this.#steps.push({ by: 'us', command: 'backup', nodes: [] });
    if (stopped.length > 0) this.#end(stopped, { stop: 2, kill: 1, dockerStop: 1, dockerKill: 1, remove: 0 });
    this.#steps.push({
      by: 'us',
      command: 'restore',
      nodes: [],
      confirms: true,
      ...(canceledAfter && { canceledAfter }),
    });
    if (stopped.length > 0) this.#us('start', ...stopped);
  }

  /** If it brings the nodes back, the step that would have done so is skipped. */
  #perhapsRepair(): void {
    if (this.dice.chance(0.3)) this.#steps.push({ by: 'us', command: 'repair', nodes: [], confirms: true });
  }

  #perhapsSave(): void {
    const kind = this.setup.persistence.includes('aof') ? 'rewrite' : 'snapshot';
    if (this.dice.chance(0.25))
      this.#steps.push({ by: 'client', work: [{ kind, everywhere: this.dice.chance(0.4) }] });
  }

  #someNode(): number {
    return this.dice.one([this.#master, ...this.#replicas]);
  }

  #end(nodes: readonly number[], weights: Readonly<Record<Ending, number>>): void {
    const ending = ENDINGS[this.dice.named(weights)];
    this.#steps.push({ ...ending, nodes });
    if (ending.by === 'us') for (const node of nodes) this.#noted.add(node);
  }

  #us(command: 'start' | 'restart', ...nodes: number[]): void {
    this.#steps.push({ by: 'us', command, nodes });
  }

  /** Also makes certain who the master is, at no cost if this node is it already. */
  #failOver(node: number): void {
    this.#steps.push({ by: 'us', command: 'failover', nodes: [node] });
    this.#master = node;
  }
}
