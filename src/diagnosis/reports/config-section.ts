import { noteReportPart, type ReportPart, type ReportSection } from '../../core/document';
import { canonicalDirectiveName, parseConfigNumber } from '../../core/model/config/directives';
import { maskDirectiveValue, maskSecrets } from '../../core/model/mask';
import { text } from '../../core/model/text';

/** A directive whose running value differs from the file, or from the default if the file does not set it. */
interface ConfigDifference {
  readonly directive: string;
  /** Whether `startupValue` comes from the file; otherwise it is the server's default. */
  readonly isSetInFile: boolean;
  readonly startupValue: string;
  readonly runningValue: string;
}

/** The effective lines of a configuration file: no comments, secrets masked. */
export function maskedConfigLines(content: string): string[] {
  return effectiveLines(content).map((line) => {
    // In a file, even a value that reads like prose ("requirepass failed") is a password.
    const [, prefix = '', name = '', value = ''] =
      /^(sentinel\s+(auth-pass)\s+\S+\s+)(.*)$/is.exec(line) ??
      /^((?:sentinel\s+)?(\S+)\s*)(.*)$/is.exec(line) ??
      [];
    return maskSecrets(prefix + maskDirectiveValue(name, value));
  });
}

/**
 * Directives changed with CONFIG SET since the server started: their running value differs from the file, or from the
 * default if the file does not set them and the default is known. Skips directives that may occur several times, or for
 * which the server reports more than the file says.
 */
export function findRuntimeConfigChanges(
  content: string,
  runningConfig: ReadonlyMap<string, string>,
): ConfigDifference[] {
  const fileValues = new Map<string, string | undefined>();
  for (const line of effectiveLines(content)) {
    const [, directive = '', value = ''] = /^(\S+)\s*(.*)$/.exec(line) ?? [];
    const name = directive.toLowerCase();
    fileValues.set(name, fileValues.has(name) || REPEATABLE_DIRECTIVES.has(name) ? undefined : value);
  }
  const namesInFile = new Set([...fileValues.keys()].map(canonicalDirectiveName));
  const defaults = [...KNOWN_DEFAULTS].filter(([name]) => fileValues.has(name) || !namesInFile.has(name));
  return [...new Map([...defaults, ...fileValues])].flatMap(([directive, value]) => {
    const runningValue = runningConfig.get(directive);
    if (
      value === undefined ||
      runningValue === undefined ||
      normalizeValue(value) === normalizeValue(runningValue)
    )
      return [];
    const formatValue = (rawValue: string): string => maskDirectiveValue(directive, rawValue) || '""';
    return {
      directive,
      isSetInFile: fileValues.has(directive),
      startupValue: formatValue(value),
      runningValue: formatValue(runningValue),
    };
  });
}

const REPEATABLE_DIRECTIVES = new Set([
  'client-output-buffer-limit',
  'user',
  'rename-command',
  'include',
  'loadmodule',
]);

function effectiveLines(content: string): string[] {
  return content
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

/** A value as the server would report it: unquoted, memory sizes in bytes. */
function normalizeValue(value: string): string {
  const unquoted = value.trim().replace(/^(["'])(.*)\1$/, '$2');
  return String(parseConfigNumber(unquoted) ?? unquoted.replace(/\s+/g, ' ').toLowerCase());
}

/** A node's configuration file; `content` is undefined if it does not exist or cannot be read. */
export interface NodeConfigFile {
  readonly path: string;
  readonly content: string | undefined;
}

/**
 * How a node differs from the server's defaults: what its configuration file sets and what was changed since. Secrets
 * are masked.
 */
export function configReportSection(
  file: NodeConfigFile | undefined,
  runningConfig: ReadonlyMap<string, string> | undefined,
): ReportSection {
  const title = text('Configuration that differs from the default');
  if (!file)
    return { title, parts: [noteReportPart(text('The server was started without a configuration file.'))] };
  const { path, content } = file;
  if (content === undefined) return { title, parts: [noteReportPart(text('{0} could not be read.', path))] };
  const parts: ReportPart[] = [
    noteReportPart(text('Set by {0}:', path)),
    { kind: 'lines', lines: maskedConfigLines(content) },
  ];
  const changes = runningConfig ? findRuntimeConfigChanges(content, runningConfig) : [];
  if (changes.length > 0)
    parts.push(noteReportPart(text('Changed at runtime:')), {
      kind: 'table',
      head: [text('Directive'), text('Before'), text('Now')],
      rows: changes.map((change) => [
        change.directive,
        change.isSetInFile ? change.startupValue : text('{0} (default)', change.startupValue),
        change.runningValue,
      ]),
    });
  return { title, parts };
}

/**
 * Defaults shared by Redis 6.2 to 8.0 and Valkey 8.1 to 9.1, for directives that are often changed at run time. They
 * reveal a change even if the file does not set the directive.
 */
const KNOWN_DEFAULTS: ReadonlyMap<string, string> = new Map([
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
