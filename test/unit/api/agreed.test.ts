import { expect, test } from 'vitest';
import { PendingToolPlans } from '../../../src/api/core/tool';

test('a plan that was shown is carried out once, for the same input in any order', () => {
  const plans = new PendingToolPlans<string>();
  plans.store({ topology: 'a', slots: 1 }, 'first');
  plans.store({ topology: 'a', slots: 1 }, 'shown again');
  plans.store({ topology: 'b', slots: 1 }, 'other');
  const unknown = 'The plan that was confirmed is no longer available';
  expect(() => plans.take({ topology: 'a', slots: 2 })).toThrow(unknown);
  expect(plans.take({ slots: 1, topology: 'a' })).toBe('shown again');
  expect(() => plans.take({ topology: 'a', slots: 1 })).toThrow(unknown);
  expect(plans.take({ topology: 'b', slots: 1 })).toBe('other');
});

test('the oldest unconfirmed plans are dropped when too many are pending', () => {
  const plans = new PendingToolPlans<number>();
  for (let i = 0; i < 100; i++) plans.store({ i }, i);
  expect(() => plans.take({ i: 0 })).toThrow();
  expect(plans.take({ i: 99 })).toBe(99);
});
