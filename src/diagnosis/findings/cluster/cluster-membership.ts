import { isMasterAccordingToPeers } from '../../../core/model/cluster-facts';
import { joinNames } from '../../../core/model/node-names';
import { deniesUsAccess } from '../../../core/model/poll-results/refusals';
import { mayRunOutsideEngine } from '../../../core/model/rules/address-kind';
import {
  nodeIdsOf,
  quotedEvidenceLine,
  remedyForDownNodes,
  unreachableServerAdvice,
} from '../../../core/model/rules/rule';
import { SYMPTOMS_OF_DISCONNECTED_CLUSTER } from '../../../core/model/rules/symptoms';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { hasContainerOrPod } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { findNodeAt, isNodeAtAddress } from '../../../core/model/topology';
import { userActionTitle } from '../../../core/model/user-actions';
import { distinctBy, groupBy } from '../../../core/model/util/collections';
import {
  type ClusterMember,
  clusterMembershipOf,
  clusterMembersIn,
  duplicateIdGroupsIn,
  hasMasterFlag,
  liveSlotOwnersIn,
  peerEvidenceLine,
  peerEvidenceLinesAbout,
} from '../../cluster-views';
import { settingEvidenceLine, settingValueOf } from '../../links/link-ends';
import { sortedClusterMembersIn } from '../../repair-plans/cluster';
import { isClusterUnformed } from '../../repair-plans/create-cluster';
import { replicasIn } from '../../roles';
import { defineRule, type RuleMatchDraft } from '../define-rule';
import { adviseCheckingRemoteMachine, makeTakeoverOptInIfMasterOutsideEngine } from '../nodes-outside-engine';

export const MASTER_MAJORITY_EXPLANATION = text(
  'Replicas are elected by a majority of the masters. Without a majority, the cluster stays down.',
);

export const sameNodeIdRule = defineRule({
  id: 'same-node-id',
  requiredInputs: ['cluster'],
  summary: 'Nodes have the same node id, because nodes.conf was copied or is shared',
  severities: ['error'],
  repairKinds: ['separateTwins'],
  find: (snapshot) =>
    duplicateIdGroupsIn(snapshot).map((duplicates) => {
      const nodes = duplicates.map((m) => m.node);
      const id = duplicates[0]?.view.myId ?? '';
      const peerLines = clusterMembersIn(snapshot).flatMap((reporter) =>
        reporter.view.myId === id
          ? []
          : reporter.view.peers.filter((p) => p.id === id).map((p) => peerEvidenceLine(reporter.node, p)),
      );
      return {
        subjectKey: id,
        what: text('{0} have the same node id: their nodes.conf was copied or is shared', joinNames(nodes)),
        why: text(
          'The other nodes treat them as a single node whose address keeps changing. Clients may reach either of them, so each accepts writes that the other does not have.',
        ),
        nodes: nodeIdsOf(nodes),
        evidence: [...duplicates.map((m) => peerEvidenceLine(m.node, m.ownEntry)), ...peerLines.slice(0, 4)],
        symptoms: [
          ...SYMPTOMS_OF_DISCONNECTED_CLUSTER,
          { rules: ['drifted-address'], onlyOnNodeIds: nodeIdsOf(nodes) },
        ],
        remedy: { kind: 'separateTwins', nodes: nodeIdsOf(nodes) },
      };
    }),
});

/** Masters with slots and equal configuration epochs: if both claim a slot, no node can tell which claim is newer. */
export const equalEpochsRule = defineRule({
  id: 'equal-epochs',
  requiredInputs: ['cluster'],
  summary: 'Masters have the same configuration epoch',
  severities: ['warning'],
  repairKinds: ['separateEpochs'],
  reportAfterMs: 10_000,
  find: (snapshot) =>
    groupBy(liveSlotOwnersIn(snapshot), ({ peerEntry: line }) => line.configEpoch)
      .filter((masters) => masters.length > 1)
      .map((masters) => {
        const epoch = masters[0].peerEntry.configEpoch;
        const nodes = masters.map((m) => m.node);
        return {
          subjectKey: `${epoch}`,
          what: text('{0} have the same configuration epoch, {1}', joinNames(nodes), epoch),
          why: text(
            'When nodes see two owners of a slot, they trust the one with the higher epoch. With equal epochs they may disagree permanently.',
          ),
          nodes: nodeIdsOf(nodes),
          evidence: masters.map(({ reporter, peerEntry: line }) => peerEvidenceLine(reporter.node, line)),
          remedy: { kind: 'separateEpochs', nodes: nodeIdsOf(nodes) },
        };
      }),
});

const GONE_FLAGS = ['fail', 'noaddr', 'handshake'];

/**
 * Nodes that are listed but silent, and match no container or pod. Owners of slots are left out: their absence has its
 * own finding.
 */
export const leftoverClusterEntriesRule = defineRule({
  id: 'leftovers',
  requiredInputs: ['cluster', 'members'],
  optionalInputs: ['container'],
  summary: 'A node is listed that is silent, and that no container or pod has',
  severities: ['info'],
  repairKinds: ['forgetNodes'],
  reportAfterMs: 20_000,
  find: (snapshot) => {
    const members = clusterMembersIn(snapshot);
    const gonePeers = members.flatMap(({ view }) =>
      view.peers.filter(
        (peer) => peer.flags.some((f) => GONE_FLAGS.includes(f)) && hasPeerNoContainerOrPod(peer, snapshot),
      ),
    );
    return distinctBy(gonePeers, ({ id }) => id).map((peer): RuleMatchDraft => {
      const address = `${peer.ip}:${peer.port}`;
      const forgetRepair = { kind: 'forgetNodes', clusterIds: [peer.id] } as const;
      const match = {
        subjectKey: peer.id,
        why: text('The other nodes keep trying to reach it, and clients may be redirected to it.'),
        nodes: [],
        evidence: peerEvidenceLinesAbout(peer.id, members).slice(0, 6),
      };
      if (!mayRunOutsideEngine(peer.ip, snapshot))
        return {
          ...match,
          what: text('A node that does not exist is listed: {0}', `${peer.id.slice(0, 8)} ${address}`),
          remedy: forgetRepair,
        };
      const forgetAdvice = text(
        'If it is gone for good, make the other nodes forget it with {0}.',
        `CLUSTER FORGET ${peer.id}`,
      );
      return {
        ...match,
        what: text('The other nodes cannot reach {0}', address),
        remedy: text('{0} {1}', adviseCheckingRemoteMachine({ name: address }, snapshot), forgetAdvice),
        repairOnRequest: forgetRepair,
      };
    });
  },
});

/** Whether no container or pod belongs to a peer: no responding node has its id, and no silent node has its address. */
export function hasPeerNoContainerOrPod(
  peer: ClusterPeer,
  { nodes, unreachableMachines: absentMachines }: TopologySnapshot,
): boolean {
  if (peer.slots.length > 0 || absentMachines) return false;
  return !nodes.some((n) => {
    if (!hasContainerOrPod(n))
      return (
        isNodeAtAddress(n, peer.ip, peer.port) &&
        n.pollResult.kind === 'notAsked' &&
        n.pollResult.reason === 'noPod'
      );
    if (n.pollResult.kind === 'data') return n.pollResult.cluster?.myId === peer.id;
    const mayBePeer = n.port === peer.port && (peer.ip === '' || n.container?.ip === undefined);
    return mayBePeer || isNodeAtAddress(n, peer.ip, peer.port);
  });
}

/** Whether a master that does not answer us shows signs of life. */
export function mayUnresponsiveMasterBeAlive({ ip, port }: ClusterPeer, snapshot: TopologySnapshot): boolean {
  const node = findNodeAt(snapshot, ip, port);
  return deniesUsAccess(node) || isMasterAccordingToPeers(node, snapshot);
}

interface VotingMasters {
  /** Masters with slots, as a responding member lists them. */
  readonly voters: readonly ClusterPeer[];
  readonly downVoters: readonly ClusterPeer[];
}

/** The masters that vote in elections, if too many of them are down for any election to succeed. */
export function findLostMasterMajority(snapshot: TopologySnapshot): VotingMasters | undefined {
  const members = clusterMembersIn(snapshot);
  const voters = members[0]?.view.peers.filter((p) => hasMasterFlag(p) && p.slots.length > 0) ?? [];
  const respondingIds = new Set(members.map((m) => m.view.myId));
  const downVoters = voters.filter(
    (peer) => !respondingIds.has(peer.id) && !mayUnresponsiveMasterBeAlive(peer, snapshot),
  );
  return downVoters.length > 0 && downVoters.length * 2 >= voters.length ? { voters, downVoters } : undefined;
}

export const lostMajorityRule = defineRule({
  id: 'lost-majority',
  requiredInputs: ['cluster'],
  optionalInputs: ['container'],
  summary: 'Too many masters are down to elect a replacement',
  severities: ['error'],
  repairKinds: ['takeOver', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const members = clusterMembersIn(snapshot);
    const lostMajorityVoters = findLostMasterMajority(snapshot);
    if (!lostMajorityVoters) return [];
    const { voters, downVoters } = lostMajorityVoters;
    const downVoterIds = new Set(downVoters.map((p) => p.id));
    const replicasOfDownMasters = replicasIn(snapshot).filter(({ node }) => {
      const self = members.find((m) => m.node === node)?.ownEntry;
      return self?.masterId !== undefined && downVoterIds.has(self.masterId);
    });
    const downNodes = downVoters.flatMap((p) => findNodeAt(snapshot, p.ip, p.port) ?? []);
    return {
      subjectKey: 'cluster',
      what: text(
        '{0} of {1} masters are not responding: there is no majority',
        downVoters.length,
        voters.length,
      ),
      why: MASTER_MAJORITY_EXPLANATION,
      nodes: nodeIdsOf(downNodes),
      evidence: members.slice(0, 1).flatMap(({ node }) => downVoters.map((p) => peerEvidenceLine(node, p))),
      ...makeTakeoverOptInIfMasterOutsideEngine(
        downNodes,
        replicasOfDownMasters.length > 0
          ? { kind: 'takeOver', replicas: replicasOfDownMasters.map(({ node }) => node.id) }
          : (remedyForDownNodes(downNodes) ??
              (downNodes.some(({ container }) => container)
                ? text(
                    'Start the masters that are not responding. If one is running, a restart loses what it has not saved.',
                  )
                : unreachableServerAdvice(downVoters.map(({ ip, port }) => `${ip}:${port}`).join(', ')))),
        snapshot,
      ),
    };
  },
});

/** A node outside the cluster that the others form: it knows no other nodes, or different ones. */
export const notInClusterRule = defineRule({
  id: 'not-in-cluster',
  requiredInputs: ['cluster'],
  optionalInputs: ['container', 'config'],
  summary: 'A node is not part of the cluster that the others form',
  severities: ['error'],
  repairKinds: ['reintroduceNodes'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const { members, nonMembers: outsiders } = clusterMembershipOf(snapshot);
    if (
      outsiders.length > 0 &&
      snapshot.origin !== 'created' &&
      isClusterUnformed(sortedClusterMembersIn(snapshot))
    )
      return [];
    const memberIds = new Set(members.map((m) => m.view.myId));
    return outsiders.map(({ node, view, ownEntry: self }): RuleMatchDraft => {
      const otherPeers = view.peers.filter((p) => p.id !== view.myId);
      const knowsNoPeers = otherPeers.length === 0;
      // If several nodes are new or silent, any of them may be the one that had the lost slots.
      const isOnlyCandidate =
        outsiders.length === 1 &&
        snapshot.nodes.every((one) => !hasContainerOrPod(one) || 'server' in one.pollResult);
      const formerMaster =
        knowsNoPeers && self.slots.length === 0 ? findLostMasterWithoutReplica(members) : undefined;
      if (formerMaster) return matchLostIdentity(node, formerMaster, members, isOnlyCandidate);
      const isInOtherCluster = otherPeers.length > 0 && !otherPeers.some((p) => memberIds.has(p.id));
      return {
        what: isInOtherCluster
          ? text('{0} belongs to another cluster', node.name)
          : knowsNoPeers && members.length === 1
            ? text('{0} and {1} do not know each other', node.name, members[0]?.node.name ?? '')
            : text('{0} is not part of the cluster that the other nodes form', node.name),
        why: text(
          'It serves no slots of this cluster, and clients that connect to it are redirected wrongly.',
        ),
        nodes: [node.id],
        evidence: [
          quotedEvidenceLine(node, `cluster_known_nodes:${view.peers.length}`),
          knowsNoPeers &&
            settingValueOf(node, 'cluster-config-file') !== undefined &&
            settingEvidenceLine(node, 'cluster-config-file'),
          ...otherPeers.slice(0, 3).map((p) => peerEvidenceLine(node, p)),
        ],
        symptoms: self.slots.length > 0 && !isInOtherCluster ? ['unassigned-slots', 'refuses-all'] : [],
        remedy:
          knowsNoPeers || !isInOtherCluster
            ? { kind: 'reintroduceNodes', nodes: [node.id] }
            : text('Leave it as it is, and keep the two clusters on separate networks.'),
      };
    });
  },
});

/** A master without replicas at whose address the members have found a node with another id. */
const findLostMasterWithoutReplica = (members: readonly ClusterMember[]): ClusterPeer | undefined =>
  members[0]?.view.peers.find(
    ({ id, flags, slots }) =>
      flags.includes('noaddr') &&
      slots.length > 0 &&
      !members.some(({ ownEntry: self }) => self.id === id || self.masterId === id),
  );

/** Joining the cluster would not bring its slots back, and only the user knows whether its files still exist. */
const matchLostIdentity = (
  node: NodeSnapshot,
  formerMaster: ClusterPeer,
  members: readonly ClusterMember[],
  isOnlyCandidate: boolean,
): RuleMatchDraft => ({
  what: !isOnlyCandidate
    ? text(
        '{0} is in no cluster, and no running node has the nodes.conf of the master of slots {1}',
        node.name,
        formatSlots(formerMaster.slots),
      )
    : text(
        '{0} started without its nodes.conf, so the cluster no longer recognizes it as the master of slots {1}',
        node.name,
        formatSlots(formerMaster.slots),
      ),
  why: text(
    'That file holds a node’s id and slots. Without it, the node starts as a new node that belongs to no cluster.',
  ),
  nodes: [node.id],
  evidence: [
    quotedEvidenceLine(node, 'cluster_known_nodes:1'),
    ...peerEvidenceLinesAbout(formerMaster.id, members).slice(0, 3),
  ],
  symptoms: ['owner-away', 'refuses-all', 'lost-majority'],
  remedy: text(
    'Start the node with its old volume. If that volume no longer exists, the node’s keys are lost. In that case, run “CLUSTER FORGET {0}” on the other nodes, then use {1}.',
    formerMaster.id,
    userActionTitle('repair'),
  ),
});
