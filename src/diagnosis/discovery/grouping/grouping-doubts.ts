import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import type { GroupingUncertainty } from '../../../core/model/snapshot';
import { onlyItem } from '../../../core/model/util/collections';
import { areInSameComposeProject, haveCommonNetwork } from './container-proximity';
import type { ServerGroup } from './group-servers';
import { hasReplicaLikeName, serverNameStemOf } from './grouping-hints';
import { isLoneClusterNode } from './intended-cluster-peers';
import { type ContainerObservation, replicationStateOf } from './server-observation';

/**
 * Whether a group may be a fragment, and which containers may be the rest. The evidence is too weak to merge them, but
 * a verdict or a repair that ignored them could be wrong.
 */
export function findGroupingUncertainty(
  group: ServerGroup,
  groups: readonly ServerGroup[],
): GroupingUncertainty | undefined {
  if (hasExplicitMembership(group)) return undefined;
  const otherGroups = groups.filter((other) => other !== group && !hasExplicitMembership(other));
  return (
    findMissingClusterPeersDoubt(group, otherGroups) ??
    findMissingMasterDoubt(group, otherGroups) ??
    findMissingSentinelsDoubt(group, otherGroups) ??
    findMissingReplicaDoubt(group, otherGroups)
  );
}

const hasExplicitMembership = ({ members }: ServerGroup): boolean =>
  members.some((s) => s.isCreatedByUs || s.explicitGroupKey !== undefined);

const containerNamesOf = (servers: readonly ContainerObservation[]): string[] =>
  [...new Set(servers.map(({ container: row }) => row.facts.name))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const toGroupingDoubt = (
  about: GroupingUncertainty['kind'],
  servers: readonly ContainerObservation[],
): GroupingUncertainty | undefined =>
  servers.length > 0 ? { kind: about, candidateContainerNames: containerNamesOf(servers) } : undefined;

const shareNetworkOrProject = (a: ContainerObservation, b: ContainerObservation): boolean =>
  haveCommonNetwork(a.container, b.container) || areInSameComposeProject(a.container, b.container);

const isMaster = (s: ContainerObservation): boolean =>
  s.kind === 'data' && replicationStateOf(s)?.role === 'master';

function findMissingClusterPeersDoubt(
  { members }: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingUncertainty | undefined {
  const node = onlyItem(members);
  if (node?.currentReply?.kind !== 'data' || !isLoneClusterNode(node)) return undefined;
  const nearbyNodes = otherGroups
    .flatMap((other) => other.members)
    .filter((s) => s.kind === 'cluster' && shareNetworkOrProject(s, node));
  const loneNodes = nearbyNodes.filter(isLoneClusterNode);
  const similarlyNamedNodes = nearbyNodes.filter((s) => serverNameStemOf(s) === serverNameStemOf(node));
  const containers = containerNamesOf(similarlyNamedNodes.length > 0 ? similarlyNamedNodes : loneNodes);
  return containers.length > 0 || node.currentReply.cluster?.slotsAssigned
    ? { kind: 'cluster', candidateContainerNames: containers }
    : undefined;
}

function findMissingMasterDoubt(
  { members }: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingUncertainty | undefined {
  const replicas = members.filter((s) => s.kind === 'data');
  const isDisconnectedReplica = (s: ContainerObservation): boolean => {
    const replication = replicationStateOf(s);
    return replication?.role === 'replica' && replication.linkStatus === 'down';
  };
  if (!replicas.every(isDisconnectedReplica)) return undefined;
  const couldBeMasterOf = (master: ContainerObservation, replica: ContainerObservation): boolean =>
    master.currentReply !== undefined &&
    replica.currentReply !== undefined &&
    (shareReplicationHistory({ pollResult: master.currentReply }, { pollResult: replica.currentReply }) ||
      (shareNetworkOrProject(master, replica) && serverNameStemOf(master) === serverNameStemOf(replica)));
  const masters = otherGroups.flatMap((other) => other.members).filter(isMaster);
  return toGroupingDoubt(
    'master',
    masters.filter((master) => replicas.some((replica) => couldBeMasterOf(master, replica))),
  );
}

function findMissingSentinelsDoubt(
  group: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingUncertainty | undefined {
  const hasOnlySentinels = ({ members }: ServerGroup): boolean =>
    members.every(({ kind }) => kind === 'sentinel');
  const monitorsSameName = (otherGroup: ServerGroup, otherMember: ContainerObservation): boolean =>
    group.members.some(
      (member) =>
        shareNetworkOrProject(member, otherMember) &&
        group.masterNamesBySentinel
          .get(member)
          ?.some((name) => otherGroup.masterNamesBySentinel.get(otherMember)?.includes(name)),
    );
  const relatedGroups = otherGroups.filter(
    (other) =>
      (hasOnlySentinels(group) || hasOnlySentinels(other)) &&
      other.members.some((s) => !group.members.includes(s) && monitorsSameName(other, s)),
  );
  return toGroupingDoubt(
    'sentinels',
    relatedGroups.flatMap(({ members }) => members),
  );
}

function findMissingReplicaDoubt(
  group: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingUncertainty | undefined {
  const isEmptyAndAlone = ({ members, missingPeers: missing }: ServerGroup): boolean => {
    const currentReply = onlyItem(members)?.currentReply;
    return missing.length === 0 && currentReply?.kind === 'data' && currentReply.server.keyCount === 0;
  };
  const master = onlyItem(group.members.filter(isMaster));
  if (!master) return undefined;
  const projectMasters = otherGroups
    .filter((other) => isEmptyAndAlone(other) || isEmptyAndAlone(group))
    .flatMap(({ members }) => members)
    .filter((s) => isMaster(s) && areInSameComposeProject(s.container, master.container));
  // redis-cache beside redis-queue is common, and nothing is wrong with it.
  // But redis-a and redis-b have one purpose: a single letter only numbers them, as in redis-1 and redis-2.
  const purposeOf = (s: ContainerObservation): string =>
    serverNameStemOf(s).replace(/^(.|secondary|standby|leader|follower)$/, '');
  // A master with replicas or sentinels of its own works either way, so only the empty server gets the warning.
  const likelyPartners = projectMasters.filter(
    (s) =>
      hasReplicaLikeName(s) ||
      (onlyItem(group.members) && (purposeOf(s) === purposeOf(master) || hasReplicaLikeName(master))),
  );
  const doubt = toGroupingDoubt('replica', likelyPartners.length > 0 ? likelyPartners : projectMasters);
  return doubt && likelyPartners.length === 0 ? { ...doubt, isUnlikely: true } : doubt;
}
