import { peersOf } from '../model/cluster-facts';
import { formatDuration } from '../model/format';
import type { LogEntry } from '../model/observed/evidence';
import { majorityOf } from '../model/sizes';
import type { ClusterView } from '../model/snapshot';
import type { Text } from '../model/text';
import { masterOf, nodeAt } from '../model/topology';
import { eventWords } from '../stored/event-texts';
import type { Election, NodeChange, NodeState, Sighting, Vacancy } from './node-state';
import { nameOf, ROUND_MS, type TimelineEvent, type Witness } from './timeline-event';

const viewIn = (answer: NodeState['answer']): ClusterView | undefined =>
  answer?.kind === 'data' ? answer.cluster : undefined;

/** Votes take milliseconds, so those that are missing after a round of polling have been refused, or cannot come. */
const isDecided = ({ seenAt }: Election, { at, role }: NodeState): boolean =>
  role === 'master' || at - seenAt >= ROUND_MS;

/** The election that a node's counters show to be under way, or to have ended since its previous answer. */
export function electionOf({ node, snapshot, before, at }: Sighting): Election | undefined {
  const was = viewIn(before.answer);
  const is = viewIn(node.answer);
  if (!was || !is) return undefined;
  const requests = (is.voteRequests ?? 0) - (was.voteRequests ?? 0);
  if (requests === 0)
    return before.election && !isDecided(before.election, before) ? before.election : undefined;
  const old = masterOf(node, snapshot)?.id ?? before.following;
  // One election asks each other node once. The votes of several cannot be told apart.
  if (old === undefined || requests < 0 || requests >= is.peers.length) return undefined;
  return { old, after: before.at, seenAt: at, earlierVotes: was.votes ?? 0 };
}

/** The result of an election for the place of a master that has failed. */
export function electionEvents(change: NodeChange, shard: number): TimelineEvent[] {
  const { node, snapshot, before, now, at, afterPause } = change;
  const { election } = now;
  const view = viewIn(node.answer);
  if (!election || !view || afterPause || !isDecided(election, now)) return [];
  const { old, after, earlierVotes } = election;
  if (![before, now].some(({ failing }) => failing.get(old)?.flag === 'fail')) return [];
  const votes = (view.votes ?? 0) - earlierVotes;
  const voters = view.peers.filter(({ slots }) => slots.length > 0).length;
  const needed = majorityOf(voters);
  const part = { role: 'begin', shard, old } as const;
  const event = { at, kind: 'cluster', nodes: [node.id], about: `votes ${node.id}`, part } as const;
  const details = [eventWords('mastersNeeded', needed)];
  if (now.role === 'master') {
    if (votes < needed) return [];
    const explain = async (won: TimelineEvent, { logOf }: Witness): Promise<TimelineEvent[]> => {
      const rank = rankIn((await logOf(node.id)) ?? [], won.at);
      if (rank === undefined) return [won];
      const what = eventWords('electedAtRank', node.name, votes, voters, rank);
      const why = rank === 0 ? eventWords('firstRank') : eventWords('laterRank', rank);
      return [{ ...won, what, details: [...details, why] }];
    };
    const what = eventWords('elected', node.name, votes, voters);
    const logged = { node: node.id, line: /^Failover election won/, since: after };
    return [{ ...event, state: 'won', severity: 'info', what, details, logged, explain }];
  }
  if (votes >= needed || masterOf(node, snapshot)?.id !== old) return [];
  const explain = async (lost: TimelineEvent, witness: Witness): Promise<TimelineEvent[]> => [
    { ...lost, details: [...details, ...(await whyLost(change, election, view.myId, witness))] },
  ];
  const what = eventWords('tooFewVotes', node.name, votes, voters);
  const logged = { node: node.id, line: /^Starting a failover election/, since: after };
  return [{ ...event, state: `${votes}`, severity: 'error', what, logged, explain }];
}

export function vacancyOf(
  { node, snapshot, before, at }: Sighting,
  { following, failing }: Pick<NodeState, 'following' | 'failing'>,
): Vacancy | undefined {
  const old = masterOf(node, snapshot)?.id ?? following;
  if (old === undefined || failing.get(old)?.flag !== 'fail') return undefined;
  return before.vacancy?.old === old ? before.vacancy : { old, after: before.at || at };
}

/** The other reasons in such a line are the stages of an election. */
const TOO_STALE = /^Currently unable to failover: (Disconnected from .*)/;

/**
 * Why a replica starts no election, if its log says so. Some servers log that only after cluster-node-timeout, so the
 * log is read whenever the wait has doubled.
 */
export function vacancyEvents({ node, before, now: { vacancy }, at }: NodeChange): TimelineEvent[] {
  if (!vacancy || vacancy.isExplained) return [];
  const doublings = (until: number): number => Math.floor(Math.log2((until - vacancy.after) / ROUND_MS));
  if (doublings(at) < 0 || doublings(at) === doublings(before.at)) return [];
  const explain = async (event: TimelineEvent, { logOf }: Witness): Promise<TimelineEvent[]> => {
    const line = (await logOf(node.id))?.find(
      ({ at: time = 0, message }) => time >= vacancy.after && TOO_STALE.test(message),
    );
    if (!line?.at || vacancy.isExplained) return [];
    vacancy.isExplained = true;
    const details = [eventWords('logSays', line.message.replace(TOO_STALE, '$1'))];
    return [{ ...event, at: line.at, isExact: true, details }];
  };
  const what = eventWords('noCandidacy', node.name, nameOf(vacancy.old));
  const about = `votes ${node.id}`;
  return [
    { at, kind: 'cluster', severity: 'error', what, nodes: [node.id], about, state: 'barred', explain },
  ];
}

/** What a replica logs when it works out its rank, and when that changes. A requested failover skips the ranking. */
const RANKED =
  /^(?:Start of election delayed|Election delay adjusted|Replica rank updated)[^#]*#(\d+)|^(?:Manual|Forced) failover user request/;

function rankIn(log: readonly LogEntry[], wonAt: number): number | undefined {
  const lines = log.filter(({ at = 0, message }) => at <= wonAt && RANKED.test(message));
  const ranks = lines.map(({ message }) => RANKED.exec(message)?.[1]);
  const isRequested = lines.some(({ at = 0 }, i) => ranks[i] === undefined && wonAt - at <= REQUEST_MS);
  const rank = ranks.at(-1);
  return rank === undefined || isRequested ? undefined : Number(rank);
}

/** How long CLUSTER FAILOVER stays in force, ms. */
const REQUEST_MS = 5000;

/** What is known of the masters that did not vote, and when the replica tries again (clusterHandleSlaveFailover). */
async function whyLost(
  { node, snapshot, now }: NodeChange,
  { old, after }: Election,
  clusterId: string,
  { logOf, settingOf }: Witness,
): Promise<Text[]> {
  const masters = peersOf(node)
    .flatMap(({ ip, port, slots }) => (slots.length > 0 && nodeAt(snapshot, ip, port)) || [])
    .filter(({ id }) => id !== old);
  const reasons = masters.map(async ({ id, name, answer }): Promise<Text[]> => {
    if (now.failing.has(id) || answer.kind === 'notRunning' || answer.kind === 'unreachable')
      return [eventWords('voterAway', name)];
    const denial = (await logOf(id))?.findLast(
      ({ at = 0, message }) => at >= after && message.startsWith(`Failover auth denied to ${clusterId}`),
    );
    return denial ? [eventWords('voteDenied', name, denial.message.replace(/^.*?: /, ''))] : [];
  });
  const timeoutMs = Number(await settingOf(node.id, 'cluster-node-timeout'));
  const retry = timeoutMs > 0 ? [eventWords('asksAgain', formatDuration(4 * Math.max(timeoutMs, 1000)))] : [];
  return [...(await Promise.all(reasons)).flat(), ...retry];
}
