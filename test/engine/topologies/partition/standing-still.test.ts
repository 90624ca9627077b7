// @module-tag docker
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, assert, expect, onTestFinished, test } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { Cancelled, requireTopologyExists } from '../../../../src/core/model/failure';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { TopologyShape } from '../../../../src/core/model/spec';
import { render, type Text } from '../../../../src/core/model/text';
import { observedRole, requireContainer, sentinelNodes } from '../../../../src/core/model/topology';
import { removePartition } from '../../../../src/topologies/partition/cut-off-nodes';
import { runPartitionHeal } from '../../../../src/topologies/partition/run-heal';
import { waitUntilTopologyReady } from '../../../../src/topologies/up/bring-up';
import { expireWork } from '../../../fixtures/expire-work';
import { work } from '../../../fixtures/fixture';
import { headOf, replicasOf } from '../../../fixtures/shards';
import { forRelease, testRows } from '../../../fixtures/variants';
import { run } from '../../../lab/run';
import { Stage } from '../../cli/states/stage';
import { connect, KEY, PartitionLab, Writer } from './lab';

const lab = new PartitionLab();
const stage = new Stage();
afterAll(() => stage.dispose(), 60_000);

/** Longer than a lease lasts, and than an election takes. */
const STILL_MS = 10_000;

/** Nobody else writes, so the highest value anywhere must be the last that was acknowledged. */
async function expectKept(t: TopologySnapshot, writer: Writer): Promise<void> {
  const now = await lab.monitor.queryNodesOrThrow(t.id, { relist: true });
  expect(now.partition).toBeUndefined();
  await waitUntilTopologyReady(lab.app, now, work());
  const last = await writer.stop();
  const shard = [headOf(t), ...replicasOf(t)].map(({ id }) => id);
  const master = await lab.masterAmong(t.id, shard);
  const client = connect(master);
  const values = [Number(await client.get(KEY))];
  for (const { name, topology } of (await listBackups(await lab.engine())).completed)
    if (topology.id === t.id) values.push(await lab.savedValue(name, t));
  expect(last).toBeGreaterThan(0);
  expect(Math.max(...values)).toBe(last);
  // No node is left paused, which would keep a replica from confirming.
  await client.set(KEY, 0);
  expect(await client.wait(shard.length - 1, 20_000)).toBe(shard.length - 1);
}

testRows<[TopologyShape, 'containers' | 'host', 'after' | 'before', string, 'SIGCONT' | 'SIGKILL']>([
  ['sentinel', 'containers', 'after', 'a replica of', 'SIGCONT'],
  ['sentinel', 'host', 'before', 'Reconnecting', 'SIGKILL'],
  ['cluster', 'containers', 'after', 'Reconnecting', 'SIGCONT'],
  forRelease(['sentinel', 'host', 'after', 'a replica of', 'SIGCONT']),
  forRelease(['sentinel', 'containers', 'before', 'Reconnecting', 'SIGCONT']),
  forRelease(['sentinel', 'containers', 'after', 'Copying the data', 'SIGCONT']),
  forRelease(['cluster', 'host', 'after', 'Reconnecting', 'SIGKILL']),
] as const)(
  'no acknowledged write is lost if healing stands still: %s, clients: %s, begun %s the failover, at “%s”, then %s',
  async (shape, clients, when, step, signal) => {
    // A cluster master refuses writes after the node timeout, so only a takeover before that makes a split brain.
    const slow =
      shape === 'cluster' ? { nodeTimeoutMs: 60_000 } : { downAfterMs: when === 'before' ? 4000 : 1500 };
    const t = await lab.up(shape, 'redis:7.0', { clients, ...slow });
    const writer = new Writer(headOf(t));
    await lab.partition(t.id, headOf(t));
    if (shape === 'cluster')
      await connect(requireTopologyExists(replicasOf(t)[0])).call('CLUSTER', 'FAILOVER', 'TAKEOVER');
    if (when === 'after') await lab.untilReplaced(t);
    const other = await stage.startOther('frozen-heal', step, t.name);
    onTestFinished(() => void other.kill('SIGKILL'));
    const exit = once(other, 'exit');
    expect(
      String(await Promise.race([once(requireTopologyExists(other.stdout ?? undefined), 'data'), exit])),
    ).toBe('stopping\n');
    await sleep(STILL_MS);
    other.kill(signal);
    expect(await exit).toEqual(signal === 'SIGCONT' ? [0, null] : [null, signal]);
    if (signal === 'SIGKILL') {
      // Waiting clients get no reply, not even one that the next backup would keep.
      const waiting = writer.last;
      await sleep(200);
      expect(writer.last).toBe(waiting);
      // Drills and exercises only reconnect, which must not make the pause be forgotten.
      await removePartition(lab.monitor, t.id, work());
      await lab.heal(t.id);
    }
    await expectKept(t, writer);
  },
  120_000,
);

test('no write is lost if healing stalls before it resumes writes, and the sentinels replace the master meanwhile', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { clients: 'host', downAfterMs: 4000 });
  const writer = new Writer(headOf(t));
  await lab.partition(t.id, headOf(t));
  let next: 'goes on' | 'stands still' | 'has stood still' = 'goes on';
  await runPartitionHeal(
    {
      monitor: lab.monitor,
      operation: {
        ...work(),
        reportStep(what) {
          if (next === 'goes on' && render(what).includes('Reconnecting')) next = 'stands still';
        },
        async assertLockHeld() {
          if (next !== 'stands still') return;
          next = 'has stood still';
          // The pause holds back the sentinels' pings.
          await lab.untilReplaced(t);
        },
      },
    },
    t.id,
  );
  expect(next).toBe('has stood still');
  await expectKept(t, writer);
}, 120_000);

test('a canceled heal resumes writes; after a killed one, they wait for a heal even if the cut has ended', async () => {
  const t = await lab.up('sentinel', 'redis:7.0', {
    downAfterMs: 60_000,
    replicas: 1,
    sentinels: 1,
    quorum: 1,
  });
  const cut = [...replicasOf(t), ...sentinelNodes(t)];
  const writer = new Writer(headOf(t));
  await lab.partition(t.id, ...cut);
  const cancel = async (): Promise<void> => {
    const stop = new AbortController();
    const step = (what: Text): void => void (render(what).includes('Copying the data') && stop.abort());
    await expect(lab.heal(t.id, { ...work(), signal: stop.signal, reportStep: step })).rejects.toThrow(
      Cancelled,
    );
  };
  await cancel();
  expect(lab.get(t.id).partition?.isUnfinished).toBeUndefined();
  const resumed = writer.last;
  await expect.poll(() => writer.last).toBeGreaterThan(resumed + 1);

  await once(await stage.startOther('heal', 'Copying the data', t.name), 'exit');
  await expireWork(t.id);
  const waiting = writer.last;
  await cancel();
  await run('docker', ['restart', '-t', '1', ...cut.map((node) => requireContainer(node).id)], {
    timeoutMs: 60_000,
  });
  expect((await lab.monitor.queryNodesOrThrow(t.id, { relist: true })).partition?.isUnfinished).toBe(true);
  expect(writer.last).toBe(waiting);
  await lab.see(t.id, 'all nodes', 20_000, ({ nodes }) => nodes.every(observedRole));
  await lab.heal(t.id);
  await expect.poll(() => writer.last).toBeGreaterThan(waiting);
  expect(writer.refusals).toBe(0);
  await expectKept(t, writer);
}, 120_000);

test('a master stays paused while a frozen sentinel may still doubt it', { tags: ['release'] }, async () => {
  const t = await lab.up('sentinel', 'redis:7.0', { downAfterMs: 120_000 });
  const { id } = requireContainer(requireTopologyExists(sentinelNodes(t)[0]));
  const send = (signal: string): Promise<string> =>
    run('docker', ['kill', '-s', signal, id], { timeoutMs: 60_000 });
  const writer = new Writer(headOf(t));
  await lab.partition(t.id, headOf(t));
  await send('STOP');
  const refusal = await lab.heal(t.id).catch((error: unknown) => error);
  assert(refusal instanceof LossNotAcceptedFailure);
  expect(render(requireTopologyExists(refusal.next))).toContain(`Writes on ${headOf(t).name} stay paused`);
  const waiting = writer.last;
  await send('CONT');
  await sleep(200);
  expect([writer.last, lab.get(t.id).partition?.isUnfinished]).toEqual([waiting, true]);
  await lab.heal(t.id);
  await expectKept(t, writer);
});
