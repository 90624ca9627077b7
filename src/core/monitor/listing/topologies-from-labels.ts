import { type ContainerRow, isDouble } from '../../docker/containers/container-row';
import type { NodeLabels, TopologyLabels } from '../../docker/labels';
import { unaskedAnswer } from '../../model/answers/node-answers';
import { type AppliedRecord, recordedSpec } from '../../model/observed/applied-record';
import { specNow } from '../../model/sizes';
import type {
  ContainerFacts,
  JoiningNode,
  MissingParts,
  NodeSnapshot,
  TemporaryState,
  TopologySnapshot,
} from '../../model/snapshot';
import { nodeCount, type Shape, type Spec } from '../../model/spec';
import { missingNode } from '../../stored/node-volumes';
import type { Gaps } from './known-remains';

type LabeledRow = ContainerRow & { readonly labels: NodeLabels };

interface ListingContext {
  readonly previous: ReadonlyMap<string, TopologySnapshot>;
  /** Topologies that were verified to be ready when they were created. */
  readonly complete: ReadonlySet<string>;
  /** Topologies being created by this window. */
  readonly making: ReadonlySet<string>;
  /** Ids of containers that were added later and verified to have joined. */
  readonly joined: ReadonlySet<string>;
  /** Additions in progress in this window. */
  readonly adding: ReadonlySet<string>;
  /** Whether the topology or addition that a container was created for is known to have been abandoned. */
  readonly isAbandoned: (labels: NodeLabels) => boolean;
  readonly engine: string;
  /** Machines of a Swarm whose containers are unknown. */
  readonly unseenMachines: readonly string[];
  /** ms since 1970. */
  readonly now: number;
  /** Topologies that still have networks or volumes. Without containers, that is all that is left of them. */
  readonly remains: readonly TopologyLabels[];
  /** What was removed from topologies, by id. */
  readonly gaps?: ReadonlyMap<string, Gaps>;
  /** The specs of topologies that were changed since their creation, by id. */
  readonly applied?: ReadonlyMap<string, AppliedRecord>;
  /** Whether the holder of a lease has not been seen to end. */
  readonly isAtWork?: (creator: string | undefined) => boolean;
  /** The topologies that belong to runs, by id. */
  readonly temporary?: ReadonlyMap<string, { readonly state: TemporaryState }>;
}

/**
 * Builds the topologies from the containers' labels. A node keeps its previous answer while the same container is
 * running; a stopped node has none.
 */
export function topologiesOf(rows: readonly ContainerRow[], context: ListingContext): TopologySnapshot[] {
  const labeled = rows.flatMap((row): LabeledRow[] => (row.labels ? [{ ...row, labels: row.labels }] : []));
  const families = Map.groupBy(labeled, ({ labels }) => labels.topology);
  // Not every volume of a topology names its file.
  const remains = new Map(
    [...context.remains, ...context.remains.filter((r) => r.file)].map((r) => [r.topology, r]),
  );
  const bare = [...remains.values()].filter(
    (r) => !families.has(r.topology) && !context.making.has(r.topology),
  );
  return [
    ...[...families].map(([id, family]) => topologyOf(id, withoutDoubles(family), context)),
    ...bare.map((r) => bareTopology(r, context)),
  ].map((topology) => {
    const temporary = context.temporary?.get(topology.id)?.state;
    return temporary ? { ...topology, temporary } : topology;
  });
}

/**
 * Drops duplicate containers of a node. They exist while a container is being recreated, and remain if that was
 * interrupted.
 */
const withoutDoubles = (family: readonly LabeledRow[]): LabeledRow[] =>
  family.filter((row) => !isDouble(row, family));

function topologyOf(id: string, family: readonly LabeledRow[], context: ListingContext): TopologySnapshot {
  const previous = context.previous.get(id);
  const { members, joining } = byMembership(family, context.joined);
  const [first] = members;
  const { shape, spec } = whatItIs(members, context.complete.has(id));
  const state = context.making.has(id)
    ? 'creating'
    : context.complete.has(id)
      ? 'complete'
      : members.some(({ labels }) => !context.isAbandoned(labels))
        ? 'creating'
        : spec && members.length >= nodeCount(spec)
          ? 'incomplete'
          : 'partial';
  const isMissingSome = state === 'complete' && members.length < createdCount(members);
  const record = context.applied?.get(id);
  const names = members.map(({ labels }) => labels.node);
  const missing = state === 'creating' ? undefined : missingParts(id, joining, context);
  return {
    id,
    name: first?.labels.name ?? joining[0]?.labels.name ?? id,
    origin: 'created',
    shape: shape ?? 'replication',
    engine: context.engine,
    file: family.find(({ labels }) => labels.file)?.labels.file,
    spec: spec && record ? recordedSpec(spec, names, record) : spec,
    ...(record?.unfinished && { unfinishedChange: record.unfinished }),
    ...(context.isAtWork?.(record?.unfinished?.creator) && { isBeingChanged: true }),
    state,
    nodes: members.map((row) => nodeOf(id, row, context)),
    ...(missing && { missing }),
    ...(isMissingSome && context.unseenMachines.length > 0 && { unseenMachines: context.unseenMachines }),
    ...(joining.length === 0 ? {} : { joining: joining.map((row) => joiningNode(id, row, context)) }),
    revision: (previous?.revision ?? 0) + 1,
  };
}

/** Nodes that are being added or removed have volumes without containers too, but are not missing. */
function missingParts(
  id: string,
  joining: readonly LabeledRow[],
  { gaps, adding, applied }: ListingContext,
): MissingParts | undefined {
  const { volumes = [], network = false, holder = false } = gaps?.get(id) ?? {};
  const unfinished = new Set([...adding, ...joining.map(({ labels }) => labels.addition)]);
  const leaving = applied?.get(id)?.unfinished?.leaving ?? [];
  const nodes = volumes
    .filter(({ addition, volume }) => !unfinished.has(addition) && !leaving.includes(volume))
    .sort((a, b) => a.volume.localeCompare(b.volume, 'en', { numeric: true }))
    .map(missingNode);
  return nodes.length > 0 || network || holder ? { nodes, network, holder } : undefined;
}

/** How many nodes were created for a topology, including those that were removed from it later. */
function createdCount(members: readonly LabeledRow[]): number {
  const groups = new Map(members.map(({ labels }) => [labels.addition, labels.nodes]));
  return [...groups.values()].reduce((sum, nodes) => sum + nodes, 0);
}

/** What remains if all containers were removed, or if a window crashed before creating the first. */
function bareTopology({ topology, name, file }: TopologyLabels, context: ListingContext): TopologySnapshot {
  const revision = (context.previous.get(topology)?.revision ?? 0) + 1;
  const missing = missingParts(topology, [], context);
  const labeled = context.gaps?.get(topology)?.volumes.flatMap(({ labels }) => (labels ? [{ labels }] : []));
  const spec = context.applied?.get(topology)?.spec ?? whatItIs(labeled ?? [], true).spec;
  return {
    id: topology,
    name,
    origin: 'created',
    shape: spec?.shape ?? 'replication',
    engine: context.engine,
    file,
    spec,
    state: 'partial',
    nodes: [],
    ...(missing && { missing }),
    revision,
  };
}

/** A node that was added but not yet verified to have joined. */
function joiningNode(topology: string, row: LabeledRow, context: ListingContext): JoiningNode {
  const { labels, facts } = row;
  const addition = labels.addition ?? '';
  const atWork = context.adding.has(addition) || !context.isAbandoned(labels);
  return {
    ...placeOf(topology, row),
    container: facts,
    addition,
    planned: labels.nodes,
    state: atWork ? 'joining' : 'abandoned',
  };
}

function nodeOf(topology: string, row: LabeledRow, { previous, now }: ListingContext): NodeSnapshot {
  const place = placeOf(topology, row);
  const before = previous.get(topology)?.nodes.find((n) => n.id === place.id);
  const isSame = before?.container?.id === row.facts.id && before.container.state === 'running';
  const answer =
    unaskedAnswer(row.facts, before?.answer, now) ?? (isSame ? before.answer : { kind: 'pending' });
  return { ...place, container: row.facts, answer };
}

const placeOf = (topology: string, { labels }: LabeledRow) => ({
  id: `${topology}/${labels.node}`,
  name: labels.node,
  intended: labels.role,
  shard: labels.shard,
  index: labels.index,
  port: labels.port,
});

export interface LabeledNode {
  readonly facts: Pick<ContainerFacts, 'id' | 'name'>;
  readonly labels: NodeLabels;
}

/**
 * Separates a topology's members from nodes that have not joined yet. An added node is a member once the marker in its
 * own volume confirms that it joined. Both lists are sorted by index.
 */
export function byMembership<T extends LabeledNode>(
  family: readonly T[],
  joined: ReadonlySet<string>,
): { members: T[]; joining: T[] } {
  const sorted = [...family].sort((a, b) => a.labels.index - b.labels.index);
  const isMember = ({ labels, facts }: T) => labels.addition === undefined || joined.has(facts.id);
  return { members: sorted.filter(isMember), joining: sorted.filter((one) => !isMember(one)) };
}

/**
 * A topology's current shape and spec. Labels cannot change after a container is created, so the newest member's labels
 * apply: an addition labels its containers with the resulting topology (for example, adding sentinels to a replication
 * topology makes it a Sentinel one). Sizes are counted, because removals leave no label.
 */
export function whatItIs(
  members: readonly Pick<LabeledNode, 'labels'>[],
  complete: boolean,
): { shape: Shape | undefined; spec: Spec | undefined } {
  // Not by creation time, which changes when a container is replaced.
  const eldest = [...members].sort((a, b) => a.labels.index - b.labels.index);
  const latest = eldest.filter((m) => m.labels.addition !== undefined).at(-1) ?? eldest[0];
  const written = latest?.labels.spec ?? members.find((m) => m.labels.spec)?.labels.spec;
  const roles = members.map((m) => m.labels.role);
  return { shape: latest?.labels.shape, spec: written && complete ? specNow(written, roles) : written };
}

/**
 * The containers whose volumes hold completion markers: the first original container of each topology, and all added
 * ones.
 */
export function markHolders<T extends LabeledNode>(rows: readonly T[]): T[] {
  const first = new Map<string, number>();
  for (const { labels } of rows) {
    if (labels.addition !== undefined) continue;
    first.set(labels.topology, Math.min(labels.index, first.get(labels.topology) ?? labels.index));
  }
  return rows.filter(
    ({ labels }) => labels.addition !== undefined || labels.index === first.get(labels.topology),
  );
}
