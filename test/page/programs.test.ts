import { expect, test } from 'vitest';
import { loadAxe, violations } from './axe';
import { pages } from './open-page';
import { shape } from './parts';
import { cluster } from './snapshots/cluster';
import { connected } from './snapshots/drill';

const { open } = pages();

test('programs are listed below the diagram, which stays in place; a long list includes the missing ones', async () => {
  const o = await open();
  await o.show(cluster());
  const list = o.page.locator('.programs');
  const rows = () =>
    list
      .locator('tbody tr')
      .evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
  expect(await list.count()).toBe(0);
  const place = await shape(o).boundingBox();

  await o.send({ kind: 'programs', programs: connected });
  expect(await rows()).toEqual([
    ['●okbilling', 'ioredis 6.0.0 · from 10.0.0.9', 'orders-7000, orders-7001, orders-7002', '4'],
    [
      '✖errormailer',
      'redis-py 5.2.1 · as app · from 10.0.0.9',
      expect.stringMatching(/^not seen since \d/),
      '0',
    ],
    ['●okunnamed program at 10.0.0.7', 'from 10.0.0.7', '4 nodes', '4'],
  ]);
  expect(await shape(o).boundingBox()).toEqual(place);
  await loadAxe(o);
  expect(await violations(o)).toEqual([]);

  const many = Array.from({ length: 30 }, (_, i) => ({ ...connected[0], name: `api-${i}` }));
  await o.send({ kind: 'programs', programs: [...many, ...connected] });
  expect(await list.locator('h2').textContent()).toContain('1 missing · showing 20 of 33');
  expect((await rows()).at(-1)?.[0]).toContain('mailer');
  expect(await o.offences()).toEqual([]);
  await o.close();
});
