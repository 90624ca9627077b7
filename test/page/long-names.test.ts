import { expect, test } from 'vitest';
import type { PageSnapshot } from '../../src/protocol';
import { cutOffTexts } from './cut-off';
import { pages } from './open-page';
import { shape } from './parts';
import { cluster } from './snapshots/cluster';
import { sentinel } from './snapshots/sentinel';

const { open } = pages();

const LONG = 'customer-session-cache-staging-eu-west-1';

function renamed(snapshot: PageSnapshot): PageSnapshot {
  const nodes = snapshot.nodes.map((node) => ({ ...node, name: node.name.replace(snapshot.name, LONG) }));
  return { ...snapshot, name: LONG, nodes };
}

test.each([
  ['cluster', cluster({ masters: 4 })],
  ['sentinel', sentinel()],
])('the cards and the console of a %s topology drop its long name', async (kind, snapshot) => {
  const o = await open({ width: 900, height: 600, theme: 'dark', kept: { isConsoleOpen: true } });
  const options = o.page.locator('.prompt option');
  await o.show(renamed(snapshot));
  await options.first().waitFor({ state: 'attached' });
  await o.page.screenshot({ path: `test-results/page/long-name-${kind}.png` });
  const rest = snapshot.nodes.map(({ name }) => name.slice(snapshot.name.length + 1));
  expect(await options.allTextContents()).toEqual(rest);
  expect((await shape(o).locator('.node .name').allInnerTexts()).sort()).toEqual(rest.toSorted());
  expect(await cutOffTexts(o)).toEqual([]);

  await o.show(snapshot);
  expect(await options.allTextContents()).toEqual(snapshot.nodes.map(({ name }) => name));
  await o.close();
});
