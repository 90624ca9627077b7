/**
 * An operation that changes a setting or user for a while notes that here first, and undoes it with what it gets back. If
 * its process dies, the next command finds the note and undoes it (undo-left-changes.ts).
 */

import { removeChangeNote, writeChangeNote } from '../../core/docker/records/change-notes';
import { beginWork } from '../../core/locks/work-lease';
import { existing, warnOf } from '../../core/model/failure';
import {
  type ChangeNote,
  changedNode,
  type SavedSettings,
  type SettingChange,
  type TemporaryChange,
  type TemporarySetting,
  type TemporaryValues,
} from '../../core/model/observed/change-note';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { render } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { timeLimits } from '../../core/time-limits';
import { infoOf, type Server, settingOf } from '../compare-data/keyspace';
import { ownConnection } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { describeProblems, findChangedNode, homeOf, type UndoResult, undoNote } from './undo-changes';
import { readSettingsToSave, withoutClearPassword } from './undo-restart';

/** Only the first call of any method has an effect. */
export interface NotedChanges extends AsyncDisposable {
  /** What cannot be undone now stays noted. @throws Failure if the engine does not respond */
  undo(): Promise<UndoResult[]>;
  /** Leaves the note to the next command. */
  abandon(): Promise<void>;
  /** Removes the note without undoing anything, for changes that have ended with their server. @throws Failure */
  forget(): Promise<void>;
}

export const NO_CHANGES: NotedChanges = {
  undo: async () => [],
  abandon: async () => {},
  forget: async () => {},
  [Symbol.asyncDispose]: async () => {},
};

interface NoteOptions {
  /** The caller's work lease, if it has one that outlasts the changes. */
  readonly creator?: string | undefined;
  readonly saved?: SavedSettings | undefined;
}

/** Call it before making the changes. Disposing of the result undoes them, and logs what fails. @throws Failure */
export async function noteChanges(
  monitor: NodeControl,
  changes: readonly TemporaryChange[],
  { creator, saved }: NoteOptions = {},
): Promise<NotedChanges> {
  if (changes.length === 0) return NO_CHANGES;
  const engine = await monitor.connect();
  const home = existing(homeOf(monitor, changes));
  const topology = home.topology.id;
  const lease = creator ? undefined : await beginWork(engine, topology, monitor.log);
  const content = { topology, at: monitor.now(), creator: creator ?? lease?.creator, changes };
  let note: ChangeNote | undefined;
  try {
    note = await writeChangeNote(engine, home, content, saved && withoutClearPassword(saved));
  } catch (error) {
    await lease?.release();
    throw error;
  }
  const end = async <T>(act: (note: ChangeNote) => Promise<T>): Promise<T | undefined> => {
    const own = note;
    note = undefined;
    return own && act(own).finally(() => lease?.release());
  };
  const undoOwn = async (own: ChangeNote): Promise<UndoResult[]> => {
    // A node may have been started or unpaused since the last listing.
    if (changes.some((one) => findChangedNode(monitor, one)?.node.container?.state !== 'running'))
      await monitor.relist();
    return undoNote(monitor, own, { isLeft: false, saved });
  };
  const undo = async (): Promise<UndoResult[]> => (await end(undoOwn)) ?? [];
  return {
    undo,
    abandon: () => end(async () => {}),
    forget: () => end((own) => removeChangeNote(engine, own)),
    async [Symbol.asyncDispose](): Promise<void> {
      const results = await undo().catch(warnOf(monitor.log, 'undoing temporary changes'));
      for (const problem of describeProblems(results ?? [])) monitor.log.warn(render(problem));
    },
  };
}

/** Leaves out the settings that have these values already, or that the server does not report. @throws NoRoute, NoReply */
export async function planSettings(
  node: NodeSnapshot,
  server: Server,
  values: TemporaryValues,
): Promise<SettingChange[]> {
  const changes: SettingChange[] = [];
  for (const [name, during] of Object.entries(values) as [TemporarySetting, string][]) {
    const before = await settingOf(server, name);
    if (before !== undefined && before !== during)
      changes.push({ kind: 'setting', ...changedNode(node), name, before, during });
  }
  return changes;
}

/**
 * Gives settings of some nodes other values, until the result is undone or disposed of.
 * @param onError makes the change optional: it gets the errors of a node, and the others are changed all the same
 * @throws Failure, NoRoute, NoReply, ServerError; the settings have been set back then
 */
export async function changeSettings(
  monitor: NodeControl,
  nodes: readonly NodeSnapshot[],
  values: TemporaryValues,
  onError?: (node: NodeSnapshot, error: unknown) => void,
): Promise<NotedChanges> {
  const onEach = <T>(act: (node: NodeSnapshot, server: Server) => Promise<T[]>): Promise<T[]> =>
    settleAll(
      nodes.map(async (node) => {
        try {
          using connection = ownConnection(monitor, node);
          return await act(node, { name: node.name, connection });
        } catch (error) {
          if (!onError) throw error;
          onError(node, error);
          return [];
        }
      }),
    ).then((all) => all.flat());
  const changes = await onEach((node, server) => planSettings(node, server, values));
  const noted = await noteChanges(monitor, changes);
  try {
    await onEach(async ({ id }, { connection }) => {
      for (const { node, name, during } of changes)
        if (node === id) await connection.run(['CONFIG', 'SET', name, during], timeLimits.stalledReply);
      return [];
    });
  } catch (error) {
    await noted[Symbol.asyncDispose]();
    throw error;
  }
  return noted;
}

/**
 * Notes the settings and users of a data node that is about to be restarted. Undoing gives them to its next server.
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function noteRestart(monitor: NodeControl, node: NodeSnapshot): Promise<NotedChanges> {
  const server = { name: node.name, connection: await monitor.connectionTo(node.id) };
  const runId = (await infoOf(server, 'server')).get('run_id');
  const saved = await readSettingsToSave(monitor, node, server);
  return noteChanges(monitor, [{ kind: 'restart', ...changedNode(node), runId }], { saved });
}
