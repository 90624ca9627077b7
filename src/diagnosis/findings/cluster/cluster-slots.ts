import { serverSupports } from '../../../core/model/images/server-capabilities';
import { joinNames } from '../../../core/model/node-names';
import {
  inferredEvidenceLine,
  nodeIdsOf,
  quotedEvidenceLine,
  remedyForDownNodes,
} from '../../../core/model/rules/rule';
import { countSlots, formatSlots, includesSlot, slotRangesWhere } from '../../../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { findNodeAt, hasNoReplicaByChoice } from '../../../core/model/topology';
import { distinctBy, groupBy } from '../../../core/model/util/collections';
import {
  type ClusterMember,
  claimOfSlot,
  clusterMembersIn,
  hasMasterFlag,
  type ListedSlotOwner,
  liveSlotOwnersIn,
  peerEvidenceLine,
  peerEvidenceLinesAbout,
  slotClaims,
  slotsWhereClaim,
  unownedSlots,
  viewSignatureOf,
} from '../../cluster-views';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';
import { makeTakeoverOptInIfMasterOutsideEngine } from '../nodes-outside-engine';
import {
  findLostMasterMajority,
  hasPeerNoContainerOrPod,
  mayUnresponsiveMasterBeAlive,
} from './cluster-membership';

/** Masters with slots that do not answer, while a majority of masters still does. */
export const slotOwnerDownRule = defineRule({
  id: 'owner-away',
  requiredInputs: ['cluster'],
  optionalInputs: ['container'],
  summary: 'Slots are not served, because their master is not responding',
  severities: ['error'],
  repairKinds: ['takeOver', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const members = clusterMembersIn(snapshot);
    if (findLostMasterMajority(snapshot)) return [];
    const respondingIds = new Set(members.map((m) => m.view.myId));
    const downOwners = members.flatMap(({ view }) =>
      view.peers.filter((peer) => peer.slots.length > 0 && !respondingIds.has(peer.id)),
    );
    return distinctBy(downOwners, ({ id }) => id)
      .filter((peer) => !mayUnresponsiveMasterBeAlive(peer, snapshot))
      .map((peer) => matchDownOwner(snapshot, members, peer));
  },
});

function matchDownOwner(
  snapshot: TopologySnapshot,
  members: readonly ClusterMember[],
  peer: ClusterPeer,
): RuleMatchDraft {
  const node = findNodeAt(snapshot, peer.ip, peer.port);
  const name = node?.name ?? `${peer.ip}:${peer.port}`;
  const replicas = members.filter((m) => m.ownEntry.masterId === peer.id);
  return {
    subjectKey: peer.id,
    what: text('Slots {0} are not served: their master {1} is not responding', formatSlots(peer.slots), name),
    why: text('Keys in these slots cannot be read or written.'),
    nodes: node ? [node.id] : [],
    evidence: peerEvidenceLinesAbout(peer.id, members).slice(0, 6),
    ...makeTakeoverOptInIfMasterOutsideEngine([node], remedyForDownOwner(node, replicas), snapshot),
    symptoms: ['refuses-all'],
  };
}

function remedyForDownOwner(
  node: NodeSnapshot | undefined,
  replicas: readonly ClusterMember[],
): RuleMatchDraft['remedy'] {
  if (replicas.length > 0) return { kind: 'takeOver', replicas: replicas.map((r) => r.node.id) };
  return (
    remedyForDownNodes(node ? [node] : []) ??
    text(
      'It has no replica that could take over. Restart the node if it is down, or else tell the others its current address with CLUSTER MEET.',
    )
  );
}

/** With cluster-require-full-coverage, a single unserved slot makes the cluster reject every command. */
export const clusterRejectsAllCommandsRule = defineRule({
  id: 'refuses-all',
  requiredInputs: ['cluster', 'config'],
  summary: 'All commands are rejected because some slots are not served',
  severities: ['error'],
  repairKinds: ['allowPartialCoverage'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const downMembers = clusterMembersIn(snapshot).filter(
      (m) => m.view.state === 'fail' && m.node.evidence?.config?.requireFullCoverage === true,
    );
    const claims = slotClaims(snapshot);
    const servedSlots = slotsWhereClaim(claims, ({ claimants }) => claimants.length > 0);
    const unservedSlots = slotsWhereClaim(claims, ({ claimants }) => claimants.length === 0);
    if (
      downMembers.length === 0 ||
      servedSlots.length === 0 ||
      unservedSlots.length === 0 ||
      findLostMasterMajority(snapshot)
    )
      return [];
    const nodes = downMembers.map((m) => m.node);
    return {
      subjectKey: 'cluster',
      what: text('All commands are rejected, even for slots that are served'),
      why: text(
        'With cluster-require-full-coverage yes, a cluster with one missing slot rejects everything.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: evidenceOfFirstFew(nodes, (n) =>
        quotedEvidenceLine(n, 'cluster_state:fail, cluster-require-full-coverage yes'),
      ),
      remedy: { kind: 'allowPartialCoverage', nodes: nodeIdsOf(nodes) },
    };
  },
});

export const twoSlotOwnersRule = defineRule({
  id: 'two-owners',
  requiredInputs: ['cluster'],
  summary: 'Slots have two owners',
  severities: ['error'],
  repairKinds: ['agreeOnSlots'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const claims = slotClaims(snapshot);
    const slots = slotsWhereClaim(claims, ({ claimants }) => claimants.length > 1);
    if (slots.length === 0) return [];
    const rivalOwners = new Set(slots.flatMap(([first]) => claimOfSlot(claims, first)?.claimants ?? []));
    return {
      subjectKey: formatSlots(slots),
      what: text('Slots {0} have two owners', formatSlots(slots)),
      why: text('Both owners accept writes for these slots, so the same key may have two different values.'),
      nodes: [...rivalOwners].map((m) => m.node.id),
      evidence: [...rivalOwners].map((m) => peerEvidenceLine(m.node, m.ownEntry)),
      remedy: { kind: 'agreeOnSlots', slots },
    };
  },
});

/** Slots that no node serves although all masters answer. */
export const unassignedSlotsRule = defineRule({
  id: 'unassigned-slots',
  requiredInputs: ['cluster'],
  summary: 'Slots are unassigned',
  severities: ['error'],
  repairKinds: ['coverSlots'],
  reportAfterMs: 3000,
  find: (snapshot) => {
    const members = clusterMembersIn(snapshot);
    const slots = unownedSlots(snapshot);
    if (slots.length === 0) return [];
    const strayKeyLines = snapshot.nodes.flatMap((node) =>
      (node.evidence?.keysInUnassignedOrOpenSlots ?? [])
        .filter(({ slot }) => includesSlot(slots, slot))
        .map(({ slot, keys }) => inferredEvidenceLine(node, `keys in slot ${slot}: ${keys}`)),
    );
    const count = countSlots(slots);
    return {
      subjectKey: formatSlots(slots),
      what:
        strayKeyLines.length > 0
          ? text('{0} slots are unassigned, and some contain keys: {1}', count, formatSlots(slots))
          : text('{0} slots are unassigned: {1}', count, formatSlots(slots)),
      why: text('Keys in these slots cannot be read or written.'),
      nodes: [],
      evidence: [
        ...evidenceOfFirstFew(members, (m) =>
          quotedEvidenceLine(m.node, `cluster_slots_assigned:${m.view.slotsAssigned}`),
        ),
        ...strayKeyLines.slice(0, 6),
      ],
      remedy: { kind: 'coverSlots', slots },
      symptoms: ['refuses-all'],
    };
  },
});

/** Nodes whose view of slot ownership differs from that of the majority ("Nodes don't agree about configuration"). */
export const slotViewsDifferRule = defineRule({
  id: 'views-differ',
  requiredInputs: ['cluster'],
  summary: 'Nodes disagree about the owner of slots',
  severities: ['error'],
  repairKinds: ['agreeOnSlots'],
  reportAfterMs: 5000,
  find: (snapshot) => {
    const members = clusterMembersIn(snapshot);
    const groups = groupBy(members, ({ view }) => viewSignatureOf(view));
    if (groups.length < 2) return [];
    const [majority = [], ...minorities] = groups.sort((a, b) => b.length - a.length);
    const claims = slotClaims(snapshot);
    const ownersPerMember = members.map((m) => slotOwnerIdsOf(m));
    // Slots with two claimants or none have findings of their own.
    const unowned = unownedSlots(snapshot);
    const slots = slotRangesWhere(
      (slot) =>
        (claimOfSlot(claims, slot)?.claimants.length ?? 0) < 2 &&
        !includesSlot(unowned, slot) &&
        new Set(ownersPerMember.map((owners) => owners[slot])).size > 1,
    );
    if (slots.length === 0) return [];
    const disagreeingNodes = minorities.flat().map((m) => m.node);
    return {
      subjectKey: `${joinNames(disagreeingNodes)} ${formatSlots(slots)}`,
      what: text(
        '{0} and the other nodes disagree about the owner of slots {1}',
        joinNames(disagreeingNodes),
        formatSlots(slots),
      ),
      why: text('Clients are redirected back and forth, or to a node that does not own the slot.'),
      nodes: nodeIdsOf(disagreeingNodes),
      evidence: evidenceOfFirstFew([...majority.slice(0, 1), ...minorities.flat()], (m) =>
        inferredEvidenceLine(m.node, ownerLine(m, slots[0]?.[0])),
      ),
      remedy: { kind: 'agreeOnSlots', slots },
    };
  },
});

function slotOwnerIdsOf({ view }: ClusterMember): (string | undefined)[] {
  const owners: (string | undefined)[] = [];
  for (const { id, slots } of view.peers) {
    for (const [first, last] of slots) for (let slot = first; slot <= last; slot++) owners[slot] = id;
  }
  return owners;
}

function ownerLine({ view }: ClusterMember, slot = 0): string {
  const owner = view.peers.find((p) => includesSlot(p.slots, slot));
  return owner ? `slot ${slot}: ${owner.id.slice(0, 8)} ${owner.ip}:${owner.port}` : `slot ${slot}: -`;
}

/** Masters with slots and the number of their replicas, stopped ones included. */
function countReplicasPerMaster(snapshot: TopologySnapshot): (ListedSlotOwner & { replicas: number })[] {
  const selfEntries = new Map(clusterMembersIn(snapshot).map(({ ownEntry: self }) => [self.id, self]));
  // An old master that returns follows the new one at once, but its peers hear of that only with its next ping.
  const masterIdOf = (peer: ClusterPeer): string | undefined =>
    peer.masterId ?? (peer.linkConnected ? selfEntries.get(peer.id)?.masterId : undefined);
  // A pod that does not answer may be that replica, at a new address.
  const haveAllReplied = snapshot.nodes.every(({ pollResult }) => pollResult.kind === 'data');
  const hasLostPod = (peer: ClusterPeer): boolean =>
    snapshot.origin === 'kubernetes' &&
    haveAllReplied &&
    !peer.linkConnected &&
    hasPeerNoContainerOrPod(peer, snapshot);
  return liveSlotOwnersIn(snapshot).map((master) => ({
    ...master,
    // A replica that has failed still counts, since it is reported as a node that is down. A replica whose pod is gone
    // does not count.
    replicas: master.reporter.view.peers.filter(
      (p) => masterIdOf(p) === master.peerEntry.id && !p.flags.includes('noaddr') && !hasLostPod(p),
    ).length,
  }));
}

/** A master without a replica, if replicas were planned or other masters have one. Stopped replicas count. */
export const masterWithoutReplicaRule = defineRule({
  id: 'bare-master',
  requiredInputs: ['cluster'],
  optionalInputs: ['container'],
  summary: 'A master has no replica',
  severities: ['warning', 'info'],
  repairKinds: ['startNodes', 'unpauseNodes', 'joinNetwork', 'attachReplica'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const counts = countReplicasPerMaster(snapshot);
    const areReplicasExpected =
      counts.some((c) => c.replicas > 0) || snapshot.nodes.some((n) => n.intendedRole === 'replica');
    if (!areReplicasExpected) return [];
    // A replica whose machine does not respond is covered by the finding about that machine.
    return counts
      .filter((c) => c.replicas === 0)
      .map(({ node, reporter }) => ({
        node,
        by: reporter,
        absentReplicas: findFutureReplicas(snapshot, node, reporter.view),
      }))
      .filter(
        ({ absentReplicas }) => !absentReplicas.some(({ container }) => container?.isMachineUnreachable),
      )
      .map(({ node, by, absentReplicas }) => ({
        ...(hasNoReplicaByChoice(node, snapshot) && { severity: 'info' }),
        what: text('{0} has no replica', node.name),
        why: text('If it fails, no replica can take over, and its slots are not served.'),
        nodes: [node.id],
        evidence: [inferredEvidenceLine(by.node, `lists no replica of ${node.name}`)],
        remedy:
          remedyForDownNodes(absentReplicas) ??
          adviseWaitingForPods(snapshot, by.view) ??
          attachReplicaRepair(node),
      }));
  },
});

const attachReplicaRepair = ({ id }: NodeSnapshot) => ({ kind: 'attachReplica', master: id }) as const;

/** A pod that is down has a new address, so the cluster's entry for a replaced master does not lead to it. */
function adviseWaitingForPods({ nodes }: TopologySnapshot, { peers }: ClusterView): Text | undefined {
  const downPods = nodes.filter(({ pod, pollResult }) => pod && pollResult.kind === 'unreachable');
  if (downPods.length === 0 || !peers.some((peer) => hasMasterFlag(peer) && peer.slots.length === 0))
    return undefined;
  return text('Get {0} running first: an old master returns as a replica.', joinNames(downPods));
}

/**
 * Nodes that will become replicas of a master when they run again, because it took over their slots while they were
 * down. Nothing records which master that was, but nodes created here belong to the master of the same shard.
 */
const findFutureReplicas = (
  snapshot: TopologySnapshot,
  master: NodeSnapshot,
  { peers }: ClusterView,
): NodeSnapshot[] =>
  peers
    .filter((p) => hasMasterFlag(p) && p.slots.length === 0)
    .flatMap((p) => findNodeAt(snapshot, p.ip, p.port) ?? [])
    .filter((n) => snapshot.origin === 'discovered' || n.shard === master.shard);

/** Replicas that could be distributed better. Masters without any have their own finding. */
export const unevenReplicasRule = defineRule({
  id: 'uneven-replicas',
  requiredInputs: ['cluster'],
  summary: 'Replicas are distributed unevenly over the masters',
  severities: ['info'],
  repairKinds: ['spreadReplicas'],
  reportAfterMs: 10_000,
  find: (snapshot) => {
    const counts = countReplicasPerMaster(snapshot);
    const replicaCounts = counts.map((c) => c.replicas);
    const minCount = Math.min(...replicaCounts);
    const maxCount = Math.max(...replicaCounts);
    if (counts.length < 2 || minCount === 0 || maxCount - minCount < 2) return [];
    return {
      subjectKey: 'cluster',
      what: text('Replicas are distributed unevenly: {0} to {1} per master', minCount, maxCount),
      why: text('Masters with few replicas are at the greatest risk.'),
      nodes: [],
      evidence: counts.map(({ node, reporter, replicas }) =>
        inferredEvidenceLine(reporter.node, `replicas of ${node.name} that it lists: ${replicas}`),
      ),
      remedy: { kind: 'spreadReplicas' },
    };
  },
});

export const unreachableRedirectionRule = defineRule({
  id: 'unreachable-redirection',
  requiredInputs: ['cluster', 'container', 'config'],
  summary: 'Clients on this machine are redirected to addresses that they cannot reach',
  severities: ['info'],
  repairKinds: ['publishPort'],
  find: (snapshot) => {
    const unreachableMembers = clusterMembersIn(snapshot).filter(({ node }) => {
      const { isContainerAddressReachable: addressReachable, config } = node.evidence ?? {};
      const announcedAddress =
        config && (config.announceIp || config.announceHostname || config.announceClientIp);
      return addressReachable === false && announcedAddress === '';
    });
    if (unreachableMembers.length === 0) return [];
    const nodes = unreachableMembers.map((m) => m.node);
    return {
      subjectKey: 'cluster',
      what: text('Clients on this machine are redirected to addresses that they cannot reach'),
      why: text(
        'A cluster client connects to the address in MOVED replies, which here is inside a container network.',
      ),
      nodes: nodeIdsOf(nodes),
      evidence: evidenceOfFirstFew(unreachableMembers, (m) =>
        inferredEvidenceLine(
          m.node,
          `no connection from this machine to ${m.ownEntry.ip}:${m.ownEntry.port}`,
        ),
      ),
      remedy: canPublishAllNodes(snapshot)
        ? { kind: 'publishPort', nodes: nodeIdsOf(nodes) }
        : text(
            'Run the client in a container on the same network, use an address map, or let the nodes announce a host name that is reachable from here.',
          ),
    };
  },
});

/** Whether every node can publish the port number it announces on this machine, and can announce a host name. */
function canPublishAllNodes({ nodes }: TopologySnapshot): boolean {
  const ports = new Set(nodes.map((n) => n.port));
  return ports.size === nodes.length && nodes.every(canAnnounceHostname);
}

function canAnnounceHostname({ pollResult, container, port, evidence }: NodeSnapshot): boolean {
  if (pollResult.kind !== 'data' || evidence?.isEngineRemote !== false) return false;
  const isPortUnmapped = container?.publishedPort === undefined || container?.publishedPort === port;
  return isPortUnmapped && serverSupports(pollResult.server, 'clusterAnnounceHostname');
}
