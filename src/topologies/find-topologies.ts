import type { Application } from '../core/application';
import { Failure } from '../core/model/failure';
import { namesOf, nodesNamed } from '../core/model/node-names';
import type { InterruptedDrill } from '../core/model/observed/interrupted-drill';
import type { OperationContext } from '../core/model/operation-context';
import type { TopologySnapshot } from '../core/model/snapshot';
import { type Text, text } from '../core/model/text';
import type { TopologyLocation } from '../core/monitor/engine-sessions';
import { refreshAll, topologyNamed } from '../core/monitor/lookup';
import { checkLeftChanges } from './temporary-changes/check-left-changes';

/** Lists the topologies on all engines, and queries their nodes. @throws Failure if no engine can be reached */
export async function listTopologies({ sessions }: Application): Promise<readonly TopologyLocation[]> {
  await refreshAll(sessions);
  await Promise.all(sessions.topologies.map(({ session, topology }) => session.monitor.askAll(topology.id)));
  return sessions.topologies;
}

/**
 * Finds a topology on any engine, and queries its nodes. Changes nothing.
 * @param wanted its name or id; undefined for the only one
 * @throws Failure that lists the existing ones
 */
export async function readTopology(app: Application, wanted: string | undefined): Promise<TopologySnapshot> {
  return queryTopology(app, await locate(app, wanted));
}

/**
 * Like {@link readTopology}, for callers that may change it: first undoes the faults that interrupted drills left behind,
 * and the temporary changes of any interrupted operation.
 * @param onNote is told what was undone
 * @throws Failure, Cancelled
 */
export async function openTopology(
  app: Application,
  wanted: string | undefined,
  operation: OperationContext,
  onNote: (note: Text) => void = (note) => operation.step(note),
): Promise<TopologySnapshot> {
  const id = await locate(app, wanted);
  await checkLeftChanges(app.at(id), id, onNote);
  for (const note of await app.features.undoInterruptedDrills(app.at(id), id, operation)) onNote(note);
  return queryTopology(app, id);
}

/** Queries the nodes of a topology that is listed already. @throws Failure */
export const queryTopology = (app: Application, id: string): Promise<TopologySnapshot> =>
  app.at(id).monitor.query(id);

/** Says that the list may be incomplete; undefined if all containers have been examined. */
export const unfinishedDiscovery = ({ all }: Application['sessions']): Text | undefined =>
  all.some(({ monitor }) => monitor.discovery.busy)
    ? text('Some containers could not be examined in time, so topologies may be missing. Try again.')
    : undefined;

async function locate({ sessions }: Application, wanted: string | undefined): Promise<string> {
  await refreshAll(sessions);
  const all = sessions.topologies;
  const found = wanted === undefined ? all.length === 1 && all[0] : topologyNamed(sessions, wanted);
  if (found) return found.topology.id;
  if (wanted !== undefined) throw unknownTopology(sessions, wanted);
  const names = all.map(({ topology }) => topology.name).join(', ');
  throw new Failure(
    all.length === 0
      ? text('There are no topologies')
      : text('There are several topologies. Name one: {0}', names),
    { next: unfinishedDiscovery(sessions) },
  );
}

/** A name is that of a stopped container which is part of no topology. */
export class StoppedContainer extends Failure {}

/** A topology that has a node of some name. */
export interface Home {
  readonly topology: TopologySnapshot;
  /** What a command has to call it: its name, or its id if that name means another one. */
  readonly name: string;
}

/** A name is that of a node, in one topology or in several. */
export class NodeInsteadOfTopology extends Failure {
  constructor(
    wanted: string,
    readonly homes: readonly [Home, ...Home[]],
  ) {
    const names = namesOf(homes);
    super(homes[1] ? text('The name {0} is ambiguous', wanted) : text('There is no topology {0}', wanted), {
      next: homes[1]
        ? text('These topologies have a node of that name: {0}', names)
        : text('That container is a node of {0}.', names),
    });
  }
}

const homesOf = (sessions: Application['sessions'], node: string): Home[] =>
  sessions.topologies.flatMap(({ topology }) => {
    if (nodesNamed(topology.nodes, node).length === 0) return [];
    const { id, name } = topology;
    return { topology, name: topologyNamed(sessions, name)?.topology.id === id ? name : id };
  });

/** Where a node of this name is; undefined if there is none, or if it is not certain to be the only one. */
function nodeInstead(sessions: Application['sessions'], wanted: string): NodeInsteadOfTopology | undefined {
  const [home, ...others] = homesOf(sessions, wanted);
  // A node of the same name may be among the containers that have not been examined.
  if (!home || (others.length === 0 && unfinishedDiscovery(sessions))) return undefined;
  return new NodeInsteadOfTopology(wanted, [home, ...others]);
}

/** Looks a name up as that of a node, also if a topology has it. @throws Failure if no engine can be reached */
export async function locateNode(
  { sessions }: Application,
  wanted: string,
): Promise<NodeInsteadOfTopology | undefined> {
  await refreshAll(sessions);
  return nodeInstead(sessions, wanted);
}

/** @throws Failure if no engine can be reached */
export async function hasTopology({ sessions }: Application, wanted: string): Promise<boolean> {
  await refreshAll(sessions);
  return topologyNamed(sessions, wanted) !== undefined;
}

/** Why no topology has this name, which may be that of a container. */
export function unknownTopology(sessions: Application['sessions'], wanted: string): Failure {
  const all = sessions.topologies.map(({ topology }) => topology);
  // Service names do not count here: a stopped container "redis" wins over another project's service "redis".
  const home = all.find(({ nodes }) =>
    nodes.some(({ name, container }) => name === wanted || container?.name === wanted),
  );
  const state = sessions.all.flatMap(({ monitor }) => monitor.discovery.containerNamed(wanted) ?? [])[0]
    ?.state;
  if (!home && (state === 'exited' || state === 'created'))
    return new StoppedContainer(
      text('The container {0} is stopped, and the topology that it belongs to cannot be determined', wanted),
      {
        remedies: ['startTopology'],
      },
    );
  // Without Compose, shop-1 and shop-2 form the topology "shop". While they are stopped, we may not know that they do.
  const stopped = sessions.all
    .flatMap(({ monitor }) => monitor.discovery.stoppedNames)
    .filter((name) => name.startsWith(wanted) && /^[-_.]/.test(name.slice(wanted.length)));
  if (!home && stopped.length > 1)
    return new Failure(text('There is no topology {0}', wanted), {
      next: text(
        'If you mean these stopped containers, give their names instead: {0}',
        stopped.sort().join(','),
      ),
    });
  const namesakes = all.filter(({ name }) => name.startsWith(`${wanted} (`));
  if (namesakes.length > 1)
    return new Failure(text('There is no topology {0}', wanted), {
      why: `known: ${namesakes.map(({ name, id }) => `"${name}" with the id ${id}`).join(', ')}`,
      next: text('Give the topology’s full name in quotes, or its id.'),
    });
  return (
    (home || !state ? nodeInstead(sessions, wanted) : undefined) ??
    new Failure(text('There is no topology {0}', wanted), {
      why: `known: ${namesOf(all) || 'none'}`,
      next: unfinishedDiscovery(sessions),
    })
  );
}

export function drillsOf(
  { monitor: { store } }: Application,
  topologyId: string,
): [InterruptedDrill, string][] {
  return store.interruptedDrills.flatMap((drill) => {
    const found = store.findNode(drill.node);
    return found?.topology.id === topologyId ? [[drill, found.node.name]] : [];
  });
}

/** One sentence for each drill on a topology whose process died, for callers that must not change anything. */
export const interruptedDrillNotes = (app: Application, topologyId: string): Text[] =>
  drillsOf(app, topologyId).map(([, node]) =>
    text('A failure drill on {0} was interrupted, and its fault has not been undone.', node),
  );
