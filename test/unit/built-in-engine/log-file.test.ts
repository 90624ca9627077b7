import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { sendLog } from '../../../src/built-in-engine/log-file';

test('a slow reader of a long log is left without listeners of earlier waits', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'log');
  writeFileSync(path, 'a line\n'.repeat(20_000));
  let writes = 0;
  const reader = new Writable({
    highWaterMark: 1,
    write(_piece, _encoding, done) {
      writes++;
      setImmediate(done);
    },
  });
  await sendLog(path, 0, reader, undefined);
  expect(writes).toBeGreaterThan(1);
  expect(reader.listenerCount('close')).toBe(0);
});
