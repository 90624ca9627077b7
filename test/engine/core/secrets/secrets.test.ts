// @module-tag docker

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { afterAll, expect, test, vi } from 'vitest';
import { listTool, readTopologyTool } from '../../../../src/api/diagnosis/reading-tools';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import type { Application } from '../../../../src/core/application';
import { execInContainer } from '../../../../src/core/docker/exec/exec';
import type { Log } from '../../../../src/core/model/log';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { EngineSession, EngineSessions } from '../../../../src/core/sessions/engine-sessions';
import { LABEL } from '../../../../src/core/stored/labels';
import { FEATURES } from '../../../../src/features';
import { runFailover } from '../../../../src/topologies/failover/run-failover';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { addNodes, prepareNodeAddition } from '../../../../src/topologies/scaling/add-nodes';
import { moveSlots } from '../../../../src/topologies/slots/move-slots';
import { killNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { DashboardMessageFeed } from '../../../../src/ui/dashboard/page-feed';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { firstSlots, master, moveOf } from '../../../fixtures/slot-moves';
import { documents, givenAway, processes, toldByEngine } from './emitted';
import { secretsOf } from './secrets-of';

// The editor is not there; what is told in its language is told in English.
// Files share their modules, but not what the editor has shown.
vi.hoisted(() => vi.resetModules());
vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

const logged: string[] = [];
const keep = (message: string) => logged.push(message);
const log: Log = { trace: keep, debug: keep, info: keep, warn: keep, error: keep };
const fixture = new Fixture(log);
const migrations = new MigrationRegistry();
const isMoving = (id: string) => migrations.progressOf(id) !== undefined;
const session = new EngineSession(
  {
    requestedEngine: undefined,
    monitor: fixture.monitor,
    intervalMs: () => 1000,
    isMovingSlots: isMoving,
  },
  FEATURES,
);
const { history, activity, diagnostics } = session;
const context: Application = {
  featureHooks: FEATURES,
  contextForEngineOf: () => context,
  monitor: fixture.monitor,
  diagnostics,
  engineSessions: new EngineSessions(() => session),
  version: '1.0.0',
} as unknown as Application;
afterAll(() => fixture.dispose());

/** What a page is sent from now on, and what is kept of it on the engine. */
function watched(id: string) {
  const feed = new DashboardMessageFeed(() => ({}), {
    history,
    activity,
    migrations,
    diagnoser: diagnostics,
  });
  const messages: string[] = [];
  const tell = () => {
    const { engineStatus: engine, hasBeenListed: listed } = fixture.monitor.store;
    const seen = {
      topology: fixture.monitor.store.get(id),
      areContainersListed: listed,
      engineStatus: engine,
      now: Date.now(),
    };
    messages.push(...feed.nextMessages(seen).map((message) => JSON.stringify(message)));
  };
  fixture.monitor.setViewing('page', id);
  tell();
  const ends = [fixture.monitor.store.subscribe(tell), migrations.onChange(tell), activity.onChange(tell)];
  return {
    messages,
    end(): string[] {
      for (const end of ends) end();
      fixture.monitor.setViewing('page', undefined);
      return activity.sharedEntries(id).map((entry) => JSON.stringify(entry));
    },
  };
}

/** Everything that an operation says or does to a topology in its life. */
async function live(id: string, shape: TopologyShape, steps: ReturnType<typeof work>): Promise<void> {
  await runFailover(
    { monitor: fixture.monitor, operation: steps },
    id,
    shape === 'cluster' ? master(fixture.get(id), 0).id : undefined,
  );
  const now = node(fixture.get(id), (n) => observedRole(n) === 'master');
  await addNodes(
    { monitor: fixture.monitor, operation: steps },
    await prepareNodeAddition(fixture.monitor, id, { kind: 'replica', masterId: now.id }),
  );
  if (shape === 'cluster') {
    const [from, to] = [master(fixture.get(id), 1), master(fixture.get(id), 2)];
    await moveSlots(
      { monitor: fixture.monitor, operation: steps },
      migrations,
      id,
      [moveOf(from, to, firstSlots(from, 20))],
      {},
    );
  }
  // Trouble makes servers and us talk: a replica ends, and one forgets how to log in to its master.
  const [one, other] = fixture.get(id).nodes.filter((n) => observedRole(n) === 'replica');
  if (one) await killNodes({ monitor: fixture.monitor, operation: steps }, [one.id]);
  if (other) {
    await fixture.run(other, 'CONFIG', 'SET', 'masterauth', 'wrong-word-9');
    await fixture.run(other, 'CLIENT', 'KILL', 'TYPE', 'MASTER');
    const container = (await fixture.engine()).docker.getContainer(requireContainer(other).id);
    await expect.poll(async () => String(await container.logs({ stdout: true }))).toContain('WRONGPASS');
    await fixture.monitor.queryNodes(id);
  }
  if (one) await startNodes({ monitor: fixture.monitor, operation: steps }, [one.id]);
}

const with32 = () => randomBytes(24).toString('base64url');

async function expectNoSecretEmitted(
  shape: TopologyShape,
  image: string,
  guards: Partial<Spec>,
  password?: string,
): Promise<void> {
  const steps = work();
  const begun = logged.length;
  const spec = await fixture.spec(shape, image, guards);
  const { id } = await fixture.create(spec, {
    operation: steps,
    ...(password !== undefined && { password }),
  });
  const page = watched(id);
  const running = processes();
  await live(id, shape, steps);
  const topology = (await fixture.monitor.queryNodes(id)) ?? fixture.get(id);
  const secrets = await secretsOf(fixture, topology);
  const { signal } = new AbortController();
  const leave = async () => 'leave' as const;
  const haystack: Record<string, readonly string[]> = {
    engine: await toldByEngine(fixture, id),
    processes: [...running, ...processes()],
    documents: await documents(fixture, topology),
    tools: [
      await listTool.invoke(
        context,
        {},
        { operation: { signal, reportStep() {} }, resolveKeyConflict: leave },
      ),
      await readTopologyTool.invoke(
        context,
        { topology: spec.name },
        { operation: { signal, reportStep() {} }, resolveKeyConflict: leave },
      ),
    ],
    given: await givenAway(fixture, topology),
    activity: page.end(),
    page: page.messages,
    log: [...logged.slice(begun), ...steps.steps],
  };
  const found = (words: readonly string[]) => words.filter((word) => secrets.some((s) => word.includes(s)));
  const marks = [spec.name, id, String(spec.firstPort)];
  for (const [kind, words] of Object.entries(haystack)) {
    // Each kind tells of this topology, so the search was in the right place.
    const named = words.some((word) => marks.some((mark) => word.includes(mark)));
    expect(named, `${kind} says nothing of ${spec.name}`).toBe(true);
    expect(found(words).map((word) => `${kind}: ${word.slice(0, 300)}`)).toEqual([]);
  }
  await assertOwnFiles(id);
  await assertDetectsLeak(id, secrets, found);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
}

test(
  'no password of a replication topology is anywhere in what we emit in its life',
  { tags: ['core'] },
  () => expectNoSecretEmitted('replication', 'redis:7.0', { auth: 'password', replicas: 1 }, with32()),
);

test.each<[TopologyShape, string]>([
  ['sentinel', 'redis:8.0'],
  ['cluster', 'valkey/valkey:9.1'],
])(
  'no secret of a %s topology of %s with users and TLS is anywhere in what we emit in its life',
  { tags: ['release'] },
  (shape, image) => expectNoSecretEmitted(shape, image, { auth: 'users', tls: true }),
);

/** The files that hold secrets are their server's alone. */
async function assertOwnFiles(id: string): Promise<void> {
  for (const { name, container } of fixture.get(id).nodes) {
    const list = 'stat -c "%U %a" /data/*.conf /data/.topology-users /data/tls/*.key 2>/dev/null; :';
    const { stdout } = await execInContainer(await fixture.engine(), container?.id ?? '', ['sh', '-c', list]);
    expect(stdout, name).toMatch(/^((redis|valkey) 600\n)+$/);
  }
}

/** The search finds a secret that somebody puts where it must not be: in a container's environment, on a command line. */
async function assertDetectsLeak(
  id: string,
  secrets: readonly string[],
  found: (words: readonly string[]) => readonly string[],
): Promise<void> {
  const [secret = ''] = secrets;
  expect(secret.length).toBeGreaterThanOrEqual(32);
  const engine = await fixture.engine();
  const holder = fixture.get(id).nodes[0]?.container;
  if (!holder) throw new Error('no node');
  const there = await execInContainer(engine, holder.id, [
    'sh',
    '-c',
    'cat /data/redis.conf /data/.topology-users; :',
  ]);
  expect(found([there.stdout])).toHaveLength(1);
  const planted = await engine.docker.createContainer({
    Image: holder.image,
    Env: [`REDIS_PASSWORD=${secret}`],
    Labels: { [LABEL.topology]: id },
  });
  const careless = spawn('sh', ['-c', 'sleep 20', secret]);
  try {
    expect(found(await toldByEngine(fixture, id)).length).toBeGreaterThan(0);
    expect(found(processes()).length).toBeGreaterThan(0);
  } finally {
    careless.kill();
    await planted.remove({ force: true });
  }
}
