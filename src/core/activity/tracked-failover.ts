import type { ActivityEntry, ActivitySeverity } from '../model/activity-entry';
import { formatDuration } from '../model/format';
import { joinTexts, type Text } from '../model/text';
import { activityEventText } from '../stored/event-texts';
import {
  type ActivityEvent,
  isOutageEvent,
  mergeRepeatedEvent,
  nodeNameFromId,
  POLL_ROUND_TOLERANCE_MS,
  type ReportedEvent,
  toReportedEvent,
} from './activity-event';
import type { EventHistory } from './event-history';
import { type EventGroup, toActivitySteps } from './grouped-events';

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
