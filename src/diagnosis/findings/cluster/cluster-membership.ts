import { turnsUsAway } from '../../../core/model/answers/refusals';
import { isMasterElsewhere } from '../../../core/model/cluster-facts';
import { namesOf } from '../../../core/model/node-names';
import { mayBeOutOfSight } from '../../../core/model/rules/address-place';
import { downOrMoved, evidenceLine, idsOf, wakeNodes } from '../../../core/model/rules/rule';
import { DISCONNECTED } from '../../../core/model/rules/symptoms';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { ClusterPeer, NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { isListed } from '../../../core/model/sources';
import { text } from '../../../core/model/text';
import { isAt, nodeAt } from '../../../core/model/topology';
import { userAction } from '../../../core/model/user-actions';
import { distinctBy, groupBy } from '../../../core/model/util/collections';
import { setting, settingLine } from '../../links/ends';
import { clusteredIn } from '../../repair/plans/cluster';
import { isNeverCreated } from '../../repair/plans/create-cluster';
import { checkItsMachine, defineRule, type Found, unlessOutOfSight } from '../define-rule';
import { replicasIn } from '../roles';
import {
  type ClusterMember,
  isMaster,
  linesAbout,
  listedMasters,
  membersIn,
  parties,
  peerLine,
  twins,
} from './cluster-views';

export const MAJORITY_ELECTS = text(
  'Replicas are elected by a majority of the masters. Without a majority, the cluster stays down.',
);

export const sameNodeId = defineRule({
  id: 'same-node-id',
  needs: ['cluster'],
  summary: 'Nodes have the same node id, because nodes.conf was copied or is shared',
  severities: ['error'],
  repairs: ['separateTwins'],
  find: (snapshot) =>
    twins(snapshot).map((same) => {
      const nodes = same.map((m) => m.node);
      const id = same[0]?.view.myId ?? '';
      const listed = membersIn(snapshot).flatMap((by) =>
        by.view.myId === id ? [] : by.view.peers.filter((p) => p.id === id).map((p) => peerLine(by.node, p)),
      );
      return {
        about: id,
        what: text('{0} have the same node id: their nodes.conf was copied or is shared', namesOf(nodes)),
        why: text(
          'The other nodes treat them as a single node whose address keeps changing. Clients may reach either of them, so each accepts writes that the other does not have.',
        ),
        nodes: idsOf(nodes),
        evidence: [...same.map((m) => peerLine(m.node, m.self)), ...listed.slice(0, 4)],
        explains: [...DISCONNECTED, { rules: ['drifted-address'], on: idsOf(nodes) }],
        remedy: { kind: 'separateTwins', nodes: idsOf(nodes) },
      };
    }),
});

/** Masters with slots and equal configuration epochs: if both claim a slot, no node can tell which claim is newer. */
export const equalEpochs = defineRule({
  id: 'equal-epochs',
  needs: ['cluster'],
  summary: 'Masters have the same configuration epoch',
  severities: ['warning'],
  repairs: ['separateEpochs'],
  afterMs: 10_000,
  find: (snapshot) =>
    groupBy(listedMasters(snapshot), ({ line }) => line.configEpoch)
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
          evidence: same.map(({ by, line }) => peerLine(by.node, line)),
          remedy: { kind: 'separateEpochs', nodes: idsOf(nodes) },
        };
      }),
});

const GONE = ['fail', 'noaddr', 'handshake'];

/** Silent nodes that are listed, and are none of those here. Not those that own slots: their absence has its own finding. */
export const leftovers = defineRule({
  id: 'leftovers',
  needs: ['cluster', 'members'],
  uses: ['container'],
  summary: 'A node is listed that is silent, and that no container or pod has',
  severities: ['info'],
  repairs: ['forgetNodes'],
  afterMs: 20_000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const gone = members.flatMap(({ view }) =>
      view.peers.filter((peer) => peer.flags.some((f) => GONE.includes(f)) && isGone(peer, snapshot)),
    );
    return distinctBy(gone, ({ id }) => id).map((peer): Found => {
      const address = `${peer.ip}:${peer.port}`;
      const forget = { kind: 'forgetNodes', clusterIds: [peer.id] } as const;
      const match = {
        about: peer.id,
        why: text('The other nodes keep trying to reach it, and clients may be redirected to it.'),
        nodes: [],
        evidence: linesAbout(peer.id, members).slice(0, 6),
      };
      if (!mayBeOutOfSight(peer.ip, snapshot))
        return {
          ...match,
          what: text('A node that does not exist is listed: {0}', `${peer.id.slice(0, 8)} ${address}`),
          remedy: forget,
        };
      const ifGone = text(
        'If it is gone for good, make the other nodes forget it with {0}.',
        `CLUSTER FORGET ${peer.id}`,
      );
      return {
        ...match,
        what: text('The other nodes cannot reach {0}', address),
        remedy: text('{0} {1}', checkItsMachine({ name: address }, snapshot), ifGone),
        withheld: forget,
      };
    });
  },
});

/** No container or pod belongs to it: no responding node has its id, and no silent one has its address. */
export function isGone(peer: ClusterPeer, { nodes, absentMachines }: TopologySnapshot): boolean {
  if (peer.slots.length > 0 || absentMachines) return false;
  return !nodes.some((n) => {
    if (!isListed(n))
      return isAt(n, peer.ip, peer.port) && n.answer.kind === 'notAsked' && n.answer.reason === 'noPod';
    if (n.answer.kind === 'data') return n.answer.cluster?.myId === peer.id;
    const mayBe = n.port === peer.port && (peer.ip === '' || n.container?.ip === undefined);
    return mayBe || isAt(n, peer.ip, peer.port);
  });
}

/** Whether a master that does not answer us shows signs of life. */
export function mayServeOthers({ ip, port }: ClusterPeer, snapshot: TopologySnapshot): boolean {
  const node = nodeAt(snapshot, ip, port);
  return turnsUsAway(node) || isMasterElsewhere(node, snapshot);
}

interface Electorate {
  /** Masters with slots, as a responding member lists them. */
  readonly voters: readonly ClusterPeer[];
  readonly away: readonly ClusterPeer[];
}

/** The masters that vote in elections, if too many of them are down for any election to succeed. */
export function lostElectorate(snapshot: TopologySnapshot): Electorate | undefined {
  const members = membersIn(snapshot);
  const voters = members[0]?.view.peers.filter((p) => isMaster(p) && p.slots.length > 0) ?? [];
  const answering = new Set(members.map((m) => m.view.myId));
  const away = voters.filter((peer) => !answering.has(peer.id) && !mayServeOthers(peer, snapshot));
  return away.length > 0 && away.length * 2 >= voters.length ? { voters, away } : undefined;
}

export const lostMajority = defineRule({
  id: 'lost-majority',
  needs: ['cluster'],
  uses: ['container'],
  summary: 'Too many masters are down to elect a replacement',
  severities: ['error'],
  repairs: ['takeOver', 'startNodes', 'unpauseNodes', 'joinNetwork'],
  afterMs: 5000,
  find: (snapshot) => {
    const members = membersIn(snapshot);
    const electorate = lostElectorate(snapshot);
    if (!electorate) return [];
    const { voters, away } = electorate;
    const lost = new Set(away.map((p) => p.id));
    const orphans = replicasIn(snapshot).filter(({ node }) => {
      const self = members.find((m) => m.node === node)?.self;
      return self?.masterId !== undefined && lost.has(self.masterId);
    });
    const gone = away.flatMap((p) => nodeAt(snapshot, p.ip, p.port) ?? []);
    return {
      about: 'cluster',
      what: text('{0} of {1} masters are not responding: there is no majority', away.length, voters.length),
      why: MAJORITY_ELECTS,
      nodes: idsOf(gone),
      evidence: members.slice(0, 1).flatMap(({ node }) => away.map((p) => peerLine(node, p))),
      ...unlessOutOfSight(
        gone,
        orphans.length > 0
          ? { kind: 'takeOver', replicas: orphans.map(({ node }) => node.id) }
          : (wakeNodes(gone) ??
              (gone.some(({ container }) => container)
                ? text(
                    'Start the masters that are not responding. If one is running, a restart loses what it has not saved.',
                  )
                : downOrMoved(away.map(({ ip, port }) => `${ip}:${port}`).join(', ')))),
        snapshot,
      ),
    };
  },
});

/** A node outside the cluster that the others form: it knows no other nodes, or different ones. */
export const strangers = defineRule({
  id: 'not-in-cluster',
  needs: ['cluster'],
  uses: ['container', 'config'],
  summary: 'A node is not part of the cluster that the others form',
  severities: ['error'],
  repairs: ['reintroduceNodes'],
  afterMs: 10_000,
  find: (snapshot) => {
    const { members, strangers: found } = parties(snapshot);
    if (found.length > 0 && snapshot.origin !== 'created' && isNeverCreated(clusteredIn(snapshot))) return [];
    const ids = new Set(members.map((m) => m.view.myId));
    return found.map(({ node, view, self }): Found => {
      const others = view.peers.filter((p) => p.id !== view.myId);
      const alone = others.length === 0;
      // Among several that are new or silent, any may be the one that had those slots.
      const isOnlyOne =
        found.length === 1 && snapshot.nodes.every((one) => !isListed(one) || 'server' in one.answer);
      const former = alone && self.slots.length === 0 ? irreplaceableMaster(members) : undefined;
      if (former) return lostIdentity(node, former, members, isOnlyOne);
      const elsewhere = others.length > 0 && !others.some((p) => ids.has(p.id));
      return {
        what: elsewhere
          ? text('{0} belongs to another cluster', node.name)
          : alone && members.length === 1
            ? text('{0} and {1} do not know each other', node.name, members[0]?.node.name ?? '')
            : text('{0} is not part of the cluster that the other nodes form', node.name),
        why: text(
          'It serves no slots of this cluster, and clients that connect to it are redirected wrongly.',
        ),
        nodes: [node.id],
        evidence: [
          evidenceLine(node, `cluster_known_nodes:${view.peers.length}`),
          alone &&
            setting(node, 'cluster-config-file') !== undefined &&
            settingLine(node, 'cluster-config-file'),
          ...others.slice(0, 3).map((p) => peerLine(node, p)),
        ],
        explains: self.slots.length > 0 && !elsewhere ? ['unassigned-slots', 'refuses-all'] : [],
        remedy:
          alone || !elsewhere
            ? { kind: 'reintroduceNodes', nodes: [node.id] }
            : text('Leave it as it is, and keep the two clusters on separate networks.'),
      };
    });
  },
});

/** A master without replicas at whose address the members have found a node with another id. */
const irreplaceableMaster = (members: readonly ClusterMember[]): ClusterPeer | undefined =>
  members[0]?.view.peers.find(
    ({ id, flags, slots }) =>
      flags.includes('noaddr') &&
      slots.length > 0 &&
      !members.some(({ self }) => self.id === id || self.masterId === id),
  );

/** Joining the cluster would not bring its slots back, and only the user knows whether its files still exist. */
const lostIdentity = (
  node: NodeSnapshot,
  former: ClusterPeer,
  members: readonly ClusterMember[],
  isOnlyOne: boolean,
): Found => ({
  what: !isOnlyOne
    ? text(
        '{0} is in no cluster, and no running node has the nodes.conf of the master of slots {1}',
        node.name,
        formatSlots(former.slots),
      )
    : text(
        '{0} started without its nodes.conf, so the cluster no longer recognizes it as the master of slots {1}',
        node.name,
        formatSlots(former.slots),
      ),
  why: text(
    'That file holds a node’s id and slots. Without it, the node starts as a new node that belongs to no cluster.',
  ),
  nodes: [node.id],
  evidence: [evidenceLine(node, 'cluster_known_nodes:1'), ...linesAbout(former.id, members).slice(0, 3)],
  explains: ['owner-away', 'refuses-all', 'lost-majority'],
  remedy: text(
    'Start the node with its old volume. If that volume no longer exists, the node’s keys are lost. In that case, run “CLUSTER FORGET {0}” on the other nodes, then use {1}.',
    former.id,
    userAction('repair'),
  ),
});
