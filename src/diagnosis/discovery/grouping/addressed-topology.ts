import { isLocalhost } from '../../../core/model/addresses/addresses';
import {
  bestPeerReport,
  type PeerReport,
  peerReportsIn,
} from '../../../core/model/poll-results/peer-reports';
import { withViewsOfMasters } from '../../../core/model/poll-results/poll-results';
import { countSlots, SLOT_COUNT } from '../../../core/model/slot-ranges';
import type {
  ClusterPeer,
  NodeSnapshot,
  NotAskedReason,
  PollResult,
  TopologySnapshot,
} from '../../../core/model/snapshot';
import { sourceHasAbility } from '../../../core/model/sources';
import { getOrCreate } from '../../../core/model/util/collections';
import type { ServerGroup } from './group-servers';
import { type AddressObservation, serverIdsIn } from './server-observation';

interface AddressTopologyInfo
  extends Pick<TopologySnapshot, 'id' | 'name' | 'origin' | 'mayHaveSentinels' | 'multiServerAddresses'> {
  readonly tls: NodeSnapshot['tls'];
  /** The names under which sentinels monitor its master; undefined: as the group says for each sentinel. */
  readonly monitoredMasterNames?: readonly string[];
}

/** A member, with every `host:port` that stands for it and the current report of its peers. */
interface ServerWithPeerReport extends AddressObservation {
  readonly peerReport: PeerReport | undefined;
  readonly monitoredMasterNames: readonly string[];
}

/** Turns a group of servers that are watched by address or in pods into a topology. */
export function toAddressTopology(
  group: ServerGroup<AddressObservation>,
  { tls, monitoredMasterNames: monitors, mayHaveSentinels: maybeSentinels, ...identity }: AddressTopologyInfo,
): TopologySnapshot {
  const allServers = withPeerReports(group);
  const deadSeeds = findDeadSeeds(allServers);
  const servers = allServers.filter((server) => !deadSeeds.includes(server));
  const isAnyResponding = servers.some(({ currentReply }) => currentReply);
  const peersById = clusterPeersById(servers);
  const firstSlot = ({ slots }: ClusterPeer): number => slots[0]?.[0] ?? Number.MAX_SAFE_INTEGER;
  const masters = [...peersById.values()]
    .filter(({ masterId }) => !masterId)
    .sort((a, b) => firstSlot(a) - firstSlot(b));
  const nodes = servers
    .toSorted(
      (a, b) =>
        Number(roleOf(a) === 'sentinel') - Number(roleOf(b) === 'sentinel') ||
        a.name.localeCompare(b.name, 'en', { numeric: true }),
    )
    .map((server, index): NodeSnapshot => {
      const { lastReply, peerReport, addresses, pod } = server;
      const clusterPeer = peersById.get((lastReply && serverIdsIn(lastReply)[0]) ?? peerReport?.id ?? '');
      const masterNames = monitors ?? server.monitoredMasterNames;
      const usedTls = tls ?? server.tls;
      const intended = roleOf(server);
      const shard = Math.max(
        0,
        masters.findIndex((master) => master.id === (clusterPeer?.masterId ?? clusterPeer?.id)),
      );
      return {
        id: `${identity.id}/${server.name}`,
        name: server.name,
        intendedRole: intended,
        shard: intended === 'sentinel' ? undefined : shard,
        index,
        ...addressUsedByPeers(server, clusterPeer, servers),
        otherAddresses: addresses,
        ...(pod && { pod }),
        ...(intended === 'sentinel' && { monitoredMasterNames: masterNames }),
        ...(usedTls && { tls: usedTls }),
        pollResult: pod
          ? effectivePodPollResultOf(server, masterNames)
          : effectivePollResultOf(server, isAnyResponding),
      };
    });
  const slotCount = countSlots(masters[0]?.slots ?? []);
  // Behind a port forward, a node without slots is more likely one of several than a cluster of its own.
  const isLikelyPartOfLargerCluster =
    servers.length === 1 && (slotCount % SLOT_COUNT > 0 || (slotCount === 0 && !nodes[0]?.host));
  const hasSentinels = nodes.some(({ intendedRole: intended }) => intended === 'sentinel');
  const shape = peersById.size > 0 ? 'cluster' : hasSentinels ? 'sentinel' : 'replication';
  return {
    ...identity,
    shape,
    engineId: '',
    spec: undefined,
    state: 'complete',
    nodes,
    ...(deadSeeds.length > 0 && { unresponsiveAddresses: deadSeeds.map(({ name }) => name) }),
    ...(peersById.size === 1 &&
      isLikelyPartOfLargerCluster &&
      !sourceHasAbility(identity, 'members') && {
        groupingUncertainty: { kind: 'cluster', candidateContainerNames: [] },
      }),
    mayHaveSentinels:
      maybeSentinels &&
      shape === 'replication' &&
      servers.some(({ pollResult }) => pollResult.kind === 'data' && !pollResult.refusedCommand),
    revision: 0,
  };
}

/** The address by which other servers reach a server. The one that we dial may be our end of a tunnel. */
function addressUsedByPeers(
  { pod, address, localAddress, peerReport, currentReply }: ServerWithPeerReport,
  clusterPeer: ClusterPeer | undefined,
  servers: readonly ServerWithPeerReport[],
): Pick<NodeSnapshot, 'host' | 'port'> {
  if (pod) return { host: pod.ip, port: address.port };
  if (peerReport && (peerReport.isUp || !currentReply)) return { host: peerReport.ip, port: peerReport.port };
  const view = currentReply?.kind === 'data' ? currentReply.cluster : undefined;
  const self = view?.peers.find(({ id }) => id === view.myId) ?? clusterPeer;
  // What a cluster node has in common with peers that miss it is in its nodes.conf, and may be outdated.
  if (self?.ip && self.ip !== peerReport?.ip) return { host: self.ip, port: self.port };
  // CLUSTER MEET takes no host names.
  if (!localAddress || localAddress.isDirect)
    return { host: (view && localAddress?.host) || address.host, port: address.port };
  const { host, port } = localAddress;
  if (isLocalhost(address.host)) return { host, port };
  const networkPrefixOf = (ip = ''): string => ip.split(/[.:]/, 2).join();
  const isNetworkInUse = servers.some(({ pollResult }) =>
    peerReportsIn(pollResult).some(({ ip }) => networkPrefixOf(ip) === networkPrefixOf(host)),
  );
  return host && isNetworkInUse ? { host, port } : address;
}

/**
 * Sentinels and cluster nodes list every member. If they reach a member that we do not, then a seed that has never
 * answered is our broken route to that member, and not a further server.
 */
function findDeadSeeds(servers: readonly ServerWithPeerReport[]): ServerWithPeerReport[] {
  const hasCompleteMemberList = servers.some(
    ({ currentReply }) => currentReply?.kind === 'sentinel' || currentReply?.cluster,
  );
  if (
    !hasCompleteMemberList ||
    !servers.some(({ currentReply, peerReport }) => !currentReply && peerReport?.isUp)
  )
    return [];
  return servers.filter(
    ({ isSeed, peerReport, lastReply, pollResult, rejectsOurLogin, pod }) =>
      isSeed &&
      !pod &&
      !peerReport &&
      !lastReply &&
      !rejectsOurLogin &&
      pollResult.kind === 'unreachable' &&
      pollResult.reason !== 'trust',
  );
}

/** Every `host:port` that stands for a member: where it answered, and what the others call it. */
export function memberAddressesOf(
  member: AddressObservation,
  { addressesByMember: addresses, memberByDuplicate }: ServerGroup<AddressObservation>,
): string[] {
  const observations = [
    member,
    ...[...memberByDuplicate].flatMap(([other, server]) => (server === member ? other : [])),
  ];
  // A virtual address moves with the master.
  const hasMoved = (address: string): boolean =>
    address !== member.name &&
    [...addresses].some(([other, otherAddresses]) => other !== member && otherAddresses.has(address));
  const observedAddresses = observations
    .flatMap((observation) => observation.addresses)
    .filter((address) => !hasMoved(address));
  return [...new Set([...observedAddresses, ...(addresses.get(member) ?? [])])];
}

function withPeerReports(group: ServerGroup<AddressObservation>): ServerWithPeerReport[] {
  const servers = group.members.map((member) => ({
    ...member,
    addresses: memberAddressesOf(member, group),
    monitoredMasterNames: group.masterNamesBySentinel.get(member) ?? [],
  }));
  const serversById = new Map(servers.flatMap((s) => s.ids.map((id) => [id, s] as const)));
  const serversByAddress = new Map(
    servers.flatMap((s) => s.addresses.map((address) => [address, s] as const)),
  );
  const reportsByServer = new Map<AddressObservation, PeerReport[]>();
  for (const { pollResult, sentinelHellos = [] } of servers)
    for (const report of [...peerReportsIn(pollResult), ...sentinelHellos]) {
      const server = serversById.get(report.id ?? '') ?? serversByAddress.get(`${report.ip}:${report.port}`);
      if (server) getOrCreate(reportsByServer, server, () => []).push(report);
    }
  return servers.map((server) => ({
    ...server,
    peerReport: bestPeerReport(reportsByServer.get(server) ?? []),
  }));
}

/** A line of CLUSTER NODES for each id, from a server that answers if there is one. */
function clusterPeersById(servers: readonly ServerWithPeerReport[]): ReadonlyMap<string, ClusterPeer> {
  const answeringServers = servers.filter(({ currentReply }) => currentReply);
  const peers = (answeringServers.length > 0 ? answeringServers : servers).flatMap(
    ({ lastReply }) => (lastReply?.kind === 'data' && lastReply.cluster?.peers) || [],
  );
  return new Map(peers.map((peer) => [peer.id, peer]));
}

function roleOf({ currentReply, lastReply, peerReport }: ServerWithPeerReport): NodeSnapshot['intendedRole'] {
  const selfReportedRole =
    lastReply && (lastReply.kind === 'sentinel' ? 'sentinel' : lastReply.replication.role);
  return (currentReply ? selfReportedRole : (peerReport?.role ?? selfReportedRole)) ?? 'replica';
}

/** A server that we cannot query counts as unreachable only if its peers do not reach it either. */
function effectivePollResultOf(
  { pollResult, peerReport, lacksPasswordConsent }: ServerWithPeerReport,
  isAnyResponding: boolean,
): PollResult {
  if (pollResult.kind !== 'unreachable' || pollResult.failure) return pollResult;
  const notAsked = (reason: NotAskedReason): PollResult => ({
    kind: 'notAsked',
    reason,
    cause: pollResult.cause,
  });
  if (pollResult.reason === 'auth') return notAsked(lacksPasswordConsent ? 'noConsent' : 'noLogin');
  if (pollResult.reason === 'trust') return notAsked('untrusted');
  const isCausedByServer =
    ['timeout', 'loading'].includes(pollResult.reason) || /^(BUSY|ERR max)/.test(pollResult.cause);
  return !isCausedByServer && (peerReport?.isUp || !isAnyResponding) ? notAsked('outOfReach') : pollResult;
}

/** A port forward ends at the pod's loopback address, where a server that its peers reach need not listen. */
function effectivePodPollResultOf(
  { pollResult, peerReport, pod }: ServerWithPeerReport,
  monitors: readonly string[],
): PollResult {
  if (pollResult.kind === 'sentinel')
    return pollResult.masterViews.length > 1 ? withViewsOfMasters(pollResult, monitors) : pollResult;
  const isRefusedInRunningPod =
    pollResult.kind === 'unreachable' && pollResult.reason === 'refused' && pod?.state === 'running';
  return isRefusedInRunningPod && peerReport?.isUp
    ? { kind: 'notAsked', reason: 'outOfReach', cause: pollResult.cause }
    : pollResult;
}
