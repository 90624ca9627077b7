import type { Page } from 'playwright-core';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import type { MessageToPage, PageSnapshot } from '../../src/protocol';
import { diffPageSnapshots } from '../../src/ui/dashboard/page-feed';
import { secondOf } from './snapshots/history';
import { NOW } from './snapshots/nodes';

/** The node a moment later, with its replication offset advanced. */
export const later = (n: NodeSnapshot): NodeSnapshot => advanced(n, 512);

const advanced = (n: NodeSnapshot, bytes: number): NodeSnapshot =>
  n.pollResult.kind === 'data'
    ? {
        ...n,
        pollResult: {
          ...n.pollResult,
          replication: { ...n.pollResult.replication, offset: n.pollResult.replication.offset + bytes },
        },
      }
    : n;

/**
 * The updates that the extension sends over this many seconds. Every node changes each second; its view of the topology
 * does not.
 * @param bytesIn how far the replication offsets advance in a given second
 */
export function secondsOf(
  first: PageSnapshot,
  seconds: number,
  bytesIn = (_second: number) => 512,
): MessageToPage[] {
  let before = first;
  return Array.from({ length: seconds }, (_, i) => {
    const after = { ...before, revision: i + 2, nodes: before.nodes.map((n) => advanced(n, bytesIn(i))) };
    const update = diffPageSnapshots(before, after);
    if (!update) throw new Error('nothing changed');
    before = after;
    const now = NOW + (i + 1) * 1000;
    return { kind: 'update', update, now, history: secondOf(after, now) };
  });
}

/** The scripting time that the page takes for each message, ms, in ascending order. */
export const costs = (page: Page, messages: readonly MessageToPage[]): Promise<number[]> =>
  page.evaluate(async (messages) => {
    const took: number[] = [];
    for (const data of messages) {
      const event = new MessageEvent('message', { data });
      const start = performance.now();
      window.dispatchEvent(event);
      took.push(performance.now() - start);
      await new Promise((r) => requestAnimationFrame(r));
    }
    return took.sort((a, b) => a - b);
  }, messages);
