import { expect, test } from 'vitest';
import { loadAxe, violations } from './axe';
import { NO_CONSOLE, type Opened, pages } from './open-page';
import { button, calls, report } from './parts';
import { drilled, hungProgram, runningDrill, sentinelDrill } from './snapshots/drill';
import { midFailover, sentinel } from './snapshots/sentinel';

const { open } = pages();

const says = (o: Opened) => o.page.locator('.header .says').textContent();

/** The node at which the program's line ends. */
const lineEnd = (o: Opened) =>
  o.page.locator('.program-lines path').evaluate((line: SVGPathElement) => {
    const end = line.getPointAtLength(line.getTotalLength());
    const { left, top } = (line.ownerSVGElement as Element).getBoundingClientRect();
    const row = document.elementFromPoint(left + end.x - 12, top + end.y)?.closest('.node');
    return row?.querySelector('[data-node]')?.getAttribute('data-node');
  });

test('a drill is called one, with its phase and Cancel, and the line of the program moves to the new master', async () => {
  const o = await open(NO_CONSOLE);
  await o.show(midFailover());
  await o.send({ kind: 'drill', drill: runningDrill('sessions-6379') });
  expect(await says(o)).toBe('Failure drill: sessions-6379 was killed');
  expect(await o.page.locator('.header [aria-current]').textContent()).toBe('Fault');
  expect(await o.page.locator('.program-card').textContent()).toContain('still on sessions-6379');
  await expect.poll(() => lineEnd(o)).toBe('sessions/sessions-6379');
  await loadAxe(o);
  expect(await violations(o)).toEqual([]);
  await o.send({ kind: 'drill', drill: runningDrill('sessions-6380') });
  await expect.poll(() => lineEnd(o)).toBe('sessions/sessions-6380');
  await button(o.page.locator('.header'), 'Cancel').click();
  expect(await calls(o)).toEqual([{ id: 1, name: 'cancelDrill' }]);
  await o.send({ kind: 'drill', drill: { fault: 'kill', victim: 'sessions-6379' } });
  expect([await says(o), await o.page.locator('.header button').count()]).toEqual([
    'Failure drill on sessions-6379',
    0,
  ]);
  await o.send({ kind: 'drill' });
  expect(await says(o)).not.toContain('drill');
  expect(await o.offences()).toEqual([]);
  await o.close();
});

test('Run Again repeats the drill of a program, and the report makes way for it', async () => {
  const o = await open(NO_CONSOLE);
  const drill = { ...sentinelDrill, programs: [hungProgram], run: { command: 'npm start' } };
  await o.show(sentinel(), {}, { activity: [drilled(drill)] });
  await o.send({ kind: 'open', drillFaultAt: drill.at });
  await button(report(o), 'Run Again').click();
  expect(await calls(o)).toEqual([{ id: 1, name: 'topology', action: 'drillProgram', drill: drill.at }]);
  await o.send({ kind: 'drill', drill: { stage: 'starting', fault: 'kill', command: 'npm start' } });
  expect(await says(o)).toBe('Failure drill: starting npm start');
  await o.close();
});

test('in a window of 1024×700, the card of the program leaves room for those of the nodes', async () => {
  const o = await open();
  await o.page.setViewportSize({ width: 660, height: 596 });
  await o.show(sentinel());
  await o.send({ kind: 'drill', drill: runningDrill('sessions-6379') });
  await o.page.locator('.program-card').waitFor();
  const master = o.page.locator('.node:has([data-node="sessions/sessions-6379"])');
  await o.page.screenshot({ path: 'test-results/page/drill-small.png' });
  expect((await master.boundingBox())?.width).toBeGreaterThan(180);
  await o.close();
});
