import type { ClientBehavior, ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { LATE_REPLY_TOLERANCE_MS } from '../../forwarder/exchange';
import type { NewWorkloadError, ProgramEvidence, ProgramWorkloadState, WorkloadEvidence } from '../evidence';
import { formatCommandPattern, type KeyPatternTracker } from '../workloads/pattern-trackers';
import { isServerStateError, isTransientFailoverError } from '../workloads/reply-stats';
import type { Workload } from '../workloads/workload';
import { ConnectionStalledOnOldMaster, LostWriteCounts } from './forwarded-losses';
import {
  baseTrackerEvidence,
  findOverdueWaits,
  hasSiblingCommandReachedNewMaster,
  hasWorkloadReachedNewMaster,
  type ProgramTrafficView,
} from './forwarded-waits';
import type { ProgramTraffic } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/**
 * Notes how the programs are doing, and ends the fault in the log.
 * @param hadTimeToReconnect whether the programs have had all their time to move to the new master
 */
export function endFaultForPrograms(trafficLog: TrafficLog, now: number, hadTimeToReconnect: boolean): void {
  for (const program of trafficLog.programs) {
    const view = { trafficLog, program, now };
    program.pace.countSilence(now);
    program.stateAtFaultEnd = hadTimeToReconnect ? programStateOf(view) : undefined;
    // Every client asks for the slots once the old master redirects it.
    program.behavior = observeClientBehavior(view);
    for (const connection of program.connections) {
      const waits = findOverdueWaits(view, connection);
      if (!waits[0]?.continuesOnOtherConnections) continue;
      const wasShortLived = waits[0].since - connection.firstUsedAt < LATE_REPLY_TOLERANCE_MS;
      connection.abandonment = new ConnectionStalledOnOldMaster(
        waits,
        connection.isReadingPaused === true,
        wasShortLived,
      );
      program.abandonedConnections.push(connection.abandonment);
    }
  }
  trafficLog.endFault(now);
}

/** Returns the evidence that the commands and replies of each program give. */
export const evidenceFromForwardedTraffic = (
  trafficLog: TrafficLog,
  via: NonNullable<ClientProgramImpact['via']>,
  now: number,
): ProgramEvidence[] =>
  trafficLog.programs.map((program) => {
    const {
      identity,
      stateAtFaultEnd,
      abandonedConnections,
      pace,
      hasUnparsableConnection: isUnreadable,
      behavior,
    } = program;
    const workloads = [...program.workloads.values()];
    const state = programStateOf({ trafficLog, program, now });
    const hungWaits = abandonedConnections.flatMap(({ wasProgramWaiting, waits }) =>
      wasProgramWaiting ? waits : [],
    );
    const outageMs = Math.max(0, ...state.workloadEvidence.map(({ longestOutage: outage }) => outage.ms));
    const usualGapsMs = workloads
      .filter(({ mustResumeAfterFault }) => mustResumeAfterFault)
      .map(({ usualGapMs }) => usualGapMs);
    // If no consumer of a workload is back, the work is missing altogether, and is not counted here.
    const missingConsumers = workloads.reduce(
      (sum, { waitersBeforeFault, waitersAfterRecovery }) =>
        sum + (waitersAfterRecovery && Math.max(0, waitersBeforeFault - waitersAfterRecovery)),
      0,
    );
    const shortestUsualGapMs = usualGapsMs.length > 0 ? Math.min(...usualGapsMs) : 0;
    return {
      ...state,
      ...(via === 'endpoint' && {
        workloadEvidence: state.workloadEvidence.map((one) => ({ ...one, node: trafficLog.master })),
      }),
      facts: {
        ...identity,
        via,
        connections: program.peakConnections,
        perSecond:
          Math.round(
            10 *
              workloads.reduce((sum, { perSecondBeforeFault: rateBeforeFault }) => sum + rateBeforeFault, 0),
          ) / 10,
        refusals: [...program.refusals.values()],
        work: [...new Set(workloads.map(({ lastCommand }) => formatCommandPattern(lastCommand)))],
        clients: program.libraryUsage.clients,
        behavior,
        ...(missingConsumers > 0 && { missingConsumers }),
        ...countLostWrites(program),
        ...(isUnreadable && { unreadable: true }),
      },
      locks: trafficLog.lockDetector.watchedLocks.flatMap((lock) => lock.evidence(program, now) ?? []),
      newCommandLabels: program.patternTrackers.newCommandPatterns(now, trafficLog.recoveredAt),
      stateAtFaultEnd: stateAtFaultEnd && {
        ...stateAtFaultEnd,
        waitingCommands: [
          ...stateAtFaultEnd.waitingCommands,
          ...hungWaits.map((wait) => ({ ...wait, continuesOnOtherConnections: false })),
        ],
      },
      // The longest pause is mostly the same time as the interruption, measured a little differently.
      longestIdleMs:
        pace.longestPauseMs > outageMs + LATE_REPLY_TOLERANCE_MS ? pace.longestPauseMs : shortestUsualGapMs,
      // A client that seems to have abandoned a command may only have a long timeout.
      mayBeReconnecting: state.waitingCommands.length > 0,
      mayReadOldConnection: program.mayReadRepliesUntil > now,
      mayHaveWrittenTo: () => workloads.some(({ kind }) => ['write', 'script', 'transaction'].includes(kind)),
    };
  });

function programStateOf(view: ProgramTrafficView): ProgramWorkloadState {
  const { trafficLog, program, now } = view;
  const connections = trafficLog.connectionsOf(program);
  const trackers = program.patternTrackers.all;
  const blockedTrackers = connections.flatMap((connection) => {
    const isWaiting =
      connection.waitingWorkloads.size > 0 &&
      trafficLog.isConnectedToUsableNode(connection) &&
      !trafficLog.isUnderFault(connection.node);
    const [command] = isWaiting ? connection.getUnansweredCommands() : [];
    return command && trafficLog.commandClassifier.isBlockingCommand(command)
      ? (trafficLog.trackerOf(connection, command) ?? [])
      : [];
  });
  const currentSubscriptions = connections
    .filter((one) => trafficLog.isConnectedToUsableNode(one))
    .map(({ subscriptions }) => subscriptions);
  const allWorkloadEvidence = [
    ...[...program.workloads.values()].map((workload) => {
      const regularTrackers = trackers.filter((one) => one.workload === workload && one.baseline);
      return workloadEvidence(view, workload, regularTrackers);
    }),
    ...trackers.flatMap((tracker) => trackerEvidence(view, tracker, blockedTrackers.includes(tracker)) ?? []),
    ...program.channels.evidence(currentSubscriptions, now, trafficLog.recoveredAt),
  ];
  const overdueWorkload = program.pace.overdueWorkload(now);
  return {
    workloadEvidence: allWorkloadEvidence.map((one) => ({ ...one, connectedTo: connections[0]?.node })),
    waitingCommands: connections.flatMap((connection) => findOverdueWaits(view, connection)),
    mainCommandIfIdle: overdueWorkload && formatCommandPattern(overdueWorkload.lastCommand),
  };
}

/**
 * The evidence for a whole workload, such as all writes. It has the exact times, and stands for the commands that are
 * too rare by themselves.
 */
function workloadEvidence(
  view: ProgramTrafficView,
  workload: Workload,
  regularTrackers: readonly KeyPatternTracker[],
): WorkloadEvidence {
  const { trafficLog, program, now } = view;
  const { recoveredAt } = trafficLog;
  const { blocksOrSubscribes, shard, interruptedSince, node, currentRefusal: refusal } = workload;
  const isNotServedSinceRecovery = workload.isUnrecovered(recoveredAt) || workload.lastServedAt < recoveredAt;
  // In a cluster, the other shards do not make up for one that it has lost.
  const isShardServed = [...program.workloads.values()].some(
    (other) => other.shard === shard && other.lastServedAt >= recoveredAt,
  );
  const isJudgedByTrackers =
    isNotServedSinceRecovery &&
    !blocksOrSubscribes &&
    regularTrackers.length > 0 &&
    regularTrackers.every(
      (one) => isShardServed || program.patternTrackers.mustResume(one, recoveredAt) === false,
    );
  const error = workloadErrorOf(workload, recoveredAt);
  const overdueMs = blocksOrSubscribes
    ? 0
    : isShardServed
      ? workload.overdueAfterSilenceMs
      : 2 * workload.usualGapMs;
  // The workload's command trackers have the rates, and name the commands that are rare.
  const baseline =
    workload.mustResumeAfterFault && !isJudgedByTrackers
      ? { perSecond: 0, stoppedAfterMs: overdueMs }
      : undefined;
  const label =
    (!blocksOrSubscribes && regularTrackers[0]?.label) || formatCommandPattern(workload.lastCommand);
  return {
    kind: workload.commandKind,
    shard,
    node,
    error,
    baseline,
    label: (baseline && isNotServedSinceRecovery) || error ? label : undefined,
    isCertain: blocksOrSubscribes || error !== undefined || !isShardServed,
    servedSinceRecovery: isNotServedSinceRecovery ? 'never' : 'regularly',
    unservedMs: isNotServedSinceRecovery ? now - recoveredAt : 0,
    missedSince: interruptedSince ?? trafficLog.faultAt,
    hasFailedSinceServed: interruptedSince !== undefined && workload.lastServedAt < recoveredAt,
    hasClientMoved: refusal
      ? refusal.code === 'NOSCRIPT' || !isServerStateError(refusal.code)
      : hasWorkloadReachedNewMaster(view, workload),
    longestOutage: workload.longestOutage,
  };
}

function workloadErrorOf(
  { currentRefusal: refusal, mustResumeAfterFault, blocksOrSubscribes }: Workload,
  recoveredAt: number,
): NewWorkloadError | undefined {
  if (!refusal) return undefined;
  const { node, code, times, at } = refusal;
  // A single error is no lasting refusal if it only ended a wait, as UNBLOCKED does.
  if (mustResumeAfterFault)
    return times > 1 || !blocksOrSubscribes ? { node, code, recurrence: 'last' } : undefined;
  if (at < recoveredAt || isTransientFailoverError(code)) return undefined;
  return { node, code, recurrence: times > 1 ? 'lasting' : 'suspect' };
}

/** The evidence for one command and key pattern; undefined if that is new since the fault, and gets no errors. */
function trackerEvidence(
  view: ProgramTrafficView,
  tracker: KeyPatternTracker,
  isBlocked: boolean,
): WorkloadEvidence | undefined {
  const { trafficLog, program, now } = view;
  const baseEvidence = baseTrackerEvidence(view, tracker);
  // A client that reconnects after READONLY loses one command, and UNBLOCKED only ends a wait.
  const isErrorOver =
    baseEvidence.error?.recurrence !== 'lasting' &&
    (baseEvidence.error?.code === 'UNBLOCKED' ||
      (baseEvidence.error?.code === 'READONLY' && !tracker.workload.currentRefusal));
  const error = isErrorOver ? undefined : baseEvidence.error;
  if (!tracker.wasServedBeforeFault && !error) return undefined;
  const isRecovered =
    baseEvidence.servedSinceRecovery === 'regularly' && baseEvidence.degradation !== 'slower';
  const mustResume =
    !baseEvidence.baseline || error || isRecovered
      ? true
      : program.patternTrackers.mustResume(tracker, trafficLog.recoveredAt);
  return {
    ...baseEvidence,
    error,
    baseline: mustResume ? baseEvidence.baseline : undefined,
    isCertain: mustResume === true,
    hasClientMoved: baseEvidence.hasClientMoved || hasSiblingCommandReachedNewMaster(trafficLog, tracker),
    // A consumer with nothing to do gets no reply, so reaching the master is all that it can show.
    ...(isBlocked && now >= trafficLog.recoveredAt && { servedSinceRecovery: 'regularly', unservedMs: 0 }),
  };
}

function observeClientBehavior({ trafficLog, program, now }: ProgramTrafficView): ClientBehavior {
  const keepsSending = [...program.connections].some(
    (one) =>
      !trafficLog.isConnectedToUsableNode(one) &&
      one.lastUsedAt - (one.getUnansweredCommands()[0]?.sentAt ?? one.lastUsedAt) >= LATE_REPLY_TOLERANCE_MS,
  );
  return {
    ...program.behavior,
    ...trafficLog.behaviorTracker.behaviorOf(
      trafficLog.programs.length > 1 ? program.identity.name : undefined,
      trafficLog.faultAt,
      now,
    ),
    ...(keepsSending && { keepsSending }),
  };
}

function countLostWrites({
  lostWritesByConnection: losses,
}: ProgramTraffic): LostWriteCounts['programImpactFields'] & Pick<ClientProgramImpact, 'abandonedWrites'> {
  const lostWrites = new LostWriteCounts();
  const abandonedWrites = new LostWriteCounts();
  for (const [{ abandonment: left }, connectionLosses] of losses)
    connectionLosses.addCountsTo(left && !left.wasProgramWaiting ? abandonedWrites : lostWrites);
  return {
    ...lostWrites.programImpactFields,
    ...(abandonedWrites.total > 0 && { abandonedWrites: abandonedWrites.total }),
  };
}
