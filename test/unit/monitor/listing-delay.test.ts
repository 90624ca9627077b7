import { beforeEach, expect, test, vi } from 'vitest';
import { silentLog } from '../../../src/domain/log';
import { Listing } from '../../../src/monitor/listing';

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** The ms from an event until the listing that it causes, while this window creates the topology "new". */
function delayAfter(event: { action: string; topology?: string }, isLookedAt: boolean): number {
  const listing = new Listing({ log: silentLog, isLookedAt: () => isLookedAt } as never);
  const listed = vi.spyOn(listing, 'containers').mockResolvedValue();
  const start = Date.now();
  listing.beginMaking('new');
  listing.hear({ containerId: 'c1', containerName: 'node-1', at: start, ...event });
  vi.runAllTimers();
  expect(listed).toHaveBeenCalledOnce();
  return Date.now() - start;
}

test('the events of a creation that nobody is viewing are listed late', () => {
  expect(delayAfter({ action: 'start', topology: 'new' }, false)).toBe(2000);
  expect(delayAfter({ action: 'network connect' }, false)).toBe(2000);
});

test('a creation that is being viewed, and a death in another topology, are listed at once', () => {
  expect(delayAfter({ action: 'start', topology: 'new' }, true)).toBe(40);
  expect(delayAfter({ action: 'die', topology: 'other' }, false)).toBe(40);
});
