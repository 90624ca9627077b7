import { expect, test } from 'vitest';
import { sliceArgs } from '../../../../src/core/model/slots/key-positions';
import { MonitorFeedParser } from '../../../../src/drills/programs/monitor-parser';

const CLIENT = `id=7 addr=h:1 flags=N name=${'n'.repeat(80)}\n`;

const STREAM = Buffer.from(
  [
    `$${CLIENT.length}\r\n${CLIENT}`,
    '+OK',
    `+1.5 [2 [::1]:9] "set" "a\\"\\xff" "${'v'.repeat(50)}"`,
    '-BUSY wait',
    '+nonsense',
    '',
  ].join('\r\n'),
);

function parse(chunkBytes: number, maxCommandBytes?: number): unknown[] {
  const parser = new MonitorFeedParser(maxCommandBytes);
  const chunks = Array.from({ length: Math.ceil(STREAM.length / chunkBytes) }, (_, i) =>
    STREAM.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  return chunks
    .flatMap((chunk) => parser.push(chunk))
    .map((event) => {
      if (event.kind === 'clients') return event.clients.map(({ name }) => name.length);
      if (event.kind !== 'command') return (event.kind === 'reply' && event.refusal?.message) || event.kind;
      const { at, database, source } = event.command;
      return [at, database, source, ...sliceArgs(event.command, 0)];
    });
}

test.for([1, 7, 1000])('MONITOR is read whole or clipped, in chunks of %i bytes', (size) => {
  const start = [1500, 2, '[::1]:9', 'set', 'a"\xff'];
  expect(parse(size)).toEqual([[80], 'reply', [...start, 'v'.repeat(50)], 'BUSY wait', 'unknown']);
  expect(parse(size, 50)).toEqual([[80], 'reply', start, 'BUSY wait', 'unknown']);
});
