import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { toDockerStreamFrame } from './http';

/** How often a log is checked for new output, ms. */
const POLL_INTERVAL_MS = 50;

/** The offset at which the last `lineCount` lines of a file begin. */
export function offsetOfLastLines(file: string, lineCount: number): number {
  const content = readFileSync(file);
  // The newline at the very end ends the last line; it does not start another.
  let offset = content.length - 1;
  for (let remainingLines = lineCount; remainingLines > 0; remainingLines--) {
    if (offset <= 0) return 0;
    offset = content.lastIndexOf(10, offset - 1);
  }
  return offset + 1;
}

/**
 * Sends a log from an offset to its current end or, with `followUntil`, until that promise has resolved and everything
 * is sent.
 */
export async function sendLog(
  path: string,
  startOffset: number,
  output: Writable,
  followUntil: Promise<unknown> | undefined,
): Promise<void> {
  let hasEnded = followUntil === undefined;
  void followUntil?.then(() => {
    hasEnded = true;
  });
  // An open file stays readable even if the container is removed when it exits.
  const file = await open(path);
  try {
    for (let offset = startOffset; !output.destroyed;) {
      // Checked before reading, so that output written between the two is still sent.
      const isLastRead = hasEnded;
      const { bytesRead, buffer } = await file.read({ position: offset });
      offset += bytesRead;
      if (bytesRead > 0) {
        if (!output.write(toDockerStreamFrame('stdout', buffer.subarray(0, bytesRead))) && !output.destroyed)
          await waitForDrain(output);
      } else if (isLastRead) break;
      else await sleep(POLL_INTERVAL_MS);
    }
  } finally {
    await file.close();
  }
  output.end();
}

const waitForDrain = (stream: Writable): Promise<void> =>
  new Promise((resolve) => {
    const onDone = (): void => {
      stream.off('drain', onDone).off('close', onDone);
      resolve();
    };
    stream.on('drain', onDone).on('close', onDone);
  });
