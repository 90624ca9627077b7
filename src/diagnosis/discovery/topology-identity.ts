import { createHash } from 'node:crypto';
import { composeProjectOf, composeServiceOf } from '../../core/model/compose-labels';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { groupBy, onlyItem } from '../../core/model/util/collections';
import type { ServerGroup } from './grouping/group-servers';
import type { ContainerObservation } from './grouping/server-observation';

/**
 * Assigns ids that are the same in every window and after containers restart. An id is derived from a cluster's
 * smallest node id, or else from the data nodes' first container name, and from the engine, since another engine may
 * have containers with the same names. Within a window, a group keeps the id that most of its members had before.
 */
export function assignTopologyIdsAndNames(
  groups: readonly ServerGroup[],
  engineId: string,
): ReadonlyMap<ServerGroup, Pick<TopologySnapshot, 'id' | 'name'>> {
  const baseNames = groups.map(baseNameOf);
  const takenIds = new Set<string>();
  const groupsBySize = [...groups].sort((a, b) => b.members.length - a.members.length);
  return new Map(
    groupsBySize.map((group) => {
      const derivedId = deriveId(withoutContestedReplicas(group, groups), engineId);
      const candidateIds = [...formerTopologyIds(group), derivedId];
      const id = candidateIds.find((one) => !takenIds.has(one)) ?? `${derivedId}-${takenIds.size}`;
      takenIds.add(id);
      const name = baseNameOf(group);
      const isNameShared = baseNames.filter((other) => other === name).length > 1;
      return [group, { id, name: isNameShared ? `${name} (${distinguishingSuffixOf(group)})` : name }];
    }),
  );
}

/**
 * The former ids of at least half of the members, most common first. Sentinels count only if there are no data nodes,
 * or to break a tie, as they may belong to several topologies.
 */
function formerTopologyIds({ members }: ServerGroup): string[] {
  const previousIds = identifyingMembers(members).flatMap((s) => s.lastTopologyId ?? []);
  const countWithSentinels = ([id]: string[]): number =>
    members.filter(({ lastTopologyId }) => lastTopologyId === id).length;
  return groupBy(previousIds, (id) => id)
    .filter((votes) => votes.length * 2 >= previousIds.length)
    .sort(
      (a, b) =>
        b.length - a.length || countWithSentinels(b) - countWithSentinels(a) || a[0].localeCompare(b[0]),
    )
    .map(([id]) => id);
}

/** A replica that the sentinels of another topology claim too changes sides every few seconds. */
function withoutContestedReplicas(group: ServerGroup, groups: readonly ServerGroup[]): ServerGroup {
  const viewsOf = ({ members }: ServerGroup) =>
    members.flatMap(({ currentReply }) =>
      currentReply?.kind === 'sentinel' ? currentReply.masterViews : [],
    );
  const groupMasterRunIds = new Set(viewsOf(group).map(({ masterRunId }) => masterRunId));
  const contestedRunIds = groups
    .flatMap(viewsOf)
    .filter(({ masterRunId }) => !groupMasterRunIds.has(masterRunId))
    .flatMap(({ replicas }) => replicas.map(({ runId }) => runId));
  const members = group.members.filter(
    ({ currentReply }) =>
      currentReply?.kind !== 'data' || !contestedRunIds.includes(currentReply.server.runId),
  );
  return groupMasterRunIds.size > 0 && members.length > 0 ? { ...group, members } : group;
}

function deriveId({ members, missingPeers: missing }: ServerGroup, engineId: string): string {
  const nodeIds = members.flatMap(({ currentReply }) =>
    currentReply?.kind === 'data' && currentReply.cluster
      ? currentReply.cluster.peers.flatMap((p) => (p.flags.includes('handshake') ? [] : p.id))
      : [],
  );
  const [firstServerId] = identifyingMembers(members)
    .map((s) => s.id)
    .sort();
  const hashInput =
    nodeIds.sort()[0] ?? firstServerId ?? missing.map((g) => `${g.ip}:${g.port}`).sort()[0] ?? '';
  return `found-${createHash('sha256').update(`${engineId} ${hashInput}`).digest('hex').slice(0, 12)}`;
}

/** The members that identify a topology: its data nodes, or its sentinels if there are none. */
function identifyingMembers(members: readonly ContainerObservation[]): readonly ContainerObservation[] {
  const discovered = members.filter((s) => !s.isCreatedByUs);
  const dataNodes = discovered.filter((s) => s.kind !== 'sentinel');
  return dataNodes.length > 0 ? dataNodes : discovered;
}

/** The Compose project's name, or else the common prefix of the container names. */
function baseNameOf({ members }: ServerGroup): string {
  const servers = identifyingMembers(members);
  const project = onlyItem([...new Set(servers.map((s) => composeProjectOf(s.container)))]);
  if (project) return project;
  const names = [...new Set(servers.map((s) => s.container.facts.name))].sort();
  const [first = '', ...others] = names;
  if (others.length === 0) return first;
  return commonNamePrefix(names) || firstByName(servers)?.name || first;
}

/** Distinguishes a group from another with the same name, by its service or its first member. */
function distinguishingSuffixOf({ members }: ServerGroup): string {
  const servers = identifyingMembers(members);
  return (
    onlyItem([...new Set(servers.map((s) => composeServiceOf(s.container)))]) ||
    firstByName(servers)?.name ||
    ''
  );
}

/** The common prefix of all names, up to a word boundary. Empty if it is too short to be useful. */
function commonNamePrefix(names: readonly string[]): string {
  const [first = '', ...others] = names;
  let length = first.length;
  for (const name of others) while (!name.startsWith(first.slice(0, length))) length--;
  const endsAtWordBoundary = names.every((n) => n.length === length || /[-_.]/.test(n[length] ?? ''));
  const prefix = endsAtWordBoundary ? first.slice(0, length) : first.slice(0, length).replace(/[^-_.]*$/, '');
  const name = prefix.replace(/[-_.]+$/, '');
  return name.length >= 3 ? name : '';
}

/** The member that the group is named after: the first by name, so that a failover does not rename the group. */
function firstByName(members: readonly ContainerObservation[]): ContainerObservation | undefined {
  return [...members].sort((a, b) => a.id.localeCompare(b.id))[0];
}
