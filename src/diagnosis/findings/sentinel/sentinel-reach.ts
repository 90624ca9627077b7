import { isMasterAccordingToPeers } from '../../../core/model/cluster-facts';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import { hasDownFlag } from '../../../core/model/poll-results/peer-reports';
import { classifyAddress } from '../../../core/model/rules/address-kind';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  oncePerSnapshot,
  quotedEvidenceLine,
  remedyForDownNodes,
  type SymptomRules,
} from '../../../core/model/rules/rule';
import type { RuleId } from '../../../core/model/rules/rule-id';
import { SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER } from '../../../core/model/rules/symptoms';
import type {
  NodeSnapshot,
  SentinelEntry,
  SentinelView,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  findNodeAt,
  isNodeAtAddress,
  masterOf,
  observedRole,
  sentinelViewsOf,
} from '../../../core/model/topology';
import { groupBy } from '../../../core/model/util/collections';
import { mayLookupPredatePod, whyPodNameUnresolved } from '../../kubernetes/pod-names';
import {
  type DownNodeLink,
  describeUnreachedNode,
  findLinkMismatch,
  groupDownLinksByTarget,
  idsUnreachedForSameReason,
  isLinkBlockedBySettings,
  isServerProcessUp,
  type UnreachedNode,
} from '../../links/check-link';
import { isNodeHostname, LINK_CHECK_INPUTS, linkAnnouncementOf, type NodeLink } from '../../links/link-ends';
import { UNRESOLVED_NAME_EXPLANATION } from '../../logs/known-messages';
import { findUnresolvedHostnames } from '../../logs/log-causes';
import { nodesShareNoNetwork } from '../../networks';
import { soleMasterOf } from '../../roles';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';
import { adviseOnUnexplainedLink } from '../next-step';
import {
  idsOfSentinels,
  type MonitoringSentinel,
  monitoredMasterEvidenceLine,
  monitoringSentinelsIn,
} from './sentinel-views';
import { matchRunningButUnreached, type SentinelPeerList } from './unresponsive-peers';

// A failover needs the sentinels to reach the master, each other and a replica (sentinelSelectSlave in sentinel.c).

/**
 * Whether a node fails to reach a peer. A log keeps its old entries, so a failed lookup counts only while this holds.
 */
export function hasUnreachablePeer(node: NodeSnapshot): boolean {
  if (node.pollResult.kind === 'unreachable') return node.pollResult.reason === 'timeout';
  return unreachedHosts(node).length > 0;
}

const unreachedHosts = (node: NodeSnapshot): string[] =>
  sentinelViewsOf(node)
    .flatMap((view) => [{ ip: view.masterIp, flags: view.flags }, ...view.replicas, ...view.otherSentinels])
    .flatMap(({ ip, flags }) => (hasDownFlag(flags) ? ip : []));

export const unresolvedHostnameRule = defineRule({
  id: 'unresolved-name',
  requiredInputs: ['log'],
  optionalInputs: ['container'],
  summary: 'Nodes cannot resolve the host name of another node',
  severities: ['error', 'warning'],
  repairKinds: ['startNodes', 'unpauseNodes', 'joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const failures = snapshot.nodes
      .filter(hasUnreachablePeer)
      .flatMap((node) =>
        [...findUnresolvedHostnames(node.evidence?.log ?? [])].map(([name, line]) => ({ node, name, line })),
      );
    return groupBy(failures, ({ name }) => name).flatMap((nameFailures) => {
      const [{ name }] = nameFailures;
      const nodes = nameFailures.map(({ node }) => node);
      const nodesWithName = snapshot.nodes.filter((node) => isNodeHostname(node, name));
      const isResolvableAgain = nodesWithName.some(
        (node) =>
          'server' in node.pollResult && nodes.every((reporter) => !nodesShareNoNetwork(reporter, node)),
      );
      const stillCannotReach = (node: NodeSnapshot): boolean => unreachedHosts(node).includes(name);
      // A pod that answers us need not have this name in the cluster's DNS.
      const pod = nodesWithName[0]?.pod;
      const isStillUnresolved =
        pod && !nodesWithName.some((node) => mayLookupPredatePod(name, node)) && nodes.some(stillCannotReach);
      if (isResolvableAgain && !isStillUnresolved) return [];
      const hint = pod && whyPodNameUnresolved(name, pod);
      const isInPods = nodes.some(({ pod }) => pod);
      // `stale-sentinels` and `stale-replicas` report a pod that was scaled away.
      const isMaster = monitoringSentinelsIn(snapshot).some(({ view }) => view.masterIp === name);
      if (isInPods && nodesWithName.length === 0 && !isMaster && nodes.every(stillCannotReach)) return [];
      const isAnyNodeBlocked = nodes.some(
        ({ pollResult }) => pollResult.kind !== 'sentinel' || pollResult.isInTilt,
      );
      return {
        subjectKey: name,
        severity: isAnyNodeBlocked ? 'error' : 'warning',
        what: text('{0} cannot resolve the host name “{1}”', joinFirstThreeNames(nodes), name),
        why: isInPods
          ? text(
              'The name of a pod resolves only while the pod exists and its Service publishes it. Each failed DNS lookup blocks the server, which can keep sentinels in TILT mode, where they never start a failover.',
            )
          : text(
              'When a container stops, Docker no longer resolves its host name. Each failed DNS lookup blocks the server, which can keep sentinels in TILT mode, where they never start a failover. Fixed IP addresses avoid this.',
            ),
        nodes: nodeIdsOf(nodes),
        evidence: evidenceOfFirstFew(nameFailures, ({ node, line }) => quotedEvidenceLine(node, line)),
        remedy:
          remedyForDownNodes(nodesWithName) ??
          (isInPods
            ? (hint ??
              text('Check the spelling, and that the headless Service has “publishNotReadyAddresses: true”.'))
            : UNRESOLVED_NAME_EXPLANATION.advice),
        symptoms: [
          { rules: ['tilt'], onlyOnNodeIds: nodeIdsOf(nodes) },
          isAnyNodeBlocked && ['no-master', SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER],
        ],
      };
    });
  },
});

/** A sentinel's link to a node, unless it lists that node as reached. */
function linkIfDown(
  link: NodeLink,
  entries: readonly SentinelEntry[],
  snapshot: TopologySnapshot,
): DownNodeLink[] {
  const { from, to } = link;
  const id = to.pollResult.kind === 'sentinel' ? to.pollResult.myId : runIdOf(to);
  const isTarget = ({ ip, port, runId }: SentinelEntry): boolean =>
    id ? runId === id : isNodeAtAddress(to, ip, port);
  if (entries.some((one) => isTarget(one) && !hasDownFlag(one.flags))) return [];
  const { host, port: announcedPort } = linkAnnouncementOf(link);
  const announcedHost = host?.value;
  // A master on another machine sees a replica at the address of this one, with the port that the replica tells it.
  const isListedAtHostAddress = ({ ip, port, flags }: SentinelEntry): boolean =>
    hasDownFlag(flags) &&
    port === Number(announcedPort?.value ?? to.port) &&
    classifyAddress(ip, snapshot) === 'host';
  const entry =
    entries.find(isTarget) ??
    entries.find(({ ip, port }) => ip === announcedHost || isNodeAtAddress(to, ip, port)) ??
    entries.find(isListedAtHostAddress);
  const line = entry
    ? quotedEvidenceLine(from, `${entry.ip}:${entry.port} ${entry.flags.join(',')}`)
    : inferredEvidenceLine(from, `does not list ${to.name}`);
  return [{ ...link, dialedAddress: entry && { host: entry.ip, port: entry.port }, evidenceLine: line }];
}

function downLinksOf(
  { node: from, view, pollResult, monitoredNode: monitored }: MonitoringSentinel,
  snapshot: TopologySnapshot,
): DownNodeLink[] {
  const { masterIp: ip, masterPort: port, flags } = view;
  const links = snapshot.nodes.flatMap((to): DownNodeLink[] => {
    if (to === from) return [];
    if (to.intendedRole === 'sentinel')
      return linkIfDown({ kind: 'voting', from, to }, view.otherSentinels, snapshot);
    const link = { kind: 'monitoring', from, to } as const;
    if (to !== monitored)
      return isPromotionCandidate(to, view, snapshot) ? linkIfDown(link, view.replicas, snapshot) : [];
    return observedRole(to) === 'replica'
      ? []
      : linkIfDown(link, [{ ip, port, flags, runId: runIdOf(to) ?? '' }], snapshot);
  });
  // In TILT mode, a sentinel does not update its flags. One that has not heard of another is `sentinels-apart`.
  const isEvident = ({ kind, dialedAddress: dialed }: NodeLink): boolean =>
    !pollResult.isInTilt && (kind !== 'voting' || dialed !== undefined);
  return links.filter(
    (link) => isServerProcessUp(link.to) && (isEvident(link) || findLinkMismatch(link, snapshot)),
  );
}

/** Whether a sentinel that knows this master should be able to promote the node. */
function isPromotionCandidate(
  node: NodeSnapshot,
  { masterRunId, masterIp, masterPort }: SentinelView,
  snapshot: TopologySnapshot,
): boolean {
  if (!masterRunId || node.evidence?.settings?.['replica-announced'] === 'no') return false;
  if (node.pollResult.kind !== 'data') return true;
  const replication = node.pollResult.replication;
  const master = masterOf(node, snapshot);
  // A master on another machine cannot tell us its id.
  const followsMonitoredMaster = isMasterAccordingToPeers(master, snapshot)
    ? master === findNodeAt(snapshot, masterIp, masterPort)
    : runIdOf(master) === masterRunId;
  return (
    replication.role === 'replica' &&
    replication.linkStatus === 'up' &&
    replication.priority !== 0 &&
    followsMonitoredMaster
  );
}

const unreachedBySentinels = oncePerSnapshot((snapshot): readonly UnreachedNode[] =>
  groupDownLinksByTarget(
    monitoringSentinelsIn(snapshot).flatMap((sentinel) => downLinksOf(sentinel, snapshot)),
    snapshot,
  ),
);

/** The role that a node has for the sentinels that do not reach it. */
function roleOf(
  { target: to }: UnreachedNode,
  snapshot: TopologySnapshot,
): 'sentinel' | 'master' | 'replica' {
  if (to.intendedRole === 'sentinel') return 'sentinel';
  const isMonitored = monitoringSentinelsIn(snapshot).some(({ view }) =>
    isNodeAtAddress(to, view.masterIp, view.masterPort),
  );
  return isMonitored ? 'master' : 'replica';
}

/** The findings that follow, by role, if it is known why a node is not reached. */
const SYMPTOMS_BY_ROLE: Readonly<Record<ReturnType<typeof roleOf>, readonly (SymptomRules | RuleId)[]>> = {
  sentinel: ['unresolved-name', 'stale-sentinels'],
  master: [SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER, 'no-master', 'masters-differ'],
  replica: ['stale-replicas', 'unresolved-name'],
};

/** @param peerList `otherSentinels` includes the master */
function matchUnreached(snapshot: TopologySnapshot, peerList: SentinelPeerList, why: Text): RuleMatchDraft[] {
  const unreachedNodeReports = unreachedBySentinels(snapshot);
  const localMatches = unreachedNodeReports.flatMap((unreachedNode): Omit<RuleMatchDraft, 'why'> | [] => {
    const { mismatch, downLinks: links } = unreachedNode;
    const role = roleOf(unreachedNode, snapshot);
    if ((role === 'replica') !== (peerList === 'replicas')) return [];
    return {
      ...describeUnreachedNode(unreachedNode),
      remedy: mismatch?.remedy ?? adviseOnUnexplainedLink(links[0]),
      isPermanent: isLinkBlockedBySettings(links[0], snapshot),
      // This does not explain a quorum above the number of running sentinels, which stays too large when they all reach
      // each other.
      symptoms: [
        role !== 'replica' && ['no-quorum', 'sentinels-apart'],
        mismatch && SYMPTOMS_BY_ROLE[role],
        mismatch && {
          rules: ['sentinel-cannot-reach', 'unreachable-replica'],
          onlyOnNodeIds: idsUnreachedForSameReason(mismatch, unreachedNodeReports),
        },
      ],
    };
  });
  return [...localMatches, matchRunningButUnreached(snapshot, peerList, unreachedNodeReports)]
    .flat()
    .map((match) => ({ ...match, why }));
}

export const sentinelCannotReachRule = defineRule({
  id: 'sentinel-cannot-reach',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Sentinels cannot reach a master or another sentinel that is responding',
  severities: ['warning'],
  repairKinds: ['joinNetwork'],
  reportAfterMs: 15_000,
  waitToClearMs: 3000,
  find: (snapshot) =>
    matchUnreached(
      snapshot,
      'otherSentinels',
      text('The node is responding, but these sentinels consider it down, so a failover may not work.'),
    ),
});

export const unreachableReplicaRule = defineRule({
  id: 'unreachable-replica',
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Sentinels do not know a replica, or cannot reach it',
  severities: ['warning'],
  repairKinds: ['joinNetwork'],
  // Sentinels ask the master for its replicas every ten seconds.
  reportAfterMs: 20_000,
  waitToClearMs: 12_000,
  find: (snapshot) =>
    matchUnreached(
      snapshot,
      'replicas',
      text('Sentinels promote only a replica that they are connected to.'),
    ),
});

const runIdOf = (node: NodeSnapshot | undefined): string | undefined =>
  node?.pollResult.kind === 'data' ? node.pollResult.server.runId : undefined;

export const sentinelsMonitorReplicaRule = defineRule({
  id: 'monitors-replica',
  summary: 'All sentinels mistake a replica for the master',
  severities: ['error'],
  repairKinds: ['monitorMaster'],
  reportAfterMs: 15_000,
  waitToClearMs: 3000,
  find: (snapshot) => {
    const monitoringSentinels = monitoringSentinelsIn(snapshot);
    const [monitoredNode, ...otherMonitored] = new Set(
      monitoringSentinels.map(({ monitoredNode: monitored }) => monitored),
    );
    const master = soleMasterOf(snapshot);
    if (!master || !monitoredNode || otherMonitored.length > 0 || observedRole(monitoredNode) !== 'replica')
      return [];
    const sentinelIds = idsOfSentinels(monitoringSentinels);
    return {
      subjectKey: monitoredNode.id,
      what: text(
        'The sentinels send clients to the replica {0}, but the master is {1}',
        monitoredNode.name,
        master.name,
      ),
      why: text('Writes fail with READONLY, and nothing monitors the real master.'),
      nodes: sentinelIds,
      evidence: [
        quotedEvidenceLine(monitoredNode, 'role:slave'),
        ...monitoringSentinels.map(monitoredMasterEvidenceLine),
      ],
      remedy: {
        kind: 'monitorMaster',
        sentinels: sentinelIds,
        masterName: monitoringSentinels[0]?.view.masterName ?? '',
      },
      symptoms: [SYMPTOMS_OF_SENTINELS_WITHOUT_MASTER, 'two-addresses'],
    };
  },
});
