import { composeProjectOf } from '../../../core/model/compose-labels';
import { countSlots, mergeSlotRanges, SLOT_COUNT } from '../../../core/model/slot-ranges';
import { haveCommonNetwork } from './container-proximity';
import { hasServerCrashed, narrowByPreference, neighborsOf, serverNameStemOf } from './grouping-hints';
import { peerReferencesIn } from './peer-references';
import type { ContainerObservation } from './server-observation';

/**
 * The nodes with which a cluster node that has not joined a cluster was meant to form one: the only cluster among its
 * neighbors, or else the other nodes like itself.
 * @param clusterOf identifies the cluster that a node is part of
 */
export function findIntendedClusterPeers(
  node: ContainerObservation,
  servers: readonly ContainerObservation[],
  clusterOf: (server: ContainerObservation) => string,
): readonly ContainerObservation[] {
  if (!isUnjoinedClusterNode(node)) return [];
  const neighbors = neighborsOf(node, servers).filter(
    (candidate) =>
      candidate.kind === 'cluster' && (!candidate.notRunSinceDiscovery || hasServerCrashed(candidate)),
  );
  if (neighbors.length === 0) return findPeersOfInterruptedCreation(node, servers);
  // A project may hold several clusters, which are told apart by their networks or names.
  const nearbyNodes = narrowByPreference(neighbors, (candidate) =>
    haveCommonNetwork(candidate.container, node.container),
  );
  const sameStemNodes = nearbyNodes.filter(
    (candidate) => serverNameStemOf(candidate) === serverNameStemOf(node),
  );
  const peers = sameStemNodes.length >= 2 ? sameStemNodes : nearbyNodes;
  const joinedNodes = peers.filter(
    (candidate) =>
      candidate.currentReply &&
      !isUnjoinedClusterNode(candidate) &&
      peerReferencesIn(candidate.currentReply).length > 0,
  );
  return new Set(joinedNodes.map(clusterOf)).size === 1 ? joinedNodes : peers.filter(isUnjoinedClusterNode);
}

/**
 * The other nodes to which one “redis-cli --cluster create” gave their slots and epochs before it failed to join them.
 * That shows even on the default bridge: their slots make up exactly one cluster, and no two have the same epoch.
 */
function findPeersOfInterruptedCreation(
  node: ContainerObservation,
  servers: readonly ContainerObservation[],
): readonly ContainerObservation[] {
  const selfEntryOf = (candidate: ContainerObservation) =>
    candidate.currentReply?.kind === 'data' && isLoneClusterNode(candidate)
      ? candidate.currentReply.cluster?.peers.find(({ id }) => candidate.ids.includes(id))
      : undefined;
  const nodesWithEpoch = servers.filter(
    (candidate) =>
      selfEntryOf(candidate)?.configEpoch &&
      composeProjectOf(candidate.container) === undefined &&
      haveCommonNetwork(candidate.container, node.container),
  );
  const formOneCluster = (nodes: readonly ContainerObservation[]): boolean => {
    const slots = nodes.flatMap((candidate) => selfEntryOf(candidate)?.slots ?? []);
    return (
      nodes.includes(node) &&
      countSlots(slots) === SLOT_COUNT &&
      countSlots(mergeSlotRanges(slots, [])) === SLOT_COUNT &&
      new Set(nodes.map((candidate) => selfEntryOf(candidate)?.configEpoch)).size === nodes.length
    );
  };
  const sameStemNodes = nodesWithEpoch.filter(
    (candidate) => serverNameStemOf(candidate) === serverNameStemOf(node),
  );
  return (
    [sameStemNodes, nodesWithEpoch].find(formOneCluster)?.filter((candidate) => candidate !== node) ?? []
  );
}

/** Whether a cluster node knows no other, and does not serve all slots by itself. */
export const isLoneClusterNode = (server: ContainerObservation): boolean =>
  server.currentReply !== undefined &&
  isUnjoinedClusterNode(server) &&
  peerReferencesIn(server.currentReply).length === 0;

/** A node that serves all slots by itself is a complete cluster. One with some of them is left from a failed creation. */
function isUnjoinedClusterNode(server: ContainerObservation): boolean {
  const { kind, currentReply, isCreatedByUs } = server;
  if (kind !== 'cluster' || isCreatedByUs) return false;
  if (currentReply?.kind !== 'data')
    return (
      hasServerCrashed(server) ||
      (server.rejectsOurLogin === true && composeProjectOf(server.container) !== undefined)
    );
  const slots = currentReply.cluster?.slotsAssigned ?? 0;
  return slots === 0 || (slots < SLOT_COUNT && peerReferencesIn(currentReply).length === 0);
}
