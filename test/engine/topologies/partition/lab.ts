import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { existing } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Shape, Spec } from '../../../../src/core/model/spec';
import { containerOf } from '../../../../src/core/model/topology';
import { withLoaded } from '../../../../src/topologies/backup/restore/loaded-server';
import {
  type HealOutcome,
  proposeHeal,
  proposePartition,
} from '../../../../src/topologies/partition/partition';
import { removeByLabel } from '../../../../src/topologies/removal/remove-topology';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { quickFailover, work } from '../../../fixtures/fixture';

/** Its slot belongs to the first master of a cluster. */
export const KEY = 'b';

export const QUICK: Readonly<Record<Shape, Partial<Spec>>> = {
  replication: {},
  sentinel: quickFailover(1500),
  cluster: { nodeTimeoutMs: 2000 },
};

/** A client with one connection to a published port, which it never opens again. */
export function connect(node: NodeSnapshot): Redis {
  const redis = new Redis(existing(containerOf(node).publishedPort), '127.0.0.1', {
    enableReadyCheck: false,
    retryStrategy: () => null,
  });
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** Increments {@link KEY} on one connection, until that ends. */
export class Writer {
  /** The last value that was acknowledged. */
  last = 0;
  readonly #redis: Redis;
  readonly #running: Promise<void>;

  constructor(node: NodeSnapshot) {
    this.#redis = connect(node);
    this.#running = this.#run();
  }

  get isConnected(): boolean {
    return this.#redis.status !== 'end';
  }

  async stop(): Promise<number> {
    if (this.isConnected) await Promise.allSettled([this.#redis.quit()]);
    await this.#running;
    return this.last;
  }

  async #run(): Promise<void> {
    while (this.isConnected) {
      // A refusal is no acknowledgment.
      this.last = await this.#redis.incr(KEY).catch(() => this.last);
      await sleep(2);
    }
  }
}

export class PartitionLab extends AppFixture {
  /** Creates a topology that goes with its backups after the test. */
  async up(shape: Shape, image: string, changes: Partial<Spec> = {}): Promise<TopologySnapshot> {
    const topology = await this.create(
      await this.spec(shape, image, { ...QUICK[shape], ...changes } as Partial<Spec>),
    );
    onTestFinished(async () => {
      await removeByLabel(await this.engine(), topology.id);
      await deleteBackupsOf(this.app, topology);
      expect(await this.leftovers(topology.id)).toEqual([]);
    }, 60_000);
    return topology;
  }

  async partition(id: string, ...nodes: readonly Pick<NodeSnapshot, 'name'>[]): Promise<void> {
    const names = nodes.map(({ name }) => name);
    await proposePartition(this.app, await this.monitor.query(id), names).run(work());
  }

  async heal(id: string, operation = work()): Promise<HealOutcome> {
    return proposeHeal(this.app, await this.monitor.query(id)).run(operation);
  }

  /** The value of {@link KEY} in a backup, as a server loads it. */
  async savedValue(name: string | undefined, { spec }: TopologySnapshot): Promise<number> {
    const engine = await this.engine();
    const backup = existing((await listBackups(engine)).saved.find((one) => one.name === name));
    return withLoaded(
      engine,
      { image: existing(spec).image, modules: [] },
      backup,
      work().signal,
      async ([server]) => Number(await existing(server).connection.run(['GET', KEY])),
    );
  }
}
