import { describe, expect, test } from 'vitest';
import { MigrationRegistry } from '../../../../src/core/activity/running-migrations';
import type { MigrationProgress, MigrationResult } from '../../../../src/core/model/slots/migration-progress';
import {
  describeMigrationProgress,
  describeMigrationResult,
} from '../../../../src/core/model/slots/migration-progress';
import { render, text } from '../../../../src/core/model/text';
import { parseMessageToPage } from '../../../../src/protocol';
import { parsePageCall } from '../../../../src/protocol-calls';
import { feedOf } from '../../../fixtures/offline/no-records';

const progress: MigrationProgress = {
  state: 'running',
  method: 'keyByKey',
  slotsDone: 1024,
  slotsTotal: 4096,
  keysDone: 10,
  keysTotal: 40,
  keysPerSecond: 31_000.7,
  remainingMs: 6400,
  currentMoves: [],
  remarks: [],
};
const result: MigrationResult = {
  outcome: 'done',
  slotsMoved: 4096,
  keysMoved: 250_013,
  tookMs: 3210,
  method: 'keyByKey',
  longestCallMs: 18,
  remarks: [],
};

describe('a migration in words', () => {
  test.each([
    [progress, '1,024 of 4,096 slots, 31,001 keys/s, 6.4 s left'],
    [{ ...progress, remainingMs: undefined }, '1,024 of 4,096 slots, 31,001 keys/s'],
    [{ ...progress, state: 'paused' } as const, '1,024 of 4,096 slots, paused'],
    [{ ...progress, state: 'cancelling' } as const, '1,024 of 4,096 slots, closing open slots'],
  ])('shows slots, rate and time left while it runs, or that it is paused or closing slots', (how, words) =>
    expect(render(describeMigrationProgress(how))).toBe(words),
  );

  test.each([
    [
      result,
      'Moved 4,096 slots with 250,013 keys in 3.2 s. No command blocked a master for longer than 18 ms.',
    ],
    [{ ...result, keysMoved: 0, longestCallMs: 0 }, 'Moved 4,096 slots with 0 keys in 3.2 s.'],
    [{ ...result, longestCallMs: undefined }, 'Moved 4,096 slots with 250,013 keys in 3.2 s.'],
    [
      { ...result, outcome: 'cancelled' } as const,
      'Canceled after moving 4,096 slots with 250,013 keys; no slot is left open.',
    ],
  ])('shows slots, keys and duration once it has ended or was canceled', (how, words) =>
    expect(render(describeMigrationResult(how))).toBe(words),
  );
});

test('a page gets a migration’s progress and result once each, and again after it reloads', async () => {
  const migrations = new MigrationRegistry();
  const { feed, news } = feedOf('migration', { migrations });
  expect(news()).toBeUndefined();
  let finish = () => {};
  const over = migrations.run('t', new AbortController(), async (_, tell) => {
    tell(progress);
    await new Promise<void>((resolve) => {
      finish = resolve;
    });
  });
  expect(news()).toEqual({ kind: 'migration', progress, lastOutcome: undefined });
  expect(news()).toBeUndefined();
  expect(migrations.runningTopologyIds).toEqual(['t']);
  migrations.pause('t');
  expect(news()?.progress?.state).toBe('paused');
  migrations.cancel('t');
  expect(migrations.runningTopologyIds).toEqual([]);
  finish();
  await over;
  const ended = {
    at: 5,
    outcome: 'cancelled',
    summary: text('There are no slots to move.'),
    remarks: [],
  } as const;
  migrations.recordResult('t', ended);
  expect(news()).toEqual({ kind: 'migration', progress: undefined, lastOutcome: ended });
  feed.reset();
  expect(news()).toEqual({ kind: 'migration', progress: undefined, lastOutcome: ended });
  await migrations.run('t', new AbortController(), async () => {});
  expect(news()).toEqual({ kind: 'migration', progress: undefined, lastOutcome: undefined });
});

describe('what travels between page and host is checked', () => {
  const moves = [{ from: 'a', to: 'b', slots: [[0, 9]] }];

  test.each([
    { name: 'estimateMigration', moves },
    { name: 'startMigration', moves },
    { name: 'startMigration', moves, method: 'atomic' },
    { name: 'migration', action: 'undo' },
  ])('the call %j is accepted', (one) => expect(parsePageCall(one)).toEqual(one));

  test('an unknown method is dropped from the call, so that the best one is chosen', () => {
    expect(parsePageCall({ name: 'startMigration', moves, method: 'magic' })).toEqual({
      name: 'startMigration',
      moves,
    });
  });

  test.each([
    { name: 'estimateMigration' },
    { name: 'estimateMigration', moves: [{ from: 'a', to: 'b', slots: [[0, 16384]] }] },
    { name: 'startMigration', moves: [{ from: 1, to: 'b', slots: [] }] },
    { name: 'migration', action: 'explode' },
    { name: 'console', action: 'close' },
  ])('the call %j is refused', (one) => expect(parsePageCall(one)).toBeUndefined());

  test('the page accepts messages with forms and progress, and refuses malformed ones', () => {
    expect(parseMessageToPage({ kind: 'open', form: 'drain', node: 'x' })).toBeDefined();
    expect(parseMessageToPage({ kind: 'migration', progress })).toBeDefined();
    expect(parseMessageToPage({ kind: 'migration' })).toBeDefined();
    for (const bad of [
      { kind: 'open', form: 'nonsense' },
      { kind: 'open', form: 'drain', node: 1 },
      { kind: 'migration', progress: 1 },
    ])
      expect(parseMessageToPage(bad), JSON.stringify(bad)).toBeUndefined();
  });
});
