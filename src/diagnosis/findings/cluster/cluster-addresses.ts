import { isLoopback } from '../../../core/model/addresses/addresses';
import { ownSlots, peersById, selfPeer } from '../../../core/model/cluster-facts';
import type { MisannouncedEvidence } from '../../../core/model/observed/evidence';
import { placeOf } from '../../../core/model/rules/address-place';
import { areApart, hasFixedAddress } from '../../../core/model/rules/networks';
import { evidenceLine, idsOf, observation, oncePerSnapshot } from '../../../core/model/rules/rule';
import { DISCONNECTED, NOT_JOINED } from '../../../core/model/rules/symptoms';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { homeOf, isListed } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { hostOf, isReached } from '../../../core/model/topology';
import { announcementMismatch } from '../../links/route';
import { announcesPublishedPort } from '../../repair/plans/announcements';
import { clusteredIn, wrongAnnouncement } from '../../repair/plans/cluster';
import { staleLinks } from '../../repair/plans/meet';
import { defineRule, type Found } from '../define-rule';
import { replicasIn } from '../roles';
import { type ClusterMember, distinctEntries, membersIn, parties, peerLine, saidOf } from './cluster-views';

interface Drifted {
  readonly node: NodeSnapshot;
  readonly own: readonly string[];
  /** The members that list it at another address, and their lines. */
  readonly wrong: readonly { by: ClusterMember; peer: ClusterPeer }[];
}

/** Members that others list at an address that does not lead to them. */
export const driftedIn = oncePerSnapshot((snapshot: TopologySnapshot): readonly Drifted[] => {
  const members = membersIn(snapshot);
  const entries = distinctEntries(members);
  return members.flatMap((member) => {
    const { node, view, self } = member;
    const { config, container } = node.evidence ?? {};
    const own = [hostOf(node), ...(container?.networks.map((n) => n.address) ?? [])].filter(
      (ip): ip is string => ip !== undefined && ip !== '',
    );
    // A node may announce its own address, as charts do. Any other is up to `misannounced`.
    const announcesOther = [config?.announceIp, config?.announceClientIp].some(
      (ip) => ip && !own.includes(ip),
    );
    if (!config || own.length === 0 || announcesOther) return [];
    // What it says of itself is what its clients are told.
    const isStale =
      isListed(node) &&
      members.length > 1 &&
      self.ip !== '' &&
      !isLoopback(self.ip) &&
      !own.includes(self.ip) &&
      placeOf(self.ip, snapshot) !== 'host';
    if (!isStale && entries.get(view.myId)?.every(({ ip }) => own.includes(ip))) return [];
    // A link counts as connected until it has timed out, so that alone does not show that it works.
    const mayLeadThere = (peer: ClusterPeer): boolean => {
      const place = placeOf(peer.ip, snapshot);
      const mayBeTranslated = place === 'elsewhere' || place === 'unknown';
      return (
        place === 'host' || (mayBeTranslated && isReached(peer) && !config.announceIp && peer.ip !== self.ip)
      );
    };
    const wrong = saidOf(view.myId, members).filter(
      ({ by, peer }) =>
        (peer.ip !== '' || peer.flags.includes('noaddr')) &&
        !own.includes(peer.ip) &&
        (peer.flags.includes('noaddr') || !mayLeadThere(peer)) &&
        // Outside Docker, a server may have addresses that we do not know.
        (node.container !== undefined || !isReached(peer)) &&
        !areApart(node, by.node) &&
        !isInside(peer.ip, node, by),
    );
    // A node that has left the others' network needs its old address back, not a new one.
    if (isStale && !members.some((other) => areApart(node, other.node)))
      wrong.push({ by: member, peer: self });
    return wrong.length > 0 ? [{ node, own: [...new Set(own)], wrong }] : [];
  });
});

/** Whether the address is valid because both servers run in the same container. */
const isInside = (ip: string, node: NodeSnapshot, by: ClusterMember): boolean =>
  isLoopback(ip) && homeOf(by.node) === homeOf(node);

export const driftedAddress = defineRule({
  id: 'drifted-address',
  needs: ['cluster', 'config'],
  uses: ['container'],
  summary: 'Nodes are listed at addresses that they do not have',
  severities: ['error', 'warning'],
  repairs: ['fixAddress', 'reintroduceNodes'],
  afterMs: 10_000,
  find: (snapshot) => {
    const drifted = driftedIn(snapshot);
    const [first, ...more] = drifted;
    if (!first) return staleMasterAddresses(snapshot);
    const nodes = drifted.map((d) => d.node);
    const isLoose = nodes.some((n) => n.evidence?.container && !hasFixedAddress(n));
    return {
      severity: more.length > 0 ? 'error' : 'warning',
      what:
        more.length > 0
          ? text('{0} nodes are listed at addresses that they do not have', drifted.length)
          : text(
              '{0} is listed at {1}, but its address is {2}',
              first.node.name,
              first.wrong[0]?.peer.ip || 'noaddr',
              first.own.join(', '),
            ),
      why: text(
        'Nodes and clients connect to the wrong place. A cluster keeps its addresses in nodes.conf, but a container or pod without a fixed address can get another one at each start.',
      ),
      nodes: idsOf(nodes),
      evidence: drifted
        .flatMap(({ node, own, wrong: [w] }) => [
          ...(w ? [peerLine(w.by.node, w.peer)] : []),
          observation(node, `address ${own.join(', ')}`),
        ])
        .slice(0, 12),
      explains: [...DISCONNECTED, 'cut-peers', 'bus-unreachable'],
      remedy: { kind: isLoose ? 'fixAddress' : 'reintroduceNodes', nodes: idsOf(nodes) },
    };
  },
});

/** Replicas that have missed a change of address that the cluster bus has followed. */
function staleMasterAddresses(snapshot: TopologySnapshot): Found[] {
  if (replicasIn(snapshot).every(({ facts }) => facts.link === 'up')) return [];
  return staleLinks(clusteredIn(snapshot))
    .filter(({ replica, master, host }) => peersById(replica.view).get(master.self.id)?.ip !== host)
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
        evidenceLine(node, `master_host:${host}`),
        observation(master.node, `address ${master.place.ip}`),
      ],
      explains: DISCONNECTED,
      remedy: { kind: 'reintroduceNodes', nodes: [node.id] },
    }));
}

/** Nodes that announce an address at which they cannot be reached (cluster-announce-…). */
export const misannounced = defineRule({
  id: 'misannounced',
  needs: ['cluster', 'container', 'config'],
  summary: 'A node announces an address at which it does not respond',
  severities: ['error'],
  repairs: ['correctAnnouncement', 'setConfig'],
  find: (snapshot) => {
    const tried = [...membersIn(snapshot), ...parties(snapshot).strangers].map(({ node, self }) => ({
      node,
      wrong: wrongAnnouncement({ node, self }, snapshot),
    }));
    return [
      unreachableAnnouncements(tried.flatMap(({ node, wrong }) => (wrong ? { node, ...wrong } : []))),
      ...tried.flatMap(({ node, wrong }) => (wrong ? [] : wrongRedirection(node, snapshot))),
    ].flat();
  },
});

/**
 * Whether a node of a Compose project is meant for outside clients, and has nothing to serve yet. Without its announcement,
 * the cluster would form and be of no use to them. One that has data is worth bringing back even so.
 */
function awaitsAddress(node: NodeSnapshot): boolean {
  const self = selfPeer(node);
  const isNew = ownSlots(node).length === 0 && self?.masterId === undefined;
  return (
    isNew &&
    node.container?.service !== undefined &&
    self !== undefined &&
    announcesPublishedPort({ node, self })
  );
}

/** One finding for all, because a node that is corrected alone may reach nobody to tell. */
function unreachableAnnouncements(
  all: readonly (MisannouncedEvidence & { node: NodeSnapshot })[],
): Found | [] {
  const [first] = all;
  if (!first) return [];
  const nodes = idsOf(all.map(({ node }) => node));
  const address = `${first.ip}:${first.port}`;
  const repair = { kind: 'correctAnnouncement', nodes } as const;
  const isUpToOwner = all.every(({ node }) => awaitsAddress(node));
  return {
    what:
      all.length > 1
        ? text('{0} nodes announce addresses at which they do not respond, such as {1}', all.length, address)
        : text('{0} announces the address {1}, but does not respond there', first.node.name, address),
    why: text(
      'Clients are redirected to the announced address, and replicas try to connect to it. Neither can reach the node there.',
    ),
    nodes,
    evidence: all
      .slice(0, 3)
      .flatMap(({ node, ip, port, met }) => [
        ...Object.entries(node.evidence?.config?.announced ?? {}).map(([name, value]) =>
          evidenceLine(node, `${name} ${value}`),
        ),
        observation(node, `${ip}:${port}: ${met}`),
      ]),
    explains: [...DISCONNECTED, NOT_JOINED, 'bus-unreachable'],
    remedy: isUpToOwner
      ? text(
          'The files announce this address for clients outside Docker. Change it to an address of the Docker host that both the containers and your clients can reach, and start the project again.',
        )
      : repair,
    ...(isUpToOwner && { withheld: repair }),
    ...(all.length > 1 && { parts: all.flatMap((one) => unreachableAnnouncements([one])) }),
  };
}

/** What trying the address cannot show: a server that asks for a password does not say which node it is. */
function wrongRedirection(to: NodeSnapshot, snapshot: TopologySnapshot): Found | [] {
  const from = snapshot.nodes.find((node) => node !== to && node.answer.kind === 'data');
  const mismatch = from && announcementMismatch({ kind: 'redirection', from, to }, snapshot);
  if (!mismatch) return [];
  return {
    what: text('Redirected clients cannot reach {0}: {1}', to.name, mismatch.cause),
    why: text(
      'Clients are redirected to the announced address, and replicas try to connect to it. Neither can reach the node there.',
    ),
    nodes: [to.id],
    evidence: mismatch.evidence,
    remedy: mismatch.remedy,
    explains: [...DISCONNECTED, NOT_JOINED, { rules: ['bus-unreachable'], on: [to.id] }],
  };
}
