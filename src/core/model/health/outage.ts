import { isUnchecked } from '../answers/peer-reports';
import { clientRefusal, turnsUsAway } from '../answers/refusals';
import { clusterOf, isMasterElsewhere, reportsClusterDown, selfPeer } from '../cluster-facts';
import { isBeingWired } from '../exercise-steps';
import { formatDuration } from '../format';
import { shortStatus } from '../observed/pod-facts';
import { isMajority } from '../sizes';
import { formatSlots } from '../slot-ranges';
import { lostSlots } from '../slots/slot-owners';
import type { ContainerFacts, Health, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { isReadOnly } from '../sources';
import { nameList, type Text, text } from '../text';
import {
  chosenIn,
  dataNodes,
  isAt,
  leaderOf,
  masterOf,
  observedRole,
  promotedIn,
  type Shard,
  sentinelNodes,
  topologyStructure,
  viewsOf,
} from '../topology';
import { userAction } from '../user-actions';
import { only } from '../util/collections';
import { type FailoverCourse, failoverCourses, isWaitingToRetry } from './failover-progress';
import { isBeingChecked, nodeHealth } from './node-health';

/** What clients cannot do right now, and why: a master is gone, and nothing serves its data. */
export interface Outage {
  readonly sentence: Text;
  /** The master that is gone; undefined if it cannot be identified or there are several. */
  readonly lost: NodeSnapshot | undefined;
  /** The replica that is taking over, as soon as that is certain. */
  readonly heir: NodeSnapshot | undefined;
  /** Whether a failover is in progress that can succeed. */
  readonly isFailingOver: boolean;
  /** The nodes that have the missing data and do not respond. */
  readonly down: readonly NodeSnapshot[];
  /** When the lost master stopped responding, ms since 1970. */
  readonly since: number | undefined;
  readonly cause: Text;
  readonly clientsSee: Text;
  readonly whatToDo: Text;
}

/** Undefined while clients can read and write everything, as far as the nodes report. */
export function outageOf(snapshot: TopologySnapshot): Outage | undefined {
  const data = dataNodes(snapshot);
  // A topology that is being created or is stopped as a whole is not an outage.
  if (snapshot.state !== 'complete' || !data.some(isResponding) || isBeingChecked(snapshot)) return undefined;
  if (isBeingWired(snapshot)) return undefined;
  if (snapshot.shape === 'cluster') return clusterOutage(snapshot);
  if (data.some((n) => observedRole(n) === 'master' || isMasterElsewhere(n, snapshot))) return undefined;
  const lost = followed(data, snapshot);
  if (turnsUsAway(lost)) return undefined;
  const canFailOver = data.some(canTakeOver) && canSentinelsAct(snapshot);
  const [course] = canFailOver ? failoverCourses(snapshot) : [];
  const heir = promotedReplica(snapshot);
  return {
    sentence: sentenceOf(lost, heir, course),
    lost,
    heir,
    isFailingOver: course !== undefined,
    down: downAmong(data, snapshot),
    since: silentSince(lost),
    cause: causeOf(lost),
    clientsSee: text('Writes fail; replicas can still be read'),
    whatToDo: canFailOver ? underSentinels(lost, snapshot, course) : promoteOrStart(lost, snapshot),
  };
}

function clusterOutage(snapshot: TopologySnapshot): Outage | undefined {
  const unserved = lostSlots(snapshot);
  const { shards } = topologyStructure(snapshot);
  const headless = shards.filter((s) => !leaderOf(s, snapshot));
  if (unserved.length === 0) return undefined;
  const [shard] = headless;
  const lost = headless.length === 1 && shard ? followed(shard.replicas, snapshot) : undefined;
  if (turnsUsAway(lost)) return undefined;
  const canElect = headless.length * 2 < shards.length;
  const heirs = headless.flatMap(({ replicas }) => replicas.filter(canTakeOver));
  const courses = canElect && heirs.length > 0 ? failoverCourses(snapshot) : [];
  const course = courses.find(({ of }) => of === lost?.name);
  const down = headless.flatMap(({ replicas }) => downAmong(replicas, snapshot));
  const heir = course && heirs.length === 1 ? heirs[0] : undefined;
  return {
    sentence:
      headless.length > 1
        ? text('{0} masters are down', headless.length)
        : lost
          ? (allDown(lost, shard, snapshot) ?? sentenceOf(lost, heir, course))
          : text('Slots {0} are not served', formatSlots(unserved, 3)),
    lost,
    heir,
    isFailingOver: courses.length > 0,
    down,
    since: silentSince(lost),
    cause:
      headless.length > 1
        ? notResponding(headless, snapshot)
        : shard
          ? causeOf(lost)
          : text('No node owns these slots'),
    clientsSee: snapshot.nodes.some(reportsClusterDown)
      ? text('All commands fail: {0}', 'CLUSTERDOWN')
      : text('Commands for slots {0} fail', formatSlots(unserved, 3)),
    whatToDo: inCluster(lost, heirs, canElect, course),
  };
}

/** Says that a master's replicas are down too; undefined if it has none, or one responds. */
function allDown(lost: NodeSnapshot, shard: Shard | undefined, snapshot: TopologySnapshot): Text | undefined {
  const replicas = shard?.replicas.filter((n) => n !== lost) ?? [];
  if (replicas.length === 0 || downAmong(replicas, snapshot).length < replicas.length) return undefined;
  return replicas.length === 1
    ? text('{0} and its replica are both down', lost.name)
    : text('{0} and all its replicas are down', lost.name);
}

/** Whether a node is a replica that an automatic failover may promote. */
function canTakeOver(node: NodeSnapshot): boolean {
  const { answer } = node;
  if (answer.kind !== 'data' || answer.replication.role !== 'replica') return false;
  const { priority, linkDownSeconds } = answer.replication;
  // A cluster does not elect a replica that has not been connected since it started, which reports -1.
  return answer.cluster
    ? !selfPeer(node)?.flags.includes('nofailover') && linkDownSeconds !== -1
    : priority !== 0;
}

/** A failover needs the quorum, and the votes of a majority of all sentinels. */
function canSentinelsAct(snapshot: TopologySnapshot): boolean {
  const all = sentinelNodes(snapshot);
  const views = all.flatMap(({ answer }) =>
    answer.kind === 'sentinel' && !answer.tilt ? answer.views.slice(0, 1) : [],
  );
  return (
    isMajority(views.length, all.length) && views.some(({ quorumVerdict }) => quorumVerdict.startsWith('OK'))
  );
}

/** A node's health as views show it: being stopped is an error if that causes an outage. */
export function healthDuring(
  outage: Outage | undefined,
  node: NodeSnapshot,
  snapshot: TopologySnapshot,
): Health {
  const health = nodeHealth(node, snapshot);
  return health.level === 'off' && outage?.down.includes(node) ? { ...health, level: 'error' } : health;
}

function notResponding(headless: readonly Shard[], snapshot: TopologySnapshot): Text {
  const lost = headless.flatMap((shard) => followed(shard.replicas, snapshot) ?? []);
  const away = lost.map(({ container }) => (container?.machineIsAway ? container?.machine : undefined));
  const [machine, ...others] = new Set(away);
  if (machine !== undefined && others.length === 0) return text('The machine {0} is not responding', machine);
  const names = lost.map(({ name }) => name);
  return names.length > 3
    ? text('Not responding: {0} and {1} more', nameList(names.slice(0, 2)), names.length - 2)
    : text('Not responding: {0}', nameList(names));
}

const isResponding = ({ answer }: NodeSnapshot): boolean => answer.kind === 'data';

const downAmong = (nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): NodeSnapshot[] =>
  nodes.filter((n) => !isResponding(n) && !isUnchecked(n, snapshot));

/** The silent node that others report as their master, otherwise the one created as master. */
function followed(nodes: readonly NodeSnapshot[], snapshot: TopologySnapshot): NodeSnapshot | undefined {
  const silent = downAmong(nodes, snapshot);
  const named = nodes.map((n) => masterOf(n, snapshot)).find((m) => m && silent.includes(m));
  const owners = snapshot.nodes
    .map(clusterOf)
    .find(Boolean)
    ?.peers.filter(({ slots }) => slots.length > 0);
  const owner = silent.find((n) => owners?.some(({ ip, port }) => isAt(n, ip, port)));
  return named ?? owner ?? silent.find((n) => n.intended === 'master') ?? only(silent);
}

/** The replica that the leading sentinel has chosen. */
const promotedReplica = (snapshot: TopologySnapshot): NodeSnapshot | undefined =>
  promotedIn(snapshot.nodes.flatMap(viewsOf).find(chosenIn), snapshot);

function sentenceOf(
  lost: NodeSnapshot | undefined,
  heir: NodeSnapshot | undefined,
  course: FailoverCourse | undefined,
): Text {
  if (!lost) return text('No master is responding');
  if (heir) return text('{0} is down, {1} is taking over', lost.name, heir.name);
  return course ? text('{0} is down, a replica is taking over', lost.name) : text('{0} is down', lost.name);
}

function silentSince(node: NodeSnapshot | undefined): number | undefined {
  const answer = node?.answer;
  return answer?.kind === 'notRunning' || answer?.kind === 'unreachable' ? answer.since : undefined;
}

/** The exit code of a container that has exited, from the engine's status. */
export const exitCodeOf = (container: ContainerFacts | undefined): string | undefined =>
  /^Exited \((\d+)\)/.exec(container?.status ?? '')?.[1];

function causeOf(lost: NodeSnapshot | undefined): Text {
  if (!lost) return text('No node reports that it is the master');
  const { container, answer } = lost;
  const code = exitCodeOf(container);
  if (lost.pod && lost.pod.state !== 'running') return text('{0}', shortStatus(lost.pod));
  if (container?.state === 'paused') return text('Paused');
  if (code !== undefined) return text('Exited with code {0}', code);
  if (container?.cutOffFrom !== undefined) return text('Cut off from its network');
  if (container?.machineIsAway) return text('Its machine {0} is not responding', container?.machine ?? '');
  if (answer.kind === 'unreachable') return text('Not responding: {0}', answer.cause);
  return container ? text('Its container is not running') : text('The other nodes cannot reach it');
}

const promoteOrStart = (lost: NodeSnapshot | undefined, snapshot: TopologySnapshot): Text =>
  isReadOnly(snapshot)
    ? text('See the findings for how to repair it')
    : lost
      ? text('{0}, or use {1}', bringBack(lost), userAction('failover'))
      : text('Promote a replica with {0}', userAction('failover'));

/** What makes a lost master respond again. */
function bringBack(node: NodeSnapshot): Text {
  const { name, container, answer } = node;
  if (clientRefusal(node) || (answer.kind === 'unreachable' && answer.reason === 'loading'))
    return text('Wait for {0}', name);
  if (!container) return text('See the findings for how to repair it');
  if (container?.machineIsAway) return text('Start the machine {0}', container?.machine ?? '');
  if (container?.cutOffFrom !== undefined) return text('Reconnect {0} to its network', name);
  if (container?.state === 'paused') return text('Unpause {0}', name);
  return container?.state === 'running' ? text('Restart {0}', name) : text('Start {0}', name);
}

function underSentinels(
  lost: NodeSnapshot | undefined,
  snapshot: TopologySnapshot,
  course: FailoverCourse | undefined,
): Text {
  if (course) return text('Wait: the sentinels are promoting a replica');
  if (isWaitingToRetry(snapshot))
    return text('Sentinels retry only after twice failover-timeout. {0}', promoteOrStart(lost, snapshot));
  return text(
    'Wait: the sentinels start a failover after {0} without a reply',
    formatDuration(detectionTimeMs(snapshot)),
  );
}

/** After how much silence the first sentinel considers the master down, and finds its quorum of others that do. */
export function detectionTimeMs(snapshot: TopologySnapshot): number {
  const views = snapshot.nodes.flatMap((node) => viewsOf(node).slice(0, 1));
  const times = views.map(({ downAfterMs }) => downAfterMs).sort((a, b) => a - b);
  const agreed = views.map(({ downAfterMs, quorum }) =>
    Math.max(downAfterMs, times[quorum - 1] ?? times.at(-1) ?? 0),
  );
  return agreed.length > 0 ? Math.min(...agreed) : 0;
}

function inCluster(
  lost: NodeSnapshot | undefined,
  heirs: readonly NodeSnapshot[],
  canElect: boolean,
  course: FailoverCourse | undefined,
): Text {
  if (!lost) return text('See the findings for how to repair it');
  if (heirs.length === 0 || !canElect) return bringBack(lost);
  return course
    ? text('Wait: the other masters are electing a replica')
    : text('Wait: a replica takes over after the node timeout');
}

/** Whether a sentinel reports that the master is down, on its own or with a quorum. */
export const reportsMasterDown = (node: NodeSnapshot): boolean =>
  viewsOf(node).some(({ flags }) => flags.some((flag) => /^[so]_down$/.test(flag)));
