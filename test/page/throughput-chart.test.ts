import { expect, test } from 'vitest';
import type { ActivityEntry } from '../../src/core/model/activity-entry';
import { text } from '../../src/core/model/text';
import type { HistorySeriesByNode } from '../../src/core/monitor/history/replication-history';
import { pages } from './open-page';
import { throughputChart } from './parts';
import { failover } from './snapshots/activity';
import { NOW } from './snapshots/nodes';
import { replication } from './snapshots/replication';

const { open, shared } = pages();

function traffic(rate: (secondsAgo: number) => number): HistorySeriesByNode {
  const ago = Array.from({ length: 300 }, (_, i) => 299 - i);
  const series = { at: ago.map((s) => NOW - s * 1000), value: ago.map(rate) };
  return { 'cache/cache-6379': { opsPerSecond: series, bytesPerSecond: series } };
}

test('a burst is named but does not set the scale; traffic that stays high does', async () => {
  const o = await shared();
  await o.show(replication(), {}, { history: traffic((s) => (s > 100 && s < 108 ? 18_000 : 200)) });
  expect(await throughputChart(o).locator('.max').textContent()).toBe('500');
  expect(await throughputChart(o).locator('h2').textContent()).toContain('peak 18,000');
  await o.show(replication(), {}, { history: traffic((s) => (s < 12 ? 18_000 : 200)) });
  expect(await throughputChart(o).locator('.max').textContent()).toBe('20,000');
  expect(await throughputChart(o).locator('h2').textContent()).not.toContain('peak');
});

test('an outage stays hatched at its time after recovery', async () => {
  const o = await open();
  await o.show(replication(), {}, { history: traffic(() => 200) });
  await o.send({ kind: 'outages', outages: [[NOW - 150_000, NOW - 120_000]] });
  const gap = throughputChart(o).getByRole('img', { name: 'Outage of about 30 s' });
  expect(await gap.evaluate(({ style }) => [style.left, style.right])).toEqual(['50%', '40%']);
  await o.close();
});

test('a kill, a failover, a migration and a backup have different pins', async () => {
  const o = await shared();
  const operations = (['stop', 'slots', 'data'] as const).map(
    (topic, i): ActivityEntry => ({
      id: topic,
      at: NOW - (i + 1) * 20_000,
      kind: 'operation',
      severity: 'info',
      what: text('{0}', topic),
      nodes: [],
      topic,
    }),
  );
  await o.show(replication(), {}, { history: traffic(() => 200), activity: [failover, ...operations] });
  const drawn = await throughputChart(o)
    .locator('.pin path')
    .evaluateAll((all) => all.map((path) => path.getAttribute('d')));
  expect(new Set(drawn).size).toBe(4);
});

test('the chart is below the diagram, and only there with traffic', { tags: ['long'] }, async () => {
  const o = await shared();
  await o.show(replication(), {}, { history: traffic((s) => (s % 20 === 0 ? 2 : 0)) });
  expect(await throughputChart(o).count()).toBe(0);
  await o.show(replication(), {}, { history: traffic(() => 1) });
  expect(await o.page.locator('.diagram ~ .throughput-chart').count()).toBe(1);
});
