import { readLogTail } from '../../core/docker/containers/logs';
import { errorMessage, isFailure, warnOnError } from '../../core/model/failure';
import { supports } from '../../core/model/images/server-capabilities';
import type { NodeRef } from '../../core/model/node-ref';
import { parseInfo } from '../../core/model/parse/info';
import { RUN_START_PATTERN } from '../../core/model/parse/last-run';
import { parseLog } from '../../core/model/parse/parse-log';
import type { NodeSnapshot, ServerFacts } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findNodeAt, requireContainer, votingMasters } from '../../core/model/topology';
import { timeLimits } from '../../core/time-limits';
import { cancelableDelay } from '../../core/wait';
import { querySetting } from '../nodes/keyspace';
import { failWith, isServerRequestError } from '../nodes/server-errors';
import type { Task } from '../nodes/task';

/** A replica without a master logs three lines a second, so these reach back for minutes. */
const LOG_TAIL_LINES = 1000;

/** The activity gives up on a failover that reports no step for a minute. */
const PROGRESS_INTERVAL_MS = 25_000;

const DEFAULT_NODE_TIMEOUT_MS = 15_000;

/**
 * Waits until a cluster can elect a replica, whoever caused the last elections in its shard. Clients keep writing.
 * @param others the other replicas of its master
 * @returns whether it had to wait
 * @throws Failure, Cancelled
 */
export async function waitUntilElectable(
  task: Task,
  { to, others }: { readonly to: NodeRef; readonly others: readonly NodeRef[] },
  isForced = false,
): Promise<boolean> {
  const { monitor, topology } = task;
  const { signal, step } = task.operation;
  const replicas = [to, ...others].flatMap(({ id }) => topology.nodes.filter((node) => node.id === id));
  const someServer = (nodes: readonly NodeSnapshot[], predicate: (server: ServerFacts) => boolean): boolean =>
    nodes.some(({ answer }) => answer.kind === 'data' && predicate(answer.server));
  const candidateHasTimer = someServer(replicas.slice(0, 1), hasCandidateTimer);
  const votersHaveTimer = someServer(votingMasters(topology), hasVoterTimer);
  if (!candidateHasTimer && !votersHaveTimer) return false;
  const readSetting = async () =>
    querySetting({ name: to.name, connection: await monitor.connectionTo(to.id) }, 'cluster-node-timeout');
  const [setting, ...elections] = await Promise.all([
    readSetting(),
    ...replicas.map((node) =>
      readElections(task, node).catch((error: unknown): ClusterElection[] => {
        if (node.id === to.id || !isServerRequestError(error)) throw error;
        // A broken bystander must not prevent a failover.
        monitor.log.warn(`the elections of ${node.name} are unknown: ${errorMessage(error)}`);
        return [];
      }),
    ),
  ]).catch(failWith(text('{0} could not be checked', to.name)));
  const wasForAnotherMaster = ({ master = '' }: ClusterElection): boolean => {
    const replaced = findNodeAt(topology, master.replace(/:\d+$/, ''), Number(master.split(':').at(-1)));
    return replaced !== undefined && replicas.includes(replaced);
  };
  const waitMs = electionWaitMs({
    candidateElection: candidateHasTimer
      ? elections[0]?.findLast(({ isBeforeRestart }) => !isBeforeRestart)
      : undefined,
    electionsForMaster: votersHaveTimer ? elections.flat().filter((one) => !wasForAnotherMaster(one)) : [],
    nodeTimeoutMs: Number(setting ?? DEFAULT_NODE_TIMEOUT_MS),
    isForced,
  });
  if (waitMs <= 0) return false;
  for (let leftMs = waitMs; leftMs > 0; leftMs -= PROGRESS_INTERVAL_MS) {
    const seconds = Math.ceil(leftMs / 1000);
    step(text('The cluster cannot elect {0} so soon after an election: waiting {1} s', to.name, seconds));
    await cancelableDelay(Math.min(leftMs, PROGRESS_INTERVAL_MS), signal);
  }
  return true;
}

async function readElections({ monitor, operation }: Task, node: NodeSnapshot): Promise<ClusterElection[]> {
  const engine = await monitor.connect();
  const warnUnreadable = warnOnError(monitor.log, `the elections of ${node.name}`, isFailure);
  const tail = readLogTail(engine, requireContainer(node).id, LOG_TAIL_LINES, operation.signal, {
    timestamps: true,
  });
  const log = (await tail.catch(warnUnreadable)) ?? '';
  const [serverInfo, clusterInfo, masterClient] = await (await monitor.connectionTo(node.id)).batch(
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
  return [...loggedElections, { ageMs, master: undefined, requestAgeMs: ageMs, isBeforeRestart: false }];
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
  readonly requestAgeMs?: number;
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
    if (RUN_START_PATTERN.test(line)) elections = elections.map((one) => ({ ...one, isBeforeRestart: true }));
    master = CONNECTING_TO_MASTER_PATTERN.exec(line)?.[1] ?? master;
    const [, delay] = /Start of election delayed for (\d+)/.exec(line) ?? [];
    const isRequest = line.includes('Starting a failover election');
    const lastElection = elections.at(-1);
    if (lastElection && line.includes('Failover election won'))
      elections.splice(-1, 1, { ...lastElection, isWon: true });
    if (delay === undefined && !isRequest) continue;
    const [, dockerTime] = DOCKER_TIMESTAMP_PATTERN.exec(line) ?? [];
    const loggedAt = dockerTime ? Date.parse(dockerTime) : parseLog(line)[0]?.at;
    if (!loggedAt) continue;
    const ageMs = Math.max(0, nowMs - loggedAt) - Number(delay ?? 0);
    const election = { ageMs, master, isBeforeRestart: false };
    if (!isRequest) elections.push(election);
    // The master may have changed since the election was scheduled.
    else elections.splice(-1, 1, { ...(lastElection ?? election), master, requestAgeMs: ageMs });
  }
  return elections;
}

const hasCandidateTimer = (server: ServerFacts): boolean => !supports(server, 'resetsElectionTimer');

const hasVoterTimer = (server: ServerFacts): boolean => !supports(server, 'alwaysVotesInManualFailover');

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
  const isOpenAfter = (waitMs: number): boolean =>
    candidateElection !== undefined && candidateElection.ageMs + waitMs + PREPARATION_DURATION_MS < timeoutMs;
  if (isForced && candidateElection?.isWon && isOpenAfter(0)) return 0;
  const voteAgesMs = electionsForMaster.flatMap(({ requestAgeMs }) => requestAgeMs ?? []);
  const voterWaitMs = Math.max(
    0,
    ...voteAgesMs.map((ageMs) => 2 * nodeTimeoutMs + VOTE_TOLERANCE_MS - ageMs),
  );
  if (!candidateElection) return voterWaitMs;
  // A replica that was ranked behind another has not used its election, and still can. The server itself waits until
  // the election is due, which only matters if a master pauses writes meanwhile.
  if (candidateElection.requestAgeMs === undefined && isOpenAfter(voterWaitMs))
    return isForced ? voterWaitMs : Math.max(voterWaitMs, -candidateElection.ageMs);
  return Math.max(voterWaitMs, 2 * timeoutMs + VOTE_TOLERANCE_MS - candidateElection.ageMs);
}
