import { type ContainerSummary, isDuplicateDuringReplacement } from '../../docker/containers/container-row';
import { type AppliedSpecRecord, specFromAppliedRecord } from '../../model/observed/applied-record';
import { pollResultFromContainer } from '../../model/poll-results/poll-results';
import { withCurrentNodeCounts } from '../../model/sizes';
import type {
  ContainerFacts,
  JoiningNode,
  MissingTopologyParts,
  NodeSnapshot,
  TemporaryTopologyState,
  TopologySnapshot,
} from '../../model/snapshot';
import { nodeCount, type Spec, type TopologyShape } from '../../model/spec';
import type { NodeLabels, TopologyLabels } from '../../stored/labels';
import { toMissingNode } from '../../stored/node-volumes';
import type { MissingResources } from './topology-resource-cache';

type LabeledContainerRow = ContainerSummary & { readonly nodeLabels: NodeLabels };

interface ListingContext {
  readonly previousTopologies: ReadonlyMap<string, TopologySnapshot>;
  /** Topologies that were verified to be ready when they were created. */
  readonly completeTopologyIds: ReadonlySet<string>;
  /** Topologies being created by this window. */
  readonly creatingTopologyIds: ReadonlySet<string>;
  /** Ids of containers that were added later and verified to have joined. */
  readonly joinedContainerIds: ReadonlySet<string>;
  /** Additions in progress in this window. */
  readonly runningAdditionIds: ReadonlySet<string>;
  /** Whether the topology or addition that a container was created for is known to have been abandoned. */
  readonly isAbandoned: (labels: NodeLabels) => boolean;
  readonly engineId: string;
  /** Machines of a Swarm whose containers are unknown. */
  readonly unreachableMachines: readonly string[];
  /** ms since 1970. */
  readonly now: number;
  /** Topologies that still have networks or volumes. Without containers, that is all that is left of them. */
  readonly leftoverResourceLabels: readonly TopologyLabels[];
  /** The parts that were removed from topologies, by id. */
  readonly missingResources?: ReadonlyMap<string, MissingResources>;
  /** The specs of topologies that were changed since their creation, by id. */
  readonly appliedRecords?: ReadonlyMap<string, AppliedSpecRecord>;
  /** Whether the holder of a lease has not been seen to end. */
  readonly isCreatorActive?: (creator: string | undefined) => boolean;
  /** The topologies that belong to runs, by id. */
  readonly temporaryTopologies?: ReadonlyMap<string, { readonly state: TemporaryTopologyState }>;
}

/**
 * Builds the topologies from the containers' labels. A node keeps its previous poll result while the same container is
 * running; a stopped node has none.
 */
export function topologiesFromLabels(
  rows: readonly ContainerSummary[],
  context: ListingContext,
): TopologySnapshot[] {
  const labeledRows = rows.flatMap((row): LabeledContainerRow[] =>
    row.nodeLabels ? [{ ...row, nodeLabels: row.nodeLabels }] : [],
  );
  const rowsByTopology = Map.groupBy(labeledRows, ({ nodeLabels: labels }) => labels.topology);
  // Not every volume of a topology names its file.
  const labelsByTopology = new Map(
    [...context.leftoverResourceLabels, ...context.leftoverResourceLabels.filter((r) => r.file)].map((r) => [
      r.topology,
      r,
    ]),
  );
  const withoutContainers = [...labelsByTopology.values()].filter(
    (r) => !rowsByTopology.has(r.topology) && !context.creatingTopologyIds.has(r.topology),
  );
  return [
    ...[...rowsByTopology].map(([id, topologyRows]) =>
      buildTopology(id, withoutDuplicates(topologyRows), context),
    ),
    ...withoutContainers.map((r) => topologyWithoutContainers(r, context)),
  ].map((topology) => {
    const temporary = context.temporaryTopologies?.get(topology.id)?.state;
    return temporary ? { ...topology, temporaryState: temporary } : topology;
  });
}

/**
 * Drops duplicate containers of a node. They exist while a container is being recreated, and remain if that was
 * interrupted.
 */
const withoutDuplicates = (topologyRows: readonly LabeledContainerRow[]): LabeledContainerRow[] =>
  topologyRows.filter((row) => !isDuplicateDuringReplacement(row, topologyRows));

function buildTopology(
  id: string,
  topologyRows: readonly LabeledContainerRow[],
  context: ListingContext,
): TopologySnapshot {
  const previous = context.previousTopologies.get(id);
  const { members, joining } = splitByMembership(topologyRows, context.joinedContainerIds);
  const [firstMember] = members;
  const { shape, spec } = currentShapeAndSpec(members, context.completeTopologyIds.has(id));
  const state = context.creatingTopologyIds.has(id)
    ? 'creating'
    : context.completeTopologyIds.has(id)
      ? 'complete'
      : members.some(({ nodeLabels: labels }) => !context.isAbandoned(labels))
        ? 'creating'
        : spec && members.length >= nodeCount(spec)
          ? 'incomplete'
          : 'partial';
  const hasFewerNodesThanCreated = state === 'complete' && members.length < createdNodeCount(members);
  const record = context.appliedRecords?.get(id);
  const nodeNames = members.map(({ nodeLabels: labels }) => labels.node);
  const missing = state === 'creating' ? undefined : findMissingParts(id, joining, context);
  return {
    id,
    name: firstMember?.nodeLabels.name ?? joining[0]?.nodeLabels.name ?? id,
    origin: 'created',
    shape: shape ?? 'replication',
    engineId: context.engineId,
    topologyFileId: topologyRows.find(({ nodeLabels: labels }) => labels.file)?.nodeLabels.file,
    spec: spec && record ? specFromAppliedRecord(spec, nodeNames, record) : spec,
    ...(record?.unfinished && { unfinishedChange: record.unfinished }),
    ...(context.isCreatorActive?.(record?.unfinished?.creator) && { isBeingChanged: true }),
    state,
    nodes: members.map((row) => buildNode(id, row, context)),
    ...(missing && { missingParts: missing }),
    ...(hasFewerNodesThanCreated &&
      context.unreachableMachines.length > 0 && { machinesDownAtConnect: context.unreachableMachines }),
    ...(joining.length === 0
      ? {}
      : { joiningNodes: joining.map((row) => buildJoiningNode(id, row, context)) }),
    revision: (previous?.revision ?? 0) + 1,
  };
}

/** Nodes that are being added or removed have volumes without containers too, but are not missing. */
function findMissingParts(
  id: string,
  joining: readonly LabeledContainerRow[],
  { missingResources, runningAdditionIds, appliedRecords }: ListingContext,
): MissingTopologyParts | undefined {
  const {
    volumes = [],
    isNetworkMissing: network = false,
    isNetworkHolderMissing: holder = false,
  } = missingResources?.get(id) ?? {};
  const unfinishedAdditions = new Set([
    ...runningAdditionIds,
    ...joining.map(({ nodeLabels: labels }) => labels.addition),
  ]);
  const leavingVolumes = appliedRecords?.get(id)?.unfinished?.leaving ?? [];
  const nodes = volumes
    .filter(({ addition, volume }) => !unfinishedAdditions.has(addition) && !leavingVolumes.includes(volume))
    .sort((a, b) => a.volume.localeCompare(b.volume, 'en', { numeric: true }))
    .map(toMissingNode);
  return nodes.length > 0 || network || holder
    ? { nodes, isNetworkMissing: network, isNetworkHolderMissing: holder }
    : undefined;
}

/** How many nodes were created for a topology, including those that were removed from it later. */
function createdNodeCount(members: readonly LabeledContainerRow[]): number {
  const countByAddition = new Map(members.map(({ nodeLabels: labels }) => [labels.addition, labels.nodes]));
  return [...countByAddition.values()].reduce((sum, nodes) => sum + nodes, 0);
}

/** The topology that is left if all its containers were removed, or if a window crashed before creating the first. */
function topologyWithoutContainers(
  { topology, name, file }: TopologyLabels,
  context: ListingContext,
): TopologySnapshot {
  const revision = (context.previousTopologies.get(topology)?.revision ?? 0) + 1;
  const missing = findMissingParts(topology, [], context);
  const labeledVolumes = context.missingResources
    ?.get(topology)
    ?.volumes.flatMap(({ labels }) => (labels ? [{ nodeLabels: labels }] : []));
  const spec =
    context.appliedRecords?.get(topology)?.spec ?? currentShapeAndSpec(labeledVolumes ?? [], true).spec;
  return {
    id: topology,
    name,
    origin: 'created',
    shape: spec?.shape ?? 'replication',
    engineId: context.engineId,
    topologyFileId: file,
    spec,
    state: 'partial',
    nodes: [],
    ...(missing && { missingParts: missing }),
    revision,
  };
}

/** A node that was added but not yet verified to have joined. */
function buildJoiningNode(
  topologyId: string,
  row: LabeledContainerRow,
  context: ListingContext,
): JoiningNode {
  const { nodeLabels: labels, facts } = row;
  const addition = labels.addition ?? '';
  const isInProgress = context.runningAdditionIds.has(addition) || !context.isAbandoned(labels);
  return {
    ...nodeIdentityOf(topologyId, row),
    container: facts,
    additionId: addition,
    plannedNodeCount: labels.nodes,
    state: isInProgress ? 'joining' : 'abandoned',
  };
}

function buildNode(
  topologyId: string,
  row: LabeledContainerRow,
  { previousTopologies, now }: ListingContext,
): NodeSnapshot {
  const identity = nodeIdentityOf(topologyId, row);
  const previousNode = previousTopologies.get(topologyId)?.nodes.find((n) => n.id === identity.id);
  const isSameContainer =
    previousNode?.container?.id === row.facts.id && previousNode.container.state === 'running';
  const pollResult =
    pollResultFromContainer(row.facts, previousNode?.pollResult, now) ??
    (isSameContainer ? previousNode.pollResult : { kind: 'pending' });
  return { ...identity, container: row.facts, pollResult };
}

const nodeIdentityOf = (topologyId: string, { nodeLabels: labels }: LabeledContainerRow) => ({
  id: `${topologyId}/${labels.node}`,
  name: labels.node,
  intendedRole: labels.role,
  shard: labels.shard,
  index: labels.index,
  port: labels.port,
});

export interface LabeledNode {
  readonly facts: Pick<ContainerFacts, 'id' | 'name'>;
  readonly nodeLabels: NodeLabels;
}

/**
 * Separates a topology's members from nodes that have not joined yet. An added node is a member once the marker in its
 * own volume confirms that it joined. Both lists are sorted by index.
 */
export function splitByMembership<T extends LabeledNode>(
  topologyRows: readonly T[],
  joinedContainerIds: ReadonlySet<string>,
): { members: T[]; joining: T[] } {
  const sorted = [...topologyRows].sort((a, b) => a.nodeLabels.index - b.nodeLabels.index);
  const isMember = ({ nodeLabels: labels, facts }: T) =>
    labels.addition === undefined || joinedContainerIds.has(facts.id);
  return { members: sorted.filter(isMember), joining: sorted.filter((one) => !isMember(one)) };
}

/**
 * A topology's current shape and spec. Labels cannot change after a container is created, so the newest member's labels
 * apply: an addition labels its containers with the resulting topology (for example, adding sentinels to a replication
 * topology makes it a Sentinel one). Sizes are counted, because removals leave no label.
 */
export function currentShapeAndSpec(
  members: readonly Pick<LabeledNode, 'nodeLabels'>[],
  isComplete: boolean,
): { shape: TopologyShape | undefined; spec: Spec | undefined } {
  // Not by creation time, which changes when a container is replaced.
  const sorted = [...members].sort((a, b) => a.nodeLabels.index - b.nodeLabels.index);
  const latest = sorted.filter((m) => m.nodeLabels.addition !== undefined).at(-1) ?? sorted[0];
  const labeledSpec = latest?.nodeLabels.spec ?? members.find((m) => m.nodeLabels.spec)?.nodeLabels.spec;
  const roles = members.map((m) => m.nodeLabels.role);
  return {
    shape: latest?.nodeLabels.shape,
    spec: labeledSpec && isComplete ? withCurrentNodeCounts(labeledSpec, roles) : labeledSpec,
  };
}

/**
 * The containers whose volumes hold completion markers: the first original container of each topology, and all added
 * ones.
 */
export function nodesHoldingCompletionMarker<T extends LabeledNode>(rows: readonly T[]): T[] {
  const firstIndexByTopology = new Map<string, number>();
  for (const { nodeLabels: labels } of rows) {
    if (labels.addition !== undefined) continue;
    firstIndexByTopology.set(
      labels.topology,
      Math.min(labels.index, firstIndexByTopology.get(labels.topology) ?? labels.index),
    );
  }
  return rows.filter(
    ({ nodeLabels: labels }) =>
      labels.addition !== undefined || labels.index === firstIndexByTopology.get(labels.topology),
  );
}
