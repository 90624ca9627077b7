import { note, type Section, type SectionPart } from '../../core/document';
import { numberIn, usualName } from '../../core/model/config/directives';
import { maskSecrets, maskValue } from '../../core/model/mask';
import { text } from '../../core/model/text';

/** A directive whose running value differs from the file, or from the default if the file does not set it. */
interface ConfigDifference {
  readonly directive: string;
  /** Whether `expected` comes from the file; otherwise it is the server's default. */
  readonly inFile: boolean;
  readonly expected: string;
  readonly running: string;
}

/** The effective lines of a configuration file: no comments, secrets masked. */
export function linesThatSay(file: string): string[] {
  return meaningful(file).map((line) => {
    // In a file, even a value that reads like prose ("requirepass failed") is a password.
    const [, start = '', name = '', value = ''] =
      /^(sentinel\s+(auth-pass)\s+\S+\s+)(.*)$/is.exec(line) ??
      /^((?:sentinel\s+)?(\S+)\s*)(.*)$/is.exec(line) ??
      [];
    return maskSecrets(start + maskValue(name, value));
  });
}

/**
 * Directives changed with CONFIG SET since the server started: their running value differs from the file, or from the
 * default if the file does not set them and the default is known. Skips directives that may occur several times, or for
 * which the server reports more than the file says.
 */
export function changedSince(file: string, running: ReadonlyMap<string, string>): ConfigDifference[] {
  const inFile = new Map<string, string | undefined>();
  for (const line of meaningful(file)) {
    const [, directive = '', value = ''] = /^(\S+)\s*(.*)$/.exec(line) ?? [];
    const name = directive.toLowerCase();
    inFile.set(name, inFile.has(name) || SEVERAL.has(name) ? undefined : value);
  }
  const named = new Set([...inFile.keys()].map(usualName));
  const defaults = [...knownDefaults].filter(([name]) => inFile.has(name) || !named.has(name));
  return [...new Map([...defaults, ...inFile])].flatMap(([directive, value]) => {
    const answer = running.get(directive);
    if (value === undefined || answer === undefined || normal(value) === normal(answer)) return [];
    const shown = (one: string): string => maskValue(directive, one) || '""';
    return { directive, inFile: inFile.has(directive), expected: shown(value), running: shown(answer) };
  });
}

const SEVERAL = new Set(['client-output-buffer-limit', 'user', 'rename-command', 'include', 'loadmodule']);

function meaningful(file: string): string[] {
  return file
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

/** A value as the server would report it: unquoted, memory sizes in bytes. */
function normal(value: string): string {
  const bare = value.trim().replace(/^(["'])(.*)\1$/, '$2');
  return String(numberIn(bare) ?? bare.replace(/\s+/g, ' ').toLowerCase());
}

/** A node's configuration file; `content` is undefined if it does not exist or cannot be read. */
export interface ConfigFile {
  readonly path: string;
  readonly content: string | undefined;
}

/**
 * How a node differs from the server's defaults: what its configuration file sets and what was changed since. Secrets
 * are masked.
 */
export function configSection(
  file: ConfigFile | undefined,
  running: ReadonlyMap<string, string> | undefined,
): Section {
  const title = text('Configuration that differs from the default');
  if (!file) return { title, parts: [note(text('The server was started without a configuration file.'))] };
  const { path, content } = file;
  if (content === undefined) return { title, parts: [note(text('{0} could not be read.', path))] };
  const parts: SectionPart[] = [
    note(text('Set by {0}:', path)),
    { kind: 'lines', lines: linesThatSay(content) },
  ];
  const changed = running ? changedSince(content, running) : [];
  if (changed.length > 0)
    parts.push(note(text('Changed at runtime:')), {
      kind: 'table',
      head: [text('Directive'), text('Before'), text('Now')],
      rows: changed.map((c) => [
        c.directive,
        c.inFile ? c.expected : text('{0} (default)', c.expected),
        c.running,
      ]),
    });
  return { title, parts };
}

/**
 * Defaults shared by Redis 6.2 to 8.0 and Valkey 8.1 to 9.1, for directives that are often changed at run time. They
 * reveal a change even if the file does not set the directive.
 */
const knownDefaults: ReadonlyMap<string, string> = new Map([
  ['maxmemory', '0'],
  ['maxmemory-policy', 'noeviction'],
  ['maxclients', '10000'],
  ['timeout', '0'],
  ['tcp-keepalive', '300'],
  ['hz', '10'],
  ['databases', '16'],
  ['appendfsync', 'everysec'],
  ['stop-writes-on-bgsave-error', 'yes'],
  ['repl-timeout', '60'],
  ['repl-ping-replica-period', '10'],
  ['replica-priority', '100'],
  ['replica-read-only', 'yes'],
  ['replica-serve-stale-data', 'yes'],
  ['min-replicas-to-write', '0'],
  ['min-replicas-max-lag', '10'],
  ['slowlog-log-slower-than', '10000'],
  ['slowlog-max-len', '128'],
  ['latency-monitor-threshold', '0'],
  ['notify-keyspace-events', ''],
  ['cluster-require-full-coverage', 'yes'],
  ['cluster-migration-barrier', '1'],
  ['cluster-replica-validity-factor', '10'],
  ['cluster-allow-reads-when-down', 'no'],
]);
