import { Redis } from 'ioredis';
import { afterAll, onTestFinished } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, replicationOf, requireContainer } from '../../../../src/core/model/topology';
import { deleteBackups } from '../../../../src/topologies/backup/backup';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { succeed } from '../../../fixtures/command-line';
import { Fixture, quickFailover, work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';

export const QUICK: Readonly<Record<TopologyShape, Partial<Spec>>> = {
  replication: {},
  sentinel: quickFailover(2000),
  cluster: { nodeTimeoutMs: 4000 },
};

/** In a cluster, the first master has the slot of this hash tag. */
export const TAG = '{b}';

/** It has no activity, so nothing that it sees reaches the command line. */
export function bystander(): Fixture {
  const lab = new Fixture();
  afterAll(() => lab.dispose(), 60_000);
  return lab;
}

export const json = async (...args: string[]) => JSON.parse(await succeed(...args, '--json'));

export function clientOf(node: NodeSnapshot): Redis {
  const redis = new Redis(requireContainer(node).publishedPort ?? 0, '127.0.0.1', {
    maxRetriesPerRequest: 0,
  });
  // A demotion closes the connection. The commands that it interrupts are rejected too.
  redis.on('error', () => {});
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** A topology with some data. Only the command line looks at it, so no process of the product remembers anything. */
export async function unwatched(lab: Fixture, shape: TopologyShape, image: string, changes = QUICK[shape]) {
  const topology = await lab.create(await lab.spec(shape, image, changes));
  const { id, name } = topology;
  onTestFinished(async () => {
    const { completed: saved } = await listBackups(await lab.engine());
    await deleteBackups(
      { monitor: lab.monitor, operation: work() },
      saved.filter((backup) => backup.topology.id === id),
    );
    await removeTopology({ monitor: lab.monitor, operation: work() }, id);
  }, 60_000);
  const master = headOf(topology);
  const replicas = replicasOf(topology);
  const client = clientOf(master);
  await client.mset(`${TAG}old`, 'before', `${TAG}kept`, 'before');
  await client.wait(replicas.length, 10_000);
  const heir = () =>
    lab.see(id, 'a new master', 40_000, ({ nodes }) =>
      nodes.find(
        (one) => replicas.some((replica) => replica.id === one.id) && observedRole(one) === 'master',
      ),
    );
  const demotion = () =>
    lab.see(id, 'the old master as a replica', 40_000, ({ nodes }) => {
      const facts = nodes.filter((one) => one.id === master.id).map(replicationOf)[0];
      return facts?.role === 'replica' && facts.linkStatus === 'up';
    });
  return { id, name, topology, master, replicas, client, heir, demotion };
}
