import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { removeContainer, startContainer } from '../../../../src/core/docker/containers/containers';
import { listTopologyContainers } from '../../../../src/core/docker/containers/list-containers';
import { Failure } from '../../../../src/core/model/failure';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import type { EngineMonitor } from '../../../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../../../src/features';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { finishInterruptedCreation } from '../../../../src/topologies/start-stop/bring-up';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { runProgram } from '../../../fixtures/client-programs';
import { cli } from '../../../fixtures/command-line';
import { Fixture, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';
import { serverImage } from '../../../lab/chosen-image';
import { testLog } from '../../../lab/test-log';
import { onlyPublishedPorts } from '../connection-code/only-published-ports';
import { createAndDie } from './create-and-die';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

/** Another window, opened right after unless said otherwise: the process that created is known to be gone. */
async function another(afterMs = 0): Promise<EngineMonitor> {
  const engine = await fixture.engine();
  const monitor = createEngineMonitor({
    endpoint: async () => engine.endpoint,
    log: testLog,
    now: () => Date.now() + afterMs,
  });
  await monitor.refresh();
  return monitor;
}

testRows<[TopologyShape]>([forRelease(['replication']), forRelease(['sentinel']), ['cluster']])(
  '%s: a window that dies while wiring leaves what another can finish',
  async (shape) => {
    const spec = await fixture.spec(shape, 'redis:8.0');
    await createAndDie(spec, 'Connecting');
    const monitor = await another();
    const seen = monitor.store.topologies.find((t) => t.name === spec.name);
    expect(seen?.state).toBe('incomplete');
    const id = seen?.id ?? '';
    await finishInterruptedCreation({ monitor, operation: work() }, id);
    const finished = await monitor.queryNodes(id);
    expect(finished?.state).toBe('complete');
    expect(finished && topologyHealth(finished).level).toBe('ok');
    expect(
      (await verifyTopology({ monitor, operation: work() }, id)).filter((c) => c.outcome === 'failed'),
    ).toEqual([]);
    await removeTopology({ monitor, operation: work() }, id);
    expect(await fixture.leftovers(id)).toEqual([]);
    monitor.dispose();
  },
);

test('a creation that died before its first container is shown as partial, and can be removed', {
  tags: ['release'],
}, async () => {
  const spec = await fixture.spec('cluster', 'redis:8.0');
  await createAndDie(spec, '(1 of 6)');
  const engine = await fixture.engine();
  for (const row of await listTopologyContainers(engine)) {
    if (row.nodeLabels?.name === spec.name) await removeContainer(engine, row.facts.id);
  }
  // A young network may be one whose containers are about to be created.
  const monitor = await another(600_000);
  // Not at once: one that is just being removed has no containers for a moment either.
  expect(monitor.store.topologies.find((t) => t.name === spec.name)).toBeUndefined();
  let seen: TopologySnapshot | undefined;
  for (let i = 0; i < 100 && !seen; i++) {
    await new Promise((r) => setTimeout(r, 100));
    seen = monitor.store.topologies.find((t) => t.name === spec.name);
  }
  expect(seen).toMatchObject({ state: 'partial', nodes: [] });
  await removeTopology({ monitor, operation: work() }, seen?.id ?? '');
  expect(monitor.store.topologies.find((t) => t.name === spec.name)).toBeUndefined();
  expect(await fixture.leftovers(spec.name)).toEqual([]);
  monitor.dispose();
});

test('a creation that died with containers missing cannot be finished, but can be removed', async () => {
  const spec = await fixture.spec('cluster', 'redis:8.0');
  await createAndDie(spec, '(4 of 6)');
  const monitor = await another();
  const seen = monitor.store.topologies.find((t) => t.name === spec.name);
  expect(seen?.state).toBe('partial');
  const id = seen?.id ?? '';
  const error = await finishInterruptedCreation({ monitor, operation: work() }, id).catch((e: unknown) => e);
  expect(error).toBeInstanceOf(Failure);
  expect((error as Failure).remedies).toContain('removeTopology');
  await removeTopology({ monitor, operation: work() }, id);
  expect(await fixture.leftovers(spec.name)).toEqual([]);
  monitor.dispose();
});

test('an interrupted topology that is created again keeps its ports, although the engine releases them late', async () => {
  const spec = await fixture.spec('cluster', 'redis:8.0');
  await createAndDie(spec, '(4 of 6)');
  const engine = await fixture.engine();
  // The creator may have died before it started any of them.
  for (const { nodeLabels: labels, facts } of await listTopologyContainers(engine)) {
    if (labels?.name === spec.name) await startContainer(engine, facts.id, work().signal);
  }
  const { host } = engine.endpoint;
  const desktop = await onlyPublishedPorts(host);
  onTestFinished(desktop.close);
  const [program, ...args] = desktop.prefix;
  const finish = [process.execPath, '--import', 'tsx', join(__dirname, 'finish-interrupted.ts'), spec.name];
  const printed = await runProgram(program, [...args, ...finish], {
    env: { DOCKER_HOST: host, LINGER_MS: '2000' },
  });
  await fixture.monitor.refresh();
  fixture.adopt(fixture.monitor.store.topologies.find(({ name }) => name === spec.name)?.id ?? '');
  expect(JSON.parse(printed)).toEqual([0, 1, 2, 3, 4, 5].map((node) => spec.firstPort + node));
});

/** A creation that was killed among its containers, and whose last port another program has taken since. */
async function interruptedWithPortTaken(): Promise<{ name: string; firstPort: number }> {
  const spec = await fixture.spec('cluster', 'redis:8.0');
  await createAndDie(spec, '(4 of 6)');
  const engine = await fixture.engine();
  // Containers are created side by side, so the last one may exist already.
  for (const { nodeLabels: labels, facts } of await listTopologyContainers(engine)) {
    if (labels?.name !== spec.name) continue;
    fixture.adopt(labels.topology);
    if (labels.port === spec.firstPort + 5) await removeContainer(engine, facts.id);
  }
  const other = createServer().listen(spec.firstPort + 5, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  return spec;
}

test('creating an interrupted topology again fails if a required port was taken meanwhile', async () => {
  const { name, firstPort } = await interruptedWithPortTaken();
  const { code, stderr } = await cli(
    'up',
    name,
    '--shape',
    'cluster',
    '--image',
    serverImage('redis:8.0'),
    '--port',
    String(firstPort),
  );
  expect(stderr).toContain(`The required ports, starting at port ${firstPort}, are not all free`);
  expect(code).not.toBe(0);
  expect(await fixture.leftovers(name)).toEqual([]);
});

test('an interrupted topology that is created again without a named port says that its ports have moved', {
  tags: ['release'],
}, async () => {
  const { name, firstPort } = await interruptedWithPortTaken();
  const { code, stderr } = await cli('up', name);
  expect(stderr).toContain(`The ports that ${name} was to have (${firstPort}`);
  expect(code).toBe(0);
});
