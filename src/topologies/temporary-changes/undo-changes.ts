/** Undoes temporary changes, whichever process made them. */

import { listAllContainers } from '../../core/docker/containers/list-containers';
import {
  type ChangeNoteLocation,
  readSavedSettingsOfNote,
  removeChangeNote,
  writeChangeNote,
} from '../../core/docker/records/change-notes';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { errorMessage } from '../../core/model/failure';
import {
  type ChangedNode,
  isChangeOfNode,
  type SettingsSavedBeforeRestart,
  type TemporaryChange,
  type TemporaryChangeNote,
} from '../../core/model/observed/change-note';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { endClientLockout } from '../lockout/admit-clients';
import { type NodeInTopology as ListedNode, openDedicatedConnection } from '../nodes/node-handle';
import { isExpectedError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { type RestoredSettings, restoreSettingsAfterRestart, withoutPlaintextPassword } from './undo-restart';
import { undoSettingChanges } from './undo-setting';

/** The outcome of undoing one node's changes. */
export interface NodeUndoResult {
  readonly node: NodeSnapshot;
  readonly changes: readonly TemporaryChange[];
  /** The names of the settings that were set back. */
  readonly undoneSettingNames?: readonly string[];
  /** Whether clients were still locked out. */
  readonly wereClientsLockedOut?: boolean;
  readonly restoredSettings?: RestoredSettings | undefined;
  /** Set if the changes are still to be undone. */
  readonly isPending?: boolean;
  /** Why the changes are still pending. Undefined if the node is stopped. */
  readonly pendingReason?: string | Text | undefined;
}

export interface UndoChangesOptions {
  /** Whether the operation that made the changes has ended. */
  readonly hasOperationEnded: boolean;
  /** The settings to restore after a restart; read from the note if missing. */
  readonly savedSettings?: SettingsSavedBeforeRestart | undefined;
  /** The ids of the nodes that the caller has just started. */
  readonly justStartedIds?: readonly string[] | undefined;
}

export function findChangedNode(
  { store }: ServerAndContainerAccess,
  change: ChangedNode,
): ListedNode | undefined {
  const listedNodes = store.topologies.flatMap((topology) =>
    topology.nodes.map((node) => ({ topology, node })),
  );
  return listedNodes.find(({ node }) => node.container && isChangeOfNode(change, node));
}

/** Where to keep the note of some changes; undefined if none of their nodes has a container. */
export function findChangeNoteLocation(
  monitor: ServerAndContainerAccess,
  changes: readonly ChangedNode[],
): ChangeNoteLocation | undefined {
  for (const change of changes) {
    const { topology, node } = findChangedNode(monitor, change) ?? {};
    if (topology && node?.container) return { topology, container: node.container };
  }
  return undefined;
}

/**
 * Undoes the changes of a note, and removes it. Those of nodes that are down or fail stay noted, for a later command.
 * @throws Failure if the engine does not respond
 */
export async function undoChangeNote(
  monitor: ServerAndContainerAccess,
  note: TemporaryChangeNote,
  options: UndoChangesOptions,
): Promise<NodeUndoResult[]> {
  const engine = await monitor.connect();
  const changes = await withoutObsoleteChanges(monitor, note.changes);
  const noteLocation = findChangeNoteLocation(monitor, changes);
  const hasSavedSettingsFile = noteLocation && changes.some(({ kind }) => kind === 'restart');
  const savedSettings =
    options.savedSettings ??
    (hasSavedSettingsFile ? await readSavedSettingsOfNote(engine, noteLocation, note) : undefined);
  const results = await undoTemporaryChanges(monitor, changes, note.at, { ...options, savedSettings });
  const pendingChanges = changes.filter(
    (change) => !results.some((result) => !result.isPending && result.changes.includes(change)),
  );
  const isNoteUnchanged =
    pendingChanges.length > 0 && pendingChanges.length === note.changes.length && note.creator === undefined;
  if (isNoteUnchanged || (pendingChanges.length > 0 && !noteLocation)) return results;
  // If the note is gone, another process has taken over.
  if (noteLocation && pendingChanges.length > 0 && (await hasVolume(engine, note.volume))) {
    const remainingNote = {
      topology: note.topology,
      at: note.at,
      creator: undefined,
      changes: pendingChanges,
    };
    await writeChangeNote(
      engine,
      noteLocation,
      remainingNote,
      savedSettings && withoutPlaintextPassword(savedSettings),
    );
  }
  await removeChangeNote(engine, note);
  return results;
}

/**
 * Leaves out the changes of nodes that were removed, and of containers that the user has replaced. A node of ours keeps
 * its files in a new container, and a repair keeps the old container until the new one has its settings.
 */
export async function withoutObsoleteChanges(
  monitor: ServerAndContainerAccess,
  changes: readonly TemporaryChange[],
): Promise<TemporaryChange[]> {
  const isStillRelevant = (change: TemporaryChange): boolean => {
    const { node, topology } = findChangedNode(monitor, change) ?? {};
    // The volume of a node whose container was pruned is still there.
    if (!node) return monitor.store.findNode(change.node)?.topology.origin === 'created';
    const isSameContainer = change.container === undefined || change.container === node.container?.id;
    return isSameContainer || topology?.origin === 'created' || change.kind === 'lockout';
  };
  const containers = changes.every(isStillRelevant) ? [] : await listAllContainers(await monitor.connect());
  return changes.filter(
    (one) => isStillRelevant(one) || containers.some(({ facts }) => facts.id === one.container),
  );
}

/** @param notedAt when the changes were noted, ms since 1970 @returns a result for each changed node that is listed */
export function undoTemporaryChanges(
  monitor: ServerAndContainerAccess,
  changes: readonly TemporaryChange[],
  notedAt: number,
  options: UndoChangesOptions,
): Promise<NodeUndoResult[]> {
  const byNode = Map.groupBy(changes, (change) => findChangedNode(monitor, change)?.node);
  return awaitAllThenThrow(
    [...byNode].flatMap(([node, nodeChanges]) =>
      node ? undoChangesOnNode(monitor, node, nodeChanges, notedAt, options) : [],
    ),
  );
}

async function undoChangesOnNode(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  changes: readonly TemporaryChange[],
  notedAt: number,
  { hasOperationEnded, savedSettings: saved, justStartedIds: started = [] }: UndoChangesOptions,
): Promise<NodeUndoResult> {
  const state = node.container?.state;
  if (state !== 'running')
    return { node, changes, isPending: true, pendingReason: state === 'paused' ? text('paused') : undefined };
  try {
    using connection = openDedicatedConnection(monitor, node);
    const server = { name: node.name, connection };
    const restartChange = changes.find((one) => one.kind === 'restart');
    const isJustStarted = started.includes(node.id);
    const restoredAfterRestart =
      restartChange &&
      saved &&
      (await restoreSettingsAfterRestart(monitor, {
        node,
        server,
        change: restartChange,
        savedSettings: saved,
        savedAtMs: notedAt,
        hasOperationEnded,
        isJustStarted,
      }));
    const lockout = changes.find((one) => one.kind === 'lockout');
    const wereClientsLockedOut =
      lockout !== undefined && (await endClientLockout(monitor, node, server, lockout.loader));
    const settingChanges = changes.filter((one) => one.kind === 'setting');
    const restoredSettingNames = await undoSettingChanges(monitor, node, server, settingChanges, notedAt);
    return {
      node,
      changes,
      undoneSettingNames: restoredSettingNames,
      wereClientsLockedOut,
      restoredSettings: restoredAfterRestart,
    };
  } catch (error) {
    if (!isExpectedError(error)) throw error;
    return { node, changes, isPending: true, pendingReason: errorMessage(error) };
  }
}

/** A sentence for each node that runs or is paused, and still has its changes. */
export const describeUndoProblems = (results: readonly NodeUndoResult[]): Text[] =>
  results.flatMap(({ node, changes, pendingReason: problem }) => {
    if (problem === undefined) return [];
    return changes.some(({ kind }) => kind === 'lockout')
      ? text(
          'After a restore or import, {0} may still refuse reads and writes ({1}). The next operation on the topology tries again to allow them.',
          node.name,
          problem,
        )
      : text(
          'The settings of {0} could not be set back ({1}). The next operation on the topology tries again.',
          node.name,
          problem,
        );
  });

/** A sentence about the settings and users that a restarted server has rejected. */
export function describeRefusedSettings({ node, restoredSettings: restart }: NodeUndoResult): Text[] {
  const list = restart?.refusedSettings.map(({ name, why }) => `${name} (${why})`).join(', ');
  return list
    ? [text('These settings of {0} could not be restored after its restart: {1}.', node.name, list)]
    : [];
}
