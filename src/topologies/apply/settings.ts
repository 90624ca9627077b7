import {
  directiveLines,
  directiveNamesIn,
  directiveValue,
  parseDirectives,
  setsDirective,
} from '../../core/model/config/directives';
import { formatBytes } from '../../core/model/format';
import type { ServerVersion } from '../../core/model/images/server-version';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { ServerMemory } from '../nodes/memory-limits';
import { dataNodeConf, SENTINEL_OPTIONS_BY_SPEC_FIELD } from '../server-config/server-config';
import type { SettingValues } from '../servers/node-change';

/** The lines and the value that a directive would have on a new node. */
export interface WantedSetting {
  readonly name: string;
  /** Its lines in the configuration file; none if it has its default. */
  readonly configLines: readonly string[];
  /** As CONFIG GET reports it. Undefined if only the file shows it, as with `rename-command`. */
  readonly configGetValue: string | undefined;
  readonly canChangeAtRuntime: boolean;
  /** Servers accept it for compatibility, and do nothing with it. */
  readonly isIgnoredByServer?: boolean;
}

/** The directives that the fields of a topology set on data nodes. */
export const FIELD_OF_DIRECTIVE: ReadonlyMap<string, string> = new Map([
  ['maxmemory', 'maxmemoryMb'],
  ['appendonly', 'persistence'],
  ['save', 'persistence'],
  ['cluster-node-timeout', 'nodeTimeoutMs'],
]);

/** The options of SENTINEL SET, by field. */
export const SENTINEL_SET_OPTIONS = [['quorum', 'quorum'], ...SENTINEL_OPTIONS_BY_SPEC_FIELD] as const;

/** The lines that a new data node would have for some directives. */
export function configLinesForDirectives(
  spec: Spec,
  server: ServerVersion,
  directives: readonly string[],
): string[] {
  const timeout = spec.shape === 'cluster' ? spec.nodeTimeoutMs : undefined;
  const conf = dataNodeConf(spec, spec.firstPort, { password: undefined }, server, timeout);
  return conf.split('\n').filter((line) => setsDirective(line, directives));
}

/** A guess at what a server reports for a directive, which is right for the usual spellings. */
export function guessWantedSetting(name: string, allLines: readonly string[]): WantedSetting {
  const lines = directiveLines(name, allLines);
  const rawValue = parseDirectives(lines.join('\n'))
    .flatMap(([, ...values]) => values)
    .join(' ')
    .trim();
  const value = rawValue.replace(/^(\d+)mb$/i, (_, mb: string) => String(Number(mb) * 2 ** 20));
  return {
    name,
    configLines: lines,
    configGetValue: name === 'maxmemory' ? value || '0' : value,
    canChangeAtRuntime: true,
  };
}

export const wantedSettingValue = ({
  name,
  configGetValue: value,
  configLines: lines,
}: WantedSetting): string => value ?? directiveValue(name, lines);

/** The directives whose extra lines were added, changed or removed. */
export const changedExtraDirectives = ({ extraConfig: from }: Spec, { extraConfig: to }: Spec): string[] =>
  directiveNamesIn([...from, ...to]).filter(
    (name) => directiveValue(name, from) !== directiveValue(name, to),
  );

/** Whether one `maxmemory` leaves less room than another; 0 is no limit. */
export const isLowerMemoryLimit = (limit: number, otherLimit: number): boolean =>
  limit > 0 && (otherLimit === 0 || limit < otherLimit);

/** Buffers of clients and replicas come and go, so a server that is this full counts as full. */
const FULL_RATIO = 0.95;

/** The keys or writes that a master loses under new settings; undefined if its data fits, or if it is no worse off. */
export function describeMemoryLoss(
  nodeName: string,
  memory: ServerMemory,
  wanted: SettingValues,
  incomingBytes = 0,
): Text | undefined {
  const limit = Number(wanted.get('maxmemory') ?? memory.maxmemoryBytes);
  const policy = wanted.get('maxmemory-policy') ?? memory.evictionPolicy;
  const evictionRank = (name: string): number =>
    ['noeviction', 'volatile', 'allkeys'].findIndex((kind) => name.startsWith(kind));
  const used = memory.usedBytes + incomingBytes;
  const isWorse =
    incomingBytes > 0 ||
    isLowerMemoryLimit(limit, memory.maxmemoryBytes) ||
    evictionRank(policy) > evictionRank(memory.evictionPolicy);
  if (!isWorse || limit === 0 || used <= limit * FULL_RATIO) return undefined;
  const sizes = [nodeName, formatBytes(used), formatBytes(limit)];
  return policy === 'noeviction'
    ? text('{0} needs about {1} of memory. With a limit of {2}, it would reject writes.', ...sizes)
    : text(
        '{0} needs about {1} of memory. With a limit of {2}, it would evict keys (policy {3}).',
        ...sizes,
        policy,
      );
}

export const MEMORY_LOSS_ADVICE: Text = text('Choose a higher memory limit, or delete keys first.');
