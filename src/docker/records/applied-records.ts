/**
 * Keeps the spec of a changed topology in the label of an empty volume. Labels cannot change, so each version is a new
 * volume, and the highest revision counts. Earlier releases ignore these volumes, but remove them with their topology.
 */

import { machinesOf } from '../../domain/model/machines';
import type { UnfinishedChange } from '../../domain/model/observed/unfinished-change';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import { isRecord, parseJson } from '../../domain/model/util/json';
import type { AppliedRecord } from '../../domain/topologies/apply/applied-record';
import { imageProblem } from '../../domain/topologies/create/validate-spec';
import type { Engine } from '../engine';
import { isShape, LABEL, readSpec, writeTopologyLabels } from '../labels';
import {
  createVolume,
  listAppliedVolumes,
  removeVolume,
  type VolumeRow,
  withLabel,
} from '../volumes/volumes';

/** How the names of these volumes begin. */
export const APPLIED_VOLUME = 'redis-topology-lab-spec-';

const revisionOf = ({ name }: { readonly name: string }): number => Number(/-(\d+)$/.exec(name)?.[1] ?? 0);

/** The newest record of each topology that has one, by its id. */
export function appliedRecordsIn(all: readonly VolumeRow[]): Map<string, AppliedRecord> {
  const volumes = withLabel(all, LABEL.applied).sort((a, b) => revisionOf(a) - revisionOf(b));
  return new Map(
    volumes.flatMap(({ labels }) => {
      const record = parseRecord(labels[LABEL.applied] ?? '');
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
  const old = (await listAppliedVolumes(engine)).filter(({ labels }) => labels[LABEL.topology] === id);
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

/** Anyone can write labels, so an invalid one yields undefined, never an error. */
export function parseRecord(json: string): AppliedRecord | undefined {
  const value = parseJson(json);
  if (!isRecord(value) || !isRecord(value.spec) || !isShape(value.spec.shape)) return undefined;
  const spec = readSpec(JSON.stringify(value.spec), value.spec.shape);
  const { nodes, unfinished } = value;
  if (!spec || !areWords(nodes)) return undefined;
  return unfinished === undefined || isUnfinished(unfinished) ? { spec, nodes, unfinished } : undefined;
}

const areWords = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((word) => typeof word === 'string' && /^[\w.-]+$/.test(word));

const isUnfinished = (value: unknown): value is UnfinishedChange =>
  isRecord(value) &&
  [value.fields, value.directives, value.leaving].every(areWords) &&
  typeof value.restarting === 'boolean' &&
  typeof value.rebalance === 'boolean' &&
  (value.creator === undefined || typeof value.creator === 'string') &&
  (value.request === undefined || (isRecord(value.request) && isRecord(value.request.fields))) &&
  (value.image === undefined || (typeof value.image === 'string' && !imageProblem(value.image)));
