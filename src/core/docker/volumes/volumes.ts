import type { Backup } from '../../model/backup';
import { ignoreErrors, throwIfCancelled } from '../../model/failure';
import { text } from '../../model/text';
import { readBackupLabel } from '../../stored/backup-record';
import { LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import { type Engine, requestEngine } from '../engine';
import { engineErrorMessage, isNotFoundError } from '../engine-errors';

/**
 * Creates a named volume. Engines report success even if a volume with that name exists, so use a fresh name if it must
 * be empty. If the signal is aborted meanwhile, nothing is left behind.
 * @throws Failure, Cancelled.
 */
export async function createVolume(
  engine: Engine,
  options: { readonly name: string; readonly labels: Readonly<Record<string, string>> },
  signal?: AbortSignal,
): Promise<void> {
  throwIfCancelled(signal);
  const what = text('Volume {0} could not be created', options.name);
  const createOptions = { Name: options.name, Labels: { ...options.labels } };
  // The signal is not passed to the request: an aborted request may still have created the volume.
  await requestEngine(engine, what, (abortSignal) =>
    engine.docker.createVolume({ ...createOptions, abortSignal }),
  );
  if (signal?.aborted) await removeVolume(engine, options.name);
  throwIfCancelled(signal);
}

/**
 * Removes a volume and its data. No error if it does not exist.
 * @throws Failure (also while it is in use)
 */
export async function removeVolume(engine: Engine, name: string): Promise<void> {
  const what = text('Volume {0} could not be removed', name);
  // If another request removes it at the same time, Podman reports an internal error instead of 404.
  const hasVanished = (error: unknown): boolean => engineErrorMessage(error).endsWith('no such volume');
  await requestEngine(engine, what, (abortSignal) =>
    engine.docker.getVolume(name).remove({ abortSignal }).catch(ignoreErrors(isNotFoundError, hasVanished)),
  );
}

/** Whether a volume with exactly this name exists. @throws Failure, Cancelled. */
export async function hasVolume(engine: Engine, name: string, signal?: AbortSignal): Promise<boolean> {
  // The filter also matches volumes whose names merely contain this one.
  return (await listVolumes(engine, { name: [name] }, signal)).some((row) => row.name === name);
}

/**
 * All volumes, for callers that need several kinds. Leases are not among them on a Swarm.
 * @throws Failure
 */
export const listAllVolumes = (engine: Engine): Promise<VolumeRow[]> => listVolumes(engine, {});

export const volumesWithLabel = (volumes: readonly VolumeRow[], label: string): VolumeRow[] =>
  volumes.filter(({ labels }) => label in labels);

/** @param label its name, with or without `=` and a value @throws Failure, Cancelled */
export const listVolumesWithLabel = (
  engine: Engine,
  label: string,
  signal?: AbortSignal,
): Promise<VolumeRow[]> => listVolumes(engine, { label: [label] }, signal);

/** The volumes that carry our topology label. @throws Failure, Cancelled. */
export function listTopologyVolumes(engine: Engine, signal?: AbortSignal): Promise<VolumeRow[]> {
  return listVolumesWithLabel(engine, LABEL.topology, signal);
}

/** The volumes that represent a lease (lease.ts); empty while nobody holds it. @throws Failure, Cancelled. */
export function listLeaseVolumes(engine: Engine, lease: string, signal?: AbortSignal): Promise<VolumeRow[]> {
  return listVolumesWithLabel(engine, `${LABEL.lease}=${lease}`, signal);
}

/** The volumes of all leases. @throws Failure, Cancelled. */
export function listAllLeaseVolumes(engine: Engine, signal?: AbortSignal): Promise<VolumeRow[]> {
  return listVolumesWithLabel(engine, LABEL.lease, signal);
}

/** The volumes that hold backups. @throws Failure, Cancelled. */
export function listBackupVolumes(engine: Engine, signal?: AbortSignal): Promise<VolumeRow[]> {
  return listVolumesWithLabel(engine, LABEL.saved, signal);
}

/** The volumes that keep the activity of one topology, or of all. @throws Failure, Cancelled. */
export function listActivityVolumes(engine: Engine, topology?: string): Promise<VolumeRow[]> {
  return listVolumesWithLabel(
    engine,
    topology === undefined ? LABEL.activity : `${LABEL.activity}=${topology}`,
  );
}

function listVolumes(
  engine: Engine,
  filters: Record<string, string[]>,
  signal?: AbortSignal,
): Promise<VolumeRow[]> {
  const what = text('The volumes of "{0}" could not be listed', engine.name);
  const fetchVolumes = async (abortSignal: AbortSignal): Promise<VolumeRow[]> => {
    const { Volumes } = await engine.docker.listVolumes({ filters, abortSignal });
    return (Volumes ?? []).map((row) => {
      const createdAt = Date.parse('CreatedAt' in row ? String(row.CreatedAt) : '');
      return {
        name: row.Name,
        labels: row.Labels ?? {},
        ...(createdAt > 0 && { createdAt: engine.toLocalTime(createdAt) }),
      };
    });
  };
  return requestEngine(engine, what, fetchVolumes, { signal });
}

/**
 * A backup that was interrupted when its window closed, or that another window is still writing. It cannot be restored
 * but takes up space.
 */
interface UnfinishedBackup {
  readonly id: string;
  readonly name: string;
  readonly topology: string;
}

export interface BackupList {
  /** Newest first. */
  readonly completed: readonly Backup[];
  readonly unfinished: readonly UnfinishedBackup[];
}

/**
 * All backups on an engine, read from the labels of their volumes. Engine events do not cover volumes, so list again
 * after each change.
 * @throws Failure, Cancelled
 */
export async function listBackups(engine: Engine, signal?: AbortSignal): Promise<BackupList> {
  return backupListIn(await listBackupVolumes(engine, signal));
}

export function backupListIn(allVolumes: readonly VolumeRow[]): BackupList {
  const volumes = volumesWithLabel(allVolumes, LABEL.saved);
  const backups = volumes.flatMap(({ labels }) => readBackupLabel(labels) ?? []).sort((a, b) => b.at - a.at);
  const completeIds = new Set(backups.map(({ id }) => id));
  const unfinishedById = new Map<string, UnfinishedBackup>();
  for (const { labels } of volumes) {
    const id = labels[LABEL.saved] ?? '';
    if (completeIds.has(id)) continue;
    unfinishedById.set(id, {
      id,
      name: labels[LABEL.backupName] ?? id,
      topology: labels[LABEL.backupTopologyName] ?? '',
    });
  }
  return { completed: backups, unfinished: [...unfinishedById.values()] };
}
