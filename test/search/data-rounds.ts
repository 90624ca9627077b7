import { errorMessage } from '../../src/core/model/failure';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../src/core/model/spec';
import { createHeadlessApplication } from '../../src/features';
import { removeTopologyResources } from '../../src/topologies/removal/remove-topology';
import { Fixture } from '../fixtures/fixture';
import { RoundTrip } from '../fixtures/generated-data/round-trip';
import { LAB_IMAGES } from '../lab/images';
import type { Say } from '../lab/say';

/** So many consecutive seeds share a topology. A hundred seeds cover every shape on every server. */
const SEEDS_PER_TOPOLOGY = 7;

const SHAPES = ['cluster', 'replication', 'sentinel'] as const;

function layoutOf(group: number, images: readonly string[]): [TopologyShape, string, Partial<Spec>] {
  const shape = SHAPES[group % SHAPES.length] ?? 'cluster';
  const image = images[group % images.length] ?? '';
  if (shape !== 'cluster') return [shape, image, { replicas: 1 }];
  return [
    shape,
    image,
    { replicasPerMaster: 0, extraConfig: image.includes('valkey:9') ? ['cluster-databases 16'] : [] },
  ];
}

/** Takes one generated data set after another through all operations. */
export class DataRounds {
  readonly #fixture = new Fixture();
  readonly #app = createHeadlessApplication(this.#fixture.monitor, 'search', '0.0.0');
  #current: { readonly group: number; readonly topology: TopologySnapshot } | undefined;

  constructor(private readonly images: readonly string[] = LAB_IMAGES) {}

  async passes(seed: number, verbose: boolean, say: Say): Promise<boolean> {
    const group = Math.floor(seed / SEEDS_PER_TOPOLOGY);
    const layout = layoutOf(group, this.images);
    const where = `${layout[0]} of ${layout[1]}`;
    let step = 'create';
    try {
      if (this.#current?.group !== group) await this.#discard();
      this.#current ??= { group, topology: await this.#fixture.create(await this.#fixture.spec(...layout)) };
      const trip = new RoundTrip(this.#app, this.#current.topology, seed, (line) => {
        step = line;
        if (verbose) say(`${seed} ${line}`);
      });
      const { keys, headroom, policy } = await trip.run();
      const limit =
        headroom === undefined
          ? 'no memory limit'
          : `${policy}, refused: ${trip.refused.join(', ') || 'nothing'}`;
      say(`data set ${seed} passed: ${where}; ${keys.length} keys; ${limit}`);
      return true;
    } catch (error) {
      say(`data set ${seed} FAILED: ${where}; ${step}: ${errorMessage(error)}`);
      say(`Again: npm run search -- --data --images ${this.images.join()} --seed ${seed} --rounds 1`);
      await this.#discard();
      return false;
    }
  }

  async #discard(): Promise<void> {
    if (this.#current) await removeTopologyResources(await this.#fixture.engine(), this.#current.topology.id);
    this.#current = undefined;
  }

  async close(): Promise<void> {
    await this.#discard();
    await this.#app.close();
  }
}
