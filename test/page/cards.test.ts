import { expect, test } from 'vitest';
import type { PageSnapshot } from '../../src/protocol';
import { type Opened, pages } from './open-page';
import { card, shape } from './parts';
import { cluster, hundredNodes } from './snapshots/cluster';
import { replication, withNode } from './snapshots/replication';
import { clusterAfterFailover, withoutSentinels, withRoles } from './snapshots/roles';
import { linkDown, locked, paused, stopped, unreachable } from './snapshots/states';
import { THEMES } from './themes';

const { open, shared } = pages();

test.each([542, 922, 1082])('each of four shards shows its key count at %i px', async (width) => {
  const o = await open({ width });
  await o.show(cluster({ masters: 4 }));
  const texts = await shape(o).locator('.node.master').allInnerTexts();
  expect(texts).toEqual(Array(4).fill(expect.stringMatching(/\d keys/)));
  await o.close();
});

const learning = (snapshot: PageSnapshot): PageSnapshot => ({
  ...snapshot,
  exercise: { shape: snapshot.shape, done: 0 },
});

/** The ports of the cards that stand out from the page, that have a crown and the word, and that have a broken edge. */
const looks = (o: Opened): Promise<Record<'filled' | 'crowned' | 'named' | 'dashed', string[]>> =>
  shape(o)
    .locator('.node')
    .evaluateAll((cards) => {
      const painted = (...elements: Element[]): number[] => {
        const pen = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D;
        for (const element of [document.body, ...elements]) {
          pen.fillStyle = getComputedStyle(element).backgroundColor;
          pen.fillRect(0, 0, 1, 1);
        }
        return [...pen.getImageData(0, 0, 1, 1).data];
      };
      const ports = (is: (card: Element) => unknown): string[] =>
        cards.filter(is).map((card) => card.querySelector('.name')?.textContent?.slice(-4) ?? '');
      return {
        filled: ports((card) => Math.hypot(...painted(card).map((v, i) => v - (painted()[i] ?? 0))) > 90),
        crowned: ports((card) => card.querySelector('.crown')),
        named: ports((card) => card.querySelector('.role')?.textContent === 'master'),
        dashed: ports((card) => getComputedStyle(card).borderTopStyle === 'dashed'),
      };
    });

test.each(THEMES)(
  'only masters are filled, crowned and named, and stopped nodes dashed: %s',
  async (theme) => {
    const o = await open({ theme });
    const replaced = withRoles('stopped', 'master', 1);
    for (const [snapshot, masters, dashed] of [
      [replaced, ['6380'], ['6379']],
      [withoutSentinels(replaced), ['6380'], ['6379']],
      [withRoles('stopped', 0, 0), [], ['6379']],
      [learning(withRoles('master', 'master', 0)), ['6379', '6380'], []],
      [cluster(), ['7000', '7002', '7004'], []],
    ] as const) {
      await o.show(snapshot);
      expect(await looks(o)).toEqual({ filled: masters, crowned: masters, named: masters, dashed });
    }
    await o.close();
  },
);

test('a long name leaves room for the word on a master’s card', async () => {
  const o = await shared();
  const { nodes, ...rest } = withRoles('master', 0, 0);
  const long = nodes.map((node) => ({ ...node, name: `${'orders-'.repeat(12)}${node.name}` }));
  await o.show({ ...rest, name: `${'orders-'.repeat(12)}${rest.name}`, nodes: long });
  const top = (part: string) =>
    shape(o)
      .locator(`.leads ${part}`)
      .evaluate((one) => one.getBoundingClientRect().top);
  expect(Math.abs((await top('.role')) - (await top('.name')))).toBeLessThan(10);
});

test('a node that is paused or silent is drawn as down, but not one that asks for a password', async () => {
  const o = await shared();
  const troubled = withNode(withNode(replication(3), 'cache-6380', paused), 'cache-6381', unreachable());
  await o.show(withNode(troubled, 'cache-6382', locked));
  expect((await looks(o)).dashed).toEqual(['6380', '6381']);
});

test('a tile has a crown while its shard has a master, and is drawn as down without one', {
  tags: ['long'],
}, async () => {
  const o = await shared();
  await o.show(withNode(hundredNodes(), 'grid-7002', stopped));
  expect(await shape(o).locator('.tile .crown').count()).toBe(49);
  expect(await shape(o).locator('.tile.down').getAttribute('data-node')).toBe('grid/grid-7002');
});

/** Each line as the ports of the cards at its ends, from top to bottom, and of any other card that it touches. */
const lines = (o: Opened): Promise<string[]> =>
  shape(o)
    .locator('.flow:visible')
    .evaluateAll((all) =>
      all.map((line) => {
        const { top, bottom, left, right } = line.getBoundingClientRect();
        return [...(line.parentElement?.querySelectorAll('.node') ?? [])]
          .filter((card) => {
            const box = card.getBoundingClientRect();
            const isEnd = [top, bottom].some((y) => box.top < y && y < box.bottom);
            const overlap = Math.min(right, box.right) - Math.max(left, box.left);
            return isEnd ? overlap > -1 : box.top > top && box.bottom < bottom && overlap > 1;
          })
          .map((card) => card.querySelector('.name')?.textContent?.slice(-4))
          .join(' ');
      }),
    );

test.each<[string, PageSnapshot, string[]]>([
  ['two replicas', withRoles('master', 0, 0), ['6379 6380', '6379 6381']],
  ['a stopped node between', withRoles('master', 'stopped', 0), ['6379 6381']],
  ['the same without sentinels', withoutSentinels(withRoles('master', 'stopped', 0)), ['6379 6381']],
  ['another master between', learning(withRoles('master', 'master', 0)), ['6379 6381']],
  ['the second master has the replica', learning(withRoles('master', 'master', 1)), ['6380 6381']],
  ['the master is stopped', withRoles('stopped', 0, 0), []],
  ['the master is replaced', withRoles('stopped', 'master', 1), ['6380 6381']],
  ['the old master is back', withRoles(2, 2, 'master'), ['6379 6381', '6380 6381']],
  ['a chain', withRoles('master', 2, 0), ['6380 6381', '6379 6381']],
  ['a chain without sentinels', withoutSentinels(withRoles('master', 0, 1)), ['6379 6380', '6380 6381']],
  ['a link is down', withNode(replication(), 'cache-6380', linkDown(4)), ['6379 6381']],
  ['a cluster', clusterAfterFailover(), ['7002 7003', '7004 7005']],
])('a line joins only nodes that replicate, and touches no other: %s', async (_, snapshot, wanted) => {
  const o = await shared();
  await o.show(snapshot);
  expect(await lines(o)).toEqual(wanted);
});

test('a replica tells the state of its link once', async () => {
  const o = await shared();
  await o.show(withNode(replication(3), 'cache-6382', linkDown(4)));
  const said = async (name: string) =>
    (await card(o, name).textContent())?.match(/in sync|no lag|behind|disconnected/g);
  expect(await said('cache-6380')).toEqual(['in sync']);
  expect(await said('cache-6381')).toEqual(['behind']);
  expect(await said('cache-6382')).toEqual(['disconnected']);
});

test('in every exercise, each data node shows its offset', async () => {
  const o = await shared();
  const wired = withRoles('master', 'master', 0);
  for (const snapshot of [withoutSentinels(wired), wired, cluster()]) {
    await o.show(learning(snapshot));
    const offsets = shape(o).getByText(/^offset 4,812,3\d\d$/);
    expect(await offsets.count(), snapshot.shape).toBe(snapshot.shape === 'cluster' ? 6 : 3);
  }
});

test.each([
  ['cards', cluster({ masters: 4 })],
  ['tiles', hundredNodes()],
])('the console’s mark is inside one of the %s, and covers no text', async (kind, snapshot) => {
  const o = await open({ width: 900, height: 600, kept: { isConsoleOpen: true } });
  await o.show(snapshot);
  const faults = await o.page.locator('.console-mark').evaluate((mark) => {
    const own = mark.getBoundingClientRect();
    const holder = mark.closest('li') as Element;
    const { top, right, bottom, left } = holder.getBoundingClientRect();
    const isInside = own.top >= top && own.right <= right && own.bottom <= bottom && own.left >= left;
    const covered = [...holder.querySelectorAll(':not(.unseen)')]
      .flatMap(({ childNodes }) => [...childNodes])
      .filter((words) => {
        const range = document.createRange();
        range.selectNodeContents(words);
        const box = range.getBoundingClientRect();
        const meets =
          box.left < own.right && box.right > own.left && box.top < own.bottom && box.bottom > own.top;
        return words instanceof Text && meets;
      });
    return [...(isInside ? [] : ['outside']), ...covered.map(({ textContent }) => textContent)];
  });
  await o.page.screenshot({ path: `test-results/page/console-mark-${kind}.png` });
  expect(faults).toEqual([]);
  await o.close();
});

test('in the dark, a replica’s card has an edge that stands out from the page', async () => {
  const o = await open({ theme: 'dark' });
  await o.show(cluster());
  const lighter = await card(o, 'orders-7001').evaluate((one) => {
    const pen = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D;
    const paint = (color: string): number => {
      pen.fillStyle = color;
      pen.fillRect(0, 0, 1, 1);
      return pen.getImageData(0, 0, 1, 1).data[1] ?? 0;
    };
    const page = paint(getComputedStyle(document.body).backgroundColor);
    return paint(getComputedStyle(one).borderTopColor) - page;
  });
  expect(lighter).toBeGreaterThan(40);
  await o.close();
});
