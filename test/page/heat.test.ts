// @module-tag long
import { expect, test } from 'vitest';
import type { SlotMetric, SlotStats } from '../../src/core/model/slots/slot-stats';
import type { PageCallResult, PageSnapshot } from '../../src/protocol';
import { type Opened, pages } from './open-page';
import { cluster } from './snapshots/cluster';
import { NOW } from './snapshots/nodes';

const { open } = pages();
const section = ({ page }: Opened) => page.locator('.shape');
const choices = (o: Opened) => section(o).locator('[aria-label="Ribbon content"] button');
const choose = (o: Opened, what: string) => choices(o).filter({ hasText: what }).click();
const words = async (o: Opened) => (await section(o).locator('.heat-words').allInnerTexts()).join('\n');

const slots = (hot: Readonly<Record<number, number>>) =>
  Array.from({ length: 16384 }, (_, slot) => hot[slot] ?? 0);
const told = (
  metrics: Partial<Record<SlotMetric, readonly number[]>>,
  over: Partial<SlotStats> = {},
): PageCallResult => ({
  ok: true,
  value: { at: NOW, metrics, mastersWithoutStats: [], ...over } satisfies SlotStats,
});

const questions = async (o: Opened) =>
  (await o.sent()).flatMap((m) => (m.kind === 'call' && m.call.name === 'slotStats' ? [m.id] : []));
async function answer(o: Opened, result: PageCallResult): Promise<void> {
  const id = (await questions(o)).at(-1);
  await o.send({ kind: 'reply', id, result });
}

/** How high the bars are, from 0 to 1, by column. */
const bars = (o: Opened) =>
  section(o)
    .locator('.ribbon canvas')
    .first()
    .evaluate((c) => {
      const { width, height } = c as HTMLCanvasElement;
      const pixels = (c as HTMLCanvasElement).getContext('2d')?.getImageData(0, 0, width, height).data ?? [];
      return Array.from({ length: width }, (_, x) => {
        const y = Array.from({ length: height }, (_, i) => i).find(
          (i) => (pixels[(i * width + x) * 4 + 3] ?? 0) > 60,
        );
        return y === undefined ? 0 : 1 - y / height;
      });
    });

/** Redis 8.0 has no CLUSTER SLOT-STATS. */
function old(): PageSnapshot {
  const snapshot = cluster();
  const nodes = snapshot.nodes.map((n) =>
    n.pollResult.kind === 'data'
      ? {
          ...n,
          pollResult: {
            ...n.pollResult,
            server: { ...n.pollResult.server, product: 'redis' as const, version: '8.0.2' },
          },
        }
      : n,
  );
  return { ...snapshot, nodes };
}

test('where no server counts per slot, there is no switch; servers created elsewhere are not asked before it is chosen', async () => {
  const o = await open();
  await o.show(old());
  expect(await choices(o).count()).toBe(0);
  await o.show({ ...cluster(), origin: 'discovered' });
  expect(await choices(o).allTextContents()).toEqual(['Owners', 'Keys']);
  expect(await questions(o)).toEqual([]);
  await o.close();
});

test('keys are shown from the start, in their owners’ colors; evenly filled slots are not listed', async () => {
  const o = await open({ clock: true });
  await o.show(cluster());
  await answer(o, told({ keys: slots({}).fill(3) }));
  const colors = await section(o)
    .locator('.ribbon canvas')
    .first()
    .evaluate((canvas: HTMLCanvasElement) => {
      const row = canvas.getContext('2d')?.getImageData(0, 20, canvas.width, 1).data ?? new Uint8Array();
      return new Set(new Uint32Array(row.buffer).filter((pixel) => pixel !== 0)).size;
    });
  expect(colors).toBe(3);
  await choose(o, 'Keys');
  expect(await words(o)).toContain('with 3 keys');
  expect(await section(o).locator('[aria-label="Busiest slots"]').count()).toBe(0);
  await o.close();
});

test('the Keys view draws a bar for each slot, links to the busiest slots, and shows the count under the pointer', async () => {
  const o = await open();
  await o.show(cluster());
  await choose(o, 'Keys');
  expect(await words(o)).toContain('Reading slot statistics');
  await answer(o, told({ keys: slots({ 5461: 400, 12000: 100, 3: 1 }) }));
  expect(await words(o)).toContain('The tallest bar is slot 5461, with 400 keys.');
  expect(await words(o)).toContain('cluster-slot-stats-enabled set to yes');
  const heights = await bars(o);
  const at = (slot: number) =>
    Math.max(...heights.slice(Math.round((slot / 16384) * heights.length) - 3).slice(0, 6));
  expect(at(5461)).toBeGreaterThan(0.85);
  expect(at(12000)).toBeGreaterThan(0.2);
  expect(at(12000)).toBeLessThan(0.45);
  expect(at(8000)).toBeLessThan(0.15);
  const rows = section(o).locator('[aria-label="Busiest slots"] tbody tr');
  expect(await rows.allInnerTexts()).toEqual([
    '5461\torders-7002\t400 keys\t79.8 %',
    '12000\torders-7004\t100 keys\t20.0 %',
    '3\torders-7000\t1 key\t0.2 %',
  ]);
  await rows.nth(1).locator('button').click();
  await expect
    .poll(() => section(o).locator('.readout').textContent())
    .toBe('slot 12000 · orders-7004 · served · 100 keys');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('CPU and network are per second: the first figures come with the second answer', async () => {
  const o = await open({ clock: true });
  await o.show(cluster());
  await choose(o, 'Keys');
  await answer(o, told({ keys: slots({}), cpu: slots({ 7: 5000 }), network: slots({ 7: 100 }) }));
  expect(await choices(o).allTextContents()).toEqual(['Owners', 'Keys', 'CPU', 'Network']);
  expect(await words(o)).toBe('No slot holds a key.');
  await choose(o, 'CPU');
  expect(await words(o)).toContain('first values appear in 3 s');
  await o.page.clock.runFor(3100);
  expect(await questions(o)).toHaveLength(2);
  const later = { at: NOW + 3000 };
  await answer(o, told({ keys: slots({}), cpu: slots({ 7: 35_000 }), network: slots({ 7: 6244 }) }, later));
  expect(await words(o)).toContain('The tallest bar is slot 7, with 1.00 % of a core.');
  await choose(o, 'Network');
  expect(await words(o)).toContain('The tallest bar is slot 7, with 2.0 KB/s.');
  await o.close();
});

test('statistics are requested one at a time, and no longer once Owners is chosen or the topology is gone', async () => {
  const o = await open({ clock: true });
  await o.show(cluster());
  await choose(o, 'Keys');
  await o.page.clock.runFor(20_000);
  expect(await questions(o)).toHaveLength(1);
  await answer(o, told({ keys: slots({ 1: 1 }) }));
  await o.page.clock.runFor(3100);
  expect(await questions(o)).toHaveLength(2);
  await choose(o, 'Owners');
  await answer(o, told({ keys: slots({ 1: 2 }) }));
  await o.page.clock.runFor(20_000);
  expect(await questions(o)).toHaveLength(2);
  expect(await section(o).locator('[aria-label="Busiest slots"]').count()).toBe(0);
  await choose(o, 'Keys');
  expect(await words(o)).toContain('Reading slot statistics');
  await answer(o, told({ keys: slots({ 1: 1 }) }));
  await o.send({ kind: 'gone' });
  await o.page.clock.runFor(3100);
  await answer(o, { ok: false, message: 'This topology no longer exists.' });
  await o.page.clock.runFor(20_000);
  expect(await questions(o)).toHaveLength(4);
  await o.close();
});

test('a node that refuses statistics is named with its error, and a malformed reply is rejected', async () => {
  const o = await open({ clock: true });
  await o.show(cluster());
  await choose(o, 'Keys');
  const keys = slots({ 1: 2 }).map((n, slot) => (slot > 10_922 ? -1 : n));
  const silent = [{ node: 'orders-7004', why: "NOPERM can't run <b>this</b> command" }];
  await answer(o, told({ keys }, { mastersWithoutStats: silent }));
  expect(await words(o)).toContain(
    "orders-7004 returned no statistics: NOPERM can't run <b>this</b> command",
  );
  await o.page.clock.runFor(3100);
  await answer(o, { ok: false, message: 'No master of orders is responding.' });
  expect(await words(o)).toBe('Slot statistics could not be read: No master of orders is responding.');
  expect(await section(o).locator('[aria-label="Busiest slots"]').count()).toBe(0);
  await o.page.clock.runFor(3100);
  await answer(o, { ok: true, value: { keys: 'many' } });
  expect(await words(o)).toContain('the reply is malformed');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('after a write in the console, the slot’s caption has no count from before it', async () => {
  const o = await open({ kept: { isConsoleOpen: true } });
  const caption = () => section(o).locator('.readout').textContent();
  await o.show(cluster());
  await answer(o, told({ keys: slots({}) }));
  const entry = { id: 'set', at: 1, by: 'user', node: 'orders-7004', line: 'SET a 1', reply: [] };
  const path = { key: 'a', slot: 15495, stops: [{ node: 'orders-7004', seen: 'stored' }] };
  for (const news of [
    { revision: 0, state: 'running' },
    { revision: 1, state: 'done', path },
  ])
    await o.send({ kind: 'console', promptSuffixByNode: {}, entries: [{ ...entry, ...news }] });
  expect(await caption()).toBe('slot 15495 · orders-7004 · served');
  expect(await questions(o)).toHaveLength(2);
  await answer(o, told({ keys: slots({ 15495: 1 }) }));
  expect(await caption()).toBe('slot 15495 · orders-7004 · served · 1 key');
  await o.close();
});
