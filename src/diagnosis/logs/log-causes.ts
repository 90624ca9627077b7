import type { ServerLogEntry } from '../../core/model/observed/evidence/log';
import {
  logEntriesAfterLastMatch,
  logEntriesSinceLastStart,
  SERVER_EXIT_PATTERN,
  SERVER_START_PATTERN,
  type ServerLog,
} from '../../core/model/parse/last-run';
import { MAX_LOG_LINES } from '../../core/model/parse/parse-log';
import {
  CRASH_EXPLANATION,
  DISK_ERROR_EXPLANATIONS,
  FATAL_ERROR_EXPLANATIONS,
  findLogMessageExplanation,
  SYNC_ERROR_EXPLANATIONS,
} from './known-messages';

// A container's log spans all of its runs, so each function here first discards what is no longer current.

/** The message of the entry that matches the earliest of the patterns. */
function findMessageByPriority(
  log: ServerLog,
  patterns: readonly { readonly pattern: RegExp }[],
): string | undefined {
  for (const { pattern } of patterns) {
    const entry = log.find(({ message }) => pattern.test(message));
    if (entry) return entry.message;
  }
  return undefined;
}

/** The server's entries from the last `durationMs` before its newest one. */
export function latestLogEntries(log: ServerLog, durationMs: number): ServerLog {
  const newestAt = log.findLast(({ at }) => at !== undefined)?.at ?? 0;
  return log.filter(({ at }) => at !== undefined && newestAt - at <= durationMs);
}

/**
 * Messages that never say why a server exited. Before 7.2, ordinary progress is logged as warnings. A message that
 * quotes a whole line of a file ends on a line of its own.
 */
const HARMLESS_PATTERN =
  /overcommit|Transparent Huge|TCP backlog|no config file specified|just started|Configuration loaded|Server initialized|Sentinel ID is|maximum open files|does not require authentication|bus port is not authenticated|^[+-][a-z]|Cluster state changed|^Failed to resolve hostname|^Starting Redis Server|Changing databases number|^"\.$/i;

/** The words that a running server logs when it aborts. Its other warnings may be unrelated to the exit. */
const ABORT_PATTERN = /fatal|aborting|exiting|unrecoverable|terminating/i;

/** The line that says why a container exited or its server did not start; undefined if the log ends without one. */
export function findFatalLine(log: ServerLog): string | undefined {
  const runEntries = logEntriesSinceLastStart(
    log.filter(({ message }) => !HARMLESS_PATTERN.test(message) || message.includes('FATAL')),
  );
  const crashLine = findMessageByPriority(runEntries, [CRASH_EXPLANATION]);
  if (crashLine !== undefined) return crashLine;
  const lastEntry = runEntries.at(-1);
  if (!lastEntry) return undefined;
  if (lastEntry.at === undefined) {
    if (
      lastEntry.level !== 'notice' &&
      findLogMessageExplanation(lastEntry.message, FATAL_ERROR_EXPLANATIONS)
    )
      return lastEntry.message;
    const scriptEntries = runEntries
      .slice(runEntries.findLastIndex(({ at }) => at !== undefined) + 1)
      .slice(-5);
    const error = scriptEntries.findLast(({ level }) => level === 'warning');
    // The logo that old servers print has no level either, but never ends with a word.
    return (
      error?.message ??
      (lastEntry.level === 'plain' && /[a-z]/i.test(lastEntry.message) ? lastEntry.message : undefined)
    );
  }
  const entriesSinceStart = logEntriesAfterLastMatch(/is starting oO0/, log);
  const wasUp =
    entriesSinceStart.length >= MAX_LOG_LINES / 2 ||
    entriesSinceStart.some(({ message }) => /Ready to accept connections|Sentinel ID is/.test(message));
  if (
    lastEntry.level !== 'warning' ||
    SERVER_EXIT_PATTERN.test(lastEntry.message) ||
    (wasUp && !ABORT_PATTERN.test(lastEntry.message))
  )
    return undefined;
  const warnings = latestLogEntries(runEntries, 1000).filter(({ level }) => level === 'warning');
  return findMessageByPriority(warnings, FATAL_ERROR_EXPLANATIONS) ?? lastEntry.message;
}

/** Like {@link findFatalLine}, for a container that may already have been started again. */
export function findLastFatalLine(log: ServerLog): string | undefined {
  const startIndexes = [/is starting oO0/, /Welcome to the Bitnami/].map((marker) =>
    log.findLastIndex(({ message }) => marker.test(message)),
  );
  return [log.length, ...startIndexes.filter((start) => start > 0)]
    .map((end) => findFatalLine(log.slice(0, end)))
    .find((line) => line !== undefined);
}

const LINK_RESET_PATTERN =
  /sync: Finished with success|Successful partial resync|(REPLICAOF|SLAVE OF) \S+ enabled|Ready to accept connections/;

const CONNECT_ATTEMPT_PATTERN = /^(Re)?connecting to (MASTER|PRIMARY)/i;

const LINK_ERROR_PATTERNS = [
  { pattern: /WRONGPASS|invalid password|DENIED|MISCONF|max number of clients/ },
  ...SYNC_ERROR_EXPLANATIONS,
  { pattern: /NOAUTH|currently unable to PSYNC/ },
  {
    pattern:
      /^(Error|Unable|Failed|Timeout|I\/O error|Bad protocol|Unexpected reply|(MASTER|PRIMARY) (aborted|timeout|did not))/i,
  },
];

/** Why a replica's latest failed attempt to synchronize failed. */
export function findLinkErrorLine(log: ServerLog): string | undefined {
  const attempts: ServerLogEntry[][] = [[]];
  for (const entry of logEntriesAfterLastMatch(LINK_RESET_PATTERN, log)) {
    if (CONNECT_ATTEMPT_PATTERN.test(entry.message)) attempts.unshift([]);
    // A replica may also fail to save its own snapshot or configuration, which does not affect its link.
    else if (!/for saving|config file|CONFIG REWRITE|Error accepting/.test(entry.message))
      attempts[0]?.push(entry);
  }
  return attempts
    .map((attempt) => findMessageByPriority(attempt, LINK_ERROR_PATTERNS))
    .find((line) => line !== undefined);
}

/** Why the latest attempt to write a snapshot or the append-only file failed. */
export function findSaveErrorLine(log: ServerLog): string | undefined {
  const errors = logEntriesAfterLastMatch(/Ready to accept connections|AOF write error looks solved/, log)
    .filter(
      ({ level, message }) =>
        level === 'warning' && !HARMLESS_PATTERN.test(message) && /sav|AOF|DB|append/.test(message),
    )
    .slice(-4);
  return (
    findMessageByPriority(errors, DISK_ERROR_EXPLANATIONS) ??
    errors.findLast(({ message }) => message.includes(': '))?.message
  );
}

/** Why a sentinel's latest attempt to save its configuration failed. */
export const findConfigSaveErrorLine = (log: ServerLog): string | undefined =>
  findMessageByPriority(logEntriesAfterLastMatch(/is starting oO0|new configuration saved on disk/, log), [
    { pattern: /Could not (create|rename) tmp config file/ },
    { pattern: /not able to save the new configuration/ },
  ]);

const MAX_FAILED_LOOKUP_AGE_MS = 30_000;

/** SENTINEL_TILT_PERIOD in sentinel.c. */
const TILT_DURATION_MS = 30_000;

/** A sentinel may log no further failed lookup until its TILT mode ends, so the one before that mode is still recent. */
function entriesInLookupWindow(log: ServerLog): ServerLog {
  const wasInTilt = latestLogEntries(log, MAX_FAILED_LOOKUP_AGE_MS + TILT_DURATION_MS).some(({ message }) =>
    message.startsWith('+tilt'),
  );
  return latestLogEntries(
    log,
    wasInTilt ? 2 * MAX_FAILED_LOOKUP_AGE_MS + TILT_DURATION_MS : MAX_FAILED_LOOKUP_AGE_MS,
  );
}

/** The host names that a sentinel or replica failed to look up most recently, each with the line that shows it. */
export function findUnresolvedHostnames(log: ServerLog): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  let masterHost: string | undefined;
  for (const { message } of entriesInLookupWindow(
    logEntriesAfterLastMatch(LINK_RESET_PATTERN, logEntriesAfterLastMatch(SERVER_START_PATTERN, log)),
  )) {
    masterHost = /connecting to (?:MASTER|PRIMARY) (\S+):\d+/i.exec(message)?.[1] ?? masterHost;
    // A replica connects without blocking, so it fails at this point only in the lookup. The reason it gives is a
    // leftover errno.
    const isLookup =
      /^Unable to connect to (MASTER|PRIMARY)/.test(message) && /^[^:]*[a-z][^:]*$/i.test(masterHost ?? '');
    const name = isLookup ? masterHost : /^Failed to resolve hostname '(.*)'/.exec(message)?.[1];
    if (name !== undefined) names.set(name, message);
  }
  return names;
}

/** The entries in which a master closes a replica's connection because its output buffer held at least `bytes`. */
export const findReplicaBufferOverflows = (log: ServerLog, bytes: number): ServerLog =>
  latestLogEntries(logEntriesAfterLastMatch(SERVER_START_PATTERN, log), 300_000).filter(
    ({ message }) =>
      /^Client id=.* flags=S/.test(message) && Number(/ omem=(\d+)/.exec(message)?.[1]) >= bytes,
  );
