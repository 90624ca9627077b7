import { expect, test } from 'vitest';
import { PRE_FAULT_DURATION_MS } from '../../src/drills/drill/drill-phases';
import { WRITE_COUNT_INTERVAL_MS } from '../../src/drills/drill/drill-result';
import { pages } from './open-page';
import { drilled, sentinelDrill } from './snapshots/drill';
import { sentinel } from './snapshots/sentinel';

const { open } = pages();

test.each([542, 1082])('a label at the very end of a drill’s time axis is whole at %i px', async (width) => {
  const counts = Array<number>((PRE_FAULT_DURATION_MS + 10_000) / WRITE_COUNT_INTERVAL_MS).fill(1);
  const felt = sentinelDrill.felt.map((one) => ({ ...one, writes: { acknowledged: counts, failed: [] } }));
  const drill = { ...sentinelDrill, felt };
  const o = await open({ width });
  await o.show(sentinel(), {}, { activity: [drilled(drill)] });
  await o.send({ kind: 'open', drillFaultAt: drill.at });
  const labels = o.page.locator('.ticks span:visible');
  expect(await labels.last().textContent()).toBe('10 s');
  const cut = await labels.evaluateAll((all) =>
    all.flatMap((label) => {
      const own = label.getBoundingClientRect();
      const axis = (label.parentElement as Element).getBoundingClientRect();
      const isWhole = own.left >= axis.left - 1 && own.right <= axis.right + 1 && own.height < 30;
      return isWhole ? [] : label.textContent;
    }),
  );
  expect(cut).toEqual([]);
  await o.close();
});
