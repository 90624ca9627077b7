import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sendLog } from '../../../src/built-in-engine/log-file';

function longLog() {
  const folder = mkdtempSync(join(tmpdir(), 'log-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'log');
  writeFileSync(path, 'a line\n'.repeat(20_000));
  return path;
}

test('a slow reader of a long log is left without listeners of earlier waits', async () => {
  const path = longLog();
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

// Otherwise its file is closed by the garbage collector, which ends the engine's process.
test('sending ends if the reader leaves while the log is being read', async () => {
  const reader = new Writable({ write: (_piece, _encoding, done) => done() });
  const path = longLog();
  const file = await open(path);
  const handles = Object.getPrototypeOf(file);
  await file.close();
  const { read } = handles;
  const spy = vi.spyOn(handles, 'read').mockImplementationOnce(async function (this: unknown, ...args) {
    await once(reader.destroy(), 'close');
    return read.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const sent = sendLog(path, 0, reader, undefined).then(() => 'ended');
  expect(await Promise.race([sent, sleep(3000, 'still waiting', { ref: false })])).toBe('ended');
  expect(spy).toHaveBeenCalledOnce();
});
