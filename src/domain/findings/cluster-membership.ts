import { isLoopback } from '../addresses';
import { turnsUsAway } from '../refusals';
import { clusteredIn, wrongAnnouncement } from '../repair/cluster';
import { staleLinks } from '../repair/meet';
import { advise, type Remedy, repairWith } from '../repair/repair';
import { formatSlots } from '../slots/slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../snapshot';
import { text } from '../text';
import { hostOf, isAt, isMasterElsewhere, isReached, nodeAt, peersById } from '../topology';
import { userAction } from '../user-actions';
import {
  type ClusterMember,
  distinctEntries,
  isMaster,
  lineOf,
  listedMasters,
  membersIn,
  parties,
  saidOf,
  twins,
} from './cluster-views';
import { areApart, commonNetwork, hasFixedAddress, networksOf, networkWords } from './containers';
import {
  evidenceLine,
  groupBy,
  idsOf,
  type Match,
  namesOf,
  observation,
  oncePerSnapshot,
  type Rule,
  replicasIn,
  type Symptoms,
  wakeNodes,
} from './rule';

/** What follows when nodes that respond cannot reach each other. */
const DISCONNECTED: readonly Symptoms[] = [
  {
    rules: [
      'link-refused',
      'link-unexplained',
      'link-wrong-port',
      'link-to-itself',
      'link-ring',
      'refuses-all',
      'bare-master',
      'views-differ',
    ],
  },
];

interface Cut {
  readonly target: ClusterMember;
  /** The members that cannot reach it, out of those that know it. */
  readonly by: readonly ClusterMember[];
  readonly others: number;
}

/**
 * Nodes that answer us but that other members cannot reach over the cluster bus. Leaves out nodes that the others look
 * for at a wrong address, which have findings of their own.
 */
const cuts = oncePerSnapshot((snapshot: TopologySnapshot): readonly Cut[] => {
  const members = membersIn(snapshot);
  const drifted = new Set(driftedIn(snapshot).map((d) => d.node));
  const doubled = new Set(twins(snapshot).flat());
  const entries = distinctEntries(members);
  return members.flatMap((target) => {
    if (entries.get(target.view.myId)?.every(isReached)) return [];
    if (drifted.has(target.node) || doubled.has(target) || target.node.evidence?.misannounced) return [];
    const lines = saidOf(target.view.myId, members);
    const by = lines.filter(({ peer }) => !isReached(peer)).map((l) => l.by);
    return by.length > 0 ? [{ target, by, others: lines.length }] : [];
  });
});

/** Whether no member can reach it although the others reach each other. Then its own bus port is the cause. */
const isAlone = ({ by, others }: Cut): boolean => others > 1 && by.length === others;

export const cutPeers: Rule = {
  id: 'cut-peers',
  needs: ['cluster'],
  uses: ['container', 'config'],
  summary: 'Some nodes cannot reach each other, although they are responding',
  severities: ['error'],
  repairs: ['joinNetwork'],
  afterMs: 8000,
  find: (snapshot) => {
    const found = cuts(snapshot);
    const alone = new Set(found.filter(isAlone).map((c) => c.target));
    const cut = found.flatMap(({ target, by }) =>
      alone.has(target) ? [] : by.filter((m) => !alone.has(m)).map((m) => ({ from: m, to: target })),
    );
    if (cut.length === 0) return [];
    const nodes = [...new Set(cut.flatMap(({ from, to }) => [from.node, to.node]))];
    return [
      {
        about: nodes.map((n) => n.id).join(' '),
        what: text('Some nodes cannot reach each other: {0}', namesOf(nodes)),
        why: text('Each side may elect its own master, and writes on the smaller side are lost.'),
        nodes: nodes.map((n) => n.id),
        evidence: cut
          .slice(0, 6)
          .flatMap(({ from, to }) =>
            from.view.peers
              .filter((p) => p.id === to.view.myId)
              .map((p) => evidenceLine(from.node, lineOf(p))),
          ),
        remedy:
          joined(cut) ??
          advise(
            text('Connect the containers to a common network, or fix the connection between their networks.'),
          ),
      },
    ];
  },
};

/** If some nodes share no network, connects the minority to the network of the majority. */
function joined(
  cut: readonly { readonly from: ClusterMember; readonly to: ClusterMember }[],
): Remedy | undefined {
  const apart = cut.filter(({ from, to }) => areApart(from.node, to.node));
  const nodes = [...new Set(apart.flatMap(({ from, to }) => [from.node, to.node]))];
  const network = commonNetwork(nodes);
  if (network === undefined) return undefined;
  const outside = nodes.filter((n) => !networksOf(n)?.includes(network));
  return repairWith({ kind: 'joinNetwork', nodes: outside.map((n) => n.id), network });
}

/** A node that answers clients but that no other node can reach over the cluster bus. */
export const deafBus: Rule = {
  id: 'deaf-bus',
  needs: ['cluster'],
  uses: ['container', 'config'],
  summary: 'No other node can reach a node: its bus port is blocked, or it is on another network',
  severities: ['error'],
  repairs: ['joinNetwork'],
  afterMs: 8000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    return cuts(snapshot)
      .filter(isAlone)
      .map((cut) => ({ cut, ...cut.target, network: networkOfOthers(cut) }))
      .map(({ cut, node, self, view, network }) => ({
        about: node.id,
        what:
          network === undefined
            ? text('No other node can reach the bus port {1} of {0}', node.name, self.busPort)
            : text('{0} is on a different network than the other nodes: {1}', node.name, network),
        why: text(
          'Cluster nodes communicate over the bus port. The others consider this node dead and replace it, while clients may still write to it.',
        ),
        nodes: [node.id],
        evidence: [
          ...saidOf(view.myId, members)
            .slice(0, 6)
            .map(({ by, peer }) => evidenceLine(by.node, lineOf(peer))),
          ...(network === undefined ? [] : [node, ...cut.by.slice(0, 1).map((m) => m.node)]).map((n) =>
            observation(n, networkWords(n)),
          ),
        ],
        explains: DISCONNECTED,
        remedy: remedyFor(node.id, network),
      }));
  },
};

/** The network that all the others are on and this node is not; undefined if it shares a network with any of them. */
function networkOfOthers({ target, by }: Cut): string | undefined {
  const others = by.map((m) => m.node);
  return others.every((n) => areApart(n, target.node)) ? commonNetwork(others) : undefined;
}

const remedyFor = (node: string, network: string | undefined): Remedy =>
  network === undefined
    ? advise(text('Open the bus port between the nodes. By default it is the client port plus 10000.'))
    : repairWith({ kind: 'joinNetwork', nodes: [node], network });

interface Drifted {
  readonly node: NodeSnapshot;
  readonly own: readonly string[];
  /** The members that list it at another address, and their lines. */
  readonly wrong: readonly { by: ClusterMember; peer: ClusterPeer }[];
}

/** Members that others list at an address their container does not have, or no longer has. */
const driftedIn = oncePerSnapshot((snapshot: TopologySnapshot): readonly Drifted[] => {
  const members = membersIn(snapshot);
  const entries = distinctEntries(members);
  return members.flatMap((member) => {
    const { node, view, self } = member;
    const { config, container } = node.evidence ?? {};
    const own = [hostOf(node), ...(container?.networks.map((n) => n.address) ?? [])].filter(
      (ip): ip is string => ip !== undefined && ip !== '',
    );
    if (
      !config ||
      !node.container ||
      own.length === 0 ||
      config.announceIp !== '' ||
      config.announceClientIp !== ''
    )
      return [];
    // What it says of itself is what its clients are told.
    const isStale = members.length > 1 && self.ip !== '' && !isLoopback(self.ip) && !own.includes(self.ip);
    if (!isStale && entries.get(view.myId)?.every(({ ip }) => own.includes(ip))) return [];
    const wrong = saidOf(view.myId, members).filter(
      ({ by, peer }) =>
        (peer.ip !== '' || peer.flags.includes('noaddr')) &&
        !own.includes(peer.ip) &&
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
const isInside = (ip: string, { container }: NodeSnapshot, by: ClusterMember): boolean =>
  isLoopback(ip) && by.node.container?.id === container?.id;

export const driftedAddress: Rule = {
  id: 'drifted-address',
  needs: ['cluster', 'container', 'config'],
  summary: 'Nodes are listed at addresses that they no longer have',
  severities: ['error', 'warning'],
  repairs: ['fixAddress', 'reintroduceNodes'],
  afterMs: 10_000,
  find: (snapshot) => {
    const drifted = driftedIn(snapshot);
    const [first, ...more] = drifted;
    if (!first) return staleMasterAddresses(snapshot);
    const nodes = drifted.map((d) => d.node);
    const isLoose = nodes.some((n) => n.evidence?.container && !hasFixedAddress(n));
    return [
      {
        about: idsOf(nodes).join(' '),
        severity: more.length > 0 ? 'error' : 'warning',
        what:
          more.length > 0
            ? text('{0} nodes are listed at addresses they no longer have', drifted.length)
            : text(
                '{0} is listed at {1}, but its address is {2}',
                first.node.name,
                first.wrong[0]?.peer.ip || 'noaddr',
                first.own.join(', '),
              ),
        why: text(
          'Addresses changed when containers were restarted, so nodes and clients connect to the wrong place.',
        ),
        nodes: idsOf(nodes),
        evidence: drifted
          .flatMap(({ node, own, wrong: [w] }) => [
            ...(w ? [evidenceLine(w.by.node, lineOf(w.peer))] : []),
            observation(node, `address ${own.join(', ')}`),
          ])
          .slice(0, 12),
        explains: [...DISCONNECTED, { rules: ['cut-peers', 'deaf-bus'] }],
        remedy: repairWith({ kind: isLoose ? 'fixAddress' : 'reintroduceNodes', nodes: idsOf(nodes) }),
      },
    ];
  },
};

/** Replicas that have missed a change of address that the cluster bus has followed. */
function staleMasterAddresses(snapshot: TopologySnapshot): Match[] {
  if (replicasIn(snapshot).every(({ facts }) => facts.link === 'up')) return [];
  return staleLinks(clusteredIn(snapshot))
    .filter(({ replica, master, host }) => peersById(replica.view).get(master.self.id)?.ip !== host)
    .map(({ replica: { node }, master, host }) => ({
      about: node.id,
      what: text(
        '{0} still looks for its master {1} at the old address {2}',
        node.name,
        master.node.name,
        host,
      ),
      why: text('This replica is becoming outdated.'),
      nodes: [node.id],
      evidence: [
        evidenceLine(node, `master_host:${host}`),
        observation(master.node, `address ${master.place.ip}`),
      ],
      explains: DISCONNECTED,
      remedy: repairWith({ kind: 'reintroduceNodes', nodes: [node.id] }),
    }));
}

export const sameNodeId: Rule = {
  id: 'same-node-id',
  needs: ['cluster'],
  summary: 'Nodes have the same node id, because nodes.conf was copied',
  severities: ['error'],
  repairs: ['separateTwins'],
  afterMs: 0,
  find: (snapshot) =>
    twins(snapshot).map((same) => {
      const nodes = same.map((m) => m.node);
      const id = same[0]?.view.myId ?? '';
      const listed = membersIn(snapshot).flatMap((by) =>
        by.view.myId === id
          ? []
          : by.view.peers.filter((p) => p.id === id).map((p) => evidenceLine(by.node, lineOf(p))),
      );
      return {
        about: id,
        what: text('{0} have the same node id: one has a copy of the other’s nodes.conf', namesOf(nodes)),
        why: text(
          'The other nodes consider them one node whose address keeps changing. Clients end up on either, and each accepts writes that the other does not have.',
        ),
        nodes: idsOf(nodes),
        evidence: [...same.map((m) => evidenceLine(m.node, lineOf(m.self))), ...listed.slice(0, 4)],
        explains: [...DISCONNECTED, { rules: ['drifted-address'], on: idsOf(nodes) }],
        remedy: repairWith({ kind: 'separateTwins', nodes: idsOf(nodes) }),
      };
    }),
};

/** Nodes that announce an address at which they cannot be reached (cluster-announce-…). */
export const misannounced: Rule = {
  id: 'misannounced',
  needs: ['cluster', 'container', 'config'],
  summary: 'A node announces an address at which it does not respond',
  severities: ['error'],
  repairs: ['correctAnnouncement'],
  afterMs: 0,
  find: (snapshot) =>
    [...membersIn(snapshot), ...parties(snapshot).strangers].flatMap(({ node, self }) => {
      const { config } = node.evidence ?? {};
      const wrong = wrongAnnouncement({ node, self }, snapshot);
      if (!wrong) return [];
      const address = `${wrong.ip}:${wrong.port}`;
      return [
        {
          about: node.id,
          what: text('{0} announces the address {1}, but does not respond there', node.name, address),
          why: text('Clients are redirected to that address, and replicas connect to it: both fail.'),
          nodes: [node.id],
          evidence: [
            ...Object.entries(config?.announced ?? {}).map(([name, value]) =>
              evidenceLine(node, `${name} ${value}`),
            ),
            observation(node, `${address}: ${wrong.met}`),
          ],
          explains: [
            ...DISCONNECTED,
            { rules: ['strangers', 'cluster-never-created', 'cut-peers', 'deaf-bus'] },
          ],
          remedy: repairWith({ kind: 'correctAnnouncement', nodes: [node.id] }),
        },
      ];
    }),
};

/** Masters with slots and equal configuration epochs: if both claim a slot, no node can tell which claim is newer. */
export const equalEpochs: Rule = {
  id: 'equal-epochs',
  needs: ['cluster'],
  summary: 'Masters have the same configuration epoch',
  severities: ['warning'],
  repairs: ['separateEpochs'],
  afterMs: 10_000,
  find: (snapshot) => {
    return groupBy(listedMasters(snapshot), ({ line }) => line.configEpoch)
      .filter((same) => same.length > 1)
      .map((same) => {
        const epoch = same[0].line.configEpoch;
        const nodes = same.map((m) => m.node);
        return {
          about: `${epoch}`,
          what: text('{0} have the same configuration epoch, {1}', namesOf(nodes), epoch),
          why: text(
            'When nodes see two owners of a slot, they trust the one with the higher epoch. With equal epochs they may disagree permanently.',
          ),
          nodes: idsOf(nodes),
          evidence: same.map(({ by, line }) => evidenceLine(by.node, lineOf(line))),
          remedy: repairWith({ kind: 'separateEpochs', nodes: idsOf(nodes) }),
        };
      });
  },
};

const GONE = ['fail', 'noaddr', 'handshake'];

/** Nodes that are gone for good but still listed. Not those that own slots: their absence has its own finding. */
export const leftovers: Rule = {
  id: 'leftovers',
  needs: ['cluster', 'container'],
  summary: 'A node that no longer exists is still listed',
  severities: ['warning'],
  repairs: ['forgetNodes'],
  afterMs: 20_000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const listed = new Map<string, ClusterPeer>();
    for (const { view } of members) {
      for (const peer of view.peers) {
        if (peer.flags.some((f) => GONE.includes(f)) && isGone(peer, snapshot)) listed.set(peer.id, peer);
      }
    }
    return [...listed.values()].map((peer) => ({
      about: peer.id,
      what: text(
        'A node that no longer exists is still listed: {0}',
        `${peer.id.slice(0, 8)} ${peer.ip}:${peer.port}`,
      ),
      why: text('The other nodes keep trying to reach it, and clients may be redirected to it.'),
      nodes: [],
      evidence: saidOf(peer.id, members)
        .slice(0, 6)
        .map(({ by, peer: line }) => evidenceLine(by.node, lineOf(line))),
      remedy: repairWith({ kind: 'forgetNodes', clusterIds: [peer.id] }),
    }));
  },
};

/** No container belongs to it: no responding node has its id, and no silent one has its address. */
function isGone(peer: ClusterPeer, { nodes, unseenMachines }: TopologySnapshot): boolean {
  if (peer.slots.length > 0 || unseenMachines) return false;
  return !nodes.some((n) => {
    if (!n.container) return false;
    if (n.answer.kind === 'data') return n.answer.cluster?.myId === peer.id;
    const mayBe = n.port === peer.port && (peer.ip === '' || n.container.ip === undefined);
    return mayBe || isAt(n, peer.ip, peer.port);
  });
}

interface Electorate {
  /** Masters with slots, as a responding member lists them. */
  readonly voters: readonly ClusterPeer[];
  readonly away: readonly ClusterPeer[];
}

/** The masters that vote in elections, and those that are down. Undefined if no node answers. */
function electorate(snapshot: TopologySnapshot): Electorate | undefined {
  const members = membersIn(snapshot);
  const [witness] = members;
  if (!witness) return undefined;
  const voters = witness.view.peers.filter((p) => isMaster(p) && p.slots.length > 0);
  const answering = new Set(members.map((m) => m.view.myId));
  const isAway = ({ id, ip, port }: ClusterPeer) =>
    !answering.has(id) &&
    !turnsUsAway(nodeAt(snapshot, ip, port)) &&
    !isMasterElsewhere(nodeAt(snapshot, ip, port), snapshot);
  return { voters, away: voters.filter(isAway) };
}

/** Whether too many masters are down for any election to succeed. */
export function majorityIsLost(snapshot: TopologySnapshot): boolean {
  const found = electorate(snapshot);
  return found !== undefined && found.away.length * 2 >= found.voters.length && found.away.length > 0;
}

export const lostMajority: Rule = {
  id: 'lost-majority',
  needs: ['cluster'],
  uses: ['container'],
  summary: 'Too many masters are down to elect a replacement',
  severities: ['error'],
  repairs: ['takeOver', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const found = electorate(snapshot);
    if (!found || !majorityIsLost(snapshot)) return [];
    const lost = new Set(found.away.map((p) => p.id));
    const orphans = replicasIn(snapshot).filter(({ node }) => {
      const self = members.find((m) => m.node === node)?.self;
      return self?.masterId !== undefined && lost.has(self.masterId);
    });
    const gone = found.away.flatMap((p) => nodeAt(snapshot, p.ip, p.port) ?? []);
    return [
      {
        about: 'cluster',
        what: text(
          '{0} of {1} masters are not responding: there is no majority',
          found.away.length,
          found.voters.length,
        ),
        why: text(
          'Replicas are elected by a majority of the masters. Without a majority, the cluster stays down.',
        ),
        nodes: idsOf(gone),
        evidence: members
          .slice(0, 1)
          .flatMap(({ node }) => found.away.map((p) => evidenceLine(node, lineOf(p)))),
        remedy:
          orphans.length > 0
            ? repairWith({ kind: 'takeOver', replicas: orphans.map(({ node }) => node.id) })
            : (wakeNodes(gone) ?? advise(text('Restart the masters that are not responding.'))),
      },
    ];
  },
};

/** A node outside the cluster that the others form: it knows no other nodes, or different ones. */
export const strangers: Rule = {
  id: 'strangers',
  needs: ['cluster'],
  summary: 'A node is not part of the cluster that the others form',
  severities: ['error'],
  repairs: ['reintroduceNodes'],
  afterMs: 10_000,
  find: (snapshot) => {
    const { members, strangers: found } = parties(snapshot);
    const ids = new Set(members.map((m) => m.view.myId));
    return found.map(({ node, view, self }): Match => {
      const others = view.peers.filter((p) => p.id !== view.myId);
      const alone = others.length === 0;
      const former = alone && self.slots.length === 0 ? irreplaceableMaster(members) : undefined;
      if (former) return lostIdentity(node, former, members);
      const elsewhere = others.length > 0 && !others.some((p) => ids.has(p.id));
      return {
        about: node.id,
        what: elsewhere
          ? text('{0} belongs to another cluster', node.name)
          : text('{0} is not part of the cluster that the other nodes form', node.name),
        why: text(
          'It serves no slots of this cluster, and clients that connect to it are redirected wrongly.',
        ),
        nodes: [node.id],
        evidence: [
          evidenceLine(node, `cluster_known_nodes:${view.peers.length}`),
          ...others.slice(0, 3).map((p) => evidenceLine(node, lineOf(p))),
        ],
        explains: self.slots.length > 0 && !elsewhere ? [{ rules: ['unassigned-slots', 'refuses-all'] }] : [],
        remedy:
          alone || !elsewhere
            ? repairWith({ kind: 'reintroduceNodes', nodes: [node.id] })
            : advise(text('Leave it as it is, or flush it and let it join this cluster.')),
      };
    });
  },
};

/** A master without replicas at whose address the members have found a node with another id. */
const irreplaceableMaster = (members: readonly ClusterMember[]): ClusterPeer | undefined =>
  members[0]?.view.peers.find(
    ({ id, flags, slots }) =>
      flags.includes('noaddr') &&
      slots.length > 0 &&
      !members.some(({ self }) => self.id === id || self.masterId === id),
  );

/** Joining the cluster would not bring its slots back, and only the user knows whether its files still exist. */
const lostIdentity = (node: NodeSnapshot, former: ClusterPeer, members: readonly ClusterMember[]): Match => ({
  about: node.id,
  what: text(
    '{0} started without its nodes.conf, so the master of slots {1} is gone',
    node.name,
    formatSlots(former.slots),
  ),
  why: text('That file holds a node’s id and slots. Without it, the node is new and knows no cluster.'),
  nodes: [node.id],
  evidence: [
    evidenceLine(node, 'cluster_known_nodes:1'),
    ...saidOf(former.id, members)
      .slice(0, 3)
      .map(({ by, peer }) => evidenceLine(by.node, lineOf(peer))),
  ],
  explains: [{ rules: ['owner-away', 'refuses-all', 'lost-majority'] }],
  remedy: advise(
    text(
      'Start it with its old volume. If that is gone, so are its keys: run “CLUSTER FORGET {0}” on the other nodes, then use {1}.',
      former.id,
      userAction('repair'),
    ),
  ),
});
