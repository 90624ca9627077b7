import type { Application } from '../../core/application';
import { findStoppedTopology } from '../../core/docker/records/stopped-topologies';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findListedTopology, relistAllEngines } from '../../core/sessions/lookup';
import { unknownTopologyFailure } from '../../topologies/find-topologies';

/** The containers that stand for a discovered topology. Its sentinels may also monitor others. */
export function identifyingContainersOf({ nodes }: TopologySnapshot): string[] {
  const dataNodes = nodes.filter(
    ({ intendedRole: intended, container }) => container && intended !== 'sentinel',
  );
  return [
    ...new Set((dataNodes.length > 0 ? dataNodes : nodes).flatMap(({ container }) => container?.name ?? [])),
  ];
}

/**
 * Treats topologies and containers that were created elsewhere as one complete topology, for as long as this process
 * runs. The list becomes its name, so that advice names it in a way that works in the next command.
 * @param commaSeparatedNames the names of the topologies and containers
 * @throws Failure if one of them does not exist, or was created here
 */
export async function groupAsOneTopology(
  { engineSessions: sessions, monitor }: Application,
  commaSeparatedNames: string,
): Promise<void> {
  await relistAllEngines(sessions);
  const names = commaSeparatedNames.split(',').flatMap((name) => name.trim() || []);
  const containers = names.flatMap((name) => {
    const topology = findListedTopology(sessions, name)?.topology;
    if (topology?.origin === 'created')
      throw new Failure(
        text('{0} was created by Topology Lab, so other servers cannot be grouped with it', name),
      );
    if (topology) return identifyingContainersOf(topology);
    if (monitor.discovery.containerNamed(name)) return [name];
    throw unknownTopologyFailure(sessions, name);
  });
  monitor.discovery.groupContainers(commaSeparatedNames, containers);
}

/**
 * Groups the containers of a topology that was stopped under this id or name.
 * @returns its name; undefined if there is none
 * @throws Failure
 */
export async function regroupStoppedTopology(
  { monitor }: Application,
  idOrName: string,
): Promise<string | undefined> {
  const stoppedTopology = await findStoppedTopology(await monitor.connect(), idOrName);
  if (stoppedTopology) monitor.discovery.groupContainers(stoppedTopology.name, stoppedTopology.containers);
  return stoppedTopology?.name;
}
