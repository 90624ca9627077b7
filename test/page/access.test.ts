import { expect, test } from 'vitest';
import { text } from '../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../src/diagnosis/findings/evaluate-rules';
import { loadAxe, violations } from './axe';
import { NO_CONSOLE, pages } from './open-page';
import { button, calls, header, shape, sidePanel } from './parts';
import { happened } from './snapshots/activity';
import { cluster, clusterFailover, clusterWithHole, hundredNodes, movingSlots } from './snapshots/cluster';
import { clusterDrill, drilled, drills, sentinelDrill } from './snapshots/drill';
import { crowdedSlot, lookAtHeat } from './snapshots/heat';
import { fiveMinutes } from './snapshots/history';
import { running } from './snapshots/migration';
import { NOW } from './snapshots/nodes';
import { copying, replication, withNode } from './snapshots/replication';
import { midFailover, sentinel } from './snapshots/sentinel';
import { linkDown, locked, paused, stopped, unreachable } from './snapshots/states';
import { taggedThemes } from './themes';

const { open } = pages();
for (const [theme, options] of taggedThemes) {
  test(`axe finds nothing in any state in ${theme}`, { ...options, timeout: 240_000 }, async () => {
    const o = await open({ theme });
    await loadAxe(o);
    expect(await violations(o), 'loading').toEqual([]);
    const troubled = withNode(withNode(cluster(), 'orders-7002', unreachable()), 'orders-7005', paused);
    const mixed = withNode(withNode(replication(3), 'cache-6380', stopped), 'cache-6381', linkDown(4));
    const states = {
      sentinel: sentinel(),
      failover: midFailover(),
      hole: clusterWithHole(),
      moving: movingSlots(),
      troubled,
      mixed,
      locked: { ...withNode(replication(), 'cache-6379', locked), origin: 'discovered' as const },
      copying: copying(),
      elects: clusterFailover(),
      heat: cluster(),
    };
    for (const [name, snapshot] of Object.entries({ ...states, hundred: hundredNodes() })) {
      await o.show(snapshot, {}, { history: fiveMinutes(snapshot), activity: happened });
      if (name === 'hole') {
        await o.page.locator('#find-key').fill('user:42');
        await o.page.locator('.unfold').click();
      }
      if (name === 'heat') await lookAtHeat(o, crowdedSlot);
      expect(await violations(o), name).toEqual([]);
    }
    await o.show({ ...replication(), state: 'incomplete' });
    await o.send({ kind: 'engine', engineError: text('The engine is not responding') });
    await o.page.locator('.shape .name').last().click();
    await sidePanel(o).getByText('More details').click();
    await button(sidePanel(o), 'Show Logs').click();
    expect(await violations(o), 'a node').toEqual([]);
    await o.send({
      kind: 'reply',
      id: (await calls(o)).at(-1)?.id,
      result: { ok: false, message: 'refused' },
    });
    expect(await violations(o), 'failed').toEqual([]);
    await button(shape(o), 'Show as Table').click();
    expect(await violations(o), 'table').toEqual([]);
    await o.show(cluster());
    await o.send({
      kind: 'findings',
      findings: evaluateRulesWithoutDelay({ ...clusterWithHole(), spec: undefined }, NOW),
    });
    await button(header(o), /finding/).click();
    expect(await violations(o), 'findings').toEqual([]);
    for (const form of ['reshard', 'rebalance', 'drain', 'moveSlot']) {
      await o.send({ kind: 'open', form });
      expect(await violations(o), form).toEqual([]);
    }
    await o.send({ kind: 'migration', progress: running() });
    expect(await violations(o), 'migration').toEqual([]);
    for (const drill of [sentinelDrill, clusterDrill]) {
      await o.show(cluster(), {}, { activity: [...drills.slice(0, 2), drilled(drill)] });
      await o.send({ kind: 'open', drillFaultAt: drill.at });
      await o.page.locator('summary').click();
      expect(await violations(o), `a drill of a ${drill.shape}`).toEqual([]);
    }
    await o.send({ kind: 'gone' });
    expect(await violations(o), 'gone').toEqual([]);
    expect(await o.offences()).toEqual([]);
    await o.close();
  });
}

test('everything is reached by Tab, in the order in which it stands, with a visible focus', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(cluster(), {}, { activity: happened.slice(0, 1) });
  const reached: string[] = [];
  for (let i = 0; i < 60; i++) {
    await o.page.keyboard.press('Tab');
    const at = await o.page.evaluate(() => {
      let e = document.activeElement;
      if (!e || e === document.body) return undefined;
      const name = e.getAttribute('aria-label') ?? e.textContent ?? '';
      while (e.shadowRoot?.activeElement) e = e.shadowRoot.activeElement;
      // The whole row of a node is its button, and has the outline.
      const seen = [undefined, '::after'].some((part) => {
        const { outlineStyle, outlineWidth } = getComputedStyle(e, part);
        return outlineStyle !== 'none' && outlineWidth !== '0px';
      });
      return { name, seen };
    });
    if (!at) break;
    expect(at.seen, `focus on ${at.name}`).toBe(true);
    reached.push(at.name);
  }
  expect(reached.slice(0, 8)).toEqual([
    'Skip to Nodes',
    'Failover…',
    'Move Slots…',
    'Add',
    'Failure Drill…',
    'Connect…',
    'Console',
    'More actions',
  ]);
  expect(reached).toContain('Slots: use the arrow keys to move, plus and minus to zoom');
  // One stop for all nodes: arrow keys lead to the others.
  expect(reached.filter((name) => name.startsWith('orders-70'))).toHaveLength(1);
  expect(reached.at(-1)).toBe('Copy as Text');
  await o.close();
});

test('the first stop leads to the nodes, and a node has the focus when its menu opens', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(cluster());
  const focusedAfter = async (...keys: string[]) => {
    for (const key of keys) await o.page.keyboard.press(key);
    return o.page.evaluate(() => document.activeElement?.getAttribute('aria-label'));
  };
  expect(await focusedAfter('Tab', 'Enter')).toMatch(/^orders-7000: /);
  expect(await focusedAfter('Tab', 'Tab')).toBe('More actions on orders-7000');
  expect(await focusedAfter('Enter')).toMatch(/^orders-7000: /);
  await o.close();
});

test('at 200 % zoom nothing is cut off', async () => {
  const o = await open({ width: 550, height: 450 });
  for (const snapshot of [sentinel(), clusterWithHole()]) {
    await o.show(snapshot, {}, { history: fiveMinutes(snapshot), activity: happened });
    expect(await o.page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(550);
  }
  await o.page.screenshot({ path: 'test-results/page/hole-zoomed.png', fullPage: true });
  await o.close();
});

test('the data flow is animated, unless the user prefers reduced motion', async () => {
  for (const [reducedMotion, wanted] of [
    [true, 'none'],
    [false, 'flow'],
  ] as const) {
    const o = await open({ reducedMotion });
    const snapshot = replication();
    await o.show(snapshot, {}, { history: fiveMinutes(snapshot) });
    const animation = await o.page
      .locator('.dashes')
      .evaluate((e) => getComputedStyle(e, '::after').animationName);
    expect(animation).toBe(wanted);
    await o.close();
  }
});
