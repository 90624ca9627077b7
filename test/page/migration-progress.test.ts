// @module-tag long
import { expect, test } from 'vitest';
import { type Opened, pages } from './open-page';
import { button, calls, header, headerWords, sidePanel } from './parts';
import { cluster, movingSlots } from './snapshots/cluster';
import { running } from './snapshots/migration';
import { NOW } from './snapshots/nodes';

const { open } = pages();
const orders = async (o: Opened) => (await calls(o)).map((call) => call.name === 'migration' && call.action);

/** The same snapshot, later. */
const later = (o: Opened, ms: number, snapshot = movingSlots()) =>
  o.send({
    kind: 'update',
    update: { ...snapshot, changedNodes: snapshot.nodes, allNodeIds: snapshot.nodes.map((n) => n.id) },
    now: NOW + ms,
  });

test('progress is shown in slots, keys, speed and time left, with the current batch in the side panel', async () => {
  const o = await open();
  await o.show(movingSlots());
  await o.send({ kind: 'migration', progress: running() });
  expect(await headerWords(o)).toEqual({
    says: 'Moving 4,096 slots',
    cells: { Slots: '1,024/ 4,096', Keys: '62,480/ 250,013', Speed: '78,100 keys/s', 'Time left': '2.4 s' },
  });
  const bar = header(o).locator('[role=progressbar]');
  expect(await bar.getAttribute('aria-valuenow')).toBe('1024');
  expect(await bar.locator('i').evaluate((e) => (e as HTMLElement).style.transform)).toBe('scaleX(0.25)');
  const now = await sidePanel(o).textContent();
  expect(now).toContain('orders-7000 → orders-7004: 1024–1039');
  expect(now).toContain('The key cart:7 is large and is moved alone');
  // What is open is open because of it.
  await later(o, 20_000);
  expect((await headerWords(o)).says).toBe('Moving 4,096 slots');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('pause, continue and cancel are ordered from the host; the button keeps the focus', async () => {
  const o = await open();
  await o.show(cluster());
  await o.send({ kind: 'migration', progress: running() });
  await button(header(o), 'Pause').click();
  await o.send({ kind: 'migration', progress: running({ state: 'paused', keysPerSecond: 0 }) });
  expect((await headerWords(o)).cells.State).toBe('pausing: the current batch is finishing');
  await o.send({ kind: 'migration', progress: running({ state: 'paused', currentMoves: [] }) });
  expect((await headerWords(o)).cells.State).toBe('paused');
  await button(header(o), 'Continue').click();
  await o.send({ kind: 'migration', progress: running() });
  const cancel = button(header(o), 'Cancel');
  await cancel.focus();
  await o.page.keyboard.press('Enter');
  await o.send({ kind: 'migration', progress: running({ state: 'cancelling' }) });
  expect((await headerWords(o)).cells.State).toBe('canceling once no slot is half moved');
  expect(await cancel.getAttribute('aria-disabled')).toBe('true');
  expect(await o.page.evaluate(() => document.activeElement?.textContent)).toBe('Cancel');
  expect(await orders(o)).toEqual(['pause', 'continue', 'cancel']);
  await o.close();
});

test('a Pause that the extension rejects shows the reason', async () => {
  const o = await open();
  await o.show(cluster());
  await o.send({ kind: 'migration', progress: running() });
  await button(header(o), 'Pause').click();
  const message = 'No slot migration is running in this window.';
  await o.send({ kind: 'reply', id: (await calls(o))[0]?.id, result: { ok: false, message } });
  await expect.poll(() => header(o).locator('[role=alert]').textContent()).toContain(message);
  await o.close();
});

test('slots that stay open are reported as an unfinished migration after a delay, with Undo and Finish', async () => {
  const o = await open();
  await o.show(movingSlots());
  // A migration that has just ended leaves open slots in the picture for a moment.
  expect((await headerWords(o)).says).toBe('All slots served, all replicas in sync');
  await later(o, 3000);
  expect((await headerWords(o)).says).toBe('17 slots are open: a migration is running or was interrupted');
  await later(o, 11_000);
  expect(await headerWords(o)).toMatchObject({
    says: 'Unfinished migration: 17 slots are open',
    cells: { Slots: '100–115, 9000' },
  });
  await button(header(o), 'Undo').click();
  await button(header(o), 'Finish').click();
  expect(await orders(o)).toEqual(['undo', 'finish']);
  await later(o, 12_000, cluster());
  expect((await headerWords(o)).says).toBe('All slots served, all replicas in sync');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('open slots that keep changing are reported as another client’s migration', async () => {
  const o = await open();
  await o.show(movingSlots());
  const fewer = movingSlots();
  const nodes = fewer.nodes.map((n) =>
    n.pollResult.kind === 'data' && n.pollResult.cluster
      ? {
          ...n,
          pollResult: {
            ...n.pollResult,
            cluster: { ...n.pollResult.cluster, open: n.pollResult.cluster.open.slice(8) },
          },
        }
      : n,
  );
  await later(o, 4000, { ...fewer, nodes });
  expect((await headerWords(o)).says).toBe('Another client is moving slots (9 open)');
  await o.close();
});
