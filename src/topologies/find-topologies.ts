import type { Application } from '../core/application';
import { Failure } from '../core/model/failure';
import { findNodesByName, joinNames } from '../core/model/node-names';
import type { InterruptedDrill } from '../core/model/observed/interrupted-drill';
import type { OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import type { TopologyInSession } from '../core/sessions/engine-sessions';
import { findListedTopology, relistAllEngines } from '../core/sessions/lookup';
import { undoLeftoverChangesIfAny } from './temporary-changes/check-leftover-changes';

/** Lists the topologies on all engines, and queries their nodes. @throws Failure if no engine can be reached */
export async function listTopologies({
  engineSessions: sessions,
}: Application): Promise<readonly TopologyInSession[]> {
  await relistAllEngines(sessions);
  await Promise.all(
    sessions.topologies.map(({ session, topology }) => session.monitor.queryNodes(topology.id)),
  );
  return sessions.topologies;
}

/**
 * Finds a topology on any engine, and queries its nodes. Changes nothing.
 * @param nameOrId undefined for the only topology
 * @throws Failure that lists the existing ones
 */
export async function readTopology(
  app: Application,
  nameOrId: string | undefined,
): Promise<TopologySnapshot> {
  return queryTopology(app, await findTopologyId(app, nameOrId));
}

/**
 * Like {@link readTopology}, for callers that may change it: first undoes the faults that interrupted drills left
 * behind, and the temporary changes of any interrupted operation.
 * @param onRemark is called with each thing that was undone
 * @throws Failure, Cancelled
 */
export async function undoInterruptedChangesAndReadTopology(
  app: Application,
  nameOrId: string | undefined,
  operation: OperationContext,
  onRemark: (remark: Text) => void = (remark) => operation.reportStep(remark),
): Promise<TopologySnapshot> {
  const id = await findTopologyId(app, nameOrId);
  await undoLeftoverChangesIfAny(app.contextForEngineOf(id), id, onRemark);
  for (const remark of await app.featureHooks.undoInterruptedDrills(
    app.contextForEngineOf(id),
    id,
    operation,
  ))
    onRemark(remark);
  return queryTopology(app, id);
}

/** Queries the nodes of a topology that is listed already. @throws Failure */
export const queryTopology = (app: Application, id: string): Promise<TopologySnapshot> =>
  app.contextForEngineOf(id).monitor.queryNodesOrThrow(id);

/** A warning that the list may be incomplete; undefined if all containers have been examined. */
export const unfinishedDiscoveryWarning = ({ all }: Application['engineSessions']): Text | undefined =>
  all.some(({ monitor }) => monitor.discovery.isExamining)
    ? text('Some containers could not be examined in time, so topologies may be missing. Try again.')
    : undefined;

async function findTopologyId(
  { engineSessions: sessions }: Application,
  nameOrId: string | undefined,
): Promise<string> {
  await relistAllEngines(sessions);
  const locations = sessions.topologies;
  const match =
    nameOrId === undefined ? locations.length === 1 && locations[0] : findListedTopology(sessions, nameOrId);
  if (match) return match.topology.id;
  if (nameOrId !== undefined) throw unknownTopologyFailure(sessions, nameOrId);
  const names = locations.map(({ topology }) => topology.name).join(', ');
  throw new Failure(
    locations.length === 0
      ? text('There are no topologies')
      : text('There are several topologies. Name one: {0}', names),
    { next: unfinishedDiscoveryWarning(sessions) },
  );
}

/** The given name belongs to a stopped container that is part of no topology. */
export class StoppedContainerFailure extends Failure {}

/** A topology that has a node with a given name. */
export interface OwningTopology {
  readonly topology: TopologySnapshot;
  /**
   * The name by which a command has to refer to the topology: its name, or its id if that name means another topology.
   */
  readonly name: string;
}

/** The given name belongs to a node, in one topology or in several. */
export class NodeInsteadOfTopologyFailure extends Failure {
  constructor(
    nameOrId: string,
    readonly owningTopologies: readonly [OwningTopology, ...OwningTopology[]],
  ) {
    const names = joinNames(owningTopologies);
    super(
      owningTopologies[1]
        ? text('The name {0} is ambiguous', nameOrId)
        : text('There is no topology {0}', nameOrId),
      {
        next: owningTopologies[1]
          ? text('These topologies have a node of that name: {0}', names)
          : text('That container is a node of {0}.', names),
      },
    );
  }
}

const findOwningTopologies = (sessions: Application['engineSessions'], nodeName: string): OwningTopology[] =>
  sessions.topologies.flatMap(({ topology }) => {
    if (findNodesByName(topology.nodes, nodeName).length === 0) return [];
    const { id, name } = topology;
    return { topology, name: findListedTopology(sessions, name)?.topology.id === id ? name : id };
  });

/**
 * The failure that names the topologies with a node of this name; undefined if there is none, or if it is not certain
 * to be the only one.
 */
function nodeInsteadOfTopologyFailure(
  sessions: Application['engineSessions'],
  nameOrId: string,
): NodeInsteadOfTopologyFailure | undefined {
  const [owner, ...others] = findOwningTopologies(sessions, nameOrId);
  // A node of the same name may be among the containers that have not been examined.
  if (!owner || (others.length === 0 && unfinishedDiscoveryWarning(sessions))) return undefined;
  return new NodeInsteadOfTopologyFailure(nameOrId, [owner, ...others]);
}

/** Looks a name up as that of a node, also if a topology has it. @throws Failure if no engine can be reached */
export async function lookUpAsNodeName(
  { engineSessions: sessions }: Application,
  nameOrId: string,
): Promise<NodeInsteadOfTopologyFailure | undefined> {
  await relistAllEngines(sessions);
  return nodeInsteadOfTopologyFailure(sessions, nameOrId);
}

/** @throws Failure if no engine can be reached */
export async function hasTopology(
  { engineSessions: sessions }: Application,
  nameOrId: string,
): Promise<boolean> {
  await relistAllEngines(sessions);
  return findListedTopology(sessions, nameOrId) !== undefined;
}

/** Why no topology has this name, which may be that of a container. */
export function unknownTopologyFailure(sessions: Application['engineSessions'], nameOrId: string): Failure {
  const topologies = sessions.topologies.map(({ topology }) => topology);
  // Service names do not count here: a stopped container "redis" wins over another project's service "redis".
  const owner = topologies.find(({ nodes }) =>
    nodes.some(({ name, container }) => name === nameOrId || container?.name === nameOrId),
  );
  const containerState = sessions.all.flatMap(
    ({ monitor }) => monitor.discovery.containerNamed(nameOrId) ?? [],
  )[0]?.state;
  if (!owner && (containerState === 'exited' || containerState === 'created'))
    return new StoppedContainerFailure(
      text(
        'The container {0} is stopped, and the topology that it belongs to cannot be determined',
        nameOrId,
      ),
      {
        remedies: ['startTopology'],
      },
    );
  // Without Compose, shop-1 and shop-2 form the topology "shop". While they are stopped, we may not know that they do.
  const stoppedNames = sessions.all
    .flatMap(({ monitor }) => monitor.discovery.stoppedServerContainerNames)
    .filter((name) => name.startsWith(nameOrId) && /^[-_.]/.test(name.slice(nameOrId.length)));
  if (!owner && stoppedNames.length > 1)
    return new Failure(text('There is no topology {0}', nameOrId), {
      next: text(
        'If you mean these stopped containers, give their names instead: {0}',
        stoppedNames.sort().join(','),
      ),
    });
  const topologiesWithBaseName = topologies.filter(({ name }) => name.startsWith(`${nameOrId} (`));
  if (topologiesWithBaseName.length > 1)
    return new Failure(text('There is no topology {0}', nameOrId), {
      why: `known: ${topologiesWithBaseName.map(({ name, id }) => `"${name}" with the id ${id}`).join(', ')}`,
      next: text('Give the topology’s full name in quotes, or its id.'),
    });
  return (
    (owner || !containerState ? nodeInsteadOfTopologyFailure(sessions, nameOrId) : undefined) ??
    new Failure(text('There is no topology {0}', nameOrId), {
      why: `known: ${joinNames(topologies) || 'none'}`,
      next: unfinishedDiscoveryWarning(sessions),
    })
  );
}

export function interruptedDrillsOf(
  { monitor: { store } }: Application,
  topologyId: string,
): [InterruptedDrill, string][] {
  return store.interruptedDrills.flatMap((drill) => {
    const location = store.findNode(drill.node);
    return location?.topology.id === topologyId ? [[drill, location.node.name]] : [];
  });
}

/** One sentence for each drill on a topology whose process died, for callers that must not change anything. */
export const interruptedDrillRemarks = (app: Application, topologyId: string): Text[] =>
  interruptedDrillsOf(app, topologyId).map(([, node]) =>
    text('A failure drill on {0} was interrupted, and its fault has not been undone.', node),
  );
