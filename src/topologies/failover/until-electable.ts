import { readLogTail } from '../../core/docker/containers/logs';
import { errorMessage, isFailure, warnOnError } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { NodeRef } from '../../core/model/node-ref';
import { parseInfo } from '../../core/model/parse/info';
import { SERVER_START_PATTERN } from '../../core/model/parse/last-run';
import { parseServerLog } from '../../core/model/parse/parse-log';
import type { NodeSnapshot, ServerFacts } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findNodeAt, requireContainer, slotOwningMasters } from '../../core/model/topology';
import { timeLimits } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import { queryConfigValue } from '../nodes/keyspace';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { isServerRequestError, rethrowAsFailure } from '../nodes/server-errors';

/** A replica without a master logs three lines a second, so these reach back for minutes. */
const LOG_TAIL_LINES = 1000;

/** The activity gives up on a failover that reports no step for a minute. */
const PROGRESS_INTERVAL_MS = 25_000;

const DEFAULT_NODE_TIMEOUT_MS = 15_000;

/**
 * Waits until a cluster can elect a replica, whoever caused the last elections in its shard. Clients keep writing.
 * @param otherReplicas the other replicas of its master
 * @returns whether it had to wait
 * @throws Failure, Cancelled
 */
export async function waitUntilElectable(
  scope: TopologyOperationScope,
  { to: successor, otherReplicas }: { readonly to: NodeRef; readonly otherReplicas: readonly NodeRef[] },
  isForced = false,
): Promise<boolean> {
  const { monitor, topology } = scope;
  const { signal, reportStep: step } = scope.operation;
  const replicas = [successor, ...otherReplicas].flatMap(({ id }) =>
    topology.nodes.filter((node) => node.id === id),
  );
  const someServer = (nodes: readonly NodeSnapshot[], predicate: (server: ServerFacts) => boolean): boolean =>
    nodes.some(({ pollResult }) => pollResult.kind === 'data' && predicate(pollResult.server));
  const candidateHasCooldown = someServer(replicas.slice(0, 1), hasElectionCooldown);
  const votersHaveCooldown = someServer(slotOwningMasters(topology), hasVoteCooldown);
  if (!candidateHasCooldown && !votersHaveCooldown) return false;
  const readNodeTimeout = async () =>
    queryConfigValue(
      { name: successor.name, connection: await monitor.connectionTo(successor.id) },
      'cluster-node-timeout',
    );
  const [nodeTimeoutSetting, ...elections] = await Promise.all([
    readNodeTimeout(),
    ...replicas.map((node) =>
      readElections(scope, node).catch((error: unknown): ClusterElection[] => {
        if (node.id === successor.id || !isServerRequestError(error)) throw error;
        // A broken bystander must not prevent a failover.
        monitor.log.warn(`the elections of ${node.name} are unknown: ${errorMessage(error)}`);
        return [];
      }),
    ),
  ]).catch(rethrowAsFailure(text('{0} could not be checked', successor.name)));
  const wasForAnotherMaster = ({ master = '' }: ClusterElection): boolean => {
    const replacedMaster = findNodeAt(
      topology,
      master.replace(/:\d+$/, ''),
      Number(master.split(':').at(-1)),
    );
    return replacedMaster !== undefined && replicas.includes(replacedMaster);
  };
  const waitMs = electionWaitMs({
    candidateElection: candidateHasCooldown
      ? elections[0]?.findLast(({ isBeforeRestart }) => !isBeforeRestart)
      : undefined,
    electionsForMaster: votersHaveCooldown ? elections.flat().filter((one) => !wasForAnotherMaster(one)) : [],
    nodeTimeoutMs: Number(nodeTimeoutSetting ?? DEFAULT_NODE_TIMEOUT_MS),
    isForced,
  });
  if (waitMs <= 0) return false;
  for (let remainingMs = waitMs; remainingMs > 0; remainingMs -= PROGRESS_INTERVAL_MS) {
    const seconds = Math.ceil(remainingMs / 1000);
    step(
      text('The cluster cannot elect {0} so soon after an election: waiting {1} s', successor.name, seconds),
    );
    await cancelableDelay(Math.min(remainingMs, PROGRESS_INTERVAL_MS), signal);
  }
  return true;
}

async function readElections(
  { monitor, operation }: TopologyOperationScope,
  node: NodeSnapshot,
): Promise<ClusterElection[]> {
  const engine = await monitor.connect();
  const warnUnreadable = warnOnError(monitor.log, `the elections of ${node.name}`, isFailure);
  const tail = readLogTail(engine, requireContainer(node).id, LOG_TAIL_LINES, operation.signal, {
    timestamps: true,
  });
  const log = (await tail.catch(warnUnreadable)) ?? '';
  const [serverInfo, clusterInfo, masterClient] = await (await monitor.connectionTo(node.id)).runAllSettled(
    [
      ['INFO', 'server'],
      ['CLUSTER', 'INFO'],
      ['CLIENT', 'LIST', 'TYPE', 'master'],
    ],
    timeLimits.slowReply,
  );
  const nowMs = Number(parseInfo(String(serverInfo)).get('server_time_usec')) / 1000 || Date.now();
  const loggedElections = parseElections(log, nowMs);
  const hasRequestedVotes = /auth-req_sent:[1-9]/.test(String(clusterInfo));
  // A replica that logs elections also logs whom it follows after them.
  if (!hasRequestedVotes || CONNECTING_TO_MASTER_PATTERN.test(log)) return loggedElections;
  // The replica logs elsewhere or too little. Its election is at least as old as the link to the master that it got
  // afterwards.
  const ageMs = Number(/ age=(\d+)/.exec(String(masterClient))?.[1] ?? 0) * 1000;
  return [...loggedElections, { ageMs, master: undefined, voteRequestAgeMs: ageMs, isBeforeRestart: false }];
}

/*
 * Two timers keep a cluster from electing a replica, and no command reports either. A CLUSTER FAILOVER during them fails
 * after the master has paused writes for 5 s (cluster_legacy.c):
 * - A replica schedules an election only once in two election timeouts (clusterHandleSlaveFailover). Until then, it goes
 *   on with the previous one: it "wins" with the old epoch and is overruled, or finds that the election has expired.
 * - A master votes for a replica of the same master only once in two node timeouts (clusterSendFailoverAuthIfNeeded).
 */

/** An election in which a replica stood, or was about to. */
export interface ClusterElection {
  /** The time since the election was due; negative if it is not due yet. */
  readonly ageMs: number;
  /** The master that it was to replace, as `host:port`, if that is known. */
  readonly master: string | undefined;
  /** How long ago the replica asked for votes, if it did. */
  readonly voteRequestAgeMs?: number;
  readonly isWon?: true;
  /** A restart ends a replica's own timer, but not those of the voters. */
  readonly isBeforeRestart: boolean;
}

/** Where Docker has added its own time, that is used, because a server logs in its local time zone. */
const DOCKER_TIMESTAMP_PATTERN = /^(\d{4}-\d\d-\d\dT\S+) /;

/** The line in which a replica names its master. */
export const CONNECTING_TO_MASTER_PATTERN = /Connecting to (?:MASTER|PRIMARY) ([^\s"]+)/;

/** The elections in a server's log, oldest first. @param nowMs the server's time */
export function parseElections(log: string, nowMs: number): ClusterElection[] {
  let elections: ClusterElection[] = [];
  let master: string | undefined;
  for (const line of log.split('\n')) {
    if (SERVER_START_PATTERN.test(line))
      elections = elections.map((one) => ({ ...one, isBeforeRestart: true }));
    master = CONNECTING_TO_MASTER_PATTERN.exec(line)?.[1] ?? master;
    const [, delay] = /Start of election delayed for (\d+)/.exec(line) ?? [];
    const isVoteRequest = line.includes('Starting a failover election');
    const lastElection = elections.at(-1);
    if (lastElection && line.includes('Failover election won'))
      elections.splice(-1, 1, { ...lastElection, isWon: true });
    if (delay === undefined && !isVoteRequest) continue;
    const [, dockerTime] = DOCKER_TIMESTAMP_PATTERN.exec(line) ?? [];
    const loggedAt = dockerTime ? Date.parse(dockerTime) : parseServerLog(line)[0]?.at;
    if (!loggedAt) continue;
    const ageMs = Math.max(0, nowMs - loggedAt) - Number(delay ?? 0);
    const election = { ageMs, master, isBeforeRestart: false };
    if (!isVoteRequest) elections.push(election);
    // The master may have changed since the election was scheduled.
    else elections.splice(-1, 1, { ...(lastElection ?? election), master, voteRequestAgeMs: ageMs });
  }
  return elections;
}

const hasElectionCooldown = (server: ServerFacts): boolean => !serverSupports(server, 'resetsElectionTimer');

const hasVoteCooldown = (server: ServerFacts): boolean =>
  !serverSupports(server, 'alwaysVotesInManualFailover');

/** Votes are cast a moment after they were requested. */
const VOTE_TOLERANCE_MS = 300;

/** The time that a failover may need from the end of its wait to the election. */
const PREPARATION_DURATION_MS = 2000;

interface ElectionHistory {
  /** The candidate's last election, if its timer counts. */
  readonly candidateElection: ClusterElection | undefined;
  /** All elections that were to replace its present master, if the voters' timers count. */
  readonly electionsForMaster: readonly ClusterElection[];
  readonly nodeTimeoutMs: number;
  /** The master is gone, so it cannot overrule a win with an old epoch. */
  readonly isForced: boolean;
}

/** How long it takes until a replica can be elected, in ms. */
export function electionWaitMs({
  candidateElection,
  electionsForMaster,
  nodeTimeoutMs,
  isForced,
}: ElectionHistory): number {
  const timeoutMs = Math.max(2 * nodeTimeoutMs, 2000);
  const isElectionOpenAfter = (waitMs: number): boolean =>
    candidateElection !== undefined && candidateElection.ageMs + waitMs + PREPARATION_DURATION_MS < timeoutMs;
  if (isForced && candidateElection?.isWon && isElectionOpenAfter(0)) return 0;
  const voteAgesMs = electionsForMaster.flatMap(({ voteRequestAgeMs }) => voteRequestAgeMs ?? []);
  const voterWaitMs = Math.max(
    0,
    ...voteAgesMs.map((ageMs) => 2 * nodeTimeoutMs + VOTE_TOLERANCE_MS - ageMs),
  );
  if (!candidateElection) return voterWaitMs;
  // A replica that was ranked behind another has not used its election, and still can. The server itself waits until
  // the election is due, which only matters if a master pauses writes meanwhile.
  if (candidateElection.voteRequestAgeMs === undefined && isElectionOpenAfter(voterWaitMs))
    return isForced ? voterWaitMs : Math.max(voterWaitMs, -candidateElection.ageMs);
  return Math.max(voterWaitMs, 2 * timeoutMs + VOTE_TOLERANCE_MS - candidateElection.ageMs);
}
