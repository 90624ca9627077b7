import { type ForwardedCommand, LATE_REPLY_TOLERANCE_MS } from '../../forwarder/exchange';
import type { WaitingCommand, WorkloadEvidence } from '../evidence';
import { SUBSCRIBE_COMMAND_KIND } from '../workloads/command-kinds';
import { formatCommandPattern, type KeyPatternTracker } from '../workloads/pattern-trackers';
import type { Workload } from '../workloads/workload';
import { connectionLibraryOf, type ProgramTraffic, type TrafficConnection } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/** A connection that was given work this recently has not been abandoned. */
const MAX_IN_USE_AGE_MS = 2000;

/** A healthy node does not take this long for a reply, unless the command depends on the failed node. */
const HEALTHY_REPLY_TIMEOUT_MS = 3000;

/**
 * How many unanswered commands of a connection are looked at. A backlog repeats itself, so its beginning shows what is
 * in it.
 */
const MAX_INSPECTED_COMMANDS = 200;

/** One program's traffic at one moment. */
export interface ProgramTrafficView {
  readonly trafficLog: TrafficLog;
  readonly program: ProgramTraffic;
  /** ms since 1970 */
  readonly now: number;
}

/**
 * Returns the evidence of a tracked command by itself, given whether fewer connections send it than before the fault.
 */
export function baseTrackerEvidence(
  { trafficLog: log, program, now }: ProgramTrafficView,
  tracker: KeyPatternTracker,
): WorkloadEvidence {
  const hasFewerConnections =
    tracker.connectionsBeforeFault > 1 &&
    [...program.connections].filter((one) => (one.lastSentAtByTracker.get(tracker) ?? 0) >= log.recoveredAt)
      .length < tracker.connectionsBeforeFault;
  return tracker.evidence(now, log.recoveredAt, hasFewerConnections);
}

/** Returns the work that waits on one connection of a program for longer than usual. */
export function findOverdueWaits(view: ProgramTrafficView, connection: TrafficConnection): WaitingCommand[] {
  const { trafficLog: log, program, now } = view;
  const { node, waitingWorkloads } = connection;
  const unanswered = connection.getUnansweredCommands();
  if (log.isConnectedToUsableNode(connection)) return findWaitsOnHealthyNode(view, node, unanswered[0]);
  const overdueCommands = unanswered
    .slice(0, MAX_INSPECTED_COMMANDS)
    .filter(
      (command) =>
        log.commandClassifier.isBlockingCommand(command) || now - command.sentAt >= LATE_REPLY_TOLERANCE_MS,
    );
  const commands = overdueCommands.filter((command) => log.commandClassifier.kindOf(command) !== undefined);
  const subscriptions = [...waitingWorkloads].filter(({ kind }) => kind === SUBSCRIBE_COMMAND_KIND);
  const waitLocation = { on: 'oldMaster', node, library: connectionLibraryOf(connection) } as const;
  if (commands.length + subscriptions.length === 0) {
    // A client that has moved on may go on checking the old master. That only matters while its work is missing.
    const unrecoveredWorkloads = [...program.workloads.values()].filter(
      (one) =>
        one.mustResumeAfterFault &&
        one.isUnrecovered(log.recoveredAt) &&
        !hasWorkloadReachedNewMaster(view, one),
    );
    const since = overdueCommands[0]?.sentAt;
    return since === undefined
      ? []
      : unrecoveredWorkloads.map((one) => ({
          ...waitLocation,
          ...waitFieldsOf(one),
          since,
          continuesOnOtherConnections: false,
        }));
  }
  const isInUse = now - connection.lastUsedAt < MAX_IN_USE_AGE_MS;
  const goesOnElsewhere = !isInUse && isWorkloadServedElsewhere(view, connection, commands);
  return [
    ...commands.map((command): WaitingCommand => {
      const { sentAt: since, blockMs } = command;
      const tracker = log.trackerOf(connection, command);
      const commandLabel = tracker?.label ?? formatCommandPattern(command);
      const kind = tracker?.kind ?? 'subscription';
      return {
        ...waitLocation,
        work: commandLabel,
        kind,
        blockMs,
        since,
        continuesOnOtherConnections: goesOnElsewhere,
      };
    }),
    ...subscriptions.map((one) => ({
      ...waitLocation,
      ...waitFieldsOf(one),
      since: 0,
      continuesOnOtherConnections: goesOnElsewhere,
    })),
  ];
}

const waitFieldsOf = ({
  lastCommand,
  commandKind,
}: Workload): Pick<WaitingCommand, 'work' | 'kind' | 'blockMs'> => ({
  work: formatCommandPattern(lastCommand),
  kind: commandKind,
  blockMs: lastCommand.blockMs,
});

/** Whether other work that shared a connection with this tracker's command has reached the new master. */
export const hasSiblingCommandReachedNewMaster = (
  { recoveredAt }: TrafficLog,
  tracker: KeyPatternTracker,
): boolean =>
  tracker.kind === 'command' &&
  [...tracker.trackersOnSameConnection.keys()].some(
    ({ shard, arrivalTimes }) => shard === tracker.shard && arrivalTimes.lastAt >= recoveredAt,
  );

/** Like `hasSiblingCommandReachedNewMaster`, for all regular commands of a workload. */
export function hasWorkloadReachedNewMaster(
  { trafficLog: log, program }: ProgramTrafficView,
  workload: Workload,
): boolean {
  const regularTrackers = program.patternTrackers.all.filter(
    (one) => one.workload === workload && one.baseline,
  );
  return (
    regularTrackers.length > 0 && regularTrackers.every((one) => hasSiblingCommandReachedNewMaster(log, one))
  );
}

function findWaitsOnHealthyNode(
  { trafficLog: log, now }: ProgramTrafficView,
  node: string,
  oldestUnanswered: ForwardedCommand | undefined,
): WaitingCommand[] {
  if (
    !oldestUnanswered ||
    log.commandClassifier.isBlockingCommand(oldestUnanswered) ||
    log.isUnderFault(node)
  )
    return [];
  if (now - Math.max(oldestUnanswered.sentAt, log.recoveredAt) < HEALTHY_REPLY_TIMEOUT_MS) return [];
  const commandLabel = formatCommandPattern(oldestUnanswered);
  const since = oldestUnanswered.sentAt;
  return [
    {
      work: commandLabel,
      kind: 'command',
      on: 'healthyNode',
      node,
      since,
      continuesOnOtherConnections: false,
    },
  ];
}

/** Whether the work that waits on an old connection is served in full on others. */
function isWorkloadServedElsewhere(
  view: ProgramTrafficView,
  connection: TrafficConnection,
  commands: readonly ForwardedCommand[],
): boolean {
  const { trafficLog: log, program } = view;
  const currentConnections = [...program.connections].filter((one) => log.isConnectedToUsableNode(one));
  const areWaitersReplaced = [...connection.waitingWorkloads].every(
    (workload) =>
      currentConnections.filter((one) => one.everWaitingWorkloads.has(workload)).length >=
      Math.max(1, workload.connectionsBeforeFault),
  );
  const waitingTrackers = [
    ...new Set(commands.flatMap((command) => log.trackerOf(connection, command) ?? [])),
  ].filter(({ kind }) => kind === 'command');
  if (!areWaitersReplaced || waitingTrackers.length === 0) return areWaitersReplaced;
  // A rare command need not come again. Then the other work of its connection shows where the client is.
  const regularTrackers = [waitingTrackers, [...connection.lastSentAtByTracker.keys()]]
    .map((trackers) =>
      trackers.filter(
        ({ baseline, kind, onlyFillsCache }) => baseline && kind === 'command' && !onlyFillsCache,
      ),
    )
    .find(({ length }) => length > 0);
  return (regularTrackers ?? waitingTrackers).every((tracker) => {
    const { servedSinceRecovery: servedAgain, degradation: change } = baseTrackerEvidence(view, tracker);
    return servedAgain !== 'never' && change !== 'slower';
  });
}
