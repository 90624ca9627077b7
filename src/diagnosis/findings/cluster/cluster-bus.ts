import { clusterViewOf, peersById } from '../../../core/model/cluster-facts';
import { joinNames } from '../../../core/model/node-names';
import { inferredEvidenceLine, oncePerSnapshot } from '../../../core/model/rules/rule';
import {
  SYMPTOMS_OF_DISCONNECTED_CLUSTER,
  SYMPTOMS_OF_UNJOINED_CLUSTER,
} from '../../../core/model/rules/symptoms';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { isNodeAtAddress, isPeerReachable } from '../../../core/model/topology';
import {
  type ClusterMember,
  clusterMembershipOf,
  clusterMembersIn,
  distinctPeerEntries,
  duplicateIdGroupsIn,
  peerEntriesFor,
  peerEvidenceLine,
} from '../../cluster-views';
import {
  type DownNodeLink,
  describeUnreachedNode,
  groupDownLinksByTarget,
  idsUnreachedForSameReason,
  isServerProcessUp,
  remedyForAllSimilarMismatches,
} from '../../links/check-link';
import { LINK_CHECK_INPUTS } from '../../links/link-ends';
import { joinNetworkRemedyFor } from '../../links/route-checks';
import { mostCommonNetwork, networksOf, nodesShareNoNetwork } from '../../networks';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';
import { nodesListedAtWrongAddressIn } from './cluster-addresses';

interface UnreachedMember {
  readonly target: ClusterMember;
  /** The members that know the target but cannot reach it. */
  readonly unreachedBy: readonly ClusterMember[];
  readonly reporterCount: number;
}

/**
 * Nodes that answer us but that other members cannot reach over the cluster bus. Leaves out nodes that the others look
 * for at a wrong address, which have findings of their own.
 */
const unreachedMembersIn = oncePerSnapshot((snapshot: TopologySnapshot): readonly UnreachedMember[] => {
  const members = clusterMembersIn(snapshot);
  const wronglyListedNodes = new Set(nodesListedAtWrongAddressIn(snapshot).map((d) => d.node));
  const duplicates = new Set(duplicateIdGroupsIn(snapshot).flat());
  const entries = distinctPeerEntries(members);
  return members.flatMap((target) => {
    if (entries.get(target.view.myId)?.every(isPeerReachable)) return [];
    if (
      wronglyListedNodes.has(target.node) ||
      duplicates.has(target) ||
      target.node.evidence?.wrongAnnouncedAddress
    )
      return [];
    const reports = peerEntriesFor(target.view.myId, members);
    const unreachedBy = reports.filter(({ peer }) => !isPeerReachable(peer)).map((l) => l.reporter);
    return unreachedBy.length > 0 ? [{ target, unreachedBy, reporterCount: reports.length }] : [];
  });
});

/** Whether no member can reach it although the others reach each other. Then its own bus port is the cause. */
const isUnreachedByAll = ({ unreachedBy, reporterCount }: UnreachedMember): boolean =>
  reporterCount > 1 && unreachedBy.length === reporterCount;

/** A connection that was begun while a restarted node was still down takes TCP a second to retry. */
const RECONNECT_GRACE_MS = 2000;

export const peersDisconnectedRule = defineRule({
  id: 'cut-peers',
  requiredInputs: ['cluster'],
  optionalInputs: ['container', 'config'],
  summary: 'Some nodes cannot reach each other, although they are responding',
  severities: ['error'],
  repairKinds: ['joinNetwork'],
  reportAfterMs: 8000,
  waitToClearMs: RECONNECT_GRACE_MS,
  find: (snapshot) => {
    const unreachedMembers = unreachedMembersIn(snapshot);
    const isolatedMembers = new Set(unreachedMembers.filter(isUnreachedByAll).map((c) => c.target));
    const brokenLinks = unreachedMembers.flatMap(({ target, unreachedBy }) =>
      isolatedMembers.has(target)
        ? []
        : unreachedBy.filter((m) => !isolatedMembers.has(m)).map((m) => ({ from: m, to: target })),
    );
    if (brokenLinks.length === 0) return [];
    const nodes = [...new Set(brokenLinks.flatMap(({ from, to }) => [from.node, to.node]))];
    return {
      what: text('Some nodes cannot reach each other: {0}', joinNames(nodes)),
      why: text('Each side may elect its own master, and writes on the smaller side are lost.'),
      nodes: nodes.map((n) => n.id),
      evidence: evidenceOfFirstFew(brokenLinks, ({ from, to }) =>
        from.view.peers.filter((p) => p.id === to.view.myId).map((p) => peerEvidenceLine(from.node, p)),
      ),
      remedy: joinNetworkRemedy(brokenLinks),
    };
  },
});

/** If some nodes share no network, connects the minority to the network of the majority. */
function joinNetworkRemedy(
  brokenLinks: readonly { readonly from: ClusterMember; readonly to: ClusterMember }[],
): RuleMatchDraft['remedy'] {
  const crossNetworkLinks = brokenLinks.filter(({ from, to }) => nodesShareNoNetwork(from.node, to.node));
  const nodes = [...new Set(crossNetworkLinks.flatMap(({ from, to }) => [from.node, to.node]))];
  const network = mostCommonNetwork(nodes);
  const nodesOutsideNetwork = nodes.filter((n) => !networksOf(n)?.includes(network ?? ''));
  return joinNetworkRemedyFor(nodesOutsideNetwork, network);
}

/** The bus links that should exist, also between nodes that have not met. */
function downBusLinksIn(snapshot: TopologySnapshot): DownNodeLink[] {
  const { members, nonMembers } = clusterMembershipOf(snapshot);
  const entries = distinctPeerEntries(members);
  return snapshot.nodes.flatMap((to) => {
    const id = clusterViewOf(to)?.myId;
    const isReachedByAll =
      id !== undefined && nonMembers.length === 0 && entries.get(id)?.every(isPeerReachable);
    // A wrong announced address has a finding of its own.
    if (isReachedByAll || !isServerProcessUp(to) || to.evidence?.wrongAnnouncedAddress) return [];
    return [...members, ...nonMembers].flatMap(({ node: from, view }): DownNodeLink[] => {
      const peer = id
        ? peersById(view).get(id)
        : view.peers.find(({ ip, port }) => isNodeAtAddress(to, ip, port));
      if (from === to || (peer && isPeerReachable(peer))) return [];
      const line = peer
        ? peerEvidenceLine(from, peer)
        : inferredEvidenceLine(from, `does not list ${to.name}`);
      return [
        {
          kind: 'bus',
          from,
          to,
          dialedAddress: peer && { host: peer.ip, port: peer.busPort },
          evidenceLine: line,
        },
      ];
    });
  });
}

export const busUnreachableRule = defineRule({
  id: 'bus-unreachable',
  requiredInputs: ['cluster'],
  optionalInputs: LINK_CHECK_INPUTS,
  summary: 'Other nodes cannot reach a node over the cluster bus',
  severities: ['error'],
  repairKinds: ['joinNetwork', 'setConfig'],
  reportAfterMs: 8000,
  waitToClearMs: RECONNECT_GRACE_MS,
  find: (snapshot) => {
    if (snapshot.shape !== 'cluster') return [];
    const selfEntryByIsolatedNode = new Map(
      unreachedMembersIn(snapshot)
        .filter(isUnreachedByAll)
        .map(({ target }) => [target.node, target.ownEntry]),
    );
    const unreachedNodeReports = groupDownLinksByTarget(downBusLinksIn(snapshot), snapshot).filter(
      // Groups of nodes on different networks are `cut-peers`.
      ({ target: to, downLinks: links, mismatch }) =>
        selfEntryByIsolatedNode.has(to) ||
        (mismatch && (mismatch.aspect !== 'network' || links.length === snapshot.nodes.length - 1)),
    );
    const mismatches = unreachedNodeReports.map(({ mismatch }) => mismatch);
    return unreachedNodeReports.map((unreachedNode): RuleMatchDraft => {
      const { target: to, mismatch } = unreachedNode;
      const match = {
        ...describeUnreachedNode(unreachedNode),
        why: text(
          'Cluster nodes communicate over the bus port. The other nodes consider this node failed and replace it, while clients may still write to it.',
        ),
      };
      if (!mismatch)
        return {
          ...match,
          what: text(
            'No other node can reach the bus port {1} of {0}',
            to.name,
            selfEntryByIsolatedNode.get(to)?.busPort ?? '',
          ),
          remedy: text('Open the bus port between the nodes. By default it is the client port plus 10000.'),
          symptoms: SYMPTOMS_OF_DISCONNECTED_CLUSTER,
        };
      return {
        ...match,
        remedy: remedyForAllSimilarMismatches(mismatch, mismatches),
        symptoms: [
          ...SYMPTOMS_OF_DISCONNECTED_CLUSTER,
          SYMPTOMS_OF_UNJOINED_CLUSTER,
          {
            rules: ['bus-unreachable'],
            onlyOnNodeIds: idsUnreachedForSameReason(mismatch, unreachedNodeReports),
          },
        ],
      };
    });
  },
});
