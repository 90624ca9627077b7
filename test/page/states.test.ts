import { expect, test } from 'vitest';
import { text } from '../../src/core/model/text';
import { pages } from './open-page';
import { NOW } from './snapshots/nodes';
import { replication, withNode } from './snapshots/replication';
import { stopped } from './snapshots/states';

const { open } = pages();

test('a new page requests the full state, and shows Loading…', async () => {
  const { page, sent, offences, close } = await open();
  await expect.poll(() => page.locator('main').textContent()).toContain('Loading…');
  expect(await sent()).toEqual([{ kind: 'ready' }]);
  expect(await offences()).toEqual([]);
  await close();
});

test('while it waits, the page tells of the engine’s trouble, until there is something to show', async () => {
  const { page, send, sent, show, close } = await open();
  await send({ kind: 'engine', engineError: text('The engine {0} is not responding', 'default') });
  await expect
    .poll(() => page.locator('main').textContent())
    .toContain('The engine default is not responding');
  await page.locator('button', { hasText: 'Try Again' }).click();
  expect((await sent()).filter((m) => m.kind === 'ready')).toHaveLength(2);
  await expect.poll(() => page.locator('main').textContent()).toContain('Loading…');
  await send({ kind: 'engine', engineError: text('The engine {0} is not responding', 'default') });
  await show(replication());
  await expect
    .poll(() => page.locator('.says').textContent())
    .toContain('The engine default is not responding');
  await close();
});

test('after 10 s without a response, the page says so and offers Try Again', async () => {
  const { page, sent, close } = await open({ clock: true });
  await page.clock.fastForward(10_500);
  await expect.poll(() => page.locator('main').textContent()).toContain('has not responded for 10 s');
  await page.locator('button', { hasText: 'Try Again' }).click();
  expect(await sent()).toEqual([{ kind: 'ready' }, { kind: 'ready' }]);
  await expect.poll(() => page.locator('main').textContent()).toContain('Loading…');
  await close();
});

test('a topology that was removed leaves a sentence, nothing stale', async () => {
  const { page, show, send, close } = await open();
  await show(replication());
  await send({ kind: 'gone' });
  await expect.poll(() => page.locator('main').textContent()).toContain('This topology no longer exists');
  await expect.poll(() => page.locator('h1').textContent()).toBe('cache');
  expect(await page.locator('.header, .node').count()).toBe(0);
  await close();
});

test('an unknown or malformed message is refused and breaks nothing', async () => {
  const { page, show, send, offences, close } = await open();
  await show(replication());
  for (const message of [
    null,
    7,
    'hydrate',
    {},
    { kind: 'hydrate' },
    { kind: 'evil', html: '<b>' },
    { kind: 'reply', id: 99, result: {} },
  ]) {
    await send(message);
  }
  await expect.poll(() => page.locator('h1').textContent()).toBe('cache');
  await send({ kind: 'hydrate', snapshot: { nodes: [null] }, translations: {}, now: NOW, engineName: 'x' });
  await expect.poll(() => page.locator('.nothing').textContent()).toContain('could not be displayed');
  await show(withNode(replication(), 'cache-6380', stopped));
  await expect.poll(() => page.locator('h1').textContent()).toBe('cache');
  expect(await offences()).toEqual([]);
  await close();
});
