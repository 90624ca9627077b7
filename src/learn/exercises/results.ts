/** Keeps the work of exercises in volumes that belong to no topology, one for each exercise. */

import { randomUUID } from 'node:crypto';
import type { Application } from '../../core/application';
import type { Engine } from '../../core/docker/engine';
import { createVolume, listVolumesWithLabel, removeVolume } from '../../core/docker/volumes/volumes';
import { Failure } from '../../core/model/failure';
import { render, text } from '../../core/model/text';
import { ensureTopologiesListed } from '../../core/monitor/known-topologies';
import {
  type ExercisePlan,
  type LocalizedString,
  localizedStringToText,
} from '../../core/stored/exercise-plan';
import { exerciseNotesOfKind, type RecordedReply } from '../../core/stored/exercise-progress';
import { isExerciseAttempt } from '../../core/stored/exercise-records';
import { LABEL } from '../../core/stored/labels';
import { packRecordsForLabel, unpackRecordsFromLabel } from '../../core/stored/records';
import { isConsoleEntry } from '../console/entry';
import { packTranscript } from '../console/transcript';
import { exerciseStepCount } from '../goals/exercise-steps';
import { isReportNodeInfoList } from '../goals/layout';
import { BUNDLED_EXERCISES } from './course';
import {
  type ExerciseAttemptWithTranscript,
  type ListedExerciseAttempt,
  readAttemptWithTranscript,
} from './exercise-attempt';
import { listLiveExercises } from './exercise-volumes';
import { exercisePlanOf } from './plan-of';

/** A learner waits for the next exercise meanwhile. Only a diagnosis of something unsettled takes longer. */
const DIAGNOSIS_TIMEOUT_MS = 1500;

const inEnglish = (planText: LocalizedString): string => render(localizedStringToText(planText));

/**
 * Only the titles identify an exercise, so that its other texts can be corrected. A copy without help is an exercise of
 * its own, since it is harder.
 */
const planIdentityOf = ({ title, topology, help = true, steps }: ExercisePlan): string =>
  JSON.stringify([inEnglish(title), topology.shape, help, steps.map((step) => inEnglish(step.title))]);

export const isSameExercise = (a: ExercisePlan, b: ExercisePlan): boolean =>
  planIdentityOf(a) === planIdentityOf(b);

const exerciseKeyOf = ({ progress }: ListedExerciseAttempt): string =>
  planIdentityOf(exercisePlanOf(progress));

const startTimeOf = ({ progress }: ListedExerciseAttempt): number =>
  exerciseNotesOfKind(progress, 'start')[0]?.at ?? 0;

/** The furthest attempt at each exercise, and of those the latest. */
export const furthestAttemptPerExercise = (
  exercises: readonly ListedExerciseAttempt[],
): ListedExerciseAttempt[] =>
  [...Map.groupBy(exercises, exerciseKeyOf).values()].flatMap((sameExercise) =>
    sameExercise
      .sort((a, b) => b.progress.done - a.progress.done || startTimeOf(b) - startTimeOf(a))
      .slice(0, 1),
  );

/** Newest first. Volumes that this release cannot read are left alone. */
async function readStoredResults(
  engine: Engine,
): Promise<(ListedExerciseAttempt & { readonly volume: string })[]> {
  const results = (await listVolumesWithLabel(engine, LABEL.result)).flatMap(({ name: volume, labels }) => {
    const [attempt] = unpackRecordsFromLabel(labels[LABEL.result] ?? '', isExerciseAttempt) ?? [];
    const entries = unpackRecordsFromLabel(labels[LABEL.transcript] ?? '', isConsoleEntry);
    if (!attempt || !entries || !isReportNodeInfoList(attempt.layout)) return [];
    const { origin: id, name, progress, attempts, layout } = attempt;
    return {
      volume,
      topology: { id, name },
      progress,
      attemptIds: attempts,
      storedAttempt: { ...attempt, layout, entries },
    };
  });
  return results.sort((a, b) => b.storedAttempt.at - a.storedAttempt.at);
}

/**
 * Lists each attempt once, with the ids of all attempts at its exercise. The live topology wins over a stored result.
 */
function mergeAttempts(
  live: readonly Omit<ListedExerciseAttempt, 'attemptIds'>[],
  stored: readonly ListedExerciseAttempt[],
): ListedExerciseAttempt[] {
  const all = [...live.map((one) => ({ ...one, attemptIds: [one.topology.id] })), ...stored];
  return [...Map.groupBy(all, exerciseKeyOf).values()].flatMap((sameExercise) => {
    const attempts = [...new Set(sameExercise.flatMap((one) => one.attemptIds))];
    return sameExercise
      .filter((one) => one === sameExercise.find(({ topology }) => topology.id === one.topology.id))
      .map((one) => ({ ...one, attemptIds: attempts }));
  });
}

/** The kept, live and ended exercises on an engine, in the order of the course; others come last. @throws Failure */
export async function listExerciseAttempts({ monitor }: Application): Promise<ListedExerciseAttempt[]> {
  const engine = await monitor.connect();
  await ensureTopologiesListed(monitor);
  const courseKeys = Object.values(BUNDLED_EXERCISES).map(planIdentityOf);
  const courseIndexOf = (one: ListedExerciseAttempt): number =>
    [...courseKeys, exerciseKeyOf(one)].indexOf(exerciseKeyOf(one));
  const attempts = mergeAttempts(
    await listLiveExercises(engine, monitor.store),
    await readStoredResults(engine),
  );
  return attempts.sort((a, b) => courseIndexOf(a) - courseIndexOf(b) || startTimeOf(a) - startTimeOf(b));
}

export interface ExerciseResultSummary {
  readonly plan: ExercisePlan;
  /** How many of its `totalSteps` the furthest attempt has done. */
  readonly doneStepCount: number;
  readonly totalSteps: number;
}

/** One for each kept or live exercise. @throws Failure */
export const listExerciseResults = async (app: Application): Promise<ExerciseResultSummary[]> =>
  furthestAttemptPerExercise(await listExerciseAttempts(app)).map(({ progress }) => ({
    plan: exercisePlanOf(progress),
    doneStepCount: progress.done,
    totalSteps: exerciseStepCount(progress),
  }));

/**
 * Keeps the work of an exercise beyond its topology. If another attempt got further, this one is only counted. It may be
 * called again, and does nothing for a topology that never was an exercise. The new volume is written before those that
 * were read are removed, so neither a crash nor another window loses a result.
 * @throws Failure
 */
export async function storeExerciseResult(app: Application, topologyId: string): Promise<void> {
  const engine = await app.monitor.connect();
  const liveExercise = (await listLiveExercises(engine, app.monitor.store)).find(
    (one) => one.topology.id === topologyId,
  );
  if (!liveExercise) return;
  const liveAttempt = await readAttemptWithTranscript(
    app,
    { ...liveExercise, attemptIds: [] },
    AbortSignal.timeout(DIAGNOSIS_TIMEOUT_MS),
  );
  const currentAttempt = { ...liveExercise, progress: liveAttempt.progress, attemptIds: [] };
  const storedAttempts = (await readStoredResults(engine)).filter(
    (one) => exerciseKeyOf(one) === exerciseKeyOf(currentAttempt),
  );
  for (const { storedAttempt = liveAttempt, attemptIds: attempts } of furthestAttemptPerExercise(
    mergeAttempts([currentAttempt], storedAttempts),
  ))
    await createVolume(engine, {
      name: `${storedAttempt.name}-${storedAttempt.origin.slice(0, 8)}-result-${randomUUID().slice(0, 8)}`,
      labels: resultLabelsOf({ ...storedAttempt, attempts }),
    });
  for (const { volume } of storedAttempts) await removeVolume(engine, volume);
}

/** If space is short, the servers' replies are cut, and then the commands too. @throws Failure */
function resultLabelsOf({ entries, ...attempt }: ExerciseAttemptWithTranscript): Record<string, string> {
  const { progress } = attempt;
  const notes = progress.notes?.filter(
    (note) => note.kind !== 'ran' || note === exerciseNotesOfKind(progress, 'ran', note.step).at(-1),
  );
  const packWithReplies = (
    shorten: (recordedReply: RecordedReply) => RecordedReply | [],
  ): string | undefined => {
    const shortenedNotes = notes?.map((note) =>
      'seen' in note ? { ...note, seen: note.seen.flatMap(shorten) } : note,
    );
    return packRecordsForLabel([{ ...attempt, progress: { ...progress, notes: shortenedNotes } }]);
  };
  const packed =
    packWithReplies((recordedReply) => recordedReply) ??
    packWithReplies((recordedReply) => ({ ...recordedReply, reply: [], isCut: true })) ??
    packWithReplies(() => []);
  if (!packed)
    throw new Failure(text('The exercise is too large to be stored'), {
      next: text('Shorten its texts, or split it into two.'),
    });
  return { [LABEL.result]: packed, [LABEL.transcript]: packTranscript(entries) };
}
