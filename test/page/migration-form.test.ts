// @module-tag long
import { expect, test } from 'vitest';
import { text } from '../../src/core/model/text';
import { type Opened, pages } from './open-page';
import { bar, button, calls, header, node, shape, sidePanel } from './parts';
import { cluster, movingSlots } from './snapshots/cluster';
import { measured, withEmptyMaster } from './snapshots/migration';
import { replication } from './snapshots/replication';

const { open } = pages();
const form = ({ page }: Opened) => page.locator('section.migration');
const start = (o: Opened) => form(o).locator('.btn.primary');
const input = (o: Opened, id: string) => form(o).locator(`#${id} input`);

/** Chooses from one of the toolkit's lists. */
async function choose(o: Opened, id: string, option: string): Promise<void> {
  await form(o).locator(`#${id}`).click();
  await form(o).locator(`#${id} vscode-option`, { hasText: option }).click();
}

const chosenIn = (o: Opened, id: string) =>
  form(o)
    .locator(`#${id}`)
    .evaluate((e) => (e as HTMLSelectElement).value);

/** Each master's slots now, and what the plan would make of them, as the picture shows them. */
const shares = async (o: Opened) =>
  (await shape(o).locator('.node.master .more:nth-of-type(3) span:first-child').allTextContents()).map(
    (words) => words.replace(' slots', ''),
  );

/** Answers the question about the plan's keys, and the next one where a busy machine makes a pause between two orders. */
async function answerMeasure(o: Opened, over: Parameters<typeof measured>[0] = {}): Promise<void> {
  const answered = new Set<unknown>();
  const counting = async () => {
    const call = (await calls(o)).findLast(({ name }) => name === 'estimateMigration');
    if (call && !answered.has(call.id)) {
      answered.add(call.id);
      await o.send({ kind: 'reply', id: call.id, result: { ok: true, value: measured(over) } });
    }
    return form(o).textContent();
  };
  await expect.poll(counting).not.toContain('Counting keys…');
}

test('a number of slots can be typed as the button prints it', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  await input(o, 'move-count').fill('2,000');
  await expect.poll(() => start(o).textContent()).toBe('Move 2,000 Slots');
  await input(o, 'move-count').fill('2,5');
  await expect.poll(() => form(o).textContent()).toContain('Enter a number of slots');
  await o.close();
});

test('a reshard is planned while it is filled in, measured, and begun', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  // The form is where the user goes on.
  await expect.poll(() => o.page.evaluate(() => document.activeElement?.id)).toBe('move-to');
  await choose(o, 'move-to', 'orders-7004');
  await input(o, 'move-count').fill('4096');
  expect(await shares(o)).toEqual(['5,461 → 3,414', '5,462 → 3,413', '5,461 → 9,557']);
  expect(await shape(o).locator('.band.moving').count()).toBe(2);
  await form(o).locator('#from-orders-7000').click();
  expect(await shares(o)).toEqual(['5,461', '5,462 → 1,366', '5,461 → 9,557']);
  await expect.poll(() => form(o).locator('details').textContent()).toContain('6827–10922');
  await expect.poll(() => form(o).textContent()).toContain('Counting keys…');
  await answerMeasure(o);
  await expect.poll(() => form(o).textContent()).toContain('250,013 keys');
  await expect.poll(() => form(o).textContent()).toContain('Every node involved is Valkey 9.1.2');
  await form(o).getByRole('radio', { name: 'key by key' }).click();
  expect(await start(o).textContent()).toBe('Move 4,096 Slots');
  await start(o).click();
  expect((await calls(o)).at(-1)).toEqual({
    id: expect.any(Number),
    name: 'startMigration',
    method: 'keyByKey',
    moves: [{ from: 'orders/orders-7002', to: 'orders/orders-7004', slots: [[6827, 10922]] }],
  });
  await o.send({ kind: 'reply', id: (await calls(o)).at(-1)?.id, result: { ok: true } });
  await expect.poll(() => header(o).textContent()).toContain('Preparing…');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a plan is asked about once, when the typing pauses, and not again with every update', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  // What the form proposes is asked about first.
  await answerMeasure(o);
  const asked = async () => (await calls(o)).map(({ name }) => name);
  const both = ['estimateMigration', 'estimateMigration'];
  // At once: on a busy machine there would be pauses between three orders to the browser.
  await input(o, 'move-count').evaluate((input: HTMLInputElement) => {
    for (const count of ['1', '12', '128']) {
      input.value = count;
      input.dispatchEvent(new InputEvent('input', { bubbles: true, composed: true }));
    }
  });
  await expect.poll(asked).toEqual(both);
  await o.show(cluster());
  await o.page.evaluate(() => new Promise((r) => setTimeout(r, 600)));
  expect(await asked()).toEqual(both);
  await o.close();
});

test('if keys cannot be counted, the form says why and offers Try Again', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  await expect.poll(async () => (await calls(o)).length).toBe(1);
  await o.send({
    kind: 'reply',
    id: (await calls(o))[0]?.id,
    result: { ok: false, message: 'orders-7002 is not responding' },
  });
  await expect
    .poll(() => form(o).textContent())
    .toContain('Keys could not be counted: orders-7002 is not responding');
  await button(sidePanel(o), 'Try Again').click();
  await expect.poll(async () => (await calls(o)).length).toBe(2);
  await o.send({ kind: 'reply', id: (await calls(o))[1]?.id, result: { ok: true, value: { keys: 'many' } } });
  await expect.poll(() => form(o).textContent()).toContain('The reply could not be read.');
  await o.close();
});

test('specific slots are taken from their current owners, and an invalid range is refused', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  await form(o).getByRole('radio', { name: 'specific slots' }).click();
  await expect.poll(() => form(o).textContent()).toContain('Enter slots, such as 0-99, 7000.');
  expect(await start(o).getAttribute('aria-disabled')).toBe('true');
  await choose(o, 'move-to', 'orders-7004');
  await input(o, 'move-ranges').fill('0-9 5461, 16000');
  expect(await shares(o)).toEqual(['5,461 → 5,451', '5,462 → 5,461', '5,461 → 5,472']);
  await input(o, 'move-ranges').fill('0-9 16384');
  await expect.poll(() => form(o).textContent()).toContain('Enter slots');
  await input(o, 'move-ranges').fill('6,000-6,500');
  await expect.poll(() => form(o).textContent()).toContain('Leave out thousands separators');
  await o.close();
});

test('a rebalance fills the new master, with weights and threshold to change', async () => {
  const o = await open();
  await o.show(withEmptyMaster());
  await o.send({ kind: 'open', form: 'rebalance' });
  await input(o, 'move-threshold').fill('100');
  await expect.poll(() => form(o).textContent()).toContain('already within 100 %');
  await input(o, 'move-threshold').fill('2');
  expect((await shares(o)).at(-1)).toBe('0 → 4,096');
  await input(o, 'weight-orders-7006').fill('2');
  expect((await shares(o)).at(-1)).toMatch(/^0 → 6,55[34]$/);
  await input(o, 'weight-orders-7006').fill('lots');
  await expect
    .poll(() => form(o).locator('.verdict').textContent())
    .toContain('A weight must be a number, 0 or more.');
  await input(o, 'weight-orders-7006').fill('1');
  await form(o).locator('vscode-checkbox', { hasText: 'without slots: orders-7006' }).click();
  await input(o, 'move-threshold').fill('2');
  await expect
    .poll(() => form(o).locator('.verdict').textContent())
    .toContain('already within 2 % of its target number of slots');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('a master is drained from its own menu, and Escape leads back to where the user was', async () => {
  const o = await open();
  await o.show(cluster());
  await node(o, 'orders-7002').focus();
  await o.send({ kind: 'open', form: 'drain', node: 'orders/orders-7002' });
  expect(await shares(o)).toEqual(['5,461 → 8,192', '5,462 → 0', '5,461 → 8,192']);
  await expect
    .poll(() => form(o).textContent())
    .toContain('orders-7002 will have no slots left, and will become a replica');
  await expect.poll(() => o.page.evaluate(() => document.activeElement?.id)).toBe('move-source');
  await o.page.keyboard.press('Escape');
  expect(await form(o).count()).toBe(0);
  expect(await o.page.evaluate(() => document.activeElement?.getAttribute('data-node'))).toBe(
    'orders/orders-7002',
  );
  await o.close();
});

test('the slot of a key that was found is moved from there', async () => {
  const o = await open();
  await o.show(cluster());
  await o.page.locator('#find-key').fill('{user1000}.following');
  await o.page.locator('.find button', { hasText: 'Move…' }).click();
  await expect.poll(() => form(o).textContent()).toContain('slot 3443, owner: orders-7000');
  expect(await chosenIn(o, 'move-to')).toBe('orders/orders-7004');
  await expect.poll(() => start(o).textContent()).toBe('Move 1 Slot');
  await choose(o, 'move-to', 'orders-7000');
  await expect.poll(() => form(o).textContent()).toContain('orders-7000 already serves slot 3443.');
  await o.close();
});

test('a command opens a form, with the node it was chosen on', async () => {
  const o = await open();
  await o.show(cluster());
  await o.send({ kind: 'open', form: 'drain', node: 'orders/orders-7004' });
  expect(await chosenIn(o, 'move-source')).toBe('orders/orders-7004');
  await o.send({ kind: 'open', form: 'moveSlot' });
  await expect.poll(() => form(o).textContent()).toContain('Enter a key.');
  await o.send({ kind: 'open', form: 'nonsense' });
  await expect.poll(() => form(o).locator('h2').textContent()).toBe('Move the slot of a key');
  await o.close();
});

test('where slots cannot be moved the form says why, and does not start', async () => {
  const o = await open();
  await o.show(movingSlots());
  await o.send({ kind: 'open', form: 'rebalance' });
  await expect
    .poll(() => form(o).textContent())
    .toContain('Slots 100–115, 9000 are still being migrated. Finish or undo');
  await start(o).click({ force: true });
  expect(await calls(o)).toEqual([]);
  await o.show(replication());
  expect(await button(bar(o), 'Move Slots…').count()).toBe(0);
  expect(await form(o).count()).toBe(0);
  await o.close();
});

test('a start that is refused is told in the form, which stays as it is', async () => {
  const o = await open();
  await o.show(cluster());
  await button(bar(o), 'Move Slots…').click();
  await answerMeasure(o, { method: 'keyByKey', why: text('orders-7000 is Redis 8.0.2') });
  await expect.poll(() => form(o).textContent()).toContain('orders-7000 is Redis 8.0.2');
  expect(await form(o).locator('#move-method').count()).toBe(0);
  await start(o).click();
  expect(await start(o).getAttribute('aria-disabled')).toBe('true');
  const message = 'The slots of orders-7000 have changed. Review the plan again.';
  await o.send({ kind: 'reply', id: (await calls(o)).at(-1)?.id, result: { ok: false, message } });
  await expect.poll(() => form(o).locator('[role=alert]').textContent()).toContain(message);
  expect(await start(o).getAttribute('aria-disabled')).toBeNull();
  expect(await o.offences()).toEqual([]);
  await o.close();
});
