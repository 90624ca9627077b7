import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { readProcessLimit } from '../../../../src/core/docker/containers/containers';
import { Cancelled } from '../../../../src/core/model/failure';
import { allSentinelViews } from '../../../../src/core/model/health/node-health';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { DrillOutcome, Fault } from '../../../../src/core/model/observed/drill-report';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { ClusterSpec, SentinelSpec, Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { TopologyBusyFailure } from '../../../../src/core/sessions/topology-locks';
import { LABEL } from '../../../../src/core/stored/labels';
import { DrillClientConnections, removeDrillKeys } from '../../../../src/drills/drill/drill-client';
import { describeDrillOutcome, longestWaitMs } from '../../../../src/drills/drill/drill-result';
import { executeDrill } from '../../../../src/drills/drill/run-drill';
import {
  undoInterruptedDrill,
  undoInterruptedDrillsOf,
} from '../../../../src/drills/drill/undo-interrupted-drill';
import { faultDisconnectsNode } from '../../../../src/drills/faults/faults';
import { createHeadlessApplication } from '../../../../src/features';
import { interruptedDrillRemarks } from '../../../../src/topologies/find-topologies';
import { Fixture, quickFailover, work } from '../../../fixtures/fixture';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { describeRows, forRelease } from '../../../fixtures/variants';

const { fixture, create } = topologiesPerTest();

const quick: Partial<SentinelSpec> & Partial<ClusterSpec> = { ...quickFailover(1000), nodeTimeoutMs: 1000 };

function masterOf(t: TopologySnapshot): NodeSnapshot {
  const master = topologyStructure(t).shards[0]?.master;
  if (!master) throw new Error('no master');
  return master;
}

const run = (t: TopologySnapshot, node: NodeSnapshot, fault: Fault, steps = work()): Promise<DrillOutcome> =>
  executeDrill(fixture.monitor, t.id, node.id, fault, { ...steps, report: () => {} });

/** Nothing of the clients is left, and all is as it was. */
async function expectWell(t: TopologySnapshot): Promise<void> {
  const now = await fixture.monitor.queryNodes(t.id);
  expect(now && topologyHealth(now).level).toBe('ok');
  for (const { master } of topologyStructure(fixture.get(t.id)).shards)
    if (master) expect(await fixture.run(master, 'DBSIZE')).toBe(0);
}

/** Tags of tests for faults that the built-in engine cannot cause. */
const onDockerOnly = (fault: Fault): string[] =>
  faultDisconnectsNode(fault) || fault === 'cannotSave' ? ['docker'] : [];

describeRows<[Spec['shape'], string, Fault]>([
  ['sentinel', 'redis:8.0', 'kill'],
  ['sentinel', 'valkey/valkey:8.1', 'cutOff'],
  forRelease(['cluster', 'valkey/valkey:9.1', 'kill']),
  forRelease(['cluster', 'redis:7.0', 'freeze']),
  forRelease(['sentinel', 'redis:8.0', 'busy']),
])('%s on %s', (shape, image, fault) => {
  const options = { timeout: 180_000, tags: onDockerOnly(fault) };
  test(`a master that suffers "${fault}" is replaced, and clients wait until then`, options, async () => {
    const t = await create(shape, image, quick as Partial<Spec>);
    const master = masterOf(t);
    const result = await run(t, master, fault);
    expect(result.masterAfter).not.toBe(master.name);
    expect(result.trouble).toBeUndefined();
    // They wait for as long as the others take a silent master for alive, at least.
    expect(longestWaitMs(result.felt)).toBeGreaterThan(900);
    expect(result.felt[0]?.lost).toBeDefined();
    await expectWell(t);
  });
});

describe('a replication group', () => {
  let t: TopologySnapshot;
  beforeEach(async () => {
    t = await create('replication', 'redis:8.0');
  });

  test('when the master is killed, writes fail until it is back', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const result = await run(t, masterOf(t), 'kill');
    expect(result.masterAfter).toBe(masterOf(t).name);
    expect(longestWaitMs(result.felt)).toBeGreaterThan(4500);
    // A second before the fault everything was acknowledged, and two seconds after it nothing.
    const { acknowledged = [], failed = [] } = result.felt[0]?.writes ?? {};
    const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
    expect(sum(acknowledged.slice(0, 9))).toBeGreaterThan(0);
    expect(sum(failed.slice(0, 9))).toBe(0);
    expect(sum(acknowledged.slice(30, 50))).toBe(0);
    expect(sum(failed.slice(30, 50))).toBeGreaterThan(0);
    expect(sum(acknowledged.slice(-10))).toBeGreaterThan(0);
    await expectWell(t);
  });

  test('killing a replica neither delays nor loses writes', async () => {
    const [replica] = topologyStructure(fixture.get(t.id)).shards[0]?.replicas ?? [];
    if (!replica) throw new Error('no replica');
    const result = await run(t, replica, 'kill');
    expect(longestWaitMs(result.felt)).toBeLessThan(1000);
    expect(result.felt[0]?.lost).toBe(0);
    await expectWell(t);
  }, 120_000);

  test('with two masters, each test client keeps writing to its own, and only that of the frozen one waits', {
    tags: ['release'],
  }, async () => {
    const master = masterOf(t);
    const [detached] = topologyStructure(t).shards[0]?.replicas ?? [];
    if (!detached) throw new Error('no replica');
    await fixture.run(detached, 'REPLICAOF', 'NO', 'ONE');
    const { felt, masterAfter } = await run(t, master, 'freeze');
    expect(felt.map((client) => [client.master, client.lost, longestWaitMs([client]) > 4500])).toEqual([
      [master.name, 0, true],
      [detached.name, 0, false],
    ]);
    expect(masterAfter).toBe(master.name);
    for (const node of [master, detached]) expect(await fixture.run(node, 'DBSIZE')).toBe(0);
  });

  test('a flaky connection to the master makes clients wait repeatedly, and the master keeps its address', {
    tags: [...onDockerOnly('flaky'), 'release'],
    timeout: 120_000,
  }, async () => {
    const master = masterOf(fixture.get(t.id));
    const result = await run(t, master, 'flaky');
    expect(result.felt[0]?.waits.length).toBeGreaterThan(1);
    expect(result.masterAfter).toBe(master.name);
    await expectWell(t);
    expect(masterOf(fixture.get(t.id)).container?.ip).toBe(master.container?.ip);
  });

  test('canceling a drill during the recovery still returns its measurements', {
    tags: ['release'],
    timeout: 120_000,
  }, async () => {
    const cancelled = work((step, cancel) => {
      if (step.startsWith('Starting')) cancel();
    });
    const result = await run(t, masterOf(fixture.get(t.id)), 'kill', cancelled);
    expect(cancelled.signal.aborted).toBe(true);
    expect(longestWaitMs(result.felt)).toBeGreaterThan(4500);
    await fixture.see(t.id, 'it is well', 20_000, (s) => topologyHealth(s).level === 'ok');
  });

  test('canceling a drill during the fault brings the node back, and leaves no key', async () => {
    const cancelled = work((step, cancel) => {
      if (step.startsWith('Freezing')) setTimeout(cancel, 1000);
    });
    await expect(run(t, masterOf(t), 'freeze', cancelled)).rejects.toThrow(Cancelled);
    await fixture.see(t.id, 'it runs again', 10_000, (s) => topologyHealth(s).level === 'ok');
    await expectWell(t);
  }, 120_000);
});

test('a drill writes only to the master that the sentinels monitor, not to a second one', {
  tags: ['release'],
  timeout: 180_000,
}, async () => {
  const t = await create('sentinel', 'redis:8.0', quick as Partial<Spec>);
  const { shards, sentinels } = topologyStructure(t);
  const [stray, heir] = shards[0]?.replicas ?? [];
  if (!stray || !heir) throw new Error('too few replicas');
  await fixture.run(stray, 'REPLICAOF', 'NO', 'ONE');
  const replication = async () => String(await fixture.run(masterOf(t), 'INFO', 'replication'));
  await expect.poll(replication).toContain('connected_slaves:1');
  for (const sentinel of sentinels) await fixture.run(sentinel, 'SENTINEL', 'RESET', '*');
  const known = async () =>
    allSentinelViews(await fixture.monitor.queryNodesOrThrow(t.id)).map(({ view }) => [
      view.replicas.length,
      view.otherSentinels.length,
    ]);
  await expect.poll(known, { timeout: 30_000 }).toEqual(sentinels.map(() => [1, sentinels.length - 1]));

  const { felt, masterAfter } = await run(t, masterOf(t), 'freeze');
  expect(felt.map((client) => client.master)).toEqual([masterOf(t).name]);
  expect(masterAfter).toBe(heir.name);
});

test('a master that is full refuses writes, evicts nothing, and has its old limit afterwards', {
  tags: ['core'],
  timeout: 60_000,
}, async () => {
  const t = await create('replication', 'redis:8.8');
  const master = masterOf(t);
  const settings = async () => [
    await fixture.run(master, 'CONFIG', 'GET', 'maxmemory'),
    await fixture.run(master, 'CONFIG', 'GET', 'maxmemory-policy'),
  ];
  await fixture.run(master, 'CONFIG', 'SET', 'maxmemory', '100000000');
  await fixture.run(master, 'CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru');
  await fixture.run(master, 'SET', 'precious', 'x');
  const before = await settings();
  const result = await run(t, master, 'full');
  expect(result.felt[0]?.refusals[0]?.words).toMatch(/^OOM /);
  expect(result.felt[0]?.lost).toBe(0);
  expect(result.masterAfter).toBe(master.name);
  expect(await settings()).toEqual(before);
  expect(await fixture.run(master, 'GETDEL', 'precious')).toBe('x');
  await expectWell(t);
});

test('a master that is slow keeps clients waiting, and is not replaced', {
  tags: ['release'],
  timeout: 60_000,
}, async () => {
  const t = await create('replication', 'redis:8.0');
  const master = masterOf(t);
  const result = await run(t, master, 'slow');
  expect(longestWaitMs(result.felt)).toBeGreaterThan(400);
  expect(result.felt[0]?.lost).toBe(0);
  expect(result.masterAfter).toBe(master.name);
  await expectWell(t);
});

test('a master that cannot save refuses writes, is replaced, and can save afterwards', {
  tags: [...onDockerOnly('cannotSave'), 'release'],
  timeout: 180_000,
}, async () => {
  const t = await create('sentinel', 'redis:8.0', quick as Partial<Spec>);
  const master = masterOf(t);
  const engine = await fixture.engine();
  const settings = async () => [
    await fixture.run(master, 'CONFIG', 'GET', 'save'),
    await readProcessLimit(engine, requireContainer(master).id),
  ];
  const before = await settings();
  const result = await run(t, master, 'cannotSave');
  expect(result.felt[0]?.refusals[0]?.words).toMatch(/^MISCONF /);
  expect(result.masterAfter).not.toBe(master.name);
  expect(await settings()).toEqual(before);
  expect(await fixture.run(master, 'INFO', 'persistence')).toContain('rdb_last_bgsave_status:ok');
  await expectWell(t);
});

test('a node that shares its network is paused instead of disconnected, and the report says so', {
  tags: ['docker', 'release'],
  timeout: 180_000,
}, async () => {
  const t = await create('sentinel', 'redis:8.0', { ...quickFailover(4000), clients: 'host', replicas: 1 });
  const flaky = await run(t, masterOf(t), 'flaky');
  expect(flaky.felt[0]?.waits.length).toBeGreaterThan(1);
  const master = masterOf(fixture.get(t.id));
  const cutOff = await run(t, master, 'cutOff');
  expect(cutOff.masterAfter).toBe(
    t.nodes.find(({ id, intendedRole: intended }) => id !== master.id && intended !== 'sentinel')?.name,
  );
  expect(render(describeDrillOutcome(flaky))).toContain('was frozen again and again:');
  expect(render(describeDrillOutcome(cutOff))).toContain(`${master.name} was frozen:`);
  for (const { remarks = [] } of [flaky, cutOff])
    expect(remarks.map((remark) => render(remark))).toEqual([
      expect.stringContaining('paused instead of disconnected'),
    ]);
  await expectWell(t);
});

test('a write that is still under way cannot arrive after the keys of a drill were deleted', async () => {
  const t = await create('replication', 'redis:8.0');
  const master = masterOf(t);
  const writer = new DrillClientConnections(fixture.monitor, true);
  const cleaner = new DrillClientConnections(fixture.monitor, true);
  const id = String(await writer.run(master, ['CLIENT', 'ID'], 5000));
  await writer.run(master, ['PSETEX', 'drill:0', '60000', '0'], 5000);
  await removeDrillKeys(t, 'drill', cleaner);
  expect(await fixture.run(master, 'CLIENT', 'LIST', 'ID', id)).toBe('');
  writer.close();
  cleaner.close();
  await expectWell(t);
});

test('the keys of a dead client are deleted on whichever of two masters it wrote to', {
  tags: ['release'],
}, async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  for (const node of t.nodes) await fixture.run(node, 'REPLICAOF', 'NO', 'ONE');
  for (const node of t.nodes) await fixture.run(node, 'SET', 'drill:0', '0');
  const cleaner = new DrillClientConnections(fixture.monitor, true);
  onTestFinished(() => cleaner.close());
  await removeDrillKeys(await fixture.monitor.queryNodesOrThrow(t.id), 'drill', cleaner);
  expect(await Promise.all(t.nodes.map((node) => fixture.run(node, 'DBSIZE')))).toEqual([0, 0]);
});

async function killDuringDrill(t: TopologySnapshot, master: NodeSnapshot, fault: Fault): Promise<void> {
  const script = join(__dirname, 'drill-until-killed.ts');
  const child = spawn(process.execPath, ['--import', 'tsx', script, t.id, master.id, fault], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  // So it reports when the node is broken.
  child.stdout.on('data', (said: Buffer) => {
    if (String(said).includes('Clients have been waiting')) child.kill('SIGKILL');
  });
  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
}

test('an interrupted drill that cannot be undone is reported, and undone by a later attempt', {
  tags: ['release'],
  timeout: 120_000,
}, async () => {
  const t = await create('replication', 'redis:8.0', { replicas: 1 });
  const master = masterOf(t);
  await killDuringDrill(t, master, 'full');
  const app = createHeadlessApplication(new Fixture().monitor, 'a command', '1.1.0');
  onTestFinished(() => app.close());
  const notes = async (): Promise<unknown[]> => {
    await app.monitor.relistTopologies();
    return interruptedDrillRemarks(app, t.id);
  };
  const undoWith = async (rule: string): Promise<string> => {
    await fixture.run(master, 'ACL', 'SETUSER', 'default', rule);
    await expect.poll(notes, { timeout: 10_000 }).toHaveLength(1);
    return (await undoInterruptedDrillsOf(app, t.id, work())).map((note) => render(note)).join();
  };
  expect(await undoWith('-config|set')).toMatch(/could not be restored.*NOPERM/);
  expect(await undoWith('+config|set')).toContain('Its fault was undone, and its keys were deleted');
  expect(await notes()).toEqual([]);
  await expectWell(t);
});

describeRows<[Fault]>([
  ['freeze'],
  forRelease(['kill']),
  forRelease(['cutOff']),
  forRelease(['full']),
  forRelease(['busy']),
  forRelease(['slow']),
  forRelease(['cannotSave']),
  forRelease(['flaky']),
])('a drill whose window dies (%s)', (fault) => {
  const options = { timeout: 120_000, tags: onDockerOnly(fault) };
  test('is undone by exactly one of two windows that find it', options, async () => {
    const t = await create('replication', 'redis:8.0');
    const master = masterOf(t);
    await fixture.run(master, 'CONFIG', 'SET', 'maxmemory', '100000000');
    await killDuringDrill(t, master, fault);
    const interrupted = async () => {
      await fixture.monitor.relistTopologies();
      return fixture.monitor.store.interruptedDrills.filter((drill) => drill.node === master.id);
    };
    await expect.poll(interrupted, { timeout: 10_000 }).toMatchObject([{ fault }]);
    const [found] = await interrupted();
    if (!found) throw new Error('no drill');
    const windows = [0, 1].map(() => createHeadlessApplication(new Fixture().monitor, 'a window', '1.1.0'));
    await Promise.all(windows.map(({ monitor }) => monitor.refresh()));
    const outcomes = await Promise.allSettled(windows.map((app) => undoInterruptedDrill(app, found, work())));
    expect(outcomes.filter((one) => one.status === 'fulfilled' && one.value)).toHaveLength(1);
    for (const one of outcomes)
      if (one.status === 'rejected') expect(one.reason).toBeInstanceOf(TopologyBusyFailure);
    await Promise.all(windows.map((app) => app.close()));
    await fixture.see(t.id, 'it is well', 30_000, (s) => topologyHealth(s).level === 'ok');
    await expectWell(t);
    expect(await fixture.run(master, 'CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', '100000000']);
    expect(await interrupted()).toEqual([]);
    const filters = { label: [LABEL.drill, `${LABEL.topology}=${t.id}`] };
    expect(await (await fixture.engine()).docker.listContainers({ all: true, filters })).toEqual([]);
  });
});
