import { appendFileSync } from 'node:fs';
import { type Log, withSecretsMasked } from './model/log';

export const LOG_FILE_VARIABLE = 'TOPOLOGY_LAB_LOG_FILE';

/**
 * A log that also appends to the file that {@link LOG_FILE_VARIABLE} names, with all details and without secrets. Several
 * processes may share the file. If it cannot be written, `log` gets one warning, and the work goes on.
 */
export function withLogFile(log: Log, env: NodeJS.ProcessEnv = process.env): Log {
  let unwritableFile: string | undefined;
  const createLevelWriter = (level: Exclude<keyof Log, 'trace'>) => (message: string) => {
    log[level](message);
    const file = env[LOG_FILE_VARIABLE];
    if (!file || file === unwritableFile) return;
    try {
      appendFileSync(file, `${new Date().toISOString()} ${process.pid} [${level}] ${message}\n`, {
        mode: 0o600,
      });
    } catch (error) {
      unwritableFile = file;
      log.warn(`${LOG_FILE_VARIABLE} names a file that cannot be written: ${(error as Error).message}`);
    }
  };
  return withSecretsMasked({
    trace: (message) => log.trace(message),
    debug: createLevelWriter('debug'),
    info: createLevelWriter('info'),
    warn: createLevelWriter('warn'),
    error: createLevelWriter('error'),
  });
}
