import { isDown } from '../model/answers/peer-reports';
import { formatBytes, formatDuration } from '../model/format';
import type { LogEntry } from '../model/observed/evidence';
import { majorityOf } from '../model/sizes';
import type { NodeSnapshot, SentinelReplica, TopologySnapshot } from '../model/snapshot';
import type { Text } from '../model/text';
import { nodeAt, viewsOf } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import { DRIFT_MS, soon } from './log-times';
import type { TimelineEvent } from './timeline-event';

type Explain = NonNullable<TimelineEvent['explain']>;

/**
 * The votes that a sentinel had got when it ended its election with an event. It logs its own and the others' as they
 * arrive (sentinel.c, sentinelVoteLeader and sentinelReceiveIsMasterDownReply).
 * @returns `none` if a client ordered the failover; undefined if the log does not tell
 */
function votesIn(
  log: readonly LogEntry[],
  end: TimelineEvent,
  myId: string,
  master: string,
): number | 'none' | undefined {
  const last = log.findLastIndex(
    ({ at = 0, message }) => message === end.logged?.line && at <= end.at + DRIFT_MS,
  );
  const lines = log.slice(0, Math.max(last, 0)).map(({ message }) => message);
  const tried = lines.findLastIndex((line) => line.startsWith(`+try-failover master ${master} `));
  const [, epoch] = /^\+new-epoch (\d+)$/.exec(lines[tried - 1] ?? '') ?? [];
  if (!end.isExact || epoch === undefined) return undefined;
  if (lines[tried - 2]?.startsWith('Executing user requested FAILOVER')) return 'none';
  const voters = lines.slice(tried).filter((line) => line.endsWith(` ${myId} ${epoch}`));
  return new Set(voters).size;
}

/**
 * Adds the votes to the event with which a sentinel has won or lost its election.
 * @param lost the name of the master, if it has lost
 */
export const explainVotes =
  (sentinel: NodeSnapshot, lost?: string): Explain =>
  async (event, { logOf }) => {
    const [view] = viewsOf(sentinel);
    if (!view || sentinel.answer.kind !== 'sentinel') return [event];
    const log = (await logOf(sentinel.id)) ?? [];
    const votes = votesIn(log, event, sentinel.answer.myId, view.masterName);
    if (votes === 'none') return [{ ...event, details: [eventWords('noElection')] }];
    const voters = view.otherSentinels.length + 1;
    const needed = Math.max(majorityOf(voters), view.quorum);
    // The sentinels that it knew then may not be those of its last answer.
    if (votes === undefined || votes > voters || votes >= needed !== (lost === undefined)) return [event];
    const what =
      lost === undefined
        ? eventWords('leadsWith', votes, voters)
        : eventWords('aborts', lost, eventWords('onlyVotes', votes, voters));
    const details = [eventWords('sentinelsNeeded', needed, view.quorum), ...(event.details ?? [])];
    // Rivals that give up together share a line only if they got as many votes.
    const state = lost === undefined ? event.state : `${event.state} ${votes}`;
    return [{ ...event, state, what, details }];
  };

/** When a sentinel that has aborted a failover may begin the next (sentinel.c, sentinelStartFailoverIfNeeded). */
export function nextAttempt(sentinel: NodeSnapshot): Text[] {
  const timeoutMs = viewsOf(sentinel)[0]?.failoverTimeoutMs;
  return timeoutMs ? [eventWords('triesAgain', formatDuration(2 * timeoutMs))] : [];
}

/** Adds why a sentinel has chosen a replica, if its answer before or soon after shows what it knew then. */
export const explainChoice =
  (snapshot: TopologySnapshot, sentinelId: string, chosen: NodeSnapshot): Explain =>
  async (event, { latest }) => {
    const told =
      whyChosen(snapshot, sentinelId, chosen, event.at) ??
      (await soon(() => whyChosen(latest() ?? snapshot, sentinelId, chosen, event.at)));
    return [{ ...event, ...told }];
  };

/** The order of sentinel.c, compareSlavesForPromotion. */
const bestFirst = (a: SentinelReplica, b: SentinelReplica): number =>
  (a.priority ?? 0) - (b.priority ?? 0) || b.offset - a.offset || (a.runId < b.runId ? -1 : 1);

/** @param at when it was chosen, ms since 1970 */
function whyChosen(
  snapshot: TopologySnapshot,
  sentinelId: string,
  chosen: NodeSnapshot,
  at: number,
): Pick<TimelineEvent, 'what' | 'details'> | undefined {
  const sentinel = snapshot.nodes.find(({ id }) => id === sentinelId);
  if (sentinel?.answer.kind !== 'sentinel') return undefined;
  const askedAt = sentinel.answer.at - sentinel.answer.tookMs;
  const replicas = viewsOf(sentinel)[0]?.replicas ?? [];
  const nodeOf = ({ ip, port }: SentinelReplica): NodeSnapshot | undefined => nodeAt(snapshot, ip, port);
  const nameOf = (one: SentinelReplica): string => nodeOf(one)?.name ?? `${one.ip}:${one.port}`;
  const winner = replicas.find((one) => nodeOf(one)?.id === chosen.id);
  const others = replicas.filter((one) => one !== winner);
  const [rival] = others.filter((one) => !isDown(one.flags) && one.priority !== 0).sort(bestFirst);
  const by = (reason: Text, ...details: Text[]) => ({
    what: eventWords('chosenFor', chosen.name, reason),
    details,
  });
  if (!winner?.priority) return undefined;
  if (!rival) {
    const excluded = others.map((one) =>
      eventWords(isDown(one.flags) ? 'replicaAway' : 'priorityZero', nameOf(one)),
    );
    return by(eventWords('onlyCandidate'), ...excluded);
  }
  // A sentinel also passes over a replica whose link has been down for long, or of which it knows nothing recent.
  if (!rival.priority || bestFirst(winner, rival) > 0) return undefined;
  const order = eventWords('orderOfChoice');
  if (winner.priority !== rival.priority)
    return by(
      eventWords('byPriority'),
      eventWords('priorities', winner.priority, nameOf(rival), rival.priority),
      order,
    );
  // It chooses by the offsets that it last read, which may be seconds old, and may read them anew at any moment.
  const wasKnownThen = (one: SentinelReplica): boolean => {
    if (askedAt >= at) return askedAt - (one.infoAgeMs ?? 0) <= at;
    const { answer } = nodeOf(one) ?? {};
    const facts = answer?.kind === 'data' ? answer.replication : undefined;
    return facts?.role === 'replica' && facts.link === 'down' && facts.offset === one.offset;
  };
  if (!wasKnownThen(winner) || !wasKnownThen(rival)) return undefined;
  return winner.offset === rival.offset
    ? by(eventWords('byRunId'), eventWords('tied', nameOf(rival)), order)
    : by(
        eventWords('byOffset'),
        eventWords('aheadOf', formatBytes(winner.offset - rival.offset), nameOf(rival)),
        order,
      );
}
