/** Keeps the work of exercises in volumes that belong to no topology, one for each exercise. */

import { randomUUID } from 'node:crypto';
import type { Application } from '../../core/application';
import type { Engine } from '../../core/docker/engine';
import { LABEL } from '../../core/docker/labels';
import { createVolume, listVolumesWith, removeVolume } from '../../core/docker/volumes/volumes';
import { type ExercisePlan, type Words, wordsText } from '../../core/model/exercise-plan';
import { notesOf, type Seen } from '../../core/model/exercise-progress';
import { stepCount } from '../../core/model/exercise-steps';
import { Failure } from '../../core/model/failure';
import { render, text } from '../../core/model/text';
import { ensureListed } from '../../core/monitor/known-topologies';
import { isAttempt } from '../../core/stored/exercise-records';
import { packRecords, unpackRecords } from '../../core/stored/records';
import { isConsoleEntry } from '../console/entry';
import { COURSE } from './course';
import { listExercises } from './exercise-volumes';
import { type Exercise, type ExerciseWork, workOf } from './exercise-work';
import { isLayout } from './goals/layout';
import { planOf } from './plan-of';
import { packTranscript } from './transcript';

/** A learner waits for the next exercise meanwhile. Only a diagnosis of something unsettled takes longer. */
const DIAGNOSIS_MS = 1500;

const inEnglish = (words: Words): string => render(wordsText(words));

/** Other texts may be corrected. A copy without help is an exercise of its own, since it is harder. */
const identityOf = ({ title, topology, help = true, steps }: ExercisePlan): string =>
  JSON.stringify([inEnglish(title), topology.shape, help, steps.map((step) => inEnglish(step.title))]);

export const isSameExercise = (a: ExercisePlan, b: ExercisePlan): boolean => identityOf(a) === identityOf(b);

const keyOf = ({ progress }: Exercise): string => identityOf(planOf(progress));

const begunAt = ({ progress }: Exercise): number => notesOf(progress, 'start')[0]?.at ?? 0;

/** The furthest attempt at each exercise, and of those the latest. */
export const furthestOf = (exercises: readonly Exercise[]): Exercise[] =>
  [...Map.groupBy(exercises, keyOf).values()].flatMap((same) =>
    same.sort((a, b) => b.progress.done - a.progress.done || begunAt(b) - begunAt(a)).slice(0, 1),
  );

/** Newest first. Volumes that this release cannot read are left alone. */
async function readKept(engine: Engine): Promise<(Exercise & { readonly volume: string })[]> {
  const found = (await listVolumesWith(engine, LABEL.result)).flatMap(({ name: volume, labels }) => {
    const [attempt] = unpackRecords(labels[LABEL.result] ?? '', isAttempt) ?? [];
    const entries = unpackRecords(labels[LABEL.transcript] ?? '', isConsoleEntry);
    if (!attempt || !entries || !isLayout(attempt.layout)) return [];
    const { origin: id, name, progress, attempts, layout } = attempt;
    return { volume, topology: { id, name }, progress, attempts, kept: { ...attempt, layout, entries } };
  });
  return found.sort((a, b) => b.kept.at - a.kept.at);
}

/** Each attempt once, as its topology has it if that exists, and with all attempts at its exercise. */
function unite(live: readonly Omit<Exercise, 'attempts'>[], kept: readonly Exercise[]): Exercise[] {
  const all = [...live.map((one) => ({ ...one, attempts: [one.topology.id] })), ...kept];
  return [...Map.groupBy(all, keyOf).values()].flatMap((same) => {
    const attempts = [...new Set(same.flatMap((one) => one.attempts))];
    return same
      .filter((one) => one === same.find(({ topology }) => topology.id === one.topology.id))
      .map((one) => ({ ...one, attempts }));
  });
}

/** The kept, live and ended exercises on an engine, in the order of the course; others come last. @throws Failure */
export async function exercisesOn({ monitor }: Application): Promise<Exercise[]> {
  const engine = await monitor.connect();
  await ensureListed(monitor);
  const course = Object.values(COURSE).map(identityOf);
  const place = (one: Exercise): number => [...course, keyOf(one)].indexOf(keyOf(one));
  const all = unite(await listExercises(engine, monitor.store), await readKept(engine));
  return all.sort((a, b) => place(a) - place(b) || begunAt(a) - begunAt(b));
}

export interface ExerciseResult {
  readonly plan: ExercisePlan;
  /** How many of its `count` steps the furthest attempt has done. */
  readonly done: number;
  readonly count: number;
}

/** One for each kept or live exercise. @throws Failure */
export const listResults = async (app: Application): Promise<ExerciseResult[]> =>
  furthestOf(await exercisesOn(app)).map(({ progress }) => ({
    plan: planOf(progress),
    done: progress.done,
    count: stepCount(progress),
  }));

/**
 * Keeps the work of an exercise beyond its topology. If another attempt got further, this one is only counted. It may be
 * called again, and does nothing for a topology that never was an exercise. The new volume is written before those that
 * were read are removed, so neither a crash nor another window loses a result.
 * @throws Failure
 */
export async function keepResult(app: Application, topologyId: string): Promise<void> {
  const engine = await app.monitor.connect();
  const own = (await listExercises(engine, app.monitor.store)).find((one) => one.topology.id === topologyId);
  if (!own) return;
  const work = await workOf(app, { ...own, attempts: [] }, AbortSignal.timeout(DIAGNOSIS_MS));
  const present = { ...own, progress: work.progress, attempts: [] };
  const old = (await readKept(engine)).filter((one) => keyOf(one) === keyOf(present));
  for (const { kept = work, attempts } of furthestOf(unite([present], old)))
    await createVolume(engine, {
      name: `${kept.name}-${kept.origin.slice(0, 8)}-result-${randomUUID().slice(0, 8)}`,
      labels: labelsOf({ ...kept, attempts }),
    });
  for (const { volume } of old) await removeVolume(engine, volume);
}

/** If space is short, the servers' replies are cut, and then the commands too. @throws Failure */
function labelsOf({ entries, ...attempt }: ExerciseWork): Record<string, string> {
  const { progress } = attempt;
  const notes = progress.notes?.filter(
    (note) => note.kind !== 'ran' || note === notesOf(progress, 'ran', note.step).at(-1),
  );
  const pack = (cut: (seen: Seen) => Seen | []): string | undefined => {
    const kept = notes?.map((note) => ('seen' in note ? { ...note, seen: note.seen.flatMap(cut) } : note));
    return packRecords([{ ...attempt, progress: { ...progress, notes: kept } }]);
  };
  const packed =
    pack((seen) => seen) ?? pack((seen) => ({ ...seen, reply: [], isCut: true })) ?? pack(() => []);
  if (!packed)
    throw new Failure(text('The exercise is too large to be stored'), {
      next: text('Shorten its texts, or split it into two.'),
    });
  return { [LABEL.result]: packed, [LABEL.transcript]: packTranscript(entries) };
}
