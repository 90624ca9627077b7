import type { Wait, WorkEvidence } from '../evidence';
import { type ForwardedCommand, LATE_REPLY_MS } from '../exchange';
import { SUBSCRIPTIONS } from '../work/work-kinds';
import type { Workload } from '../work/workload';
import { commandPattern, type PatternTracker } from './pattern-trackers';
import { libraryOf, type ProgramTraffic, type TrafficConnection } from './program-traffic';
import type { TrafficLog } from './traffic-log';

/** A connection that was given work this recently has not been abandoned. ms */
const IN_USE_MS = 2000;

/** A healthy node does not take this long for a reply, unless the command depends on the failed one. ms */
const HELD_BACK_MS = 3000;

/**
 * How many unanswered commands of a connection are looked at. A backlog repeats itself, so its beginning shows what is
 * in it.
 */
const MAX_COMMANDS = 200;

/** One program's traffic at one moment. */
export interface ProgramView {
  readonly log: TrafficLog;
  readonly program: ProgramTraffic;
  /** ms since 1970 */
  readonly now: number;
}

/** What a tracked command shows by itself, given whether fewer connections send it than before the fault. */
export function ownEvidence({ log, program, now }: ProgramView, tracker: PatternTracker): WorkEvidence {
  const hasFewerConnections =
    tracker.connectionsBefore > 1 &&
    [...program.connections].filter((one) => (one.trackers.get(tracker) ?? 0) >= log.recoveredAt).length <
      tracker.connectionsBefore;
  return tracker.evidence(now, log.recoveredAt, hasFewerConnections);
}

/** What waits on one connection of a program, beyond what is usual. */
export function waitsOn(view: ProgramView, connection: TrafficConnection): Wait[] {
  const { log, program, now } = view;
  const { node, waitsIn } = connection;
  const unanswered = connection.unanswered();
  if (log.isCurrent(connection)) return heldBack(view, node, unanswered[0]);
  const overdue = unanswered
    .slice(0, MAX_COMMANDS)
    .filter((command) => log.kinds.blocks(command) || now - command.sentAt >= LATE_REPLY_MS);
  const commands = overdue.filter((command) => log.kinds.kindOf(command) !== undefined);
  const subscriptions = [...waitsIn].filter(({ kind }) => kind === SUBSCRIPTIONS);
  const place = { on: 'oldMaster', node, library: libraryOf(connection) } as const;
  if (commands.length + subscriptions.length === 0) {
    // A client that has moved on may go on checking the old master. That only matters while its work is missing.
    const stranded = [...program.workloads.values()].filter(
      (one) => one.isExpected && one.isBehind(log.recoveredAt) && !hasClientMoved(view, one),
    );
    const since = overdue[0]?.sentAt;
    return since === undefined
      ? []
      : stranded.map((one) => ({ ...place, ...exampleOf(one), since, goesOnElsewhere: false }));
  }
  const isInUse = now - connection.usedAt < IN_USE_MS;
  const goesOnElsewhere = !isInUse && hasMovedOn(view, connection, commands);
  return [
    ...commands.map((command): Wait => {
      const { sentAt: since, blockMs } = command;
      const tracker = log.trackerOf(connection, command);
      const work = tracker?.label ?? commandPattern(command);
      const kind = tracker?.kind ?? 'subscription';
      return { ...place, work, kind, blockMs, since, goesOnElsewhere };
    }),
    ...subscriptions.map((one) => ({ ...place, ...exampleOf(one), since: 0, goesOnElsewhere })),
  ];
}

const exampleOf = ({ example, workKind }: Workload): Pick<Wait, 'work' | 'kind' | 'blockMs'> => ({
  work: commandPattern(example),
  kind: workKind,
  blockMs: example.blockMs,
});

/** Whether other work that shared a connection with this has reached the new master. */
export const hasCompanionMoved = ({ recoveredAt }: TrafficLog, tracker: PatternTracker): boolean =>
  tracker.kind === 'command' &&
  [...tracker.companions.keys()].some(
    ({ shard, arrivals }) => shard === tracker.shard && arrivals.lastAt >= recoveredAt,
  );

/** Like `hasCompanionMoved`, for all regular commands of a workload. */
export function hasClientMoved({ log, program }: ProgramView, workload: Workload): boolean {
  const own = program.trackers.all.filter((one) => one.workload === workload && one.baseline);
  return own.length > 0 && own.every((one) => hasCompanionMoved(log, one));
}

function heldBack({ log, now }: ProgramView, node: string, oldest: ForwardedCommand | undefined): Wait[] {
  if (!oldest || log.kinds.blocks(oldest) || log.isBroken(node)) return [];
  if (now - Math.max(oldest.sentAt, log.recoveredAt) < HELD_BACK_MS) return [];
  const work = commandPattern(oldest);
  const since = oldest.sentAt;
  return [{ work, kind: 'command', on: 'healthyNode', node, since, goesOnElsewhere: false }];
}

/** Whether the work that waits on an old connection is served in full on others. */
function hasMovedOn(
  view: ProgramView,
  connection: TrafficConnection,
  commands: readonly ForwardedCommand[],
): boolean {
  const { log, program } = view;
  const current = [...program.connections].filter((one) => log.isCurrent(one));
  const areReplaced = [...connection.waitsIn].every(
    (workload) =>
      current.filter((one) => one.waitedIn.has(workload)).length >= Math.max(1, workload.connectionsBefore),
  );
  const waiting = [
    ...new Set(commands.flatMap((command) => log.trackerOf(connection, command) ?? [])),
  ].filter(({ kind }) => kind === 'command');
  if (!areReplaced || waiting.length === 0) return areReplaced;
  // A rare command need not come again. Then the other work of its connection shows where the client is.
  const regular = [waiting, [...connection.trackers.keys()]]
    .map((trackers) =>
      trackers.filter(({ baseline, kind, fillsCache }) => baseline && kind === 'command' && !fillsCache),
    )
    .find(({ length }) => length > 0);
  return (regular ?? waiting).every((tracker) => {
    const { servedAgain, change } = ownEvidence(view, tracker);
    return servedAgain !== 'never' && change !== 'slower';
  });
}
