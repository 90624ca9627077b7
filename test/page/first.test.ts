import { expect, test } from 'vitest';
import type { MessageToPage } from '../../src/protocol';
import { pages } from './open-page';
import { cluster } from './snapshots/cluster';
import { NOW } from './snapshots/nodes';

const { open } = pages();

const hydration: MessageToPage = {
  kind: 'hydrate',
  snapshot: cluster(),
  engineName: 'default',
  translations: {},
  now: NOW,
  history: {},
  activity: [],
};

test('state that is embedded in the document is shown at once, and the page still asks for updates', async () => {
  const { page, sent, show, offences, close } = await open({ initialMessages: [hydration] });
  await page.locator('header h1').waitFor();
  await expect.poll(() => page.locator('h1').textContent()).toBe(cluster().name);
  expect(await page.locator('#page').getAttribute('data-first')).toBeNull();
  expect((await sent()).filter((m) => m.kind !== 'call')).toEqual([{ kind: 'ready' }]);
  await show({ ...cluster(), name: 'renamed meanwhile' });
  await expect.poll(() => page.locator('h1').textContent()).toBe('renamed meanwhile');
  expect(await offences()).toEqual([]);
  await close();
});

test('if the embedded state is invalid, the page tells the extension and waits', async () => {
  const { page, sent, offences, close } = await open({
    initialMessages: [{ kind: 'nonsense' } as unknown as MessageToPage],
  });
  expect((await sent()).map((m) => m.kind)).toEqual(['refused', 'ready']);
  expect(await page.locator('h1').count()).toBe(0);
  expect(await offences()).toEqual([]);
  await close();
});
