// @module-tag docker
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { afterAll, expect, test } from 'vitest';
import { writePartitionRecordToNodes } from '../../../../src/core/docker/records/partition-copy';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import {
  masterChosenBySentinels,
  observedRole,
  requireContainer,
  sentinelNodes,
  sentinelViewsOf,
} from '../../../../src/core/model/topology';
import { cli, succeed } from '../../../fixtures/command-line';
import { expireWork } from '../../../fixtures/expire-work';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { forRelease, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { Stage } from '../../cli/states/stage';
import { connect, KEY, PartitionLab } from './lab';

const lab = new PartitionLab();
const stage = new Stage();
afterAll(() => stage.dispose(), 60_000);

const docker = (...args: string[]): Promise<string> => run('docker', args, { timeoutMs: 60_000 });

const containers = (...nodes: readonly NodeSnapshot[]): string[] =>
  nodes.map((node) => requireContainer(node).id);

/** Does to one topology what `docker volume prune --all` does to all. */
async function prune({ id }: TopologySnapshot): Promise<void> {
  const filters = ['-f', 'dangling=true', '-f', `label=redis-topology-lab.topology=${id}`];
  const unused = (await docker('volume', 'ls', '-q', ...filters)).trim().split('\n');
  expect(unused.join()).toContain('partition');
  await docker('volume', 'rm', ...unused);
}

const infoOf = (node: NodeSnapshot): Promise<string> =>
  connect(node)
    .on('error', () => {})
    .info('replication')
    .catch(String);

/** Until then, the sentinels would give up a failover whose new master is killed. */
const untilNamed = (t: TopologySnapshot, heir: NodeSnapshot): Promise<unknown> =>
  lab.see(t.id, 'the end of the failover', 20_000, ({ nodes }) =>
    nodes.flatMap(sentinelViewsOf).every(({ masterPort }) => masterPort === heir.port),
  );

/** The old master has acknowledged 7, and the new one 8. */
async function splitBrain(t: TopologySnapshot): Promise<{ old: NodeSnapshot; heir: NodeSnapshot }> {
  const old = headOf(t);
  await lab.partition(t.id, old);
  await connect(old).set(KEY, 7);
  if (t.shape === 'cluster')
    await connect(requireTopologyExists(replicasOf(t)[0])).call('CLUSTER', 'FAILOVER', 'TAKEOVER');
  const heir = await lab.untilReplaced(t);
  await expect.poll(() => connect(heir).set(KEY, 8).catch(String), { timeout: 10_000 }).toBe('OK');
  await untilNamed(t, heir);
  return { old, heir };
}

testRows<[TopologyShape, 'containers' | 'host', 'kill' | 'rm']>([
  ['sentinel', 'host', 'kill'],
  ['cluster', 'containers', 'kill'],
  forRelease(['sentinel', 'containers', 'rm']),
] as const)(
  'heal starts the new master of a %s (clients: %s) after docker %s, and keeps the writes of both sides',
  async (shape, clients, how) => {
    const slow = shape === 'cluster' && { nodeTimeoutMs: 20_000 };
    const t = await lab.up(shape, 'redis:7.0', { clients, replicas: 1, ...slow });
    const { old, heir } = await splitBrain(t);
    await docker(...(how === 'rm' ? ['rm', '-f'] : ['kill']), ...containers(heir));
    const { started, backups, losses } = await lab.heal(t.id);
    expect(losses.map(({ lostData }) => lostData)).toMatchObject([
      { node: old.id, backup: backups[0]?.backup },
    ]);
    expect(started).toEqual([heir.name]);
    expect(backups.map(({ node }) => node)).toEqual([old.name]);
    expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
    const master = connect(heir);
    expect(await master.incr(KEY)).toBe(9);
    expect(await master.wait(1, 15_000)).toBe(1);
    expect((await lab.leftovers(t.id)).join()).not.toMatch(/partition|take-down/);
  },
  120_000,
);

testRows<['aof' | 'none']>([['aof'], forRelease(['none'])])(
  'heal ends a failover whose promoted replica was killed before the other replica had followed it (persistence: %s)',
  async (persistence) => {
    const t = await lab.up('sentinel', 'redis:7.0', { replicas: 2, sentinels: 1, quorum: 1, persistence });
    const [old, [heir, other]] = [headOf(t), replicasOf(t)];
    const sentinel = connect(requireTopologyExists(sentinelNodes(t)[0]));
    const replicas = () => sentinel.call('SENTINEL', 'REPLICAS', t.name).then(String);
    await sentinel.call('SENTINEL', 'SET', t.name, 'failover-timeout', '60000');
    await connect(old).pipeline().set('before', 1).wait(2, 10_000).exec();
    // With a wrong password, this replica keeps the sentinel in the last state of its failover.
    await connect(requireTopologyExists(other)).call(
      'CONFIG',
      'SET',
      'replica-priority',
      '0',
      'masterauth',
      'wrong',
    );
    await lab.partition(t.id, old);
    await connect(old).set(KEY, 7);
    await expect.poll(replicas, { timeout: 30_000 }).toContain('reconf_inprog');
    await docker('kill', ...containers(requireTopologyExists(heir)));
    await expect.poll(replicas, { timeout: 30_000 }).toMatch(/s_down,slave,(disconnected,)?promoted/);
    await connect(requireTopologyExists(other)).call(
      'CONFIG',
      'SET',
      'replica-priority',
      '100',
      'masterauth',
      '',
    );

    const { started, backups } = await lab.heal(t.id);
    expect(started).toEqual([heir?.name]);
    const master = connect(
      requireTopologyExists(masterChosenBySentinels(await lab.monitor.queryNodesOrThrow(t.id))),
    );
    expect(await master.incr('before')).toBe(2);
    expect(await master.wait(2, 30_000)).toBe(2);
    const backup = backups.find(({ node }) => node === old.name)?.backup;
    expect(Number(await master.get(KEY)) || (await lab.savedValue(backup, t))).toBe(7);
    expect(String(await sentinel.call('SENTINEL', 'MASTER', t.name))).not.toContain('failover-state');
  },
  180_000,
);

test('heal names the loss of an old master that is still loading its copy', async () => {
  const t = await lab.up('cluster', 'redis:7.0', { replicas: 1, nodeTimeoutMs: 20_000 });
  const first = connect(headOf(t));
  for (let i = 0; i < 60; i++) await first.set(`{${KEY}}${i}`, randomBytes(2048));
  await first.wait(1, 10_000);
  await first.call(
    'CONFIG',
    'SET',
    'key-load-delay',
    '200000',
    'loading-process-events-interval-bytes',
    '1024',
  );
  const { old, heir } = await splitBrain(t);
  await docker('kill', ...containers(heir));
  const { backups, losses } = await lab.heal(t.id);
  expect(losses.map(({ lostData }) => lostData)).toMatchObject([
    { node: old.id, backup: backups[0]?.backup },
  ]);
}, 120_000);

test('heal asks the killed sentinels which master they have elected, before it chooses one', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { replicas: 1, sentinels: 1, quorum: 1 });
  const { old, heir } = await splitBrain(t);
  await docker('kill', ...containers(...sentinelNodes(t)));
  const { backups } = await lab.heal(t.id);
  expect(backups.map(({ node }) => node)).toEqual([old.name]);
  expect(await connect(heir).incr(KEY)).toBe(9);
  await expect(connect(old).set(KEY, 0)).rejects.toThrow('READONLY');
}, 120_000);

test('heal backs up a replaced master whose cut a restart by Docker has ended', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { replicas: 1, sentinels: 1, quorum: 1 });
  const { old, heir } = await splitBrain(t);
  await docker('restart', '-t', '1', ...containers(old));
  const { nodes, backups, losses } = await lab.heal(t.id);
  expect(losses.map(({ lostData }) => lostData)).toMatchObject([
    { node: old.id, backup: backups[0]?.backup },
  ]);
  expect([nodes, backups.map(({ node }) => node)]).toEqual([[old.name], [old.name]]);
  expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
  expect(await connect(heir).wait(1, 15_000)).toBe(1);
  expect(render((await lab.heal(t.id)).summary)).toContain('Nothing to do');
}, 120_000);

test('heal names the loss of a master that Docker has restarted, and that has copied the new one since', async () => {
  const t = await lab.up('cluster', 'redis:7.0', { nodeTimeoutMs: 20_000 });
  const { old } = await splitBrain(t);
  await docker('restart', '-t', '1', ...containers(old));
  await expect.poll(() => infoOf(old), { timeout: 30_000 }).toContain('master_link_status:up');
  const { losses } = JSON.parse(await succeed('heal', t.name, '--json'));
  expect(losses).toMatchObject([{ node: old.name }]);
  expect(JSON.parse((await cli('status', t.name, '--json')).stdout).losses).toEqual(losses);
}, 120_000);

test('starting a killed master that was cut off names its backup as a loss, and leaves nothing to heal', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { replicas: 1, sentinels: 1, quorum: 1 });
  const { old } = await splitBrain(t);
  await succeed('kill', t.name, old.name);
  await succeed('start', t.name);
  const { losses } = JSON.parse((await cli('status', t.name, '--json')).stdout);
  expect(losses).toMatchObject([{ node: old.name }]);
  expect(await lab.savedValue(losses[0].backup, t)).toBe(7);
  expect(await succeed('heal', t.name)).toContain('Nothing to do');
}, 120_000);

testRows<[number]>([[0], [40]])(
  'heal counts exactly the %i writes of a replaced master, and warns and backs up only if there are any',
  async (count) => {
    const t = await lab.up('sentinel', 'redis:7.0', { replicas: 1, sentinels: 1, quorum: 1 });
    const old = headOf(t);
    const client = connect(old);
    await client.set(KEY, 0);
    await client.wait(1, 5000);
    await lab.partition(t.id, old);
    await untilNamed(t, await lab.untilReplaced(t));
    for (let i = 0; i < count; i++) await client.incr(KEY);
    const { plans } = JSON.parse(await succeed('heal', t.name, '--dry-run', '--json'));
    const { backups, losses } = JSON.parse(await succeed('heal', t.name, '--json'));
    if (count === 0)
      expect([JSON.stringify(plans).includes('discard'), backups, losses]).toEqual([false, [], []]);
    else {
      expect(JSON.stringify(plans)).toContain('discard 40 writes');
      expect(losses).toMatchObject([{ node: old.name, count: 40, backup: backups[0].backup }]);
    }
    expect(JSON.parse((await cli('status', t.name, '--json')).stdout).losses).toEqual(losses);
  },
  120_000,
);

test('after a prune, a window and a new process still know of the partition, and heal ends it', async () => {
  const t = await lab.up('replication', 'redis:7.0', { replicas: 1 });
  const replica = requireTopologyExists(replicasOf(t)[0]);
  await lab.partition(t.id, replica);
  const before = lab.get(t.id).partition;
  await prune(t);
  expect((await lab.monitor.queryNodesOrThrow(t.id, { relist: true })).partition).toEqual(before);
  expect((await cli('status', t.name)).stdout).toContain(`Network partition: ${replica.name} cannot reach`);
  await succeed('heal', t.name);
  const master = connect(headOf(t));
  await master.set(KEY, 1);
  expect(await master.wait(1, 15_000)).toBe(1);
  await lab.see(t.id, 'no partition', 10_000, ({ partition }) => !partition);
  expect((await cli('status', t.name)).stdout).not.toContain('partition');
}, 120_000);

testRows<['containers' | 'host', string]>([
  ['containers', 'redis:8.8'],
  ['host', 'redis:7.0'],
  forRelease(['containers', 'redis:7.0']),
] as const)(
  'heal finds a cut of which there is no record at all, as after a prune under 2.0.0 (clients: %s, %s)',
  async (clients, image) => {
    const t = await lab.up('sentinel', image, { clients, replicas: 1, sentinels: 1, quorum: 1 });
    const { old, heir } = await splitBrain(t);
    await prune(t);
    const all = t.nodes.map((node) => ({ id: requireContainer(node).id, index: node.index }));
    await writePartitionRecordToNodes(await lab.engine(), all, undefined);
    expect(await succeed('heal', t.name, '--dry-run')).toContain(`Reconnect ${old.name}`);
    const { backups } = JSON.parse(await succeed('heal', t.name, '--json'));
    expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
    const master = connect(heir);
    await master.incr(KEY);
    expect(await master.wait(1, 15_000)).toBe(1);
    expect(await connect(old).get(KEY)).toBe('9');
  },
  120_000,
);

test('after a killed heal and a prune, status advises only heal, which names the backup of the first', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { replicas: 1, sentinels: 1, quorum: 1 });
  const { old, heir } = await splitBrain(t);
  await once(await stage.startOther('heal', 'a replica of', t.name), 'exit');
  await expireWork(t.id);
  await prune(t);
  const { stdout } = await cli('status', t.name);
  expect(stdout).toContain('has paused all writes');
  expect(stdout).not.toContain('CLIENT UNPAUSE');
  await once(await stage.startOther('heal', 'Removing the record', t.name), 'exit');
  await expireWork(t.id);
  await lab.see(t.id, 'the copy', 20_000, ({ nodes }) => nodes.every(observedRole));
  await expect.poll(() => connect(old).get(KEY).catch(String), { timeout: 20_000 }).toBe('8');
  const { backups } = await lab.heal(t.id);
  expect(backups.map(({ node }) => node)).toContain(old.name);
  expect(await lab.savedValue(backups[0]?.backup, t)).toBe(7);
  expect(await connect(heir).incr(KEY)).toBe(9);
}, 120_000);
