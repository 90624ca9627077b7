/**
 * An operation that changes a setting or user for a while first stores a note here, and undoes the change with the
 * returned handle. If its process dies, the next command finds the note and undoes the change
 * (undo-leftover-changes.ts).
 */

import { removeChangeNote, writeChangeNote } from '../../core/docker/records/change-notes';
import { takeOperationLease } from '../../core/locks/operation-lease';
import { requireTopologyExists, warnOnError } from '../../core/model/failure';
import {
  type SettingsSavedBeforeRestart,
  type TemporaryChange,
  type TemporaryChangeNote,
  type TemporarySetting,
  type TemporarySettingChange,
  type TemporarySettingValues,
  toChangedNode,
} from '../../core/model/observed/change-note';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { render } from '../../core/model/text';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import { type ConnectedServer, queryConfigValue, queryInfo } from '../nodes/keyspace';
import { openDedicatedConnection } from '../nodes/node-handle';
import { awaitAllThenThrow } from '../nodes/wait';
import {
  describeUndoProblems,
  findChangedNode,
  findChangeNoteLocation,
  type NodeUndoResult,
  undoChangeNote,
} from './undo-changes';
import { readSettingsToSave, withoutPlaintextPassword } from './undo-restart';

/** Only the first call of any method has an effect. */
export interface TemporaryChangesHandle extends AsyncDisposable {
  /**
   * Undoes the changes. Those that cannot be undone yet stay in the note.
   * @throws Failure if the engine does not respond
   */
  undo(): Promise<NodeUndoResult[]>;
  /** Leaves the note to the next command. */
  leaveForLaterUndo(): Promise<void>;
  /** Removes the note without undoing anything, for changes that have ended with their server. @throws Failure */
  discardNote(): Promise<void>;
}

export const NO_TEMPORARY_CHANGES: TemporaryChangesHandle = {
  undo: async () => [],
  leaveForLaterUndo: async () => {},
  discardNote: async () => {},
  [Symbol.asyncDispose]: async () => {},
};

interface ChangeNoteOptions {
  /** The caller's operation lease, if it has one that outlasts the changes. */
  readonly creatorLease?: string | undefined;
  readonly savedSettings?: SettingsSavedBeforeRestart | undefined;
}

/**
 * Stores a note of changes, and must be called before they are made. Disposing of the result undoes them, and logs any
 * failure.
 * @throws Failure
 */
export async function recordTemporaryChanges(
  monitor: ServerAndContainerAccess,
  changes: readonly TemporaryChange[],
  { creatorLease: creator, savedSettings: saved }: ChangeNoteOptions = {},
): Promise<TemporaryChangesHandle> {
  if (changes.length === 0) return NO_TEMPORARY_CHANGES;
  const engine = await monitor.connect();
  const noteLocation = requireTopologyExists(findChangeNoteLocation(monitor, changes));
  const topology = noteLocation.topology.id;
  const lease = creator ? undefined : await takeOperationLease(engine, topology, monitor.log);
  const content = { topology, at: monitor.now(), creator: creator ?? lease?.creator, changes };
  let note: TemporaryChangeNote | undefined;
  try {
    note = await writeChangeNote(engine, noteLocation, content, saved && withoutPlaintextPassword(saved));
  } catch (error) {
    await lease?.release();
    throw error;
  }
  const finishOnce = async <T>(action: (note: TemporaryChangeNote) => Promise<T>): Promise<T | undefined> => {
    const pendingNote = note;
    note = undefined;
    return pendingNote && action(pendingNote).finally(() => lease?.release());
  };
  const undoPendingNote = async (pendingNote: TemporaryChangeNote): Promise<NodeUndoResult[]> => {
    // A node may have been started or unpaused since the last listing.
    if (changes.some((one) => findChangedNode(monitor, one)?.node.container?.state !== 'running'))
      await monitor.relistTopologies();
    return undoChangeNote(monitor, pendingNote, { hasOperationEnded: false, savedSettings: saved });
  };
  const undo = async (): Promise<NodeUndoResult[]> => (await finishOnce(undoPendingNote)) ?? [];
  return {
    undo,
    leaveForLaterUndo: () => finishOnce(async () => {}),
    discardNote: () => finishOnce((pendingNote) => removeChangeNote(engine, pendingNote)),
    async [Symbol.asyncDispose](): Promise<void> {
      const results = await undo().catch(warnOnError(monitor.log, 'undoing temporary changes'));
      for (const problem of describeUndoProblems(results ?? [])) monitor.log.warn(render(problem));
    },
  };
}

/** Leaves out the settings that have these values already, or that the server does not report. @throws NoRouteError, NoReplyError */
export async function planSettingChanges(
  node: NodeSnapshot,
  server: ConnectedServer,
  values: TemporarySettingValues,
): Promise<TemporarySettingChange[]> {
  const changes: TemporarySettingChange[] = [];
  for (const [name, temporaryValue] of Object.entries(values) as [TemporarySetting, string][]) {
    const previousValue = await queryConfigValue(server, name);
    if (previousValue !== undefined && previousValue !== temporaryValue)
      changes.push({
        kind: 'setting',
        ...toChangedNode(node),
        name,
        before: previousValue,
        during: temporaryValue,
      });
  }
  return changes;
}

/**
 * Changes settings of some nodes until the result is undone or disposed of.
 * @param onError makes the change optional: it receives a node's error, and the other nodes are still changed
 * @throws Failure, NoRouteError, NoReplyError, ServerError; the settings have been set back then
 */
export async function changeSettingsTemporarily(
  monitor: ServerAndContainerAccess,
  nodes: readonly NodeSnapshot[],
  values: TemporarySettingValues,
  onError?: (node: NodeSnapshot, error: unknown) => void,
): Promise<TemporaryChangesHandle> {
  const runOnEachNode = <T>(
    action: (node: NodeSnapshot, server: ConnectedServer) => Promise<T[]>,
  ): Promise<T[]> =>
    awaitAllThenThrow(
      nodes.map(async (node) => {
        try {
          using connection = openDedicatedConnection(monitor, node);
          return await action(node, { name: node.name, connection });
        } catch (error) {
          if (!onError) throw error;
          onError(node, error);
          return [];
        }
      }),
    ).then((results) => results.flat());
  const changes = await runOnEachNode((node, server) => planSettingChanges(node, server, values));
  const changesHandle = await recordTemporaryChanges(monitor, changes);
  try {
    await runOnEachNode(async ({ id }, { connection }) => {
      for (const { node, name, during } of changes)
        if (node === id) await connection.run(['CONFIG', 'SET', name, during], timeLimits.stalledReply);
      return [];
    });
  } catch (error) {
    await changesHandle[Symbol.asyncDispose]();
    throw error;
  }
  return changesHandle;
}

/**
 * Notes the settings and users of a data node that is about to be restarted. Undoing applies them to the restarted
 * server.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function recordSettingsBeforeRestart(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
): Promise<TemporaryChangesHandle> {
  const server = { name: node.name, connection: await monitor.connectionTo(node.id) };
  const runId = (await queryInfo(server, 'server')).get('run_id');
  const savedSettings = await readSettingsToSave(monitor, node, server);
  return recordTemporaryChanges(monitor, [{ kind: 'restart', ...toChangedNode(node), runId }], {
    savedSettings,
  });
}
