import { type ExercisePlan, mapRolesToNodeNames } from '../../../src/core/stored/exercise-plan';
import type { ExerciseNote } from '../../../src/core/stored/exercise-progress';
import type { PageSnapshot } from '../../../src/protocol';

export type Happened<Note = ExerciseNote> = Note extends unknown ? Omit<Note, 'at'> : never;

/** A topology as a prepared exercise, in which these things have happened. */
export function inExercise<S extends PageSnapshot>(
  snapshot: S,
  plan: ExercisePlan,
  ...happened: Happened[]
): S {
  const { shape, nodes } = snapshot;
  const names = mapRolesToNodeNames(
    shape,
    nodes.map(({ name, intendedRole: intended }) => ({ name, role: intended ?? 'master' })),
  );
  const all: Happened[] = [{ kind: 'start', plan, names }, { kind: 'ready' }, ...happened];
  const done = happened.filter(({ kind }) => kind === 'done').length;
  return { ...snapshot, exercise: { shape, done, notes: all.map((note, at) => ({ ...note, at })) } };
}
