/**
 * Each note of temporary changes is a volume. Its label has the changes, so the list of volumes that every command reads
 * anyway shows it, and a file in it has what may be secret. A container that never runs mounts the volume, which keeps it
 * from being pruned as unused.
 */

import { randomUUID } from 'node:crypto';
import { DATA_DIR } from '../../model/config/node-paths';
import type { SettingsSavedBeforeRestart, TemporaryChangeNote } from '../../model/observed/change-note';
import type { ContainerFacts, TopologySnapshot } from '../../model/snapshot';
import {
  readChangeNote,
  readLegacyClientLockoutRecord,
  readSavedSettings,
  type StoredChangeNote,
} from '../../stored/change-note';
import { buildTopologyLabels, LABEL } from '../../stored/labels';
import type { VolumeRow } from '../../stored/node-volumes';
import { createContainer, inspectContainer } from '../containers/containers';
import { removeUnstartedHelpersOfVolume } from '../containers/helper-container';
import { listHelperContainers } from '../containers/list-containers';
import type { Engine } from '../engine';
import { readContainerFile, writeContainerFiles } from '../files/files';
import { currentProcessLabels } from '../holder-process';
import { createVolume, listAllVolumes, removeVolume } from '../volumes/volumes';

export const CHANGE_NOTE_VOLUME_PREFIX = 'redis-topology-lab-changes-';

const SETTINGS_FILE = 'settings.json';

/** Where a note is kept: with a topology, and beside a container whose image the engine therefore has. */
export interface ChangeNoteLocation {
  readonly topology: Pick<TopologySnapshot, 'id' | 'name' | 'topologyFileId' | 'origin'>;
  readonly container: Pick<ContainerFacts, 'id' | 'machine'>;
}

/** @throws Failure; nothing is left behind then */
export async function writeChangeNote(
  engine: Engine,
  location: ChangeNoteLocation,
  content: StoredChangeNote,
  savedSettings?: SettingsSavedBeforeRestart,
): Promise<TemporaryChangeNote> {
  const { id: topology, name, topologyFileId: file, origin } = location.topology;
  const volume = CHANGE_NOTE_VOLUME_PREFIX + randomUUID().slice(0, 8);
  const labels = {
    // With these, it is removed with the topology.
    ...(origin === 'created' && buildTopologyLabels({ topology, name, file })),
    [LABEL.machine]: location.container.machine ?? '',
    [LABEL.changes]: JSON.stringify(content),
    ...currentProcessLabels(),
  };
  await createVolume(engine, { name: volume, labels });
  try {
    const holderContainerId = await createVolumeHolder(engine, location, volume);
    const fileOptions = { path: SETTINGS_FILE, mode: 0o600, uid: 0, gid: 0 };
    if (savedSettings)
      await writeContainerFiles(engine, holderContainerId, DATA_DIR, [
        { ...fileOptions, content: JSON.stringify(savedSettings) },
      ]);
  } catch (error) {
    await removeChangeNote(engine, { volume });
    throw error;
  }
  return { ...content, volume, labels };
}

async function createVolumeHolder(
  engine: Engine,
  { topology, container }: ChangeNoteLocation,
  volume: string,
): Promise<string> {
  return createContainer(engine, {
    name: volume,
    // The tag of a running container's image may have been removed.
    image: (await inspectContainer(engine, container.id)).Image,
    command: ['true'],
    labels: { [LABEL.held]: randomUUID(), [LABEL.topology]: topology.id, [LABEL.changes]: volume },
    volume: { name: volume, target: DATA_DIR },
  });
}

/**
 * The settings that were saved with a note. Undefined if the process that wrote the note died before it had stored
 * them.
 * @throws Failure
 */
export async function readSavedSettingsOfNote(
  engine: Engine,
  location: ChangeNoteLocation,
  { volume }: TemporaryChangeNote,
): Promise<SettingsSavedBeforeRestart | undefined> {
  const holders = await listHelperContainers(engine, LABEL.changes);
  // A prune of stopped containers removes the holder, and leaves the volume.
  const holderContainerId =
    holders.find(({ rawLabels }) => rawLabels[LABEL.changes] === volume)?.facts.id ??
    (await createVolumeHolder(engine, location, volume));
  return readSavedSettings(
    (await readContainerFile(engine, holderContainerId, `${DATA_DIR}/${SETTINGS_FILE}`))?.toString(),
  );
}

/** @throws Failure */
export async function removeChangeNote(
  engine: Engine,
  { volume }: Pick<TemporaryChangeNote, 'volume'>,
): Promise<void> {
  await removeUnstartedHelpersOfVolume(engine, volume);
  await removeVolume(engine, volume);
}

/** Newest first, which is the order in which to undo them. */
export function changeNotesIn(volumes: readonly VolumeRow[]): TemporaryChangeNote[] {
  return volumes
    .flatMap(({ name: volume, labels }) => {
      const { [LABEL.changes]: changes, [LABEL.restoreRecord]: restoring } = labels;
      const note = changes
        ? readChangeNote(changes)
        : restoring
          ? readLegacyClientLockoutRecord(restoring)
          : undefined;
      return note ? [{ ...note, volume, labels }] : [];
    })
    .sort((a, b) => b.at - a.at);
}

/** @throws Failure */
export const readChangeNotes = async (engine: Engine): Promise<TemporaryChangeNote[]> =>
  changeNotesIn(await listAllVolumes(engine));
