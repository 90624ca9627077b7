import { isIpAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { withoutNamespace } from '../../core/model/observed/pod-facts';
import { type PeerReport, peerReportsIn } from '../../core/model/poll-results/peer-reports';
import type { PollResult } from '../../core/model/snapshot';
import { distinctBy } from '../../core/model/util/collections';
import { groupServers, type MissingPeer, type ServerGroup } from '../discovery/grouping/group-servers';
import {
  type AddressObservation,
  type NodeReply,
  serverIdsIn,
  serverKindOfReply,
} from '../discovery/grouping/server-observation';
import type { NamespaceListing } from './api-types';
import { isCandidateAt, type PodServerCandidate } from './candidates';

export interface QueriedPodServer {
  readonly candidate: PodServerCandidate;
  readonly pollResult: PollResult;
  readonly lastReply: NodeReply | undefined;
  readonly usesTls: boolean;
  /** The sentinels that publish hello messages through this server. */
  readonly sentinelHellos?: readonly PeerReport[] | undefined;
}

export const peerReportsOfPod = ({ pollResult, sentinelHellos = [] }: QueriedPodServer): PeerReport[] => [
  ...peerReportsIn(pollResult),
  ...sentinelHellos,
];

/**
 * Groups the servers of a namespace into topologies: by what they say about each other, and by how they were deployed.
 * A peer that no pod has is a member only if it may be outside the namespace.
 */
export function groupPodServers(
  queriedServers: readonly QueriedPodServer[],
  listing: NamespaceListing,
): ServerGroup<AddressObservation>[] {
  const reports = distinctBy(
    queriedServers.flatMap(peerReportsOfPod),
    (report) => `${report.ip}:${report.port}`,
  );
  const hasServer = (deploymentKey: string): boolean =>
    queriedServers.some(({ candidate, lastReply }) => lastReply && candidate.deploymentKey === deploymentKey);
  const observations = queriedServers
    .filter(
      ({ candidate: { isCertainlyServer: isCertain, name, pod, deploymentKey }, pollResult, lastReply }) =>
        lastReply ??
        (isCertain || pollResult.kind === 'notAsked' || (name === pod.name && hasServer(deploymentKey))),
    )
    .map((one) => toPodObservation(one, reports));
  return groupServers(attachOrphanedSentinels(observations)).map((group) => ({
    ...group,
    members: [
      ...group.members,
      ...group.missingPeers
        .filter((peer) => !isDeletedPod(peer, listing, reports))
        .map(toExternalObservation),
    ],
    addressesByMember: currentAddressesOf(group, observations),
  }));
}

function toPodObservation(
  queriedServer: QueriedPodServer,
  reports: readonly PeerReport[],
): AddressObservation {
  const { candidate, pollResult, lastReply, sentinelHellos } = queriedServer;
  const { name, port, pod, deploymentKey, isSentinel } = candidate;
  const currentReply = 'server' in pollResult ? pollResult : undefined;
  const monitorsSeveralMasters = lastReply?.kind === 'sentinel' && lastReply.masterViews.length > 1;
  return {
    id: name,
    name,
    port,
    pod,
    pollResult,
    currentReply,
    lastReply,
    isSeed: true,
    lastTopologyId: undefined,
    ...(sentinelHellos && { sentinelHellos }),
    ...(queriedServer.usesTls && { tls: 'server' }),
    address: { host: pod.ip ?? pod.name, port },
    kind: lastReply ? serverKindOfReply(lastReply) : isSentinel ? 'sentinel' : 'data',
    ids: currentReply ? serverIdsIn(currentReply) : [],
    addresses: [
      ...(pod.ip ? [`${pod.ip}:${port}`] : []),
      ...reports.flatMap((report) =>
        isCandidateAt(candidate, report.ip, report.port) ? `${report.ip}:${report.port}` : [],
      ),
    ],
    explicitGroupKey: monitorsSeveralMasters ? undefined : deploymentKey,
  };
}

/**
 * Sentinels that know only the addresses of deleted pods have nothing in common with their data nodes any more. They
 * belong to the replication that lacks sentinels, if neither could be another.
 */
function attachOrphanedSentinels(observations: readonly AddressObservation[]): readonly AddressObservation[] {
  const groups = groupServers(observations);
  const [orphanedSentinels, ...moreOrphaned] = groups.filter(
    ({ members, missingPeers: missing }) =>
      members.every(({ kind }) => kind === 'sentinel') && missing.every(({ gone }) => gone),
  );
  const [unmonitoredGroup, ...moreUnmonitored] = groups.filter(({ members }) =>
    members.every(({ kind }) => kind === 'data'),
  );
  const groupKey = unmonitoredGroup?.members[0]?.explicitGroupKey;
  if (!orphanedSentinels || !groupKey || moreOrphaned.length + moreUnmonitored.length > 0)
    return observations;
  return observations.map((one) =>
    orphanedSentinels.members.includes(one) ? { ...one, explicitGroupKey: groupKey } : one,
  );
}

/** A peer that is known by its id may be listed at an old address, which another pod may have by now. */
function currentAddressesOf(
  group: ServerGroup<AddressObservation>,
  observations: readonly AddressObservation[],
): ServerGroup['addressesByMember'] {
  return new Map(
    group.members.map((member) => {
      const belongsToOtherPod = (address: string): boolean =>
        observations.some(({ id, addresses }) => id !== member.id && addresses.includes(address));
      return [
        member,
        new Set(
          [...(group.addressesByMember.get(member) ?? [])].filter((address) => !belongsToOtherPod(address)),
        ),
      ];
    }),
  );
}

/** Whether nobody reaches a peer, and its address would have to be that of a pod or Service in this namespace. */
function isDeletedPod(
  { ip, port }: MissingPeer,
  listing: NamespaceListing,
  reports: readonly PeerReport[],
): boolean {
  // The proxy of a service mesh connects from a loopback address.
  if (isLocalhost(ip)) return true;
  if (reports.some((report) => report.isUp && report.ip === ip && report.port === port)) return false;
  // Which ranges the cluster uses is not readable with the rights in one namespace.
  const firstAddressPart = (address = ''): string | undefined => address.split(/[.:]/)[0];
  if (isIpAddress(ip))
    return listing.pods.some(({ status }) => firstAddressPart(status?.podIP) === firstAddressPart(ip));
  return (
    !ip.includes('.') ||
    withoutNamespace(ip, listing.namespace) !== undefined ||
    listing.services.some(({ metadata }) => ip.endsWith(`.${metadata.name}`))
  );
}

function toExternalObservation({ ip, port, kind }: MissingPeer): AddressObservation {
  const name = `${ip}:${port}`;
  return {
    id: name,
    name,
    port,
    kind,
    currentReply: undefined,
    ids: [],
    lastTopologyId: undefined,
    isSeed: false,
    address: { host: ip, port },
    pollResult: { kind: 'notAsked', reason: 'noPod' },
    addresses: [name],
  };
}
