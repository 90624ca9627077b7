import type { ServerLogEntry } from '../observed/evidence/log';

export type ServerLog = readonly ServerLogEntry[];

export const logEntriesAfterLastMatch = (marker: RegExp, log: ServerLog): ServerLog =>
  log.slice(log.findLastIndex(({ message }) => marker.test(message)) + 1);

export const SERVER_START_PATTERN = /is starting oO0|Welcome to the Bitnami|Ready to accept connections/;

export const SERVER_EXIT_PATTERN = /ready to exit, bye bye|FATAL CONFIG FILE ERROR|BUG REPORT END/;

/** What a container has logged since it last started. */
export function logEntriesSinceLastStart(log: ServerLog): ServerLog {
  // The end marker of the last run is followed by nothing but the footer of a crash report.
  const footerIndex = log.findLastIndex(({ message }) => message.includes('BUG REPORT END'));
  const withoutFooter =
    footerIndex >= 0 && /--test-memory|--check-system/.test(log.at(-1)?.message ?? '')
      ? log.slice(0, footerIndex + 1)
      : log;
  return logEntriesAfterLastMatch(SERVER_START_PATTERN, [
    ...logEntriesAfterLastMatch(SERVER_EXIT_PATTERN, withoutFooter.slice(0, -1)),
    ...withoutFooter.slice(-1),
  ]);
}
