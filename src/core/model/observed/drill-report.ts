/** What a drill has measured, as the activity stores it. */

import type { NodeRef } from '../node-ref';
import type { TopologyShape } from '../spec';
import type { Text } from '../text';
import type { ClientProgramImpact } from './program-impact';

/** The faults that a drill can cause, in the order in which they are offered. Stored reports have these names. */
export const FAULTS = [
  'kill',
  'freeze',
  'cutOff',
  'partition',
  'restart',
  'full',
  'busy',
  'slow',
  'cannotSave',
  'flaky',
  'machine',
] as const;

/** A drill that only runs the user's script has the fault `none`, which nobody can ask for by name. */
export const STORED_FAULTS = [...FAULTS, 'none'] as const;

export type Fault = (typeof STORED_FAULTS)[number];

/** The mechanism that restores service while a node is away, as far as a snapshot tells. */
export type ExpectedRecovery =
  /** Writing clients do not need the node. */
  | { readonly kind: 'unneeded'; readonly expect: Text }
  /** A replica takes over a few seconds after the master has been silent for `silenceMs`. */
  | { readonly kind: 'failover'; readonly expect: Text; readonly silenceMs: number }
  /** Nothing: clients wait until the node is back. */
  | { readonly kind: 'none'; readonly expect: Text };

/** The settings of a data node that change how a drill ends. None is a secret, so they may be stored in labels. */
export const DRILL_SETTINGS: readonly string[] = [
  'appendfsync',
  'appendonly',
  'cluster-allow-reads-when-down',
  'cluster-node-timeout',
  'cluster-replica-validity-factor',
  'cluster-require-full-coverage',
  'lua-time-limit',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-max-lag',
  'min-replicas-to-write',
  'repl-backlog-size',
  'repl-diskless-sync',
  'repl-timeout',
  'save',
  'stop-writes-on-bgsave-error',
];

/** Values by name, as servers report them. */
export type DrillSettings = Readonly<Record<string, string>>;

/** What happened to the requests that were sent to a web server during a drill. */
export interface HttpRequestSummary {
  readonly sent: number;
  readonly failed: number;
  readonly slow: number;
  /** The longest time from a request that failed or was slow until one was answered, ms. */
  readonly longestOutageMs: number;
  /** Whether the last requests were answered in time. */
  readonly recovered: boolean;
  readonly lastError: string | undefined;
  /** How many got the status 429. They count as answered, since the drill's own requests use up a rate limit. */
  readonly limited?: number;
  /** Set if none was answered until the fault was undone. */
  readonly hung?: boolean;
}

export interface HttpRequestReport {
  /** Without the query, which may hold a token. */
  readonly url: string;
  readonly summary: HttpRequestSummary;
  /** Set if a rate limit rejected most of the last requests. */
  readonly endedLimited?: boolean;
}

/** A program that was started for a drill. Everyone who uses the engine can read and write this, so it is never run. */
export interface DrillProgramRun {
  /** Its first words, without options or variables. */
  readonly command: string;
  /** Set if it ended by itself. */
  readonly exitCode?: number | undefined;
  readonly requests?: HttpRequestReport | undefined;
  /** Set if the drill was canceled before its end, so that the requests were not checked. */
  readonly canceled?: boolean;
}

export const SCRIPT_ENDINGS = ['exited', 'timedOut', 'canceled'] as const;

/** The user's script in a drill. */
export interface DrillScriptRun {
  /** The name of its file. */
  readonly name: string;
  /** When it was started, ms after the fault began. */
  readonly fromMs: number;
  readonly tookMs: number;
  readonly ending: (typeof SCRIPT_ENDINGS)[number];
  /** Set if it exited by itself. */
  readonly exitCode?: number | undefined;
}

/** A period in which none of a client's writes were acknowledged. */
export interface WriteOutage {
  /** ms after the fault began; slightly negative if the last write was acknowledged just before it. */
  readonly fromMs: number;
  readonly forMs: number;
}

/** An error that failed writes returned, and how often. */
export interface WriteError {
  readonly words: string;
  readonly times: number;
}

/**
 * Acknowledged and failed writes per interval of `WRITE_COUNT_INTERVAL_MS`, starting `PRE_FAULT_DURATION_MS` before the fault.
 */
export interface WritesPerInterval {
  readonly acknowledged: readonly number[];
  readonly failed: readonly number[];
}

/** The impact of a drill on the client that writes to one master, or to whichever node replaces it. */
export interface DrillClientImpact {
  /** Name of the master it wrote to at first. */
  readonly master: string;
  /** Waits long enough for a user to notice, in chronological order. */
  readonly waits: readonly WriteOutage[];
  readonly acknowledged: number;
  /** Acknowledged writes that were missing afterwards; undefined: no node could be asked. */
  readonly lost: number | undefined;
  readonly refusals: readonly WriteError[];
  readonly writes: WritesPerInterval;
}

export interface DrillOutcome {
  readonly shape: TopologyShape;
  readonly fault: Fault;
  readonly victim: NodeRef;
  readonly rescue: ExpectedRecovery;
  /** Set if the node was paused because it could not be disconnected alone. */
  readonly pausesInstead?: boolean;
  /** Set if the old master was out of the program's reach, so that its demotion was not delayed as usual. */
  readonly demotedEarly?: boolean;
  /** When the fault began, ms since 1970. */
  readonly at: number;
  /** How long the fault lasted, ms. */
  readonly lastedMs: number;
  readonly felt: readonly DrillClientImpact[];
  /** The master that serves the first client's data afterwards; undefined: none. */
  readonly masterAfter: string | undefined;
  /** The topology's health at the end of the drill, if it was worse than before. */
  readonly trouble: Text | undefined;
  /** The impact on the user's own programs; undefined if they were not observed. */
  readonly programs?: readonly ClientProgramImpact[];
  /** Set if a program was started for the drill. */
  readonly run?: DrillProgramRun | undefined;
  readonly script?: DrillScriptRun | undefined;
  /** The topology's health at the end of a drill with a script. */
  readonly health?: Text | undefined;
  /** The server version, sizes and settings before the fault, if they were recorded. */
  readonly settings?: DrillSettings | undefined;
  /** What else the drill did or found, in whole sentences. */
  readonly remarks?: readonly Text[];
}

/** An event and its time, in ms after the fault began. */
export interface DrillEvent {
  readonly afterMs: number;
  readonly what: Text;
}

/** A drill as stored in its activity entry. It must hold all a report needs, because nothing else is kept. */
export interface DrillReport extends DrillOutcome {
  /** What happened between the fault and the end, in chronological order. */
  readonly events: readonly DrillEvent[];
}
