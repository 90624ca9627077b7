import type {
  ClientProgramIdentity,
  ClientProgramImpact,
  RefusedCommands,
} from '../../../core/model/observed/program-impact';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ProgramEvidence, WaitingCommand, WorkloadEvidence } from '../evidence';
import { judgeProgram } from '../judge';
import { programIdentityKey, programKeyWithoutLibrary } from '../program-identity';
import { MIN_NOTICEABLE_OUTAGE_MS, wasProgramActive } from '../program-impact';
import { SUBSCRIBER_CONNECTION_GROUP } from '../workloads/connection-activity';
import { type DroppedWrites, READ_AFTER_CLOSE_DURATION_MS } from '../workloads/dropped-writes';
import { SAMPLE_GAP_TOLERANCE_MS } from '../workloads/node-sample';
import type { CommandStatsTrackers } from './command-stats-trackers';
import {
  type JoinedProgramRecord,
  joinRecordsAcrossServerVersions,
  mayContinueUnderOtherIdentity,
} from './mixed-versions';
import type { ConnectionsLeftLookup } from './monitor-trackers';
import { ProgramRecord, type RefusedSpan, type SampledProgramLog, type ServedSpan } from './program-log';
import {
  countMissingConnections,
  countMissingConsumers,
  didNodeServeBeforeEvent,
  hasMovedToOtherNode,
  type ObservationPeriod,
  PROGRAM_GONE_TIMEOUT_MS,
  type SampledWorkload,
  sampledWorkloadsOf,
} from './sampled-workloads';

/** A program whose commands were refused this recently is still trying. */
const MAX_REFUSAL_AGE_MS = 5000;

/** Returns the evidence that the samples give for each program. */
export function evidenceFromSamples(
  { records, trackers }: SampledProgramLog,
  droppedWrites: readonly DroppedWrites[],
  period: ObservationPeriod,
): ProgramEvidence[] {
  const recordsByKey = new Map(records.map((record) => [programIdentityKey(record.program), record]));
  for (const { program } of droppedWrites)
    getOrCreate(recordsByKey, programIdentityKey(program), () => ({
      ...new ProgramRecord(program),
      peakConnections: 1,
    }));
  const evidence = joinRecordsAcrossServerVersions([...recordsByKey.values()], period).map((record) =>
    programEvidenceOf(record, trackers, droppedWrites, period),
  );
  return evidence.filter(
    (one) =>
      wasProgramActive(judgeProgram(one, period)) ||
      !(
        isAuxiliaryClient(one.facts) ||
        evidence.some((other) => isIncompleteIdentityOf(one.facts, other.facts))
      ),
  );
}

/**
 * Whether connections are no program of their own: a health check, one that has only just been opened, or one over
 * which Lettuce follows the topology.
 */
const isAuxiliaryClient = ({ name, library }: ClientProgramIdentity): boolean =>
  (name === '' && library === '') || name.startsWith('lettuce#');

/** On a busy server, a connection can be listed when it has sent its name, but not yet its library and version. */
const isIncompleteIdentityOf = (
  identity: ClientProgramIdentity,
  fullIdentity: ClientProgramIdentity,
): boolean =>
  programKeyWithoutLibrary(identity) === programKeyWithoutLibrary(fullIdentity) &&
  identity.library !== fullIdentity.library &&
  (identity.library === '' || fullIdentity.library.split(' ').includes(identity.library));

/** How long a program must be served to count as steady: longer than the commands of its start take. */
const MIN_STEADY_DURATION_MS = 1500;

/** Whether a program has been served for a while without a break, or at three separate times. */
export const isProgramServedSteadily = ({ servedSpans }: ProgramRecord): boolean =>
  servedSpans.some(
    ({ node, connectionGroup, from, to }) =>
      to - from >= MIN_STEADY_DURATION_MS ||
      servedSpans.filter((span) => span.node === node && span.connectionGroup === connectionGroup).length >=
        3,
  );

/** A workload of a program, with its longest outage. */
type WorkloadWithOutage = SampledWorkload &
  ReturnType<typeof findLongestOutage> & {
    /** The master that the part had not left when its time was up. */
    readonly stuckOnOldMaster: string | undefined;
    /** How many fewer connections the part has than before. */
    readonly missingConnections: number;
  };

function toWorkloadWithOutage(
  { baselineRateByNode }: JoinedProgramRecord,
  workload: SampledWorkload,
  period: ObservationPeriod,
): WorkloadWithOutage {
  const rate = [...baselineRateByNode].reduce(
    (sum, [node, one]) => sum + (workload.coversNode(node) ? one : 0),
    0,
  );
  const averageGapMs = rate > 0 && workload.connectionGroup !== SUBSCRIBER_CONNECTION_GROUP ? 1000 / rate : 0;
  const stuckOnMaster = period.absentMasters?.find(
    (one) =>
      didNodeServeBeforeEvent(workload.servedSpans, one.node, period) &&
      !hasMovedToOtherNode(workload, period, one),
  );
  return {
    ...workload,
    ...findLongestOutage(spansWithoutFailures(workload, period), averageGapMs, period),
    stuckOnOldMaster: stuckOnMaster?.node,
    missingConnections: countMissingConnections(workload, period),
  };
}

/** Whether a program that worked with a failed master had not moved with all its connections by then. */
const wasStillReconnecting = (
  record: JoinedProgramRecord,
  parts: readonly WorkloadWithOutage[],
  period: ObservationPeriod,
  until: number,
): boolean =>
  (period.faultedMasters ?? []).some((node) =>
    parts.some(
      (part) =>
        didNodeServeBeforeEvent(part.servedSpans, node, period) &&
        (!hasMovedToOtherNode(part, period, { node, until }) ||
          part.missingConnections > 0 ||
          countMissingConsumers(record, { ...period, until }) > 0),
    ),
  );

function programEvidenceOf(
  record: JoinedProgramRecord,
  trackers: CommandStatsTrackers,
  droppedWrites: readonly DroppedWrites[],
  period: ObservationPeriod,
): ProgramEvidence {
  const { faultAt: at, until, absentMasters = [] } = period;
  const programKeys = record.listedIdentities.map(programIdentityKey);
  const parts = sampledWorkloadsOf(record, period).map((workload) =>
    toWorkloadWithOutage(record, workload, period),
  );
  const connectionLevelOn: ConnectionsLeftLookup = (shard) => {
    const shardParts = parts.filter((one) => shard === undefined || one.shard === shard);
    const isServed = ({ to }: ServedSpan): boolean => to >= trackers.recoveredAt;
    if (!shardParts.some(({ isOver, servedSpans }) => isOver && servedSpans.some(isServed))) return undefined;
    return shardParts.some(({ missingConnections }) => missingConnections > 0) ? 'fewer' : 'all';
  };
  const commandEvidence = trackers.evidence(
    { identityKeys: programKeys, connectionsLeftOnShard: connectionLevelOn },
    until,
  );
  const programDroppedWrites = droppedWrites.filter(({ program }) =>
    programKeys.includes(programIdentityKey(program)),
  );
  const refusals = record.refusedSpans.filter(({ to }) => to >= at);
  const findLastingRefusal = (kind: RefusedSpan['kind']): RefusedSpan | undefined =>
    refusals.findLast(
      (span) => span.kind === kind && beganAfterEvent(span, period) && isRefusalOngoing(span, period),
    );
  // The program sends so seldom that not even the whole fault shows as a break.
  const isTooRare =
    parts.every(({ forMs }) => forMs === 0) && parts.some(({ stuckOnOldMaster }) => stuckOnOldMaster);
  const isRecovered = parts.length > 0 && !isTooRare && parts.every(({ isOver }) => isOver);
  const recentRefusal = refusals.findLast(
    ({ to, kind }) => kind !== 'doubtful' && until - to <= MAX_REFUSAL_AGE_MS,
  );
  const lastingFailure = parts.every(({ isOver }) => isOver) ? findLastingRefusal('failing') : undefined;
  // A program that was listed under several identities has reconnected, however short the break was.
  const reconnectedParts = parts.filter(({ forMs }) => forMs > 0 || record.listedIdentities.length > 1);
  const missingConnections = reconnectedParts.reduce(
    (sum, { missingConnections }) => sum + missingConnections,
    0,
  );
  const missingConsumerCount = countMissingConsumers(record, period);
  const suspectedError = findLastingRefusal('doubtful')?.code;
  const strandedParts = parts.filter(({ stuckOnOldMaster, forMs }) => stuckOnOldMaster && forMs > 0);
  const isStillReconnecting = wasStillReconnecting(record, parts, period, until);
  return {
    facts: {
      ...record.program,
      connections: record.peakConnections,
      perSecond: commandRateBefore(record, at),
      refusals: [...sumRefusals(refusals), ...commandEvidence.refusals],
      ...countLostWrites(record, programDroppedWrites, period),
      ...(isRecovered && missingConnections > 0 && { missingConnections }),
      ...(isRecovered && commandEvidence.lacksKeyPatterns && { withoutKeys: true }),
      ...(isRecovered && missingConsumerCount > 0 && { missingConsumers: missingConsumerCount }),
      ...(isRecovered && suspectedError && { suspectedError }),
    },
    workloadEvidence: [
      ...(isTooRare ? [] : parts.toSorted((a, b) => b.forMs - a.forMs)).map((part) =>
        partEvidence(record, part, recentRefusal),
      ),
      // The program may have been idle before, or have used another shard.
      ...(lastingFailure && until - lastingFailure.from > PROGRAM_GONE_TIMEOUT_MS
        ? [refusedWorkloadEvidence(lastingFailure)]
        : []),
      ...commandEvidence.workloadEvidence,
    ],
    waitingCommands: [],
    newCommandLabels: commandEvidence.newCommandLabels,
    stateAtFaultEnd:
      absentMasters.length > 0
        ? {
            workloadEvidence: record.listedIdentities.flatMap(
              (one) => period.workloadsAtFaultEnd?.get(programIdentityKey(one)) ?? [],
            ),
            // Errors that only the new master can have given show that the program had reached it.
            waitingCommands: strandedParts
              .filter(
                ({ shard }) =>
                  !commandEvidence.workloadEvidence.some(
                    (one) => one.shard === shard && one.error && one.isCertain,
                  ),
              )
              .flatMap((part) => inferWaits(record, part, period)),
          }
        : undefined,
    longestIdleMs: Math.max(0, ...parts.map(({ pauseMs }) => pauseMs)),
    mayHaveOtherIdentity: mayContinueUnderOtherIdentity(record, period),
    mayBeReconnecting: isStillReconnecting,
    mayReadOldConnection:
      !isStillReconnecting &&
      wasStillReconnecting(record, parts, period, until - READ_AFTER_CLOSE_DURATION_MS),
    mayHaveWrittenTo: (node) =>
      parts.some(
        ({ connectionGroup, servedSpans }) =>
          connectionGroup !== SUBSCRIBER_CONNECTION_GROUP &&
          didNodeServeBeforeEvent(servedSpans, node, period),
      ),
  };
}

/** Samples show that connections are served, but not with what. */
const UNLABELED_WORKLOAD = { label: undefined, isCertain: true, hasClientMoved: false } as const;

/** @param refusal the error that the program still gets, if any */
function partEvidence(
  { connectionCountByNode: connections }: JoinedProgramRecord,
  part: WorkloadWithOutage,
  refusal: RefusedSpan | undefined,
): WorkloadEvidence {
  const { isOver, from, forMs, node, shard, coversNode } = part;
  return {
    ...UNLABELED_WORKLOAD,
    kind: part.connectionGroup === SUBSCRIBER_CONNECTION_GROUP ? 'subscription' : 'command',
    shard,
    node,
    // A break is only open once it is longer than usual.
    baseline: { perSecond: 0, stoppedAfterMs: 0 },
    servedSinceRecovery: isOver ? 'regularly' : 'never',
    unservedMs: isOver ? 0 : forMs,
    missedSince: from,
    hasFailedSinceServed: !isOver,
    error: refusal && !isOver ? { node: refusal.node, code: refusal.code, recurrence: 'last' } : undefined,
    longestOutage: { from, ms: isOver ? forMs : 0 },
    connectedTo: [...connections.keys()].find(coversNode),
  };
}

const refusedWorkloadEvidence = ({ node, code, from }: RefusedSpan): WorkloadEvidence => ({
  ...UNLABELED_WORKLOAD,
  kind: 'command',
  shard: undefined,
  node,
  baseline: undefined,
  servedSinceRecovery: 'never',
  unservedMs: 0,
  missedSince: from,
  hasFailedSinceServed: true,
  error: { node, code, recurrence: 'lasting' },
  longestOutage: { from, ms: 0 },
  connectedTo: node,
});

/**
 * A master that has failed cannot be asked, so the waits are inferred from what the part's connections did there
 * before.
 */
function inferWaits(
  { blockingPeriodByConnection }: JoinedProgramRecord,
  part: WorkloadWithOutage,
  { faultAt: at }: ObservationPeriod,
): WaitingCommand[] {
  const { stuckOnOldMaster: node, from: since, servedSpans } = part;
  const wait = { on: 'oldMaster', node, since, continuesOnOtherConnections: false } as const;
  if (part.connectionGroup === SUBSCRIBER_CONNECTION_GROUP) return [{ ...wait, kind: 'subscription' }];
  const blockedCount = [...blockingPeriodByConnection].filter(
    ([id, { from }]) => id.startsWith(`${node} `) && from <= at,
  ).length;
  const usedCount =
    servedSpans.findLast((span) => span.node === node && span.from <= at)?.peakConnections ?? 1;
  return [
    ...(usedCount > blockedCount ? [{ ...wait, kind: 'command' } as const] : []),
    ...(blockedCount > 0 ? [{ ...wait, kind: 'blocking' } as const] : []),
  ];
}

/** One total for each node and error, the most recent last. */
function sumRefusals(refusals: readonly RefusedSpan[]): RefusedCommands[] {
  const totals = new Map<string, RefusedCommands>();
  for (const { node, code, refusalCount: times, kind } of refusals.toSorted((a, b) => a.to - b.to)) {
    const key = `${node} ${code}`;
    const previous = totals.get(key);
    const doubtful = kind === 'doubtful' && (!previous || previous.doubtful);
    totals.delete(key);
    totals.set(key, { node, code, times: (previous?.times ?? 0) + times, ...(doubtful && { doubtful }) });
  }
  return [...totals.values()];
}

function commandRateBefore(
  { servedSpans, baselineRateByNode }: ProgramRecord,
  at: number,
): number | undefined {
  const spansBefore = servedSpans.filter(
    ({ from, connectionGroup }) => from <= at && connectionGroup !== SUBSCRIBER_CONNECTION_GROUP,
  );
  if (spansBefore.some(({ commandCount: commands }) => commands === undefined)) return undefined;
  const rate = [...Map.groupBy(spansBefore, ({ node }) => node)].reduce((sum, [name, spans]) => {
    const ms = Math.max(...spans.map(({ to }) => to)) - Math.min(...spans.map(({ from }) => from));
    const commands = spans.reduce((total, span) => total + (span.commandCount ?? 0), 0);
    return sum + (ms > 0 ? (commands * 1000) / ms : (baselineRateByNode.get(name) ?? 0));
  }, 0);
  return Math.round(rate * 10) / 10;
}

/** How much longer than usual a break must be to count as an interruption: requests do not arrive evenly. */
const UNUSUAL_GAP_FACTOR = 5;

/** Errors that a program got before the event are not its effect. */
const beganAfterEvent = ({ from }: RefusedSpan, { faultAt: at }: ObservationPeriod): boolean =>
  from >= at - SAMPLE_GAP_TOLERANCE_MS;

const isRefusalOngoing = ({ to, longestGapMs }: RefusedSpan, { until }: ObservationPeriod): boolean =>
  until - to <= longestGapMs + SAMPLE_GAP_TOLERANCE_MS;

/** Returns the periods in which a workload was served without getting errors as well. */
function spansWithoutFailures(
  { servedSpans, refusedSpans: refused }: SampledWorkload,
  period: ObservationPeriod,
): readonly ServedSpan[] {
  return refused
    .filter((failure) => failure.kind === 'failing' && beganAfterEvent(failure, period))
    .reduce((spans, failure) => {
      const end = isRefusalOngoing(failure, period) ? period.until : failure.to;
      return spans.flatMap((span) => {
        if (span.to < failure.from || span.from > end) return span;
        // The commands that precede the first error on a new connection are no recovery.
        const keepsSpanStart =
          span.from <= period.faultAt || failure.from - span.from > SAMPLE_GAP_TOLERANCE_MS;
        return [
          ...(keepsSpanStart ? [{ ...span, to: Math.max(span.from, failure.from) }] : []),
          ...(span.to > end ? [{ ...span, from: end }] : []),
        ];
      });
    }, servedSpans);
}

/**
 * Returns the longest outage after the event, or the one that still lasts; and the longest pause, however usual it is.
 * @param averageGapMs the average time between two commands
 */
function findLongestOutage(
  spans: readonly ServedSpan[],
  averageGapMs: number,
  { faultAt: at, until, goneAfterMs = PROGRAM_GONE_TIMEOUT_MS }: ObservationPeriod,
) {
  const [first, ...rest] = spans.toSorted((a, b) => a.from - b.from);
  let servedUntil = first?.to ?? until;
  let usualGapMs = averageGapMs;
  let pauseMs = 0;
  let longest = { from: at, forMs: 0, node: rest.at(-1)?.node ?? first?.node, isOver: true };
  for (const { from, to, node } of rest) {
    const forMs = from - servedUntil;
    if (from > at) pauseMs = Math.max(pauseMs, forMs);
    if (from <= at) usualGapMs = Math.max(usualGapMs, forMs);
    else if (
      forMs > longest.forMs &&
      forMs > Math.max(MIN_NOTICEABLE_OUTAGE_MS, usualGapMs * UNUSUAL_GAP_FACTOR)
    )
      longest = { from: servedUntil, forMs, node, isOver: true };
    servedUntil = Math.max(servedUntil, to);
  }
  const forMs = until - servedUntil;
  const isOutageOngoing = forMs > Math.max(goneAfterMs, usualGapMs * UNUSUAL_GAP_FACTOR);
  return {
    ...(isOutageOngoing ? { from: servedUntil, forMs, node: undefined, isOver: false } : longest),
    pauseMs,
  };
}

/** A program that had moved on well before the old master answered was no longer waiting for it, unless it stayed connected. */
function countLostWrites(
  record: ProgramRecord,
  droppedWrites: readonly DroppedWrites[],
  period: ObservationPeriod,
): Pick<ClientProgramImpact, 'lostWrites' | 'possiblyLostWrites'> {
  let lost = 0;
  let possiblyLost = 0;
  const workloads = sampledWorkloadsOf(record, period).filter(
    ({ connectionGroup }) => connectionGroup !== SUBSCRIBER_CONNECTION_GROUP,
  );
  for (const {
    node,
    firstWriteAt: at,
    writeCount: writes,
    acknowledgment,
    inFlightWrites = 0,
  } of droppedWrites) {
    const nodeWorkloads = workloads.filter(({ coversNode }) => coversNode(node));
    const hadMovedBy = (until: number): boolean =>
      nodeWorkloads.length > 0 &&
      nodeWorkloads.every((workload) => hasMovedToOtherNode(workload, period, { node, until }));
    if (acknowledgment === 'received' || (acknowledgment === 'likely' && !hadMovedBy(at))) {
      lost += writes - inFlightWrites;
      possiblyLost += inFlightWrites;
    } else if (acknowledgment === 'unknown' || !hadMovedBy(at - READ_AFTER_CLOSE_DURATION_MS))
      possiblyLost += writes;
    // A server needs a moment for a long backlog, so that alone does not show that a connection was left behind.
    else if (
      acknowledgment === 'likely' &&
      nodeWorkloads.some((workload) => countMissingConnections(workload, { ...period, until: at }) > 0)
    )
      possiblyLost += writes;
  }
  return { lostWrites: lost, ...(possiblyLost > 0 && { possiblyLostWrites: possiblyLost }) };
}
