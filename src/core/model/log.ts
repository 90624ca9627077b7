import { maskSecrets } from './mask';

/** Implemented by the extension's output channel. */
export interface Log {
  trace(message: string): void;
  debug(message: string): void;
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
}

/**
 * A log that masks secrets. Nobody logs one on purpose, but servers and engines echo in their errors what they were
 * sent, and users paste logs into issues.
 */
export const withSecretsMasked = (log: Log): Log => ({
  trace: (message) => log.trace(maskSecrets(message)),
  debug: (message) => log.debug(maskSecrets(message)),
  info: (message) => log.info(maskSecrets(message)),
  warn: (message) => log.warn(maskSecrets(message)),
  error: (message) => log.error(maskSecrets(message)),
});

export const silentLog: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
