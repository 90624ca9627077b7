import { expect, test } from 'vitest';
import { AgreedPlans } from '../../../src/api/core/tool';

test('a plan that was shown is carried out once, for the same input in any order', () => {
  const plans = new AgreedPlans<string>();
  plans.keep({ topology: 'a', slots: 1 }, 'first');
  plans.keep({ topology: 'a', slots: 1 }, 'shown again');
  plans.keep({ topology: 'b', slots: 1 }, 'other');
  const unknown = 'The plan that was confirmed is no longer available';
  expect(() => plans.take({ topology: 'a', slots: 2 })).toThrow(unknown);
  expect(plans.take({ slots: 1, topology: 'a' })).toBe('shown again');
  expect(() => plans.take({ topology: 'a', slots: 1 })).toThrow(unknown);
  expect(plans.take({ topology: 'b', slots: 1 })).toBe('other');
});

test('what was never answered is forgotten in the end', () => {
  const plans = new AgreedPlans<number>();
  for (let i = 0; i < 100; i++) plans.keep({ i }, i);
  expect(() => plans.take({ i: 0 })).toThrow();
  expect(plans.take({ i: 99 })).toBe(99);
});
