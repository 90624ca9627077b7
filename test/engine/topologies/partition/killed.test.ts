// @module-tag docker
import { once } from 'node:events';
import { afterAll, expect } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { succeed } from '../../../fixtures/command-line';
import { expireWork } from '../../../fixtures/expire-work';
import { headOf } from '../../../fixtures/shards';
import { forRelease, testRows } from '../../../fixtures/variants';
import { Stage } from '../../cli/states/stage';
import { connect, KEY, PartitionLab } from './lab';

const lab = new PartitionLab();
const stage = new Stage();
afterAll(() => stage.dispose(), 60_000);

/** @returns what the next process sees */
async function killAt(
  job: 'partition' | 'heal',
  step: string,
  t: TopologySnapshot,
): Promise<TopologySnapshot> {
  const [, signal] = await once(await stage.startOther(job, step, t.name), 'exit');
  expect(signal).toBe('SIGKILL');
  await expireWork(t.id);
  return lab.monitor.queryNodesOrThrow(t.id, { relist: true });
}

const PLACES = [['containers'], forRelease(['host'])] as const;

testRows<['containers' | 'host']>(PLACES)(
  'a partition that is killed at any step is shown as unfinished, and can be healed (clients: %s)',
  async (clients) => {
    const t = await lab.up('sentinel', 'redis:7.0', { clients, downAfterMs: 60_000 });
    const master = connect(headOf(t));
    for (const step of ['Cutting off', 'Recording the partition']) {
      expect((await killAt('partition', step, t)).partition).toMatchObject({
        cutOffNodeIds: [headOf(t).id],
        isUnfinished: true,
      });
      expect(await succeed('heal', t.name)).toContain('Healed the partition');
      await master.set(KEY, step);
      expect(await master.wait(2, 10_000)).toBe(2);
      expect((await lab.leftovers(t.id)).join()).not.toContain('partition');
    }
  },
  120_000,
);

testRows<['containers' | 'host']>(PLACES)(
  'healing that is killed at each step in turn keeps the writes of the old master (clients: %s)',
  async (clients) => {
    const t = await lab.up('sentinel', 'redis:7.0', { clients });
    const old = headOf(t);
    await lab.partition(t.id, old);
    await connect(old).set(KEY, 7);
    await lab.untilReplaced(t);
    for (const step of ['Copying the data', 'a replica of', 'Reconnecting', 'Removing the record'])
      expect((await killAt('heal', step, t)).partition?.cutOffNodeIds, step).toEqual([old.id]);
    await lab.heal(t.id);
    expect(lab.get(t.id).partition).toBeUndefined();
    const backups = lab.monitor.store.backups.filter(({ topology }) => topology.id === t.id);
    expect(await lab.savedValue(requireTopologyExists(backups.at(-1)).name, t)).toBe(7);
    const client = connect(old);
    await expect.poll(() => client.get(KEY).catch(String), { timeout: 20_000 }).toBeNull();
  },
  180_000,
);
