import type { ActivityEntry, ActivityIconKind, ActivitySeverity } from '../model/activity-entry';
import { formatDuration } from '../model/format';
import { joinTexts, nameList, type Text, text } from '../model/text';
import { type ActivityEventId, activityEventText } from '../stored/event-texts';
import { ENGINE_EVENT_GRACE_MS } from '../stored/shared-entry';
import {
  type ActivityEvent,
  type ContainerAction,
  describeReportedEvent,
  isOutageEvent,
  mergeRepeatedEvent,
  nodeNameFromId,
  POLL_ROUND_TOLERANCE_MS,
  type ReportedEvent,
  toReportedEvent,
} from './activity-event';
import type { EventHistory } from './event-history';

/**
 * A failover accepts no further events when this much time has passed since its last step. Once it has ended, {@link
 * ENDED_FAILOVER_GRACE_MS} applies instead.
 */
const FAILOVER_IDLE_TIMEOUT_MS = 60_000;

const ENDED_FAILOVER_GRACE_MS = 12_000;

/** The time within which all sentinels notice the same thing. */
const REPEAT_TOLERANCE_MS = 15_000;

/** More steps than any failover has; protects memory from defects elsewhere. */
const MAX_STEPS = 150;

/** One failover of one shard, as far as it has progressed. */
export interface TrackedFailover {
  readonly id: string;
  readonly shard: number;
  /** The master being replaced, once known. */
  readonly oldMaster?: string;
  readonly promotion?: { readonly node: string; readonly at: number };
  readonly hasEnded?: boolean;
  readonly isAborted?: boolean;
  readonly resultEvent?: ActivityEvent;
  readonly impactEvent?: ActivityEvent;
  readonly steps: readonly ReportedEvent[];
  /** When the shard's next outage began. Nothing from then on belongs to this one. */
  readonly nextOutageAt?: number;
}

/** Whether a failover still accepts events. @param at ms since 1970 */
export function failoverAcceptsEvents(failover: TrackedFailover, at: number): boolean {
  const lastReportedAt = Math.max(...failover.steps.map((s) => s.lastReportedAt));
  return (
    at < (failover.nextOutageAt ?? Number.POSITIVE_INFINITY) &&
    at - lastReportedAt <=
      (failover.resultEvent || failover.hasEnded || failover.isAborted
        ? ENDED_FAILOVER_GRACE_MS
        : FAILOVER_IDLE_TIMEOUT_MS)
  );
}

/**
 * Whether an event completes a failover that we ran. On a busy machine, or while programs are still reconnecting, it
 * comes long after the last step.
 */
export function isAwaitedByOperation(
  failover: TrackedFailover,
  { failoverRole, programs, at }: ActivityEvent,
): boolean {
  const request = failover.steps.find(({ event }) => event.kind === 'operation')?.event;
  if (!request) return false;
  const { resultEvent, promotion, isAborted } = failover;
  switch (failoverRole?.role) {
    case 'result':
      return !resultEvent && !isAborted;
    case 'promotion':
      return (
        !promotion &&
        resultEvent?.nodes.at(-1) === failoverRole.node &&
        at - resultEvent.at <= FAILOVER_IDLE_TIMEOUT_MS
      );
    case 'impact':
      return programs !== undefined && programs.at <= request.at && !failover.impactEvent;
    default:
      return false;
  }
}

/** Whether an event belongs to this failover rather than to another one of the same shard. */
export function belongsToFailover(
  failover: TrackedFailover,
  event: ActivityEvent,
  history: EventHistory,
): boolean {
  const { failoverRole, at } = event;
  if (failoverRole && isRepeated(failover, event, history)) return true;
  switch (failoverRole?.role) {
    case undefined:
    case 'impact':
      return false;
    case 'cause':
    case 'suspicion':
    case 'recovery':
      // Nodes are polled one after another, so the promotion may be seen before all nodes have reported its cause.
      return (
        failoverRole.node === failover.oldMaster &&
        (!failover.promotion ||
          at - failover.promotion.at < (failoverRole.role === 'suspicion' ? POLL_ROUND_TOLERANCE_MS : 0))
      );
    case 'begin': {
      if (failoverRole.isPlanned) return false;
      const isSameMaster =
        failover.oldMaster === undefined ||
        failoverRole.oldMaster === undefined ||
        failoverRole.oldMaster === failover.oldMaster;
      if (!failover.promotion) return isSameMaster;
      // Each sentinel has its own connection, so a rival's request may be read after the leader's promotion.
      const isLateRivalRequest =
        failoverRole.oldMaster !== undefined &&
        failoverRole.oldMaster !== failover.promotion.node &&
        at - failover.promotion.at <= POLL_ROUND_TOLERANCE_MS;
      return isSameMaster && isLateRivalRequest;
    }
    case 'promotion':
      return failover.promotion === undefined || failover.promotion.node === failoverRole.node;
    case 'follows':
      // A promotion disconnects the node's own replicas. In a planned failover, the old master is one by then.
      if (event.state === 'again' && failover.promotion)
        return (
          Math.abs(at - failover.promotion.at) <= POLL_ROUND_TOLERANCE_MS ||
          failover.steps.some(
            ({ event: stepEvent }) => stepEvent.subject === event.subject && stepEvent.state === 'lost',
          )
        );
      if (
        event.state === 'lost' &&
        failover.promotion &&
        at - failover.promotion.at > POLL_ROUND_TOLERANCE_MS
      )
        return false;
      // The return of a crashed master is a separate event. If the old master handed over, however, its becoming a
      // replica is the end of this failover.
      return (
        failoverRole.node !== failover.promotion?.node &&
        (failoverRole.node !== failover.oldMaster || !isCausedByFailure(failover))
      );
    case 'result':
      return failover.resultEvent === undefined;
    case 'step':
      // Slots that come from another shard were migrated.
      return (
        !event.movedSlots ||
        failover.oldMaster === undefined ||
        event.nodes.length < 2 ||
        event.nodes[0] === failover.oldMaster
      );
    default:
      return true;
  }
}

/**
 * Other nodes report the same thing a moment later. Such repetitions belong to the failover even if it has progressed
 * since.
 */
function isRepeated(failover: TrackedFailover, event: ActivityEvent, history: EventHistory): boolean {
  const isRecent = ({ lastReportedAt }: ReportedEvent): boolean =>
    event.at - lastReportedAt <= REPEAT_TOLERANCE_MS;
  return (
    event.kind !== 'engine' &&
    failover.steps.some((step) => isRecent(step) && history.isRepeat(event, step.event))
  );
}

/** Whether an event can share the line of an earlier report. That line has one time for all the nodes that it names. */
export const canMergeWithReport = (
  { event: stepEvent, reporterNames: reporters }: ReportedEvent,
  event: ActivityEvent,
  history: EventHistory,
): boolean =>
  history.isRepeat(event, stepEvent) &&
  (event.reportedBy === undefined ||
    reporters.includes(event.reportedBy) ||
    Math.abs(event.at - stepEvent.at) <= POLL_ROUND_TOLERANCE_MS);

/** Whether an event begins another outage: the new master fails, or the old one does again after it was kept. */
export function isNextOutage(failover: TrackedFailover, { failoverRole, at }: ActivityEvent): boolean {
  if (failoverRole?.role !== 'cause' || failover.nextOutageAt !== undefined) return false;
  if (failover.promotion) return failoverRole.node === failover.promotion.node && at > failover.promotion.at;
  return (
    failoverRole.node === failover.oldMaster &&
    (failover.isAborted ||
      failover.steps.some(({ event: stepEvent }) => stepEvent.failoverRole?.role === 'recovery'))
  );
}

export function withFailoverStep(
  failover: TrackedFailover,
  event: ActivityEvent,
  history: EventHistory,
): TrackedFailover {
  // Shown as the headline, not as a step.
  if (event.failoverRole?.role === 'result') return { ...failover, resultEvent: event };
  if (event.failoverRole?.role === 'impact') return { ...failover, impactEvent: event };
  const sameIndex = failover.steps.findIndex((step) => canMergeWithReport(step, event, history));
  const steps = [...failover.steps];
  const existingStep = steps[sameIndex];
  if (existingStep) steps[sameIndex] = mergeRepeatedEvent(existingStep, event);
  else if (steps.length < MAX_STEPS) steps.push(toReportedEvent(`${failover.id}.${steps.length}`, event));
  const { failoverRole } = event;
  const oldMaster =
    failoverRole?.role === 'begin' || failoverRole?.role === 'promotion'
      ? (failover.oldMaster ?? failoverRole.oldMaster)
      : failover.oldMaster;
  // Sentinels learn of a promotion only with their next INFO, so the node's own report may be earlier.
  const isEarliestPromotion =
    failoverRole?.role === 'promotion' && event.at < (failover.promotion?.at ?? Number.POSITIVE_INFINITY);
  const promoted = isEarliestPromotion ? { node: failoverRole.node, at: event.at } : failover.promotion;
  const ended = failover.hasEnded || failoverRole?.role === 'end';
  const aborted = failover.isAborted || failoverRole?.role === 'abort';
  return { ...failover, steps, oldMaster, promotion: promoted, hasEnded: ended, isAborted: aborted };
}

/** Whether an event is the beginning of a planned failover. */
export const isFailoverRequest = ({ failoverRole }: ActivityEvent): boolean =>
  failoverRole?.role === 'begin' && failoverRole.isPlanned === true;

const isPlanned = (failover: TrackedFailover): boolean =>
  failover.steps.some(({ event: stepEvent }) => isFailoverRequest(stepEvent));

/** The states of nodes that a planned failover reports itself, and with exact times. */
const SWITCHOVER_STATES: readonly string[] = ['master', 'replica', 'new', 'moved'];

/** Whether a step repeats what our operation has reported. @param laterSteps the steps after it */
function isRedundantStep(
  { event: { kind, subject, state, failoverRole } }: ReportedEvent,
  laterSteps: EventGroup,
  failover: TrackedFailover,
): boolean {
  // After a failure, what the nodes report shows how far it got.
  if (failover.isAborted) return false;
  if (!isPlanned(failover)) return failover.resultEvent !== undefined && state === 'master';
  if (state === 'lost')
    return laterSteps.some(
      ({ event: stepEvent }) => stepEvent.subject === subject && stepEvent.state === 'new',
    );
  return SWITCHOVER_STATES.includes(state) || (kind === 'sentinel' && failoverRole?.role === 'step');
}

const isCausedByFailure = (failover: TrackedFailover): boolean =>
  !isPlanned(failover) && failover.steps.some(({ event: stepEvent }) => isOutageEvent(stepEvent));

/**
 * Moves a step that no log has dated to the time at which it must have happened. Reports of nodes and sentinels arrive
 * in any order.
 */
function withPlausibleTime(
  step: ReportedEvent,
  { promotion: promoted, steps }: TrackedFailover,
): ReportedEvent {
  const { event: stepEvent } = step;
  if (stepEvent.isTimeExact || !promoted) return step;
  const movedTo = (time: number): ReportedEvent => ({ ...step, event: { ...stepEvent, at: time } });
  if (stepEvent.subject === 'told') return movedTo(Math.max(stepEvent.at, promoted.at + 1));
  if (stepEvent.failoverRole?.role !== 'suspicion' || stepEvent.kind === 'sentinel') return step;
  const agreementStep = steps.find(
    (other) => other !== step && other.event.isTimeExact && /^agreed /.test(other.event.subject),
  );
  return movedTo(Math.min(stepEvent.at, (agreementStep?.event ?? promoted).at - 1));
}

const entryContentOf = (
  event: ReportedEvent,
): Pick<ActivityEntry, 'severity' | 'what' | 'details' | 'nodes'> => {
  const { severity, details, nodes } = event.event;
  return { severity, what: describeReportedEvent(event), ...(details?.length && { details }), nodes };
};

const toActivitySteps = (startAt: number, steps: EventGroup): ActivityEntry['steps'] =>
  steps.map((step) => ({
    id: step.id,
    offsetMs: Math.round(step.event.at - startAt),
    kind: step.event.kind,
    ...entryContentOf(step),
  }));

/** The failover as one entry with its steps, whose times are relative to the first one. */
export function failoverToActivityEntry(failover: TrackedFailover): ActivityEntry {
  const sortedSteps = failover.steps
    .map((s) => withPlausibleTime(s, failover))
    .sort((a, b) => a.event.at - b.event.at);
  const visibleSteps = sortedSteps.filter(
    (step, i) => !isRedundantStep(step, sortedSteps.slice(i + 1), failover),
  );
  const at = sortedSteps[0]?.event.at ?? 0;
  const nodes = [failover.oldMaster, failover.promotion?.node, ...sortedSteps.flatMap((s) => s.event.nodes)];
  const { resultEvent, promotion } = failover;
  const resultAt = Math.round((resultEvent ?? promotion ?? sortedSteps.at(-1)?.event)?.at ?? at);
  const effectAt = Math.round((resultEvent && effectTimeOf(sortedSteps)) ?? resultAt);
  return {
    id: failover.id,
    at,
    resultAt,
    ...(effectAt < resultAt && { effectAt }),
    kind: 'failover',
    ...withProgramImpact(failoverHeadline(failover, sortedSteps), failover),
    ...(failover.oldMaster &&
      failover.promotion &&
      isCausedByFailure(failover) && { takeover: { from: failover.oldMaster, to: failover.promotion.node } }),
    nodes: [...new Set(nodes.filter((n) => n !== undefined))],
    steps: toActivitySteps(at, visibleSteps),
  };
}

/** When a failover that we ran took effect. Unless a log has dated the promotion, only its request is sure to be no later. */
function effectTimeOf(sortedSteps: EventGroup): number | undefined {
  const events = sortedSteps.map(({ event }) => event);
  const promotion = events.find(
    ({ failoverRole, isTimeExact }) => isTimeExact && failoverRole?.role === 'promotion',
  );
  return (promotion ?? events.find(({ kind }) => kind === 'operation'))?.at;
}

/** That programs came through well is a detail. That one did not belongs in the headline. */
function withProgramImpact(
  { what, severity }: Pick<ActivityEntry, 'what' | 'severity'>,
  { impactEvent, resultEvent }: TrackedFailover,
): Pick<ActivityEntry, 'what' | 'severity' | 'details' | 'programs'> {
  if (impactEvent?.failoverRole?.role !== 'impact') return { what, severity };
  const { programs, failoverRole } = impactEvent;
  if (impactEvent.severity === 'good' || !resultEvent)
    return { what, severity, details: [failoverRole.summary], programs };
  return { what: joinTexts([what, failoverRole.summary], ' '), severity: 'warning', programs };
}

/** A replica became a master beside its old one, as with REPLICAOF NO ONE, and took over neither its role nor its slots. */
const isDetachment = ({ steps, oldMaster }: TrackedFailover): boolean =>
  steps.every(({ event: { failoverRole } }) =>
    failoverRole?.role === 'promotion'
      ? failoverRole.isOldMasterStillMaster
      : failoverRole?.role === 'follows' && failoverRole.node !== oldMaster,
  );

function suspicionName({ kind, subject }: ActivityEvent): string {
  if (subject === 'cluster') return 'CLUSTERDOWN';
  if (subject.startsWith('agreed ')) return kind === 'sentinel' ? 'ODOWN' : 'FAIL';
  return kind === 'sentinel' ? 'SDOWN' : 'PFAIL';
}

function failoverHeadline(
  failover: TrackedFailover,
  sortedSteps: EventGroup,
): { what: Text; severity: ActivitySeverity } {
  if (failover.resultEvent)
    return { what: failover.resultEvent.what, severity: failover.resultEvent.severity };
  const oldName = failover.oldMaster === undefined ? undefined : nodeNameFromId(failover.oldMaster);
  if (failover.promotion) {
    const newName = nodeNameFromId(failover.promotion.node);
    const firstStep = sortedSteps.find(
      ({ event: stepEvent }) => isOutageEvent(stepEvent) || stepEvent.failoverRole?.role === 'begin',
    );
    const durationMs = failover.promotion.at - (firstStep?.event ?? failover.promotion).at;
    const duration = formatDuration(durationMs);
    if (oldName === undefined) return { what: activityEventText('becameMaster', newName), severity: 'info' };
    // The outage began before the servers suspected it.
    if (isCausedByFailure(failover) && firstStep?.event.failoverRole?.role === 'suspicion') {
      const { detectionMs } = firstStep.event.failoverRole;
      const what = detectionMs
        ? activityEventText(
            'newMasterAfterAbout',
            oldName,
            newName,
            formatDuration(detectionMs + durationMs),
            formatDuration(detectionMs),
          )
        : activityEventText('newMasterSince', oldName, newName, duration, suspicionName(firstStep.event));
      return { what, severity: 'warning' };
    }
    if (isCausedByFailure(failover))
      return { what: activityEventText('newMasterAfter', oldName, newName, duration), severity: 'warning' };
    if (isDetachment(failover))
      return { what: activityEventText('detached', newName, oldName), severity: 'warning' };
    // If its beginning was not seen, all we know is that it happened between two rounds.
    const hasBeginEvent = failover.steps.some(({ event }) => event.failoverRole?.role === 'begin');
    return hasBeginEvent
      ? { what: activityEventText('failedOverWithin', oldName, newName, duration), severity: 'info' }
      : { what: activityEventText('failedOver', oldName, newName), severity: 'info' };
  }
  const masterName = oldName ?? activityEventText('theMaster');
  return failover.isAborted
    ? { what: activityEventText('failoverAborted', masterName), severity: 'error' }
    : { what: activityEventText('failoverPending', masterName), severity: 'warning' };
}

/** Equal events on several nodes within this time are shown as one, because the engine processes nodes one by one. */
const SAME_EVENT_TOLERANCE_MS = 3000;

/** A node's pings to its peers lie up to half of cluster-node-timeout apart, which is 7.5 s by default. */
const SUSPICION_TOLERANCE_MS = 10_000;

/** Within this time, replicas are usually connected again, and a cluster is up. */
const SETTLING_GRACE_MS = 15_000;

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
  // Other nodes notice only after their own timeouts, and so do we if a machine loses power.
  return isUnresponsive && isOnMachine && Math.abs(at - machineEvent.at) <= FAILOVER_IDLE_TIMEOUT_MS;
}

/** Whether the group is an operation or what happened to a machine, whose own event comes first. */
export const isOperationGroup = (group: EventGroup): boolean =>
  group[0]?.event.actionsShownAsSteps !== undefined;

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
