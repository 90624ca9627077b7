import { clusterPeersOf } from '../model/cluster-facts';
import { formatDuration } from '../model/format';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { majorityOf } from '../model/sizes';
import type { ClusterView } from '../model/snapshot';
import type { Text } from '../model/text';
import { findNodeAt, masterOf } from '../model/topology';
import { activityEventText } from '../stored/event-texts';
import {
  type ActivityEvent,
  type EventExplanationSources,
  nodeNameFromId,
  POLL_ROUND_TOLERANCE_MS,
} from './activity-event';
import type {
  NodeObservation,
  NodeStateChange,
  PendingElection,
  TrackedNodeState,
  UnreplacedFailedMaster,
} from './node-state';

const clusterViewIn = (pollResult: TrackedNodeState['pollResult']): ClusterView | undefined =>
  pollResult?.kind === 'data' ? pollResult.cluster : undefined;

/** Votes take milliseconds, so those that are missing after a round of polling have been refused, or cannot come. */
const isElectionDecided = (
  { noticedAt }: PendingElection,
  { lastReplyAt: at, role }: TrackedNodeState,
): boolean => role === 'master' || at - noticedAt >= POLL_ROUND_TOLERANCE_MS;

/** The election that a node's counters show to be under way, or to have ended since its previous poll result. */
export function detectElection({
  node,
  snapshot,
  previousState: before,
  at,
}: NodeObservation): PendingElection | undefined {
  const previousView = clusterViewIn(before.pollResult);
  const currentView = clusterViewIn(node.pollResult);
  if (!previousView || !currentView) return undefined;
  const requests = (currentView.voteRequests ?? 0) - (previousView.voteRequests ?? 0);
  if (requests === 0)
    return before.election && !isElectionDecided(before.election, before) ? before.election : undefined;
  const oldMasterId = masterOf(node, snapshot)?.id ?? before.lastLinkedMasterId;
  // One election asks each other node once. The votes of several cannot be told apart.
  if (oldMasterId === undefined || requests < 0 || requests >= currentView.peers.length) return undefined;
  return {
    oldMasterId,
    beganAfter: before.lastReplyAt,
    noticedAt: at,
    earlierVoteCount: previousView.votes ?? 0,
  };
}

/** The result of an election for the place of a master that has failed. */
export function electionEvents(change: NodeStateChange, shard: number): ActivityEvent[] {
  const { node, snapshot, previousState: before, currentState: current, at, isAfterPollGap } = change;
  const { election } = current;
  const view = clusterViewIn(node.pollResult);
  if (!election || !view || isAfterPollGap || !isElectionDecided(election, current)) return [];
  const { oldMasterId: oldMaster, beganAfter: after, earlierVoteCount: earlierVotes } = election;
  if (![before, current].some(({ failingPeers }) => failingPeers.get(oldMaster)?.flag === 'fail')) return [];
  const votes = (view.votes ?? 0) - earlierVotes;
  const voters = view.peers.filter(({ slots }) => slots.length > 0).length;
  const neededVotes = majorityOf(voters);
  const part = { role: 'begin', shard, oldMaster } as const;
  const event = {
    at,
    kind: 'cluster',
    nodes: [node.id],
    subject: `votes ${node.id}`,
    failoverRole: part,
  } as const;
  const details = [activityEventText('mastersNeeded', neededVotes)];
  if (current.role === 'master') {
    if (votes < neededVotes) return [];
    const explain = async (
      wonEvent: ActivityEvent,
      { readLog }: EventExplanationSources,
    ): Promise<ActivityEvent[]> => {
      const rank = replicaRankIn((await readLog(node.id)) ?? [], wonEvent.at);
      if (rank === undefined) return [wonEvent];
      const what = activityEventText('electedAtRank', node.name, votes, voters, rank);
      const rankExplanation =
        rank === 0 ? activityEventText('firstRank') : activityEventText('laterRank', rank);
      return [{ ...wonEvent, what, details: [...details, rankExplanation] }];
    };
    const what = activityEventText('elected', node.name, votes, voters);
    const logMatcher = { node: node.id, line: /^Failover election won/, since: after };
    return [{ ...event, state: 'won', severity: 'info', what, details, logMatcher, explain }];
  }
  if (votes >= neededVotes || masterOf(node, snapshot)?.id !== oldMaster) return [];
  const explain = async (
    lostEvent: ActivityEvent,
    sources: EventExplanationSources,
  ): Promise<ActivityEvent[]> => [
    {
      ...lostEvent,
      details: [...details, ...(await explainLostElection(change, election, view.myId, sources))],
    },
  ];
  const what = activityEventText('tooFewVotes', node.name, votes, voters);
  const logged = { node: node.id, line: /^Starting a failover election/, since: after };
  return [{ ...event, state: `${votes}`, severity: 'error', what, logMatcher: logged, explain }];
}

export function detectUnreplacedMaster(
  { node, snapshot, previousState: before, at }: NodeObservation,
  { lastLinkedMasterId, failingPeers }: Pick<TrackedNodeState, 'lastLinkedMasterId' | 'failingPeers'>,
): UnreplacedFailedMaster | undefined {
  const oldMasterId = masterOf(node, snapshot)?.id ?? lastLinkedMasterId;
  if (oldMasterId === undefined || failingPeers.get(oldMasterId)?.flag !== 'fail') return undefined;
  return before.unreplacedMaster?.oldMasterId === oldMasterId
    ? before.unreplacedMaster
    : { oldMasterId, lastReplyBeforeFailAt: before.lastReplyAt || at };
}

/** The other reasons in such a line are the stages of an election. */
const TOO_STALE_MESSAGE = /^Currently unable to failover: (Disconnected from .*)/;

/**
 * Why a replica starts no election, if its log says so. Some servers log that only after cluster-node-timeout, so the
 * log is read whenever the wait has doubled.
 */
export function unreplacedMasterEvents({
  node,
  previousState: before,
  currentState: { unreplacedMaster: vacancy },
  at,
}: NodeStateChange): ActivityEvent[] {
  if (!vacancy || vacancy.isExplained) return [];
  const waitDoublingsUntil = (until: number): number =>
    Math.floor(Math.log2((until - vacancy.lastReplyBeforeFailAt) / POLL_ROUND_TOLERANCE_MS));
  if (waitDoublingsUntil(at) < 0 || waitDoublingsUntil(at) === waitDoublingsUntil(before.lastReplyAt))
    return [];
  const explain = async (
    event: ActivityEvent,
    { readLog }: EventExplanationSources,
  ): Promise<ActivityEvent[]> => {
    const line = (await readLog(node.id))?.find(
      ({ at: time = 0, message }) => time >= vacancy.lastReplyBeforeFailAt && TOO_STALE_MESSAGE.test(message),
    );
    if (!line?.at || vacancy.isExplained) return [];
    vacancy.isExplained = true;
    const details = [activityEventText('logSays', line.message.replace(TOO_STALE_MESSAGE, '$1'))];
    return [{ ...event, at: line.at, isTimeExact: true, details }];
  };
  const what = activityEventText('noCandidacy', node.name, nodeNameFromId(vacancy.oldMasterId));
  const subject = `votes ${node.id}`;
  return [
    { at, kind: 'cluster', severity: 'error', what, nodes: [node.id], subject, state: 'barred', explain },
  ];
}

/**
 * The messages that a replica logs when it works out its rank, and when the rank changes. A requested failover skips
 * the ranking.
 */
const RANK_MESSAGE =
  /^(?:Start of election delayed|Election delay adjusted|Replica rank updated)[^#]*#(\d+)|^(?:Manual|Forced) failover user request/;

function replicaRankIn(log: readonly ServerLogEntry[], wonAt: number): number | undefined {
  const lines = log.filter(({ at = 0, message }) => at <= wonAt && RANK_MESSAGE.test(message));
  const ranks = lines.map(({ message }) => RANK_MESSAGE.exec(message)?.[1]);
  const isRequested = lines.some(
    ({ at = 0 }, i) => ranks[i] === undefined && wonAt - at <= MANUAL_FAILOVER_TIMEOUT_MS,
  );
  const rank = ranks.at(-1);
  return rank === undefined || isRequested ? undefined : Number(rank);
}

/** How long CLUSTER FAILOVER stays in force. */
const MANUAL_FAILOVER_TIMEOUT_MS = 5000;

/** Describes the masters that did not vote, and says when the replica tries again (clusterHandleSlaveFailover). */
async function explainLostElection(
  { node, snapshot, currentState: current }: NodeStateChange,
  { oldMasterId: oldMaster, beganAfter: after }: PendingElection,
  clusterId: string,
  { readLog, readSetting }: EventExplanationSources,
): Promise<Text[]> {
  const masters = clusterPeersOf(node)
    .flatMap(({ ip, port, slots }) => (slots.length > 0 && findNodeAt(snapshot, ip, port)) || [])
    .filter(({ id }) => id !== oldMaster);
  const reasons = masters.map(async ({ id, name, pollResult }): Promise<Text[]> => {
    if (current.failingPeers.has(id) || pollResult.kind === 'notRunning' || pollResult.kind === 'unreachable')
      return [activityEventText('voterAway', name)];
    const denial = (await readLog(id))?.findLast(
      ({ at = 0, message }) => at >= after && message.startsWith(`Failover auth denied to ${clusterId}`),
    );
    return denial ? [activityEventText('voteDenied', name, denial.message.replace(/^.*?: /, ''))] : [];
  });
  const timeoutMs = Number(await readSetting(node.id, 'cluster-node-timeout'));
  const retryTexts =
    timeoutMs > 0 ? [activityEventText('asksAgain', formatDuration(4 * Math.max(timeoutMs, 1000)))] : [];
  return [...(await Promise.all(reasons)).flat(), ...retryTexts];
}
