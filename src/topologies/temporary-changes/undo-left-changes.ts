import { LABEL } from '../../core/docker/labels';
import { readChangeNotes, removeChangeNote } from '../../core/docker/records/change-notes';
import { listLeaseVolumes } from '../../core/docker/volumes/volumes';
import { hasMakerEnded } from '../../core/locks/holder-process';
import { type ChangeNote, isNoteOf } from '../../core/model/observed/change-note';
import { NEVER } from '../../core/model/operation-context';
import { type Text, text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { rest } from '../../core/wait';
import {
  describeProblems,
  describeRefusals,
  type UndoResult,
  undoNote,
  withoutObsolete,
} from './undo-changes';

/** A process whose lease was pruned has renewed it after this time. In ms. */
const RENEWED_MS = 3000;

/**
 * Undoes the temporary changes of operations that are no longer running. That takes no lock, which would have to lapse
 * first: an operation that only stood still has lost its lock too, and so changes nothing more.
 * @param started the ids of the nodes that the caller has just started
 * @returns what the user should know, in whole sentences
 * @throws Failure if the engine does not respond
 */
export async function undoLeftChanges(
  monitor: NodeControl,
  topologyId: string,
  started: readonly string[] = [],
): Promise<Text[]> {
  const engine = await monitor.connect();
  const topology = monitor.store.get(topologyId);
  const all = await readChangeNotes(engine);
  if (!topology || all.length === 0) return [];
  const ended: string[] = [];
  for (const note of all) {
    if (!isNoteOf(note, topology)) await removeIfObsolete(monitor, note);
    else if (await hasEnded(monitor, note)) ended.push(note.volume);
  }
  if (ended.length === 0) return [];
  await monitor.relist();
  const results: UndoResult[] = [];
  // An operation that has finished since its note was read has no lease any more, like one that was killed.
  for (const note of (await readChangeNotes(engine)).filter(({ volume }) => ended.includes(volume))) {
    const its = await undoNote(monitor, note, { isLeft: true, started });
    // A paused node is reported only once: the note has no creator after the first attempt.
    results.push(...its.filter(({ node }) => node.container?.state !== 'paused' || note.creator));
  }
  await monitor.relist();
  const problems = describeProblems(results);
  const isAdmitted = problems.length === 0 && results.some(({ wasLocked }) => wasLocked);
  const isIncomplete = monitor.store.get(topologyId)?.unfinishedRestore !== undefined;
  return [
    ...describeLeftSettings(results),
    ...problems,
    ...(isAdmitted ? [clientsAdmitted(topology.name, isIncomplete)] : []),
  ];
}

async function hasEnded(monitor: NodeControl, note: ChangeNote): Promise<boolean> {
  const { creator, topology } = note;
  if (creator === undefined || hasMakerEnded(note)) return true;
  const ask = async (): Promise<boolean> => (await monitor.endedWork(topology))(creator);
  if (!(await ask())) return false;
  if ((await listLeaseVolumes(await monitor.connect(), creator)).length > 0) return ask();
  await rest(RENEWED_MS, NEVER);
  return ask();
}

/** Nothing else removes the note of a discovered topology whose containers the user has removed. */
async function removeIfObsolete(monitor: NodeControl, note: ChangeNote): Promise<void> {
  const isIdentified = note.changes.every(({ container }) => container !== undefined);
  if (LABEL.topology in note.labels || !isIdentified || note.labels[LABEL.machine]) return;
  if ((await withoutObsolete(monitor, note.changes)).length === 0)
    await removeChangeNote(await monitor.connect(), note);
}

const clientsAdmitted = (topology: string, isIncomplete: boolean): Text =>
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
export function describeLeftSettings(results: readonly UndoResult[]): Text[] {
  const bySettings = Map.groupBy(results, ({ settings = [] }) => settings.join(', '));
  const setBack = [...bySettings].flatMap(([settings, nodes]) =>
    settings === ''
      ? []
      : text(
          'An interrupted operation had changed settings of {0}. These have their previous values again: {1}.',
          nodes.map(({ node }) => node.name).join(', '),
          settings,
        ),
  );
  return [...setBack, ...results.flatMap(describeRestart)];
}

function describeRestart(result: UndoResult): Text[] {
  const { restored = [], doubtful = [] } = result.restart ?? {};
  const { name } = result.node;
  const back = text(
    'An interrupted operation had made {0} lose settings that were only set at run time. It has them again: {1}.',
    name,
    restored.join(', '),
  );
  const unchanged = text(
    '{0} was reconfigured after an interrupted operation had stopped it, so these were not set back to what they were before: {1}.',
    name,
    doubtful.join(', '),
  );
  return [
    ...(restored.length > 0 ? [back] : []),
    ...(doubtful.length > 0 ? [unchanged] : []),
    ...describeRefusals(result),
  ];
}
