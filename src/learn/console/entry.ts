import { isText, type Text } from '../../core/model/text';
import type { EvidenceTag } from '../goals/evidence';

/** A command and its result. It contains no passwords. Nodes are given by name. */
export interface ConsoleEntry {
  readonly id: string;
  /** Grows with each change, so that the newer of two copies can be told. */
  readonly revision: number;
  /** ms since 1970. */
  readonly at: number;
  /**
   * `lab`: sent by Do It for Me. `step`: one of a step's actions. `check`: sent for an exercise's report. `action`: a node
   * action, such as Stop Node.
   */
  readonly by: 'user' | 'lab' | 'step' | 'check' | 'action';
  /** The index of the exercise's step; the number of its steps once all are done. */
  readonly step?: number | undefined;
  /** Empty for a Docker command. */
  readonly node: string;
  /** What redis-cli adds to its prompt, such as `[2](TX)`. */
  readonly mode?: string | undefined;
  readonly line: string;
  /** `checking`: the server has replied, and we are looking at the effect. */
  readonly state: 'running' | 'checking' | 'done' | 'failed';
  /** Lines as redis-cli prints them. */
  readonly reply: readonly string[];
  readonly isCut?: boolean | undefined;
  /**
   * Set once SUBSCRIBE or MONITOR has begun. The entry is `running` until that ends, and `dropped` messages precede
   * `reply`.
   */
  readonly stream?: { readonly dropped: number } | undefined;
  readonly note?: ConsoleNote | undefined;
  readonly path?: KeyRoute | undefined;
  /** The evidence that a check gives for an exercise's report. */
  readonly evidence?: EvidenceTag;
  /** In the first entry of a check: the nodes at that time. Read it with `isReportNodeInfoList`. */
  readonly layout?: unknown;
}

/** One sentence about a command. */
export interface ConsoleNote {
  readonly what: Text;
  readonly tone: 'info' | 'warning';
  /** What to type instead, and where. */
  readonly instead?: { readonly node: string; readonly line: string } | undefined;
  /** The command works in a terminal. */
  readonly needsTerminal?: boolean;
  /** The command lacks the topology's password, which can be copied. */
  readonly needsPassword?: boolean;
  /** The note only repeats the reply's strings as text, which the console shows beside them. */
  readonly isReading?: boolean;
}

/** The route that the first key of a write command took through the nodes. */
export interface KeyRoute {
  readonly key: string;
  /** Only in a cluster. */
  readonly slot?: number | undefined;
  /** The nodes that redirected the command, the one that executed it, and then its replicas. */
  readonly stops: readonly KeyRouteStop[];
}

export interface KeyRouteStop {
  readonly node: string;
  /** `copied`: a replica has caught up with the command and has the key. `behind`: it has not caught up. */
  readonly seen: 'redirected' | 'stored' | 'copied' | 'absent' | 'behind' | 'unknown';
}

/** The changes of a console that are sent to its dashboard. */
export interface ConsoleUpdate {
  /** New and changed entries. */
  readonly entries: readonly ConsoleEntry[];
  /** {@link ConsoleEntry.mode} for the next command, by node. */
  readonly promptSuffixByNode: Readonly<Record<string, string>>;
  /** Why the transcript of an exercise could not be stored. */
  readonly saveError?: string | undefined;
}

export const MAX_CONSOLE_ENTRIES = 200;

export const infoNote = (message: Text): ConsoleNote => ({ what: message, tone: 'info' });

export const warningNote = (message: Text, node?: { readonly name: string }, line?: string): ConsoleNote => ({
  what: message,
  tone: 'warning',
  instead: node && line ? { node: node.name, line } : undefined,
});

/** Whether the commands after this one can build on it. A warning means that its OK did not do what was meant. */
export const hasEntrySucceeded = ({ state, note }: ConsoleEntry): boolean =>
  state !== 'failed' && note?.tone !== 'warning';

export const consolePromptOf = ({ node, mode = '' }: ConsoleEntry): string =>
  node ? `${node}${mode}>` : '$';

/** The newest revision of each entry, oldest entry first. */
export function mergeConsoleEntries(
  existing: readonly ConsoleEntry[],
  incoming: readonly ConsoleEntry[],
): ConsoleEntry[] {
  const entriesById = new Map(existing.map((entry) => [entry.id, entry]));
  for (const entry of incoming)
    if (entry.revision > (entriesById.get(entry.id)?.revision ?? -1)) entriesById.set(entry.id, entry);
  return [...entriesById.values()].sort((a, b) => a.at - b.at);
}

/** Whether a value from a label or a message is an entry. */
export function isConsoleEntry(value: unknown): value is ConsoleEntry {
  const { id, revision, at, by, node, line, state, reply, note, path } = (value ??
    {}) as Partial<ConsoleEntry>;
  const suggestionParts = note?.instead ? [note.instead.node, note.instead.line] : [];
  return (
    Array.isArray(reply) &&
    [id, by, node, line, state, ...reply, ...suggestionParts].every((part) => typeof part === 'string') &&
    Number.isFinite(revision) &&
    Number.isFinite(at) &&
    (!note || isText(note.what)) &&
    (!path || (Array.isArray(path.stops) && path.stops.every((stop) => typeof stop?.node === 'string')))
  );
}
