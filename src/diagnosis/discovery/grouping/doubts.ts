import { shareHistory } from '../../../core/model/copies/compare-replies';
import type { Doubt } from '../../../core/model/snapshot';
import { only } from '../../../core/model/util/collections';
import { inOneProject, shareNetwork } from './compose';
import type { Group } from './group-servers';
import { familyOf, isLoneClusterNode, isNamedReplica } from './intent';
import { historyOf, type ServerRecord } from './sighting';

/**
 * Whether a group may be a fragment, and which containers may be the rest. Too little speaks for joining them, but a
 * verdict or a repair that ignored them could be wrong.
 */
export function doubtAbout(group: Group, groups: readonly Group[]): Doubt | undefined {
  if (isSettled(group)) return undefined;
  const others = groups.filter((other) => other !== group && !isSettled(other));
  return (
    aboutCluster(group, others) ??
    aboutMaster(group, others) ??
    aboutSentinels(group, others) ??
    aboutReplica(group, others)
  );
}

const isSettled = ({ members }: Group): boolean => members.some((s) => s.ours || s.together !== undefined);

const containersOf = (servers: readonly ServerRecord[]): string[] =>
  [...new Set(servers.map(({ row }) => row.facts.name))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );

const doubt = (about: Doubt['about'], servers: readonly ServerRecord[]): Doubt | undefined =>
  servers.length > 0 ? { about, containers: containersOf(servers) } : undefined;

const areNear = (a: ServerRecord, b: ServerRecord): boolean =>
  shareNetwork(a.row, b.row) || inOneProject(a.row, b.row);

const isMaster = (s: ServerRecord): boolean => s.kind === 'data' && historyOf(s)?.role === 'master';

function aboutCluster({ members }: Group, others: readonly Group[]): Doubt | undefined {
  const node = only(members);
  if (node?.told?.kind !== 'data' || !isLoneClusterNode(node)) return undefined;
  const near = others
    .flatMap((other) => other.members)
    .filter((s) => s.kind === 'cluster' && areNear(s, node));
  const lone = near.filter(isLoneClusterNode);
  const related = near.filter((s) => familyOf(s) === familyOf(node));
  const containers = containersOf(related.length > 0 ? related : lone);
  return containers.length > 0 || node.told.cluster?.slotsAssigned
    ? { about: 'cluster', containers }
    : undefined;
}

function aboutMaster({ members }: Group, others: readonly Group[]): Doubt | undefined {
  const replicas = members.filter((s) => s.kind === 'data');
  const isOrphan = (s: ServerRecord): boolean => {
    const history = historyOf(s);
    return history?.role === 'replica' && history.link === 'down';
  };
  if (!replicas.every(isOrphan)) return undefined;
  const fits = (master: ServerRecord, replica: ServerRecord): boolean =>
    master.told !== undefined &&
    replica.told !== undefined &&
    (shareHistory({ answer: master.told }, { answer: replica.told }) ||
      (areNear(master, replica) && familyOf(master) === familyOf(replica)));
  const masters = others.flatMap((other) => other.members).filter(isMaster);
  return doubt(
    'master',
    masters.filter((master) => replicas.some((replica) => fits(master, replica))),
  );
}

function aboutSentinels(group: Group, others: readonly Group[]): Doubt | undefined {
  const isLost = ({ members }: Group): boolean => members.every(({ kind }) => kind === 'sentinel');
  const areAlike = (other: Group, theirs: ServerRecord): boolean =>
    group.members.some(
      (own) =>
        areNear(own, theirs) &&
        group.monitors.get(own)?.some((name) => other.monitors.get(theirs)?.includes(name)),
    );
  const related = others.filter(
    (other) =>
      (isLost(group) || isLost(other)) &&
      other.members.some((s) => !group.members.includes(s) && areAlike(other, s)),
  );
  return doubt(
    'sentinels',
    related.flatMap(({ members }) => members),
  );
}

function aboutReplica(group: Group, others: readonly Group[]): Doubt | undefined {
  const isEmptyAndAlone = ({ members, missing }: Group): boolean => {
    const told = only(members)?.told;
    return missing.length === 0 && told?.kind === 'data' && told.server.keys === 0;
  };
  const master = only(group.members.filter(isMaster));
  if (!master) return undefined;
  const beside = others
    .filter((other) => isEmptyAndAlone(other) || isEmptyAndAlone(group))
    .flatMap(({ members }) => members)
    .filter((s) => isMaster(s) && inOneProject(s.row, master.row));
  // redis-cache beside redis-queue is common, and nothing is wrong with it.
  // But redis-a and redis-b have one purpose: a single letter only numbers them, as in redis-1 and redis-2.
  const purposeOf = (s: ServerRecord): string =>
    familyOf(s).replace(/^(.|secondary|standby|leader|follower)$/, '');
  // A master with replicas or sentinels of its own works either way, so the warning is left to the empty one.
  const likely = beside.filter(
    (s) =>
      isNamedReplica(s) ||
      (only(group.members) && (purposeOf(s) === purposeOf(master) || isNamedReplica(master))),
  );
  const found = doubt('replica', likely.length > 0 ? likely : beside);
  return found && likely.length === 0 ? { ...found, isUnlikely: true } : found;
}
