import type { Application } from '../../core/application';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { identifyingContainersOf } from '../../diagnosis/discovery/explicit-groups';
import { stateWithoutServers } from '../checks/check-context';
import { findTopologyGroups } from '../checks/groups';
import { readComposeSetup } from '../setup';
import { readComposeProjectsOnEngine } from './project-containers';
import { ProjectFiles } from './project-files';

/**
 * A project whose links are broken falls into several topologies, such as `shop (a)` and `shop (b)`. If its files mean them
 * to be one, this puts them together under the project's name, for as long as this process runs.
 * @returns whether it has done so
 * @throws Failure if the files cannot be read
 */
export async function regroupSplitProject(
  { monitor, log }: Application,
  name: string,
  splitTopologies: readonly [TopologySnapshot, ...TopologySnapshot[]],
): Promise<boolean> {
  const engine = await monitor.connect();
  if (!engine.isLocal) return false;
  const nodes = splitTopologies.flatMap((part) => part.nodes);
  const { projects, containers } = await readComposeProjectsOnEngine(engine, {
    ...splitTopologies[0],
    nodes,
  });
  if (projects.length !== 1 || projects[0]?.name !== name) return false;
  const machine = new ProjectFiles(projects, log);
  const setup = readComposeSetup({
    projects,
    containers,
    fileSystem: machine,
    nodes,
    servicesResolvedByCompose: [],
  });
  const isOneTopology = findTopologyGroups(setup, stateWithoutServers([])).some(
    ({ shape, members }) =>
      shape !== 'none' &&
      splitTopologies.every((part) => members.some(({ node }) => node && part.nodes.includes(node))),
  );
  if (isOneTopology)
    monitor.discovery.groupContainers(name, splitTopologies.flatMap(identifyingContainersOf));
  return isOneTopology;
}
