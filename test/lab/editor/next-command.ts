import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOG_FILE_VARIABLE } from '../../../src/app/log-file';

/** The commands of VS Code itself are not logged, so the wait must end without one too. */
const WAIT_MS = 10_000;

/**
 * Call it before a click. The function that it returns waits until the extension has received a command, and gives
 * what was logged from then on. Without a log file, it gives nothing.
 */
export function watchNextCommand(): () => Promise<string> {
  const file = process.env[LOG_FILE_VARIABLE];
  if (!file) return async () => '';
  const read = (): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
  const before = read().length;
  return async () => {
    const end = Date.now() + WAIT_MS;
    while (!read().includes('[info] redisTopologyLab.', before) && Date.now() < end) await sleep(50);
    // A command that rejects its arguments logs that a moment later.
    await sleep(400);
    return read().slice(before);
  };
}
