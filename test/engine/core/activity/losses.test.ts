// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render, text } from '../../../../src/core/model/text';
import {
  keyCountOf,
  observedRole,
  requireContainer,
  sentinelNodes,
  sentinelViewsOf,
} from '../../../../src/core/model/topology';
import { createBackup } from '../../../../src/topologies/backup/create-backup';
import { removePartition } from '../../../../src/topologies/partition/cut-off-nodes';
import { proposePartition } from '../../../../src/topologies/partition/partition';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { runOperation } from '../../../../src/topologies/run-operation';
import { AppFixture } from '../../../fixtures/app-fixture';
import { deleteBackupsOf } from '../../../fixtures/backups';
import { succeed } from '../../../fixtures/command-line';
import { node, quickFailover, work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { forRelease, onServers, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';

const lab = new AppFixture();
const otherWindow = new AppFixture();

/** In a cluster, its slot belongs to the first master. */
const KEY = '{b}ledger';

const QUICK: Readonly<Record<TopologyShape, Partial<Spec>>> = {
  replication: {},
  sentinel: quickFailover(2000),
  cluster: { nodeTimeoutMs: 2000 },
};

/** Nodes that share one network can be cut off whatever programs their image has. */
const ON_HOST: Partial<Spec> = { ...QUICK.sentinel, clients: 'host' };

const docker = (...args: string[]) => run('docker', args, { timeoutMs: 60_000 });

/** A client that stays with one node, and remembers which of its writes were acknowledged. */
function startLedger(master: NodeSnapshot) {
  const redis = new Redis(requireContainer(master).publishedPort ?? 0, '127.0.0.1', {
    maxRetriesPerRequest: 0,
  });
  // Its commands are rejected too, and so not entered.
  redis.on('error', () => {});
  const acknowledged: string[] = [];
  let sent = 0;
  const timer = setInterval(() => {
    const mark = String(sent++);
    redis.sadd(KEY, mark).then(
      () => acknowledged.push(mark),
      () => {},
    );
  }, 20);
  const stop = (): void => {
    clearInterval(timer);
    redis.disconnect();
  };
  onTestFinished(stop);
  return {
    async lostOn(heir: NodeSnapshot): Promise<number> {
      stop();
      return new Set(acknowledged).difference(new Set((await lab.run(heir, 'SMEMBERS', KEY)) as string[]))
        .size;
    },
  };
}

/** A topology that is watched as by a dashboard. */
async function watched(shape: TopologyShape, image: string, changes = QUICK[shape]) {
  const created = await lab.create(await lab.spec(shape, image, changes));
  const { id } = created;
  onTestFinished(
    () => removeTopology({ monitor: lab.monitor, operation: work() }, id).then(() => {}),
    60_000,
  );
  lab.monitor.setViewing('test', id);
  const master = headOf(created);
  const replicas = replicasOf(created);
  const reports = () =>
    lab.app.activity
      .latestEntries(id, 500)
      .filter(({ details, what }) => details && /acknowledged|unknown|empty/.test(render(what)));
  const now = (one: NodeSnapshot) => node(lab.get(id), (other) => other.id === one.id);
  return {
    id,
    master,
    replicas,
    now,
    reports,
    heir: () =>
      lab.see(id, 'a new master', 40_000, () =>
        replicas.map(now).find((one) => observedRole(one) === 'master'),
      ),
    async report(): Promise<ActivityEntry> {
      const first = await lab.see(id, 'the loss', 40_000, () => reports()[0]);
      // The next polls may add a count to that entry, but no second entry.
      await sleep(2000);
      expect(reports().map((entry) => entry.id)).toEqual([first.id]);
      return requireTopologyExists(reports()[0]);
    },
  };
}

/** The figure in the user's sentence is within a tenth of the ledger's, or its range contains it. */
function expectFigure({ what }: ActivityEntry, lost: number): void {
  const said = render(what);
  const [, kind, first = '', last] = /(about |at least )?([\d,]+)(?: to ([\d,]+))? writes/.exec(said) ?? [];
  const numberIn = (digits: string): number => Number(digits.replaceAll(',', ''));
  const figure = numberIn(first);
  const context = `${said}; the ledger says ${lost}`;
  expect(figure, context).toBeGreaterThan(0);
  if (last === undefined && kind !== 'at least ')
    expect(Math.abs(figure - lost), context).toBeLessThanOrEqual(lost / 10);
  else
    expect(lost >= figure && lost <= (last ? numberIn(last) : Number.POSITIVE_INFINITY), context).toBe(true);
}

const explanation = ({ details = [] }: ActivityEntry): string => details.map((one) => render(one)).join(' ');

async function splitBrain(shape: TopologyShape, image: string, changes?: Partial<Spec>) {
  const topology = await watched(shape, image, changes);
  const { id, master, replicas, now } = topology;
  const ledger = startLedger(master);
  await sleep(2000);
  await proposePartition(lab.app, lab.get(id), [master.id]).run(work());
  if (shape === 'replication' && replicas[0]) await lab.run(replicas[0], 'REPLICAOF', 'NO', 'ONE');
  const heir = await topology.heir();
  await lab.see(id, 'the live count', 20_000, () => (now(master).unreplicatedWrites?.least ?? 0) >= 30);
  expect(topology.reports()).toEqual([]);
  return { ...topology, ledger, heir };
}

async function expectSplitBrain(
  shape: TopologyShape,
  image: string,
  why: RegExp,
  changes?: Partial<Spec>,
): Promise<void> {
  const { id, master, heir, ledger, report, now } = await splitBrain(shape, image, changes);
  await removePartition(lab.monitor, id, work());
  if (shape === 'replication')
    await lab.run(master, 'REPLICAOF', requireContainer(heir).ip ?? '', String(heir.port));
  const entry = await report();
  expect(entry).toMatchObject({ loss: 'new', severity: 'error', nodes: [master.id] });
  expect(explanation(entry)).toMatch(why);
  expectFigure(entry, await ledger.lostOn(heir));
  expect(now(master).unreplicatedWrites).toBeUndefined();
}

testRows<[TopologyShape, string, RegExp]>([
  forRelease(['replication', 'redis:7.0', /split brain.*min-replicas-to-write/]),
  forRelease(['cluster', 'valkey/valkey:9.1', /split brain.*cluster-node-timeout/]),
])('%s on %s: a split brain is counted and reported', expectSplitBrain);

onServers('redis:8.8', (image) => {
  test('sentinel: a split brain is counted while it lasts, and reported when it ends', () =>
    expectSplitBrain('sentinel', image, /split brain.*min-replicas-to-write/, ON_HOST));

  testRows<[TopologyShape]>([['sentinel'], forRelease(['replication']), forRelease(['cluster'])])(
    '%s: a crash loses what lagging replicas lack',
    async (shape) => {
      const { master, replicas, heir, report } = await watched(shape, image);
      const ledger = startLedger(master);
      await sleep(2000);
      for (const replica of replicas) await lab.run(replica, 'CLIENT', 'PAUSE', '5000', 'WRITE');
      await sleep(3000);
      await docker('kill', requireContainer(master).id);
      if (shape === 'replication' && replicas[0]) await lab.run(replicas[0], 'REPLICAOF', 'NO', 'ONE');
      const entry = await report();
      expect(explanation(entry)).toMatch(/asynchronous.*WAIT/);
      expectFigure(entry, await ledger.lostOn(await heir()));
    },
  );

  test('a typed SENTINEL FAILOVER loses what the old master still accepts', async () => {
    const { id, master, heir, report } = await watched('sentinel', image, {});
    const ledger = startLedger(master);
    await sleep(2000);
    const [sentinel = master] = sentinelNodes(lab.get(id));
    await lab.run(sentinel, 'SENTINEL', 'FAILOVER', lab.get(id).name);
    const entry = await report();
    expect(explanation(entry)).toMatch(/^SENTINEL FAILOVER.*fail over with Topology Lab/);
    expectFigure(entry, await ledger.lostOn(await heir()));
  });

  testRows<[TopologyShape]>([['replication'], forRelease(['sentinel']), forRelease(['cluster'])])(
    '%s: an empty restart loses all keys, and FLUSHALL none',
    async (shape) => {
      const { id, master, replicas, now, report, reports } = await watched(shape, image, {
        persistence: 'none',
      });
      const allHave = (keys: number) =>
        lab.see(id, `${keys} keys`, 20_000, () =>
          [master, ...replicas].every((one) => keyCountOf(now(one)) === keys),
        );
      const fill = async (): Promise<void> => {
        await lab.run(master, 'MSET', ...Array.from({ length: 1002 }, (_, i) => [`${KEY}${i}`, 'v']).flat());
        await allHave(1002);
      };
      await fill();
      await lab.run(master, 'FLUSHALL');
      await allHave(0);
      await fill();
      expect(reports()).toEqual([]);
      await docker('exec', requireContainer(master).id, 'rm', '-f', '/data/dump.rdb');
      await docker('restart', '-t', '0', requireContainer(master).id);
      const entry = await report();
      expect(render(entry.what)).toMatch(/went from 1,002 keys to 0, because .* restarted empty/);
      expect(explanation(entry)).toContain('set appendonly to yes');
      expect(await lab.run(replicas[0] ?? master, 'DBSIZE')).toBe(0);
    },
  );

  test('the lossless recipe for SENTINEL FAILOVER is not reported', { tags: ['release'] }, async () => {
    const { id, master, heir, reports, now } = await watched('sentinel', image, {});
    const ledger = startLedger(master);
    await sleep(2000);
    const [sentinel = master] = sentinelNodes(lab.get(id));
    await lab.run(master, 'CLIENT', 'PAUSE', '10000', 'WRITE');
    await lab.run(sentinel, 'SENTINEL', 'FAILOVER', lab.get(id).name);
    const promoted = await heir();
    await lab.run(master, 'REPLICAOF', requireContainer(promoted).ip ?? '', String(promoted.port));
    await lab.run(master, 'CLIENT', 'UNPAUSE');
    // The leader names the old master until it has reconfigured the other replica.
    await lab.see(id, 'the end of the failover', 40_000, ({ nodes }) =>
      nodes.flatMap(sentinelViewsOf).every(({ masterPort }) => masterPort === promoted.port),
    );
    await lab.expectHealthy(id);
    expect(observedRole(now(master))).toBe('replica');
    expect(await ledger.lostOn(promoted)).toBe(0);
    expect(reports()).toEqual([]);
  });
});

test('a heal by another process is reported with its backup, in the header too', async () => {
  const { id, heir, ledger, report } = await splitBrain('sentinel', 'redis:8.0', ON_HOST);
  const isAnnounced = lab.see(id, 'the heal', 40_000, ({ runningOperations }) =>
    runningOperations?.some(({ doing }) => render(doing).startsWith('Healing')),
  );
  await Promise.all([succeed('heal', id), isAnnounced]);
  const entry = await report();
  const [backup] = lab.monitor.store.backups.filter(({ topology }) => topology.id === id);
  onTestFinished(() => succeed('remove-backup', backup?.name ?? '').then(() => {}));
  expect(render(entry.what)).toContain(`its previous data is in the backup “${backup?.name}”`);
  expect(entry.loss).toBe('new');
  expectFigure(entry, await ledger.lostOn(heir));
});

test('a window knows the backups of another’s operation by the time that it sees it end', async () => {
  const { id } = await watched('replication', 'redis:8.0');
  await otherWindow.monitor.relistTopologies();
  const topology = otherWindow.get(id);
  onTestFinished(() => deleteBackupsOf(otherWindow.app, topology));
  const isRunning = (): boolean =>
    lab.get(id).runningOperations?.some(({ doing, endedAt }) => doing.key === 'Saving' && !endedAt) === true;
  const known = Promise.withResolvers<string[]>();
  await runOperation(
    otherWindow.app,
    topology,
    { progressTitle: text('Saving'), intendedEffects: {} },
    work(),
    async (own) => {
      await lab.see(id, 'the operation', 20_000, isRunning);
      await createBackup({ monitor: otherWindow.monitor, operation: own }, id, topology.name);
      onTestFinished(
        lab.monitor.store.subscribe(() => {
          if (!isRunning()) known.resolve(lab.monitor.store.backups.map(({ name }) => name));
        }),
      );
    },
  );
  expect(await known.promise).toContain(topology.name);
});
