import type { ActivityEntry, ActivityIconKind, ActivitySeverity } from '../model/activity-entry';
import { nameList, type Text, text } from '../model/text';
import { type ActivityEventId, activityEventText } from '../stored/event-texts';
import { ENGINE_EVENT_GRACE_MS } from '../stored/shared-entry';
import {
  type ActivityEvent,
  type ContainerAction,
  describeReportedEvent,
  type ReportedEvent,
} from './activity-event';

/** Equal events on several nodes within this time are shown as one, because the engine processes nodes one by one. */
const SAME_EVENT_TOLERANCE_MS = 3000;

/** A node's pings to its peers lie up to half of cluster-node-timeout apart, which is 7.5 s by default. */
const SUSPICION_TOLERANCE_MS = 10_000;

/** Within this time, replicas are usually connected again, and a cluster is up. */
const SETTLING_GRACE_MS = 15_000;

/** Other nodes notice a lost machine only after their own timeouts, and so do we if it loses power. */
const MACHINE_LOSS_TOLERANCE_MS = 60_000;

const SEVERITIES_WORST_FIRST: readonly ActivitySeverity[] = ['error', 'warning', 'good', 'info'];

/** State of an operation that has not ended. */
export const IN_PROGRESS_STATE = 'in progress';

/** The events behind one entry: a single one, an operation with its steps, or the same event on several nodes. */
export type EventGroup = readonly ReportedEvent[];

/** Whether an event is another step of an operation, or the same event on another node. */
export function belongsToEventGroup(group: EventGroup, event: ActivityEvent): boolean {
  const [first] = group;
  const { groupingAction } = event;
  if (!first) return false;
  if (first.event.actionsShownAsSteps?.includes('silence')) return isCausedByMachine(first.event, event);
  if (first.event.topic === 'slots') return isPartOfMigration(first, event);
  if (event.movedSlots && first.event.actionsShownAsSteps?.includes('slotMove'))
    return isPartOfMigration(first, event);
  if (!groupingAction) return false;
  if (isOperationGroup(group)) {
    const { nodes, actionsShownAsSteps: stepActions = [], state } = first.event;
    const isSettling = groupingAction === 'settling';
    const isStep = isSettling
      ? stepActions.includes('start')
      : stepActions.includes(groupingAction) && event.nodes.every((id) => nodes.includes(id));
    const gapMs = event.at - first.lastReportedAt;
    return (
      isStep &&
      (state === IN_PROGRESS_STATE || gapMs <= (isSettling ? SETTLING_GRACE_MS : ENGINE_EVENT_GRACE_MS))
    );
  }
  if (group.some((t) => t.event.subject === event.subject)) return false;
  const sinceLastReportMs = event.at - Math.max(...group.map((t) => t.lastReportedAt));
  if (isPeerSuspicionEvent(event))
    return (
      sinceLastReportMs <= SUSPICION_TOLERANCE_MS &&
      group.every(
        ({ event: stepEvent, reporterNames: reporters }) =>
          isPeerSuspicionEvent(stepEvent) &&
          stepEvent.state === event.state &&
          reporters.includes(event.reportedBy),
      )
    );
  return (
    groupingAction !== 'settling' &&
    first.event.groupingAction === groupingAction &&
    sinceLastReportMs <= SAME_EVENT_TOLERANCE_MS
  );
}

/** Whether one node of a cluster suspects another, or no longer does. A node that is cut off says so of every peer. */
const isPeerSuspicionEvent = (
  event: ActivityEvent,
): event is ActivityEvent & { readonly reportedBy: string } =>
  event.kind === 'cluster' && event.reportedBy !== undefined && event.subject.startsWith('seen ');

/** Whether an event is about slots that a migration moved, or says that the user's programs came through it well. */
function isPartOfMigration(
  { event: stepEvent, lastReportedAt }: ReportedEvent,
  event: ActivityEvent,
): boolean {
  const end = stepEvent.state === IN_PROGRESS_STATE ? event.at : lastReportedAt;
  const { programs, severity, movedSlots, at } = event;
  if (programs) return severity === 'good' && programs.at >= stepEvent.at && programs.at <= end;
  return movedSlots !== undefined && at - end <= SETTLING_GRACE_MS;
}

/** Whether an event says of nodes that they do not respond, when their machine does not. */
function isCausedByMachine(machineEvent: ActivityEvent, { nodes, state, at }: ActivityEvent): boolean {
  const isUnresponsive = state === 'silent' || state === 'down';
  const isOnMachine = nodes.length > 0 && nodes.every((id) => machineEvent.nodes.includes(id));
  return isUnresponsive && isOnMachine && Math.abs(at - machineEvent.at) <= MACHINE_LOSS_TOLERANCE_MS;
}

/** Whether the group is an operation or what happened to a machine, whose own event comes first. */
export const isOperationGroup = (group: EventGroup): boolean =>
  group[0]?.event.actionsShownAsSteps !== undefined;

export const entryContentOf = (
  event: ReportedEvent,
): Pick<ActivityEntry, 'severity' | 'what' | 'details' | 'nodes'> => {
  const { severity, details, nodes } = event.event;
  return { severity, what: describeReportedEvent(event), ...(details?.length && { details }), nodes };
};

export const toActivitySteps = (startAt: number, steps: EventGroup): ActivityEntry['steps'] =>
  steps.map((step) => ({
    id: step.id,
    offsetMs: Math.round(step.event.at - startAt),
    kind: step.event.kind,
    ...entryContentOf(step),
  }));

/**
 * Combines several events into one entry with steps, whose times are relative to the first one. A single event becomes
 * an entry without steps.
 */
export function eventGroupToActivityEntry(id: string, group: EventGroup): ActivityEntry {
  const sortedSteps = [...group].sort((a, b) => a.event.at - b.event.at);
  const at = Math.round(sortedSteps[0]?.event.at ?? 0);
  const leadEvent = isOperationGroup(group) ? group[0] : undefined;
  const steps = sortedSteps.filter((t) => t !== leadEvent);
  const [firstStep, ...otherSteps] = steps;
  const hasSteps = leadEvent ? steps.length > 0 : otherSteps.length > 0;
  const event = leadEvent ?? (hasSteps ? undefined : firstStep);
  const content = event
    ? entryContentOf(event)
    : {
        severity: worstSeverity(steps),
        what: describeGroup(steps),
        nodes: steps.flatMap((t) => t.event.nodes),
      };
  const drill = group.find((t) => t.event.drill)?.event.drill;
  const programs = group.find((t) => t.event.programs)?.event.programs;
  const moves = group.find((t) => t.event.moves)?.event.moves;
  const reports = { ...(drill && { drill }), ...(programs && { programs }), ...(moves && { moves }) };
  const topic = event?.event.kind === 'operation' && topicOf(event.event);
  const kind = (event ?? firstStep)?.event.kind ?? 'engine';
  const result = leadEvent?.event.replacesStates?.includes(IN_PROGRESS_STATE) && {
    resultAt: Math.round(leadEvent.lastReportedAt),
  };
  return {
    id,
    at,
    ...result,
    kind,
    ...content,
    ...reports,
    ...(topic && { topic }),
    ...(hasSteps && { steps: toActivitySteps(at, steps) }),
  };
}

function topicOf({
  topic,
  actionsShownAsSteps: stepActions = [],
}: ActivityEvent): ActivityIconKind | undefined {
  const includesAction = (action: ContainerAction): boolean => stepActions.includes(action);
  if (topic) return topic;
  if (includesAction('end') && includesAction('start')) return 'restart';
  if (includesAction('making')) return 'add';
  if (includesAction('removal')) return 'remove';
  if (includesAction('end')) return 'stop';
  if (includesAction('pause')) return 'pause';
  return includesAction('start') || includesAction('unpause') ? 'start' : undefined;
}

const worstSeverity = (group: EventGroup): ActivitySeverity =>
  SEVERITIES_WORST_FIRST.find((severity) => group.some((t) => t.event.severity === severity)) ?? 'info';

const GROUP_EVENT_BY_ACTION: Readonly<Record<ContainerAction, ActivityEventId>> = {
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
function describeGroup(group: EventGroup): Text {
  const allHaveState = (state: string) => group.every((t) => t.event.state === state);
  const [first] = group;
  if (first && isPeerSuspicionEvent(first.event)) {
    const reporters = first.reporterNames.filter((name) =>
      group.every((t) => t.reporterNames.includes(name)),
    );
    const what = activityEventText(allHaveState('down') ? 'severalSuspected' : 'severalBack', group.length);
    return text('{0}: {1}', nameList(reporters), what);
  }
  if (allHaveState('stopped')) return activityEventText('severalStopped', group.length);
  if (allHaveState('signalled')) return activityEventText('severalSignaled', group.length);
  return activityEventText(
    GROUP_EVENT_BY_ACTION[first?.event.groupingAction as ContainerAction],
    group.length,
  );
}
