/** Undoes temporary changes, whichever process made them. */

import { listAllContainers } from '../../core/docker/containers/list-containers';
import {
  type NoteLocation,
  readSavedSettingsOf,
  removeChangeNote,
  writeChangeNote,
} from '../../core/docker/records/change-notes';
import { hasVolume } from '../../core/docker/volumes/volumes';
import { errorMessage } from '../../core/model/failure';
import {
  type ChangedNode,
  type ChangeNote,
  isChangeOf,
  type SavedSettings,
  type TemporaryChange,
} from '../../core/model/observed/change-note';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { admitClients } from '../lockout/admit-clients';
import { type NodeInTopology as ListedNode, openDedicatedConnection } from '../nodes/node-handle';
import { isExpectedError } from '../nodes/server-errors';
import { settleAll } from '../nodes/wait';
import { type RestoredSettings, undoRestart, withoutClearPassword } from './undo-restart';
import { undoSettings } from './undo-setting';

/** The outcome of undoing one node's changes. */
export interface UndoResult {
  readonly node: NodeSnapshot;
  readonly changes: readonly TemporaryChange[];
  /** The names of the settings that were set back. */
  readonly settings?: readonly string[];
  /** Whether clients were still locked out. */
  readonly wereClientsLockedOut?: boolean;
  readonly restart?: RestoredSettings | undefined;
  /** Set if the changes are still to be undone. */
  readonly isPending?: boolean;
  /** Why the changes are still pending. Undefined if the node is stopped. */
  readonly problem?: string | Text | undefined;
}

export interface UndoOptions {
  /** Whether the operation that made the changes has ended. */
  readonly isLeftover: boolean;
  /** The settings to restore after a restart; read from the note if missing. */
  readonly saved?: SavedSettings | undefined;
  /** The ids of the nodes that the caller has just started. */
  readonly started?: readonly string[] | undefined;
}

export function findChangedNode({ store }: NodeControl, change: ChangedNode): ListedNode | undefined {
  const listedNodes = store.topologies.flatMap((topology) =>
    topology.nodes.map((node) => ({ topology, node })),
  );
  return listedNodes.find(({ node }) => node.container && isChangeOf(change, node));
}

/** Where to keep the note of some changes; undefined if none of their nodes has a container. */
export function findNoteLocation(
  monitor: NodeControl,
  changes: readonly ChangedNode[],
): NoteLocation | undefined {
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
export async function undoNote(
  monitor: NodeControl,
  note: ChangeNote,
  options: UndoOptions,
): Promise<UndoResult[]> {
  const engine = await monitor.connect();
  const changes = await withoutObsoleteChanges(monitor, note.changes);
  const noteLocation = findNoteLocation(monitor, changes);
  const hasSavedSettingsFile = noteLocation && changes.some(({ kind }) => kind === 'restart');
  const saved =
    options.saved ??
    (hasSavedSettingsFile ? await readSavedSettingsOf(engine, noteLocation, note) : undefined);
  const results = await undoChanges(monitor, changes, note.at, { ...options, saved });
  const pending = changes.filter(
    (change) => !results.some((result) => !result.isPending && result.changes.includes(change)),
  );
  const isNoteUnchanged =
    pending.length > 0 && pending.length === note.changes.length && note.creator === undefined;
  if (isNoteUnchanged || (pending.length > 0 && !noteLocation)) return results;
  // If the note is gone, another process has taken over.
  if (noteLocation && pending.length > 0 && (await hasVolume(engine, note.volume))) {
    const remainingNote = { topology: note.topology, at: note.at, creator: undefined, changes: pending };
    await writeChangeNote(engine, noteLocation, remainingNote, saved && withoutClearPassword(saved));
  }
  await removeChangeNote(engine, note);
  return results;
}

/**
 * Leaves out the changes of nodes that were removed, and of containers that the user has replaced. A node of ours keeps
 * its files in a new container, and a repair keeps the old container until the new one has its settings.
 */
export async function withoutObsoleteChanges(
  monitor: NodeControl,
  changes: readonly TemporaryChange[],
): Promise<TemporaryChange[]> {
  const isCurrent = (change: TemporaryChange): boolean => {
    const { node, topology } = findChangedNode(monitor, change) ?? {};
    // The volume of a node whose container was pruned is still there.
    if (!node) return monitor.store.findNode(change.node)?.topology.origin === 'created';
    const isSameContainer = change.container === undefined || change.container === node.container?.id;
    return isSameContainer || topology?.origin === 'created' || change.kind === 'lockout';
  };
  const containers = changes.every(isCurrent) ? [] : await listAllContainers(await monitor.connect());
  return changes.filter(
    (one) => isCurrent(one) || containers.some(({ facts }) => facts.id === one.container),
  );
}

/** @param notedAt when the changes were noted, ms since 1970 @returns a result for each changed node that is listed */
export function undoChanges(
  monitor: NodeControl,
  changes: readonly TemporaryChange[],
  notedAt: number,
  options: UndoOptions,
): Promise<UndoResult[]> {
  const byNode = Map.groupBy(changes, (change) => findChangedNode(monitor, change)?.node);
  return settleAll(
    [...byNode].flatMap(([node, nodeChanges]) =>
      node ? undoChangesOnNode(monitor, node, nodeChanges, notedAt, options) : [],
    ),
  );
}

async function undoChangesOnNode(
  monitor: NodeControl,
  node: NodeSnapshot,
  changes: readonly TemporaryChange[],
  notedAt: number,
  { isLeftover, saved, started = [] }: UndoOptions,
): Promise<UndoResult> {
  const state = node.container?.state;
  if (state !== 'running')
    return { node, changes, isPending: true, problem: state === 'paused' ? text('paused') : undefined };
  try {
    using connection = openDedicatedConnection(monitor, node);
    const server = { name: node.name, connection };
    const restartChange = changes.find((one) => one.kind === 'restart');
    const isJustStarted = started.includes(node.id);
    const restart =
      restartChange &&
      saved &&
      (await undoRestart(monitor, {
        node,
        server,
        change: restartChange,
        saved,
        at: notedAt,
        isLeftover,
        isJustStarted,
      }));
    const lockout = changes.find((one) => one.kind === 'lockout');
    const wereClientsLockedOut =
      lockout !== undefined && (await admitClients(monitor, node, server, lockout.loader));
    const settingChanges = changes.filter((one) => one.kind === 'setting');
    const restoredSettingNames = await undoSettings(monitor, node, server, settingChanges, notedAt);
    return { node, changes, settings: restoredSettingNames, wereClientsLockedOut, restart };
  } catch (error) {
    if (!isExpectedError(error)) throw error;
    return { node, changes, isPending: true, problem: errorMessage(error) };
  }
}

/** A sentence for each node that runs or is paused, and still has its changes. */
export const describeUndoProblems = (results: readonly UndoResult[]): Text[] =>
  results.flatMap(({ node, changes, problem }) => {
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
export function describeRefusedSettings({ node, restart }: UndoResult): Text[] {
  const list = restart?.refused.map(({ name, why }) => `${name} (${why})`).join(', ');
  return list
    ? [text('These settings of {0} could not be restored after its restart: {1}.', node.name, list)]
    : [];
}
