import { hasVolumeCreatorExited } from '../../core/docker/holder-process';
import { readChangeNotes, removeChangeNote } from '../../core/docker/records/change-notes';
import { listLeaseVolumes } from '../../core/docker/volumes/volumes';
import { isChangeNoteOfTopology, type TemporaryChangeNote } from '../../core/model/observed/change-note';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { LABEL } from '../../core/stored/labels';
import { cancelableDelay } from '../../core/wait';
import {
  describeRefusedSettings,
  describeUndoProblems,
  type NodeUndoResult,
  undoChangeNote,
  withoutObsoleteChanges,
} from './undo-changes';

/** A process whose lease was pruned renews it within this time. */
const LEASE_RENEWAL_GRACE_MS = 3000;

/**
 * Undoes the temporary changes of operations that are no longer running. It takes no lock, because the old lock would
 * have to lapse first. An operation that was only stalled has lost its lock too, and so changes nothing more.
 * @param justStartedIds the ids of the nodes that the caller has just started
 * @returns messages for the user, in whole sentences
 * @throws Failure if the engine does not respond
 */
export async function undoLeftoverChanges(
  monitor: ServerAndContainerAccess,
  topologyId: string,
  justStartedIds: readonly string[] = [],
): Promise<Text[]> {
  const engine = await monitor.connect();
  const topology = monitor.store.get(topologyId);
  const notes = await readChangeNotes(engine);
  if (!topology || notes.length === 0) return [];
  const leftoverVolumes: string[] = [];
  for (const note of notes) {
    if (!isChangeNoteOfTopology(note, topology)) await removeIfObsolete(monitor, note);
    else if (await hasOperationEnded(monitor, note)) leftoverVolumes.push(note.volume);
  }
  if (leftoverVolumes.length === 0) return [];
  await monitor.relistTopologies();
  const results: NodeUndoResult[] = [];
  // An operation that has finished since its note was read has no lease any more, like one that was killed.
  for (const note of (await readChangeNotes(engine)).filter(({ volume }) =>
    leftoverVolumes.includes(volume),
  )) {
    const noteResults = await undoChangeNote(monitor, note, {
      hasOperationEnded: true,
      justStartedIds,
    });
    // A paused node is reported only once: the note has no creator after the first attempt.
    results.push(...noteResults.filter(({ node }) => node.container?.state !== 'paused' || note.creator));
  }
  await monitor.relistTopologies();
  const problems = describeUndoProblems(results);
  const wereClientsAdmitted =
    problems.length === 0 && results.some(({ wereClientsLockedOut }) => wereClientsLockedOut);
  const isIncomplete = monitor.store.get(topologyId)?.unfinishedRestore !== undefined;
  return [
    ...describeUndoneSettings(results),
    ...problems,
    ...(wereClientsAdmitted ? [describeClientsAdmitted(topology.name, isIncomplete)] : []),
  ];
}

async function hasOperationEnded(
  monitor: ServerAndContainerAccess,
  note: TemporaryChangeNote,
): Promise<boolean> {
  const { creator, topology } = note;
  if (creator === undefined || hasVolumeCreatorExited(note)) return true;
  const hasOwningOperationEnded = async (): Promise<boolean> =>
    (await monitor.readOperationEndedCheck(topology))(creator);
  if (!(await hasOwningOperationEnded())) return false;
  if ((await listLeaseVolumes(await monitor.connect(), creator)).length > 0) return hasOwningOperationEnded();
  await cancelableDelay(LEASE_RENEWAL_GRACE_MS, NEVER_ABORTED);
  return hasOwningOperationEnded();
}

/** Nothing else removes the note of a discovered topology whose containers the user has removed. */
async function removeIfObsolete(monitor: ServerAndContainerAccess, note: TemporaryChangeNote): Promise<void> {
  const hasContainerIds = note.changes.every(({ container }) => container !== undefined);
  if (LABEL.topology in note.labels || !hasContainerIds || note.labels[LABEL.machine]) return;
  if ((await withoutObsoleteChanges(monitor, note.changes)).length === 0)
    await removeChangeNote(await monitor.connect(), note);
}

const describeClientsAdmitted = (topology: string, isIncomplete: boolean): Text =>
  isIncomplete
    ? text(
        'An interrupted restore or import had locked clients out of {0}. They can read and write again, but the data may be incomplete.',
        topology,
      )
    : text(
        'An interrupted restore or import had locked clients out of {0}. They can read and write again.',
        topology,
      );

/** Nodes with the same settings share a sentence. */
export function describeUndoneSettings(results: readonly NodeUndoResult[]): Text[] {
  const bySettings = Map.groupBy(results, ({ undoneSettingNames: settings = [] }) => settings.join(', '));
  const messages = [...bySettings].flatMap(([settings, nodes]) =>
    settings === ''
      ? []
      : text(
          'An interrupted operation had changed settings of {0}. These have their previous values again: {1}.',
          nodes.map(({ node }) => node.name).join(', '),
          settings,
        ),
  );
  return [...messages, ...results.flatMap(describeRestart)];
}

function describeRestart(result: NodeUndoResult): Text[] {
  const { restoredNames: restored = [], possiblyUserChangedNames = [] } = result.restoredSettings ?? {};
  const { name } = result.node;
  const restoredMessage = text(
    'An interrupted operation had made {0} lose settings that were only set at run time. It has them again: {1}.',
    name,
    restored.join(', '),
  );
  const unchangedMessage = text(
    '{0} was reconfigured after an interrupted operation had stopped it, so these were not set back to what they were before: {1}.',
    name,
    possiblyUserChangedNames.join(', '),
  );
  return [
    ...(restored.length > 0 ? [restoredMessage] : []),
    ...(possiblyUserChangedNames.length > 0 ? [unchangedMessage] : []),
    ...describeRefusedSettings(result),
  ];
}
