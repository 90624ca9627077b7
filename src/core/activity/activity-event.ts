import type { ActivityEntry, ActivityIconKind, ActivityKind } from '../model/activity-entry';
import { formatCount } from '../model/format';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { countSlots, formatSlots, mergeSlotRanges, type SlotRange } from '../model/slot-ranges';
import type { TopologySnapshot } from '../model/snapshot';
import { nameList, type Text } from '../model/text';
import { activityEventText, withReporters } from '../stored/event-texts';

/**
 * The role an event plays in a shard's failover. Failovers are assembled from all sources: the cause from the engine,
 * the rest from sentinels and nodes.
 */
export type FailoverEventRole = { readonly shard: number } & (
  | {
      readonly role: 'cause' | 'suspicion' | 'recovery';
      readonly node: string;
      /** How long the node had to be silent before it was suspected. */
      readonly detectionMs?: number | undefined;
    }
  /** The failover begins. `oldMaster`: the master being replaced. `isPlanned`: it works, and hands over on request. */
  | { readonly role: 'begin'; readonly oldMaster: string | undefined; readonly isPlanned?: boolean }
  | { readonly role: 'step' | 'end' | 'abort' }
  | {
      readonly role: 'promotion';
      readonly node: string;
      readonly oldMaster: string | undefined;
      /** The old master still answered as master. */
      readonly isOldMasterStillMaster?: boolean;
      /** The node was not polled for a while, so only its log can tell when this happened. */
      readonly isAfterPollGap?: boolean;
    }
  | { readonly role: 'follows'; readonly node: string }
  /** The outcome, as worded by the operation that ran the failover. */
  | { readonly role: 'result' }
  /** How the user's programs came through a failover that we ran. */
  | { readonly role: 'impact'; readonly summary: Text }
);

/** Whether an event shows that a node is out of service. */
export const isOutageEvent = ({ failoverRole }: ActivityEvent): boolean =>
  failoverRole?.role === 'cause' || failoverRole?.role === 'suspicion';

/** Changes seen in the same polling round count as simultaneous. */
export const POLL_ROUND_TOLERANCE_MS = 2000;

/** The kinds of thing that can happen to a container. */
export type ContainerAction =
  'making' | 'removal' | 'start' | 'end' | 'pause' | 'unpause' | 'cut' | 'connection';

/** The sources that can be asked to explain an event. Nothing here rejects. */
export interface EventExplanationSources {
  /**
   * The end of a node's log, with times on our clock. Undefined if it has none that we can read.
   * @param isComplete if not, it is read again for a moment
   */
  readonly readLog: (
    nodeId: string,
    isComplete?: (log: readonly ServerLogEntry[]) => boolean,
  ) => Promise<readonly ServerLogEntry[] | undefined>;
  readonly readSetting: (nodeId: string, name: string) => Promise<string | undefined>;
  /** The event's topology as it is now. */
  readonly latestSnapshot: () => TopologySnapshot | undefined;
}

/** One observation from one source, before it is merged with equal ones. */
export interface ActivityEvent
  extends Pick<ActivityEntry, 'severity' | 'what' | 'details' | 'nodes' | 'drill' | 'programs' | 'moves'> {
  /** ms since 1970. Unless it is exact, this is when it was noticed, and it may have happened earlier. */
  readonly at: number;
  /** Whether `at` comes from the engine or from a server's log. */
  readonly isTimeExact?: boolean;
  /** The log line that tells when the event happened: the first matching line of that node, from `since` on. */
  readonly logMatcher?: { readonly node: string; readonly line: RegExp | string; readonly since: number };
  /**
   * Called once the event has its time. Returns the events to record in its place: the same one with more details, or
   * none.
   */
  readonly explain?: (
    event: ActivityEvent,
    sources: EventExplanationSources,
  ) => Promise<readonly ActivityEvent[]>;
  readonly kind: Exclude<ActivityKind, 'failover'>;
  /** The subject, followed by its new state. Events with the same subject and state are merged. */
  readonly subject: string;
  readonly state: string;
  /** Name of the node that reports it. If several report the same, all are named. */
  readonly reportedBy?: string;
  /** How many sentinels the topology has, if one of them reports it. */
  readonly sentinelCount?: number;
  /** Earlier states of the same subject that this event replaces because it is more precise. */
  readonly replacesStates?: readonly string[];
  /** Slots that moved between two nodes. Merged events add them up. */
  readonly movedSlots?: readonly SlotRange[];
  readonly failoverRole?: FailoverEventRole;
  /**
   * Events with the same action on several nodes at about the same time are combined. `settling`: something that nodes
   * also report after every start, such as that their replicas are connected.
   */
  readonly groupingAction?: ContainerAction | 'settling';
  /**
   * Set for operations: while one runs, these actions on its nodes become its steps. With `slotMove`, so do all slots
   * that change owner. Also set for what happens to a machine, where `silence` stands for reports that its nodes do not
   * respond.
   */
  readonly actionsShownAsSteps?: readonly (ContainerAction | 'slotMove' | 'silence')[];
  /** Only needed if it does not follow from `actionsShownAsSteps`. With `slots`, slots that change owner become steps. */
  readonly topic?: ActivityIconKind;
}

/** Extracts the node's name from its id (`<topology id>/<node name>`). */
export function nodeNameFromId(nodeId: string): string {
  return nodeId.slice(nodeId.indexOf('/') + 1);
}

/** A subject with its new state, as other windows would observe it too. */
export const subjectAndStateKeyOf = ({ subject, state }: ActivityEvent): string => `${subject} ${state}`;

/** An event with the names of all nodes that reported it. */
export interface ReportedEvent {
  readonly id: string;
  readonly event: ActivityEvent;
  readonly reporterNames: readonly string[];
  /** When it was last reported, ms since 1970. */
  readonly lastReportedAt: number;
}

export function toReportedEvent(id: string, event: ActivityEvent): ReportedEvent {
  return {
    id,
    event,
    reporterNames: event.reportedBy === undefined ? [] : [event.reportedBy],
    lastReportedAt: event.at,
  };
}

/** Merges a repeated report, from another node or about more slots. */
export function mergeRepeatedEvent(previous: ReportedEvent, event: ActivityEvent): ReportedEvent {
  const reporters =
    event.reportedBy === undefined || previous.reporterNames.includes(event.reportedBy)
      ? previous.reporterNames
      : [...previous.reporterNames, event.reportedBy];
  const { at, isTimeExact = false } = event;
  // The earliest report does not always arrive first.
  const isEarlier = at < previous.event.at;
  const moved = event.movedSlots && mergeSlotRanges(previous.event.movedSlots ?? [], event.movedSlots);
  // A replica's own report says how it caught up, which that of a sentinel does not.
  const explanation = event.details &&
    !previous.event.details && { kind: event.kind, what: event.what, details: event.details };
  const merged = {
    ...previous.event,
    ...explanation,
    ...(moved && { movedSlots: moved }),
    ...(isEarlier && { at, isTimeExact }),
  };
  return {
    ...previous,
    event: merged,
    reporterNames: reporters,
    lastReportedAt: Math.max(previous.lastReportedAt, event.at),
  };
}

/** Replaces an event with a more precise one. Keeps the original time if it started a failover or an operation. */
export function replaceWithPreciseEvent(previous: ReportedEvent, event: ActivityEvent): ReportedEvent {
  const { failoverRole, actionsShownAsSteps: stepActions } = previous.event;
  const at = failoverRole || stepActions ? previous.event.at : event.at;
  return {
    ...previous,
    event: { ...event, at, ...(stepActions && { actionsShownAsSteps: stepActions }) },
    lastReportedAt: event.at,
  };
}

export function describeReportedEvent({ event, reporterNames: reporters }: ReportedEvent): Text {
  const what = event.movedSlots
    ? activityEventText(
        'slotsMoved',
        event.what,
        formatCount(countSlots(event.movedSlots)),
        formatSlots(event.movedSlots),
      )
    : event.what;
  if (reporters.length === 0) return what;
  const isByAll = reporters.length > 1 && reporters.length === event.sentinelCount;
  return withReporters(isByAll ? activityEventText('allSentinels') : nameList(reporters), what);
}
