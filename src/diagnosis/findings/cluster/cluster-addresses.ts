import { isLoopback } from '../../../core/model/addresses/addresses';
import { claimedSlotsOf, myselfEntryOf, peersById } from '../../../core/model/cluster-facts';
import type { WrongAnnouncedAddress } from '../../../core/model/observed/evidence/cluster';
import { classifyAddress } from '../../../core/model/rules/address-kind';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  oncePerSnapshot,
  quotedEvidenceLine,
} from '../../../core/model/rules/rule';
import {
  SYMPTOMS_OF_DISCONNECTED_CLUSTER,
  SYMPTOMS_OF_UNJOINED_CLUSTER,
} from '../../../core/model/rules/symptoms';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { containerOrPodId, hasContainerOrPod } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { hostOf, isPeerReachable } from '../../../core/model/topology';
import {
  type ClusterMember,
  clusterMembershipOf,
  clusterMembersIn,
  distinctPeerEntries,
  peerEntriesFor,
  peerEvidenceLine,
} from '../../cluster-views';
import { findAnnouncementMismatch } from '../../links/route-checks';
import { hasStaticIpAddress, nodesShareNoNetwork } from '../../networks';
import { announcesPublishedPort } from '../../repair-plans/announcements';
import { findWrongAnnouncement, sortedClusterMembersIn } from '../../repair-plans/cluster';
import { findStaleReplicationLinks } from '../../repair-plans/meet';
import { replicasIn } from '../../roles';
import { defineRule, type RuleMatchDraft } from '../define-rule';

interface NodeListedAtWrongAddress {
  readonly node: NodeSnapshot;
  readonly actualAddresses: readonly string[];
  /** The members that list it at another address, and their lines. */
  readonly wrongEntries: readonly { reporter: ClusterMember; peer: ClusterPeer }[];
}

/** Members that others list at an address that does not lead to them. */
export const nodesListedAtWrongAddressIn = oncePerSnapshot(
  (snapshot: TopologySnapshot): readonly NodeListedAtWrongAddress[] => {
    const members = clusterMembersIn(snapshot);
    const entries = distinctPeerEntries(members);
    return members.flatMap((member) => {
      const { node, view, ownEntry: self } = member;
      const { config, container } = node.evidence ?? {};
      const actualAddresses = [hostOf(node), ...(container?.networks.map((n) => n.address) ?? [])].filter(
        (ip): ip is string => ip !== undefined && ip !== '',
      );
      // A node may announce its own address, as Helm charts make it do. The rule `misannounced` covers any other address.
      const announcesOtherAddress = [config?.announceIp, config?.announceClientIp].some(
        (ip) => ip && !actualAddresses.includes(ip),
      );
      if (!config || actualAddresses.length === 0 || announcesOtherAddress) return [];
      // The address that a node reports for itself is the one that its clients get.
      const isSelfAddressStale =
        hasContainerOrPod(node) &&
        members.length > 1 &&
        self.ip !== '' &&
        !isLoopback(self.ip) &&
        !actualAddresses.includes(self.ip) &&
        classifyAddress(self.ip, snapshot) !== 'host';
      if (!isSelfAddressStale && entries.get(view.myId)?.every(({ ip }) => actualAddresses.includes(ip)))
        return [];
      // A link counts as connected until it has timed out, so that alone does not show that it works.
      const mayLeadToNode = (peer: ClusterPeer): boolean => {
        const hostKind = classifyAddress(peer.ip, snapshot);
        const mayBeTranslated = hostKind === 'elsewhere' || hostKind === 'unknown';
        return (
          hostKind === 'host' ||
          (mayBeTranslated && isPeerReachable(peer) && !config.announceIp && peer.ip !== self.ip)
        );
      };
      const wrongEntries = peerEntriesFor(view.myId, members).filter(
        ({ reporter, peer }) =>
          (peer.ip !== '' || peer.flags.includes('noaddr')) &&
          !actualAddresses.includes(peer.ip) &&
          (peer.flags.includes('noaddr') || !mayLeadToNode(peer)) &&
          // Outside Docker, a server may have addresses that we do not know.
          (node.container !== undefined || !isPeerReachable(peer)) &&
          !nodesShareNoNetwork(node, reporter.node) &&
          !isLoopbackInSameContainer(peer.ip, node, reporter),
      );
      // A node that has left the others' network needs its old address back, not a new one.
      if (isSelfAddressStale && !members.some((other) => nodesShareNoNetwork(node, other.node)))
        wrongEntries.push({ reporter: member, peer: self });
      return wrongEntries.length > 0
        ? [{ node, actualAddresses: [...new Set(actualAddresses)], wrongEntries }]
        : [];
    });
  },
);

/** Whether the address is valid because both servers run in the same container. */
const isLoopbackInSameContainer = (ip: string, node: NodeSnapshot, reporter: ClusterMember): boolean =>
  isLoopback(ip) && containerOrPodId(reporter.node) === containerOrPodId(node);

export const driftedAddressRule = defineRule({
  id: 'drifted-address',
  requiredInputs: ['cluster', 'config'],
  optionalInputs: ['container'],
  summary: 'Nodes are listed at addresses that they do not have',
  severities: ['error', 'warning'],
  repairKinds: ['fixAddress', 'reintroduceNodes'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const wronglyListed = nodesListedAtWrongAddressIn(snapshot);
    const [first, ...otherWronglyListed] = wronglyListed;
    if (!first) return matchStaleMasterAddresses(snapshot);
    const nodes = wronglyListed.map((d) => d.node);
    const hasDynamicAddress = nodes.some((n) => n.evidence?.container && !hasStaticIpAddress(n));
    return {
      severity: otherWronglyListed.length > 0 ? 'error' : 'warning',
      what:
        otherWronglyListed.length > 0
          ? text('{0} nodes are listed at addresses that they do not have', wronglyListed.length)
          : text(
              '{0} is listed at {1}, but its address is {2}',
              first.node.name,
              first.wrongEntries[0]?.peer.ip || 'noaddr',
              first.actualAddresses.join(', '),
            ),
      why: text(
        'Nodes and clients connect to the wrong place. A cluster keeps its addresses in nodes.conf, but a container or pod without a fixed address can get another one at each start.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: wronglyListed
        .flatMap(({ node, actualAddresses, wrongEntries: [wrongEntry] }) => [
          ...(wrongEntry ? [peerEvidenceLine(wrongEntry.reporter.node, wrongEntry.peer)] : []),
          inferredEvidenceLine(node, `address ${actualAddresses.join(', ')}`),
        ])
        .slice(0, 12),
      symptoms: [...SYMPTOMS_OF_DISCONNECTED_CLUSTER, 'cut-peers', 'bus-unreachable'],
      remedy: { kind: hasDynamicAddress ? 'fixAddress' : 'reintroduceNodes', nodes: nodeIdsOf(nodes) },
    };
  },
});

/** Replicas that have missed a change of address that the cluster bus has followed. */
function matchStaleMasterAddresses(snapshot: TopologySnapshot): RuleMatchDraft[] {
  if (replicasIn(snapshot).every(({ replication }) => replication.linkStatus === 'up')) return [];
  return findStaleReplicationLinks(sortedClusterMembersIn(snapshot))
    .filter(({ replica, master, host }) => peersById(replica.view).get(master.ownEntry.id)?.ip !== host)
    .map(({ replica: { node }, master, host }) => ({
      what: text(
        '{0} looks for its master {1} at {2}, which is not its address',
        node.name,
        master.node.name,
        host,
      ),
      why: text('This replica receives no updates, so its data is becoming outdated.'),
      nodes: [node.id],
      evidence: [
        quotedEvidenceLine(node, `master_host:${host}`),
        inferredEvidenceLine(master.node, `address ${master.ref.ip}`),
      ],
      symptoms: SYMPTOMS_OF_DISCONNECTED_CLUSTER,
      remedy: { kind: 'reintroduceNodes', nodes: [node.id] },
    }));
}

/** Nodes that announce an address at which they cannot be reached (cluster-announce-…). */
export const wrongAnnouncedAddressRule = defineRule({
  id: 'misannounced',
  requiredInputs: ['cluster', 'container', 'config'],
  summary: 'A node announces an address at which it does not respond',
  severities: ['error'],
  repairKinds: ['correctAnnouncement', 'setConfig'],
  find: (snapshot) => {
    const announcements = [...clusterMembersIn(snapshot), ...clusterMembershipOf(snapshot).nonMembers].map(
      ({ node, ownEntry: self }) => ({
        node,
        wrong: findWrongAnnouncement({ node, ownEntry: self }, snapshot),
      }),
    );
    return [
      matchUnreachableAnnouncements(
        announcements.flatMap(({ node, wrong }) => (wrong ? { node, ...wrong } : [])),
      ),
      ...announcements.flatMap(({ node, wrong }) => (wrong ? [] : matchWrongRedirection(node, snapshot))),
    ].flat();
  },
});

/**
 * Whether a node of a Compose project is meant for outside clients, and has nothing to serve yet. Without its
 * announcement, the cluster would form and be of no use to those clients. A node that has data is worth repairing even
 * so.
 */
function isEmptyNodeForOutsideClients(node: NodeSnapshot): boolean {
  const self = myselfEntryOf(node);
  const isNew = claimedSlotsOf(node).length === 0 && self?.masterId === undefined;
  return (
    isNew &&
    node.container?.composeService !== undefined &&
    self !== undefined &&
    announcesPublishedPort({ node, ownEntry: self })
  );
}

/**
 * One finding covers all nodes, because a node that is corrected alone may reach no peer to pass its new address to.
 */
function matchUnreachableAnnouncements(
  announcements: readonly (WrongAnnouncedAddress & { node: NodeSnapshot })[],
): RuleMatchDraft | [] {
  const [first] = announcements;
  if (!first) return [];
  const nodes = nodeIdsOf(announcements.map(({ node }) => node));
  const address = `${first.ip}:${first.port}`;
  const repair = { kind: 'correctAnnouncement', nodes } as const;
  const needsOwnerDecision = announcements.every(({ node }) => isEmptyNodeForOutsideClients(node));
  return {
    what:
      announcements.length > 1
        ? text(
            '{0} nodes announce addresses at which they do not respond, such as {1}',
            announcements.length,
            address,
          )
        : text('{0} announces the address {1}, but does not respond there', first.node.name, address),
    why: text(
      'Clients are redirected to the announced address, and replicas try to connect to it. Neither can reach the node there.',
    ),
    nodes,
    evidence: announcements
      .slice(0, 3)
      .flatMap(({ node, ip, port, replyOrError: met }) => [
        ...Object.entries(node.evidence?.config?.announceSettings ?? {}).map(([name, value]) =>
          quotedEvidenceLine(node, `${name} ${value}`),
        ),
        inferredEvidenceLine(node, `${ip}:${port}: ${met}`),
      ]),
    symptoms: [...SYMPTOMS_OF_DISCONNECTED_CLUSTER, SYMPTOMS_OF_UNJOINED_CLUSTER, 'bus-unreachable'],
    remedy: needsOwnerDecision
      ? text(
          'The files announce this address for clients outside Docker. Change it to an address of the Docker host that both the containers and your clients can reach, and start the project again.',
        )
      : repair,
    ...(needsOwnerDecision && { repairOnRequest: repair }),
    ...(announcements.length > 1 && {
      parts: announcements.flatMap((one) => matchUnreachableAnnouncements([one])),
    }),
  };
}

/**
 * Checks the announcement in the settings, because probing the address cannot identify a server that asks for a
 * password.
 */
function matchWrongRedirection(targetNode: NodeSnapshot, snapshot: TopologySnapshot): RuleMatchDraft | [] {
  const redirectingNode = snapshot.nodes.find(
    (node) => node !== targetNode && node.pollResult.kind === 'data',
  );
  const mismatch =
    redirectingNode &&
    findAnnouncementMismatch({ kind: 'redirection', from: redirectingNode, to: targetNode }, snapshot);
  if (!mismatch) return [];
  return {
    what: text('Redirected clients cannot reach {0}: {1}', targetNode.name, mismatch.cause),
    why: text(
      'Clients are redirected to the announced address, and replicas try to connect to it. Neither can reach the node there.',
    ),
    nodes: [targetNode.id],
    evidence: mismatch.evidence,
    remedy: mismatch.remedy,
    symptoms: [
      ...SYMPTOMS_OF_DISCONNECTED_CLUSTER,
      SYMPTOMS_OF_UNJOINED_CLUSTER,
      { rules: ['bus-unreachable'], onlyOnNodeIds: [targetNode.id] },
    ],
  };
}
