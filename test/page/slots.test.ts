// @module-tag long
import { expect, test } from 'vitest';
import { type Opened, pages } from './open-page';
import { button, calls } from './parts';
import { cluster, clusterWithHole, hundredNodes, movingSlots } from './snapshots/cluster';

const { open } = pages();
const section = ({ page }: Opened) => page.locator('.shape');

test('unassigned slots are visible on the ribbon, and get no band to a master', async () => {
  const o = await open();
  await o.show(cluster());
  const pixel = () =>
    section(o)
      .locator('canvas')
      .last()
      .evaluate((c) => {
        const canvas = c as HTMLCanvasElement;
        const x = Math.round((5730 / 16384) * canvas.width);
        return [...(canvas.getContext('2d')?.getImageData(x, 3, 1, 1).data ?? [])].join();
      });
  const served = await pixel();
  expect(await section(o).locator('.bands .band').count()).toBe(3);
  await o.show(clusterWithHole());
  expect(await pixel()).not.toBe(served);
  expect(await section(o).locator('.bands .band').count()).toBe(3);
  await o.close();
});

const ribbon = (o: Opened) => section(o).locator('[role=slider]');
const readout = (o: Opened) => section(o).locator('.readout').textContent();
const spoken = (o: Opened) => section(o).locator('[aria-live=polite]').textContent();
const lastTick = (o: Opened) => section(o).locator('canvas').last().screenshot();

test('arrow keys move through slots and ranges, and the owner is announced after the last key press', async () => {
  const o = await open();
  await o.show(cluster());
  await ribbon(o).focus();
  const after = async (...keys: string[]) => {
    for (const key of keys) await o.page.keyboard.press(key);
    return readout(o);
  };
  expect(await after('ArrowRight')).toBe('slot 0 · orders-7000 · served');
  expect(await after('ArrowRight', 'ArrowRight')).toBe('slot 2 · orders-7000 · served');
  expect(await after('ArrowDown')).toBe('slot 5461 · orders-7002 · served');
  expect(await ribbon(o).getAttribute('aria-valuetext')).toBe('slot 5461');
  expect(await spoken(o)).toBe('');
  await expect.poll(() => spoken(o)).toBe('orders-7002 · served');
  expect(await after('ArrowLeft')).toBe('slot 5460 · orders-7000 · served');
  expect(await after('ArrowUp')).toBe('slot 0 · orders-7000 · served');
  expect(await after('End')).toBe('slot 16383 · orders-7004 · served');
  expect(await after('ArrowRight')).toBe('slot 16383 · orders-7004 · served');
  await expect.poll(() => spoken(o)).toBe('orders-7004 · served');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('the slot under the pointer is told in the line beneath, without a render', async () => {
  const o = await open();
  await o.show(clusterWithHole());
  const box = await ribbon(o).boundingBox();
  if (!box) throw new Error('no ribbon');
  await o.page.mouse.move(box.x + (box.width * 5730) / 16384, box.y + 10);
  expect(await readout(o)).toMatch(/^slot 57\d\d · unassigned · not served$/);
  await o.page.mouse.move(box.x + box.width / 2, box.y + 200);
  expect(await readout(o)).toContain('Hover over a slot');
  await o.close();
});

test('keys, buttons, wheel and drag zoom and pan; the wheel alone scrolls the page', async () => {
  const o = await open();
  await o.show(cluster());
  const first = await lastTick(o);
  const changed = async (act: () => Promise<unknown>) => {
    const before = await lastTick(o);
    await act();
    await o.page.evaluate(() => new Promise((r) => requestAnimationFrame(() => requestAnimationFrame(r))));
    return !before.equals(await lastTick(o));
  };
  const box = await ribbon(o).boundingBox();
  if (!box) throw new Error('no ribbon');
  await o.page.mouse.move(box.x + 300, box.y + 10);
  expect(await changed(() => o.page.mouse.wheel(0, -100))).toBe(false);
  await o.page.keyboard.down('Control');
  expect(await changed(() => o.page.mouse.wheel(0, -100))).toBe(true);
  await o.page.keyboard.up('Control');
  expect(await changed(() => o.page.mouse.wheel(120, 0))).toBe(true);
  const dragged = async () => {
    await o.page.mouse.down();
    await o.page.mouse.move(box.x + 200, box.y + 10, { steps: 3 });
    await o.page.mouse.up();
  };
  expect(await changed(dragged)).toBe(true);
  expect(await changed(() => button(section(o), 'Zoom in').click())).toBe(true);
  await button(section(o), 'All slots').click();
  await o.page.mouse.move(0, 0);
  expect((await lastTick(o)).equals(first)).toBe(true);
  await ribbon(o).focus();
  expect(await changed(() => o.page.keyboard.press('+'))).toBe(true);
  expect(await changed(() => o.page.keyboard.press('0'))).toBe(true);
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('the slot of a key is found as the servers find it, and shown', async () => {
  const o = await open();
  await o.show(cluster());
  const find = section(o).locator('#find-key');
  const found = () => readout(o);
  // What stands in the first braces counts alone, unless that is nothing.
  await find.fill('user:42');
  const plain = await found();
  await find.fill('{user:42}.cart');
  expect(await found()).toBe(plain);
  await find.fill('foo{}{bar}');
  expect(await found()).toBe('slot 8363 · orders-7002 · served');
  await expect.poll(() => spoken(o)).toBe('slot 8363 · orders-7002 · served');
  await o.page.keyboard.press('Enter');
  expect(await ribbon(o).getAttribute('aria-valuenow')).toBe('8363');
  expect(await readout(o)).toBe('slot 8363 · orders-7002 · served');
  expect(await calls(o)).toEqual([]);
  await button(section(o), 'Move…').click();
  await expect
    .poll(() => o.page.locator('section.migration').textContent())
    .toContain('slot 8363, owner: orders-7002');
  await o.close();
});

test('a migrating or importing slot shows its target node', async () => {
  const o = await open();
  await o.show(movingSlots());
  await section(o).locator('#find-key').focus();
  await ribbon(o).focus();
  const at = async (...keys: string[]) => {
    for (const key of keys) await o.page.keyboard.press(key);
    return readout(o);
  };
  expect(await at('ArrowRight', 'ArrowDown')).toBe('slot 100 · orders-7000 · migrating to orders-7004');
  expect(await at('ArrowDown', 'ArrowDown', 'ArrowDown')).toBe(
    'slot 9000 · orders-7002 · being imported by orders-7000',
  );
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('going through the slots of a hundred nodes is fluid', {
  tags: ['long'],
  timeout: 120_000,
}, async () => {
  const o = await open();
  await o.show(hundredNodes());
  await ribbon(o).focus();
  const took = await o.page.evaluate(() => {
    const times: number[] = [];
    const ribbon = document.activeElement as Element;
    for (let i = 0; i < 60; i++) {
      const start = performance.now();
      const key = ['ArrowDown', '+', 'ArrowRight', '-'][i % 4] ?? '';
      ribbon.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true }));
      times.push(performance.now() - start);
    }
    return times.sort((a, b) => a - b);
  });
  process.stdout.write(`a key on the ribbon of 100 nodes: ${took[30]?.toFixed(1)} ms median\n`);
  expect(took[6]).toBeLessThan(16);
  await o.close();
});
