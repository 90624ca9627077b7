import { serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { cloneForIpc } from '../../../src/cli/library/messages';

test('a circular reference in an option is replaced with an empty object', () => {
  const loop: Record<string, unknown> = {};
  loop.self = loop;
  expect(cloneForIpc({ extraConfig: loop })).toEqual({ extraConfig: { self: {} } });
});

test('a value that two options share is in both', () => {
  const shared = ['appendonly yes'];
  expect(cloneForIpc({ a: shared, b: shared })).toEqual({ a: shared, b: shared });
});

test('symbols, deep nesting and objects that all refer to each other can be sent', () => {
  const web: object[][] = Array.from({ length: 20 }, () => []);
  for (const one of web) one.push(...web);
  const deep = Array.from({ length: 100_000 }).reduce((inner) => ({ inner }), {});
  expect(serialize(cloneForIpc({ web, deep, symbol: Symbol('s') })).length).toBeLessThan(10_000);
});
