import { afterAll, expect, onTestFinished, test } from 'vitest';
import { ASSISTANT_TOOLS } from '../../../src/api/tools';
import { removeContainer } from '../../../src/core/docker/containers/containers';
import { writeIdleMarker } from '../../../src/core/docker/records/idle-markers';
import { readRunMarkerContainers } from '../../../src/core/docker/records/run-pins';
import {
  listLeaseVolumes,
  listTopologyVolumes,
  removeVolume,
} from '../../../src/core/docker/volumes/volumes';
import { requireTopologyExists } from '../../../src/core/model/failure';
import type { TemporaryTopologyState, TopologySnapshot } from '../../../src/core/model/snapshot';
import { render, type Text } from '../../../src/core/model/text';
import { requireContainer } from '../../../src/core/model/topology';
import { LABEL } from '../../../src/core/stored/labels';
import { createHeadlessApplication } from '../../../src/features';
import { removeTopologyResources } from '../../../src/topologies/removal/remove-topology';
import { removeLeftoverTopologies } from '../../../src/topologies/runs/run-cleanup';
import { createTemporaryTopology } from '../../../src/topologies/runs/temporary-topology';
import { makeTopologyPermanent } from '../../../src/topologies/temporary/keep-topology';
import { cli, succeed } from '../../fixtures/command-line';
import { Fixture, work } from '../../fixtures/fixture';
import { Typist } from '../learn/console/typist';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'a job', '1.4.0');
afterAll(() => fixture.dispose());

const IMAGE = 'redis:8.0';
const single = () => fixture.spec('replication', IMAGE, { replicas: 0 });

/** What the next run does, confined to one topology. */
const cleanUp = (id: string): Promise<void> => removeLeftoverTopologies(app, (_, one) => one === id);

async function expectRemoved(id: string): Promise<void> {
  await cleanUp(id);
  // The run of another test may be the one that removes it.
  await expect.poll(() => fixture.leftovers(id), { timeout: 30_000 }).toEqual([]);
}

async function stateOf(id: string): Promise<TemporaryTopologyState | undefined> {
  await fixture.monitor.relistTopologies();
  return fixture.get(id).temporaryState;
}

async function startRun() {
  const temporary = await createTemporaryTopology(
    app,
    { spec: await single(), portRequirements: {} },
    work(),
  );
  onTestFinished(async () => removeTopologyResources(await fixture.engine(), temporary.id));
  return temporary;
}

async function offer({ id, name }: TopologySnapshot): Promise<void> {
  const digests = { imageId: 'image', requestHash: 'request', initialConfigHash: 'setup' };
  await writeIdleMarker(await fixture.engine(), {
    topology: id,
    name,
    ...digests,
    expiresAt: Date.now() + 3_600_000,
  });
}

/** What `docker volume prune --all` does to one topology. */
async function pruneVolumes(id: string): Promise<void> {
  const engine = await fixture.engine();
  await fixture.monitor.relistTopologies();
  const used = fixture.get(id).nodes.map((node) => requireContainer(node).volumeName);
  const own = (await listTopologyVolumes(engine)).filter(({ labels }) => labels[LABEL.topology] === id);
  for (const { name } of [...own, ...(await listLeaseVolumes(engine, `${id}-run`))])
    if (!used.includes(name)) await removeVolume(engine, name);
}

test('a prune takes no topology from a run, and does not hide it once the run is gone', async () => {
  const run = await startRun();
  await pruneVolumes(run.id);
  await cleanUp(run.id);
  expect(await stateOf(run.id)).toBe('inUse');
  await run.release();
  await expectRemoved(run.id);
});

test('what a run has left is removed although its containers were pruned', {
  tags: ['release'],
}, async () => {
  const run = await startRun();
  await fixture.monitor.relistTopologies();
  for (const node of fixture.get(run.id).nodes)
    await removeContainer(await fixture.engine(), requireContainer(node).id);
  await run.release();
  await expectRemoved(run.id);
});

test('a run that has lost its pin keeps its topology as long as it renews its lease', {
  tags: ['release'],
}, async () => {
  const [run, engine] = [await startRun(), await fixture.engine()];
  await removeContainer(engine, (await readRunMarkerContainers(engine)).get(run.id)?.containerId ?? '');
  await cleanUp(run.id);
  expect(await fixture.leftovers(run.id)).not.toEqual([]);
  await run.remove(work());
  expect(await fixture.leftovers(run.id)).toEqual([]);
});

test('an operation leaves a topology to the run that uses it, and otherwise keeps it, also after a prune', async () => {
  const run = await startRun();
  await fixture.monitor.relistTopologies();
  await makeTopologyPermanent(app, fixture.get(run.id), work());
  expect(await run.isStillOwned()).toBe(true);
  const stale = fixture.get(run.id);
  await offer(stale);
  await run.release();
  await makeTopologyPermanent(app, stale, work());
  await pruneVolumes(run.id);
  await cleanUp(run.id);
  expect(await stateOf(run.id)).toBeUndefined();
});

test('the offer of an earlier version marks its topology until an operation withdraws it', {
  tags: ['release'],
}, async () => {
  const { id } = await fixture.create(await single());
  await offer(fixture.get(id));
  expect(await stateOf(id)).toBe('reusable');
  await makeTopologyPermanent(app, fixture.get(id), work());
  await cleanUp(id);
  expect(await stateOf(id)).toBeUndefined();
});

test.each([['cli', 'SET', 'mine', '1'], ['traffic', '--for', '1s'], ['start'], ['apply', '--replicas', '0']])(
  '%s takes no lock, but also makes a topology an ordinary one, and says so',
  async (command, ...rest) => {
    const { id, name } = await fixture.create(await single());
    await offer(fixture.get(id));
    const { code, stderr } = await cli(command, name, ...rest);
    expect([code, stderr]).toEqual([0, expect.stringContaining(`${name} is now a permanent topology`)]);
    expect(await stateOf(id)).toBeUndefined();
  },
);

test('the console keeps a topology at the first write, and a tool says so in its result', {
  tags: ['release'],
}, async () => {
  const notices: string[] = [];
  const told = { ...app, notify: (what: Text) => void notices.push(render(what)) };
  const leftover = async (): Promise<TopologySnapshot> => {
    const topology = await fixture.create(await single());
    await offer(topology);
    expect(await stateOf(topology.id)).toBe('reusable');
    return topology;
  };
  const typed = await leftover();
  const { session } = new Typist(told, typed.id);
  onTestFinished(() => session.close());
  await session.run(requireTopologyExists(typed.nodes[0]).id, 'GET mine');
  expect([await stateOf(typed.id), notices]).toEqual(['reusable', []]);
  await session.run(requireTopologyExists(typed.nodes[0]).id, 'SET mine 1');
  expect([await stateOf(typed.id), notices]).toEqual([undefined, [expect.stringContaining('permanent')]]);

  const input = { topology: (await leftover()).name, maxmemoryMb: 64 };
  await ASSISTANT_TOOLS.apply.confirm?.(told, input);
  const result = await ASSISTANT_TOOLS.apply.invoke(told, input, {
    operation: work(),
    resolveKeyConflict: async () => 'leave',
  });
  expect(result).toContain(`${input.topology} is now a permanent topology`);
});

test('a node that cannot start names the topology that has its port', { tags: ['release'] }, async () => {
  const stopped = await fixture.create(await single());
  await succeed('stop', stopped.name);
  const firstPort = requireTopologyExists(stopped.spec).firstPort;
  const holder = await fixture.create({ ...(await single()), firstPort });
  const { stderr } = await cli('start', stopped.name);
  expect(stderr).toContain(`Port ${firstPort} belongs to the topology ${holder.name}.`);
});
