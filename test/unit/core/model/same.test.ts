import { expect, test } from 'vitest';
import { deepEqual } from '../../../../src/core/model/util/deep-equal';

test.each([
  [{ a: [1, { b: 'x' }] }, { a: [1, { b: 'x' }] }],
  [undefined, undefined],
  [{ a: undefined }, {}],
  [[], []],
])('%j and %j are deeply equal', (a, b) => expect(deepEqual(a, b)).toBe(true));

test.each([
  [{ a: [1, { b: 'x' }] }, { a: [1, { b: 'y' }] }],
  [[1, 2], [1]],
  [{ a: 1 }, { a: 1, b: 2 }],
  [{ a: 1, b: 2 }, { a: 1 }],
  [[], {}],
  [null, {}],
])('%j and %j are not deeply equal', (a, b) => expect(deepEqual(a, b)).toBe(false));
