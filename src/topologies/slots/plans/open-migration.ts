import {
  claimedSlotsOf,
  clusterPeersOf,
  clusterViewOf,
  configEpochOf,
  myselfEntryOf,
} from '../../../core/model/cluster-facts';
import { includesSlot, intersectSlots } from '../../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { hostOf, masterOf, mastersOf, observedRole } from '../../../core/model/topology';
import { userActionTitle } from '../../../core/model/user-actions';
import { getOrCreate } from '../../../core/model/util/collections';

/** A master that reports an open slot, and which node it names as the other end. */
interface OpenSlotReport {
  /** Snapshot id. */
  readonly node: string;
  /** Snapshot id of the master that is now at the other end; undefined if no responding node knows it. */
  readonly peerNodeId: string | undefined;
  /** Cluster id of the other end, as reported by the master. */
  readonly peerClusterId: string;
}

/** A slot whose migration started but did not finish, as reported by the nodes. */
interface UnfinishedSlot {
  readonly slot: number;
  /** Snapshot id of the master that serves it: among those that claim it, the one with the highest config epoch. */
  readonly ownerId: string | undefined;
  readonly migratingReports: readonly OpenSlotReport[];
  readonly importingReports: readonly OpenSlotReport[];
  /**
   * Snapshot ids of masters that do not report the slot as open although one of their replicas does. Valkey informs
   * replicas first, so an interruption in between leaves only them with the open slot (valkey#1664).
   */
  readonly masterIdsOpenOnlyOnReplicas: readonly string[];
}

/** All slots that any node reports as open, in ascending order. Misses those known only to nodes that do not answer. */
export function findUnfinishedSlots(snapshot: TopologySnapshot): UnfinishedSlot[] {
  const masters = mastersOf(snapshot);
  const endsBySlot = new Map<
    number,
    {
      migratingReports: OpenSlotReport[];
      importingReports: OpenSlotReport[];
      masterIdsOpenOnlyOnReplicas: string[];
    }
  >();
  const endsOf = (slot: number) =>
    getOrCreate(endsBySlot, slot, () => ({
      migratingReports: [],
      importingReports: [],
      masterIdsOpenOnlyOnReplicas: [],
    }));
  for (const master of masters) {
    for (const { slot, kind, peerId } of clusterViewOf(master)?.open ?? [])
      endsOf(slot)[`${kind}Reports`].push({
        node: master.id,
        peerNodeId: masterByClusterId(snapshot, peerId)?.id,
        peerClusterId: peerId,
      });
  }
  for (const replica of snapshot.nodes.filter((n) => observedRole(n) === 'replica')) {
    const master = masterOf(replica, snapshot);
    const view = master && clusterViewOf(master);
    if (!view) continue;
    const openOnMaster = new Set(view.open.map(({ slot }) => slot));
    for (const { slot } of clusterViewOf(replica)?.open ?? [])
      if (!openOnMaster.has(slot)) endsOf(slot).masterIdsOpenOnlyOnReplicas.push(master.id);
  }
  return [...endsBySlot]
    .sort(([a], [b]) => a - b)
    .map(([slot, ends]) => ({ slot, ownerId: ownerOf(slot, masters)?.id, ...ends }));
}

/**
 * Masters that import slots but have not heard yet that they were replaced: another master claims slots of theirs with
 * a higher epoch. A restarted master reads its open slots from nodes.conf. It is about to become a replica, which would
 * discard any keys sent to it.
 */
export function replacedImportingMasters(snapshot: TopologySnapshot): NodeSnapshot[] {
  const masters = mastersOf(snapshot);
  const replaces = (other: NodeSnapshot, node: NodeSnapshot) =>
    configEpochOf(other) > configEpochOf(node) &&
    intersectSlots(claimedSlotsOf(other), claimedSlotsOf(node)).length > 0;
  return masters
    .filter((node) => clusterViewOf(node)?.open.some(({ kind }) => kind === 'importing'))
    .filter((node) => masters.some((other) => replaces(other, node)));
}

/** The master behind a cluster id: the node itself or, after a failover, the master that it now follows. */
function masterByClusterId(snapshot: TopologySnapshot, clusterId: string): NodeSnapshot | undefined {
  const node = snapshot.nodes.find((n) => clusterViewOf(n)?.myId === clusterId);
  if (node && observedRole(node) === 'master') return node;
  const masterId = node ? myselfEntryOf(node)?.masterId : successorOf(snapshot, clusterId);
  return snapshot.nodes.find((n) => clusterViewOf(n)?.myId === masterId && observedRole(n) === 'master');
}

/** For a node that does not answer: the master that others say it follows, or the one that took over its shard. */
function successorOf(snapshot: TopologySnapshot, clusterId: string): string | undefined {
  for (const node of snapshot.nodes) {
    const masterId = clusterViewOf(node)?.peers.find((p) => p.id === clusterId)?.masterId;
    if (masterId !== undefined) return masterId;
  }
  // Until the lost master returns, no node lists it as a replica of its successor, so the successor is found by the
  // shard that both were created for.
  const lostMaster = snapshot.nodes.find(
    (n) => n.pollResult.kind !== 'data' && hadClusterId(snapshot, n, clusterId),
  );
  const successor = snapshot.nodes.find(
    (n) => lostMaster && n.shard === lostMaster.shard && n !== lostMaster && observedRole(n) === 'master',
  );
  return successor && clusterViewOf(successor)?.myId;
}

function hadClusterId(snapshot: TopologySnapshot, node: NodeSnapshot, clusterId: string): boolean {
  const peers = snapshot.nodes.flatMap(clusterPeersOf);
  return peers.some((p) => p.id === clusterId && p.port === node.port && p.ip === hostOf(node));
}

function ownerOf(slot: number, masters: readonly NodeSnapshot[]): NodeSnapshot | undefined {
  const claims = (n: NodeSnapshot) => includesSlot(claimedSlotsOf(n), slot);
  return masters.filter(claims).sort((a, b) => configEpochOf(b) - configEpochOf(a))[0];
}

/**
 * How an open slot gets closed.
 *
 * - `forward`: the remaining keys move to the target, which becomes the owner.
 * - `settle`: the owner is certain, and both ends drop the open state.
 * - `stuck`: not possible until something else changes.
 */
export type SlotClosingPlan =
  | { readonly kind: 'forward'; readonly slot: number; readonly from: string; readonly to: string }
  | {
      readonly kind: 'settle';
      readonly slot: number;
      readonly owner: string;
      readonly openEnds: readonly OpenSlotEnd[];
    }
  | { readonly kind: 'stuck'; readonly slot: number; readonly why: Text; readonly next: Text };

interface OpenSlotEnd {
  /** Snapshot id. */
  readonly node: string;
  readonly kind: 'migrating' | 'importing';
}

/**
 * Plans how to finish an interrupted slot migration.
 *
 * The owner is determined by what masters claim, not by which node migrates. After a failover, the promoted master owns
 * the slot but may not know that it is open (on servers that do not replicate SETSLOT), while the importing node still
 * holds some of its keys.
 */
export function planSlotClosing(snapshot: TopologySnapshot, openSlot: UnfinishedSlot): SlotClosingPlan {
  const {
    slot,
    ownerId: owner,
    migratingReports: migrating,
    importingReports: importing,
    masterIdsOpenOnlyOnReplicas: openOnlyOnReplicas,
  } = openSlot;
  if (owner === undefined) return stuckClosing(slot, text('no responding master owns slot {0}', slot));
  const reportingNodes: OpenSlotEnd[] = [
    ...migrating.map(({ node }) => ({ node, kind: 'migrating' as const })),
    ...importing.map(({ node }) => ({ node, kind: 'importing' as const })),
    // Closing a slot on a master also closes it on its replicas.
    ...openOnlyOnReplicas.map((node) => ({ node, kind: 'importing' as const })),
  ];
  const ownerEnd = migrating.find((e) => e.node === owner);
  const receivers = importing.filter((e) => e.node !== owner).map((e) => e.node);
  const to = receivers.find((id) => id === ownerEnd?.peerNodeId) ?? receivers[0] ?? ownerEnd?.peerNodeId;
  if (to !== undefined && to !== owner) {
    const otherReceivers = receivers.filter((id) => id !== to);
    if (otherReceivers.length === 0) return { kind: 'forward', slot, from: owner, to };
    const nameOf = (id: string): string => snapshot.nodes.find((n) => n.id === id)?.name ?? id;
    return stuckClosing(
      slot,
      text('{0} and {1} both import slot {2}', nameOf(to), otherReceivers.map(nameOf).join(', '), slot),
      text(
        'Use {0} on the finding about these slots. The repair moves all their keys to one master.',
        userActionTitle('repair'),
      ),
    );
  }
  if (ownerEnd && to === undefined && hasContainerFor(snapshot, ownerEnd.peerClusterId))
    return stuckClosing(slot, text('the node that is importing slot {0} is not responding', slot));
  return { kind: 'settle', slot, owner, openEnds: reportingNodes };
}

const stuckClosing = (
  slot: number,
  why: Text,
  next = text('Start the stopped nodes or promote their replicas, then try again.'),
): SlotClosingPlan => ({ kind: 'stuck', slot, why, next });

/** Whether a cluster id belongs to a node that still has a container. A removed node holds no keys. */
function hasContainerFor(snapshot: TopologySnapshot, clusterId: string): boolean {
  const peer = snapshot.nodes.flatMap(clusterPeersOf).find((p) => p.id === clusterId);
  return snapshot.nodes.some((n) => n.port === peer?.port && hostOf(n) === peer.ip);
}
