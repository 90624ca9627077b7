import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import {
  DEFAULT_TRAFFIC,
  SAMPLE_KEY_PREFIX,
  TRAFFIC_SENDER_ID_KEY,
} from '../../../../src/core/model/sample-traffic';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { slotOwners } from '../../../../src/core/model/slots/slot-owners';
import type { NodeSnapshot, ServerFacts } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { masterOf, observedRole, requireContainer } from '../../../../src/core/model/topology';
import { createHeadlessApplication } from '../../../../src/features';
import { createBackup, tryDeleteBackup } from '../../../../src/topologies/backup/create-backup';
import { restoreBackup } from '../../../../src/topologies/backup/restore-backup';
import { proposeFailover } from '../../../../src/topologies/failover/failover';
import { openDedicatedConnection } from '../../../../src/topologies/nodes/node-handle';
import { readServerMemory } from '../../../../src/topologies/nodes/read-memory';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { proposeReshard } from '../../../../src/topologies/slots/migration';
import { stopAllTrafficAndRemoveKeys } from '../../../../src/topologies/traffic/running-traffic';
import { HOT_KEY } from '../../../../src/topologies/traffic/sample-data';
import {
  proposeTraffic,
  type RunningTraffic,
  stopTrafficAndRemoveKeys,
} from '../../../../src/topologies/traffic/traffic';
import { ByHand } from '../../../fixtures/by-hand';
import { cli, type Started, start, succeed } from '../../../fixtures/command-line';
import { Fixture, node, work } from '../../../fixtures/fixture';

const fixture = new Fixture();
const app = createHeadlessApplication(fixture.monitor, 'test', '0');
const WAIT = { timeout: 60_000 };
let id: string;

afterEach(stopAllTrafficAndRemoveKeys);
afterAll(async () => {
  await fixture.dispose();
  await app.close();
});

function useTopology(shape: TopologyShape, image: string, changes: Partial<Spec> = {}): void {
  beforeAll(async () => {
    ({ id } = await fixture.create(await fixture.spec(shape, image, changes)));
    fixture.monitor.setViewing('test', id);
  });
  afterAll(async () => {
    if (fixture.monitor.store.get(id))
      await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  });
}

const topology = () => fixture.get(id);
const isMaster = (one: NodeSnapshot) => observedRole(one) === 'master';
const master = () => node(topology(), isMaster);
const servers = (): ServerFacts[] =>
  topology().nodes.flatMap(({ pollResult }) => ('server' in pollResult ? pollResult.server : []));
const total = (field: 'connectedClients' | 'opsPerSecond') =>
  servers().reduce((sum, one) => sum + one[field], 0);
const begin = (traffic = DEFAULT_TRAFFIC) => proposeTraffic(app, topology(), traffic).run(work());
const shownTraffic = () => servers().find((one) => one.sampleTraffic)?.sampleTraffic;

async function keys(): Promise<string[]> {
  const masters = topology().nodes.filter(isMaster);
  return (await Promise.all(masters.map((one) => fixture.run(one, 'KEYS', '*')))).flat().map(String);
}

async function goesOn({ counts }: RunningTraffic): Promise<void> {
  const wanted = counts.succeeded + 200;
  await expect.poll(() => counts.succeeded, WAIT).toBeGreaterThan(wanted);
}

/** Waits until every node has been polled again. */
async function nextRound(): Promise<void> {
  const after = Date.now() + 500;
  await fixture.see(id, 'new answers', WAIT.timeout, ({ nodes }) =>
    nodes.every(({ pollResult }) => 'at' in pollResult && pollResult.at > after),
  );
}

async function expectUnused(): Promise<void> {
  const otherWindow = new Fixture(undefined, { intervalMs: () => 250 });
  onTestFinished(() => otherWindow.dispose());
  await otherWindow.engine();
  otherWindow.monitor.setViewing('test', id);
  // Creating a topology ends with a test write.
  await nextRound();
  for (let round = 0; round < 5; round++) {
    await nextRound();
    expect([total('connectedClients'), total('opsPerSecond')]).toEqual([0, 0]);
  }
}

async function startElsewhere(...options: string[]): Promise<Started> {
  const sender = start('traffic', topology().name, '--json', ...options);
  onTestFinished(() => void sender.child.kill('SIGKILL'));
  for await (const line of sender.lines) if (line.startsWith('Sending to')) return sender;
  throw new Error(JSON.stringify(await sender.ended));
}

const resultOf = async ({ ended }: Started): Promise<unknown> => JSON.parse((await ended).stdout);

describe('replication', () => {
  useTopology('replication', 'redis:7.0');
  afterEach(async () => {
    await fixture.run(master(), 'FLUSHALL');
  });

  test('unused, it has no clients and no commands, although two windows poll it', expectUnused);

  test('traffic shows in the snapshot, and removing it leaves every other key', {
    tags: ['core'],
  }, async () => {
    const own = ['mine', `${SAMPLE_KEY_PREFIX}mine`];
    for (const key of own) await fixture.run(master(), 'SET', key, '1');
    const running = await begin();
    expect(await keys()).toHaveLength(1002);
    await expect.poll(shownTraffic, WAIT).toEqual(DEFAULT_TRAFFIC);
    await expect.poll(() => Math.abs(total('opsPerSecond') - 200), WAIT).toBeLessThan(20);
    expect(total('connectedClients')).toBe(0);
    expect(await stopTrafficAndRemoveKeys(app, topology())).toBe(1000);
    expect(await running.whenEnded).toMatchObject({ reason: 'stopped' });
    expect(app.activity.latestEntries(topology().id, 5).map(({ what }) => what.key)).toContain(
      'Sample traffic stopped, and its {0} keys were removed',
    );
    expect((await keys()).sort()).toEqual(own);
  });

  test('the command removes its keys on Ctrl-C, and keeps them if asked to', {
    tags: ['posix', 'release'],
  }, async () => {
    const sender = await startElsewhere('--rate', '50', '--hot-key');
    await expect.poll(shownTraffic, WAIT).toEqual({ rate: 50, hotKey: true });
    sender.child.kill('SIGINT');
    expect(await resultOf(sender)).toMatchObject({ reason: 'stopped', removedKeys: 1000 });
    expect(await keys()).toEqual([]);
    await succeed('traffic', topology().name, '--for', '100ms', '--keep');
    expect(await keys()).toHaveLength(1000);
  });

  test('the data of a killed process is noticed and can be removed', async () => {
    (await startElsewhere()).child.kill('SIGKILL');
    await expect.poll(() => servers().some((one) => one.hasSampleData) && !shownTraffic(), WAIT).toBe(true);
    expect(await succeed('traffic', topology().name, '--remove')).toBe('Sample data removed: 1,000 keys.\n');
    expect(await keys()).toEqual([]);
  });

  test('a process that stood still during the removal brings no key back', {
    tags: ['posix', 'release'],
  }, async () => {
    const sender = await startElsewhere('--rate', '2000');
    sender.child.kill('SIGSTOP');
    await stopTrafficAndRemoveKeys(app, topology());
    sender.child.kill('SIGCONT');
    expect(await resultOf(sender)).toMatchObject({ reason: 'keysRemoved' });
    expect(await keys()).toEqual([]);
  });

  test('new traffic takes over from that of another process', { tags: ['release'] }, async () => {
    const sender = await startElsewhere();
    const running = await begin();
    expect(await resultOf(sender)).toMatchObject({ reason: 'replaced', removedKeys: 0 });
    await goesOn(running);
  });

  test('a restore stops the traffic of another process, admits no new one, and finds no difference', async () => {
    const sender = await startElsewhere();
    const backup = await createBackup({ monitor: fixture.monitor, operation: work() }, id, 'with traffic');
    onTestFinished(async () => tryDeleteBackup(fixture.monitor, await fixture.engine(), backup));
    const assertLockHeld = vi.fn(async () => {
      await expect(begin()).rejects.toThrow('during a restore');
      await expect(stopTrafficAndRemoveKeys(app, topology())).rejects.toThrow('during a restore');
    });
    expect(
      await restoreBackup({ monitor: fixture.monitor, operation: { ...work(), assertLockHeld } }, backup, id),
    ).toEqual({
      keyCount: 1000,
      expiredCount: 0,
    });
    expect(assertLockHeld).toHaveBeenCalled();
    expect(await resultOf(sender)).toMatchObject({ reason: 'restore' });
  });

  test('traffic leaves a cache that fills up before any key is evicted, and does not start again', {
    tags: ['release'],
  }, async () => {
    const memory = async () => readServerMemory(await fixture.monitor.connectionTo(master().id));
    const limit = 16 * 2 ** 20;
    await fixture.run(
      master(),
      'CONFIG',
      'SET',
      'maxmemory',
      String(limit),
      'maxmemory-policy',
      'allkeys-lru',
    );
    const running = await begin();
    let own = 0;
    while ((await memory()).usedBytes < limit * 0.92)
      await fixture.run(master(), 'SETRANGE', `mine:${own++}`, '100000', 'x');
    expect(await running.whenEnded).toMatchObject({ reason: 'memory', removedKeys: 1000 });
    await expect(begin()).rejects.toThrow('of its maxmemory of 16.0 MB');
    expect(await keys()).toHaveLength(own);
    expect((await memory()).evictedKeys).toBe(0);
  });
});

describe('Sentinel with TLS and users', () => {
  useTopology('sentinel', 'valkey/valkey:9.1', { tls: true, auth: 'users' });

  test(
    'unused, it has no clients and no commands, although two windows poll it',
    { tags: ['release'] },
    expectUnused,
  );

  test.each([['SET k v'], ['PUBLISH news hello'], ['PING']])(
    'a client that sends %s is counted once',
    { tags: ['release'] },
    async (line) => {
      const client = openDedicatedConnection(fixture.monitor, master(), 'shop');
      onTestFinished(() => client.close());
      await client.run(['PING']);
      await expect.poll(() => [total('connectedClients'), total('opsPerSecond')], WAIT).toEqual([1, 0]);
      await nextRound();
      // Adds up rate times interval, so that the speed of the machine does not matter.
      const last = new Map(
        topology().nodes.map(({ id, pollResult }) => [id, 'at' in pollResult ? pollResult.at : 0]),
      );
      let counted = 0;
      const unsubscribe = fixture.monitor.store.subscribe(() => {
        for (const { id, pollResult } of topology().nodes) {
          const ms = pollResult.kind === 'data' ? pollResult.at - (last.get(id) ?? 0) : 0;
          if (pollResult.kind !== 'data' || ms < 500) continue;
          counted += (pollResult.server.opsPerSecond * ms) / 1000;
          last.set(id, pollResult.at);
        }
      });
      onTestFinished(unsubscribe);
      await client.runAllSettled(Array.from({ length: 1000 }, () => line.split(' ')));
      await nextRound();
      expect(counted).toBeCloseTo(1000, -2);
    },
  );

  test('traffic goes on after a failover, and ends with the topology', { tags: ['release'] }, async () => {
    const running = await begin();
    const former = master().id;
    await proposeFailover(app, topology()).run(work());
    await goesOn(running);
    await fixture.see(id, 'commands on the new master', WAIT.timeout, ({ nodes }) =>
      nodes.every(
        ({ id, pollResult }) =>
          pollResult.kind !== 'data' ||
          pollResult.server.opsPerSecond > 100 ===
            (id !== former && pollResult.replication.role === 'master'),
      ),
    );
    await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
    expect((await running.whenEnded).reason).toMatch(/^topology/);
  });
});

describe('cluster', () => {
  useTopology('cluster', 'redis:8.6');
  const slot = keySlot(HOT_KEY);
  const hotMaster = () => node(topology(), (one) => one.id === slotOwners(topology()).ownerIdBySlot[slot]);
  const otherMaster = () => node(topology(), (one) => isMaster(one) && one.id !== hotMaster().id);

  test(
    'unused, it has no clients and no commands, although two windows poll it',
    { tags: ['release'] },
    expectUnused,
  );

  test('through tunnels alone, traffic follows a reshard and a failover', { tags: ['release'] }, async () => {
    const targetTo = fixture.monitor.targetTo.bind(fixture.monitor);
    const routes = vi.spyOn(fixture.monitor, 'targetTo').mockImplementation((nodeId) => {
      const target = targetTo(nodeId);
      return target && { ...target, containerAddress: undefined, publishedAddress: undefined };
    });
    onTestFinished(() => routes.mockRestore());
    const running = await begin({ rate: 400, hotKey: true });
    await proposeReshard(app, topology(), { how: 'move', to: otherMaster().name, slots: 1000 }).run(work());
    await goesOn(running);
    await proposeFailover(app, topology(), { node: hotMaster().name }).run(work());
    await fixture.see(id, 'most commands on the new master of the hot key', WAIT.timeout, () => {
      const { pollResult } = hotMaster();
      return pollResult.kind === 'data' && pollResult.server.opsPerSecond > total('opsPerSecond') / 2;
    });
    expect(await stopTrafficAndRemoveKeys(app, topology())).toBe(1000);
    expect(await keys()).toEqual([]);
  });

  test('traffic goes on while a master is dead, and finds the replica that takes over', {
    tags: ['release'],
  }, async () => {
    const running = await begin({ rate: 400, hotKey: true });
    const dead = hotMaster();
    const replica = node(topology(), (one) => masterOf(one, topology()) === dead);
    await expect.poll(() => fixture.run(replica, 'DBSIZE'), WAIT).toBe(await fixture.run(dead, 'DBSIZE'));
    await (await fixture.engine()).docker.getContainer(requireContainer(dead).id).kill();
    await expect.poll(() => running.counts.failed, WAIT).toBeGreaterThan(0);
    await goesOn(running);
    await fixture.run(replica, 'CLUSTER', 'FAILOVER', 'TAKEOVER');
    await fixture.run(replica, 'CONFIG', 'RESETSTAT');
    await expect
      .poll(() => fixture.run(replica, 'INFO', 'commandstats'), WAIT)
      .toMatch(/cmdstat_set:calls=\d{3}/);
  });

  test('keys are written and removed in a slot that is being migrated', { tags: ['release'] }, async () => {
    const [from, to] = [hotMaster(), otherMaster()];
    await fixture.run(to, 'CLUSTER', 'SETSLOT', String(slot), 'IMPORTING', myselfEntryOf(from)?.id ?? '');
    await fixture.run(from, 'CLUSTER', 'SETSLOT', String(slot), 'MIGRATING', myselfEntryOf(to)?.id ?? '');
    const imported = () => fixture.run(to, 'CLUSTER', 'GETKEYSINSLOT', String(slot), '10');
    await begin();
    expect(await imported()).toContain(HOT_KEY);
    expect(await stopTrafficAndRemoveKeys(app, topology())).toBe(1000);
    expect(await imported()).toEqual([]);
  });

  test('a removal that a master refuses still stops the traffic, and can be repeated', {
    tags: ['release'],
  }, async () => {
    const sender = await startElsewhere();
    const senderShard = slotOwners(topology()).ownerIdBySlot[keySlot(TRAFFIC_SENDER_ID_KEY)];
    const refusing = node(topology(), (one) => isMaster(one) && one.id !== senderShard);
    await fixture.run(refusing, 'CONFIG', 'SET', 'min-replicas-to-write', '9');
    await expect(stopTrafficAndRemoveKeys(app, topology())).rejects.toThrow(
      /could not be removed: NOREPLICAS/,
    );
    expect(await resultOf(sender)).toMatchObject({ reason: 'stopped' });
    await fixture.run(refusing, 'CONFIG', 'SET', 'min-replicas-to-write', '0');
    await stopTrafficAndRemoveKeys(app, topology());
    expect(await keys()).toEqual([]);
  });
});

test('a server that was created elsewhere is written to only with --yes', {
  tags: ['docker', 'release'],
}, async () => {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose());
  await hand.run('server', 'redis:8.0');
  await hand.until('it responds', async () => (await hand.cli('server', 'PING')) === 'PONG');
  const args = ['traffic', hand.name('server'), '--for', '100ms', '--keep'];
  expect(await succeed(...args)).toContain('To do it, add --yes.');
  expect(await hand.cli('server', 'DBSIZE')).toBe('0');
  await succeed(...args, '--yes');
  expect(await hand.cli('server', 'DBSIZE')).toBe('1000');
});

test('a rate out of range is a usage error', async () => {
  expect(await cli('traffic', 'shop', '--rate', '0')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('from 1 to 10000'),
  });
});
