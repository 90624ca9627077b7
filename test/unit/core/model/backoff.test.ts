import { expect, test } from 'vitest';
import { Backoff } from '../../../../src/core/model/util/backoff';

test('pauses grow up to a limit, and are short again only after a connection that lasted', () => {
  const backoff = new Backoff();
  const after = (lastedMs: number): number => {
    backoff.onConnected(0);
    return backoff.nextDelayMs(lastedMs);
  };
  expect([0, 0, 100, 0, 0, 0, 0, 60_000].map(after)).toEqual([250, 500, 1000, 2000, 4000, 5000, 5000, 250]);
  expect(backoff.nextDelayMs(70_000)).toBe(500);
});
