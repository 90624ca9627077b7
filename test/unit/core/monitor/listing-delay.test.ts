import { beforeEach, expect, test, vi } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import { text } from '../../../../src/core/model/text';
import { TopologyLister } from '../../../../src/core/monitor/listing/listing';
import { TopologyStore } from '../../../../src/core/monitor/store';

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** The ms from events until the listing that they cause, while this window creates the topology "new" and removes "old". */
function delayAfter(events: { action: string; topology?: string }[], isLookedAt: boolean): number {
  const store = new TopologyStore();
  store.runningOperations.begin('old', text('Removing {0}', 'old'), { removesAll: true });
  const listing = new TopologyLister({ store, log: silentLog, viewers: { hasAny: isLookedAt } } as never);
  const listed = vi.spyOn(listing, 'listContainers').mockResolvedValue();
  const start = Date.now();
  listing.completionTracker.creatingTopologyIds.add('new');
  for (const event of events)
    listing.onEngineEvent({ containerId: 'c1', containerName: 'node-1', at: start, ...event });
  vi.runAllTimers();
  expect(listed).toHaveBeenCalledOnce();
  return Date.now() - start;
}

test.each(['new', 'old'])('the events of work on %s that nobody is viewing are listed late', (topology) => {
  expect(delayAfter([{ action: 'kill', topology }, { action: 'network disconnect' }], false)).toBeCloseTo(
    30_000,
    -1,
  );
});

test('work that is being viewed, and events of other containers, are listed at once', () => {
  expect(delayAfter([{ action: 'start', topology: 'new' }], true)).toBe(40);
  expect(delayAfter([{ action: 'die', topology: 'old' }], true)).toBe(40);
  expect(delayAfter([{ action: 'die', topology: 'other' }], false)).toBe(40);
  expect(delayAfter([{ action: 'network disconnect' }], false)).toBe(40);
});
