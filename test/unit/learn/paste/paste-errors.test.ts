import { expect, test } from 'vitest';
import { unmet } from '../console/surroundings';
import { plan, rows } from './pasted';

const create = (count: number): string =>
  `redis-cli --cluster create 127.0.0.1:{7000..${6999 + count}} --cluster-replicas 1`;

test('a create that fails in the text gives way to the next', () => {
  expect(rows(`${create(4)}\n*** ERROR: Too few nodes.\n${create(6)}`, unmet())).toEqual([
    expect.stringContaining('(fails in the text, which tries again below)'),
    expect.stringMatching(/:7005 --cluster-replicas 1$/),
  ]);
});

test.each([
  `${create(4)}\n*** ERROR: Too few nodes.`,
  'redis-cli --cluster check 127.0.0.1:7000\n>>> Checking\n[ERR] Slots are missing.',
  'redis-cli --cluster reshard 127.0.0.1:7000\n[ERR] Slots are missing.',
  '```\nincr a\n```\n```\n(error) ERR not a number\n```',
])('the error in %j is expected', (text) => {
  expect(plan(text, unmet()).commands).toMatchObject([{ expectsError: true }]);
});

test('an error that a sentence introduces is not expected of the command above it', () => {
  const text = 'incr a\n\nOther clients may see:\n(error) ERR not a number';
  expect(plan(text, unmet()).commands).toMatchObject([{ expectsError: false }]);
});
