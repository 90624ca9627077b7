/**
 * Keeps the spec of a changed topology in the label of an empty volume. Labels cannot change, so each version is a new
 * volume, and the highest revision counts.
 */

import { machinesOf } from '../../model/machines';
import type { AppliedRecord } from '../../model/observed/applied-record';
import type { TopologySnapshot } from '../../model/snapshot';
import { readAppliedRecord } from '../../stored/applied-record';
import type { Engine } from '../engine';
import { LABEL, writeTopologyLabels } from '../labels';
import { createVolume, listVolumesWith, removeVolume, type VolumeRow, withLabel } from '../volumes/volumes';

/** How the names of these volumes begin. */
export const APPLIED_VOLUME = 'redis-topology-lab-spec-';

const revisionOf = ({ name }: { readonly name: string }): number => Number(/-(\d+)$/.exec(name)?.[1] ?? 0);

/** The newest record of each topology that has one, by its id. */
export function appliedRecordsIn(all: readonly VolumeRow[]): Map<string, AppliedRecord> {
  const volumes = withLabel(all, LABEL.applied).sort((a, b) => revisionOf(a) - revisionOf(b));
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
  const old = (await listVolumesWith(engine, LABEL.applied)).filter(
    ({ labels }) => labels[LABEL.topology] === id,
  );
  const machines = machinesOf(nodes);
  let revision = Math.max(0, ...old.map(revisionOf));
  for (const machine of machines.length > 0 ? machines : [undefined]) {
    const labels = {
      ...writeTopologyLabels({ topology: id, name, file, machine }),
      [LABEL.applied]: JSON.stringify(record),
    };
    await createVolume(engine, { name: `${APPLIED_VOLUME}${id}-${++revision}`, labels });
  }
  for (const volume of old) await removeVolume(engine, volume.name);
}
