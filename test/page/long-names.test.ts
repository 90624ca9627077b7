import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import { text } from '../../src/core/model/text';
import type { PageSnapshot } from '../../src/protocol';
import { cutOffTexts, textsOffThePage } from './cut-off';
import { type Opened, pages } from './open-page';
import { shape } from './parts';
import { cluster } from './snapshots/cluster';
import { NOW } from './snapshots/nodes';
import { clusterSplitBrain, majorityCutOff } from './snapshots/partition';
import { sentinel } from './snapshots/sentinel';
import { EDITOR_AREAS, showWalkStep, WALK_STEPS, type WalkStep } from './snapshots/walks';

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

const entryNaming = ({ name, nodes }: PageSnapshot): ActivityEntry => ({
  id: 'named',
  at: NOW - 1000,
  kind: 'operation',
  severity: 'good',
  what: text('Restored “{0}” into {1}', `${nodes[0]?.name} before healing`, name),
  nodes: [],
});

/** How often the headline, the sides and the activity spell out a node's name. */
const shownNodeNamesIn = ({ page }: Opened, topologyName: string): Promise<number> =>
  page.locator('.says, .told dd, .beliefs dd, .entry').evaluateAll(
    (parts, prefix) =>
      parts.filter((part) => {
        const count = (part.textContent ?? '').split(prefix).length - 1;
        return count > part.querySelectorAll('.shared').length;
      }).length,
    `${topologyName}-`,
  );

const STEPS: Record<string, WalkStep> = {
  ...WALK_STEPS,
  'cluster-split-brain': { snapshot: clusterSplitBrain() },
  'majority-cut-off': { snapshot: majorityCutOff() },
};

// Lines break at hyphens, so a name without any is the hardest. A shorter name is not dropped from the nodes' names.
test.each([
  LONG,
  'customersessioncachestagingeuropewest001',
  'shop-2026-customer-sessions-staging-west',
  'warehousemgmt',
])('nothing runs off the page of %s', { timeout: 120_000 }, async (name) => {
  const o = await open({ kept: { isConsoleOpen: true } });
  for (const [title, { snapshot, activity = [] }] of Object.entries(STEPS)) {
    const step = JSON.stringify({ snapshot, activity: [...activity, entryNaming(snapshot)] });
    await showWalkStep(o, JSON.parse(step.replace(/\b(sessions|orders)\b/g, name)));
    for (const [window, size] of Object.entries(EDITOR_AREAS)) {
      await o.page.setViewportSize(size);
      await o.send({ kind: 'programs', programs: [] });
      if (name.length === 40) expect.soft(await shownNodeNamesIn(o, name), title).toBe(0);
      expect
        .soft([...(await textsOffThePage(o)), ...(await cutOffTexts(o))], `${title}, ${window}`)
        .toEqual([]);
    }
  }
  await o.close();
});
