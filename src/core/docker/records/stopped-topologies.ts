/**
 * Only running servers tell that they belong together. So when we stop a topology that was created elsewhere, the label of
 * an empty volume keeps its containers, for a later `start` by its id or name.
 */

import { isRunningOrPaused } from '../../model/node-presence';
import type { TopologySnapshot } from '../../model/snapshot';
import { isRecord } from '../../model/util/json';
import { LABEL } from '../../stored/labels';
import { listAllContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { createVolume, removeVolume } from '../volumes/volumes';
import { listRecordVolumes } from './record-volumes';

export interface StoppedTopology {
  readonly id: string;
  readonly name: string;
  /** The names of those of its containers that still exist. */
  readonly containers: readonly string[];
}

/** Does nothing while a data node runs. @throws Failure */
export async function recordStoppedTopology(
  engine: Engine,
  { id, name, origin, nodes }: TopologySnapshot,
): Promise<void> {
  if (
    origin !== 'discovered' ||
    nodes.some((node) => node.intendedRole !== 'sentinel' && isRunningOrPaused(node))
  )
    return;
  await removeStaleStoppedTopologies(engine);
  const record = {
    kind: 'members',
    id,
    name,
    containers: nodes.flatMap(({ container }) => container?.id ?? []),
  };
  await createVolume(engine, {
    name: `redis-topology-lab-members-${id}`,
    labels: { [LABEL.takeDown]: JSON.stringify(record) },
  });
}

/** Removes the records of topologies that have no stopped container left. @throws Failure */
export async function removeStaleStoppedTopologies(engine: Engine): Promise<void> {
  for (const { volume, isStopped } of await readStoppedTopologies(engine))
    if (!isStopped) await removeVolume(engine, volume);
}

/** @throws Failure */
export async function findStoppedTopology(
  engine: Engine,
  idOrName: string,
): Promise<StoppedTopology | undefined> {
  return (await readStoppedTopologies(engine)).find(
    ({ id, name, isStopped }) => isStopped && [id, name].includes(idOrName),
  );
}

async function readStoppedTopologies(
  engine: Engine,
): Promise<(StoppedTopology & { volume: string; isStopped: boolean })[]> {
  const records = (await listRecordVolumes(engine)).flatMap(({ name: volume, record: value }) => {
    if (!isRecord(value) || value.kind !== 'members' || !Array.isArray(value.containers)) return [];
    return { volume, id: String(value.id), name: String(value.name), ids: value.containers };
  });
  const rows = records.length > 0 ? await listAllContainers(engine) : [];
  return records.map(({ ids, ...record }) => {
    const existingContainers = rows.map(({ facts }) => facts).filter(({ id }) => ids.includes(id));
    return {
      ...record,
      containers: existingContainers.map(({ name }) => name),
      isStopped: existingContainers.some(({ state }) => state === 'exited'),
    };
  });
}
