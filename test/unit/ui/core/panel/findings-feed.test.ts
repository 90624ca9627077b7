import { expect, test } from 'vitest';
import type { Finding } from '../../../../../src/core/model/rules/rule';
import { evaluateRulesWithoutDelay } from '../../../../../src/diagnosis/findings/evaluate-rules';
import { parseMessageToPage } from '../../../../../src/protocol';
import { answering, changed, replication } from '../../../../fixtures/offline/broken';
import { feedOf, NO_RECORDS } from '../../../../fixtures/offline/no-records';
import { master } from '../../../../fixtures/offline/observed';

const two = changed(replication(), { n2: answering(master()) });

test('a page is sent findings only when they change, after a reload, and when they are gone', () => {
  let now: readonly Finding[] = [];
  const { feed, news } = feedOf('findings', {
    diagnoser: { ...NO_RECORDS.diagnoser, findingsOf: () => now },
  });
  expect(news()?.findings).toBeUndefined();
  now = evaluateRulesWithoutDelay(two, 1);
  expect(news()?.findings).toBe(now);
  expect(news()?.findings).toBeUndefined();
  feed.reset();
  expect(news()?.findings).toBe(now);
  now = [];
  expect(news()?.findings).toEqual([]);
  expect(news()?.findings).toBeUndefined();
});

test('the page accepts a message with findings, and refuses a malformed one', () => {
  const message = { kind: 'findings', findings: evaluateRulesWithoutDelay(two, 1) };
  expect(parseMessageToPage(JSON.parse(JSON.stringify(message)))).toEqual(
    JSON.parse(JSON.stringify(message)),
  );
  expect(parseMessageToPage({ kind: 'findings', findings: [{ id: 'x' }] })).toBeUndefined();
  expect(parseMessageToPage({ kind: 'findings' })).toBeUndefined();
});
