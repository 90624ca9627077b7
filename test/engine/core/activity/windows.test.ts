import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, expect, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { createVolume, listActivityVolumes } from '../../../../src/core/docker/volumes/volumes';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render, type Text, text } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { LABEL } from '../../../../src/core/stored/labels';
import { runDrill } from '../../../../src/drills/drill/drill';
import { describeDrillOutcome } from '../../../../src/drills/drill/drill-result';
import { planDrillOrThrow } from '../../../../src/drills/drill/prepare-drill';
import { createHeadlessApplication } from '../../../../src/features';
import { runNodeAction } from '../../../../src/topologies/node-actions/node-actions';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { EngineRelay } from '../../../fixtures/engine-relay';
import { Fixture, node, quickFailover, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
const windows = new Set<ClosableApplication>();
afterEach(async () => {
  for (const one of windows) await one.close();
  windows.clear();
});
afterAll(() => fixture.dispose());

/** Another window that shows a topology. */
async function openWindow(topologyId: string, monitor = new Fixture().monitor): Promise<ClosableApplication> {
  const app = createHeadlessApplication(monitor, 'another window', '1.1.0');
  windows.add(app);
  app.monitor.setViewing('dashboard', topologyId);
  await app.monitor.refresh();
  return app;
}

const entriesIn = (app: ClosableApplication, { id }: TopologySnapshot): readonly ActivityEntry[] =>
  app.activity.latestEntries(id, 200);
const toldIn = (app: ClosableApplication, topology: TopologySnapshot): string[] =>
  entriesIn(app, topology).map(({ what }) => render(what));

/** Waits until a window shows an entry. */
async function see(app: ClosableApplication, topology: TopologySnapshot, what: string | RegExp) {
  const found = () => entriesIn(app, topology).find((entry) => render(entry.what).match(what));
  await expect.poll(found, { timeout: 30_000 }).toBeDefined();
  return found();
}

const volumesOf = async ({ id }: TopologySnapshot): Promise<string[]> =>
  (await listActivityVolumes(await fixture.engine(), id)).map(({ name }) => name).sort();

const say = (app: ClosableApplication | undefined, { id }: TopologySnapshot, what: Text): void =>
  app?.activity.addEvent(id, { severity: 'info', what, nodes: [] });

test('what windows write at the same time is kept, in one volume after the next change', {
  tags: ['prefer-docker'],
}, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const apps = [await openWindow(topology.id), await openWindow(topology.id), await openWindow(topology.id)];
  const said: string[] = [];
  for (let round = 0; round < 5; round++) {
    for (const [i, app] of apps.entries()) {
      said.push(`${round}: window ${i}`);
      say(app, topology, text('{0}: window {1}', round, i));
    }
    await Promise.all(apps.map((app) => app.engineSessions.main.flush()));
  }
  const [first] = apps;
  // What nobody here can read stays as it is.
  const newer = `newer-${topology.id}`;
  const labels = { [LABEL.activity]: topology.id, [LABEL.activityEntries]: 'words of a newer version' };
  await createVolume(await fixture.engine(), { name: newer, labels });
  say(first, topology, text('the last'));
  await first?.engineSessions.main.flush();
  expect(await volumesOf(topology)).toEqual([newer, expect.stringContaining('-activity-')]);
  const later = await openWindow(topology.id);
  await see(later, topology, 'the last');
  expect(toldIn(later, topology).sort()).toEqual([...said, 'the last'].sort());
  await removeTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
  // A window can begin to write about the removal at any moment, and then takes its volume back.
  await Promise.all([...windows].map((app) => app.engineSessions.main.flush()));
  await expect.poll(() => volumesOf(topology), { timeout: 15_000 }).toEqual([]);
});

test('a write that is under way is awaited, and leaves no volume if its topology is removed meanwhile', async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 0 }));
  const relay = new EngineRelay();
  await relay.listen();
  const app = await openWindow(topology.id, relay.monitor());
  relay.intercept(/volumes\/create/, { delayMs: 1000 });
  const beginWriting = async (what: Text) => {
    const before = relay.intercepted;
    say(app, topology, what);
    void app.engineSessions.main.flush();
    await expect.poll(() => relay.intercepted).toBeGreaterThan(before);
  };

  await beginWriting(text('the first'));
  await app.engineSessions.main.flush();
  expect.soft(await volumesOf(topology)).toHaveLength(1);

  await beginWriting(text('the second'));
  const removal = removeTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
  // The window hears of the removal no sooner than its volume is created.
  relay.standStill(Promise.all([removal, setTimeout(1000)]));
  await removal;
  await app.engineSessions.main.flush();
  expect(await volumesOf(topology)).toEqual([]);
  await app.close();
  windows.delete(app);
  await relay.close();
});

test('a drill and an operation are in other windows too, once, also after their own window has died', async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const replica = node(topology, (n) => observedRole(n) === 'replica');
  const [first, second] = [await openWindow(topology.id), await openWindow(topology.id)];
  const plan = await planDrillOrThrow(first.monitor, topology, replica, 'kill');
  const report = await runDrill(first, topology, plan, { ...work(), report: () => {} });
  await runNodeAction(first, 'stop', [{ node: replica, topology }], work());
  const drilled = await see(second, topology, render(describeDrillOutcome(report)));
  expect(drilled?.drill).toEqual(JSON.parse(JSON.stringify(report)));
  const stopped = await see(second, topology, `Stopped ${replica.name}`);
  expect(stopped?.steps?.map(({ what }) => render(what))).toEqual([`${replica.name} stopped`]);
  expect(toldIn(second, topology)).not.toContain(`${replica.name} stopped`);

  // It dies: nothing is written any more.
  windows.delete(first);
  first.engineSessions.dispose();
  const third = await openWindow(topology.id);
  await see(third, topology, `Stopped ${replica.name}`);
  expect(entriesIn(third, topology).filter(({ drill }) => drill)).toEqual([drilled]);
});

test('while nothing happens, windows that poll and read each other’s entries write nothing', {
  tags: ['release'],
}, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const first = await openWindow(topology.id);
  say(first, topology, text('the only entry'));
  await first.engineSessions.main.flush();
  const volumes = await volumesOf(topology);
  expect(volumes).toHaveLength(1);
  const second = await openWindow(topology.id);
  await see(second, topology, 'the only entry');
  for (const app of [second, first, second, first]) {
    await app.monitor.queryNodes(topology.id);
    // Writes at once whatever the window would write within the next seconds.
    await app.engineSessions.main.flush();
  }
  expect(await volumesOf(topology)).toEqual(volumes);
});

test('what happens while the engine is away is written when it is back', { tags: ['release'] }, async () => {
  const topology = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  const relay = new EngineRelay();
  await relay.listen();
  const app = await openWindow(topology.id, relay.monitor());
  relay.shut();
  say(app, topology, text('it is away'));
  await app.engineSessions.main.flush();
  expect(await volumesOf(topology)).toEqual([]);
  relay.reopen();
  await see(await openWindow(topology.id), topology, 'it is away');
  await app.close();
  windows.delete(app);
  await relay.close();
});

test('a failover that several windows have watched is one entry', { tags: ['release'] }, async () => {
  // Sentinels ping once a second. With a limit of one second, one of them was seen to fail over a second time.
  const topology = await fixture.create(await fixture.spec('sentinel', 'redis:8.0', quickFailover(3000)));
  const apps = [await openWindow(topology.id), await openWindow(topology.id)];
  // The connections to the sentinels are made when somebody looks.
  for (const sentinel of topology.nodes.filter((n) => n.intendedRole === 'sentinel')) {
    const subscribers = async () =>
      String(await fixture.run(sentinel, 'CLIENT', 'LIST')).match(/ psub=[1-9]/g)?.length ?? 0;
    await expect.poll(subscribers).toBeGreaterThanOrEqual(apps.length);
  }
  const old = node(topology, (n) => observedRole(n) === 'master');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  for (const app of apps) await see(app, topology, `${old.name} → `);
  // Both windows store their version and read the other's, which must not become a second entry.
  // A window that opens before the end has the last steps as an entry of its own, until it reads the whole.
  for (const awaited of [/ is master$/, /^The failover is complete$/])
    for (const app of apps) {
      const steps = () =>
        entriesIn(app, topology).flatMap(({ steps = [] }) => steps.map(({ what }) => render(what)));
      await expect.poll(steps, { timeout: 30_000 }).toContainEqual(expect.stringMatching(awaited));
      say(app, topology, text('a reason to write'));
      await app.engineSessions.main.flush();
    }
  const later = await openWindow(topology.id);
  await see(later, topology, `${old.name} → `);
  for (const app of [...apps, later]) {
    const [failover, ...others] = entriesIn(app, topology).filter(({ kind }) => kind === 'failover');
    expect(others).toEqual([]);
    const steps = failover?.steps?.map(({ what }) => render(what)) ?? [];
    expect(steps.length).toBeGreaterThan(5);
    expect(toldIn(app, topology).filter((told) => steps.includes(told))).toEqual([]);
  }
});
