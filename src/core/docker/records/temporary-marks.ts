/**
 * The marks that show that a topology belongs to runs, which may empty and remove it. Each kind of prune deletes some
 * of these marks, and any one of them is enough:
 * - an empty volume, which outlasts the containers;
 * - a file on each node, which outlasts unused volumes;
 * - its idle marker, or the pin of its run (run-lease.ts).
 *
 * A topology without a mark is an ordinary one, so losing marks never costs data.
 */

import { DATA_DIR } from '../../model/config/node-paths';
import type { TemporaryTopologyState } from '../../model/snapshot';
import type { TarFile } from '../../model/util/tar-file';
import { buildTopologyLabels, LABEL, type TopologyLabels } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { ContainerSummary } from '../containers/container-row';
import { removeContainer } from '../containers/containers';
import { listTopologyContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { readContainerFile, writeContainerFiles } from '../files/files';
import { createVolume, listTopologyVolumes, removeVolume } from '../volumes/volumes';
import { idleMarkersIn, type TopologyIdleMarker } from './idle-markers';
import { readRunMarkerContainers } from './run-pins';

const TEMPORARY_MARKER_FILE = 'temporary';

/** The label of a container that was created with the file. Labels cannot be removed, so it only says where to look. */
export const TEMPORARY_CONTAINER_LABELS: Readonly<Record<string, string>> = {
  [LABEL.run]: TEMPORARY_MARKER_FILE,
};

/** The file for a node. It names its container, so it does not count for one that is later built around the volume. */
export const temporaryMarkerFile = (containerId: string): TarFile => ({
  path: TEMPORARY_MARKER_FILE,
  content: containerId,
  mode: 0o644,
  uid: 0,
  gid: 0,
});

/** Call before anything else of the topology is created. @throws Failure */
export const createTemporaryMarkerVolume = (engine: Engine, topology: TopologyLabels): Promise<void> =>
  createVolume(engine, {
    name: `${topology.name}-temporary-${topology.topology.slice(0, 8)}`,
    labels: { ...buildTopologyLabels(topology), [LABEL.run]: 'volume' },
  });

export interface TemporaryTopologyStatus {
  readonly state: TemporaryTopologyState;
  /** Set if it is `reusable`. */
  readonly idleMarker?: TopologyIdleMarker;
}

/** Whether a container was created for a run. It may have become part of an ordinary topology since. */
export const wasCreatedByRunCommand = ({ rawLabels }: ContainerSummary): boolean =>
  rawLabels[LABEL.run] === TEMPORARY_MARKER_FILE;

const nodesCreatedByRunCommand = (rows: readonly ContainerSummary[], topology: string): ContainerSummary[] =>
  rows.filter(
    (row) =>
      row.nodeLabels?.topology === topology && wasCreatedByRunCommand(row) && !row.facts.isMachineUnreachable,
  );

/**
 * The topologies that belong to runs, by id. Only the holder of a topology's lease can rely on its state.
 * @param listedContainers the containers of all topologies, if they have just been listed
 * @param listVolumes lists the volumes of all topologies, after the containers
 * @throws Failure
 */
export async function readTemporaryTopologies(
  engine: Engine,
  listedContainers?: readonly ContainerSummary[],
  listVolumes: (engine: Engine) => Promise<VolumeRow[]> = listTopologyVolumes,
): Promise<Map<string, TemporaryTopologyStatus>> {
  // Containers first: the other marks exist before they do.
  const rows = listedContainers ?? (await listTopologyContainers(engine));
  const [volumes, pins] = await Promise.all([listVolumes(engine), readRunMarkerContainers(engine)]);
  const statuses = new Map<string, TemporaryTopologyStatus>();
  for (const { labels } of volumes)
    if (labels[LABEL.run]) statuses.set(labels[LABEL.topology] ?? '', { state: 'abandoned' });
  for (const idleMarker of idleMarkersIn(volumes))
    statuses.set(idleMarker.topology, { state: 'reusable', idleMarker });
  for (const [id, { state }] of pins)
    statuses.set(id, { state: state === 'disconnected' ? 'abandoned' : 'inUse' });
  for (const id of new Set(rows.flatMap(({ nodeLabels: labels }) => labels?.topology ?? [])))
    if (!statuses.has(id) && (await allHaveMarkerFile(engine, nodesCreatedByRunCommand(rows, id))))
      statuses.set(id, { state: 'abandoned' });
  return statuses;
}

/** Containers whose file was found not to count. That never changes, and reading a file is expensive for the engine. */
const unmarkedContainerIds = new Set<string>();

async function allHaveMarkerFile(engine: Engine, nodes: readonly ContainerSummary[]): Promise<boolean> {
  const ids = nodes.map(({ facts }) => facts.id);
  if (ids.length === 0 || ids.some((id) => unmarkedContainerIds.has(id))) return false;
  for (const id of ids) {
    // What cannot be read, such as a container that is being removed, is no reason to remove a topology.
    const content = await readContainerFile(engine, id, `${DATA_DIR}/${TEMPORARY_MARKER_FILE}`).then(
      String,
      () => undefined,
    );
    if (content === id) continue;
    if (content !== undefined) unmarkedContainerIds.add(id);
    return false;
  }
  return true;
}

/** Removes the marks on a topology's nodes and volumes. The caller holds its lease. @throws Failure */
export async function removeTemporaryMarkers(engine: Engine, topology: string): Promise<void> {
  const [rows, volumes] = await Promise.all([listTopologyContainers(engine), listTopologyVolumes(engine)]);
  // The engine can overwrite a file in a stopped container, but not delete it.
  for (const { facts } of nodesCreatedByRunCommand(rows, topology))
    await writeContainerFiles(engine, facts.id, DATA_DIR, [temporaryMarkerFile('')]);
  for (const { name, labels } of volumes)
    if (labels[LABEL.topology] === topology && (labels[LABEL.run] || labels[LABEL.reusable]))
      await removeVolume(engine, name);
}

/** Removes the pin that a killed run has left. The caller holds the topology's lease. @throws Failure */
export async function removeRunMarkerContainer(engine: Engine, topology: string): Promise<void> {
  const pin = (await readRunMarkerContainers(engine)).get(topology);
  if (pin) await removeContainer(engine, pin.containerId);
}
