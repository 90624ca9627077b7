import type { LogEntry } from '../model/observed/evidence';
import { CRASH, DISK_MESSAGES, FATAL_MESSAGES, meaningOf, SYNC_MESSAGES } from './known-messages';
import { after, type Log, lastRun, MAX_LOG_LINES, RUN_END, RUN_START } from './parse-log';

// A container's log spans all of its runs, so each function here first discards what is no longer current.

/** The entry that matches the earliest of the patterns. */
function bestMatch(log: Log, known: readonly { readonly pattern: RegExp }[]): string | undefined {
  for (const { pattern } of known) {
    const entry = log.find(({ message }) => pattern.test(message));
    if (entry) return entry.message;
  }
  return undefined;
}

/** The server's entries from the last `ms` before its newest one. */
export function latestEntries(log: Log, ms: number): Log {
  const end = log.findLast(({ at }) => at !== undefined)?.at ?? 0;
  return log.filter(({ at }) => at !== undefined && end - at <= ms);
}

/**
 * What never says why a server exited. Before 7.2, ordinary progress is logged as warnings. A message that quotes a whole
 * line of a file ends on a line of its own.
 */
const HARMLESS =
  /overcommit|Transparent Huge|TCP backlog|no config file specified|just started|Configuration loaded|Server initialized|Sentinel ID is|maximum open files|does not require authentication|bus port is not authenticated|^[+-][a-z]|Cluster state changed|^Failed to resolve hostname|^Starting Redis Server|Changing databases number|^"\.$/i;

/** What a server that was up logs when it gives up. Its other warnings may be unrelated to the exit. */
const GIVES_UP = /fatal|aborting|exiting|unrecoverable|terminating/i;

/** The line that says why a container exited or its server did not start; undefined if the log ends without one. */
export function fatalLine(log: Log): string | undefined {
  const run = lastRun(log.filter(({ message }) => !HARMLESS.test(message) || message.includes('FATAL')));
  const crash = bestMatch(run, [CRASH]);
  if (crash !== undefined) return crash;
  const last = run.at(-1);
  if (!last) return undefined;
  if (last.at === undefined) {
    if (last.level !== 'notice' && meaningOf(last.message, FATAL_MESSAGES)) return last.message;
    const script = run.slice(run.findLastIndex(({ at }) => at !== undefined) + 1).slice(-5);
    const error = script.findLast(({ level }) => level === 'warning');
    // The logo that old servers print has no level either, but never ends with a word.
    return (
      error?.message ?? (last.level === 'plain' && /[a-z]/i.test(last.message) ? last.message : undefined)
    );
  }
  const current = after(/is starting oO0/, log);
  const wasUp =
    current.length >= MAX_LOG_LINES / 2 ||
    current.some(({ message }) => /Ready to accept connections|Sentinel ID is/.test(message));
  if (last.level !== 'warning' || RUN_END.test(last.message) || (wasUp && !GIVES_UP.test(last.message)))
    return undefined;
  const warnings = latestEntries(run, 1000).filter(({ level }) => level === 'warning');
  return bestMatch(warnings, FATAL_MESSAGES) ?? last.message;
}

/** Like {@link fatalLine}, for a container that may already have been started again. */
export function lastFatalLine(log: Log): string | undefined {
  const starts = [/is starting oO0/, /Welcome to the Bitnami/].map((marker) =>
    log.findLastIndex(({ message }) => marker.test(message)),
  );
  return [log.length, ...starts.filter((start) => start > 0)]
    .map((end) => fatalLine(log.slice(0, end)))
    .find((line) => line !== undefined);
}

const LINKED =
  /sync: Finished with success|Successful partial resync|(REPLICAOF|SLAVE OF) \S+ enabled|Ready to accept connections/;

const ATTEMPT = /^(Re)?connecting to (MASTER|PRIMARY)/i;

const LINK_ERRORS = [
  { pattern: /WRONGPASS|invalid password|DENIED|MISCONF|max number of clients/ },
  ...SYNC_MESSAGES,
  { pattern: /NOAUTH|currently unable to PSYNC/ },
  {
    pattern:
      /^(Error|Unable|Failed|Timeout|I\/O error|Bad protocol|Unexpected reply|(MASTER|PRIMARY) (aborted|timeout|did not))/i,
  },
];

/** Why a replica's latest failed attempt to synchronize failed. */
export function linkErrorLine(log: Log): string | undefined {
  const attempts: LogEntry[][] = [[]];
  for (const entry of after(LINKED, log)) {
    if (ATTEMPT.test(entry.message)) attempts.unshift([]);
    // A replica may also fail to save its own snapshot or configuration, which does not affect its link.
    else if (!/for saving|config file|CONFIG REWRITE|Error accepting/.test(entry.message))
      attempts[0]?.push(entry);
  }
  return attempts.map((attempt) => bestMatch(attempt, LINK_ERRORS)).find((line) => line !== undefined);
}

/** Why the latest attempt to write a snapshot or the append-only file failed. */
export function saveErrorLine(log: Log): string | undefined {
  const errors = after(/Ready to accept connections|AOF write error looks solved/, log)
    .filter(
      ({ level, message }) =>
        level === 'warning' && !HARMLESS.test(message) && /sav|AOF|DB|append/.test(message),
    )
    .slice(-4);
  return (
    bestMatch(errors, DISK_MESSAGES) ?? errors.findLast(({ message }) => message.includes(': '))?.message
  );
}

/** Why a sentinel's latest attempt to save its configuration failed. */
export const configSaveErrorLine = (log: Log): string | undefined =>
  bestMatch(after(/is starting oO0|new configuration saved on disk/, log), [
    { pattern: /Could not (create|rename) tmp config file/ },
    { pattern: /not able to save the new configuration/ },
  ]);

const RECENT_LOOKUP_MS = 30_000;

/** SENTINEL_TILT_PERIOD in sentinel.c. */
const TILT_MS = 30_000;

/** A sentinel may log no further failed lookup until its TILT mode ends, so the one before that mode is still recent. */
function recentLookups(log: Log): Log {
  const wasInTilt = latestEntries(log, RECENT_LOOKUP_MS + TILT_MS).some(({ message }) =>
    message.startsWith('+tilt'),
  );
  return latestEntries(log, wasInTilt ? 2 * RECENT_LOOKUP_MS + TILT_MS : RECENT_LOOKUP_MS);
}

/** The host names that a sentinel or replica failed to look up most recently, each with the line that shows it. */
export function unresolvedNames(log: Log): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  let master: string | undefined;
  for (const { message } of recentLookups(after(LINKED, after(RUN_START, log)))) {
    master = /connecting to (?:MASTER|PRIMARY) (\S+):\d+/i.exec(message)?.[1] ?? master;
    // A replica connects without blocking, so it fails at this point only in the lookup. The reason it gives is a
    // leftover errno.
    const isLookup =
      /^Unable to connect to (MASTER|PRIMARY)/.test(message) && /^[^:]*[a-z][^:]*$/i.test(master ?? '');
    const name = isLookup ? master : /^Failed to resolve hostname '(.*)'/.exec(message)?.[1];
    if (name !== undefined) names.set(name, message);
  }
  return names;
}

/** The entries in which a master closes a replica's connection because its output buffer held at least `bytes`. */
export const bufferOverflows = (log: Log, bytes: number): Log =>
  latestEntries(after(RUN_START, log), 300_000).filter(
    ({ message }) =>
      /^Client id=.* flags=S/.test(message) && Number(/ omem=(\d+)/.exec(message)?.[1]) >= bytes,
  );
