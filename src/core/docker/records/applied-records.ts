/**
 * Keeps the spec of a changed topology in the label of an empty volume. Labels cannot change, so each version is a new
 * volume, and the highest revision counts. A prune deletes such a volume, so each node also gets a copy in its own.
 */

import { DATA_DIR } from '../../model/config/node-paths';
import { machinesOf } from '../../model/machines';
import type { AppliedRecord } from '../../model/observed/applied-record';
import type { NodeSnapshot, TopologySnapshot } from '../../model/snapshot';
import { readAppliedRecord } from '../../stored/applied-record';
import { LABEL, writeTopologyLabels } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import type { Engine } from '../engine';
import { ignoreNotFound } from '../engine-errors';
import { putFiles, readPlainFile } from '../files/files';
import { createVolume, listVolumesWithLabel, removeVolume, volumesWithLabel } from '../volumes/volumes';

export const APPLIED_VOLUME_PREFIX = 'redis-topology-lab-spec-';

/** In a node's data directory. Like the label, it has no secrets. */
const COPY_FILE = '.topology-spec';

const revisionOf = ({ name }: { readonly name: string }): number => Number(/-(\d+)$/.exec(name)?.[1] ?? 0);

/** The newest record of each topology that has one, by its id. */
export function appliedRecordsIn(allVolumes: readonly VolumeRow[]): Map<string, AppliedRecord> {
  const volumes = volumesWithLabel(allVolumes, LABEL.applied).sort((a, b) => revisionOf(a) - revisionOf(b));
  return new Map(
    volumes.flatMap(({ labels }) => {
      const record = readAppliedRecord(labels[LABEL.applied] ?? '');
      return record ? [[labels[LABEL.topology] ?? '', record] as const] : [];
    }),
  );
}

/** Replaces a topology's record. On a Swarm, each of its machines gets a copy. Needs the lock. @throws Failure */
export async function writeAppliedRecord(
  engine: Engine,
  { id, name, file, nodes }: TopologySnapshot,
  record: AppliedRecord,
): Promise<void> {
  const oldVolumes = (await listVolumesWithLabel(engine, LABEL.applied)).filter(
    ({ labels }) => labels[LABEL.topology] === id,
  );
  const machines = machinesOf(nodes);
  let revision = Math.max(0, ...oldVolumes.map(revisionOf));
  for (const machine of machines.length > 0 ? machines : [undefined]) {
    const labels = {
      ...writeTopologyLabels({ topology: id, name, file, machine }),
      [LABEL.applied]: JSON.stringify(record),
    };
    await createVolume(engine, { name: `${APPLIED_VOLUME_PREFIX}${id}-${++revision}`, labels });
  }
  for (const volume of oldVolumes) await removeVolume(engine, volume.name);
  await writeCopies(engine, nodes, record);
}

async function writeCopies(
  engine: Engine,
  nodes: readonly NodeSnapshot[],
  { unfinished, ...record }: AppliedRecord,
): Promise<void> {
  // A copy is read only once, so it cannot tell whether a process is still at work.
  const content = JSON.stringify({
    ...record,
    unfinished: unfinished && { ...unfinished, creator: undefined },
  });
  const file = { path: COPY_FILE, content, mode: 0o644, uid: 0, gid: 0 };
  const containers = nodes.flatMap(({ container }) =>
    container && !container.machineIsAway ? container : [],
  );
  await Promise.all(containers.map(({ id }) => putFiles(engine, id, DATA_DIR, [file]).catch(ignoreNotFound)));
}

/**
 * The copy in the volume of a container, which need not be running. It counts only if the topology has no record in a label.
 * A node that was added after the last change has none, but the labels of such a node have the changed spec.
 * @throws Failure
 */
export async function readAppliedCopy(
  engine: Engine,
  containerId: string,
): Promise<AppliedRecord | undefined> {
  const file = await readPlainFile(engine, containerId, `${DATA_DIR}/${COPY_FILE}`);
  return file && readAppliedRecord(file.content.toString());
}
