import { UNRESOLVED_NAME } from '../../../core/logs/known-messages';
import { unresolvedNames } from '../../../core/logs/log-causes';
import { isDown } from '../../../core/model/answers/peer-reports';
import { isMasterElsewhere } from '../../../core/model/cluster-facts';
import { someNames } from '../../../core/model/node-names';
import { placeOf } from '../../../core/model/rules/address-place';
import { areApart } from '../../../core/model/rules/networks';
import {
  evidenceLine,
  idsOf,
  observation,
  oncePerSnapshot,
  type Symptoms,
  wakeNodes,
} from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import { SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import type {
  NodeSnapshot,
  SentinelEntry,
  SentinelView,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { isAt, masterOf, nodeAt, observedRole, viewsOf } from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { mayBeOver, whyUnresolved } from '../../kubernetes/pod-names';
import {
  alsoUnreached,
  cannotComeUp,
  checkLink,
  type DownLink,
  describeUnreached,
  isRunning,
  type Unreached,
  unreachedNodes,
} from '../../links/check-link';
import { announcementOf, hasName, LINK_INPUTS, type Link } from '../../links/ends';
import { defineRule, type Found, quoteSome } from '../define-rule';
import { unexplainedLink } from '../next-step';
import { onlyMaster } from '../replication/replication-links';
import { idsOfSentinels, type MonitoringSentinel, masterLine, opinionsIn } from './sentinel-views';
import { type Peers, runningButUnreached } from './silent-peers';

// A failover needs the sentinels to reach the master, each other and a replica (sentinelSelectSlave in sentinel.c).

/** A log keeps its old entries, so a failed lookup counts only while the node still misses someone. */
export function missesPeer(node: NodeSnapshot): boolean {
  if (node.answer.kind === 'unreachable') return node.answer.reason === 'timeout';
  return unreachedHosts(node).length > 0;
}

const unreachedHosts = (node: NodeSnapshot): string[] =>
  viewsOf(node)
    .flatMap((view) => [{ ip: view.masterIp, flags: view.flags }, ...view.replicas, ...view.otherSentinels])
    .flatMap(({ ip, flags }) => (isDown(flags) ? ip : []));

export const unresolvedName = defineRule({
  id: 'unresolved-name',
  needs: ['log'],
  uses: ['container'],
  summary: 'Nodes cannot resolve the host name of another node',
  severities: ['error', 'warning'],
  repairs: ['startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const failures = snapshot.nodes
      .filter(missesPeer)
      .flatMap((node) =>
        [...unresolvedNames(node.evidence?.log ?? [])].map(([name, line]) => ({ node, name, line })),
      );
    return groupBy(failures, ({ name }) => name).flatMap((same) => {
      const [{ name }] = same;
      const nodes = same.map(({ node }) => node);
      const named = snapshot.nodes.filter((node) => hasName(node, name));
      const isBack = named.some(
        (node) => 'server' in node.answer && nodes.every((by) => !areApart(by, node)),
      );
      const stillMisses = (node: NodeSnapshot): boolean => unreachedHosts(node).includes(name);
      // A pod that answers us need not have this name in the cluster's DNS.
      const pod = named[0]?.pod;
      const isLasting = pod && !named.some((node) => mayBeOver(name, node)) && nodes.some(stillMisses);
      if (isBack && !isLasting) return [];
      const hint = pod && whyUnresolved(name, pod);
      const inPods = nodes.some(({ pod }) => pod);
      // `stale-sentinels` and `stale-replicas` report a pod that was scaled away.
      const isMaster = opinionsIn(snapshot).some(({ view }) => view.masterIp === name);
      if (inPods && named.length === 0 && !isMaster && nodes.every(stillMisses)) return [];
      const isStuck = nodes.some(({ answer }) => answer.kind !== 'sentinel' || answer.tilt);
      return {
        about: name,
        severity: isStuck ? 'error' : 'warning',
        what: text('{0} cannot resolve the host name “{1}”', someNames(nodes), name),
        why: inPods
          ? text(
              'The name of a pod resolves only while the pod exists and its Service publishes it. Each failed DNS lookup blocks the server, which can keep sentinels in TILT mode, where they never start a failover.',
            )
          : text(
              'When a container stops, Docker no longer resolves its host name. Each failed DNS lookup blocks the server, which can keep sentinels in TILT mode, where they never start a failover. Fixed IP addresses avoid this.',
            ),
        nodes: idsOf(nodes),
        evidence: quoteSome(same, ({ node, line }) => evidenceLine(node, line)),
        remedy:
          wakeNodes(named) ??
          (inPods
            ? (hint ??
              text('Check the spelling, and that the headless Service has “publishNotReadyAddresses: true”.'))
            : UNRESOLVED_NAME.advice),
        explains: [{ rules: ['tilt'], on: idsOf(nodes) }, isStuck && ['no-master', SENTINELS_WITHOUT_MASTER]],
      };
    });
  },
});

/** A sentinel's link to a node, unless it lists that node as reached. */
function linkIfDown(link: Link, listed: readonly SentinelEntry[], snapshot: TopologySnapshot): DownLink[] {
  const { from, to } = link;
  const id = to.answer.kind === 'sentinel' ? to.answer.myId : runIdOf(to);
  const isTarget = ({ ip, port, runId }: SentinelEntry): boolean => (id ? runId === id : isAt(to, ip, port));
  if (listed.some((one) => isTarget(one) && !isDown(one.flags))) return [];
  const { host, port: announcedPort } = announcementOf(link);
  const announced = host?.value;
  // A master on another machine sees a replica at the address of this one, with the port that the replica tells it.
  const isSeenAtHost = ({ ip, port, flags }: SentinelEntry): boolean =>
    isDown(flags) && port === Number(announcedPort?.value ?? to.port) && placeOf(ip, snapshot) === 'host';
  const entry =
    listed.find(isTarget) ??
    listed.find(({ ip, port }) => ip === announced || isAt(to, ip, port)) ??
    listed.find(isSeenAtHost);
  const line = entry
    ? evidenceLine(from, `${entry.ip}:${entry.port} ${entry.flags.join(',')}`)
    : observation(from, `does not list ${to.name}`);
  return [{ ...link, dialed: entry && { host: entry.ip, port: entry.port }, line }];
}

function downLinksOf(
  { node: from, view, answer, monitored }: MonitoringSentinel,
  snapshot: TopologySnapshot,
): DownLink[] {
  const { masterIp: ip, masterPort: port, flags } = view;
  const links = snapshot.nodes.flatMap((to): DownLink[] => {
    if (to === from) return [];
    if (to.intended === 'sentinel')
      return linkIfDown({ kind: 'voting', from, to }, view.otherSentinels, snapshot);
    const link = { kind: 'monitoring', from, to } as const;
    if (to !== monitored)
      return isCandidate(to, view, snapshot) ? linkIfDown(link, view.replicas, snapshot) : [];
    return observedRole(to) === 'replica'
      ? []
      : linkIfDown(link, [{ ip, port, flags, runId: runIdOf(to) ?? '' }], snapshot);
  });
  // In TILT mode, a sentinel does not update its flags. One that has not heard of another is `sentinels-apart`.
  const isEvident = ({ kind, dialed }: Link): boolean =>
    !answer.tilt && (kind !== 'voting' || dialed !== undefined);
  return links.filter((link) => isRunning(link.to) && (isEvident(link) || checkLink(link, snapshot)));
}

/** Whether a sentinel that knows this master should be able to promote the node. */
function isCandidate(
  node: NodeSnapshot,
  { masterRunId, masterIp, masterPort }: SentinelView,
  snapshot: TopologySnapshot,
): boolean {
  if (!masterRunId || node.evidence?.settings?.['replica-announced'] === 'no') return false;
  if (node.answer.kind !== 'data') return true;
  const facts = node.answer.replication;
  const master = masterOf(node, snapshot);
  // A master on another machine cannot tell us its id.
  const isTheirs = isMasterElsewhere(master, snapshot)
    ? master === nodeAt(snapshot, masterIp, masterPort)
    : runIdOf(master) === masterRunId;
  return facts.role === 'replica' && facts.link === 'up' && facts.priority !== 0 && isTheirs;
}

const unreachedBySentinels = oncePerSnapshot((snapshot): readonly Unreached[] =>
  unreachedNodes(
    opinionsIn(snapshot).flatMap((sentinel) => downLinksOf(sentinel, snapshot)),
    snapshot,
  ),
);

/** The part that a node has for the sentinels that do not reach it. */
function roleOf({ to }: Unreached, snapshot: TopologySnapshot): 'sentinel' | 'master' | 'replica' {
  if (to.intended === 'sentinel') return 'sentinel';
  const isMonitored = opinionsIn(snapshot).some(({ view }) => isAt(to, view.masterIp, view.masterPort));
  return isMonitored ? 'master' : 'replica';
}

/** What follows if it is known why a node is not reached. */
const SYMPTOMS: Readonly<Record<ReturnType<typeof roleOf>, readonly (Symptoms | RuleId)[]>> = {
  sentinel: ['unresolved-name', 'stale-sentinels'],
  master: [SENTINELS_WITHOUT_MASTER, 'no-master', 'masters-differ'],
  replica: ['stale-replicas', 'unresolved-name'],
};

/** @param peers `otherSentinels` includes the master */
function findUnreached(snapshot: TopologySnapshot, peers: Peers, why: Text): Found[] {
  const all = unreachedBySentinels(snapshot);
  const here = all.flatMap((one): Omit<Found, 'why'> | [] => {
    const { mismatch, links } = one;
    const role = roleOf(one, snapshot);
    if ((role === 'replica') !== (peers === 'replicas')) return [];
    return {
      ...describeUnreached(one),
      remedy: mismatch?.remedy ?? unexplainedLink(links[0]),
      isLasting: cannotComeUp(links[0], snapshot),
      // Not a quorum above the number of running sentinels: that stays too large when they all reach each other.
      explains: [
        role !== 'replica' && ['no-quorum', 'sentinels-apart'],
        mismatch && SYMPTOMS[role],
        mismatch && {
          rules: ['sentinel-cannot-reach', 'unreachable-replica'],
          on: alsoUnreached(mismatch, all),
        },
      ],
    };
  });
  return [...here, runningButUnreached(snapshot, peers, all)].flat().map((found) => ({ ...found, why }));
}

export const sentinelCannotReach = defineRule({
  id: 'sentinel-cannot-reach',
  uses: LINK_INPUTS,
  summary: 'Sentinels cannot reach a master or another sentinel that is responding',
  severities: ['warning'],
  repairs: ['joinNetwork'],
  afterMs: 15_000,
  settleMs: 3000,
  find: (snapshot) =>
    findUnreached(
      snapshot,
      'otherSentinels',
      text('The node is responding, but these sentinels consider it down, so a failover may not work.'),
    ),
});

export const unreachableReplica = defineRule({
  id: 'unreachable-replica',
  uses: LINK_INPUTS,
  summary: 'Sentinels do not know a replica, or cannot reach it',
  severities: ['warning'],
  repairs: ['joinNetwork'],
  // Sentinels ask the master for its replicas every ten seconds.
  afterMs: 20_000,
  settleMs: 12_000,
  find: (snapshot) =>
    findUnreached(snapshot, 'replicas', text('Sentinels promote only a replica that they are connected to.')),
});

const runIdOf = (node: NodeSnapshot | undefined): string | undefined =>
  node?.answer.kind === 'data' ? node.answer.server.runId : undefined;

export const monitorsReplica = defineRule({
  id: 'monitors-replica',
  summary: 'All sentinels mistake a replica for the master',
  severities: ['error'],
  repairs: ['monitorMaster'],
  afterMs: 15_000,
  settleMs: 3000,
  find: (snapshot) => {
    const opinions = opinionsIn(snapshot);
    const [named, ...others] = new Set(opinions.map(({ monitored }) => monitored));
    const master = onlyMaster(snapshot);
    if (!master || !named || others.length > 0 || observedRole(named) !== 'replica') return [];
    const sentinels = idsOfSentinels(opinions);
    return {
      about: named.id,
      what: text(
        'The sentinels send clients to the replica {0}, but the master is {1}',
        named.name,
        master.name,
      ),
      why: text('Writes fail with READONLY, and nothing monitors the real master.'),
      nodes: sentinels,
      evidence: [evidenceLine(named, 'role:slave'), ...opinions.map(masterLine)],
      remedy: { kind: 'monitorMaster', sentinels, masterName: opinions[0]?.view.masterName ?? '' },
      explains: [SENTINELS_WITHOUT_MASTER, 'two-addresses'],
    };
  },
});
