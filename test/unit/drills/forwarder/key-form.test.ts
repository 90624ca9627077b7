import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CommandScanner } from '../../../../src/drills/forwarder/command-scanner';
import {
  maskNumbersInKey,
  matchesMaskedKey,
} from '../../../../src/drills/programs/workloads/pattern-trackers';

const key = fc.string({ unit: fc.constantFrom(...'/09:'), maxLength: 5 });

test('the quick comparison of keys agrees with their forms', async () => {
  await fc.assert(
    fc.property(key, key, (one, other) => {
      expect(matchesMaskedKey(one, maskNumbersInKey(one))).toBe(true);
      expect(matchesMaskedKey(one, maskNumbersInKey(other))).toBe(
        maskNumbersInKey(one) === maskNumbersInKey(other),
      );
    }),
    { numRuns: 5000 },
  );
});

test('more short keys than the cache of words holds are all read as they were sent', () => {
  const sent = Array.from({ length: 5000 }, (_, i) => `\xff${i}`);
  const read: unknown[] = [];
  const scanner = new CommandScanner((command) => read.push(command.key));
  for (const one of sent)
    scanner.push(Buffer.from(`*2\r\n$3\r\nGET\r\n$${one.length}\r\n${one}\r\n`, 'latin1'));
  expect(read).toEqual(sent);
});
