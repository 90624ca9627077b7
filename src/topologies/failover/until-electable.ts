import { readLogTail } from '../../core/docker/containers/logs';
import { parseLog, RUN_START } from '../../core/logs/parse-log';
import { errorMessage, isFailure, warnOf } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, ServerFacts } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, nodeAt, votingMasters } from '../../core/model/topology';
import { timeLimits } from '../../core/time-limits';
import { rest } from '../../core/wait';
import { settingOf } from '../compare-data/keyspace';
import { failWith, isServerTrouble, type Task } from '../nodes/node-handle';

/** A replica without a master logs three lines a second, so these reach back for minutes. */
const LOG_LINES = 1000;

/** The activity gives up on a failover of which it hears nothing for a minute. In ms. */
const REPORT_MS = 25_000;

const DEFAULT_NODE_TIMEOUT_MS = 15_000;

/**
 * Waits until a cluster can elect a replica, whoever caused the last elections in its shard. Clients keep writing.
 * @param others the other replicas of its master
 * @returns whether it had to wait
 * @throws Failure, Cancelled
 */
export async function untilElectable(
  task: Task,
  { to, others }: { readonly to: NodeRef; readonly others: readonly NodeRef[] },
  isForced = false,
): Promise<boolean> {
  const { monitor, topology } = task;
  const { signal, step } = task.operation;
  const replicas = [to, ...others].flatMap(({ id }) => topology.nodes.filter((node) => node.id === id));
  const some = (nodes: readonly NodeSnapshot[], has: (server: ServerFacts) => boolean): boolean =>
    nodes.some(({ answer }) => answer.kind === 'data' && has(answer.server));
  const remembersOwn = some(replicas.slice(0, 1), hasCandidateTimer);
  const remembersVotes = some(votingMasters(topology), hasVoterTimer);
  if (!remembersOwn && !remembersVotes) return false;
  const readSetting = async () =>
    settingOf({ name: to.name, connection: await monitor.connectionTo(to.id) }, 'cluster-node-timeout');
  const [setting, ...elections] = await Promise.all([
    readSetting(),
    ...replicas.map((node) =>
      readElections(task, node).catch((error: unknown): Election[] => {
        if (node.id === to.id || !isServerTrouble(error)) throw error;
        // A broken bystander must not prevent a failover.
        monitor.log.warn(`the elections of ${node.name} are unknown: ${errorMessage(error)}`);
        return [];
      }),
    ),
  ]).catch(failWith(text('{0} could not be checked', to.name)));
  const wasForAnother = ({ master = '' }: Election): boolean => {
    const replaced = nodeAt(topology, master.replace(/:\d+$/, ''), Number(master.split(':').at(-1)));
    return replaced !== undefined && replicas.includes(replaced);
  };
  const waitMs = electionWaitMs({
    own: remembersOwn ? elections[0]?.findLast(({ isBeforeRestart }) => !isBeforeRestart) : undefined,
    forMaster: remembersVotes ? elections.flat().filter((one) => !wasForAnother(one)) : [],
    nodeTimeoutMs: Number(setting ?? DEFAULT_NODE_TIMEOUT_MS),
    isForced,
  });
  if (waitMs <= 0) return false;
  for (let leftMs = waitMs; leftMs > 0; leftMs -= REPORT_MS) {
    const seconds = Math.ceil(leftMs / 1000);
    step(text('The cluster cannot elect {0} so soon after an election: waiting {1} s', to.name, seconds));
    await rest(Math.min(leftMs, REPORT_MS), signal);
  }
  return true;
}

async function readElections({ monitor, operation }: Task, node: NodeSnapshot): Promise<Election[]> {
  const engine = await monitor.connect();
  const unread = warnOf(monitor.log, `the elections of ${node.name}`, isFailure);
  const tail = readLogTail(engine, containerOf(node).id, LOG_LINES, operation.signal, { timestamps: true });
  const log = (await tail.catch(unread)) ?? '';
  const [server, cluster, link] = await (await monitor.connectionTo(node.id)).batch(
    [
      ['INFO', 'server'],
      ['CLUSTER', 'INFO'],
      ['CLIENT', 'LIST', 'TYPE', 'master'],
    ],
    timeLimits.slowReply,
  );
  const nowMs = Number(parseInfo(String(server)).get('server_time_usec')) / 1000 || Date.now();
  const logged = electionsIn(log, nowMs);
  const hasRequestedVotes = /auth-req_sent:[1-9]/.test(String(cluster));
  // A replica that logs elections also logs whom it follows after them.
  if (!hasRequestedVotes || FOLLOWS.test(log)) return logged;
  // It logs elsewhere or too little. Its election is at least as old as the link to the master that it got afterwards.
  const ageMs = Number(/ age=(\d+)/.exec(String(link))?.[1] ?? 0) * 1000;
  return [...logged, { ageMs, master: undefined, requestAgeMs: ageMs, isBeforeRestart: false }];
}

/*
 * Two timers keep a cluster from electing a replica, and no command reports either. A CLUSTER FAILOVER during them fails
 * after the master has paused writes for 5 s (cluster_legacy.c):
 * - A replica schedules an election only once in two election timeouts (clusterHandleSlaveFailover). Until then, it goes
 *   on with the previous one: it "wins" with the old epoch and is overruled, or finds that the election has expired.
 * - A master votes for a replica of the same master only once in two node timeouts (clusterSendFailoverAuthIfNeeded).
 */

/** An election in which a replica stood, or was about to. */
export interface Election {
  /** Since the time for which it was scheduled; negative if that is yet to come. */
  readonly ageMs: number;
  /** The master that it was to replace, as `host:port`, if that is known. */
  readonly master: string | undefined;
  /** How long ago it asked for votes, if it did. */
  readonly requestAgeMs?: number;
  readonly isWon?: true;
  /** A restart ends a replica's own timer, but not those of the voters. */
  readonly isBeforeRestart: boolean;
}

/** Where Docker has added its own time, that is used, because a server logs in its local time zone. */
const DOCKER_TIME = /^(\d{4}-\d\d-\d\dT\S+) /;

/** The line in which a replica names its master. */
export const FOLLOWS = /Connecting to (?:MASTER|PRIMARY) ([^\s"]+)/;

/** The elections in a server's log, oldest first. @param nowMs the server's time */
export function electionsIn(log: string, nowMs: number): Election[] {
  let elections: Election[] = [];
  let master: string | undefined;
  for (const line of log.split('\n')) {
    if (RUN_START.test(line)) elections = elections.map((one) => ({ ...one, isBeforeRestart: true }));
    master = FOLLOWS.exec(line)?.[1] ?? master;
    const [, delay] = /Start of election delayed for (\d+)/.exec(line) ?? [];
    const isRequest = line.includes('Starting a failover election');
    const last = elections.at(-1);
    if (last && line.includes('Failover election won')) elections.splice(-1, 1, { ...last, isWon: true });
    if (delay === undefined && !isRequest) continue;
    const [, dockerTime] = DOCKER_TIME.exec(line) ?? [];
    const at = dockerTime ? Date.parse(dockerTime) : parseLog(line)[0]?.at;
    if (!at) continue;
    const ageMs = Math.max(0, nowMs - at) - Number(delay ?? 0);
    const election = { ageMs, master, isBeforeRestart: false };
    if (!isRequest) elections.push(election);
    // The master may have changed since the election was scheduled.
    else elections.splice(-1, 1, { ...(last ?? election), master, requestAgeMs: ageMs });
  }
  return elections;
}

function isValkeySince({ product, version }: ServerFacts, major: number, minor: number): boolean {
  const [ownMajor = 0, ownMinor = 0] = version.split('.').map(Number);
  return product === 'valkey' && (ownMajor > major || (ownMajor === major && ownMinor >= minor));
}

/** Valkey 8.0 resets a replica's timer when it gets another master (valkey#782). */
const hasCandidateTimer = (server: ServerFacts): boolean => !isValkeySince(server, 8, 0);

/** Valkey 8.1 always votes in a manual failover. */
const hasVoterTimer = (server: ServerFacts): boolean => !isValkeySince(server, 8, 1);

/** Votes are cast a moment after they were requested. In ms. */
const MARGIN_MS = 300;

/** The time that a failover may need from the end of its wait to the election. In ms. */
const PREPARATION_MS = 2000;

interface ElectionHistory {
  /** The candidate's last election, if its timer counts. */
  readonly own: Election | undefined;
  /** All elections that were to replace its present master, if the voters' timers count. */
  readonly forMaster: readonly Election[];
  readonly nodeTimeoutMs: number;
  /** The master is gone, so it cannot overrule a win with an old epoch. */
  readonly isForced: boolean;
}

/** How long it takes until a replica can be elected, in ms. */
export function electionWaitMs({ own, forMaster, nodeTimeoutMs, isForced }: ElectionHistory): number {
  const timeoutMs = Math.max(2 * nodeTimeoutMs, 2000);
  const isOpenAfter = (waitMs: number): boolean =>
    own !== undefined && own.ageMs + waitMs + PREPARATION_MS < timeoutMs;
  if (isForced && own?.isWon && isOpenAfter(0)) return 0;
  const votes = forMaster.flatMap(({ requestAgeMs }) => requestAgeMs ?? []);
  const forVoters = Math.max(0, ...votes.map((ageMs) => 2 * nodeTimeoutMs + MARGIN_MS - ageMs));
  if (!own) return forVoters;
  // A replica that another one was ahead of has not used its election, and still can.
  // The server itself waits until that is due, which only matters if a master pauses writes meanwhile.
  if (own.requestAgeMs === undefined && isOpenAfter(forVoters))
    return isForced ? forVoters : Math.max(forVoters, -own.ageMs);
  return Math.max(forVoters, 2 * timeoutMs + MARGIN_MS - own.ageMs);
}
