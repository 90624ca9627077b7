import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ReplicationStreamParser } from '../../../../src/core/redis/replication-stream';

const encode = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

const bytes = fc.uint8Array({ maxLength: 20 }).map((word) => Buffer.from(word).toString('latin1'));

test('commands arrive with their offsets however the stream is cut, and none after the end', async () => {
  const commands = fc.array(fc.array(bytes, { minLength: 1, maxLength: 4 }), { minLength: 1 });
  await fc.assert(
    fc.property(commands, fc.integer({ min: 1, max: 50 }), (sent, chunkBytes) => {
      let offset = 1000;
      const expected = sent.map((words) => {
        offset += encode(words).length;
        return [words, offset];
      });
      const received: unknown[] = [];
      const parser = new ReplicationStreamParser(1000, offset, ({ argCount: length, argAt }, at) =>
        received.push([Array.from({ length }, (_, i) => argAt(i)), at]),
      );
      const stream = Buffer.from(`+CONTINUE\r\n${[...sent, ['PING']].map(encode).join('')}`, 'latin1');
      let isDone = false;
      for (let at = 0; at < stream.length && !isDone; at += chunkBytes)
        isDone = parser.read(stream.subarray(at, at + chunkBytes));
      expect([isDone, received]).toEqual([true, expected]);
    }),
  );
});

test.each(['+FULLRESYNC abc 5', '-NOPERM no permissions'])('the reply %s ends the reading', (reply) => {
  const parser = new ReplicationStreamParser(0, 100, () => {});
  expect(() => parser.read(Buffer.from(`${reply}\r\n`))).toThrow(reply.slice(1));
});
