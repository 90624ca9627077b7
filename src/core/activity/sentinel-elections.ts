import { formatBytes, formatDuration } from '../model/format';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { hasDownFlag } from '../model/poll-results/peer-reports';
import { majorityOf } from '../model/sizes';
import type { NodeSnapshot, SentinelReplica, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { findNodeAt, sentinelViewsOf } from '../model/topology';
import { activityEventText } from '../stored/event-texts';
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
  if (!endEvent.isTimeExact || epoch === undefined) return undefined;
  if (lines[attemptIndex - 2]?.startsWith('Executing user requested FAILOVER')) return 'none';
  const voters = lines.slice(attemptIndex).filter((line) => line.endsWith(` ${myId} ${epoch}`));
  return new Set(voters).size;
}

/**
 * Adds the votes to the event with which a sentinel has won or lost its election.
 * @param masterNameIfLost the name of the master, if the sentinel has lost
 */
export const createVoteCountExplainer =
  (sentinel: NodeSnapshot, masterNameIfLost?: string): EventExplainer =>
  async (event, { readLog }) => {
    const [view] = sentinelViewsOf(sentinel);
    if (!view || sentinel.pollResult.kind !== 'sentinel') return [event];
    const log = (await readLog(sentinel.id)) ?? [];
    const votes = countVotesInLog(log, event, sentinel.pollResult.myId, view.masterName);
    if (votes === 'none') return [{ ...event, details: [activityEventText('noElection')] }];
    const voters = view.otherSentinels.length + 1;
    const neededVotes = Math.max(majorityOf(voters), view.quorum);
    // The sentinels that it knew then may not be those of its last poll result.
    if (votes === undefined || votes > voters || votes >= neededVotes !== (masterNameIfLost === undefined))
      return [event];
    const what =
      masterNameIfLost === undefined
        ? activityEventText('leadsWith', votes, voters)
        : activityEventText('aborts', masterNameIfLost, activityEventText('onlyVotes', votes, voters));
    const details = [
      activityEventText('sentinelsNeeded', neededVotes, view.quorum),
      ...(event.details ?? []),
    ];
    // Rivals that give up together share a line only if they got as many votes.
    const state = masterNameIfLost === undefined ? event.state : `${event.state} ${votes}`;
    return [{ ...event, state, what, details }];
  };

/** When a sentinel that has aborted a failover may begin the next (sentinel.c, sentinelStartFailoverIfNeeded). */
export function describeNextFailoverAttempt(sentinel: NodeSnapshot): Text[] {
  const timeoutMs = sentinelViewsOf(sentinel)[0]?.failoverTimeoutMs;
  return timeoutMs ? [activityEventText('triesAgain', formatDuration(2 * timeoutMs))] : [];
}

/** Adds why a sentinel has chosen a replica, if its poll result before or soon after shows what it knew then. */
export const createReplicaChoiceExplainer =
  (snapshot: TopologySnapshot, sentinelId: string, chosenNode: NodeSnapshot): EventExplainer =>
  async (event, { latestSnapshot }) => {
    const explanation =
      describeReplicaChoice(snapshot, sentinelId, chosenNode, event.at) ??
      (await pollBriefly(() =>
        describeReplicaChoice(latestSnapshot() ?? snapshot, sentinelId, chosenNode, event.at),
      ));
    return [{ ...event, ...explanation }];
  };

/** The order of sentinel.c, compareSlavesForPromotion. */
const bestFirst = (a: SentinelReplica, b: SentinelReplica): number =>
  (a.priority ?? 0) - (b.priority ?? 0) || b.offset - a.offset || (a.runId < b.runId ? -1 : 1);

/** @param at when it was chosen, ms since 1970 */
function describeReplicaChoice(
  snapshot: TopologySnapshot,
  sentinelId: string,
  chosenNode: NodeSnapshot,
  at: number,
): Pick<ActivityEvent, 'what' | 'details'> | undefined {
  const sentinel = snapshot.nodes.find(({ id }) => id === sentinelId);
  if (sentinel?.pollResult.kind !== 'sentinel') return undefined;
  const askedAt = sentinel.pollResult.at - sentinel.pollResult.tookMs;
  const replicas = sentinelViewsOf(sentinel)[0]?.replicas ?? [];
  const nodeOf = ({ ip, port }: SentinelReplica): NodeSnapshot | undefined => findNodeAt(snapshot, ip, port);
  const nameOf = (one: SentinelReplica): string => nodeOf(one)?.name ?? `${one.ip}:${one.port}`;
  const winner = replicas.find((one) => nodeOf(one)?.id === chosenNode.id);
  const others = replicas.filter((one) => one !== winner);
  const [runnerUp] = others.filter((one) => !hasDownFlag(one.flags) && one.priority !== 0).sort(bestFirst);
  const explanationWith = (reason: Text, ...details: Text[]) => ({
    what: activityEventText('chosenFor', chosenNode.name, reason),
    details,
  });
  if (!winner?.priority) return undefined;
  if (!runnerUp) {
    const exclusionTexts = others.map((one) =>
      activityEventText(hasDownFlag(one.flags) ? 'replicaAway' : 'priorityZero', nameOf(one)),
    );
    return explanationWith(activityEventText('onlyCandidate'), ...exclusionTexts);
  }
  // A sentinel also passes over a replica whose link has been down for long, or of which it knows nothing recent.
  if (!runnerUp.priority || bestFirst(winner, runnerUp) > 0) return undefined;
  const orderText = activityEventText('orderOfChoice');
  if (winner.priority !== runnerUp.priority)
    return explanationWith(
      activityEventText('byPriority'),
      activityEventText('priorities', winner.priority, nameOf(runnerUp), runnerUp.priority),
      orderText,
    );
  // It chooses by the offsets that it last read, which may be seconds old, and may read them anew at any moment.
  const isOffsetFromTimeOfChoice = (replica: SentinelReplica): boolean => {
    if (askedAt >= at) return askedAt - (replica.infoAgeMs ?? 0) <= at;
    const { pollResult } = nodeOf(replica) ?? {};
    const facts = pollResult?.kind === 'data' ? pollResult.replication : undefined;
    return facts?.role === 'replica' && facts.linkStatus === 'down' && facts.offset === replica.offset;
  };
  if (!isOffsetFromTimeOfChoice(winner) || !isOffsetFromTimeOfChoice(runnerUp)) return undefined;
  return winner.offset === runnerUp.offset
    ? explanationWith(activityEventText('byRunId'), activityEventText('tied', nameOf(runnerUp)), orderText)
    : explanationWith(
        activityEventText('byOffset'),
        activityEventText('aheadOf', formatBytes(winner.offset - runnerUp.offset), nameOf(runnerUp)),
        orderText,
      );
}
