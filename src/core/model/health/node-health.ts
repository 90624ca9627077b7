import { peerReportOn } from '../answers/peer-reports';
import { clientRefusal, writeRefusal } from '../answers/refusals';
import { knows } from '../cluster-facts';
import { hidesFindings, isBeingWired } from '../exercise-steps';
import { formatBytes, formatDuration } from '../format';
import { shortNameList } from '../node-names';
import { shortStatus } from '../observed/pod-facts';
import type {
  Health,
  Level,
  NodeSnapshot,
  NotAskedReason,
  SentinelAnswer,
  SentinelView,
  ServerFacts,
  TopologySnapshot,
  Unreachable,
} from '../snapshot';
import { masterNameOf } from '../spec';
import { type Text, type TextArg, text } from '../text';
import { isAt, masterOf, nameAt, observedRole, sentinelsMaster, viewsOf } from '../topology';
import { groupBy, mostCommon } from '../util/collections';
import { deepEqual } from '../util/deep-equal';
import { isInLoop } from './replica-chains';
import { fullSyncOf, lastingLag } from './replica-progress';
import { hasMasterAcross, isCutOff, splitOf, successorOf } from './sides';

export const health = (level: Level, sentence: Text): Health => ({ level, sentence });

/** Health of a node whose container is not running; undefined if it runs. */
export function containerHealth(node: NodeSnapshot): Health | undefined {
  if (node.pod && node.pod.state !== 'running') return health('error', text('{0}', shortStatus(node.pod)));
  if (!node.container) return undefined;
  const { state, status } = node.container;
  switch (state) {
    case 'running':
      return undefined;
    case 'paused':
      return health('warning', text('paused'));
    case 'restarting':
      return health('error', text('keeps restarting ({0})', status));
    case 'created':
      return health('off', text('never started'));
    case 'removing':
      return health('pending', text('being removed'));

    case 'dead':
      return health('error', text('dead: the engine could not remove it'));
    case 'exited':
      return wasStopped(status)
        ? health('off', text('stopped'))
        : health('error', text('exited unexpectedly: {0}', status));
  }
}

/** Whether a container's status is that of success, SIGKILL or SIGTERM. */
export const wasStopped = (status: string): boolean => /^Exited \((0|137|143)\)/.test(status);

function unreachableHealth({ reason, cause, failure }: Unreachable, tls: NodeSnapshot['tls']): Health {
  if (failure) return health('error', failureText(failure));
  if (reason === 'trust') {
    const what = text('TLS connection failed: {0}', cause);
    return health('error', failureText({ what, why: undefined, next: tls && FOUND_CERTIFICATES }));
  }
  if (reason === 'cutOff') return health('error', text('cut off from its network'));
  if (reason === 'loading') return health('warning', text('loading data'));
  if (reason === 'auth') return health('error', text('authentication required: {0}', cause));
  return health('error', text('not responding: {0}', cause));
}

const FOUND_CERTIFICATES = text(
  'The node’s own configuration determines which certificates it trusts. Check tls-ca-cert-file and tls-auth-clients there.',
);

function failureText({ what, why, next }: NonNullable<Unreachable['failure']>): Text {
  const said = why === undefined ? what : text('{0}: {1}', what, why);
  return next === undefined ? said : text('{0}. {1}', said, next);
}

/** Whether some servers have been found but have not answered yet, so that little can be said about the topology. */
export const isBeingChecked = ({ nodes }: TopologySnapshot): boolean =>
  nodes.some((n) => n.answer.kind === 'pending' && !containerHealth(n));

/** Health of one node, judged by its last answer. */
export function nodeHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const stopped = containerHealth(node);
  if (stopped) return stopped;
  const own = answerHealth(node, snapshot);
  return (observedRole(node) && healthInPartition(node, own, snapshot)) ?? own;
}

/** Undefined if there is no partition, or if the node's own answer says more. */
function healthInPartition(node: NodeSnapshot, own: Health, snapshot: TopologySnapshot): Health | undefined {
  const split = splitOf(snapshot);
  if (!split) return undefined;
  const successor = successorOf(node, split);
  if (successor) return health('error', text('does not know that {0} replaced it', successor.name));
  if (hasMasterAcross(node, split, snapshot)) return health('warning', text('cut off from its master'));
  if (viewsOf(node)[0]?.quorumVerdict.startsWith('NOQUORUM'))
    return health('warning', text('too few sentinels on its side'));
  return own.level === 'ok' && isCutOff(node, split) ? health('warning', text('cut off')) : undefined;
}

function answerHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  const { answer } = node;
  switch (answer.kind) {
    case 'pending':
    case 'notRunning':
      return health('pending', text('not checked yet'));
    case 'notAsked':
      return reportedHealth(node, NOT_ASKED[answer.reason], snapshot);
    case 'unreachable':
      return clientRefusal(node)
        ? health('error', text('rejects clients: {0}', answer.cause))
        : unreachableHealth(answer, node.tls);
    case 'sentinel':
      return sentinelOpinionHealth(answer, snapshot);
    case 'data': {
      if (answer.cluster?.state === 'fail' && isBeingWired(snapshot))
        return health('pending', clusterSetup(node, snapshot));
      // The node itself works. The error is with those that are missing, and with the topology.
      if (answer.cluster?.state === 'fail') return health('warning', text('cluster down'));
      const r = answer.replication;
      if (r.role === 'master') return masterHealth(node, answer.server, snapshot);
      if (r.syncInProgress && fullSyncOf(node, snapshot) !== 'unlisted')
        return health('warning', text('synchronizing with the master'));
      if (r.link === 'up') return linkedHealth(node, snapshot);
      const since = r.linkDownSeconds;
      // Servers report -1 if there never was a link.
      if (since === undefined || since < 0) return health('warning', text('not connected to its master yet'));
      return since === 0
        ? health('warning', text('disconnected from its master'))
        : health('warning', text('disconnected from its master for {0}', formatDuration(since * 1000)));
    }
  }
}

/** A node's health without the seconds that it has lasted, for texts that must stay the same while nothing happens. */
export function withoutClock(found: Health): Health {
  const isCounting = found.sentence.key === 'disconnected from its master for {0}';
  return isCounting ? health(found.level, text('disconnected from its master')) : found;
}

const NOT_ASKED: Readonly<Record<NotAskedReason, Text>> = {
  elsewhere: text('not on this engine'),
  noPod: text('not a pod of this namespace'),
  outOfReach: text('not reachable from here'),
  noConsent: text('the password was not sent to it'),
  noLogin: text('needs another login'),
  untrusted: text('a certificate was rejected'),
};

/** Undefined for a node that was asked. */
export const whyNotAsked = ({ answer }: NodeSnapshot): Text | undefined =>
  answer.kind === 'notAsked' ? NOT_ASKED[answer.reason] : undefined;

/** A node that was not asked is never well, and unwell only if the others say so. */
function reportedHealth(node: NodeSnapshot, why: Text, snapshot: TopologySnapshot): Health {
  const said = peerReportOn(node, snapshot);
  if (said?.isUp === false) return health('error', text('the other nodes cannot reach it ({0})', why));
  return said?.isLinked === false
    ? health('warning', text('disconnected from its master'))
    : health('pending', why);
}

/** Whether all that can be said about a node is that it was not asked. That is no problem. */
export const isMerelyUnasked = (node: NodeSnapshot, snapshot: TopologySnapshot): boolean =>
  node.answer.kind === 'notAsked' && nodeHealth(node, snapshot).level === 'pending';

/** How far a learner has got with a cluster node. */
function clusterSetup(node: NodeSnapshot, { nodes }: TopologySnapshot): Text {
  const others = nodes.filter((other) => other.id !== node.id);
  const known = others.filter((other) => knows(node, other)).length;
  return known < others.length ? text('knows {0} of {1} other nodes', known, others.length) : text('joined');
}

function masterHealth(node: NodeSnapshot, server: ServerFacts, snapshot: TopologySnapshot): Health {
  if (isAboutToFollow(node, snapshot)) return health('warning', text('will become a replica shortly'));
  const refusal = writeRefusal(server);
  return refusal ? health('error', text('rejects writes ({0})', refusal)) : health('ok', text('master'));
}

function linkedHealth(node: NodeSnapshot, snapshot: TopologySnapshot): Health {
  // Elsewhere, a finding reports the loop once it has lasted: replies from the middle of a failover can look like one.
  if (isBeingWired(snapshot) && isInLoop(node, snapshot))
    return health('warning', text('in a loop of replicas'));
  const lag = lastingLag(node, snapshot);
  if (lag !== undefined) return health('warning', text('{0} behind', formatBytes(lag)));
  // The link to a master that is gone may look intact for some seconds.
  return health('ok', isSilent(masterOf(node, snapshot)) ? text('responding') : text('in sync'));
}

/** Whether a node claims to be master while sentinels list it as a replica of another. They reconfigure it in seconds. */
export function isBeingDemoted(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  if (snapshot.shape !== 'sentinel' || observedRole(node) !== 'master') return false;
  if ((sentinelsMaster(snapshot) ?? node) === node) return false;
  return snapshot.nodes.some(
    ({ answer }) =>
      answer.kind === 'sentinel' &&
      !answer.tilt &&
      answer.views[0]?.replicas.some(({ ip, port }) => isAt(node, ip, port)),
  );
}

/** For this long after its start, the sentinels may still consider a node down. */
const JUST_STARTED_SECONDS = 5;

/** Whether the sentinels can also reach a node that {@link isBeingDemoted}. Behind a partition, it stays a master. */
export function isAboutToFollow(node: NodeSnapshot, snapshot: TopologySnapshot): boolean {
  if (!isBeingDemoted(node, snapshot) || successorOf(node, splitOf(snapshot))) return false;
  const uptime = 'server' in node.answer ? node.answer.server.uptimeSeconds : undefined;
  if ((uptime ?? Infinity) < JUST_STARTED_SECONDS) return true;
  const listed = snapshot.nodes.flatMap((one) => viewsOf(one)[0]?.replicas ?? []);
  return listed.some(({ ip, port, flags }) => isAt(node, ip, port) && !flags.includes('s_down'));
}

/** Whether a node was found not to respond, unlike one that has not been asked yet. */
export const isSilent = (node: NodeSnapshot | undefined): boolean =>
  node?.answer.kind === 'unreachable' || node?.answer.kind === 'notRunning';

const MAX_TROUBLES = 2;

/** Without the advice that may follow. */
const firstSentence = (said: Text): TextArg => (said.key === '{0}. {1}' ? (said.args[0] ?? said) : said);

/** The nodes with problems, the worst kinds as "names: problem", and how serious that is for the topology. */
export function troubles(
  nodes: readonly NodeSnapshot[],
  snapshot: TopologySnapshot,
): { level: Level; texts: Text[] } {
  const bad = nodes
    .filter((n) => !isMerelyUnasked(n, snapshot))
    .map((n) => ({ n, h: withoutClock(nodeHealth(n, snapshot)) }))
    .filter(({ h }) => h.level !== 'ok')
    .sort((a, b) => rank(b.h.level) - rank(a.h.level));
  // Nodes with the same kind of problem share the words of the first.
  const kinds = groupBy(
    bad,
    ({ n, h }) => `${h.sentence.key} ${n.answer.kind === 'unreachable' && n.answer.reason}`,
  );
  const texts = kinds.slice(0, MAX_TROUBLES).map(([first, ...more]) => {
    const said = firstSentence(first.h.sentence);
    const same = more.filter(({ h }) => deepEqual(firstSentence(h.sentence), said));
    const line = text('{0}: {1}', shortNameList([first, ...same].map(({ n }) => n)), said);
    const similar = more.filter((one) => !same.includes(one)).map(({ n }) => n);
    return similar.length === 0 ? line : text('{0} (likewise {1})', line, shortNameList(similar));
  });
  const untold = kinds.slice(MAX_TROUBLES).flat().length;
  if (untold > 0) texts.push(text('{0} more', untold));
  if (bad.length === 0) return { level: 'ok', texts };
  if (bad.every(({ h }) => h.level === 'pending')) return { level: 'pending', texts };
  return { level: 'warning', texts };
}

const order: readonly Level[] = ['ok', 'pending', 'off', 'warning', 'error'];

function rank(level: Level): number {
  return order.indexOf(level);
}

export function worse(a: Level, b: Level): Level {
  return rank(a) >= rank(b) ? a : b;
}

/** What every responding sentinel reports about the topology's master. */
export function sentinelViews(snapshot: TopologySnapshot): { node: string; view: SentinelView }[] {
  return snapshot.nodes.flatMap((n) => viewsOf(n).map((view) => ({ node: n.name, view })));
}

const masterAddressIn = ({ masterIp, masterPort }: SentinelView): string => `${masterIp}:${masterPort}`;

/** The master address that most responding sentinels report. */
const majorityMaster = ({ nodes }: TopologySnapshot): string | undefined =>
  mostCommon(nodes.flatMap(viewsOf).map(masterAddressIn));

/**
 * The name under which most sentinels monitor the topology's master. If none answers, the name that we
 * configured.
 */
export function monitoredName(snapshot: TopologySnapshot): string {
  const names = snapshot.nodes.flatMap(viewsOf).map(({ masterName }) => masterName);
  return mostCommon(names) ?? (snapshot.spec ? masterNameOf(snapshot.spec) : snapshot.name);
}

/** Health of one sentinel, judged by its own answer. */
function sentinelOpinionHealth(answer: SentinelAnswer, snapshot: TopologySnapshot): Health {
  const [view] = answer.views;
  if (isBeingWired(snapshot) && !view?.quorumVerdict.startsWith('OK'))
    return health('pending', view ? text('no quorum yet') : text('not monitoring yet'));
  if (!view) return health('warning', text('does not monitor any master'));
  if (answer.tilt) return health('warning', text('in TILT mode: takes no action'));
  if (masterAddressIn(view) !== majorityMaster(snapshot)) {
    const name = nameAt(snapshot, view.masterIp, view.masterPort);
    return health('warning', text('reports a different master: {0}', name));
  }
  if (view.failoverState) return health('warning', failoverStateWords(view.failoverState));
  const tellsQuorum = !answer.refused && !hidesFindings(snapshot);
  if (tellsQuorum && !view.quorumVerdict.startsWith('OK'))
    return health('error', text('{0}', view.quorumVerdict));
  if (view.flags.includes('o_down')) return health('warning', text('master is down, others agree'));
  if (view.flags.includes('s_down')) return health('warning', text('considers the master down'));
  return health('ok', tellsQuorum ? text('quorum reachable') : text('responding'));
}

/** What a sentinel is doing in each state of its failover (sentinel.c, sentinelFailoverStateStr). */
const FAILOVER_STATES = new Map([
  ['wait_start', text('waiting for votes')],
  ['select_slave', text('choosing a replica')],
  ['send_slaveof_noone', text('promoting a replica')],
  ['wait_promotion', text('promoting a replica')],
  ['reconf_slaves', text('redirecting replicas')],
  ['update_config', text('finishing the failover')],
]);

const failoverStateWords = (state: string): Text =>
  FAILOVER_STATES.get(state) ?? text('failing over: {0}', state);
