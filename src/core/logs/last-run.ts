import type { LogEntry } from '../model/observed/evidence';

export type Log = readonly LogEntry[];

export const after = (marker: RegExp, log: Log): Log =>
  log.slice(log.findLastIndex(({ message }) => marker.test(message)) + 1);

export const RUN_START = /is starting oO0|Welcome to the Bitnami|Ready to accept connections/;

export const RUN_END = /ready to exit, bye bye|FATAL CONFIG FILE ERROR|BUG REPORT END/;

/** What a container has logged since it last started. */
export function lastRun(log: Log): Log {
  // The end marker of the last run is followed by nothing but the footer of a crash report.
  const footer = log.findLastIndex(({ message }) => message.includes('BUG REPORT END'));
  const ended =
    footer >= 0 && /--test-memory|--check-system/.test(log.at(-1)?.message ?? '')
      ? log.slice(0, footer + 1)
      : log;
  return after(RUN_START, [...after(RUN_END, ended.slice(0, -1)), ...ended.slice(-1)]);
}
