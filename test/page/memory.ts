import type { Page } from 'playwright-core';
import type { PageSnapshot } from '../../src/protocol';
import { NOW } from './snapshots/nodes';

/** In updates, at one per second. */
export const HALF_AN_HOUR = 1800;
/** Updates until every history ring buffer is full. Before that, memory has to grow. */
const WARM_UP = 320;

/**
 * Plays half an hour of updates to a page as fast as it takes them, each changing every node.
 * @returns the growth after a forced garbage collection: heap in KB, and number of DOM nodes
 */
export async function growth(
  page: Page,
  snapshot: PageSnapshot,
): Promise<{ readonly heapKb: number; readonly domNodes: number }> {
  const cdp = await page.context().newCDPSession(page);
  const used = async () => {
    await cdp.send('HeapProfiler.collectGarbage');
    const { nodes } = await cdp.send('Memory.getDOMCounters');
    const { usedSize } = await cdp.send('Runtime.getHeapUsage');
    return { nodes, usedSize };
  };
  await play(page, snapshot, 0, WARM_UP);
  const before = await used();
  await play(page, snapshot, WARM_UP, HALF_AN_HOUR);
  const after = await used();
  return { heapKb: (after.usedSize - before.usedSize) / 1024, domNodes: after.nodes - before.nodes };
}

const play = (page: Page, { name, state, nodes }: PageSnapshot, from: number, count: number) =>
  page.evaluate(
    ({ name, state, nodes, from, count, start }) => {
      const order = nodes.map((n) => n.id);
      for (let i = from; i < from + count; i++) {
        const changed = nodes.map((n) => structuredClone(n));
        for (const { pollResult } of changed) {
          if (pollResult.kind === 'data')
            Object.assign(pollResult.replication, { offset: 5_000_000 + i * 97 });
        }
        const now = start + (i + 1) * 1000;
        const second = { lagBytes: { at: [now], value: [(i * 97) % 9000] } };
        const history = Object.fromEntries(order.map((id) => [id, second]));
        const update = { name, state, changedNodes: changed, allNodeIds: order, revision: i + 2 };
        window.dispatchEvent(new MessageEvent('message', { data: { kind: 'update', update, now, history } }));
      }
    },
    { name, state, nodes, from, count, start: NOW },
  );
