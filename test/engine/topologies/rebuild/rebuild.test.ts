import { randomUUID, X509Certificate } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { removeContainer } from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { readContainerFile } from '../../../../src/core/docker/files/files';
import { readNetworkAddresses, removeNetwork } from '../../../../src/core/docker/networks/networks';
import { createVolume, removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { defaultSpec, type Spec, type TopologyShape } from '../../../../src/core/model/spec';
import { keyCountOf, observedRole } from '../../../../src/core/model/topology';
import { buildTopologyLabels, LABEL } from '../../../../src/core/stored/labels';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { repairTopology } from '../../../../src/diagnosis/repair/repair';
import { createTopology } from '../../../../src/topologies/create/create-topology';
import { createSecrets } from '../../../../src/topologies/create/new-secrets';
import { nodeSpecsOf } from '../../../../src/topologies/create/plan-topology';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { proposeNodeAction } from '../../../../src/topologies/node-actions/propose-node-action';
import { removeTopologyResources } from '../../../../src/topologies/removal/remove-topology';
import { NODE_CERTIFICATE_PATH } from '../../../../src/topologies/server-config/tls';
import { killNodes, stopNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { bringUpTopology } from '../../../../src/topologies/up/bring-up';
import { AppFixture } from '../../../fixtures/app-fixture';
import { Fixture, node, pollTopology, work } from '../../../fixtures/fixture';
import { describeRows, forRelease, testRows } from '../../../fixtures/variants';
import { uniqueName } from '../../../lab/run-record';

const fixture = new AppFixture();

const KEYS = 60;

/** @param earlier gives its volumes only the labels that versions up to 1.2.0 wrote */
async function create(
  shape: TopologyShape,
  changes: Partial<Spec> = {},
  earlier = false,
): Promise<TopologySnapshot> {
  const spec = await fixture.spec(shape, 'redis:8.8', changes);
  const [id, engine] = [randomUUID(), await fixture.engine()];
  onTestFinished(() => removeTopologyResources(engine, id));
  const labels = buildTopologyLabels({ topology: id, name: spec.name });
  fixture.monitor.beginCreating(id, {});
  for (const { container } of earlier ? nodeSpecsOf(spec) : [])
    await createVolume(engine, { name: `${container}-${id.slice(0, 8)}`, labels });
  await fixture.monitor.relistTopologies();
  await createTopology({ monitor: fixture.monitor, operation: work() }, spec, createSecrets(spec), { id });
  await write(id, 'k');
  return fixture.get(id);
}

const masters = async (id: string): Promise<NodeSnapshot[]> =>
  (await pollTopology(fixture.monitor, id))?.nodes.filter((n) => observedRole(n) === 'master') ?? [];

/** In a cluster, each master takes its own keys. Returns when the replicas have them. */
async function write(id: string, prefix: string): Promise<void> {
  for (const master of await masters(id)) {
    const connection = await fixture.monitor.connectionTo(master.id);
    await connection.runAllSettled(Array.from({ length: KEYS }, (_, i) => ['SET', `${prefix}${i}`, 'x']));
    const { pollResult } = master;
    const replicas =
      pollResult.kind === 'data' && pollResult.replication.role === 'master'
        ? pollResult.replication.replicas
        : [];
    await connection.run(['WAIT', String(replicas.length), '10000'], 11_000);
  }
}

const keys = async (id: string): Promise<number> =>
  (await masters(id)).reduce((sum, n) => sum + keyCountOf(n), 0);

/** What `docker container prune` does, to one topology. */
async function pruneContainers(id: string): Promise<void> {
  const engine = await fixture.engine();
  for (const { facts, rawLabels } of await listTopologyContainers(engine))
    if (rawLabels[LABEL.topology] === id && facts.state !== 'running')
      await removeContainer(engine, facts.id);
  await fixture.monitor.relistTopologies();
}

/** Removes a topology's network, and lets another network take its subnet. */
async function pruneNetwork({ name }: TopologySnapshot): Promise<void> {
  const engine = await fixture.engine();
  const { subnet } = await readNetworkAddresses(engine, name);
  await removeNetwork(engine, name);
  const other = await engine.docker.createNetwork({
    Name: uniqueName('t-other'),
    IPAM: { Driver: 'default', Config: [{ Subnet: subnet }] },
  });
  onTestFinished(() => removeNetwork(engine, other.id));
  await fixture.monitor.relistTopologies();
}

async function kill({ id }: NodeSnapshot): Promise<void> {
  await killNodes({ monitor: fixture.monitor, operation: work() }, [id]);
  await expect
    .poll(
      async () => {
        await fixture.monitor.relistTopologies();
        return fixture.monitor.store.findNode(id)?.node.container?.state;
      },
      { timeout: 20_000 },
    )
    .toBe('exited');
}

/** As `up NAME` does, which knows nothing but the name. Its shape and image are not those of the topology. */
const up = ({ name }: TopologySnapshot) =>
  bringUpTopology(fixture.app, defaultSpec('replication', name, 'redis:7.0'), work());

/** How a process that has never seen the topology lists it. */
async function seenAfresh(id: string): Promise<TopologySnapshot | undefined> {
  const { monitor } = new Fixture();
  try {
    await monitor.relistTopologies();
    return monitor.store.get(id);
  } finally {
    monitor.dispose();
  }
}

const SHAPES: [string, TopologyShape, Partial<Spec>][] = [
  forRelease([
    'replication with a password',
    'replication',
    { auth: 'password', persistence: 'rdb', maxmemoryMb: 64 },
  ]),
  ['Sentinel with users', 'sentinel', { auth: 'users', replicas: 1 }],
  forRelease(['Sentinel in a shared network', 'sentinel', { clients: 'host', replicas: 1 }]),
  forRelease(['a cluster with TLS', 'cluster', { tls: true }]),
];

describeRows<[string, boolean]>([['this version', false], forRelease(['an earlier version', true])])(
  'after a prune of everything but the volumes of %s',
  (_, earlier) => {
    testRows(SHAPES)('%s comes back in another subnet', async (_, shape, changes) => {
      const t = await create(shape, changes, earlier);
      await fixture.stopAll(t.id);
      await pruneContainers(t.id);
      await pruneNetwork(t);
      const names = t.nodes.map(({ name }) => name);
      expect((await seenAfresh(t.id))?.missingParts?.nodes.map(({ name }) => name)).toEqual(names);

      expect(await up(t)).toEqual({ id: t.id, wasCreated: false });

      expect(await keys(t.id)).toBe(KEYS);
      await fixture.expectHealthy(t.id);
      const now = await seenAfresh(t.id);
      expect(now?.state).toBe('complete');
      // The fixture gives every shape a port for sentinels.
      const unused = shape === 'sentinel' ? {} : { firstSentinelPort: 0 };
      expect({ ...now?.spec, ...unused }).toEqual({ ...t.spec, ...unused });
      const places = ({ nodes }: TopologySnapshot) =>
        nodes.map((n) => [n.name, n.intendedRole, n.shard, n.port]);
      expect(now && places(now)).toEqual(places(t));
      for (const { container } of t.spec?.tls ? fixture.get(t.id).nodes : []) {
        const certificate = await readContainerFile(
          await fixture.engine(),
          container?.id ?? '',
          `/data/${NODE_CERTIFICATE_PATH}`,
        );
        expect(new X509Certificate(certificate ?? '').checkIP(container?.ip ?? '')).toBe(container?.ip);
      }
    });
  },
);

testRows(SHAPES.slice(0, 3))('%s starts again after its network was pruned', async (_, shape, changes) => {
  const t = await create(shape, changes);
  await fixture.stopAll(t.id);
  await pruneNetwork(t);
  await (await proposeNodeAction(fixture.app, fixture.get(t.id), 'start', [])).run(work());
  await fixture.expectHealthy(t.id);
  expect(await keys(t.id)).toBe(KEYS);
});

testRows<['none' | 'rdb']>([['none'], forRelease(['rdb'])])(
  'a pruned master with persistence %s is a finding, whose repair keeps what only the replica has',
  async (persistence) => {
    const t = await create('replication', { persistence, replicas: 1 });
    await kill(fixture.master(t.id));
    await pruneContainers(t.id);
    expect((await seenAfresh(t.id))?.state).toBe('complete');
    await pollTopology(fixture.monitor, t.id);
    const { findings } = await diagnoseTopology(fixture.app, t.id);
    expect(findings.filter(({ causedBy }) => !causedBy).map(({ rule }) => rule)).toEqual(['parts-removed']);

    expect((await repairTopology(fixture.app, t.id, {}, work())).isResolved).toBe(true);

    expect(await keys(t.id)).toBe(KEYS);
    expect(fixture.get(t.id).nodes).toHaveLength(2);
  },
);

test('a master that was replaced while it had no container comes back as a replica', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', { replicas: 1 });
  const [old, heir] = [fixture.master(t.id), node(t, (n) => n.intendedRole === 'replica')];
  await kill(old);
  await pruneContainers(t.id);
  await fixture.run(heir, 'REPLICAOF', 'NO', 'ONE');
  await write(t.id, 'later');
  await up(t);
  expect((await masters(t.id)).map(({ name }) => name)).toEqual([heir.name]);
  expect(await keys(t.id)).toBe(2 * KEYS);
});

test('if all containers are gone, a master that died before it saved does not wipe its replica', {
  tags: ['core'],
}, async () => {
  const t = await create('replication', { persistence: 'rdb', replicas: 1 });
  // The new master's snapshot is then from the history of the old one.
  await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, fixture.master(t.id).id);
  await write(t.id, 'later');
  const master = fixture.master(t.id);
  await kill(master);
  await stopNodes({ monitor: fixture.monitor, operation: work() }, [node(t, (n) => n.id !== master.id).id]);
  await pruneContainers(t.id);
  await up(t);
  expect(await keys(t.id)).toBe(2 * KEYS);
});

test('without persistence, keys that were deleted do not come back', async () => {
  const t = await create('replication', { persistence: 'none', replicas: 0 });
  await fixture.add(t.id, { kind: 'replica', masterId: fixture.master(t.id).id });
  await fixture.run(fixture.master(t.id), 'FLUSHALL');
  await fixture.stopAll(t.id);
  await pruneContainers(t.id);
  await up(t);
  expect(await keys(t.id)).toBe(0);
  expect(fixture.get(t.id).nodes).toHaveLength(2);
});

test('a topology that lost its first node with its volume is still complete', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', { replicas: 1 });
  const first = fixture.master(t.id);
  await runFailover({ monitor: fixture.monitor, operation: work() }, t.id, first.id);
  await kill(first);
  await pruneContainers(t.id);
  await removeVolume(await fixture.engine(), first.container?.volumeName ?? '');
  const now = await seenAfresh(t.id);
  expect([now?.state, now?.missingParts]).toEqual(['complete', undefined]);
});

describe('if the holder of a shared network is removed while the nodes run', { tags: ['docker'] }, () => {
  async function withoutHolder(changes: Partial<Spec>): Promise<TopologySnapshot> {
    const t = await create('sentinel', { clients: 'host', replicas: 1, ...changes });
    await removeContainer(await fixture.engine(), `${t.name}-network`);
    return t;
  }

  test('they restart in a new one, with their data', { timeout: 180_000 }, async () => {
    const t = await withoutHolder({});
    await up(t);
    await fixture.expectHealthy(t.id);
    expect(await keys(t.id)).toBe(KEYS);
  });

  test('those that have their data only in memory are not restarted unasked', {
    tags: ['release'],
  }, async () => {
    const t = await withoutHolder({ persistence: 'none' });
    await expect(up(t)).rejects.toThrow(LossNotAcceptedFailure);
    expect(fixture.get(t.id).nodes.map(({ container }) => container?.state)).toEqual(
      t.nodes.map(() => 'running'),
    );
  });
});

test('a rebuild that was canceled halfway is finished by the next', async () => {
  const t = await create('replication');
  await fixture.stopAll(t.id);
  await pruneContainers(t.id);
  await pruneNetwork(t);
  const canceled = work((step, cancel) => step === `Recreating ${t.nodes[1]?.name}` && cancel());
  await expect(bringUpTopology(fixture.app, t.spec as Spec, canceled)).rejects.toThrow(/cancel/i);
  expect(fixture.get(t.id).missingParts?.nodes).toHaveLength(2);
  await up(t);
  await fixture.expectHealthy(t.id);
  expect(await keys(t.id)).toBe(KEYS);
});
