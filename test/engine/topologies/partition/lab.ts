import { setTimeout as sleep } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { withLoadedBackupServers } from '../../../../src/topologies/backup/restore/loaded-server';
import {
  type HealOutcome,
  proposeHeal,
  proposePartition,
} from '../../../../src/topologies/partition/partition';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { quickFailover, work } from '../../../fixtures/fixture';
import { replicasOf } from '../../../fixtures/shards';

/** Its slot belongs to the first master of a cluster. */
export const KEY = 'b';

export const QUICK: Readonly<Record<TopologyShape, Partial<Spec>>> = {
  replication: {},
  sentinel: quickFailover(1500),
  cluster: { nodeTimeoutMs: 2000 },
};

/** A client with one connection to a published port, which it never opens again. */
export function connect(node: NodeSnapshot, access: RedisOptions = {}): Redis {
  const redis = new Redis(requireTopologyExists(requireContainer(node).publishedPort), '127.0.0.1', {
    ...access,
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
  refusals = 0;
  readonly #redis: Redis;
  readonly #running: Promise<void>;

  constructor(node: NodeSnapshot, access?: RedisOptions) {
    this.#redis = connect(node, access);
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
      try {
        this.last = await this.#redis.incr(KEY);
      } catch {
        this.refusals++;
      }
      await sleep(2);
    }
  }
}

export class PartitionLab extends AppFixture {
  /** Creates a topology that goes with its backups after the test. */
  async up(shape: TopologyShape, image: string, changes: Partial<Spec> = {}): Promise<TopologySnapshot> {
    const topology = await this.create(
      await this.spec(shape, image, { ...QUICK[shape], ...changes } as Partial<Spec>),
    );
    onTestFinished(async () => {
      await removeTopologyResources(await this.engine(), topology.id);
      await deleteBackupsOf(this.app, topology);
      expect(await this.leftovers(topology.id)).toEqual([]);
    }, 60_000);
    return topology;
  }

  async partition(id: string, ...nodes: readonly Pick<NodeSnapshot, 'name'>[]): Promise<void> {
    const names = nodes.map(({ name }) => name);
    await proposePartition(this.app, await this.monitor.queryNodesOrThrow(id), names).run(work());
  }

  masterAmong(id: string, ids: readonly string[]): Promise<NodeSnapshot> {
    return this.see(id, 'a master', 40_000, ({ nodes }) =>
      nodes.find((node) => observedRole(node) === 'master' && ids.includes(node.id)),
    );
  }

  /** @returns the replica that has become master */
  untilReplaced(t: TopologySnapshot): Promise<NodeSnapshot> {
    return this.masterAmong(
      t.id,
      replicasOf(t).map(({ id }) => id),
    );
  }

  async heal(id: string, operation = work()): Promise<HealOutcome> {
    return (await proposeHeal(this.app, await this.monitor.queryNodesOrThrow(id))).run(operation);
  }

  /** The value of {@link KEY} in a backup, as a server loads it. */
  async savedValue(name: string | undefined, { spec }: TopologySnapshot): Promise<number> {
    const engine = await this.engine();
    const backup = requireTopologyExists(
      (await listBackups(engine)).completed.find((one) => one.name === name),
    );
    return withLoadedBackupServers(
      engine,
      { image: requireTopologyExists(spec).image, modules: [] },
      backup,
      work().signal,
      async ([server]) => Number(await requireTopologyExists(server).connection.run(['GET', KEY])),
    );
  }
}
