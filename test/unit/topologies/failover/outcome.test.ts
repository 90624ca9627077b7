import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { describeFailoverOutcome } from '../../../../src/topologies/failover/failover';

/** VS Code cuts off a notification without buttons after about this many characters. */
const VISIBLE_LENGTH = 60;

test.each([
  [{ lostBytes: 0 }, 'nothing was lost'],
  [{ lostBytes: 120 }, 'up to 120 B were lost'],
  [{ lostBytes: 0, evictedKeys: 5 }, 'keys were evicted'],
  [{ lostBytes: undefined }, 'unreplicated writes are lost'],
])('the visible part of a failover’s notification says what was lost: %o', (loss, words) => {
  const outcome = { from: 'orders-6380', to: 'orders-6381', writesPausedMs: 145, checks: [], ...loss };
  expect(render(describeFailoverOutcome(outcome)).slice(0, VISIBLE_LENGTH)).toContain(
    `orders-6381 is now master; ${words}.`,
  );
});
