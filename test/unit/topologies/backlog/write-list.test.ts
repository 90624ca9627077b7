import { expect, test } from 'vitest';
import { ReplicatedWriteCollector } from '../../../../src/topologies/backlog/write-list';

const NOW = 5000;

const POSITIONS = new Map(
  ['SET', 'DEL', 'HSET', 'PEXPIREAT', 'PERSIST'].map((name) => [name, { first: 1, last: 1, step: 1 }]),
);

function listOf(stream: string, hasExpiredKeys = true) {
  const list = new ReplicatedWriteCollector(POSITIONS, hasExpiredKeys, NOW, undefined);
  for (const [i, line] of stream.split(', ').entries()) {
    const words = line.split(' ');
    list.add(
      { name: (words[0] ?? '').toUpperCase(), argCount: words.length, argAt: (at) => words[at] ?? '' },
      i,
    );
  }
  return list;
}

test.each([
  [
    'pings, messages and the frames of transactions',
    'PING, PUBLISH c m, MULTI, SET a 1, EXEC, REPLCONF GETACK *',
    'SET',
  ],
  ['the expiry of a key that was set to expire', 'SET a 1 PXAT 4000, DEL a', 'SET'],
  [
    'an expiry that outlasts later writes',
    'HSET a f 1, PEXPIREAT a 4000, HSET a f 2, DEL a',
    'HSET PEXPIREAT HSET',
  ],
  ['no deletion of a key without expiry', 'SET a 1, DEL a', 'SET DEL'],
  ['no deletion before the expiry', 'SET a 1 PXAT 6000, DEL a', 'SET DEL'],
  ['no deletion after the expiry was removed', 'SET a 1 PXAT 4000, PERSIST a, DEL a', 'SET PERSIST DEL'],
  ['no deletion that is not spelled as a server spells it', 'SET a 1 PXAT 4000, del a', 'SET DEL'],
])('the list leaves out %s', (_, stream, listed) => {
  expect(
    listOf(stream)
      .writes.map(({ command }) => command)
      .join(' '),
  ).toBe(listed);
});

test('the deletion of an older key may be an expiry only if the server has expired keys', () => {
  expect(listOf('DEL a').possibleExpiries).toMatchObject([{ keys: ['a'] }]);
  expect(listOf('DEL a', false).possibleExpiries).toEqual([]);
});

test('the database is unknown until the stream selects one', () => {
  expect(listOf('SET a 1, SELECT 2, SET a 1').writes.map(({ database }) => database)).toEqual([undefined, 2]);
});
