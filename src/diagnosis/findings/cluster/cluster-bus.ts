import { clusterOf, peersById } from '../../../core/model/cluster-facts';
import { namesOf } from '../../../core/model/node-names';
import { areApart, commonNetwork, networksOf } from '../../../core/model/rules/networks';
import { observation, oncePerSnapshot } from '../../../core/model/rules/rule';
import { DISCONNECTED, NOT_JOINED } from '../../../core/model/rules/symptoms';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { isAt, isReached } from '../../../core/model/topology';
import {
  alsoUnreached,
  type DownLink,
  describeUnreached,
  isRunning,
  sharedRemedy,
  unreachedNodes,
} from '../../links/check-link';
import { LINK_INPUTS } from '../../links/ends';
import { joinRemedy } from '../../links/route';
import { defineRule, type Found, quoteSome } from '../define-rule';
import { driftedIn } from './cluster-addresses';
import {
  type ClusterMember,
  distinctEntries,
  membersIn,
  parties,
  peerLine,
  saidOf,
  twins,
} from './cluster-views';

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

/** A connection that was begun while a restarted node was still down takes TCP a second to retry. */
const RECONNECT_MS = 2000;

export const cutPeers = defineRule({
  id: 'cut-peers',
  needs: ['cluster'],
  uses: ['container', 'config'],
  summary: 'Some nodes cannot reach each other, although they are responding',
  severities: ['error'],
  repairs: ['joinNetwork'],
  afterMs: 8000,
  settleMs: RECONNECT_MS,
  find: (snapshot) => {
    const found = cuts(snapshot);
    const alone = new Set(found.filter(isAlone).map((c) => c.target));
    const cut = found.flatMap(({ target, by }) =>
      alone.has(target) ? [] : by.filter((m) => !alone.has(m)).map((m) => ({ from: m, to: target })),
    );
    if (cut.length === 0) return [];
    const nodes = [...new Set(cut.flatMap(({ from, to }) => [from.node, to.node]))];
    return {
      what: text('Some nodes cannot reach each other: {0}', namesOf(nodes)),
      why: text('Each side may elect its own master, and writes on the smaller side are lost.'),
      nodes: nodes.map((n) => n.id),
      evidence: quoteSome(cut, ({ from, to }) =>
        from.view.peers.filter((p) => p.id === to.view.myId).map((p) => peerLine(from.node, p)),
      ),
      remedy: joined(cut),
    };
  },
});

/** If some nodes share no network, connects the minority to the network of the majority. */
function joined(
  cut: readonly { readonly from: ClusterMember; readonly to: ClusterMember }[],
): Found['remedy'] {
  const apart = cut.filter(({ from, to }) => areApart(from.node, to.node));
  const nodes = [...new Set(apart.flatMap(({ from, to }) => [from.node, to.node]))];
  const network = commonNetwork(nodes);
  const outside = nodes.filter((n) => !networksOf(n)?.includes(network ?? ''));
  return joinRemedy(outside, network);
}

/** The bus links that should exist, also between nodes that have not met. */
function downLinks(snapshot: TopologySnapshot): DownLink[] {
  const { members, strangers } = parties(snapshot);
  const entries = distinctEntries(members);
  return snapshot.nodes.flatMap((to) => {
    const id = clusterOf(to)?.myId;
    const isWell = id !== undefined && strangers.length === 0 && entries.get(id)?.every(isReached);
    // A wrong announced address has a finding of its own.
    if (isWell || !isRunning(to) || to.evidence?.misannounced) return [];
    return [...members, ...strangers].flatMap(({ node: from, view }): DownLink[] => {
      const peer = id ? peersById(view).get(id) : view.peers.find(({ ip, port }) => isAt(to, ip, port));
      if (from === to || (peer && isReached(peer))) return [];
      const line = peer ? peerLine(from, peer) : observation(from, `does not list ${to.name}`);
      return [{ kind: 'bus', from, to, dialed: peer && { host: peer.ip, port: peer.busPort }, line }];
    });
  });
}

export const deafBus = defineRule({
  id: 'bus-unreachable',
  needs: ['cluster'],
  uses: LINK_INPUTS,
  summary: 'Other nodes cannot reach a node over the cluster bus',
  severities: ['error'],
  repairs: ['joinNetwork', 'setConfig'],
  afterMs: 8000,
  settleMs: RECONNECT_MS,
  find: (snapshot) => {
    if (snapshot.shape !== 'cluster') return [];
    const alone = new Map(
      cuts(snapshot)
        .filter(isAlone)
        .map(({ target }) => [target.node, target.self]),
    );
    const unreached = unreachedNodes(downLinks(snapshot), snapshot).filter(
      // Groups of nodes on different networks are `cut-peers`.
      ({ to, links, mismatch }) =>
        alone.has(to) ||
        (mismatch && (mismatch.aspect !== 'network' || links.length === snapshot.nodes.length - 1)),
    );
    const mismatches = unreached.map(({ mismatch }) => mismatch);
    return unreached.map((one): Found => {
      const { to, mismatch } = one;
      const match = {
        ...describeUnreached(one),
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
            alone.get(to)?.busPort ?? '',
          ),
          remedy: text('Open the bus port between the nodes. By default it is the client port plus 10000.'),
          explains: DISCONNECTED,
        };
      return {
        ...match,
        remedy: sharedRemedy(mismatch, mismatches),
        explains: [
          ...DISCONNECTED,
          NOT_JOINED,
          { rules: ['bus-unreachable'], on: alsoUnreached(mismatch, unreached) },
        ],
      };
    });
  },
});
