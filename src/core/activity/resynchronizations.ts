import { formatBytes } from '../model/format';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import type { NodeSnapshot, SyncCounters } from '../model/snapshot';
import { type Text, text } from '../model/text';
import { findNodeAt, masterOf } from '../model/topology';
import { activityEventText } from '../stored/event-texts';
import type { ActivityEvent, EventExplanationSources } from './activity-event';
import { CLOCK_DRIFT_TOLERANCE_MS } from './event-timestamper';
import type { NodeObservation, NodeStateChange, SyncTracking, TrackedNodeState } from './node-state';

/** A master's counter may show a resynchronization a round or two later than its replica does. */
const MAX_SAMPLES = 4;

const countersOf = (pollResult: TrackedNodeState['pollResult']): SyncCounters | undefined =>
  pollResult?.kind === 'data' ? pollResult.server.syncCounters : undefined;

export const hasNodeRestarted = (
  { pollResult: before }: TrackedNodeState,
  { pollResult }: NodeSnapshot,
): boolean =>
  before?.kind === 'data' && pollResult.kind === 'data' && before.server.runId !== pollResult.server.runId;

export function nextSyncTracking(
  { node, snapshot, previousState: before }: NodeObservation,
  current: Pick<TrackedNodeState, 'lastReplyAt' | 'role' | 'isLinkUp' | 'lastLinkedMasterId'>,
): SyncTracking {
  const counters = countersOf(masterOf(node, snapshot)?.pollResult);
  const servedSyncCount = counters
    ? counters.fullSyncsServed + counters.partialSyncsServed
    : before.syncTracking.servedSyncCount;
  const isUnchanged =
    before.isLinkUp &&
    before.lastLinkedMasterId === current.lastLinkedMasterId &&
    servedSyncCount === before.syncTracking.servedSyncCount;
  const bytes = countersOf(node.pollResult)?.receivedBytes;
  const earlierSamples = hasNodeRestarted(before, node)
    ? [[before.lastReplyAt, 0] as const]
    : before.syncTracking.receivedByteSamples;
  const isOutsideResync = bytes !== undefined && (current.isLinkUp || current.role === 'master');
  return {
    servedSyncCount,
    checkedAt:
      before.lastReplyAt === 0 || (current.isLinkUp && !isUnchanged)
        ? current.lastReplyAt
        : before.syncTracking.checkedAt,
    receivedByteSamples: isOutsideResync
      ? [...earlierSamples.slice(1 - MAX_SAMPLES), [current.lastReplyAt, bytes]]
      : earlierSamples,
  };
}

const SYNC_REQUEST_LINE = /^Replica \[?(\S+?)\]?:([^:\s]+) asks for synchronization$/;

/** Tells from a node's counters that it has served replicas. If its log has them, their own events say more. */
export function servedSyncEvents({
  node,
  previousState: before,
  at,
  isAfterPollGap,
}: NodeStateChange): ActivityEvent[] {
  const previous = countersOf(before.pollResult);
  const current = countersOf(node.pollResult);
  if (!previous || !current || isAfterPollGap || hasNodeRestarted(before, node)) return [];
  const full = Math.max(0, current.fullSyncsServed - previous.fullSyncsServed);
  const partial = Math.max(0, current.partialSyncsServed - previous.partialSyncsServed);
  if (full + partial === 0) return [];
  const isLogged = (log: readonly ServerLogEntry[]): boolean =>
    log.some(
      ({ at: time = 0, message }) =>
        time >= before.lastReplyAt - CLOCK_DRIFT_TOLERANCE_MS && SYNC_REQUEST_LINE.test(message),
    );
  return [
    {
      at,
      kind: 'role',
      severity: 'info',
      what: activityEventText('served', node.name, full, partial),
      nodes: [node.id],
      subject: `served ${node.id}`,
      state: `${current.fullSyncsServed} ${current.partialSyncsServed}`,
      failoverRole: { role: 'step', shard: node.shard ?? 0 },
      explain: async (event, { readLog }) =>
        isLogged((await readLog(node.id, isLogged)) ?? []) ? [] : [event],
    },
  ];
}

/** The lines that a master logs right after a replica has asked (replication.c, masterTryPartialResynchronization). */
const PSYNC_ACCEPTED_LINE = /^Partial resynchronization request from \S+ accepted\. Sending (\d+) bytes/;
const PSYNC_REFUSED_LINE =
  /^(Partial resynchronization not accepted|Unable to partial resync|Full resync requested)/;

/** A replica's request, with the lines that its master logged until the next one. */
interface SyncRequest {
  readonly at: number;
  readonly lines: string[];
}

const findLine = ({ lines }: SyncRequest, pattern: RegExp): RegExpExecArray | undefined =>
  lines.map((line) => pattern.exec(line)).find((found) => found !== null);

/** The request that led to a replica's present link, if that is new. */
function findLastSyncRequest(
  log: readonly ServerLogEntry[],
  { node, snapshot, previousState: before, at }: NodeStateChange,
): SyncRequest | undefined {
  const requests: SyncRequest[] = [];
  let current: SyncRequest | undefined;
  for (const { at: time = 0, message } of log) {
    const [, host, port] = SYNC_REQUEST_LINE.exec(message) ?? [];
    if (host === undefined) {
      current?.lines.push(message);
      continue;
    }
    const isFromNode = findNodeAt(snapshot, host, Number(port))?.id === node.id;
    current =
      isFromNode && time > before.syncTracking.checkedAt && time <= at ? { at: time, lines: [] } : undefined;
    if (current) requests.push(current);
  }
  // Redis 8 asks again for the snapshot, on a second connection. Valkey's dual channel ends with a partial request.
  const answeredRequests = requests.filter(
    (one) =>
      (findLine(one, PSYNC_ACCEPTED_LINE) ?? findLine(one, PSYNC_REFUSED_LINE)) &&
      !findLine(one, /^Full resync .*\(rdb-channel\)/),
  );
  const previous = answeredRequests.at(-2);
  const last = answeredRequests.at(-1);
  return previous &&
    last &&
    findLine(last, PSYNC_ACCEPTED_LINE) &&
    findLine(previous, /is capable of dual channel/)
    ? previous
    : last;
}

function explainFullResync(request: SyncRequest, { name, pollResult }: NodeSnapshot): Text {
  if (findLine(request, /Replication ID mismatch/)) return activityEventText('otherHistory', name);
  const [, askedOffset, maxOffset] =
    findLine(request, /for second ID was (\d+), but I can reply up to (\d+)/) ?? [];
  if (askedOffset)
    return activityEventText('diverged', name, formatBytes(Number(askedOffset) - Number(maxOffset)));
  if (findLine(request, /tried to PSYNC with an offset .*greater/))
    return activityEventText('aheadOfMaster', name);
  if (!findLine(request, /for lack of backlog/)) return activityEventText('noHistory');
  const facts = pollResult.kind === 'data' ? pollResult.replication : undefined;
  const why = activityEventText('beyondBacklog', name);
  return facts?.role === 'master'
    ? text('{0} {1}', why, activityEventText('backlogSize', formatBytes(facts.backlogSize)))
    : why;
}

/** The line that a replica logs once its link is up. */
export const LINK_UP_LOG_PATTERN = /^Successful partial resynchronization|sync: Finished with success/;

/** If a replica is polled later than this after a transfer, its counter has too much else in it. */
const MAX_MEASUREMENT_DELAY_MS = 5000;

/** Nobody logs the size of a diskless transfer, so it is what the replica received between the poll results around it. */
function describeFullResync(
  { currentState: current, isAfterPollGap }: NodeStateChange,
  request: SyncRequest,
  lines: readonly ServerLogEntry[],
): Text {
  const size = lines.flatMap(({ message }) => /sync: receiving (\d+) bytes/.exec(message)?.[1] ?? []).at(-1);
  if (size) return activityEventText('fullResyncOf', formatBytes(Number(size)));
  const [, bytesBefore] = current.syncTracking.receivedByteSamples.findLast(([at]) => at < request.at) ?? [];
  const [measuredAt = 0, bytesAfter = 0] =
    current.syncTracking.receivedByteSamples.find(([at]) => at >= request.at) ?? [];
  const wasMeasuredPromptly = lines.some(
    ({ at = 0, message }) => LINK_UP_LOG_PATTERN.test(message) && measuredAt - at <= MAX_MEASUREMENT_DELAY_MS,
  );
  return bytesBefore !== undefined && bytesAfter > bytesBefore && wasMeasuredPromptly && !isAfterPollGap
    ? activityEventText('fullResyncOfAbout', formatBytes(bytesAfter - bytesBefore))
    : activityEventText('fullResync');
}

/**
 * Adds to the event of a replica's link how it caught up.
 * @param isVisibleChange false if the link was up in both poll results, and only the master's counters say that some
 * replica has resynchronized. The event is then dropped, unless the master's log names this replica
 */
export const createResyncExplainer =
  (change: NodeStateChange, isVisibleChange: boolean) =>
  async (event: ActivityEvent, { readLog }: EventExplanationSources): Promise<ActivityEvent[]> => {
    const master = masterOf(change.node, change.snapshot);
    const log =
      master &&
      (await readLog(
        master.id,
        (lines) => !isVisibleChange || findLastSyncRequest(lines, change) !== undefined,
      ));
    const request = log && findLastSyncRequest(log, change);
    if (!master || !request) return isVisibleChange ? [event] : [];
    const linesSinceRequest = (lines: readonly ServerLogEntry[] = []): ServerLogEntry[] =>
      lines.filter(({ at = 0 }) => at >= request.at - CLOCK_DRIFT_TOLERANCE_MS);
    const linkedAt = (lines: readonly ServerLogEntry[]): number | undefined =>
      linesSinceRequest(lines).findLast(
        ({ at = 0, message }) =>
          at <= change.at + CLOCK_DRIFT_TOLERANCE_MS && LINK_UP_LOG_PATTERN.test(message),
      )?.at;
    const replicaLines = linesSinceRequest(
      await readLog(change.node.id, (lines) => linkedAt(lines) !== undefined),
    );
    const at = linkedAt(replicaLines);
    const [, sentBytes] = findLine(request, PSYNC_ACCEPTED_LINE) ?? [];
    const resyncText = sentBytes
      ? activityEventText('partialResync', formatBytes(Number(sentBytes)))
      : describeFullResync(change, request, replicaLines);
    const why = sentBytes
      ? activityEventText('fromBacklog', master.name)
      : explainFullResync(request, master);
    return [
      {
        ...event,
        ...(at && { at, isTimeExact: true }),
        what: text('{0}: {1}', event.what, resyncText),
        details: [why],
      },
    ];
  };
