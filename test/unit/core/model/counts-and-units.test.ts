import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { formatDuration } from '../../../../src/core/model/format';
import { render, text } from '../../../../src/core/model/text';
import { describeWriteCount } from '../../../../src/core/model/write-count';

const chinese: Record<string, string> = JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8'));

test.each([
  ['1 key', text('{0} keys', '1')],
  ['0 keys', text('{0} keys', 0)],
  ['1,001 keys', text('{0} keys', '1,001')],
  ['Moved 2 slots with 1 key', text('Moved {0} slots with {1} keys', 2, 1)],
  ['1 replica and 1 other sentinel', text('{0} replicas and {1} other sentinels', 1, 1)],
  ['1 slot is still open', text('{0} slots are still open', 1)],
  ['0 of 1 replicas', text('{0} of {1} replicas', 0, 1)],
  ['1: ERR 1 keys', text('{0}: {1}', 1, 'ERR 1 keys')],
])('only what a template counts as one is singular: %s', (expected, words) => {
  expect(render(words)).toBe(expected);
});

test.each([
  [240, '240 毫秒'],
  [6400, '6.4 秒'],
  [180_000, '3 分钟'],
  [7_200_000, '2 小时'],
])('a duration of %i ms in a Chinese text is %s', (ms, expected) => {
  expect(render(text('{0}', formatDuration(ms)), (template) => chinese[template] ?? template)).toBe(expected);
});

test('Chinese translations spell units of time in one way, after a space', () => {
  const other =
    /[\d}] ?(ms|s|sec|min|h)(?![\w-])|\/s\b|[\d}] ?(秒钟|分(?![钟片配]))|[\d}](毫秒|秒|分钟|小时)/;
  expect(Object.values(chinese).filter((words) => other.test(words))).toEqual([]);
});

test('Chinese continues without a space after a unit, and with one after a name', () => {
  expect(render(text('{0} 在 {1} 后', 'n1', '6.4 s'), (template) => chinese[template] ?? template)).toBe(
    'n1 在 6.4 秒后',
  );
});

test.each([
  [{ least: 480, most: 520 }, 'n1 丢弃了已确认的约 500 次写入'],
  [{ least: 500, most: 500 }, 'n1 丢弃了已确认的 500 次写入'],
])('Chinese has a space before a number, but not between its own characters: %j', (writes, expected) => {
  const words = text('{0} discarded {1} that it had acknowledged', 'n1', describeWriteCount(writes));
  expect(render(words, (template) => chinese[template] ?? template)).toBe(expected);
});
