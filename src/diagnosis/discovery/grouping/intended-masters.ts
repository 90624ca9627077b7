import { isDockerHostAlias, isIpAddress, isLocalhost } from '../../../core/model/addresses/addresses';
import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import { onlyItem } from '../../../core/model/util/collections';
import { hasOrHadIpAddress, hostnamesUsableByReporter } from './address-resolver';
import { areInSameComposeProject, joinsProjectNetworkOf } from './container-proximity';
import {
  hasMasterLikeName,
  hasReplicaLikeName,
  hasServerCrashed,
  isStoppedWithoutAddress,
  neighborsOf,
  pickByPreferences,
  serverNameStemOf,
} from './grouping-hints';
import { mayBeOutsideEngine } from './missing-peers';
import type { PeerReference } from './peer-references';
import { type ContainerObservation, listensOnPort } from './server-observation';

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
    ({ kind, container: row }) => kind === 'data' && row.facts.id !== reporter.container.facts.id,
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
      candidate.container.facts.disconnectedFromNetwork !== undefined ||
      (isStoppedWithoutAddress(candidate) &&
        areInSameComposeProject(candidate.container, reporter.container));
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
    if (reporter.currentReply?.kind === 'data' && reporter.currentReply.server.keyCount > 0) return false;
    return (
      isLocal ||
      hasReplicas(candidate) ||
      (areInSameComposeProject(candidate.container, reporter.container) &&
        serverNameStemOf(candidate) === serverNameStemOf(reporter))
    );
  });
  const master = pickByPreferences(candidates, [
    (candidate) =>
      candidate.container.ports.some(({ hostPort }) => hostPort === port) || listensOnPort(candidate, port),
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
    (candidate) =>
      candidate.kind !== 'sentinel' && areInSameComposeProject(candidate.container, reporter.container),
  );
  // A sentinel that has been connected had the right address, unless the servers were recreated since.
  if (
    reporter.kind !== 'sentinel' ||
    hasDataNodesInProject ||
    mayBeOutsideEngine(ip) ||
    (id !== '' && !isInContainerSubnet(ip, reporter))
  )
    return undefined;
  const hasOtherSentinels = ({ currentReply: master, container: row }: ContainerObservation): boolean =>
    servers.some(
      (candidate) =>
        candidate.kind === 'sentinel' &&
        !areInSameComposeProject(candidate.container, reporter.container) &&
        (areInSameComposeProject(candidate.container, row) ||
          (candidate.currentReply?.kind === 'sentinel' &&
            candidate.currentReply.masterViews.some((v) => v.masterRunId === master?.server.runId))),
    );
  const master = onlyItem(
    servers.filter(
      (candidate) =>
        candidate.kind === 'data' &&
        !candidate.isCreatedByUs &&
        hasReplicas(candidate) &&
        joinsProjectNetworkOf(reporter.container, candidate.container),
    ),
  );
  const hasPort =
    master && (listensOnPort(master, port) || master.container.ports.some((p) => p.hostPort === port));
  return hasPort && !hasOtherSentinels(master) ? master : undefined;
}

type PeerAddress = Pick<PeerReference, 'ip' | 'port'>;

/** On the host's network, the port tells the services of a project apart, by whichever address they know the host. */
function findStoppedOnHostNetwork(
  { ip, port }: PeerAddress,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  if (!reporter.container.usesHostNetwork || mayBeOutsideEngine(ip)) return undefined;
  const server = onlyItem(
    servers.filter(
      (candidate) =>
        candidate.container.usesHostNetwork &&
        listensOnPort(candidate, port) &&
        areInSameComposeProject(candidate.container, reporter.container),
    ),
  );
  return server && server.container.facts.state !== 'running' ? server : undefined;
}

/** The stopped data node of its Compose project that a server means by an address which the engine does not list. */
export function findStoppedComposeService(
  address: PeerAddress,
  reporter: ContainerObservation,
  servers: readonly ContainerObservation[],
): ContainerObservation | undefined {
  const projectServers = neighborsOf(reporter, servers).filter(
    (candidate) =>
      candidate.kind === 'data' && areInSameComposeProject(candidate.container, reporter.container),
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
      areInSameComposeProject(candidate.container, reporter.container),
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
    areInSameComposeProject(candidate.container, reporter.container),
  );
  const hasNoData =
    reporter.currentReply?.kind === 'data'
      ? reporter.currentReply.server.keyCount === 0
      : hasServerCrashed(reporter);
  const isMasterOfSibling = (
    { currentReply: master }: ContainerObservation,
    sibling: ContainerObservation,
  ): boolean => {
    const { currentReply } = sibling;
    if (master?.kind !== 'data' || !currentReply) return false;
    if (currentReply.kind === 'sentinel')
      return currentReply.masterViews.some(
        (view) => view.masterName === masterName && view.masterRunId === master.server.runId,
      );
    const siblingFollowsMaster =
      currentReply.replication.role === 'replica' &&
      shareReplicationHistory({ pollResult: currentReply }, { pollResult: master });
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

const isMaster = (server: ContainerObservation): boolean =>
  server.currentReply?.kind === 'data'
    ? server.currentReply.replication.role === 'master'
    : !server.configuredMaster && !hasReplicaLikeName(server);

const hasReplicas = ({ currentReply }: ContainerObservation): boolean =>
  currentReply?.kind === 'data' &&
  currentReply.replication.role === 'master' &&
  currentReply.replication.replicas.length > 0;

function wasReplicatedBy(
  { currentReply: master }: ContainerObservation,
  { currentReply: replica }: ContainerObservation,
): boolean {
  if (master?.kind !== 'data' || replica?.kind !== 'data') return false;
  const { replicationId, formerHistory: former } = master.replication;
  return [replicationId, former?.id].includes(replica.replication.replicationId);
}

/** Whether a master with a similar name started, with data, only after a replica had lost its own. */
function hasReplacedMaster(master: ContainerObservation, replica: ContainerObservation): boolean {
  if (master.currentReply?.kind !== 'data' || replica.currentReply?.kind !== 'data') return false;
  const { keyCount: keys, uptimeSeconds } = master.currentReply.server;
  const replication = replica.currentReply.replication;
  const linkDownSeconds = (replication.role === 'replica' && replication.linkDownSeconds) || 0;
  // Both servers count whole seconds, and were not queried at the same moment.
  const startedAfterLinkLoss =
    linkDownSeconds > 0 && uptimeSeconds !== undefined && uptimeSeconds <= linkDownSeconds + 2;
  return startedAfterLinkLoss && keys > 0 && serverNameStemOf(master) === serverNameStemOf(replica);
}

/** Container lists do not include subnets; the engine's default ones have 16 bits. */
const isInContainerSubnet = (ip: string, { container: row }: ContainerObservation): boolean =>
  isIpAddress(ip) &&
  row.addresses.some(
    (containerAddress) =>
      containerAddress.gateway !== ip && containerAddress.ip.split('.', 2).join() === ip.split('.', 2).join(),
  );
