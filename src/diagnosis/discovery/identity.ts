import { createHash } from 'node:crypto';
import { projectOf, serviceOf } from '../../core/model/compose-labels';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { groupBy, only } from '../../core/model/util/collections';
import type { Group } from './grouping/group-servers';
import type { ServerRecord } from './grouping/sighting';

/**
 * Assigns ids that are the same in every window and after containers restart. An id is derived from a cluster's
 * smallest node id, or else from the data nodes' first container name, and from the engine, since another engine may
 * have containers with the same names. Within a window, a group keeps the id that most of its members had before.
 * @param engine the engine's id
 */
export function identify(
  groups: readonly Group[],
  engine: string,
): ReadonlyMap<Group, Pick<TopologySnapshot, 'id' | 'name'>> {
  const plainNames = groups.map(plainName);
  const taken = new Set<string>();
  const bySize = [...groups].sort((a, b) => b.members.length - a.members.length);
  return new Map(
    bySize.map((group) => {
      const fresh = newId(withoutContested(group, groups), engine);
      const wanted = [...formerIds(group), fresh];
      const id = wanted.find((one) => !taken.has(one)) ?? `${fresh}-${taken.size}`;
      taken.add(id);
      const name = plainName(group);
      const isShared = plainNames.filter((other) => other === name).length > 1;
      return [group, { id, name: isShared ? `${name} (${distinction(group)})` : name }];
    }),
  );
}

/**
 * The former ids of at least half of the members, most common first. Sentinels count only if there are no data nodes,
 * or to break a tie, as they may belong to several topologies.
 */
function formerIds({ members }: Group): string[] {
  const known = placed(members).flatMap((s) => s.before ?? []);
  const withSentinels = ([id]: string[]): number => members.filter(({ before }) => before === id).length;
  return groupBy(known, (id) => id)
    .filter((votes) => votes.length * 2 >= known.length)
    .sort((a, b) => b.length - a.length || withSentinels(b) - withSentinels(a) || a[0].localeCompare(b[0]))
    .map(([id]) => id);
}

/** A replica that the sentinels of another topology claim too changes sides every few seconds. */
function withoutContested(group: Group, groups: readonly Group[]): Group {
  const viewsOf = ({ members }: Group) =>
    members.flatMap(({ told }) => (told?.kind === 'sentinel' ? told.views : []));
  const own = new Set(viewsOf(group).map(({ masterRunId }) => masterRunId));
  const claimed = groups
    .flatMap(viewsOf)
    .filter(({ masterRunId }) => !own.has(masterRunId))
    .flatMap(({ replicas }) => replicas.map(({ runId }) => runId));
  const members = group.members.filter(
    ({ told }) => told?.kind !== 'data' || !claimed.includes(told.server.runId),
  );
  return own.size > 0 && members.length > 0 ? { ...group, members } : group;
}

function newId({ members, missing }: Group, engine: string): string {
  const nodeIds = members.flatMap(({ told }) =>
    told?.kind === 'data' && told.cluster
      ? told.cluster.peers.flatMap((p) => (p.flags.includes('handshake') ? [] : p.id))
      : [],
  );
  const [first] = placed(members)
    .map((s) => s.id)
    .sort();
  const anchor = nodeIds.sort()[0] ?? first ?? missing.map((g) => `${g.ip}:${g.port}`).sort()[0] ?? '';
  return `found-${createHash('sha256').update(`${engine} ${anchor}`).digest('hex').slice(0, 12)}`;
}

/** The members that identify a topology: its data nodes, or its sentinels if there are none. */
function placed(members: readonly ServerRecord[]): readonly ServerRecord[] {
  const found = members.filter((s) => !s.ours);
  const data = found.filter((s) => s.kind !== 'sentinel');
  return data.length > 0 ? data : found;
}

/** The Compose project's name, or else the common prefix of the container names. */
function plainName({ members }: Group): string {
  const own = placed(members);
  const project = only([...new Set(own.map((s) => projectOf(s.row)))]);
  if (project) return project;
  const names = [...new Set(own.map((s) => s.row.facts.name))].sort();
  const [first = '', ...others] = names;
  if (others.length === 0) return first;
  return commonBeginning(names) || leader(own)?.name || first;
}

/** Distinguishes a group from another with the same name, by its service or its first member. */
function distinction({ members }: Group): string {
  const own = placed(members);
  return only([...new Set(own.map((s) => serviceOf(s.row)))]) || leader(own)?.name || '';
}

/** The common prefix of all names, up to a word boundary. Empty if it is too short to be useful. */
function commonBeginning(names: readonly string[]): string {
  const [first = '', ...others] = names;
  let length = first.length;
  for (const name of others) while (!name.startsWith(first.slice(0, length))) length--;
  const whole = names.every((n) => n.length === length || /[-_.]/.test(n[length] ?? ''));
  const beginning = whole ? first.slice(0, length) : first.slice(0, length).replace(/[^-_.]*$/, '');
  const name = beginning.replace(/[-_.]+$/, '');
  return name.length >= 3 ? name : '';
}

/** The member that the group is named after: the first by name, so that a failover does not rename the group. */
function leader(members: readonly ServerRecord[]): ServerRecord | undefined {
  return [...members].sort((a, b) => a.id.localeCompare(b.id))[0];
}
