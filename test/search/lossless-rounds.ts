import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure } from '../../src/core/model/failure';
import type { TopologyShape } from '../../src/core/model/spec';
import { render } from '../../src/core/model/text';
import { createHeadlessApplication } from '../../src/features';
import { deleteBackupsOf } from '../fixtures/backups';
import { Fixture, work } from '../fixtures/fixture';
import { pickOne, randomNumbers } from '../lab/random';
import { messageOf, type Say } from '../lab/say';
import { OPERATIONS } from './operations';
import { type OperationKind, planRound } from './plan-round';
import { lacking } from './recover';
import { WindowProcess } from './window-process';
import { Writers } from './writers';

/** Those that occur twice are twice as frequent. */
const EVERYWHERE: readonly OperationKind[] = [
  ...(['failover', 'failover', 'failover', 'restart', 'restart', 'stop'] as const),
  ...(['add', 'remove', 'backup', 'restore'] as const),
];

const LOSSLESS: Readonly<Record<TopologyShape, readonly OperationKind[]>> = {
  replication: EVERYWHERE,
  sentinel: EVERYWHERE,
  cluster: [...EVERYWHERE, 'reshard', 'rebalance', 'drain'],
};

/** Creating a topology takes longer than a sequence, so this many share one. */
const PER_TOPOLOGY = 8;

/** Every node is polled in this time. ms */
const POLLED_MS = 1200;

const SETTLED_MS = 60_000;

/** Sequences of our own operations under writes, of which a window that watches them must report no loss. */
export class LosslessRounds {
  #scene: Scene | undefined;

  constructor(private readonly images: readonly string[]) {}

  async passes(seed: number, verbose: boolean, say: Say): Promise<boolean> {
    const scene = this.#scene ?? new Scene(seed, this.images);
    this.#scene = scene;
    const began = Date.now();
    const course: string[] = [];
    const problems = await scene
      .run(seed, (line) => {
        course.push(line);
        if (verbose) say(`${seed} ${line}`);
      })
      .catch((error: unknown) => [messageOf(error)]);
    const passed = problems.length === 0;
    const seconds = Math.round((Date.now() - began) / 1000);
    say(`lossless ${seed} ${passed ? 'passed' : 'FAILED'} in ${seconds} s: ${scene.setup}; ${course[0]}`);
    const again = `Again: npm run search -- --lossless --images ${this.images.join()} --seeds ${scene.seeds.join()}`;
    if (!passed) say([...course, ...problems, again].join('\n'));
    if (!passed || scene.seeds.length === PER_TOPOLOGY) await this.close();
    return passed;
  }

  async close(): Promise<void> {
    await this.#scene?.remove();
    this.#scene = undefined;
  }
}

/** One topology, the window that watches it, and another one. */
class Scene {
  /** Of the sequences so far. The first has chosen the topology. */
  readonly seeds: number[] = [];
  readonly setup: string;
  readonly #plan;
  readonly #fixture = new Fixture();
  readonly #app = createHeadlessApplication(this.#fixture.monitor, 'the search', '1.1.0');
  readonly #other = new WindowProcess((told) => told.kind === 'chose' && this.#hear(`  ${told.words}`));
  #hear = (_line: string): void => {};
  #id: string | undefined;

  constructor(seed: number, images: readonly string[]) {
    this.#plan = planRound(seed, images);
    this.setup = `${this.#plan.shape} of ${this.#plan.image}, ${this.#plan.changes.persistence}`;
  }

  /** @returns what was wrong */
  async run(seed: number, hear: (line: string) => void): Promise<string[]> {
    this.seeds.push(seed);
    this.#hear = hear;
    const random = randomNumbers(~seed);
    const isBusy = random() < 0.6;
    const length = 1 + Math.floor(random() * 2);
    const kinds = Array.from({ length }, () => pickOne(LOSSLESS[this.#plan.shape], random()) ?? 'failover');
    hear(`${isBusy ? 'busy' : 'quiet'}: ${kinds.join(', ')}`);
    const id = this.#id ?? (await this.#create());
    const writers = new Writers(this.#fixture.monitor, id, 1);
    try {
      for (const kind of kinds) {
        // The time until the next poll varies, and so do the writes that it finds.
        writers.goOn();
        await sleep(100 + random() * 1000);
        if (!isBusy) await writers.rest();
        hear(`${kind}: ${await this.#operate(kind, id, random)}`);
        await this.#fixture.see(id, 'that it has settled', SETTLED_MS, (topology) => !lacking(topology));
      }
      await sleep(POLLED_MS);
    } finally {
      await writers.rest();
    }
    // A restore deletes the writes since its backup.
    const missing = kinds.includes('restore') ? [] : await writers.missing(writers.written.keys());
    const losses = await this.#app.activity.findLosses(id);
    return [
      ...losses.map(({ what }) => `reported: ${render(what)}`),
      ...(missing.length > 0 ? [`${missing.length} acknowledged writes are missing`] : []),
    ];
  }

  async remove(): Promise<void> {
    await this.#other.kill();
    if (this.#id) await deleteBackupsOf(this.#app, this.#fixture.get(this.#id));
    await this.#fixture.dispose();
    await this.#app.close();
  }

  async #create(): Promise<string> {
    const { shape, image, changes } = this.#plan;
    // The fixture's long timeouts stay, so that a busy machine causes no election.
    const size = shape === 'cluster' ? { replicasPerMaster: 1 } : { replicas: 2 };
    const spec = await this.#fixture.spec(shape, image, {
      persistence: changes.persistence ?? 'aof',
      ...size,
    });
    const { id } = await this.#fixture.create(spec);
    this.#id = id;
    this.#fixture.monitor.setViewing('search', id);
    return id;
  }

  /** Runs it in the window that watches, or in the other one. @returns how it ended */
  async #operate(kind: OperationKind, id: string, random: () => number): Promise<string> {
    const seed = Math.floor(random() * 2 ** 31);
    if (random() < 0.5) {
      const { outcome, words } = await this.#other.operate(kind, id, seed);
      if (outcome !== 'done' && outcome !== 'refused') throw new Error(`${kind}: ${outcome}: ${words}`);
      await this.#fixture.monitor.relistTopologies();
      return `${outcome} in another window: ${words}`;
    }
    const chose = (words: string): void => this.#hear(`  ${words}`);
    const window = { app: this.#app, operation: work(), random: randomNumbers(seed), chose, takes() {} };
    try {
      return `done: ${await OPERATIONS[kind](window, this.#fixture.get(id))}`;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return `refused: ${errorMessage(error)}`;
    }
  }
}
