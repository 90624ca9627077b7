import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** An id in Docker's form. */
export const newDockerId = (): string => randomBytes(32).toString('hex');

/** Saves a value as JSON atomically: readers find either the old or the new one. */
export function writeRecordFile(file: string, value: unknown): void {
  writeFileSync(`${file}.new`, JSON.stringify(value), { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

/** Reads each subfolder's record, and creates a missing folder. A subfolder without one is unfinished and skipped. */
export function readRecordFiles<T>(folder: string, fileName: string): T[] {
  mkdirSync(folder, { recursive: true });
  return readdirSync(folder).flatMap((entry) => {
    try {
      return [JSON.parse(readFileSync(join(folder, entry, fileName), 'utf8')) as T];
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return [];
      throw error;
    }
  });
}
