import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startContainer, stopContainer } from '../../../../src/core/docker/containers/containers';
import { Cancelled, errorMessage, Failure } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { buildNodeLabels } from '../../../../src/core/stored/labels';
import { createEngineMonitor } from '../../../../src/features';
import { createTopology } from '../../../../src/topologies/create/create-topology';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killNodes, pauseNodes, unpauseNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { forRelease, testRows } from '../../../fixtures/variants';

const fixture = new Fixture();
const unhandled: unknown[] = [];
const onUnhandled = (error: unknown) => unhandled.push(error);
beforeAll(() => {
  process.on('unhandledRejection', onUnhandled);
});
afterAll(async () => {
  await fixture.dispose();
  process.off('unhandledRejection', onUnhandled);
  expect(unhandled).toEqual([]);
});

const failureOf = async (promise: Promise<unknown>): Promise<Failure> => {
  const error = await promise.then(
    () => undefined,
    (e: unknown) => e,
  );
  if (!(error instanceof Failure)) throw new Error(`not a Failure: ${error && errorMessage(error)}`);
  return error;
};

describe('cancelled at any step, nothing is left', () => {
  testRows<[TopologyShape, string]>([
    forRelease(['replication', 'Creating the network']),
    ['replication', '(2 of 3)'],
    forRelease(['sentinel', '(5 of 6)']),
    forRelease(['sentinel', 'Connecting']),
    forRelease(['cluster', '(1 of 6)']),
    ['cluster', 'Connecting'],
    forRelease(['cluster', 'Checking']),
  ])('%s at “%s”', async (shape, at) => {
    const spec = await fixture.spec(shape, 'redis:8.0');
    const w = work((step, cancel) => step.includes(at) && cancel());
    await expect(createTopology({ monitor: fixture.monitor, operation: w }, spec, {})).rejects.toBeInstanceOf(
      Cancelled,
    );
    expect(await fixture.leftovers(spec.name)).toEqual([]);
    expect(fixture.monitor.store.topologies.map((t) => t.name)).not.toContain(spec.name);
  });

  test('at random moments in time', { tags: ['prefer-docker', 'release'] }, async () => {
    const began = Date.now();
    await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
    const wholeMs = Date.now() - began;
    let cancelled = 0;
    for (const share of [0.02, 0.1, 0.25, 0.4, 0.6, 0.8]) {
      const spec = await fixture.spec('cluster', 'redis:8.0');
      const controller = new AbortController();
      const timer = setTimeout(() => controller.abort(), share * wholeMs);
      const operation = { signal: controller.signal, reportStep() {} };
      await fixture.create(spec, { operation }).then(
        // This creation was faster than the first one, and has ended before its moment.
        () => clearTimeout(timer),
        async (error: unknown) => {
          expect(error).toBeInstanceOf(Cancelled);
          expect(await fixture.leftovers(spec.name), `cancelled at ${share} of ${wholeMs} ms`).toEqual([]);
          cancelled++;
        },
      );
    }
    expect(cancelled).toBeGreaterThanOrEqual(3);
  });
});

describe('what cannot be made says why, and leaves nothing', () => {
  test('an image that is not Redis', async () => {
    const spec = await fixture.spec('replication', 'notredis:lab');
    const failure = await failureOf(
      createTopology({ monitor: fixture.monitor, operation: work() }, spec, {}),
    );
    expect(failure.message).toContain('There is no Redis or Valkey server in the image notredis:lab');
    expect(failure.remedies).toContain('chooseImage');
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  });

  test('an image that does not exist or a registry that cannot be reached', async () => {
    const spec = await fixture.spec('replication', 'redis:no-such-tag');
    const failure = await failureOf(
      createTopology({ monitor: fixture.monitor, operation: work() }, spec, {}),
    );
    expect(failure.message).toContain('redis:no-such-tag');
    expect(failure.why).toBeTruthy();
    expect(failure.next).toBeDefined();
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  });

  test('a port taken between the check and the start', async () => {
    const first = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
    const spec = {
      ...(await fixture.spec('replication', 'redis:8.0')),
      firstPort: first.nodes[0]?.port ?? 0,
    };
    const failure = await failureOf(
      createTopology({ monitor: fixture.monitor, operation: work() }, spec, {}),
    );
    expect(failure.message).toMatch(/[Pp]ort \d+ is in use$/);
    expect(failure.next).toBeDefined();
    expect(await fixture.leftovers(spec.name)).toEqual([]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, first.id);
  });

  test('a server that refuses its configuration is named, with its own words', {
    tags: ['core'],
  }, async () => {
    const spec = await fixture.spec('replication', 'redis:8.8', { extraConfig: ['no-such-directive 1'] });
    const failure = await failureOf(
      createTopology({ monitor: fixture.monitor, operation: work() }, spec, {}),
    );
    expect(failure.message).toContain(spec.name);
    expect(failure.why).toContain('no-such-directive');
    expect(failure.why).not.toContain('Redis is starting');
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  });

  test('two windows make the same name at once: at most one succeeds, the other says so and removes only its own', async () => {
    const spec = await fixture.spec('replication', 'redis:8.0');
    const other = new Fixture();
    await other.engine();
    const results = await Promise.allSettled([
      createTopology({ monitor: fixture.monitor, operation: work() }, spec, {}),
      createTopology(
        { monitor: other.monitor, operation: work() },
        { ...spec, firstPort: spec.firstPort + 100 },
        {},
      ),
    ]);
    other.monitor.dispose();
    const won = results.filter((r) => r.status === 'fulfilled');
    expect(won.length).toBeLessThanOrEqual(1);
    for (const r of results) if (r.status === 'rejected') expect(r.reason).toBeInstanceOf(Failure);
    for (const r of won) {
      await fixture.monitor.refresh();
      expect(fixture.get(r.value.id).nodes.length).toBe(3);
      await removeTopology({ monitor: fixture.monitor, operation: work() }, r.value.id);
    }
    expect(await fixture.leftovers(spec.name)).toEqual([]);
  });
});

describe('a node in trouble is shown within 3 s and blocks nothing', () => {
  test('nodes that are all killed at once are shown as exited from events, before the engine’s list says so', async () => {
    const t = await fixture.create(await fixture.spec('cluster', 'redis:8.0'));
    const engine = await fixture.engine();
    const dead = new Set<string>();
    let forget = () => {};
    const allTold = new Promise<void>((resolve) => {
      forget = fixture.monitor.onEvent(({ action, topology, containerId }) => {
        if (action === 'die' && topology === t.id) dead.add(containerId);
        if (dead.size === t.nodes.length) resolve();
      });
    });
    const killed = Promise.all(t.nodes.map((n) => engine.docker.getContainer(requireContainer(n).id).kill()));
    await allTold;
    forget();
    const areDead = (s: TopologySnapshot) => s.nodes.every((n) => n.container?.state === 'exited');
    await fixture.see(t.id, 'killed', 300, areDead);
    await killed;
    // The engine's own words for it have come by now: the list was read again until it said so.
    await fixture.see(t.id, 'listed', 3000, (s) =>
      s.nodes.every((n) => / ago$/.test(requireContainer(n).status)),
    );
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });

  test('paused, frozen, killed and removed nodes are each noticed, and a container with invalid labels is ignored', async () => {
    const t = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
    const engine = await fixture.engine();
    const [master, one, two] = t.nodes;
    if (!master || !one || !two) throw new Error('three nodes');
    await pauseNodes({ monitor: fixture.monitor, operation: work() }, [one.id]);
    await fixture.see(
      t.id,
      'paused',
      3000,
      (s) => node(s, (n) => n.id === one.id).container?.state === 'paused',
    );
    await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [one.id]);
    await fixture.see(
      t.id,
      'answers again',
      3000,
      (s) => node(s, (n) => n.id === one.id).pollResult.kind === 'data',
    );

    await engine.docker.getContainer(requireContainer(one).id).kill({ signal: 'SIGSTOP' });
    const silent = await fixture.see(t.id, 'not responding', 3000, (s) => {
      const { pollResult } = node(s, (n) => n.id === one.id);
      return pollResult.kind === 'unreachable' ? pollResult : undefined;
    });
    expect(silent.cause).toMatch(/no reply within|no connection/);
    const before = node(fixture.get(t.id), (n) => n.id === master.id).pollResult;
    await fixture.see(t.id, 'the others answer on', 3000, (s) => {
      const { pollResult } = node(s, (n) => n.id === master.id);
      return pollResult.kind === 'data' && before.kind === 'data' && pollResult.at > before.at;
    });
    await engine.docker.getContainer(requireContainer(one).id).kill({ signal: 'SIGCONT' });
    await fixture.see(
      t.id,
      'answers again',
      5000,
      (s) => node(s, (n) => n.id === one.id).pollResult.kind === 'data',
    );

    await killNodes({ monitor: fixture.monitor, operation: work() }, [two.id]);
    await fixture.see(
      t.id,
      'killed',
      3000,
      (s) => node(s, (n) => n.id === two.id).container?.state === 'exited',
    );
    await engine.docker.getContainer(requireContainer(two).id).remove({ force: true });
    await fixture.see(t.id, 'removed', 3000, (s) => s.nodes.length === 2);

    const garbage = await engine.docker.createContainer({
      Image: 'redis:8.0',
      Labels: {
        ...buildNodeLabels({
          topology: t.id,
          name: 'x',
          shape: 'cluster',
          node: 'x',
          role: 'master',
          index: 0,
          shard: 0,
          port: 1,
          nodes: 1,
          spec: undefined,
        }),
        'redis-topology-lab.index': 'DROP TABLE',
        'redis-topology-lab.spec': '{"a":',
      },
    });
    await fixture.monitor.refresh();
    expect(fixture.get(t.id).nodes.length).toBe(2);
    await garbage.remove({ force: true });
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
    expect(await fixture.leftovers(t.id)).toEqual([]);
  });

  test('a wrong password shows as such; the right one, read back from the container, works', async () => {
    const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { auth: 'password' }), {
      password: 'right',
    });
    const other = new Fixture();
    await other.engine();
    await other.monitor.refresh();
    expect(other.get(t.id).nodes.map((n) => n.pollResult.kind)).toEqual(['data', 'data', 'data']);
    const [master] = t.nodes;
    if (!master) throw new Error('a master');
    await other.run(master, 'CONFIG', 'SET', 'requirepass', 'changed');
    await stopContainer(await fixture.engine(), requireContainer(master).id);
    await startContainer(await fixture.engine(), requireContainer(master).id);
    await other.run(
      node(other.get(t.id), (n) => n.index === 1),
      'CONFIG',
      'SET',
      'requirepass',
      'changed',
    );
    await other
      .run(
        node(other.get(t.id), (n) => n.index === 1),
        'CLIENT',
        'KILL',
        'TYPE',
        'normal',
        'SKIPME',
        'no',
      )
      .catch((error: unknown) => expect(errorMessage(error)).toBeTruthy());
    const seen = await other.see(t.id, 'refused for its password', 4000, (s) => {
      const { pollResult } = node(s, (n) => n.index === 1);
      return pollResult.kind === 'unreachable' && pollResult.reason === 'auth' ? pollResult : undefined;
    });
    expect(seen.cause).toContain('WRONGPASS');
    other.monitor.dispose();
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

test('a topology that lacks its first container is shown as such, and can be removed', async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0'));
  const engine = await fixture.engine();
  const [first] = t.nodes;
  if (!first) throw new Error('a node');
  await engine.docker.getContainer(requireContainer(first).id).remove({ force: true });
  const late = new Fixture();
  const later = createEngineMonitor({
    endpoint: async () => (await fixture.engine()).endpoint,
    log: fixture.monitor.log,
    now: () => Date.now() + 10 * 60_000,
  });
  await later.refresh();
  const seen = later.store.get(t.id);
  expect(seen?.missingParts?.nodes.map(({ name }) => name)).toEqual([first.name]);
  await removeTopology({ monitor: later, operation: work() }, t.id);
  expect(await fixture.leftovers(t.id)).toEqual([]);
  later.dispose();
  late.monitor.dispose();
});

test('the steps of a creation name nodes and numbers', async () => {
  const spec = await fixture.spec('replication', 'redis:8.0');
  const w = work();
  const t = await fixture.create(spec, { operation: w });
  expect(w.steps[0]).toBe(`Creating the network ${spec.name}`);
  expect(w.steps.filter((s) => s.startsWith('Starting')).length).toBe(3);
  expect(w.steps.at(-1)).toBe('Checking that the topology is ready');
  expect(render({ key: '{0}', args: ['x'] })).toBe('x');
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
