import { hasDownFlag } from '../model/answers/peer-reports';
import { formatBytes, formatDuration } from '../model/format';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { majorityOf } from '../model/sizes';
import type { NodeSnapshot, SentinelReplica, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { findNodeAt, sentinelViewsOf } from '../model/topology';
import { storedEventText } from '../stored/event-texts';
import type { ActivityEvent } from './activity-event';
import { CLOCK_DRIFT_TOLERANCE_MS, pollBriefly } from './event-timestamper';

type EventExplainer = NonNullable<ActivityEvent['explain']>;

/**
 * The votes that a sentinel had got when it ended its election with an event. It logs its own and the others' as they
 * arrive (sentinel.c, sentinelVoteLeader and sentinelReceiveIsMasterDownReply).
 * @returns `none` if a client ordered the failover; undefined if the log does not tell
 */
function countVotesInLog(
  log: readonly ServerLogEntry[],
  endEvent: ActivityEvent,
  myId: string,
  masterName: string,
): number | 'none' | undefined {
  const endIndex = log.findLastIndex(
    ({ at = 0, message }) =>
      message === endEvent.logMatcher?.line && at <= endEvent.at + CLOCK_DRIFT_TOLERANCE_MS,
  );
  const lines = log.slice(0, Math.max(endIndex, 0)).map(({ message }) => message);
  const attemptIndex = lines.findLastIndex((line) => line.startsWith(`+try-failover master ${masterName} `));
  const [, epoch] = /^\+new-epoch (\d+)$/.exec(lines[attemptIndex - 1] ?? '') ?? [];
  if (!endEvent.isExact || epoch === undefined) return undefined;
  if (lines[attemptIndex - 2]?.startsWith('Executing user requested FAILOVER')) return 'none';
  const voters = lines.slice(attemptIndex).filter((line) => line.endsWith(` ${myId} ${epoch}`));
  return new Set(voters).size;
}

/**
 * Adds the votes to the event with which a sentinel has won or lost its election.
 * @param masterNameIfLost the name of the master, if the sentinel has lost
 */
export const explainVotes =
  (sentinel: NodeSnapshot, masterNameIfLost?: string): EventExplainer =>
  async (event, { readLog }) => {
    const [view] = sentinelViewsOf(sentinel);
    if (!view || sentinel.answer.kind !== 'sentinel') return [event];
    const log = (await readLog(sentinel.id)) ?? [];
    const votes = countVotesInLog(log, event, sentinel.answer.myId, view.masterName);
    if (votes === 'none') return [{ ...event, details: [storedEventText('noElection')] }];
    const voters = view.otherSentinels.length + 1;
    const needed = Math.max(majorityOf(voters), view.quorum);
    // The sentinels that it knew then may not be those of its last answer.
    if (votes === undefined || votes > voters || votes >= needed !== (masterNameIfLost === undefined))
      return [event];
    const what =
      masterNameIfLost === undefined
        ? storedEventText('leadsWith', votes, voters)
        : storedEventText('aborts', masterNameIfLost, storedEventText('onlyVotes', votes, voters));
    const details = [storedEventText('sentinelsNeeded', needed, view.quorum), ...(event.details ?? [])];
    // Rivals that give up together share a line only if they got as many votes.
    const state = masterNameIfLost === undefined ? event.state : `${event.state} ${votes}`;
    return [{ ...event, state, what, details }];
  };

/** When a sentinel that has aborted a failover may begin the next (sentinel.c, sentinelStartFailoverIfNeeded). */
export function describeNextAttempt(sentinel: NodeSnapshot): Text[] {
  const timeoutMs = sentinelViewsOf(sentinel)[0]?.failoverTimeoutMs;
  return timeoutMs ? [storedEventText('triesAgain', formatDuration(2 * timeoutMs))] : [];
}

/** Adds why a sentinel has chosen a replica, if its answer before or soon after shows what it knew then. */
export const explainChoice =
  (snapshot: TopologySnapshot, sentinelId: string, chosenNode: NodeSnapshot): EventExplainer =>
  async (event, { latestSnapshot }) => {
    const explanation =
      describeChoice(snapshot, sentinelId, chosenNode, event.at) ??
      (await pollBriefly(() =>
        describeChoice(latestSnapshot() ?? snapshot, sentinelId, chosenNode, event.at),
      ));
    return [{ ...event, ...explanation }];
  };

/** The order of sentinel.c, compareSlavesForPromotion. */
const bestFirst = (a: SentinelReplica, b: SentinelReplica): number =>
  (a.priority ?? 0) - (b.priority ?? 0) || b.offset - a.offset || (a.runId < b.runId ? -1 : 1);

/** @param at when it was chosen, ms since 1970 */
function describeChoice(
  snapshot: TopologySnapshot,
  sentinelId: string,
  chosenNode: NodeSnapshot,
  at: number,
): Pick<ActivityEvent, 'what' | 'details'> | undefined {
  const sentinel = snapshot.nodes.find(({ id }) => id === sentinelId);
  if (sentinel?.answer.kind !== 'sentinel') return undefined;
  const askedAt = sentinel.answer.at - sentinel.answer.tookMs;
  const replicas = sentinelViewsOf(sentinel)[0]?.replicas ?? [];
  const nodeOf = ({ ip, port }: SentinelReplica): NodeSnapshot | undefined => findNodeAt(snapshot, ip, port);
  const nameOf = (one: SentinelReplica): string => nodeOf(one)?.name ?? `${one.ip}:${one.port}`;
  const winner = replicas.find((one) => nodeOf(one)?.id === chosenNode.id);
  const others = replicas.filter((one) => one !== winner);
  const [rival] = others.filter((one) => !hasDownFlag(one.flags) && one.priority !== 0).sort(bestFirst);
  const explanationWith = (reason: Text, ...details: Text[]) => ({
    what: storedEventText('chosenFor', chosenNode.name, reason),
    details,
  });
  if (!winner?.priority) return undefined;
  if (!rival) {
    const excluded = others.map((one) =>
      storedEventText(hasDownFlag(one.flags) ? 'replicaAway' : 'priorityZero', nameOf(one)),
    );
    return explanationWith(storedEventText('onlyCandidate'), ...excluded);
  }
  // A sentinel also passes over a replica whose link has been down for long, or of which it knows nothing recent.
  if (!rival.priority || bestFirst(winner, rival) > 0) return undefined;
  const orderText = storedEventText('orderOfChoice');
  if (winner.priority !== rival.priority)
    return explanationWith(
      storedEventText('byPriority'),
      storedEventText('priorities', winner.priority, nameOf(rival), rival.priority),
      orderText,
    );
  // It chooses by the offsets that it last read, which may be seconds old, and may read them anew at any moment.
  const wasKnownThen = (replica: SentinelReplica): boolean => {
    if (askedAt >= at) return askedAt - (replica.infoAgeMs ?? 0) <= at;
    const { answer } = nodeOf(replica) ?? {};
    const facts = answer?.kind === 'data' ? answer.replication : undefined;
    return facts?.role === 'replica' && facts.link === 'down' && facts.offset === replica.offset;
  };
  if (!wasKnownThen(winner) || !wasKnownThen(rival)) return undefined;
  return winner.offset === rival.offset
    ? explanationWith(storedEventText('byRunId'), storedEventText('tied', nameOf(rival)), orderText)
    : explanationWith(
        storedEventText('byOffset'),
        storedEventText('aheadOf', formatBytes(winner.offset - rival.offset), nameOf(rival)),
        orderText,
      );
}
