import { namesOf } from '../../../core/model/node-names';
import { evidenceLine, idsOf, observation, wakeNodes } from '../../../core/model/rules/rule';
import { countSlots, formatSlots, includesSlot, rangesWhere } from '../../../core/model/slot-ranges';
import type { ClusterPeer, ClusterView, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { isAloneByChoice, nodeAt } from '../../../core/model/topology';
import { distinctBy, groupBy } from '../../../core/model/util/collections';
import { defineRule, type Found, quoteSome, unlessOutOfSight } from '../define-rule';
import { isGone, lostElectorate, mayServeOthers } from './cluster-membership';
import {
  type ClusterMember,
  claimedAt,
  isMaster,
  type ListedMaster,
  linesAbout,
  listedMasters,
  membersIn,
  peerLine,
  signatureOf,
  slotClaims,
  slotsWhere,
  unownedSlots,
} from './cluster-views';

/** Masters with slots that do not answer, while a majority of masters still does. */
export const ownerAway = defineRule({
  id: 'owner-away',
  needs: ['cluster'],
  uses: ['container'],
  summary: 'Slots are not served, because their master is not responding',
  severities: ['error'],
  repairs: ['takeOver', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    if (lostElectorate(snapshot)) return [];
    const answering = new Set(members.map((m) => m.view.myId));
    const away = members.flatMap(({ view }) =>
      view.peers.filter((peer) => peer.slots.length > 0 && !answering.has(peer.id)),
    );
    return distinctBy(away, ({ id }) => id)
      .filter((peer) => !mayServeOthers(peer, snapshot))
      .map((peer) => awayOwner(snapshot, members, peer));
  },
});

function awayOwner(snapshot: TopologySnapshot, members: readonly ClusterMember[], peer: ClusterPeer): Found {
  const node = nodeAt(snapshot, peer.ip, peer.port);
  const name = node?.name ?? `${peer.ip}:${peer.port}`;
  const replicas = members.filter((m) => m.self.masterId === peer.id);
  return {
    about: peer.id,
    what: text('Slots {0} are not served: their master {1} is not responding', formatSlots(peer.slots), name),
    why: text('Keys in these slots cannot be read or written.'),
    nodes: node ? [node.id] : [],
    evidence: linesAbout(peer.id, members).slice(0, 6),
    ...unlessOutOfSight([node], remedyFor(node, replicas), snapshot),
    explains: ['refuses-all'],
  };
}

function remedyFor(node: NodeSnapshot | undefined, replicas: readonly ClusterMember[]): Found['remedy'] {
  if (replicas.length > 0) return { kind: 'takeOver', replicas: replicas.map((r) => r.node.id) };
  return (
    wakeNodes(node ? [node] : []) ??
    text(
      'It has no replica that could take over. Restart the node if it is down, or else tell the others its current address with CLUSTER MEET.',
    )
  );
}

/** With cluster-require-full-coverage, a single unserved slot makes the cluster reject every command. */
export const refusesAll = defineRule({
  id: 'refuses-all',
  needs: ['cluster', 'config'],
  summary: 'All commands are rejected because some slots are not served',
  severities: ['error'],
  repairs: ['allowPartialCoverage'],
  afterMs: 5000,
  find: (snapshot) => {
    const down = membersIn(snapshot).filter(
      (m) => m.view.state === 'fail' && m.node.evidence?.config?.requireFullCoverage === true,
    );
    const claims = slotClaims(snapshot);
    const served = slotsWhere(claims, ({ claimants }) => claimants.length > 0);
    const holes = slotsWhere(claims, ({ claimants }) => claimants.length === 0);
    if (down.length === 0 || served.length === 0 || holes.length === 0 || lostElectorate(snapshot)) return [];
    const nodes = down.map((m) => m.node);
    return {
      about: 'cluster',
      what: text('All commands are rejected, even for slots that are served'),
      why: text(
        'With cluster-require-full-coverage yes, a cluster with one missing slot rejects everything.',
      ),
      nodes: idsOf(nodes),
      evidence: quoteSome(nodes, (n) =>
        evidenceLine(n, 'cluster_state:fail, cluster-require-full-coverage yes'),
      ),
      remedy: { kind: 'allowPartialCoverage', nodes: idsOf(nodes) },
    };
  },
});

export const twoOwners = defineRule({
  id: 'two-owners',
  needs: ['cluster'],
  summary: 'Slots have two owners',
  severities: ['error'],
  repairs: ['agreeOnSlots'],
  afterMs: 5000,
  find: (snapshot) => {
    const claims = slotClaims(snapshot);
    const slots = slotsWhere(claims, ({ claimants }) => claimants.length > 1);
    if (slots.length === 0) return [];
    const rivals = new Set(slots.flatMap(([first]) => claimedAt(claims, first)?.claimants ?? []));
    return {
      about: formatSlots(slots),
      what: text('Slots {0} have two owners', formatSlots(slots)),
      why: text('Both owners accept writes for these slots, so the same key may have two different values.'),
      nodes: [...rivals].map((m) => m.node.id),
      evidence: [...rivals].map((m) => peerLine(m.node, m.self)),
      remedy: { kind: 'agreeOnSlots', slots },
    };
  },
});

/** Slots that no node serves although all masters answer. */
export const unassignedSlots = defineRule({
  id: 'unassigned-slots',
  needs: ['cluster'],
  summary: 'Slots are unassigned',
  severities: ['error'],
  repairs: ['coverSlots'],
  afterMs: 3000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const slots = unownedSlots(snapshot);
    if (slots.length === 0) return [];
    const strays = snapshot.nodes.flatMap((node) =>
      (node.evidence?.strayKeys ?? [])
        .filter(({ slot }) => includesSlot(slots, slot))
        .map(({ slot, keys }) => observation(node, `keys in slot ${slot}: ${keys}`)),
    );
    const count = countSlots(slots);
    return {
      about: formatSlots(slots),
      what:
        strays.length > 0
          ? text('{0} slots are unassigned, and some contain keys: {1}', count, formatSlots(slots))
          : text('{0} slots are unassigned: {1}', count, formatSlots(slots)),
      why: text('Keys in these slots cannot be read or written.'),
      nodes: [],
      evidence: [
        ...quoteSome(members, (m) => evidenceLine(m.node, `cluster_slots_assigned:${m.view.slotsAssigned}`)),
        ...strays.slice(0, 6),
      ],
      remedy: { kind: 'coverSlots', slots },
      explains: ['refuses-all'],
    };
  },
});

/** Nodes whose view of slot ownership differs from that of the majority ("Nodes don't agree about configuration"). */
export const viewsDiffer = defineRule({
  id: 'views-differ',
  needs: ['cluster'],
  summary: 'Nodes disagree about the owner of slots',
  severities: ['error'],
  repairs: ['agreeOnSlots'],
  afterMs: 5000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const groups = groupBy(members, ({ view }) => signatureOf(view));
    if (groups.length < 2) return [];
    const [most = [], ...rest] = groups.sort((a, b) => b.length - a.length);
    const claims = slotClaims(snapshot);
    const ownersBy = members.map((m) => ownersIn(m));
    // Slots with two claimants or none have findings of their own.
    const unowned = unownedSlots(snapshot);
    const slots = rangesWhere(
      (s) =>
        (claimedAt(claims, s)?.claimants.length ?? 0) < 2 &&
        !includesSlot(unowned, s) &&
        new Set(ownersBy.map((owners) => owners[s])).size > 1,
    );
    if (slots.length === 0) return [];
    const differing = rest.flat().map((m) => m.node);
    return {
      about: `${namesOf(differing)} ${formatSlots(slots)}`,
      what: text(
        '{0} and the other nodes disagree about the owner of slots {1}',
        namesOf(differing),
        formatSlots(slots),
      ),
      why: text('Clients are redirected back and forth, or to a node that does not own the slot.'),
      nodes: idsOf(differing),
      evidence: quoteSome([...most.slice(0, 1), ...rest.flat()], (m) =>
        observation(m.node, ownerLine(m, slots[0]?.[0])),
      ),
      remedy: { kind: 'agreeOnSlots', slots },
    };
  },
});

function ownersIn({ view }: ClusterMember): (string | undefined)[] {
  const owners: (string | undefined)[] = [];
  for (const { id, slots } of view.peers) {
    for (const [first, last] of slots) for (let s = first; s <= last; s++) owners[s] = id;
  }
  return owners;
}

function ownerLine({ view }: ClusterMember, slot = 0): string {
  const owner = view.peers.find((p) => includesSlot(p.slots, slot));
  return owner ? `slot ${slot}: ${owner.id.slice(0, 8)} ${owner.ip}:${owner.port}` : `slot ${slot}: -`;
}

/** Masters with slots and the number of their replicas, stopped ones included. */
function replicaCounts(snapshot: TopologySnapshot): (ListedMaster & { replicas: number })[] {
  const ownLines = new Map(membersIn(snapshot).map(({ self }) => [self.id, self]));
  // An old master that returns follows the new one at once, but its peers hear of that only with its next ping.
  const masterIdOf = (peer: ClusterPeer): string | undefined =>
    peer.masterId ?? (peer.linkConnected ? ownLines.get(peer.id)?.masterId : undefined);
  // A pod that does not answer may be that replica, at a new address.
  const allAnswer = snapshot.nodes.every(({ answer }) => answer.kind === 'data');
  const hasLostPod = (peer: ClusterPeer): boolean =>
    snapshot.origin === 'kubernetes' && allAnswer && !peer.linkConnected && isGone(peer, snapshot);
  return listedMasters(snapshot).map((master) => ({
    ...master,
    // A replica that has failed still counts, since it is reported as a node that is down. One whose pod is gone is not.
    replicas: master.by.view.peers.filter(
      (p) => masterIdOf(p) === master.line.id && !p.flags.includes('noaddr') && !hasLostPod(p),
    ).length,
  }));
}

/** A master without a replica, if replicas were planned or other masters have one. Stopped replicas count. */
export const bareMaster = defineRule({
  id: 'bare-master',
  needs: ['cluster'],
  uses: ['container'],
  summary: 'A master has no replica',
  severities: ['warning', 'info'],
  repairs: ['startNodes', 'unpauseNodes', 'joinNetwork', 'attachReplica'],
  afterMs: 10_000,
  find: (snapshot) => {
    const counts = replicaCounts(snapshot);
    const expected =
      counts.some((c) => c.replicas > 0) || snapshot.nodes.some((n) => n.intended === 'replica');
    if (!expected) return [];
    // A replica whose machine does not respond is covered by the finding about that machine.
    return counts
      .filter((c) => c.replicas === 0)
      .map(({ node, by }) => ({ node, by, absent: returning(snapshot, node, by.view) }))
      .filter(({ absent }) => !absent.some(({ container }) => container?.machineIsAway))
      .map(({ node, by, absent }) => ({
        ...(isAloneByChoice(node, snapshot) && { severity: 'info' }),
        what: text('{0} has no replica', node.name),
        why: text('If it fails, no replica can take over, and its slots are not served.'),
        nodes: [node.id],
        evidence: [observation(by.node, `lists no replica of ${node.name}`)],
        remedy: wakeNodes(absent) ?? awaitPods(snapshot, by.view) ?? attachReplica(node),
      }));
  },
});

const attachReplica = ({ id }: NodeSnapshot) => ({ kind: 'attachReplica', master: id }) as const;

/** A pod that is down has a new address, so the cluster's entry for a replaced master does not lead to it. */
function awaitPods({ nodes }: TopologySnapshot, { peers }: ClusterView): Text | undefined {
  const down = nodes.filter(({ pod, answer }) => pod && answer.kind === 'unreachable');
  if (down.length === 0 || !peers.some((peer) => isMaster(peer) && peer.slots.length === 0)) return undefined;
  return text('Get {0} running first: an old master returns as a replica.', namesOf(down));
}

/**
 * Nodes that will become replicas of a master when they run again, because it took over their slots while they were
 * down. Nothing records which master that was, but nodes created here belong to the master of the same shard.
 */
const returning = (
  snapshot: TopologySnapshot,
  master: NodeSnapshot,
  { peers }: ClusterView,
): NodeSnapshot[] =>
  peers
    .filter((p) => isMaster(p) && p.slots.length === 0)
    .flatMap((p) => nodeAt(snapshot, p.ip, p.port) ?? [])
    .filter((n) => snapshot.origin === 'discovered' || n.shard === master.shard);

/** Replicas that could be distributed better. Masters without any have their own finding. */
export const unevenReplicas = defineRule({
  id: 'uneven-replicas',
  needs: ['cluster'],
  summary: 'Replicas are distributed unevenly over the masters',
  severities: ['info'],
  repairs: ['spreadReplicas'],
  afterMs: 10_000,
  find: (snapshot) => {
    const counts = replicaCounts(snapshot);
    const numbers = counts.map((c) => c.replicas);
    const least = Math.min(...numbers);
    const most = Math.max(...numbers);
    if (counts.length < 2 || least === 0 || most - least < 2) return [];
    return {
      about: 'cluster',
      what: text('Replicas are distributed unevenly: {0} to {1} per master', least, most),
      why: text('Masters with few replicas are at the greatest risk.'),
      nodes: [],
      evidence: counts.map(({ node, by, replicas }) =>
        observation(by.node, `replicas of ${node.name} that it lists: ${replicas}`),
      ),
      remedy: { kind: 'spreadReplicas' },
    };
  },
});

/** The first major version in which nodes can announce a host name to clients (cluster-announce-hostname). */
const ANNOUNCES = 7;

export const unreachableRedirection = defineRule({
  id: 'unreachable-redirection',
  needs: ['cluster', 'container', 'config'],
  summary: 'Clients on this machine are redirected to addresses that they cannot reach',
  severities: ['info'],
  repairs: ['publishPort'],
  find: (snapshot) => {
    const unreachable = membersIn(snapshot).filter(({ node }) => {
      const { addressReachable, config } = node.evidence ?? {};
      const announces = config && (config.announceIp || config.announceHostname || config.announceClientIp);
      return addressReachable === false && announces === '';
    });
    if (unreachable.length === 0) return [];
    const nodes = unreachable.map((m) => m.node);
    return {
      about: 'cluster',
      what: text('Clients on this machine are redirected to addresses that they cannot reach'),
      why: text(
        'A cluster client connects to the address in MOVED replies, which here is inside a container network.',
      ),
      nodes: idsOf(nodes),
      evidence: quoteSome(unreachable, (m) =>
        observation(m.node, `no connection from this machine to ${m.self.ip}:${m.self.port}`),
      ),
      remedy: canBePublished(snapshot)
        ? { kind: 'publishPort', nodes: idsOf(nodes) }
        : text(
            'Run the client in a container on the same network, use an address map, or let the nodes announce a host name that is reachable from here.',
          ),
    };
  },
});

/** Whether every node can publish the port number it announces on this machine, and can announce a host name. */
function canBePublished({ nodes }: TopologySnapshot): boolean {
  const ports = new Set(nodes.map((n) => n.port));
  return ports.size === nodes.length && nodes.every(mayAnnounce);
}

function mayAnnounce({ answer, container, port, evidence }: NodeSnapshot): boolean {
  if (answer.kind !== 'data' || evidence?.engineIsAway !== false) return false;
  const itsOwn = container?.publishedPort === undefined || container?.publishedPort === port;
  return itsOwn && Number.parseInt(answer.server.version, 10) >= ANNOUNCES;
}
