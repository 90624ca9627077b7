import {
  isDockerHostAlias,
  isIpAddress,
  isLocalhost,
  isPublicAddress,
} from '../../../core/model/addresses/addresses';
import { composeProjectOf, composeServiceOf } from '../../../core/model/compose-labels';
import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import { countSlots, mergeSlotRanges, SLOT_COUNT } from '../../../core/model/slot-ranges';
import { onlyItem } from '../../../core/model/util/collections';
import { hasOrHadIpAddress, hostnamesUsableByReporter } from './address-resolver';
import {
  areDeployedTogether,
  areInSameComposeProject,
  haveCommonNetwork,
  joinsProjectNetworkOf,
  projectNetworksOf,
} from './container-proximity';
import { type PeerReference, peerReferencesIn } from './peer-references';
import { type ContainerObservation, listensOnPort, type ServerObservation } from './server-observation';

/** The server that an address was meant to lead to. */
interface IntendedMaster {
  readonly master: ContainerObservation;
  /** The address is, or was, the master's own: it is stopped or on another network. Otherwise the address is wrong. */
  readonly ownsAddress: boolean;
}

/**
 * Finds the master that a replica or sentinel means by an address at which there is none. Undefined unless exactly one
 * of its neighbors fits, because a repair may connect the two.
 * @param knowsNoDataNode whether none of the data nodes that the reporter knows is left, as when all of them were
 * recreated
 */
export function findIntendedMaster(
  { ip, port, id }: PeerReference,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
  knowsNoDataNode: boolean,
): IntendedMaster | undefined {
  const neighbors = neighborsOf(reporter, servers).filter(
    ({ kind, row }) => kind === 'data' && row.facts.id !== reporter.row.facts.id,
  );
  // A sentinel that knows its master's run id has been connected, so its address was right at the time.
  const wasConnected = id !== '';
  const addressOwner = onlyItem(
    neighbors.filter(
      (candidate) =>
        hasOrHadIpAddress(candidate, ip) || hostnamesUsableByReporter(candidate, reporter).includes(ip),
    ),
  );
  if (addressOwner && !wasConnected)
    return { master: addressOwner, ownsAddress: listensOnPort(addressOwner, port) };

  const masters = neighbors.filter(isMaster);
  const stoppedMaster = findStoppedOnHostNetwork({ ip, port }, reporter, masters);
  if (stoppedMaster) return { master: stoppedMaster, ownsAddress: true };
  if (isInContainerSubnet(ip, reporter) && !masters.some(hasReplicas)) {
    const mayHaveHadAddress = (candidate: ContainerObservation): boolean =>
      candidate.row.facts.cutOffFrom !== undefined ||
      (isStoppedWithoutAddress(candidate) && areInSameComposeProject(candidate.row, reporter.row));
    const stoppedAddressOwner = onlyItem(
      masters.filter((candidate) => mayHaveHadAddress(candidate) && listensOnPort(candidate, port)),
    );
    if (stoppedAddressOwner) return { master: stoppedAddressOwner, ownsAddress: true };
  }
  const mayHaveMoved = knowsNoDataNode && isInContainerSubnet(ip, reporter);
  if ((wasConnected && !mayHaveMoved) || mayBeOutsideEngine(ip)) return undefined;

  const isLocal = isLocalhost(ip) || isDockerHostAlias(ip);
  const candidates = masters.filter((candidate) => {
    if (candidate.notRunSinceDiscovery && !hasServerCrashed(candidate)) return false;
    if (hasMasterLikeName(candidate) || wasReplicatedBy(candidate, reporter)) return true;
    if (
      isInContainerSubnet(ip, reporter) &&
      listensOnPort(candidate, port) &&
      hasReplacedMaster(candidate, reporter)
    )
      return true;
    // Keys that this server did not supply came from another master.
    if (reporter.liveAnswer?.kind === 'data' && reporter.liveAnswer.server.keys > 0) return false;
    return (
      isLocal ||
      hasReplicas(candidate) ||
      (areInSameComposeProject(candidate.row, reporter.row) &&
        serverNameStemOf(candidate) === serverNameStemOf(reporter))
    );
  });
  const master = pickByPreferences(candidates, [
    (candidate) =>
      candidate.row.ports.some(({ hostPort }) => hostPort === port) || listensOnPort(candidate, port),
    hasReplicas,
    hasMasterLikeName,
  ]);
  return master && { master, ownsAddress: false };
}

/**
 * The master in another Compose project that a sentinel was meant to monitor: tutorials often keep servers and sentinels
 * in two files. Undefined unless its own project has no data nodes, and exactly one master beside it has replicas but no
 * sentinels of its own.
 */
export function findMasterInOtherProject(
  { ip, port, id }: PeerReference,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  const hasDataNodesInProject = servers.some(
    (candidate) => candidate.kind !== 'sentinel' && areInSameComposeProject(candidate.row, reporter.row),
  );
  // A sentinel that has been connected had the right address, unless the servers were recreated since.
  if (
    reporter.kind !== 'sentinel' ||
    hasDataNodesInProject ||
    mayBeOutsideEngine(ip) ||
    (id !== '' && !isInContainerSubnet(ip, reporter))
  )
    return undefined;
  const hasOtherSentinels = ({ liveAnswer: master, row }: ContainerObservation): boolean =>
    servers.some(
      (candidate) =>
        candidate.kind === 'sentinel' &&
        !areInSameComposeProject(candidate.row, reporter.row) &&
        (areInSameComposeProject(candidate.row, row) ||
          (candidate.liveAnswer?.kind === 'sentinel' &&
            candidate.liveAnswer.views.some((v) => v.masterRunId === master?.server.runId))),
    );
  const master = onlyItem(
    servers.filter(
      (candidate) =>
        candidate.kind === 'data' &&
        !candidate.isCreatedByUs &&
        hasReplicas(candidate) &&
        joinsProjectNetworkOf(reporter.row, candidate.row),
    ),
  );
  const hasPort =
    master && (listensOnPort(master, port) || master.row.ports.some((p) => p.hostPort === port));
  return hasPort && !hasOtherSentinels(master) ? master : undefined;
}

type PeerAddress = Pick<PeerReference, 'ip' | 'port'>;

/** On the host's network, the port tells the services of a project apart, by whichever address they know the host. */
function findStoppedOnHostNetwork(
  { ip, port }: PeerAddress,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  if (!reporter.row.hostNetwork || mayBeOutsideEngine(ip)) return undefined;
  const server = onlyItem(
    servers.filter(
      (candidate) =>
        candidate.row.hostNetwork &&
        listensOnPort(candidate, port) &&
        areInSameComposeProject(candidate.row, reporter.row),
    ),
  );
  return server && server.row.facts.state !== 'running' ? server : undefined;
}

/** The stopped data node of its Compose project that a server means by an address which the engine does not list. */
export function findStoppedComposeService(
  address: PeerAddress,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  const projectServers = neighborsOf(reporter, servers).filter(
    (candidate) => candidate.kind === 'data' && areInSameComposeProject(candidate.row, reporter.row),
  );
  if (!isInContainerSubnet(address.ip, reporter))
    return findStoppedOnHostNetwork(address, reporter, projectServers);
  // The project may also have a cache that is switched off.
  const hasFittingName = (candidate: ContainerObservation) =>
    hasMasterLikeName(candidate) || serverNameStemOf(candidate) === serverNameStemOf(reporter);
  const stoppedServers = projectServers.filter(
    (candidate) => isStoppedWithoutAddress(candidate) && listensOnPort(candidate, address.port),
  );
  return onlyItem(stoppedServers.filter((candidate) => isMaster(candidate) && hasFittingName(candidate)));
}

/** The master of its Compose project for a sentinel or replica that names none, say because its file is missing. */
export function findProjectMaster(
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  const masters = neighborsOf(reporter, servers).filter(
    (candidate) =>
      candidate.kind === 'data' &&
      !candidate.notRunSinceDiscovery &&
      isMaster(candidate) &&
      areInSameComposeProject(candidate.row, reporter.row),
  );
  return pickByPreferences(masters, [hasReplicas, hasMasterLikeName]);
}

/**
 * The master of its Compose project for a sentinel or replica that has never reached the one it names, if others of
 * its kind there have: sentinels with the same master name, or replicas with a similar name.
 */
export function findMasterOfSiblings(
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
  masterName?: string,
): ContainerObservation | undefined {
  const projectServers = neighborsOf(reporter, servers).filter((candidate) =>
    areInSameComposeProject(candidate.row, reporter.row),
  );
  const hasNoData =
    reporter.liveAnswer?.kind === 'data' ? reporter.liveAnswer.server.keys === 0 : hasServerCrashed(reporter);
  const isMasterOfSibling = (
    { liveAnswer: master }: ContainerObservation,
    sibling: ContainerObservation,
  ): boolean => {
    const { liveAnswer } = sibling;
    if (master?.kind !== 'data' || !liveAnswer) return false;
    if (liveAnswer.kind === 'sentinel')
      return liveAnswer.views.some(
        (view) => view.masterName === masterName && view.masterRunId === master.server.runId,
      );
    const siblingFollowsMaster =
      liveAnswer.replication.role === 'replica' &&
      shareReplicationHistory({ answer: liveAnswer }, { answer: master });
    return (
      siblingFollowsMaster &&
      reporter.kind === 'data' &&
      hasNoData &&
      serverNameStemOf(sibling) === serverNameStemOf(reporter)
    );
  };
  return onlyItem(
    projectServers.filter(
      (candidate) =>
        candidate.kind === 'data' &&
        isMaster(candidate) &&
        projectServers.some((sibling) => isMasterOfSibling(candidate, sibling)),
    ),
  );
}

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
    haveCommonNetwork(candidate.row, node.row),
  );
  const sameStemNodes = nearbyNodes.filter(
    (candidate) => serverNameStemOf(candidate) === serverNameStemOf(node),
  );
  const peers = sameStemNodes.length >= 2 ? sameStemNodes : nearbyNodes;
  const joinedNodes = peers.filter(
    (candidate) =>
      candidate.liveAnswer &&
      !isUnjoinedClusterNode(candidate) &&
      peerReferencesIn(candidate.liveAnswer).length > 0,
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
    candidate.liveAnswer?.kind === 'data' && isLoneClusterNode(candidate)
      ? candidate.liveAnswer.cluster?.peers.find(({ id }) => candidate.ids.includes(id))
      : undefined;
  const nodesWithEpoch = servers.filter(
    (candidate) =>
      selfEntryOf(candidate)?.configEpoch &&
      composeProjectOf(candidate.row) === undefined &&
      haveCommonNetwork(candidate.row, node.row),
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
  server.liveAnswer !== undefined &&
  isUnjoinedClusterNode(server) &&
  peerReferencesIn(server.liveAnswer).length === 0;

/** A node that serves all slots by itself is a complete cluster. One with some of them is left from a failed creation. */
function isUnjoinedClusterNode(server: ContainerObservation): boolean {
  const { kind, liveAnswer, isCreatedByUs } = server;
  if (kind !== 'cluster' || isCreatedByUs) return false;
  if (liveAnswer?.kind !== 'data')
    return (
      hasServerCrashed(server) ||
      (server.rejectsOurLogin === true && composeProjectOf(server.row) !== undefined)
    );
  const slots = liveAnswer.cluster?.slotsAssigned ?? 0;
  return slots === 0 || (slots < SLOT_COUNT && peerReferencesIn(liveAnswer).length === 0);
}

/**
 * Whether a server gave up by itself. Exit codes 130, 137 and 143 stand for signals that somebody sent. Outside Compose,
 * an engine collects many forgotten containers, so only those count that failed in the last hour. Cluster nodes count for
 * two days: since Redis 8.12, the `docker run` lines of most cluster tutorials end that way.
 */
export function hasServerCrashed({ row, notRunSinceDiscovery, kind }: ContainerObservation): boolean {
  const { state, status } = row.facts;
  if (composeProjectOf(row) === undefined) {
    const [, unit] = /^(?:Exited|Restarting) \(1\) .*(second|minute|hour)/.exec(status) ?? [];
    return unit !== undefined && (unit !== 'hour' || kind === 'cluster');
  }
  if (state === 'running') return notRunSinceDiscovery === true;
  return state === 'restarting' || /^Exited \((?!(0|130|137|143)\))/.test(status);
}

/** The engine does not remember which address it had assigned to a container that has stopped. */
export const isStoppedWithoutAddress = ({
  notRunSinceDiscovery,
  row,
  formerAddresses = [],
}: ContainerObservation): boolean =>
  notRunSinceDiscovery === true && !row.facts.ip && !row.hostNetwork && formerAddresses.length === 0;

export const hasReplicaLikeName = (server: ContainerObservation): boolean =>
  /replica|slave/i.test(serviceOrContainerNameOf(server));

const hasMasterLikeName = (server: ContainerObservation): boolean =>
  /master|primary|leader/i.test(serviceOrContainerNameOf(server));

const serviceOrContainerNameOf = ({ row }: ContainerObservation): string =>
  composeServiceOf(row) ?? row.facts.name;

/** A name without numbers and roles: `orders-redis-1` and `orders-replica-2` have the same stem. */
export const serverNameStemOf = (server: ContainerObservation): string =>
  serviceOrContainerNameOf(server)
    .toLowerCase()
    .replace(/redis|valkey|master|primary|replica|slave|sentinel|node|[^a-z]/g, '')
    .replace(/^[mrs]$/, '');

const neighborsOf = (
  server: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation[] =>
  servers.filter(
    (candidate) =>
      candidate !== server && !candidate.isCreatedByUs && areDeployedTogether(candidate.row, server.row),
  );

const isMaster = (server: ContainerObservation): boolean =>
  server.liveAnswer?.kind === 'data'
    ? server.liveAnswer.replication.role === 'master'
    : !server.configuredMaster && !hasReplicaLikeName(server);

const hasReplicas = ({ liveAnswer }: ContainerObservation): boolean =>
  liveAnswer?.kind === 'data' &&
  liveAnswer.replication.role === 'master' &&
  liveAnswer.replication.replicas.length > 0;

function wasReplicatedBy(
  { liveAnswer: master }: ContainerObservation,
  { liveAnswer: replica }: ContainerObservation,
): boolean {
  if (master?.kind !== 'data' || replica?.kind !== 'data') return false;
  const { replicationId, former } = master.replication;
  return [replicationId, former?.id].includes(replica.replication.replicationId);
}

/** Whether a master with a similar name started, with data, only after a replica had lost its own. */
function hasReplacedMaster(master: ContainerObservation, replica: ContainerObservation): boolean {
  if (master.liveAnswer?.kind !== 'data' || replica.liveAnswer?.kind !== 'data') return false;
  const { keys, uptimeSeconds } = master.liveAnswer.server;
  const replication = replica.liveAnswer.replication;
  const linkDownSeconds = (replication.role === 'replica' && replication.linkDownSeconds) || 0;
  // Both servers count whole seconds, and were not queried at the same moment.
  const startedAfterLinkLoss =
    linkDownSeconds > 0 && uptimeSeconds !== undefined && uptimeSeconds <= linkDownSeconds + 2;
  return startedAfterLinkLoss && keys > 0 && serverNameStemOf(master) === serverNameStemOf(replica);
}

/** Whether a sentinel only remembers the port on which a replica used to listen. */
export const refersToFormerReplicaPort = (
  { kind, gone, ip, port }: PeerReference,
  servers: readonly ContainerObservation[],
): boolean =>
  kind === 'replica' &&
  gone === true &&
  servers.some(
    (candidate) =>
      candidate.isOnlyServer &&
      candidate.liveAnswer?.kind === 'data' &&
      hasOrHadIpAddress(candidate, ip) &&
      !listensOnPort(candidate, port),
  );

/** Whether two masters have neither their Compose project nor any replication history in common. */
export function areUnrelatedMasters(a: ContainerObservation, b: ContainerObservation): boolean {
  if (
    !a.liveAnswer ||
    !b.liveAnswer ||
    ![a, b].every(({ row, isCreatedByUs }) => isCreatedByUs || composeProjectOf(row))
  )
    return false;
  return (
    composeProjectOf(a.row) !== composeProjectOf(b.row) &&
    !shareReplicationHistory({ answer: a.liveAnswer }, { answer: b.liveAnswer })
  );
}

/** An address at which no server was found, and the server that uses it. */
export interface MissingPeerMention {
  readonly reference: PeerReference;
  readonly from: ServerObservation;
}

/** Whether two servers that miss a peer at the same address miss the same one. Each network has its own `redis-master`. */
export function referToSameMissingPeer(
  mention: MissingPeerMention,
  otherMention: MissingPeerMention,
): boolean {
  const reporter = mention.from;
  const otherReporter = otherMention.from;
  const { ip, id, connected } = mention.reference;
  if (!reporter.row || !otherReporter.row || areInSameComposeProject(reporter.row, otherReporter.row))
    return true;
  if (mayBeOutsideEngine(ip) || isDockerHostAlias(ip) || connected || otherMention.reference.connected)
    return true;
  if (id !== '' && id === otherMention.reference.id) return true;
  if (
    reporter.liveAnswer &&
    otherReporter.liveAnswer &&
    shareReplicationHistory({ answer: reporter.liveAnswer }, { answer: otherReporter.liveAnswer })
  )
    return true;
  const rows = [reporter.row, otherReporter.row];
  if (isIpAddress(ip) && rows.some((row) => composeProjectOf(row) === undefined)) return true;
  return (
    haveCommonNetwork(reporter.row, otherReporter.row) &&
    rows.some((row) => projectNetworksOf(row).length === 0)
  );
}

/** Whether a host looks like a server outside this engine, which is merely unreachable now. */
function mayBeOutsideEngine(host: string): boolean {
  if (isLocalhost(host) || isDockerHostAlias(host)) return false;
  return isIpAddress(host) ? isPublicAddress(host) : host.includes('.');
}

/** Container lists do not include subnets; the engine's default ones have 16 bits. */
const isInContainerSubnet = (ip: string, { row }: ContainerObservation): boolean =>
  isIpAddress(ip) &&
  row.addresses.some(
    (containerAddress) =>
      containerAddress.gateway !== ip && containerAddress.ip.split('.', 2).join() === ip.split('.', 2).join(),
  );

type ServerPreference = (server: ContainerObservation) => boolean;

/** The servers that meet a preference, or all if none does. */
const narrowByPreference = (
  servers: readonly ContainerObservation[],
  prefers: ServerPreference,
): readonly ContainerObservation[] => (servers.some(prefers) ? servers.filter(prefers) : servers);

const pickByPreferences = (
  servers: readonly ContainerObservation[],
  preferences: readonly ServerPreference[],
): ContainerObservation | undefined => onlyItem(preferences.reduce(narrowByPreference, servers));
