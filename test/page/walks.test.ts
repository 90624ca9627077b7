import { describe, expect, test } from 'vitest';
import { outOfView } from './cut-off';
import { type Opened, pages } from './open-page';
import { button, header, throughputChart } from './parts';
import { type } from './snapshots/stories';
import { EDITOR_AREAS, showWalkStep, WALK_STEPS } from './snapshots/walks';

const { open } = pages();

const WITH_CONSOLE = { isConsoleOpen: true };

async function typeManyCommands(o: Opened): Promise<void> {
  await o.page.locator('#console-input').focus();
  await type(o, 12);
  await o.page.keyboard.type('SET order:1 paid');
}

describe.each(Object.entries(EDITOR_AREAS))('in a window of %s', (_, size) => {
  test.each([false, true])(
    'the headline and Heal Partition stay in view while the user types (traffic: %s)',
    async (hasTraffic) => {
      const o = await open({ ...size, kept: WITH_CONSOLE });
      await showWalkStep(o, WALK_STEPS['split-brain'], { hasTraffic });
      await typeManyCommands(o);
      const parts = o.page.locator('.says, .header .aside .btn, #console-input, .console-log li:last-child');
      await expect.poll(() => outOfView(parts)).toEqual([]);
      expect(await outOfView(button(header(o), 'Heal Partition'))).toEqual([]);
      await o.close();
    },
  );

  test('the banner on lost writes comes into view, also if the page was scrolled to the console', async () => {
    const o = await open({ ...size, kept: WITH_CONSOLE });
    await showWalkStep(o, WALK_STEPS['split-brain']);
    await typeManyCommands(o);
    await button(header(o), 'Heal Partition').click();
    await showWalkStep(o, WALK_STEPS.healed);
    expect(await outOfView(header(o).locator('.loss p, .loss .btn'))).toEqual([]);
    await o.close();
  });

  test('Stop Traffic is in view while traffic runs, before and after typing', async () => {
    for (const step of [WALK_STEPS.healthy, WALK_STEPS['split-brain']]) {
      const o = await open({ ...size, kept: WITH_CONSOLE });
      await showWalkStep(o, step, { hasTraffic: true });
      const stop = o.page.getByRole('button', { name: 'Stop Traffic' });
      await stop.waitFor();
      expect(await outOfView(stop)).toEqual([]);
      await typeManyCommands(o);
      await expect.poll(() => outOfView(stop.or(o.page.locator('#console-input')))).toEqual([]);
      await o.close();
    }
  });
});

test('the side panel does not say that clients can connect while the master is down', async () => {
  const o = await open();
  const line = o.page.getByText('Clients can connect from here');
  await showWalkStep(o, WALK_STEPS.healthy);
  expect(await line.count()).toBe(1);
  await showWalkStep(o, WALK_STEPS.killed);
  expect(await line.count()).toBe(0);
  await o.close();
});

test.each(['1280×800', '1440×900'] as const)(
  'in a window of %s, a full console leaves room for the chart',
  async (window) => {
    const o = await open({ ...EDITOR_AREAS[window], kept: WITH_CONSOLE });
    await showWalkStep(o, WALK_STEPS.healthy, { hasTraffic: true });
    await typeManyCommands(o);
    await expect.poll(() => outOfView(throughputChart(o).locator('.plot').or(header(o)))).toEqual([]);
    await o.close();
  },
);
