import { shareReplicationHistory } from '../../../core/model/copies/compare-replies';
import type { GroupingDoubt } from '../../../core/model/snapshot';
import { onlyItem } from '../../../core/model/util/collections';
import { areInSameProject, shareNetwork } from './container-proximity';
import type { ServerGroup } from './group-servers';
import { hasReplicaName, isLoneClusterNode, nameStemOf } from './intended-peers';
import { type ContainerObservation, replicationStateOf } from './server-observation';

/**
 * Whether a group may be a fragment, and which containers may be the rest. The evidence is too weak to merge them, but
 * a verdict or a repair that ignored them could be wrong.
 */
export function doubtAbout(group: ServerGroup, groups: readonly ServerGroup[]): GroupingDoubt | undefined {
  if (hasFixedMembers(group)) return undefined;
  const otherGroups = groups.filter((other) => other !== group && !hasFixedMembers(other));
  return (
    doubtAboutCluster(group, otherGroups) ??
    doubtAboutMaster(group, otherGroups) ??
    doubtAboutSentinels(group, otherGroups) ??
    doubtAboutReplica(group, otherGroups)
  );
}

const hasFixedMembers = ({ members }: ServerGroup): boolean =>
  members.some((s) => s.isCreatedByUs || s.explicitGroupKey !== undefined);

const containerNamesOf = (servers: readonly ContainerObservation[]): string[] =>
  [...new Set(servers.map(({ row }) => row.facts.name))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const toDoubt = (
  about: GroupingDoubt['about'],
  servers: readonly ContainerObservation[],
): GroupingDoubt | undefined =>
  servers.length > 0 ? { about, containers: containerNamesOf(servers) } : undefined;

const shareNetworkOrProject = (a: ContainerObservation, b: ContainerObservation): boolean =>
  shareNetwork(a.row, b.row) || areInSameProject(a.row, b.row);

const isMaster = (s: ContainerObservation): boolean =>
  s.kind === 'data' && replicationStateOf(s)?.role === 'master';

function doubtAboutCluster(
  { members }: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingDoubt | undefined {
  const node = onlyItem(members);
  if (node?.liveAnswer?.kind !== 'data' || !isLoneClusterNode(node)) return undefined;
  const nearbyNodes = otherGroups
    .flatMap((other) => other.members)
    .filter((s) => s.kind === 'cluster' && shareNetworkOrProject(s, node));
  const loneNodes = nearbyNodes.filter(isLoneClusterNode);
  const related = nearbyNodes.filter((s) => nameStemOf(s) === nameStemOf(node));
  const containers = containerNamesOf(related.length > 0 ? related : loneNodes);
  return containers.length > 0 || node.liveAnswer.cluster?.slotsAssigned
    ? { about: 'cluster', containers }
    : undefined;
}

function doubtAboutMaster(
  { members }: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingDoubt | undefined {
  const replicas = members.filter((s) => s.kind === 'data');
  const isOrphan = (s: ContainerObservation): boolean => {
    const history = replicationStateOf(s);
    return history?.role === 'replica' && history.link === 'down';
  };
  if (!replicas.every(isOrphan)) return undefined;
  const couldBeMasterOf = (master: ContainerObservation, replica: ContainerObservation): boolean =>
    master.liveAnswer !== undefined &&
    replica.liveAnswer !== undefined &&
    (shareReplicationHistory({ answer: master.liveAnswer }, { answer: replica.liveAnswer }) ||
      (shareNetworkOrProject(master, replica) && nameStemOf(master) === nameStemOf(replica)));
  const masters = otherGroups.flatMap((other) => other.members).filter(isMaster);
  return toDoubt(
    'master',
    masters.filter((master) => replicas.some((replica) => couldBeMasterOf(master, replica))),
  );
}

function doubtAboutSentinels(
  group: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingDoubt | undefined {
  const hasOnlySentinels = ({ members }: ServerGroup): boolean =>
    members.every(({ kind }) => kind === 'sentinel');
  const monitorsSameName = (otherGroup: ServerGroup, otherMember: ContainerObservation): boolean =>
    group.members.some(
      (member) =>
        shareNetworkOrProject(member, otherMember) &&
        group.monitoredNames
          .get(member)
          ?.some((name) => otherGroup.monitoredNames.get(otherMember)?.includes(name)),
    );
  const related = otherGroups.filter(
    (other) =>
      (hasOnlySentinels(group) || hasOnlySentinels(other)) &&
      other.members.some((s) => !group.members.includes(s) && monitorsSameName(other, s)),
  );
  return toDoubt(
    'sentinels',
    related.flatMap(({ members }) => members),
  );
}

function doubtAboutReplica(
  group: ServerGroup,
  otherGroups: readonly ServerGroup[],
): GroupingDoubt | undefined {
  const isEmptyAndAlone = ({ members, missing }: ServerGroup): boolean => {
    const liveAnswer = onlyItem(members)?.liveAnswer;
    return missing.length === 0 && liveAnswer?.kind === 'data' && liveAnswer.server.keys === 0;
  };
  const master = onlyItem(group.members.filter(isMaster));
  if (!master) return undefined;
  const projectMasters = otherGroups
    .filter((other) => isEmptyAndAlone(other) || isEmptyAndAlone(group))
    .flatMap(({ members }) => members)
    .filter((s) => isMaster(s) && areInSameProject(s.row, master.row));
  // redis-cache beside redis-queue is common, and nothing is wrong with it.
  // But redis-a and redis-b have one purpose: a single letter only numbers them, as in redis-1 and redis-2.
  const purposeOf = (s: ContainerObservation): string =>
    nameStemOf(s).replace(/^(.|secondary|standby|leader|follower)$/, '');
  // A master with replicas or sentinels of its own works either way, so only the empty server gets the warning.
  const likelyPartners = projectMasters.filter(
    (s) =>
      hasReplicaName(s) ||
      (onlyItem(group.members) && (purposeOf(s) === purposeOf(master) || hasReplicaName(master))),
  );
  const doubt = toDoubt('replica', likelyPartners.length > 0 ? likelyPartners : projectMasters);
  return doubt && likelyPartners.length === 0 ? { ...doubt, isUnlikely: true } : doubt;
}
