import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LOG_FILE_VARIABLE } from '../../src/core/log-file';
import { resultsDir } from './paths';

/** Where the product's debug log is kept if a test of this file fails. */
export const logFileOf = (project: string, testFile: string): string =>
  join(resultsDir, 'logs', project, `${testFile.replace(/^test\/\w+\/|\.test\.ts$/g, '')}.log`);

/** From now on, the product logs to this file: in this process, and in the commands and editors that it starts. */
export function beginLog(file: string): void {
  mkdirSync(dirname(file), { recursive: true });
  rmSync(file, { force: true });
  process.env[LOG_FILE_VARIABLE] = file;
}
