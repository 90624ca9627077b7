import type { ClientBehavior, ProgramImpact } from '../../../core/model/observed/program-impact';
import type { NewError, ProgramEvidence, ProgramState, WorkEvidence } from '../evidence';
import { LATE_REPLY_MS } from '../exchange';
import type { Workload } from '../work/workload';
import { LeftConnection, LostWrites } from './forwarded-losses';
import { hasClientMoved, hasCompanionMoved, ownEvidence, type ProgramView, waitsOn } from './forwarded-waits';
import { commandPattern, type PatternTracker } from './pattern-trackers';
import type { ProgramTraffic } from './program-traffic';
import { isPassing, isRefusal } from './reply-record';
import type { TrafficLog } from './traffic-log';

/**
 * Notes how the programs are doing, and ends the fault in the log.
 * @param wereHeld whether they have had all their time to move
 */
export function releasePrograms(log: TrafficLog, now: number, wereHeld: boolean): void {
  for (const program of log.programs) {
    const view = { log, program, now };
    program.pace.countSilence(now);
    program.atRelease = wereHeld ? situationOf(view) : undefined;
    // Every client asks for the slots once the old master redirects it.
    program.behavior = behaviorOf(view);
    for (const connection of program.connections) {
      const waits = waitsOn(view, connection);
      if (!waits[0]?.goesOnElsewhere) continue;
      const wasShortLived = waits[0].since - connection.firstUsedAt < LATE_REPLY_MS;
      connection.left = new LeftConnection(waits, connection.isPaused === true, wasShortLived);
      program.left.push(connection.left);
    }
  }
  log.endFault(now);
}

/** What the commands and replies of each program show. */
export const forwardedEvidence = (
  log: TrafficLog,
  via: NonNullable<ProgramImpact['via']>,
  now: number,
): ProgramEvidence[] =>
  log.programs.map((program) => {
    const { identity, atRelease, left, pace, isUnreadable, behavior } = program;
    const workloads = [...program.workloads.values()];
    const situation = situationOf({ log, program, now });
    const hung = left.flatMap(({ wasAwaited, waits }) => (wasAwaited ? waits : []));
    const outageMs = Math.max(0, ...situation.work.map(({ outage }) => outage.ms));
    const gaps = workloads.filter(({ isExpected }) => isExpected).map(({ usualGapMs }) => usualGapMs);
    // If none is back, its work is missing altogether.
    const missingConsumers = workloads.reduce(
      (sum, { waitersBefore, waitersAfter }) =>
        sum + (waitersAfter && Math.max(0, waitersBefore - waitersAfter)),
      0,
    );
    const usualMs = gaps.length > 0 ? Math.min(...gaps) : 0;
    return {
      ...situation,
      ...(via === 'endpoint' && { work: situation.work.map((one) => ({ ...one, node: log.master })) }),
      facts: {
        ...identity,
        via,
        connections: program.mostConnections,
        perSecond: Math.round(10 * workloads.reduce((sum, { usualRate }) => sum + usualRate, 0)) / 10,
        refusals: [...program.refusals.values()],
        work: [...new Set(workloads.map(({ example }) => commandPattern(example)))],
        clients: program.clients.all,
        behavior,
        ...(missingConsumers > 0 && { missingConsumers }),
        ...lossesOf(program),
        ...(isUnreadable && { unreadable: true }),
      },
      locks: log.locks.watched.flatMap((lock) => lock.evidence(program, now) ?? []),
      newWork: program.trackers.newWork(now, log.recoveredAt),
      atRelease: atRelease && {
        ...atRelease,
        waits: [...atRelease.waits, ...hung.map((wait) => ({ ...wait, goesOnElsewhere: false }))],
      },
      // Mostly, it is the same time as the interruption, measured a little differently.
      pauseMs: pace.longestPauseMs > outageMs + LATE_REPLY_MS ? pace.longestPauseMs : usualMs,
      // Whoever seems to have abandoned a command may only have a long timeout.
      isMoving: situation.waits.length > 0,
      isLingering: program.lingersUntil > now,
      wroteTo: () => workloads.some(({ kind }) => ['write', 'script', 'transaction'].includes(kind)),
    };
  });

function situationOf(view: ProgramView): ProgramState {
  const { log, program, now } = view;
  const connections = log.connectionsOf(program);
  const trackers = program.trackers.all;
  const blocked = connections.flatMap((connection) => {
    const isWaiting =
      connection.waitsIn.size > 0 && log.isCurrent(connection) && !log.isBroken(connection.node);
    const [command] = isWaiting ? connection.unanswered() : [];
    return command && log.kinds.blocks(command) ? (log.trackerOf(connection, command) ?? []) : [];
  });
  const subscribed = connections
    .filter((one) => log.isCurrent(one))
    .map(({ subscriptions }) => subscriptions);
  const work = [
    ...[...program.workloads.values()].map((workload) => {
      const regular = trackers.filter((one) => one.workload === workload && one.baseline);
      return workloadEvidence(view, workload, regular);
    }),
    ...trackers.flatMap((tracker) => trackerEvidence(view, tracker, blocked.includes(tracker)) ?? []),
    ...program.channels.evidence(subscribed, now, log.recoveredAt),
  ];
  const silent = program.pace.overdue(now);
  return {
    work: work.map((one) => ({ ...one, connectedTo: connections[0]?.node })),
    waits: connections.flatMap((connection) => waitsOn(view, connection)),
    silentWork: silent && commandPattern(silent.example),
  };
}

/**
 * The evidence for a whole workload, such as all writes. It has the exact times, and stands for the commands that are
 * too rare by themselves.
 */
function workloadEvidence(
  view: ProgramView,
  workload: Workload,
  regular: readonly PatternTracker[],
): WorkEvidence {
  const { log, program, now } = view;
  const { recoveredAt } = log;
  const { waits, shard, troubleSince, node, refusal } = workload;
  const isBehind = workload.isBehind(recoveredAt) || workload.servedAt < recoveredAt;
  // In a cluster, the other shards do not make up for one that it has lost.
  const isShardServed = [...program.workloads.values()].some(
    (other) => other.shard === shard && other.servedAt >= recoveredAt,
  );
  const isLeftToTrackers =
    isBehind &&
    !waits &&
    regular.length > 0 &&
    regular.every((one) => isShardServed || program.trackers.isNeeded(one, recoveredAt) === false);
  const error = errorOf(workload, recoveredAt);
  const overdueMs = waits ? 0 : isShardServed ? workload.overdueMs : 2 * workload.usualGapMs;
  // The workload's command trackers have the rates, and name the commands that are rare.
  const baseline = workload.isExpected && !isLeftToTrackers ? { perSecond: 0, overdueMs } : undefined;
  const label = (!waits && regular[0]?.label) || commandPattern(workload.example);
  return {
    kind: workload.workKind,
    shard,
    node,
    error,
    baseline,
    label: (baseline && isBehind) || error ? label : undefined,
    isCertain: waits || error !== undefined || !isShardServed,
    servedAgain: isBehind ? 'never' : 'regularly',
    quietMs: isBehind ? now - recoveredAt : 0,
    missedSince: troubleSince ?? log.faultAt,
    isInTrouble: troubleSince !== undefined && workload.servedAt < recoveredAt,
    hasClientMoved: refusal
      ? refusal.code === 'NOSCRIPT' || !isRefusal(refusal.code)
      : hasClientMoved(view, workload),
    outage: workload.longestOutage,
  };
}

function errorOf({ refusal, isExpected, waits }: Workload, recoveredAt: number): NewError | undefined {
  if (!refusal) return undefined;
  const { node, code, times, at } = refusal;
  // A single error is no lasting refusal if it only ended a wait, as UNBLOCKED does.
  if (isExpected) return times > 1 || !waits ? { node, code, weight: 'last' } : undefined;
  if (at < recoveredAt || isPassing(code)) return undefined;
  return { node, code, weight: times > 1 ? 'lasting' : 'suspect' };
}

/** The evidence for one command and key pattern; undefined if that is new since the fault, and gets no errors. */
function trackerEvidence(
  view: ProgramView,
  tracker: PatternTracker,
  isBlocked: boolean,
): WorkEvidence | undefined {
  const { log, program, now } = view;
  const own = ownEvidence(view, tracker);
  // A client that reconnects after READONLY loses one command, and UNBLOCKED only ends a wait.
  const isPast =
    own.error?.weight !== 'lasting' &&
    (own.error?.code === 'UNBLOCKED' || (own.error?.code === 'READONLY' && !tracker.workload.refusal));
  const error = isPast ? undefined : own.error;
  if (!tracker.isKnown && !error) return undefined;
  const isBack = own.servedAgain === 'regularly' && own.change !== 'slower';
  const isNeeded =
    !own.baseline || error || isBack ? true : program.trackers.isNeeded(tracker, log.recoveredAt);
  return {
    ...own,
    error,
    baseline: isNeeded ? own.baseline : undefined,
    isCertain: isNeeded === true,
    hasClientMoved: own.hasClientMoved || hasCompanionMoved(log, tracker),
    // A consumer with nothing to do gets no reply, so reaching the master is all that it can show.
    ...(isBlocked && now >= log.recoveredAt && { servedAgain: 'regularly', quietMs: 0 }),
  };
}

function behaviorOf({ log, program, now }: ProgramView): ClientBehavior {
  const keepsSending = [...program.connections].some(
    (one) => !log.isCurrent(one) && one.usedAt - (one.unanswered()[0]?.sentAt ?? one.usedAt) >= LATE_REPLY_MS,
  );
  return {
    ...program.behavior,
    ...log.options.of(log.programs.length > 1 ? program.identity.name : undefined, log.faultAt, now),
    ...(keepsSending && { keepsSending }),
  };
}

function lossesOf({ losses }: ProgramTraffic): LostWrites['facts'] & Pick<ProgramImpact, 'abandonedWrites'> {
  const lost = new LostWrites();
  const abandoned = new LostWrites();
  for (const [{ left }, own] of losses) own.addTo(left && !left.wasAwaited ? abandoned : lost);
  return { ...lost.facts, ...(abandoned.total > 0 && { abandonedWrites: abandoned.total }) };
}
