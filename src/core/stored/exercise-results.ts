import type { ExerciseProgress } from '../model/exercise-progress';
import { STEPS } from '../model/exercise-steps';
import { isText, type Text } from '../model/text';
import { each, isNumber, isString, listOf, objectWith, oneOf, optional } from '../model/util/guards';
import { isExerciseNote } from './exercise-records';

/** An attempt at an exercise, without its transcript. Every later release reads it, so fields can only be added. */
export interface Attempt {
  /** The id and the name of its topology. */
  readonly origin: string;
  readonly name: string;
  /** When it was in this state, ms since 1970. */
  readonly at: number;
  readonly progress: ExerciseProgress;
  /** The topology ids of all attempts at the exercise, this one included. */
  readonly attempts: readonly string[];
  /** Its nodes. Read it with `isLayout`. */
  readonly layout: unknown;
  /** The version of the container engine. */
  readonly engine?: string | undefined;
  readonly image?: string | undefined;
  readonly network?: string | undefined;
  readonly subnet?: string | undefined;
  readonly dockerRun: readonly string[];
  /** The open errors and warnings; undefined if they were not checked. */
  readonly findings?: readonly { readonly what: Text; readonly why: Text }[] | undefined;
}

export const isAttempt = objectWith<Attempt>({
  ...each(isString, 'origin', 'name'),
  ...each(optional(isString), 'engine', 'image', 'network', 'subnet'),
  ...each(listOf(isString), 'attempts', 'dockerRun'),
  at: isNumber,
  progress: objectWith({
    shape: oneOf(Object.keys(STEPS)),
    done: isNumber,
    notes: optional(listOf(isExerciseNote)),
  }),
  findings: optional(listOf(objectWith(each(isText, 'what', 'why')))),
});
