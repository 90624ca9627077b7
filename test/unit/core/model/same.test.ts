import { expect, test } from 'vitest';
import { deepEqual } from '../../../../src/core/model/util/deep-equal';

test.each([
  [{ a: [1, { b: 'x' }] }, { a: [1, { b: 'x' }] }],
  [undefined, undefined],
  [{ a: undefined }, {}],
  [[], []],
])('%j and %j say the same', (a, b) => expect(deepEqual(a, b)).toBe(true));

test.each([
  [{ a: [1, { b: 'x' }] }, { a: [1, { b: 'y' }] }],
  [[1, 2], [1]],
  [{ a: 1 }, { a: 1, b: 2 }],
  [{ a: 1, b: 2 }, { a: 1 }],
  [[], {}],
  [null, {}],
])('%j and %j do not', (a, b) => expect(deepEqual(a, b)).toBe(false));
