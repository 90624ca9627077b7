import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { History } from '../../../../scripts/test/history';
import { NO_TESTS, type TierResult } from '../../../../scripts/test/tier-run';

let folder: string;
let history: History;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'history-'));
  history = new History(folder, 'all');
  return () => rmSync(folder, { recursive: true });
});

const ran = (files: Record<string, number>, ...failed: (string | undefined)[]): TierResult => ({
  ...NO_TESTS,
  files,
  failures: failed.map((file) => ({ file, message: 'no' })),
});

test('a file counts as failed until it passes in the same kind of run', () => {
  history.record('engine', ran({ a: 1, b: 1, c: 1 }, 'a', 'a', 'b'), true);
  history.record('engine', ran({ a: 1 }), false);
  new History(folder, 'core').record('engine', ran({ b: 1 }), true);
  expect(history.failed).toEqual({ engine: ['b'] });
  history.record('engine', ran({ b: 1 }), false);
  expect(history.failed).toEqual({});
});

test('a tier that did not finish, or failed outside its files, runs again as a whole', () => {
  for (const tier of ['unit', 'page', 'engine']) history.begin(tier, []);
  history.record('unit', ran({ a: 1 }), true);
  history.record('page', ran({ b: 1 }, 'b', undefined), true);
  history.record('engine', ran({ c: 1 }), false);
  expect(history.failed).toEqual({ page: 'all', engine: 'all' });
});

test('of a part of a tier, only the files without a result run again', () => {
  history.begin('engine', ['a', 'b']);
  history.record('engine', ran({ a: 1 }), false);
  expect(history.failed).toEqual({ engine: ['b'] });
});

test('the latest time of each file is kept, slowest first', () => {
  history.record('unit', ran({ a: 9, b: 2 }), true);
  history.record('unit', ran({ a: 1 }), false);
  expect(Object.entries(JSON.parse(readFileSync(history.timesFile, 'utf8')))).toEqual([
    ['unit b', 2],
    ['unit a', 1],
  ]);
});
