import { maskSecrets, SECRET_MASK } from '../mask';
import type { ServerLogEntry } from '../observed/evidence/log';

/** Enough to reach back to the start of a crash report. */
export const MAX_LOG_LINES = 500;

export const MAX_LOG_MESSAGE_LENGTH = 600;

/** Longer lines are dropped: no cause is that long, and cutting them first could leave half a secret unrecognized. */
const MAX_LINE_LENGTH = 4000;

/**
 * Parses the end of what Redis, Valkey and the entry points of their images write. Accepts any text.
 * @param mask hides further secrets, before a long message is cut
 */
export function parseServerLog(log: string, mask = (message: string): string => message): ServerLogEntry[] {
  const entries = log
    .split('\n')
    .slice(-MAX_LOG_LINES)
    .filter((line) => line.length <= MAX_LINE_LENGTH)
    .map((line) => parseLine(stripControlCharacters(line)))
    .filter(({ message }) => message !== '')
    .map((entry) => ({ ...entry, message: maskSecrets(maskRejectedLine(mask(entry.message))) }));
  return joinFileErrors(entries).map((entry) => ({ ...entry, message: shorten(entry.message) }));
}

const stripControlCharacters = (line: string): string =>
  line
    .replace(/\t/g, ' ')
    .replace(/\p{Cc}\[[\d;]*[A-Za-z]|[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '')
    .trim();

const shorten = (message: string): string =>
  message.length > MAX_LOG_MESSAGE_LENGTH ? `${message.slice(0, MAX_LOG_MESSAGE_LENGTH - 1)}…` : message;

/** The classic format, and Valkey's `log-format logfmt` and `json`. Each captures time, level and message. */
const SERVER_FORMATS: readonly RegExp[] = [
  /^\d+:[A-Z] (.{10,32}?) ([#*.-])(?: (.*))?$/,
  /^pid=\d+ role=\S+ timestamp="([^"]*)" level=(\w+) message="(.*)"$/,
  /^\{"pid":\d+,"role":"[^"]*","timestamp":"([^"]*)","level":"(\w+)","message":"(.*)"\}$/,
];

const BITNAMI_FORMAT = /^(?:[\w-]+ )?(?:[\d:.]{8,12} )?(INFO|WARN|ERROR|DEBUG) +==> ?(.*)$/;

function parseLine(line: string): ServerLogEntry {
  for (const format of SERVER_FORMATS) {
    const [, time, level, message = ''] = format.exec(line) ?? [];
    if (time === undefined) continue;
    return {
      level: level === '#' || level === 'warning' ? 'warning' : 'notice',
      at: Number(time) || Date.parse(time.includes(' ') ? `${time} UTC` : time) || 0,
      message: (line.startsWith('{') ? message.replace(/\\(["\\/])/g, '$1') : message).trim(),
    };
  }
  const [, level, message = line] = BITNAMI_FORMAT.exec(line) ?? [];
  if (level === undefined) return { level: 'plain', message };
  return { level: level === 'ERROR' ? 'warning' : 'notice', message };
}

/**
 * A server quotes the configuration line that it rejects. As that line is malformed, a password in it may follow a
 * misspelled name or be in the wrong place.
 */
function maskRejectedLine(message: string): string {
  const [prefix] = /^>>> .*?(?:pas|auth|requ|secret|user|'master|'primary)\S*/i.exec(message) ?? [];
  return prefix === undefined || prefix === message ? message : `${prefix} ${SECRET_MASK}'`;
}

const FILE_ERROR = /^\*\*\* (FATAL (?:CONFIG|AOF MANIFEST) FILE ERROR)/;

/** An error in a file takes up to four lines: a heading, the line number, the line itself and the reason. */
function joinFileErrors(entries: readonly ServerLogEntry[]): ServerLogEntry[] {
  const joined: ServerLogEntry[] = [];
  let parts: string[] = [];
  for (const entry of entries) {
    const heading = FILE_ERROR.exec(entry.message)?.[1];
    const detail = /^(?:Reading the \w+ file, at|>>>) (.*)/.exec(entry.message)?.[1];
    if (heading !== undefined) parts = [heading];
    // Errors in the configuration go to stderr, so entries from stdout can end up in between.
    else if (parts.length === 0 || (entry.at !== undefined && parts[0]?.includes('CONFIG')))
      joined.push(entry);
    else if (detail !== undefined) parts.push(detail);
    else {
      joined.push({ level: 'warning', message: [...parts, entry.message].join(' / ') });
      parts = [];
    }
  }
  return parts.length > 0 ? [...joined, { level: 'warning', message: parts.join(' / ') }] : joined;
}
