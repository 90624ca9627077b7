import { formatDuration } from '../model/format';
import { nameList, type Text, text } from '../model/text';
import { type EventId, eventWords } from '../stored/event-texts';
import type { Severity, TimelineEntry, Topic } from './entry';
import type { History } from './history';
import {
  type EngineAction,
  eventText,
  isTrouble,
  nameOf,
  type ReportedEvent,
  ROUND_MS,
  reportEvent,
  type TimelineEvent,
  toldAgain,
} from './timeline-event';

/**
 * A failover accepts no further events when this much time has passed since its last step. Once it has ended,
 * {@link AFTER_END_MS} applies instead. ms
 */
const QUIET_MS = 60_000;

const AFTER_END_MS = 12_000;

/** Time within which all sentinels notice the same thing. ms */
const REPEATED_MS = 15_000;

/** More steps than any failover has; protects memory from defects elsewhere. */
const MAX_STEPS = 150;

/** One failover of one shard, as far as it has progressed. */
export interface Failover {
  readonly id: string;
  readonly shard: number;
  /** The master being replaced, once known. */
  readonly old?: string;
  readonly promoted?: { readonly node: string; readonly at: number };
  readonly ended?: boolean;
  readonly aborted?: boolean;
  readonly result?: TimelineEvent;
  readonly steps: readonly ReportedEvent[];
  /** When the shard's next outage began. Nothing from then on belongs to this one. */
  readonly until?: number;
}

/** Whether a failover still accepts events. @param at ms since 1970 */
export function isOpen(f: Failover, at: number): boolean {
  const last = Math.max(...f.steps.map((s) => s.lastSaid));
  return (
    at < (f.until ?? Number.POSITIVE_INFINITY) &&
    at - last <= (f.result || f.ended || f.aborted ? AFTER_END_MS : QUIET_MS)
  );
}

/** Whether an event belongs to this failover rather than to another one of the same shard. */
export function belongs(f: Failover, event: TimelineEvent, history: History): boolean {
  const { part, at } = event;
  if (part && isRepeated(f, event, history)) return true;
  switch (part?.role) {
    case undefined:
      return false;
    case 'cause':
    case 'suspicion':
    case 'recovery':
      // Nodes are polled one after another, so the promotion may be seen before all nodes have reported its cause.
      return (
        part.node === f.old &&
        (!f.promoted || at - f.promoted.at < (part.role === 'suspicion' ? ROUND_MS : 0))
      );
    case 'begin': {
      if (part.isPlanned) return false;
      const isSameMaster = f.old === undefined || part.old === undefined || part.old === f.old;
      if (!f.promoted) return isSameMaster;
      // Each sentinel has its own connection, so a rival's request may be read after the leader's promotion.
      const isLate = part.old !== undefined && part.old !== f.promoted.node && at - f.promoted.at <= ROUND_MS;
      return isSameMaster && isLate;
    }
    case 'promotion':
      return f.promoted === undefined || f.promoted.node === part.node;
    case 'follows':
      // A promotion disconnects the node's own replicas. In a planned failover, the old master is one by then.
      if (event.state === 'again' && f.promoted)
        return (
          Math.abs(at - f.promoted.at) <= ROUND_MS ||
          f.steps.some(({ note }) => note.about === event.about && note.state === 'lost')
        );
      if (event.state === 'lost' && f.promoted && at - f.promoted.at > ROUND_MS) return false;
      // The return of a crashed master is a separate event. If the old master handed over, however, its becoming a
      // replica is the end of this failover.
      return part.node !== f.promoted?.node && (part.node !== f.old || !hasCause(f));
    case 'result':
      return f.result === undefined;
    case 'step':
      // Slots that come from another shard were migrated.
      return !event.moved || f.old === undefined || event.nodes.length < 2 || event.nodes[0] === f.old;
    default:
      return true;
  }
}

/**
 * Other nodes report the same thing a moment later. Such repetitions belong to the failover even if it has progressed
 * since.
 */
function isRepeated(f: Failover, event: TimelineEvent, history: History): boolean {
  const isRecent = ({ lastSaid }: ReportedEvent): boolean => event.at - lastSaid <= REPEATED_MS;
  return (
    event.kind !== 'engine' && f.steps.some((step) => isRecent(step) && history.repeats(event, step.note))
  );
}

/** Whether an event can share the line of an earlier report, which dates all who are named in it. */
export const isSameReport = ({ note, by }: ReportedEvent, event: TimelineEvent, history: History): boolean =>
  history.repeats(event, note) &&
  (event.by === undefined || by.includes(event.by) || Math.abs(event.at - note.at) <= ROUND_MS);

/** Whether an event begins another outage: the new master fails, or the old one does again after it was kept. */
export function isNextOutage(f: Failover, { part, at }: TimelineEvent): boolean {
  if (part?.role !== 'cause' || f.until !== undefined) return false;
  if (f.promoted) return part.node === f.promoted.node && at > f.promoted.at;
  return part.node === f.old && (f.aborted || f.steps.some(({ note }) => note.part?.role === 'recovery'));
}

export function withStep(f: Failover, event: TimelineEvent, history: History): Failover {
  // Shown as the headline, not as a step.
  if (event.part?.role === 'result') return { ...f, result: event };
  const same = f.steps.findIndex((step) => isSameReport(step, event, history));
  const steps = [...f.steps];
  const known = steps[same];
  if (known) steps[same] = toldAgain(known, event);
  else if (steps.length < MAX_STEPS) steps.push(reportEvent(`${f.id}.${steps.length}`, event));
  const { part } = event;
  const old = part?.role === 'begin' || part?.role === 'promotion' ? (f.old ?? part.old) : f.old;
  // Sentinels learn of a promotion only with their next INFO, so the node's own report may be earlier.
  const isFirst = part?.role === 'promotion' && event.at < (f.promoted?.at ?? Number.POSITIVE_INFINITY);
  const promoted = isFirst ? { node: part.node, at: event.at } : f.promoted;
  const ended = f.ended || part?.role === 'end';
  const aborted = f.aborted || part?.role === 'abort';
  return { ...f, steps, old, promoted, ended, aborted };
}

/** Whether an event is the beginning of a planned failover. */
export const isRequest = ({ part }: TimelineEvent): boolean =>
  part?.role === 'begin' && part.isPlanned === true;

const isPlanned = (f: Failover): boolean => f.steps.some(({ note }) => isRequest(note));

/** The states of nodes that a planned failover reports itself, and with exact times. */
const SWITCHED: readonly string[] = ['master', 'replica', 'new', 'moved'];

/** Whether a step repeats what our operation has reported. @param later the steps after it */
function isEcho(
  { note: { kind, about, state, part } }: ReportedEvent,
  later: EventGroup,
  f: Failover,
): boolean {
  // After a failure, what the nodes report shows how far it got.
  if (f.aborted) return false;
  if (!isPlanned(f)) return f.result !== undefined && state === 'master';
  if (state === 'lost') return later.some(({ note }) => note.about === about && note.state === 'new');
  return SWITCHED.includes(state) || (kind === 'sentinel' && part?.role === 'step');
}

const hasCause = (f: Failover): boolean => !isPlanned(f) && f.steps.some(({ note }) => isTrouble(note));

/** Moves a step that no log has dated to where it must have been. Nodes and sentinels are heard in any order. */
function placed(step: ReportedEvent, { promoted, steps }: Failover): ReportedEvent {
  const { note } = step;
  if (note.isExact || !promoted) return step;
  const at = (time: number): ReportedEvent => ({ ...step, note: { ...note, at: time } });
  if (note.about === 'told') return at(Math.max(note.at, promoted.at + 1));
  if (note.part?.role !== 'suspicion' || note.kind === 'sentinel') return step;
  const agreed = steps.find(
    (other) => other !== step && other.note.isExact && /^agreed /.test(other.note.about),
  );
  return at(Math.min(note.at, (agreed?.note ?? promoted).at - 1));
}

const wordsOf = (event: ReportedEvent): Pick<TimelineEntry, 'severity' | 'what' | 'details' | 'nodes'> => {
  const { severity, details, nodes } = event.note;
  return { severity, what: eventText(event), ...(details?.length && { details }), nodes };
};

const stepsSince = (at: number, steps: EventGroup): TimelineEntry['steps'] =>
  steps.map((step) => ({
    id: step.id,
    offsetMs: Math.round(step.note.at - at),
    kind: step.note.kind,
    ...wordsOf(step),
  }));

/** The failover as one entry with its steps, whose times are relative to the first one. */
export function failoverEntry(f: Failover): TimelineEntry {
  const sorted = f.steps.map((s) => placed(s, f)).sort((a, b) => a.note.at - b.note.at);
  const shown = sorted.filter((step, i) => !isEcho(step, sorted.slice(i + 1), f));
  const at = sorted[0]?.note.at ?? 0;
  const nodes = [f.old, f.promoted?.node, ...sorted.flatMap((s) => s.note.nodes)];
  return {
    id: f.id,
    at,
    resultAt: Math.round((f.result ?? f.promoted ?? sorted.at(-1)?.note)?.at ?? at),
    kind: 'failover',
    ...headline(f, sorted),
    ...(f.old && f.promoted && hasCause(f) && { takeover: { from: f.old, to: f.promoted.node } }),
    nodes: [...new Set(nodes.filter((n) => n !== undefined))],
    steps: stepsSince(at, shown),
  };
}

/** A replica became a master beside its old one, as with REPLICAOF NO ONE, and took over neither its role nor its slots. */
const isDetachment = ({ steps, old }: Failover): boolean =>
  steps.every(({ note: { part } }) =>
    part?.role === 'promotion' ? part.oldIsMaster : part?.role === 'follows' && part.node !== old,
  );

function suspicionName({ kind, about }: TimelineEvent): string {
  if (about === 'cluster') return 'CLUSTERDOWN';
  if (about.startsWith('agreed ')) return kind === 'sentinel' ? 'ODOWN' : 'FAIL';
  return kind === 'sentinel' ? 'SDOWN' : 'PFAIL';
}

function headline(f: Failover, sorted: EventGroup): { what: Text; severity: Severity } {
  if (f.result) return { what: f.result.what, severity: f.result.severity };
  const old = f.old === undefined ? undefined : nameOf(f.old);
  if (f.promoted) {
    const now = nameOf(f.promoted.node);
    const first = sorted.find(({ note }) => isTrouble(note) || note.part?.role === 'begin');
    const took = formatDuration(f.promoted.at - (first?.note ?? f.promoted).at);
    if (old === undefined) return { what: eventWords('becameMaster', now), severity: 'info' };
    // The outage began an unknown time before the servers suspected it.
    const sign = first?.note.part?.role === 'suspicion' ? suspicionName(first.note) : undefined;
    if (hasCause(f) && sign)
      return { what: eventWords('newMasterSince', old, now, took, sign), severity: 'warning' };
    if (hasCause(f)) return { what: eventWords('newMasterAfter', old, now, took), severity: 'warning' };
    if (isDetachment(f)) return { what: eventWords('detached', now, old), severity: 'warning' };
    // If its beginning was not seen, all we know is that it happened between two rounds.
    const begun = f.steps.some(({ note: event }) => event.part?.role === 'begin');
    return begun
      ? { what: eventWords('failedOverWithin', old, now, took), severity: 'info' }
      : { what: eventWords('failedOver', old, now), severity: 'info' };
  }
  const whose = old ?? eventWords('theMaster');
  return f.aborted
    ? { what: eventWords('failoverAborted', whose), severity: 'error' }
    : { what: eventWords('failoverPending', whose), severity: 'warning' };
}

/**
 * Equal events on several nodes within this time are shown as one, because the engine processes nodes one by one. ms
 */
const TOGETHER_MS = 3000;

/** A node's pings to its peers lie up to half of cluster-node-timeout apart, which is 7.5 s by default. ms */
const OPINIONS_MS = 10_000;

/** The engine's last event about an operation can arrive after its reply to us. ms */
const AFTERWARDS_MS = 3000;

/** Until then, replicas are usually connected again, and a cluster is up. ms */
const SETTLED_MS = 15_000;

const WORST: readonly Severity[] = ['error', 'warning', 'good', 'info'];

/** State of an operation that has not ended. */
export const UNDER_WAY = 'in progress';

/** The events behind one entry: a single one, an operation with its steps, or the same event on several nodes. */
export type EventGroup = readonly ReportedEvent[];

/** Whether an event is another step of an operation, or the same event on another node. */
export function belongsTo(group: EventGroup, event: TimelineEvent): boolean {
  const [first] = group;
  const { happening } = event;
  if (!first) return false;
  if (first.note.gathers?.includes('silence')) return isExplainedBy(first.note, event);
  if (first.note.topic === 'slots') return isPartOfMigration(first, event);
  if (!happening) return false;
  if (isOperation(group)) {
    const { nodes, gathers = [], state } = first.note;
    const settles = happening === 'settling';
    const isStep = settles
      ? gathers.includes('start')
      : gathers.includes(happening) && event.nodes.every((id) => nodes.includes(id));
    const pause = event.at - first.lastSaid;
    return isStep && (state === UNDER_WAY || pause <= (settles ? SETTLED_MS : AFTERWARDS_MS));
  }
  if (group.some((t) => t.note.about === event.about)) return false;
  const pause = event.at - Math.max(...group.map((t) => t.lastSaid));
  if (isOpinion(event))
    return (
      pause <= OPINIONS_MS &&
      group.every(({ note, by }) => isOpinion(note) && note.state === event.state && by.includes(event.by))
    );
  return happening !== 'settling' && first.note.happening === happening && pause <= TOGETHER_MS;
}

/** Whether one node of a cluster suspects another, or no longer does. A node that is cut off says so of every peer. */
const isOpinion = (event: TimelineEvent): event is TimelineEvent & { readonly by: string } =>
  event.kind === 'cluster' && event.by !== undefined && event.about.startsWith('seen ');

/** Whether an event is about slots that a migration moved, or says that the user's programs came through it well. */
function isPartOfMigration({ note, lastSaid }: ReportedEvent, event: TimelineEvent): boolean {
  const end = note.state === UNDER_WAY ? event.at : lastSaid;
  const { programs, severity, moved, at } = event;
  if (programs) return severity === 'good' && programs.at >= note.at && programs.at <= end;
  return moved !== undefined && at - end <= SETTLED_MS;
}

/** Whether an event says of nodes that they do not respond, when their machine does not. */
function isExplainedBy(machine: TimelineEvent, { nodes, state, at }: TimelineEvent): boolean {
  const isSilence = state === 'silent' || state === 'down';
  const isThere = nodes.length > 0 && nodes.every((id) => machine.nodes.includes(id));
  // Others take until their own time limits, and so do we if a machine loses power.
  return isSilence && isThere && Math.abs(at - machine.at) <= QUIET_MS;
}

/** Whether the group is an operation or what happened to a machine, whose own event comes first. */
export const isOperation = (group: EventGroup): boolean => group[0]?.note.gathers !== undefined;

/**
 * Combines several events into one entry with steps, whose times are relative to the first one. A single event becomes
 * an entry without steps.
 */
export function gatheredEntry(id: string, group: EventGroup): TimelineEntry {
  const sorted = [...group].sort((a, b) => a.note.at - b.note.at);
  const at = Math.round(sorted[0]?.note.at ?? 0);
  const lead = isOperation(group) ? group[0] : undefined;
  const steps = sorted.filter((t) => t !== lead);
  const [only, ...more] = steps;
  const unfolds = lead ? steps.length > 0 : more.length > 0;
  const event = lead ?? (unfolds ? undefined : only);
  const head = event
    ? wordsOf(event)
    : { severity: worst(steps), what: sameOfAll(steps), nodes: steps.flatMap((t) => t.note.nodes) };
  const drill = group.find((t) => t.note.drill)?.note.drill;
  const programs = group.find((t) => t.note.programs)?.note.programs;
  const moves = group.find((t) => t.note.moves)?.note.moves;
  const reports = { ...(drill && { drill }), ...(programs && { programs }), ...(moves && { moves }) };
  const topic = event?.note.kind === 'operation' && topicOf(event.note);
  const kind = (event ?? only)?.note.kind ?? 'engine';
  const result = lead?.note.insteadOf?.includes(UNDER_WAY) && { resultAt: Math.round(lead.lastSaid) };
  return {
    id,
    at,
    ...result,
    kind,
    ...head,
    ...reports,
    ...(topic && { topic }),
    ...(unfolds && { steps: stepsSince(at, steps) }),
  };
}

function topicOf({ topic, gathers = [] }: TimelineEvent): Topic | undefined {
  const has = (action: EngineAction): boolean => gathers.includes(action);
  if (topic) return topic;
  if (has('end') && has('start')) return 'restart';
  if (has('making')) return 'add';
  if (has('removal')) return 'remove';
  if (has('end')) return 'stop';
  if (has('pause')) return 'pause';
  return has('start') || has('unpause') ? 'start' : undefined;
}

const worst = (group: EventGroup): Severity =>
  WORST.find((severity) => group.some((t) => t.note.severity === severity)) ?? 'info';

const OF_SEVERAL: Readonly<Record<EngineAction, EventId>> = {
  making: 'severalCreated',
  removal: 'severalRemoved',
  start: 'severalStarted',
  end: 'severalExited',
  pause: 'severalPaused',
  unpause: 'severalUnpaused',
  cut: 'severalDisconnected',
  connection: 'severalReconnected',
};

/** Sums up the same event on several nodes in one sentence. */
function sameOfAll(group: EventGroup): Text {
  const all = (state: string) => group.every((t) => t.note.state === state);
  const [first] = group;
  if (first && isOpinion(first.note)) {
    const by = first.by.filter((name) => group.every((t) => t.by.includes(name)));
    const what = eventWords(all('down') ? 'severalSuspected' : 'severalBack', group.length);
    return text('{0}: {1}', nameList(by), what);
  }
  if (all('stopped')) return eventWords('severalStopped', group.length);
  if (all('signalled')) return eventWords('severalSignaled', group.length);
  return eventWords(OF_SEVERAL[first?.note.happening as EngineAction], group.length);
}
