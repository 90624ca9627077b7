import { readLogTail } from '../../core/docker/containers/logs';
import { errorMessage, Failure } from '../../core/model/failure';
import type { NodeRef } from '../../core/model/node-ref';
import type { OperationContext } from '../../core/model/operation-context';
import { parseInfo } from '../../core/model/parse/info';
import type { NodeSnapshot, ServerFacts, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { containerOf, nodeAt, votingMasters } from '../../core/model/topology';
import type { NodeControl } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { rest } from '../../core/wait';
import { settingOf } from '../compare-data/keyspace';
import { explained, isServerTrouble } from '../nodes/node-handle';
import {
  type Election,
  electionsIn,
  electionWaitMs,
  FOLLOWS,
  hasCandidateTimer,
  hasVoterTimer,
} from './election-wait';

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
  monitor: NodeControl,
  topology: TopologySnapshot,
  { to, others }: { readonly to: NodeRef; readonly others: readonly NodeRef[] },
  { signal, step }: OperationContext,
  isForced = false,
): Promise<boolean> {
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
      readElections(monitor, node, signal).catch((error: unknown): Election[] => {
        if (node.id === to.id || !isServerTrouble(error)) throw error;
        // A broken bystander must not prevent a failover.
        monitor.log.warn(`the elections of ${node.name} are unknown: ${errorMessage(error)}`);
        return [];
      }),
    ),
  ]).catch((error: unknown) => {
    throw explained(text('{0} could not be checked', to.name), error);
  });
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

async function readElections(
  monitor: NodeControl,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<Election[]> {
  const engine = await monitor.connect();
  const log = await readLogTail(engine, containerOf(node).id, LOG_LINES, signal, { timestamps: true }).catch(
    (error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      monitor.log.warn(`the elections of ${node.name}: ${errorMessage(error)}`);
      return '';
    },
  );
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
