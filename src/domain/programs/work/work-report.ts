import { formatCount, formatDuration } from '../../format';
import { type Text, text } from '../../text';
import { isRecord } from '../../util/json';

/** Clients treat these differently: a timeout for commands mostly applies to neither of the other two. */
export type WorkKind = 'command' | 'blocking' | 'subscription';

/** Work that was still waiting when its time to move was up, or at the end. */
export interface WaitedWork {
  /** Its command and key pattern, such as `BRPOP jobs`. Undefined if samples did not show it. */
  readonly work?: string | undefined;
  readonly kind: WorkKind;
  /**
   * `oldMaster`: its client stayed with the master that failed. `healthyNode`: `node` works, but held the reply back, as it
   * does with a search that needs all shards. `program`: its client had moved, but the program did not send this work.
   */
  readonly on: 'oldMaster' | 'healthyNode' | 'program';
  readonly node?: string | undefined;
  /** How long a blocking command asks to wait, in ms; 0 is forever. Only known of forwarded programs. */
  readonly blockMs?: number | undefined;
  /**
   * The client library of the connection on which it waited, as in {@link ClientWork}. Only known of forwarded
   * programs.
   */
  readonly library?: string | undefined;
}

/** What the connections of one client library did for a forwarded program, which may use several. */
export interface ClientWork {
  /** Its name and version; empty if it does not introduce itself. */
  readonly library: string;
  /** Commands and key patterns. */
  readonly work: readonly string[];
  /** The longest time for which one of its blocking commands asked to wait, ms. */
  readonly longestWaitMs?: number | undefined;
  /** Those of its blocking commands that wait without a limit. */
  readonly endlessWork?: readonly string[] | undefined;
  /** As in {@link ClientBehavior}, but of this library alone. */
  readonly closesAfterMs?: number | undefined;
}

/** What the traffic of a forwarded program shows about the options of its client. */
export interface ClientBehavior {
  /** It closed a connection on which an ordinary command had waited this long, as a socket timeout does. ms */
  readonly closesAfterMs?: number | undefined;
  /** It sent further commands on a connection that had stopped answering, after a timeout or from another thread. */
  readonly keepsSending?: boolean | undefined;
  /** It asked for the cluster's slots again and again before the fault, or during it. */
  readonly refreshesSlots?: boolean | undefined;
  /** It subscribed to a sentinel's announcements. */
  readonly listensToSentinels?: boolean | undefined;
}

/** Regular work that never came again. */
export interface StoppedWork {
  readonly work: string;
  /** Its rate before the fault. */
  readonly perSecond: number;
}

/** Regular work that is served again, but far less often, only with empty replies or errors, or without its messages. */
export interface ChangedWork {
  readonly work: string;
  readonly change: 'slower' | 'empty' | 'errors' | 'silent';
}

/** Such as "RPUSH orders ran 10 times a second, and never again". */
export function describeStopped({ work, perSecond }: StoppedWork): Text {
  return perSecond >= 1.5
    ? text('{0} ran {1} times a second, and never again', work, formatCount(Math.round(perSecond)))
    : text('{0} ran every {1}, and never again', work, formatDuration(Math.round(1000 / perSecond)));
}

export function describeChanged({ work, change }: ChangedWork): Text {
  if (change === 'slower') return text('{0} runs far less often than before', work);
  if (change === 'silent') return text('{0} no longer gets messages', work);
  return change === 'empty'
    ? text('{0} now gets only empty replies', work)
    : text('{0} now gets only errors', work);
}

/** Whether a value read from storage or a message names work that has stopped or changed. */
export const isNamedWork = (v: unknown): boolean =>
  isRecord(v) && typeof v.work === 'string' && (Number(v.perSecond) > 0 || typeof v.change === 'string');

/** Whether a value read from storage or a message is work that waited. */
export const isWaitedWork = (v: unknown): v is WaitedWork =>
  isRecord(v) && typeof v.kind === 'string' && typeof v.on === 'string';

const isListOfStrings = (v: unknown): boolean =>
  Array.isArray(v) && v.every((one) => typeof one === 'string');

/** Whether a value read from storage or a message is the work of a client. */
export const isClientWork = (v: unknown): v is ClientWork =>
  isRecord(v) &&
  typeof v.library === 'string' &&
  isListOfStrings(v.work) &&
  isListOfStrings(v.endlessWork ?? []) &&
  [v.longestWaitMs ?? 0, v.closesAfterMs ?? 0].every(Number.isFinite);
