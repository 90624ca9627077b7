// @module-tag docker
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startTopologyInProcess } from '../../../../src/cli/library/start-topology';
import { readPartitionRecord } from '../../../../src/core/docker/records/partition-records';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { render, type Text } from '../../../../src/core/model/text';
import { hostOf, observedRole, requireContainer, sentinelNodes } from '../../../../src/core/model/topology';
import { reconnectCutOffNodes } from '../../../../src/topologies/partition/cut-off-nodes';
import { proposeHeal } from '../../../../src/topologies/partition/partition';
import { waitUntilTopologyReady } from '../../../../src/topologies/up/bring-up';
import { accessAs } from '../../../fixtures/checked-data';
import { cli, succeed } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { forRelease, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { connect, KEY, PartitionLab, Writer } from './lab';

const lab = new PartitionLab();

const docker = (...args: string[]): Promise<string> => run('docker', args, { timeoutMs: 60_000 });

const roleOf = async (node: NodeSnapshot, access?: RedisOptions): Promise<unknown> =>
  ((await connect(node, access).call('ROLE')) as unknown[])[0];

async function splitBrain(shape: TopologyShape, image: string, changes: Partial<Spec>): Promise<void> {
  // A cluster master accepts writes only until the node timeout, and the cut may take a while on a busy machine.
  const t = await lab.up(shape, image, { ...(shape === 'cluster' && { nodeTimeoutMs: 5000 }), ...changes });
  const old = headOf(t);
  const access = await accessAs(lab, t.id, 'admin');
  const writer = new Writer(old, access);
  const beyond = connect(requireTopologyExists(replicasOf(t)[0]), access);
  await expect.poll(() => writer.last).toBeGreaterThan(10);
  await lab.partition(t.id, old);
  expect(lab.get(t.id).partition).toEqual({ cutOffNodeIds: [old.id], since: expect.any(Number) });
  const atCut = writer.last;
  expect(await beyond.ping()).toBe('PONG');

  const successor = await lab.untilReplaced(t);
  // Sentinels close the connections of a replica that they promote.
  const client = connect(successor, access);
  const read = async (): Promise<number> => Number(await client.get(KEY));
  await expect.poll(read, { timeout: 10_000 }).toBeLessThanOrEqual(atCut + 1);
  await expect.poll(() => writer.last).toBeGreaterThan(atCut + 10);
  expect(writer.isConnected).toBe(true);
  await expect
    .poll(
      async () =>
        (await proposeHeal(lab.app, await lab.monitor.queryNodesOrThrow(t.id))).remarks.map((one) =>
          render(one),
        ),
      {
        timeout: 10_000,
      },
    )
    .toEqual([expect.stringContaining(`${old.name} will copy ${successor.name} and discard`)]);

  const { backups } = await lab.heal(t.id);
  expect(await roleOf(old, access)).toBe('slave');
  expect(lab.get(t.id).partition).toBeUndefined();
  expect(backups.map(({ node }) => node)).toEqual([old.name]);
  expect(await lab.savedValue(backups[0]?.backup, t)).toBe(await writer.stop());
  await waitUntilTopologyReady(lab.app, lab.get(t.id), work());
  expect(await read()).toBeLessThanOrEqual(atCut + 1);
}

testRows<[TopologyShape, string, 'containers' | 'host']>([
  ['sentinel', 'redis:7.0', 'containers'],
  ['sentinel', 'redis:8.8', 'host'],
  ['cluster', 'valkey/valkey:9.1', 'host'],
  forRelease(['sentinel', 'valkey/valkey:9.1', 'containers']),
  forRelease(['sentinel', 'redis:7.0', 'host']),
  forRelease(['cluster', 'redis:7.0', 'containers']),
] as const)(
  'after a split brain of a %s on %s (clients: %s), the backup has every write that the old master acknowledged',
  (shape, image, clients) => splitBrain(shape, image, { clients }),
  120_000,
);

testRows<[TopologyShape, Partial<Spec>]>([
  ['sentinel', { auth: 'password' }],
  forRelease(['sentinel', { auth: 'users', tls: true, clients: 'host' }]),
  forRelease(['cluster', { auth: 'password', tls: true }]),
] as const)(
  'a split brain of a %s on Redis 8.8, cut with Perl, heals with the old master’s writes in a backup: %j',
  (shape, changes) => splitBrain(shape, 'redis:8.8', changes),
  120_000,
);

test('a replica gets no write while it is cut off, and catches up without a backup', async () => {
  const t = await lab.up('replication', 'redis:7.0');
  const [cut, kept] = replicasOf(t).map((node) => ({ node, client: connect(node) }));
  const master = connect(headOf(t));
  const { node, client } = requireTopologyExists(cut);
  await master.set(KEY, 'before');
  await master.wait(2, 5000);
  const { plans } = JSON.parse(await succeed('partition', t.name, node.name, '--dry-run', '--json'));
  expect(plans[0].steps.join()).toContain(`Remove the routes from ${node.name}`);
  expect(JSON.parse(await succeed('partition', t.name, node.name, '--json'))).toEqual({ nodes: [node.name] });
  await lab.see(
    t.id,
    'the partition of another process',
    10_000,
    ({ partition }) => partition && !partition.isUnfinished,
  );

  await master.set(KEY, 'during');
  expect(await master.wait(2, 1500)).toBe(1);
  expect([await client.get(KEY), await kept?.client.get(KEY)]).toEqual(['before', 'during']);
  const refused = await cli('stop', t.name, node.name);
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringMatching(/is partitioned.*“heal”/s)]);

  expect(JSON.parse(await succeed('heal', t.name, '--json'))).toEqual({
    nodes: [node.name],
    started: [],
    backups: [],
    losses: [],
    notes: [],
  });
  await lab.see(t.id, 'its end', 10_000, ({ partition }) => !partition);
  await expect.poll(() => client.get(KEY), { timeout: 5000 }).toBe('during');
  expect(await succeed('heal', t.name)).toContain('Nothing to do');
});

test('a master that is cut off hears nothing of a takeover, although its links have not timed out', async () => {
  const t = await lab.up('cluster', 'redis:7.0', { clients: 'containers', nodeTimeoutMs: 30_000 });
  const [old, heir] = [headOf(t), requireTopologyExists(replicasOf(t)[0])];
  await lab.partition(t.id, old);
  await connect(heir).call('CLUSTER', 'FAILOVER', 'TAKEOVER');
  await lab.untilReplaced(t);
  // The new master tells all nodes at once, so this is ample time for the news to arrive.
  await sleep(1000);
  expect(await connect(old).set(KEY, 7)).toBe('OK');
});

test('healing names the loss of a master that the user has demoted while it was cut off', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { clients: 'containers', replicas: 1 });
  const old = headOf(t);
  await lab.partition(t.id, old);
  await connect(old).set(KEY, 7);
  const heir = await lab.untilReplaced(t);
  await connect(old).replicaof(requireTopologyExists(hostOf(heir)), heir.port);
  const { backups, losses } = await lab.heal(t.id);
  expect(losses.map(({ lostData }) => lostData)).toMatchObject([
    { node: old.id, backup: backups[0]?.backup },
  ]);
  expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
});

test('nodes that are cut off together reach each other, and follow the new master after healing', async () => {
  const t = await lab.up('sentinel', 'redis:7.0');
  const [old, companion] = [headOf(t), requireTopologyExists(replicasOf(t)[0])];
  await lab.partition(t.id, old, companion, requireTopologyExists(sentinelNodes(t)[0]));
  const client = connect(old);
  await client.set(KEY, 7);
  expect(await client.wait(2, 1000)).toBe(1);
  const successor = await lab.untilReplaced(t);
  await connect(successor).set(KEY, 8);
  const { backups } = await lab.heal(t.id);
  expect(backups.map(({ node }) => node)).toEqual([old.name]);
  expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
  for (const reader of [connect(old), connect(companion)])
    await expect.poll(() => reader.get(KEY).catch(String), { timeout: 10_000 }).toBe('8');
}, 120_000);

// Around the timeouts of QUICK, either side may win.
testRows<[TopologyShape, number]>([
  ['cluster', 0],
  ['cluster', 1800],
  ['sentinel', 600],
  forRelease(['sentinel', 0]),
  forRelease(['sentinel', 1200]),
  forRelease(['cluster', 1000]),
  forRelease(['cluster', 2600]),
] as const)(
  'healing a %s after %i ms keeps every acknowledged write on the master or in a backup',
  async (shape, afterMs) => {
    const t = await lab.up(shape, 'redis:7.0');
    const old = headOf(t);
    const writer = new Writer(old);
    await lab.partition(t.id, old);
    await sleep(afterMs);
    const { backups, remarks } = await lab.heal(t.id);
    // An election that was overlooked would end within this time.
    await sleep(3000);
    const last = await writer.stop();
    expect(remarks).toHaveLength(backups.length);
    if (backups.length > 0) expect(await lab.savedValue(backups[0]?.backup, t)).toBe(last);
    else expect([await roleOf(old), Number(await connect(old).get(KEY))]).toEqual(['master', last]);
    const { completed: saved } = await listBackups(await lab.engine());
    expect(saved.filter(({ topology }) => topology.id === t.id)).toHaveLength(backups.length);
  },
  120_000,
);

test('a restart ends the cut of a node, and a frozen node keeps the partition from being healed', async () => {
  const t = await lab.up('replication', 'redis:7.0');
  const [first, second] = [requireTopologyExists(replicasOf(t)[0]), requireTopologyExists(replicasOf(t)[1])];
  await lab.partition(t.id, first, second);
  await docker('restart', requireContainer(first).id);
  await lab.see(
    t.id,
    'one node less',
    10_000,
    ({ partition }) => String(partition?.cutOffNodeIds) === second.id,
  );
  await docker('pause', requireContainer(second).id);
  await lab.monitor.relistTopologies();
  await expect(lab.heal(t.id)).rejects.toThrow(`${second.name} is not responding, so data`);
  await docker('unpause', requireContainer(second).id);
  await docker('restart', requireContainer(second).id);
  await lab.see(t.id, 'no partition', 10_000, ({ partition }) => !partition);
  await waitUntilTopologyReady(lab.app, lab.get(t.id), work());
  await lab.partition(t.id, headOf(t));
  expect(lab.get(t.id).partition?.cutOffNodeIds).toEqual([headOf(t).id]);
}, 120_000);

test('in a shared network, a cut that CONFIG REWRITE has saved stays visible, and healing removes it for good', async () => {
  const t = await lab.up('sentinel', 'redis:8.8', { clients: 'host', downAfterMs: 60_000 });
  const master = headOf(t);
  const restart = async (): Promise<void> => {
    await docker('restart', '-t', '1', requireContainer(master).id);
    await lab.monitor.relistTopologies();
    await lab.see(t.id, 'the master', 20_000, (now) => now.nodes.every(observedRole));
  };
  const linked = (): Promise<number> => connect(master).wait(2, 3000);
  await expect(lab.partition(t.id, requireTopologyExists(replicasOf(t)[0]))).rejects.toThrow(
    'only its master can be cut off',
  );
  await lab.partition(t.id, master);
  expect(await succeed('cli', t.name, '--node', master.name, 'CONFIG', 'REWRITE')).toContain('OK');
  await restart();
  expect([lab.get(t.id).partition?.cutOffNodeIds, await linked()]).toEqual([[master.id], 0]);
  await lab.heal(t.id);
  await restart();
  await expect.poll(linked, { timeout: 20_000 }).toBe(2);
}, 120_000);

test('the test library cuts off a replica and heals that', { tags: ['core'] }, async () => {
  await using topology = await startTopologyInProcess({ replicas: 1 });
  const [master] = await topology.status();
  const client = new Redis(requireTopologyExists(master?.port), '127.0.0.1');
  onTestFinished(() => client.disconnect());
  await topology.partition('replica');
  await client.set(KEY, 1);
  expect(await client.wait(1, 500)).toBe(0);
  await expect(topology.failover()).rejects.toThrow('is partitioned');
  await topology.heal();
  expect(await client.wait(1, 10_000)).toBe(1);
  client.disconnect();
});

test('the test library, which keeps no backup, heals a master at stake only if the loss is accepted', async () => {
  await using topology = await startTopologyInProcess({
    image: 'redis:7.0',
    shape: 'sentinel',
    clients: 'host',
  });
  await topology.partition('master');
  await expect(topology.heal()).rejects.toThrow('the test library keeps no backup');
  await topology.heal({ acceptLoss: true });
}, 90_000);

test('healing goes on if a replica copies its master during its backup, which only an unfinished heal allows', async () => {
  const t = await lab.up('replication', 'redis:7.0', { replicas: 1 });
  const [master, node] = [headOf(t), requireTopologyExists(replicasOf(t)[0])];
  await lab.partition(t.id, node);
  const client = connect(node);
  await client.replicaof('NO', 'ONE');
  await client.set(KEY, 7);
  // It cannot copy while it sends a password.
  await client.config('SET', 'masterauth', 'none');
  await client.replicaof(requireTopologyExists(hostOf(master)), master.port);
  await reconnectCutOffNodes(
    lab.monitor,
    t.id,
    requireTopologyExists(await readPartitionRecord(await lab.engine(), t)),
    work(),
  );
  const cli = `redis-cli -p ${node.port}`;
  const copy = `${cli} CONFIG SET masterauth ''; until ${cli} INFO | grep -q link_status:up; do sleep 0.1; done`;
  const step = (what: Text): void => {
    if (render(what).includes('Copying the data'))
      execFileSync('docker', ['exec', requireContainer(node).id, 'sh', '-c', copy], { timeout: 30_000 });
  };
  const { backups, remarks } = await lab.heal(t.id, { ...work(), reportStep: step });
  expect([backups, remarks.map((one) => render(one))]).toEqual([
    [],
    [expect.stringContaining('could not be backed up')],
  ]);
});

test('without “ip” and Perl, nothing is cut or recorded', async () => {
  const t = await lab.up('replication', 'redis:8.8', { replicas: 1 });
  await docker('exec', '-u', '0', requireContainer(headOf(t)).id, 'rm', '/usr/bin/perl');
  await expect(lab.partition(t.id, headOf(t))).rejects.toThrow('has neither “ip” nor Perl');
  expect((await lab.leftovers(t.id)).join()).not.toContain('partition');
});
