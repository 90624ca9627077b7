import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { ActivityLogs } from '../../../../src/core/activity/activity-logs';
import type { EngineEvent } from '../../../../src/core/docker/events';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { topologyHealth } from '../../../../src/core/model/health/topology-health';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole } from '../../../../src/core/model/topology';
import { ReplicationHistory } from '../../../../src/core/monitor/history/history-recorder';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import {
  killNodes,
  pauseNodes,
  startNodes,
  unpauseNodes,
} from '../../../../src/topologies/start-stop/lifecycle';
import { Fixture, node, work } from '../../../fixtures/fixture';
import { onServers } from '../../../fixtures/variants';

const fixture = new Fixture();
afterAll(() => fixture.dispose());

let activityLogs: ActivityLogs;
let history: ReplicationHistory;
beforeEach(() => {
  activityLogs = new ActivityLogs(fixture.monitor);
  history = new ReplicationHistory(fixture.monitor.store, fixture.monitor.now);
});
afterEach(() => {
  activityLogs.dispose();
  history.dispose();
});

const words = (entry: ActivityEntry | undefined) => (entry?.steps ?? []).map((s) => render(s.what));
const failovers = (id: string) => activityLogs.latestEntries(id, 200).filter((e) => e.kind === 'failover');

/** That the steps that match come in this order. */
function expectOrder(steps: readonly string[], patterns: readonly RegExp[]): void {
  const places = patterns.map((p) => steps.findIndex((s) => p.test(s)));
  expect(places, `${steps.join('\n')}`).not.toContain(-1);
  expect(places, `${steps.join('\n')}`).toEqual([...places].sort((a, b) => a - b));
}

async function eventually<T>(look: () => T | undefined | false, withinMs: number, what: string): Promise<T> {
  for (const end = Date.now() + withinMs; ;) {
    const found = look();
    if (found) return found;
    if (Date.now() > end) throw new Error(`not within ${withinMs} ms: ${what}`);
    await new Promise((r) => setTimeout(r, 10));
  }
}

const listenersOf = async (sentinel: NodeSnapshot): Promise<number> =>
  String(await fixture.run(sentinel, 'CLIENT', 'LIST')).match(/ psub=2 /g)?.length ?? 0;

/** The connections to the sentinels are made when somebody looks, and what they publish before that is missed. */
async function sentinelsAreHeard({ nodes }: TopologySnapshot): Promise<void> {
  for (const sentinel of nodes.filter(({ intendedRole: intended }) => intended === 'sentinel'))
    await expect.poll(() => listenersOf(sentinel)).toBe(1);
}

onServers('redis:7.0', (image) => {
  test('sentinel: a killed master is one failover, whose steps stand in their order', async () => {
    // Long enough for every replica to follow, which is one of the steps.
    const timeouts = { downAfterMs: 2000, failoverTimeoutMs: 20_000 };
    const t = await fixture.create(await fixture.spec('sentinel', image, timeouts));
    await fixture.see(t.id, 'healthy', 10_000, (s) => topologyHealth(s).level === 'ok');
    const old = node(t, (n) => observedRole(n) === 'master');
    await sentinelsAreHeard(t);
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    // If none of them wins the vote at once, they wait for twice the failover timeout.
    await eventually(() => words(failovers(t.id)[0]).some((w) => /complete/.test(w)), 80_000, 'complete');
    const killed = failovers(t.id);
    expect(killed.length).toBe(1);
    const entry = killed[0];
    expect(entry && render(entry.what)).toMatch(
      new RegExp(`^${old.name} → .*: a new master after [\\d.]+ m?s$`),
    );
    expectOrder(words(entry), [
      new RegExp(`^${old.name} was killed \\(exit code 137\\)$`),
      // The third may hear of the new master before it has missed the old one.
      /^(sentinel-\d, sentinel-\d|All sentinels): .* is down \(SDOWN: no reply for 2 s\)$/,
      /^Enough sentinels agree /,
      /voted for sentinel-\d to lead the failover \(epoch \d\)$/,
      /^sentinel-\d leads/,
      /is chosen/,
      /is master$/,
      / notified clients/,
      / follows/,
      /complete/,
    ]);
    expect(entry?.steps?.[0]?.offsetMs).toBe(0);
    const promoted = entry?.steps?.find(
      (s) => / is master$/.test(render(s.what)) && !/waiting/.test(render(s.what)),
    );
    expect(promoted?.offsetMs).toBeGreaterThan(0);

    await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await fixture.see(t.id, 'healthy again', 60_000, (s) => topologyHealth(s).level === 'ok');
    expect(failovers(t.id).length).toBe(1);
    const curves = history.read(t.id);
    const replica = node(fixture.get(t.id), (n) => observedRole(n) === 'replica' && n.id !== old.id);
    expect(curves[replica.id]?.lagBytes?.at.length).toBeGreaterThan(5);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  }, 180_000);

  test('cluster: a killed master is one failover, as the nodes tell it', { tags: ['release'] }, async () => {
    const t = await fixture.create(await fixture.spec('cluster', image, { nodeTimeoutMs: 2000 }));
    await fixture.see(t.id, 'healthy', 10_000, (s) => topologyHealth(s).level === 'ok');
    const old = node(t, (n) => observedRole(n) === 'master');
    await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
    await eventually(
      () => words(failovers(t.id)[0]).some((w) => /5461 slots \(0–5460\)|slots/.test(w)),
      20_000,
      'slots moved',
    );
    const [entry, ...others] = failovers(t.id);
    expect(others).toEqual([]);
    expect(entry && render(entry.what)).toMatch(new RegExp(`^${old.name} → .*: a new master after`));
    expectOrder(words(entry), [
      new RegExp(`^${old.name} was killed`),
      new RegExp(`^A majority of the masters agree that ${old.name} is down`),
      /is master, epoch \d+$/,
      /→ .*: \d+ slots \(/,
    ]);
    await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
  });
});

test('events from the engine and the sentinels appear in the activity at once', async () => {
  const t = await fixture.create(await fixture.spec('sentinel', 'redis:7.0'));
  await fixture.see(t.id, 'healthy', 10_000, (s) => topologyHealth(s).level === 'ok');
  await sentinelsAreHeard(t);
  const late: number[] = [];
  const seen = new Map<string, number>();
  const end = activityLogs.onChange(() => {
    for (const e of activityLogs.latestEntries(t.id, 10)) {
      const key = `${e.id} ${render(e.what)}`;
      if (seen.has(key)) continue;
      seen.set(key, Date.now());
      if (e.kind === 'engine') late.push(Date.now() - e.at);
    }
  });
  const events: EngineEvent[] = [];
  const endEvents = fixture.monitor.onEvent((e) => events.push(e));
  const replica = node(t, (n) => observedRole(n) === 'replica');
  const told = (what: string) => () =>
    activityLogs.latestEntries(t.id, 20).filter((e) => render(e.what) === `${replica.name} ${what}`).length;
  // The bound is for a machine that is not busy with other tests: the best of a few counts, and none may be lost.
  for (let round = 1; round <= 4; round++) {
    await pauseNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
    await eventually(() => told('paused')() === round, 3000, 'paused');
    await unpauseNodes({ monitor: fixture.monitor, operation: work() }, [replica.id]);
    await eventually(() => told('unpaused')() === round, 3000, 'unpaused');
  }
  expect(Math.min(...late)).toBeLessThan(300);
  expect(events.length).toBeGreaterThan(1);
  // A sentinel publishes a word that nobody has words for: from there to the activity.
  const sentinel = node(t, (n) => n.intendedRole === 'sentinel');
  await fixture.run(sentinel, 'SENTINEL', 'SET', t.name, 'down-after-milliseconds', '15000');
  await fixture.run(sentinel, 'SENTINEL', 'RESET', t.name);
  await eventually(
    () =>
      activityLogs.latestEntries(t.id, 30).some((e) => / reset all information about /.test(render(e.what))),
    10_000,
    'reset is told',
  );
  end();
  endEvents();

  // Nobody looks: nothing is listening either.
  expect(await listenersOf(sentinel)).toBe(1);
  fixture.monitor.setViewing('test', undefined);
  await expect.poll(() => listenersOf(sentinel)).toBe(0);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, t.id);
});
