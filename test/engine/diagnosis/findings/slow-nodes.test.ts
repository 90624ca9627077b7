import { expect, onTestFinished, test, vi } from 'vitest';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { isWarningOrError } from '../../../../src/core/model/health/shown-state';
import { countSlots } from '../../../../src/core/model/slot-ranges';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import { openSlots, slotOwners } from '../../../../src/core/model/slots/slot-owners';
import type { Spec } from '../../../../src/core/model/spec';
import { render } from '../../../../src/core/model/text';
import { keyCountOf } from '../../../../src/core/model/topology';
import { NoReplyError } from '../../../../src/core/redis/reply';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { setUpTopology } from '../../../../src/topologies/create/create';
import { waitForSlowNodes } from '../../../../src/topologies/nodes/wait-for-slow-nodes';
import type { CommandContext } from '../../../../src/ui/core/command-context';
import { rebalanceAfterAddingShard } from '../../../../src/ui/topologies/migration';
import { AppFixture } from '../../../fixtures/app-fixture';
import { work } from '../../../fixtures/fixture';
import { master, masters } from '../../../fixtures/slot-moves';
import { around, debug } from '../../topologies/slots/faults';
import { thisWindow } from './ordinary-operations';
import { recordViews } from './recorded-views';

vi.mock('vscode', () => import('../../../fixtures/offline/fake-vscode'));

const lab = new AppFixture();
const { app } = lab;
const KEYS = 5300;

/** A settled cluster with small keys, and a record of the alarms that it raises from now on. */
async function watchedCluster(changes: Partial<Spec> = {}) {
  const spec = await lab.spec('cluster', 'redis:8.0', changes);
  const views = await recordViews(app, spec.name);
  onTestFinished(() => views.stop());
  const id = await setUpTopology(app, spec, undefined, work());
  lab.adopt(id);
  const settled = () => lab.see(id, 'settled', 60_000, ({ runningOperations }) => !runningOperations);
  await settled();
  const { ownerIdBySlot: owner } = slotOwners(lab.get(id));
  const keys = Array.from({ length: KEYS }, (_, i) => `key:${i}`);
  for (const one of masters(lab.get(id))) {
    const writes = keys.filter((key) => owner[keySlot(key)] === one.id).map((key) => ['SET', key, 'v']);
    await (await lab.monitor.connectionTo(one.id)).runAllSettled(writes, 60_000);
  }
  views.take();
  const told = new Set<string>();
  const from = Date.now();
  onTestFinished(
    app.activity.onChange(() => {
      for (const { at, severity, what } of app.activity.latestEntries(id, 500))
        if (at >= from && (severity === 'error' || severity === 'warning')) told.add(render(what));
    }),
  );
  const alarms = () => [...views.take().filter((shown) => shown.isAlarm), ...told];
  return { id, views, settled, alarms };
}

async function expectFourEqualShards(id: string): Promise<void> {
  const now = await waitForSlowNodes(lab.monitor, id);
  expect(masters(now)).toHaveLength(4);
  for (const one of masters(now)) expect(countSlots(claimedSlotsOf(one))).toBeCloseTo(4096, -2.3);
  expect(masters(now).reduce((sum, one) => sum + keyCountOf(one), 0)).toBe(KEYS);
  expect(openSlots(now)).toEqual([]);
}

test('adding a shard on Redis 8.0 with 5,300 small keys raises no alarm', async () => {
  const { id, settled, alarms } = await watchedCluster();
  const user = thisWindow(lab, id);
  await user.add({ kind: 'shard' });
  await rebalanceAfterAddingShard(editor(), lab.get(id));
  await settled();
  expect(alarms()).toEqual([]);
  await expectFourEqualShards(id);
}, 600_000);

test('a master that stands still for less than the node timeout is slow in every view, and a verdict waits for it', async () => {
  const { id, views, alarms } = await watchedCluster({ nodeTimeoutMs: 60_000 });
  const sleeper = master(lab.get(id), 0);
  const asleep = debug(lab, lab.get(id), sleeper, ['SLEEP', '8']);
  const slowIn = () =>
    views.now().flatMap(({ view, words }) => (words.includes('slow to reply') ? view : []));
  await expect
    .poll(slowIn, { timeout: 30_000 })
    .toEqual(expect.arrayContaining(['tree', 'status bar', 'header', 'dashboard']));
  const { health } = await diagnoseTopology(app, id);
  await asleep;
  expect(isWarningOrError(health.level), render(health.sentence)).toBe(false);
  await expect.poll(slowIn, { timeout: 30_000 }).toEqual([]);
  expect(alarms()).toEqual([]);
}, 300_000);

test('after a rebalance has broken off, Try Again closes the open slots and finishes it', async () => {
  const { id } = await watchedCluster();
  await thisWindow(lab, id).add({ kind: 'shard' });
  around(/SETSLOT \d+00 MIGRATING/, async (send) => {
    await send();
    throw new NoReplyError('no reply');
  });
  const failure = await rebalanceAfterAddingShard(editor(), lab.get(id)).catch((error) => error);
  expect(openSlots(await lab.monitor.queryNodesOrThrow(id))).not.toEqual([]);
  expect(failure.remedies).toContain('retry');
  await failure.continuations.retry(editor(), []);
  await expectFourEqualShards(id);
}, 600_000);

const editor = (): CommandContext => ({ ...app, log: lab.monitor.log, notify: vi.fn() }) as never;
