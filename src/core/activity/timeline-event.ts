import type { EngineEvent } from '../docker/events';
import type { LogEntry } from '../model/observed/evidence';
import { countSlots, formatSlots, type SlotRange, uniteSlots } from '../model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { nameList, type Text, text } from '../model/text';
import { type EventId, eventWords } from '../stored/event-texts';
import type { TimelineEntry, TimelineKind, Topic } from './entry';

/**
 * The role an event plays in a shard's failover. Failovers are assembled from all sources: the cause from the engine,
 * the rest from sentinels and nodes.
 */
export type FailoverPart = { readonly shard: number } & (
  | { readonly role: 'cause' | 'suspicion' | 'recovery'; readonly node: string }
  /** The failover begins. `old`: the master being replaced. `isPlanned`: it works, and hands over on request. */
  | { readonly role: 'begin'; readonly old: string | undefined; readonly isPlanned?: boolean }
  | { readonly role: 'step' | 'end' | 'abort' }
  | {
      readonly role: 'promotion';
      readonly node: string;
      readonly old: string | undefined;
      /** The old master still answered as master. */
      readonly oldIsMaster?: boolean;
      /** The node was not polled for a while, so only its log can tell when this happened. */
      readonly afterPause?: boolean;
    }
  | { readonly role: 'follows'; readonly node: string }
  /** The outcome, as worded by the operation that ran the failover. */
  | { readonly role: 'result' }
);

/** Whether an event shows that a node is out of service. */
export const isTrouble = ({ part }: TimelineEvent): boolean =>
  part?.role === 'cause' || part?.role === 'suspicion';

/** Changes seen in the same polling round count as simultaneous. ms */
export const ROUND_MS = 2000;

/** What can happen to a container. */
export type EngineAction =
  'making' | 'removal' | 'start' | 'end' | 'pause' | 'unpause' | 'cut' | 'connection';

/** What can be asked to explain an event. Nothing here rejects. */
export interface Witness {
  /**
   * The end of a node's log, with times on our clock. Undefined if it has none that we can read.
   * @param isComplete if not, it is read again for a moment
   */
  readonly logOf: (
    nodeId: string,
    isComplete?: (log: readonly LogEntry[]) => boolean,
  ) => Promise<readonly LogEntry[] | undefined>;
  readonly settingOf: (nodeId: string, name: string) => Promise<string | undefined>;
  /** The event's topology as it is now. */
  readonly latest: () => TopologySnapshot | undefined;
}

/** One observation from one source, before it is merged with equal ones. */
export interface TimelineEvent
  extends Pick<TimelineEntry, 'severity' | 'what' | 'details' | 'nodes' | 'drill' | 'programs' | 'moves'> {
  /** ms since 1970. Unless it is exact, this is when it was noticed, and it may have happened earlier. */
  readonly at: number;
  /** Whether `at` comes from the engine or from a server's log. */
  readonly isExact?: boolean;
  /** The log line that tells when it happened: the first of that node's that matches, from `since` on. */
  readonly logged?: { readonly node: string; readonly line: RegExp | string; readonly since: number };
  /** Called once it is dated, for what to tell in its place: the same with more to it, or nothing. */
  readonly explain?: (event: TimelineEvent, witness: Witness) => Promise<readonly TimelineEvent[]>;
  readonly kind: Exclude<TimelineKind, 'failover'>;
  /** The subject, followed by its new state. Events with the same subject and state are merged. */
  readonly about: string;
  readonly state: string;
  /** Name of the node that reports it. If several report the same, all are named. */
  readonly by?: string;
  /** How many sentinels the topology has, if one of them reports it. */
  readonly sentinelCount?: number;
  /** Earlier states of the same subject that this event replaces because it is more precise. */
  readonly insteadOf?: readonly string[];
  /** Slots that moved between two nodes. Merged events add them up. */
  readonly moved?: readonly SlotRange[];
  readonly part?: FailoverPart;
  /**
   * Events with the same action on several nodes at about the same time are combined. `settling`: something that nodes
   * also report after every start, such as that their replicas are connected.
   */
  readonly happening?: EngineAction | 'settling';
  /**
   * Set for operations: while one runs, these actions on its nodes become its steps. Also set for what happens to a
   * machine, where `silence` stands for reports that its nodes do not respond.
   */
  readonly gathers?: readonly (EngineAction | 'silence')[];
  /** Only needed if it does not follow from `gathers`. With `slots`, slots that change owner become steps. */
  readonly topic?: Topic;
}

/** Extracts the node's name from its id (`<topology id>/<node name>`). */
export function nameOf(nodeId: string): string {
  return nodeId.slice(nodeId.indexOf('/') + 1);
}

/** A subject with its new state, as other windows would observe it too. */
export const observationOf = ({ about, state }: TimelineEvent): string => `${about} ${state}`;

/** An event with the names of all nodes that reported it. */
export interface ReportedEvent {
  readonly id: string;
  readonly note: TimelineEvent;
  readonly by: readonly string[];
  /** When it was last reported, ms since 1970. */
  readonly lastSaid: number;
}

export function reportEvent(id: string, event: TimelineEvent): ReportedEvent {
  return { id, note: event, by: event.by === undefined ? [] : [event.by], lastSaid: event.at };
}

/** Merges a repeated report, from another node or about more slots. */
export function toldAgain(before: ReportedEvent, event: TimelineEvent): ReportedEvent {
  const by = event.by === undefined || before.by.includes(event.by) ? before.by : [...before.by, event.by];
  const { at, isExact = false } = event;
  // Who reports first is not always heard first.
  const isEarlier = at < before.note.at;
  const moved = event.moved && uniteSlots(before.note.moved ?? [], event.moved);
  // A replica's own report says how it caught up, which that of a sentinel does not.
  const explained = event.details &&
    !before.note.details && { kind: event.kind, what: event.what, details: event.details };
  const known = { ...before.note, ...explained, ...(moved && { moved }), ...(isEarlier && { at, isExact }) };
  return { ...before, note: known, by, lastSaid: Math.max(before.lastSaid, event.at) };
}

/** Replaces an event with a more precise one. Keeps the original time if it started a failover or an operation. */
export function toldBetter(before: ReportedEvent, event: TimelineEvent): ReportedEvent {
  const { part, gathers } = before.note;
  const at = part || gathers ? before.note.at : event.at;
  return { ...before, note: { ...event, at, ...(gathers && { gathers }) }, lastSaid: event.at };
}

export function eventText({ note: event, by }: ReportedEvent): Text {
  const what = event.moved
    ? eventWords('slotsMoved', event.what, countSlots(event.moved), formatSlots(event.moved))
    : event.what;
  if (by.length === 0) return what;
  const isByAll = by.length > 1 && by.length === event.sentinelCount;
  return text('{0}: {1}', isByAll ? eventWords('allSentinels') : nameList(by), what);
}

/** The subject (`about`) of events about a node's container. */
export const aboutContainer = (nodeId: string) => `container ${nodeId}`;

interface Meaning extends Pick<TimelineEvent, 'state' | 'severity' | 'insteadOf'> {
  readonly happening: EngineAction;
  readonly words: EventId;
  readonly role?: 'cause' | 'recovery';
}

/** By the engine's name for an action. */
const MEANINGS: Readonly<Record<string, Meaning>> = {
  create: { state: 'created', happening: 'making', words: 'containerCreated', severity: 'info' },
  start: { state: 'started', happening: 'start', words: 'started', severity: 'good', role: 'recovery' },
  // This can be any signal. If it ended the server, `die` and `stop` follow.
  kill: { state: 'signalled', happening: 'end', words: 'signaled', severity: 'info' },
  die: {
    state: 'died',
    happening: 'end',
    words: 'exited',
    severity: 'error',
    role: 'cause',
    insteadOf: ['signalled', 'oom'],
  },
  stop: {
    state: 'stopped',
    happening: 'end',
    words: 'stopped',
    severity: 'warning',
    role: 'cause',
    insteadOf: ['signalled', 'died'],
  },
  oom: { state: 'oom', happening: 'end', words: 'outOfMemory', severity: 'error', role: 'cause' },
  pause: { state: 'paused', happening: 'pause', words: 'paused', severity: 'warning', role: 'cause' },
  unpause: { state: 'unpaused', happening: 'unpause', words: 'unpaused', severity: 'good', role: 'recovery' },
  destroy: { state: 'destroyed', happening: 'removal', words: 'containerRemoved', severity: 'info' },
  'network disconnect': {
    state: 'cut',
    happening: 'cut',
    words: 'disconnected',
    severity: 'warning',
    role: 'cause',
  },
  'network connect': {
    state: 'connected',
    happening: 'connection',
    words: 'reconnected',
    severity: 'good',
    role: 'recovery',
  },
};

/**
 * Turns an engine event into a timeline event; undefined if another event covers it better.
 * @param before the state in the last event about the same container
 */
export function engineTimelineEvent(
  { action, exitCode = 0, at }: Pick<EngineEvent, 'action' | 'exitCode' | 'at'>,
  node: Pick<NodeSnapshot, 'id' | 'name' | 'shard'>,
  before: string | undefined,
): TimelineEvent | undefined {
  // Containers are also disconnected whenever they stop, and connected whenever they start.
  if (action === 'network disconnect' && (isOver(before) || before === 'signalled')) return undefined;
  if (action === 'network connect' && before !== 'cut') return undefined;
  const meaning = MEANINGS[action];
  if (!meaning) return undefined;
  const { role, words, ...rest } =
    action === 'die' ? { ...meaning, ...deathAfter(before, exitCode) } : meaning;
  const what = action === 'die' ? eventWords(words, node.name, exitCode) : eventWords(words, node.name);
  const part: FailoverPart | undefined =
    role && node.shard !== undefined ? { role, shard: node.shard, node: node.id } : undefined;
  const note = { at, kind: 'engine', what, nodes: [node.id], about: aboutContainer(node.id) } as const;
  return { ...note, ...rest, ...(part && { part }) };
}

function deathAfter(before: string | undefined, exitCode: number): Partial<Meaning> {
  if (before === 'signalled')
    return { words: exitCode === 137 ? 'killed' : 'terminated', severity: 'warning' };
  return before === 'oom' ? { words: 'killedByKernel' } : {};
}

/** Whether the last known state of a container is that it ended. */
export const isOver = (state: string | undefined): boolean =>
  state !== undefined && ['died', 'stopped', 'oom', 'destroyed'].includes(state);
