// @module-tag linux
import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { text as readAll } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { LockLostFailure } from '../../../../src/core/model/operation-context';
import { openSlots } from '../../../../src/core/model/slots/slot-owners';
import { text } from '../../../../src/core/model/text';
import { createHeadlessApplication } from '../../../../src/features';
import { runOperation } from '../../../../src/topologies/run-operation';
import { MigrationNodePool, setSlotStates } from '../../../../src/topologies/slots/migration-node';
import { succeed } from '../../../fixtures/command-line';
import { fillSlot } from '../../../fixtures/fill-slot';
import { Fixture, work } from '../../../fixtures/fixture';
import { firstSlots, master } from '../../../fixtures/slot-moves';
import { topologiesPerTest } from '../../../fixtures/topologies-per-test';
import { forRelease, testRows } from '../../../fixtures/variants';
import type { Moment } from './moments';

const { fixture, create } = topologiesPerTest();

const PROGRAM = fileURLToPath(new URL('./act-alone.ts', import.meta.url));

const [SLOTS, KEYS_PER_SLOT] = [40, 10];

testRows<[Moment, string, 'repaired' | 'left open']>([
  ['as slots are opened', 'redis:8.0', 'repaired'],
  forRelease(['as slots are opened', 'valkey/valkey:9.1', 'repaired']),
  forRelease(['while keys move', 'redis:8.0', 'repaired']),
  forRelease(['while keys move', 'redis:8.0', 'left open']),
])(
  'a migration that loses its lock %s (%s, %s) opens no more slots, and says how many are open',
  async (moment, image, meanwhile) => {
    const t = await create('cluster', image, { replicasPerMaster: 0 });
    const [from, to] = [master(t, 0), master(t, 1)];
    for (const slot of firstSlots(from, SLOTS)) await fillSlot(fixture, from, slot, KEYS_PER_SLOT);
    const open = async (): Promise<number> => openSlots(await fixture.monitor.queryNodesOrThrow(t.id)).length;

    const child = spawn(process.execPath, [
      '--import',
      'tsx',
      PROGRAM,
      'sends keys',
      t.id,
      'stands still',
      moment,
    ]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const told = Promise.all([readAll(child.stdout), readAll(child.stderr)]);
    await expect
      .poll(() => readFile(`/proc/${child.pid}/stat`, 'utf8'), { timeout: 60_000 })
      .toMatch(/\) T /);
    expect(await open()).toBeGreaterThan(0);

    if (meanwhile === 'repaired') await succeed('repair', t.name, '--yes', '--strategy', 'finish');
    else {
      const app = createHeadlessApplication(new Fixture().monitor, 'another window', 'next');
      onTestFinished(() => app.engineSessions.dispose());
      await runOperation(app, t, { progressTitle: text('Taking over') }, work(), async () => {});
    }
    const before = await open();
    expect(before === 0).toBe(meanwhile === 'repaired');

    child.kill('SIGCONT');
    const words = (await told).join('');
    expect(await open()).toBe(before);
    expect(words).toContain('another operation may have taken over');
    expect(words).toContain(before === 0 ? 'No slots are open now' : `${before} slots are still open`);
    const keys = await Promise.all([from, to].map(async (one) => Number(await fixture.run(one, 'DBSIZE'))));
    expect(keys.reduce((sum, count) => sum + count)).toBe(SLOTS * KEYS_PER_SLOT);
  },
  180_000,
);

test('no slot is opened if the lock is lost while the connection is being made', async () => {
  const t = await create('cluster', 'redis:8.0', { replicasPerMaster: 0 });
  const [from, to] = [master(t, 0), master(t, 1)];
  const nodes = new MigrationNodePool(fixture.monitor, t, async (): Promise<void> => {
    const hasConnected = nodes.nodeById(to.id).controlConnection.route !== undefined;
    if (hasConnected) throw new LockLostFailure(text('Another operation has taken over'));
  });
  onTestFinished(() => nodes.close());
  const importing = { state: 'importing', peerId: nodes.nodeById(from.id).clusterId } as const;
  await expect(setSlotStates(nodes.nodeById(to.id), firstSlots(from, 3), importing)).rejects.toThrow(
    LockLostFailure,
  );
  expect(openSlots(await fixture.monitor.queryNodesOrThrow(t.id))).toEqual([]);
});
