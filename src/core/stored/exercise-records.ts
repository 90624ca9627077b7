import { LABEL } from '../docker/labels';
import {
  type ExerciseNote,
  type ExerciseProgress,
  HELP,
  notesOf,
  uniteProgress,
} from '../model/exercise-progress';
import { STEPS } from '../model/exercise-steps';
import type { Shape } from '../model/spec';
import { isText, type Text } from '../model/text';
import {
  each,
  type Guard,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  recordOf,
} from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import { unpackRecords } from './records';

interface Copies {
  /** ms since 1970. */
  readonly at: number;
  readonly nodes: ExerciseProgress['copiedKeys'];
}

const isCopies = objectWith<Copies>({
  at: isNumber,
  nodes: recordOf(objectWith({ count: isNumber, history: isString })),
});

/** Releases up to 1.8 wrote none. */
function parseCopies(json: string | undefined): Copies {
  const value = parseJson(json);
  return isCopies(value) ? { at: value.at, nodes: value.nodes } : { at: 0, nodes: undefined };
}

const isWords: Guard = (value) =>
  isString(value) || objectWith({ en: isString, 'zh-cn': optional(isString) })(value);

const isPlan = objectWith({
  title: isWords,
  topology: objectWith({ shape: oneOf(Object.keys(STEPS)) }),
  steps: listOf(objectWith({ title: isWords, text: isWords, check: optional(listOf(isRecord)) })),
});

const isSeen = objectWith({
  node: isString,
  line: isString,
  reply: listOf(isString),
  what: optional(isText),
});

const NOTES: Readonly<Record<ExerciseNote['kind'], Guard>> = {
  start: objectWith({ plan: isPlan, names: recordOf(isString) }),
  ready: isRecord,
  answer: objectWith({ step: isNumber, choice: isNumber }),
  help: objectWith({ step: isNumber, help: oneOf(HELP) }),
  ran: objectWith({ step: isNumber, seen: listOf(isSeen) }),
  done: objectWith({ step: isNumber, seen: listOf(isSeen) }),
};

const isExerciseNote = (value: unknown): value is ExerciseNote =>
  objectWith<ExerciseNote>({ at: isNumber, kind: oneOf(Object.keys(NOTES)) })(value) &&
  NOTES[value.kind](value);

export interface StoredExercise {
  /** How far it has got, or had got when it was ended. */
  readonly progress: ExerciseProgress | undefined;
  readonly isEnded: boolean;
}

/** Reads the labels of one topology's volumes. Anyone can write labels, so invalid ones are left out. */
export function readStoredExercise(volumes: readonly Readonly<Record<string, string>>[]): StoredExercise {
  const counts = volumes.flatMap((labels) => {
    const [, shape, done] = /^(replication|sentinel|cluster)-(\d+)$/.exec(labels[LABEL.exercise] ?? '') ?? [];
    return shape
      ? { shape: shape as Shape, done: Number(done), ...parseCopies(labels[LABEL.copiedKeys]) }
      : [];
  });
  const [count] = counts.sort((a, b) => b.done - a.done || b.at - a.at);
  const notes = volumes.flatMap(({ [LABEL.exerciseNote]: packed }) =>
    packed ? (unpackRecords(packed, isExerciseNote) ?? []) : [],
  );
  const shape = count?.shape ?? notesOf({ notes }, 'start')[0]?.plan.topology.shape;
  const done = shape && count ? Math.min(count.done, STEPS[shape].length) : 0;
  return {
    progress: shape && uniteProgress({ shape, done, copiedKeys: count?.nodes }, { shape, done, notes }),
    isEnded: volumes.some((labels) => labels[LABEL.exercise] === 'ended'),
  };
}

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
