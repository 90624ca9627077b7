import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { frame } from './http';

/** How often a log is checked for new output, ms. */
const LOOK_MS = 50;

/** The offset at which the last `lines` lines of a file begin. */
export function startOfTail(file: string, lines: number): number {
  const content = readFileSync(file);
  // The newline at the very end ends the last line; it does not start another.
  let at = content.length - 1;
  for (let left = lines; left > 0; left--) {
    if (at <= 0) return 0;
    at = content.lastIndexOf(10, at - 1);
  }
  return at + 1;
}

/** Sends a log from an offset to its current end or, with `ended`, until that has settled and everything is sent. */
export async function sendLog(
  path: string,
  from: number,
  to: Writable,
  ended: Promise<unknown> | undefined,
): Promise<void> {
  let over = ended === undefined;
  void ended?.then(() => {
    over = true;
  });
  // An open file stays readable even if the container is removed when it exits.
  const file = await open(path);
  try {
    for (let at = from; !to.destroyed;) {
      // Checked before reading, so that output written between the two is still sent.
      const last = over;
      const { bytesRead, buffer } = await file.read({ position: at });
      at += bytesRead;
      if (bytesRead > 0) {
        if (!to.write(frame('stdout', buffer.subarray(0, bytesRead))) && !to.destroyed) await drained(to);
      } else if (last) break;
      else await sleep(LOOK_MS);
    }
  } finally {
    await file.close();
  }
  to.end();
}

const drained = (stream: Writable): Promise<void> =>
  new Promise((resolve) => {
    const end = (): void => {
      stream.off('drain', end).off('close', end);
      resolve();
    };
    stream.on('drain', end).on('close', end);
  });
