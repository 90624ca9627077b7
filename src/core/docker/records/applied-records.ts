/**
 * Keeps the spec of a changed topology in the label of an empty volume. Labels cannot change, so each version is a new
 * volume, and the highest revision counts. A prune deletes such a volume, so each node also gets a copy in its own.
 */

import { DATA_DIR } from '../../model/config/node-paths';
import { swarmMachinesOf } from '../../model/machines';
import type { AppliedSpecRecord } from '../../model/observed/applied-record';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { parseAppliedSpecRecord } from '../../stored/applied-record';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { readRegularFile, writeContainerFiles } from '../files/files';
import { createVolume, listVolumesWithLabel, removeVolume, volumesWithLabel } from '../volumes/volumes';

export const APPLIED_SPEC_VOLUME_PREFIX = 'redis-topology-lab-spec-';

/** In a node's data directory. Like the label, it has no secrets. */
const APPLIED_SPEC_FILE = '.topology-spec';

const revisionOf = ({ name }: { readonly name: string }): number => Number(/-(\d+)$/.exec(name)?.[1] ?? 0);

/** The newest record of each topology that has one, by its id. */
export function appliedSpecRecordsIn(allVolumes: readonly VolumeRow[]): Map<string, AppliedSpecRecord> {
  const volumes = volumesWithLabel(allVolumes, LABEL.appliedSpec).sort(
    (a, b) => revisionOf(a) - revisionOf(b),
  );
  return new Map(
    volumes.flatMap(({ labels }) => {
      const record = parseAppliedSpecRecord(labels[LABEL.appliedSpec] ?? '');
      return record ? [[labels[LABEL.topology] ?? '', record] as const] : [];
    }),
  );
}

/** Replaces a topology's record. On a Swarm, each of its machines gets a copy. Needs the lock. @throws Failure */
export async function writeAppliedSpecRecord(
  engine: Engine,
  { id, name, topologyFileId: file, nodes }: TopologySnapshot,
  record: AppliedSpecRecord,
): Promise<void> {
  const oldVolumes = (await listVolumesWithLabel(engine, LABEL.appliedSpec)).filter(
    ({ labels }) => labels[LABEL.topology] === id,
  );
  const machines = swarmMachinesOf(nodes);
  let revision = Math.max(0, ...oldVolumes.map(revisionOf));
  for (const machine of machines.length > 0 ? machines : [undefined]) {
    const labels = {
      ...buildTopologyLabels({ topology: id, name, file, machine }),
      [LABEL.appliedSpec]: JSON.stringify(record),
    };
    await createVolume(engine, { name: `${APPLIED_SPEC_VOLUME_PREFIX}${id}-${++revision}`, labels });
  }
  for (const volume of oldVolumes) await removeVolume(engine, volume.name);
  await writeAppliedSpecToNodes(engine, nodes, record);
}

async function writeAppliedSpecToNodes(
  engine: Engine,
  nodes: readonly NodeSnapshot[],
  { unfinished, ...record }: AppliedSpecRecord,
): Promise<void> {
  // A copy is read only once, so it cannot tell whether a process is still at work.
  const content = JSON.stringify({
    ...record,
    unfinished: unfinished && { ...unfinished, creator: undefined },
  });
  const file = { path: APPLIED_SPEC_FILE, content, mode: 0o644, uid: 0, gid: 0 };
  const containers = nodes.flatMap(({ container }) =>
    container && !container.isMachineUnreachable ? container : [],
  );
  await Promise.all(
    containers.map(({ id }) => writeContainerFiles(engine, id, DATA_DIR, [file]).catch(ignoreNotFound)),
  );
}

/**
 * The copy in the volume of a container, which need not be running. It counts only if the topology has no record in a label.
 * A node that was added after the last change has none, but the labels of such a node have the changed spec.
 * @throws Failure
 */
export async function readAppliedSpecFromNode(
  engine: Engine,
  containerId: string,
): Promise<AppliedSpecRecord | undefined> {
  const file = await readRegularFile(engine, containerId, `${DATA_DIR}/${APPLIED_SPEC_FILE}`);
  return file && parseAppliedSpecRecord(file.content.toString());
}
