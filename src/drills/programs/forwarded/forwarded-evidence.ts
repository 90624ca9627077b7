import type { ClientBehavior, ProgramImpact } from '../../../core/model/observed/program-impact';
import { LATE_REPLY_TOLERANCE_MS } from '../../forwarder/exchange';
import type { NewWorkError, ProgramEvidence, ProgramState, WorkEvidence } from '../evidence';
import { commandPattern, type PatternTracker } from '../work/pattern-trackers';
import { isServerStateError, isTransientError } from '../work/reply-record';
import type { Workload } from '../work/workload';
import { AbandonedConnection, LostWriteCounts } from './forwarded-losses';
import {
  baseTrackerEvidence,
  findWaits,
  hasClientMoved,
  hasCompanionMoved,
  type TrafficView,
} from './forwarded-waits';
import type { ProgramTraffic } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/**
 * Notes how the programs are doing, and ends the fault in the log.
 * @param hadTimeToMove whether the programs have had all their time to move to the new master
 */
export function endFaultForPrograms(log: TrafficLog, now: number, hadTimeToMove: boolean): void {
  for (const program of log.programs) {
    const view = { log, program, now };
    program.pace.countSilence(now);
    program.atRelease = hadTimeToMove ? programStateOf(view) : undefined;
    // Every client asks for the slots once the old master redirects it.
    program.behavior = behaviorOf(view);
    for (const connection of program.connections) {
      const waits = findWaits(view, connection);
      if (!waits[0]?.goesOnElsewhere) continue;
      const wasShortLived = waits[0].since - connection.firstUsedAt < LATE_REPLY_TOLERANCE_MS;
      connection.abandoned = new AbandonedConnection(waits, connection.isPaused === true, wasShortLived);
      program.abandonedConnections.push(connection.abandoned);
    }
  }
  log.endFault(now);
}

/** Returns the evidence that the commands and replies of each program give. */
export const forwardedEvidence = (
  log: TrafficLog,
  via: NonNullable<ProgramImpact['via']>,
  now: number,
): ProgramEvidence[] =>
  log.programs.map((program) => {
    const { identity, atRelease, abandonedConnections, pace, isUnreadable, behavior } = program;
    const workloads = [...program.workloads.values()];
    const state = programStateOf({ log, program, now });
    const hungWaits = abandonedConnections.flatMap(({ wasAwaited, waits }) => (wasAwaited ? waits : []));
    const outageMs = Math.max(0, ...state.work.map(({ outage }) => outage.ms));
    const usualGapsMs = workloads.filter(({ isExpected }) => isExpected).map(({ usualGapMs }) => usualGapMs);
    // If no consumer of a workload is back, the work is missing altogether, and is not counted here.
    const missingConsumers = workloads.reduce(
      (sum, { waitersBeforeFault, waitersAfterRecovery }) =>
        sum + (waitersAfterRecovery && Math.max(0, waitersBeforeFault - waitersAfterRecovery)),
      0,
    );
    const shortestUsualGapMs = usualGapsMs.length > 0 ? Math.min(...usualGapsMs) : 0;
    return {
      ...state,
      ...(via === 'endpoint' && { work: state.work.map((one) => ({ ...one, node: log.master })) }),
      facts: {
        ...identity,
        via,
        connections: program.peakConnections,
        perSecond: Math.round(10 * workloads.reduce((sum, { usualRate }) => sum + usualRate, 0)) / 10,
        refusals: [...program.refusals.values()],
        work: [...new Set(workloads.map(({ lastCommand }) => commandPattern(lastCommand)))],
        clients: program.clients.clients,
        behavior,
        ...(missingConsumers > 0 && { missingConsumers }),
        ...lossesOf(program),
        ...(isUnreadable && { unreadable: true }),
      },
      locks: log.locks.watchedLocks.flatMap((lock) => lock.evidence(program, now) ?? []),
      newWork: program.trackers.newWork(now, log.recoveredAt),
      atRelease: atRelease && {
        ...atRelease,
        waits: [...atRelease.waits, ...hungWaits.map((wait) => ({ ...wait, goesOnElsewhere: false }))],
      },
      // The longest pause is mostly the same time as the interruption, measured a little differently.
      pauseMs:
        pace.longestPauseMs > outageMs + LATE_REPLY_TOLERANCE_MS ? pace.longestPauseMs : shortestUsualGapMs,
      // A client that seems to have abandoned a command may only have a long timeout.
      isMoving: state.waits.length > 0,
      isLingering: program.lingersUntil > now,
      wroteTo: () => workloads.some(({ kind }) => ['write', 'script', 'transaction'].includes(kind)),
    };
  });

function programStateOf(view: TrafficView): ProgramState {
  const { log, program, now } = view;
  const connections = log.connectionsOf(program);
  const trackers = program.trackers.all;
  const blockedTrackers = connections.flatMap((connection) => {
    const isWaiting =
      connection.waitingWorkloads.size > 0 &&
      log.leadsToValidNode(connection) &&
      !log.isUnderFault(connection.node);
    const [command] = isWaiting ? connection.unanswered() : [];
    return command && log.workKinds.blocks(command) ? (log.trackerOf(connection, command) ?? []) : [];
  });
  const currentSubscriptions = connections
    .filter((one) => log.leadsToValidNode(one))
    .map(({ subscriptions }) => subscriptions);
  const work = [
    ...[...program.workloads.values()].map((workload) => {
      const regularTrackers = trackers.filter((one) => one.workload === workload && one.baseline);
      return workloadEvidence(view, workload, regularTrackers);
    }),
    ...trackers.flatMap((tracker) => trackerEvidence(view, tracker, blockedTrackers.includes(tracker)) ?? []),
    ...program.channels.evidence(currentSubscriptions, now, log.recoveredAt),
  ];
  const overdueWorkload = program.pace.overdueWorkload(now);
  return {
    work: work.map((one) => ({ ...one, connectedTo: connections[0]?.node })),
    waits: connections.flatMap((connection) => findWaits(view, connection)),
    silentWork: overdueWorkload && commandPattern(overdueWorkload.lastCommand),
  };
}

/**
 * The evidence for a whole workload, such as all writes. It has the exact times, and stands for the commands that are
 * too rare by themselves.
 */
function workloadEvidence(
  view: TrafficView,
  workload: Workload,
  regularTrackers: readonly PatternTracker[],
): WorkEvidence {
  const { log, program, now } = view;
  const { recoveredAt } = log;
  const { waitsForData, shard, troubleSince, node, refusal } = workload;
  const isBehind = workload.isUnrecovered(recoveredAt) || workload.servedAt < recoveredAt;
  // In a cluster, the other shards do not make up for one that it has lost.
  const isShardServed = [...program.workloads.values()].some(
    (other) => other.shard === shard && other.servedAt >= recoveredAt,
  );
  const isLeftToTrackers =
    isBehind &&
    !waitsForData &&
    regularTrackers.length > 0 &&
    regularTrackers.every((one) => isShardServed || program.trackers.isNeeded(one, recoveredAt) === false);
  const error = workloadErrorOf(workload, recoveredAt);
  const overdueMs = waitsForData ? 0 : isShardServed ? workload.overdueMs : 2 * workload.usualGapMs;
  // The workload's command trackers have the rates, and name the commands that are rare.
  const baseline = workload.isExpected && !isLeftToTrackers ? { perSecond: 0, overdueMs } : undefined;
  const label = (!waitsForData && regularTrackers[0]?.label) || commandPattern(workload.lastCommand);
  return {
    kind: workload.workKind,
    shard,
    node,
    error,
    baseline,
    label: (baseline && isBehind) || error ? label : undefined,
    isCertain: waitsForData || error !== undefined || !isShardServed,
    servedAgain: isBehind ? 'never' : 'regularly',
    quietMs: isBehind ? now - recoveredAt : 0,
    missedSince: troubleSince ?? log.faultAt,
    isInTrouble: troubleSince !== undefined && workload.servedAt < recoveredAt,
    hasClientMoved: refusal
      ? refusal.code === 'NOSCRIPT' || !isServerStateError(refusal.code)
      : hasClientMoved(view, workload),
    outage: workload.longestOutage,
  };
}

function workloadErrorOf(
  { refusal, isExpected, waitsForData }: Workload,
  recoveredAt: number,
): NewWorkError | undefined {
  if (!refusal) return undefined;
  const { node, code, times, at } = refusal;
  // A single error is no lasting refusal if it only ended a wait, as UNBLOCKED does.
  if (isExpected) return times > 1 || !waitsForData ? { node, code, weight: 'last' } : undefined;
  if (at < recoveredAt || isTransientError(code)) return undefined;
  return { node, code, weight: times > 1 ? 'lasting' : 'suspect' };
}

/** The evidence for one command and key pattern; undefined if that is new since the fault, and gets no errors. */
function trackerEvidence(
  view: TrafficView,
  tracker: PatternTracker,
  isBlocked: boolean,
): WorkEvidence | undefined {
  const { log, program, now } = view;
  const baseEvidence = baseTrackerEvidence(view, tracker);
  // A client that reconnects after READONLY loses one command, and UNBLOCKED only ends a wait.
  const isErrorOver =
    baseEvidence.error?.weight !== 'lasting' &&
    (baseEvidence.error?.code === 'UNBLOCKED' ||
      (baseEvidence.error?.code === 'READONLY' && !tracker.workload.refusal));
  const error = isErrorOver ? undefined : baseEvidence.error;
  if (!tracker.wasServedBeforeFault && !error) return undefined;
  const isBack = baseEvidence.servedAgain === 'regularly' && baseEvidence.change !== 'slower';
  const isNeeded =
    !baseEvidence.baseline || error || isBack ? true : program.trackers.isNeeded(tracker, log.recoveredAt);
  return {
    ...baseEvidence,
    error,
    baseline: isNeeded ? baseEvidence.baseline : undefined,
    isCertain: isNeeded === true,
    hasClientMoved: baseEvidence.hasClientMoved || hasCompanionMoved(log, tracker),
    // A consumer with nothing to do gets no reply, so reaching the master is all that it can show.
    ...(isBlocked && now >= log.recoveredAt && { servedAgain: 'regularly', quietMs: 0 }),
  };
}

function behaviorOf({ log, program, now }: TrafficView): ClientBehavior {
  const keepsSending = [...program.connections].some(
    (one) =>
      !log.leadsToValidNode(one) &&
      one.usedAt - (one.unanswered()[0]?.sentAt ?? one.usedAt) >= LATE_REPLY_TOLERANCE_MS,
  );
  return {
    ...program.behavior,
    ...log.clientOptions.behaviorOf(
      log.programs.length > 1 ? program.identity.name : undefined,
      log.faultAt,
      now,
    ),
    ...(keepsSending && { keepsSending }),
  };
}

function lossesOf({
  losses,
}: ProgramTraffic): LostWriteCounts['impactFields'] & Pick<ProgramImpact, 'abandonedWrites'> {
  const lost = new LostWriteCounts();
  const abandoned = new LostWriteCounts();
  for (const [{ abandoned: left }, connectionLosses] of losses)
    connectionLosses.addTo(left && !left.wasAwaited ? abandoned : lost);
  return { ...lost.impactFields, ...(abandoned.total > 0 && { abandonedWrites: abandoned.total }) };
}
