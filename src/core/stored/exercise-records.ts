import type { TopologyShape } from '../model/spec';
import { isText, type Text } from '../model/text';
import {
  type Guard,
  guardForFields,
  isNumber,
  isString,
  listOf,
  objectWith,
  oneOf,
  optional,
  recordWithValues,
} from '../model/util/guards';
import { isRecord, parseJson } from '../model/util/json';
import { BUILT_IN_EXERCISE_STEPS } from './built-in-steps';
import {
  EXERCISE_HELP_KINDS,
  type ExerciseNote,
  type ExerciseProgress,
  exerciseNotesOfKind,
  mergeExerciseProgress,
} from './exercise-progress';
import { LABEL } from './labels';
import { unpackRecordsFromLabel } from './records';

interface CopiedKeysRecord {
  /** ms since 1970. */
  readonly at: number;
  readonly nodes: ExerciseProgress['copiedKeys'];
}

const isCopiedKeysRecord = objectWith<CopiedKeysRecord>({
  at: isNumber,
  nodes: recordWithValues(objectWith({ count: isNumber, history: isString })),
});

/** Parses the label of copied keys. Releases up to 1.8 did not write it. */
function parseCopiedKeys(json: string | undefined): CopiedKeysRecord {
  const value = parseJson(json);
  return isCopiedKeysRecord(value) ? { at: value.at, nodes: value.nodes } : { at: 0, nodes: undefined };
}

const isLocalizedString: Guard = (value) =>
  isString(value) || objectWith({ en: isString, 'zh-cn': optional(isString) })(value);

const isPlan = objectWith({
  title: isLocalizedString,
  topology: objectWith({ shape: oneOf(Object.keys(BUILT_IN_EXERCISE_STEPS)) }),
  steps: listOf(
    objectWith({ title: isLocalizedString, text: isLocalizedString, check: optional(listOf(isRecord)) }),
  ),
});

const isRecordedReply = objectWith({
  node: isString,
  line: isString,
  reply: listOf(isString),
  what: optional(isText),
});

const GUARD_BY_NOTE_KIND: Readonly<Record<ExerciseNote['kind'], Guard>> = {
  start: objectWith({ plan: isPlan, names: recordWithValues(isString) }),
  ready: isRecord,
  answer: objectWith({ step: isNumber, choice: isNumber }),
  help: objectWith({ step: isNumber, help: oneOf(EXERCISE_HELP_KINDS) }),
  ran: objectWith({ step: isNumber, seen: listOf(isRecordedReply) }),
  done: objectWith({ step: isNumber, seen: listOf(isRecordedReply) }),
};

const isExerciseNote = (value: unknown): value is ExerciseNote =>
  objectWith<ExerciseNote>({ at: isNumber, kind: oneOf(Object.keys(GUARD_BY_NOTE_KIND)) })(value) &&
  GUARD_BY_NOTE_KIND[value.kind](value);

export interface StoredExercise {
  /** How far it has got, or had got when it was ended. */
  readonly progress: ExerciseProgress | undefined;
  readonly isEnded: boolean;
}

/** Reads the labels of one topology's volumes. Anyone can write labels, so invalid ones are left out. */
export function readStoredExercise(volumes: readonly Readonly<Record<string, string>>[]): StoredExercise {
  const progressRecords = volumes.flatMap((labels) => {
    const [, shape, done] = /^(replication|sentinel|cluster)-(\d+)$/.exec(labels[LABEL.exercise] ?? '') ?? [];
    return shape
      ? { shape: shape as TopologyShape, done: Number(done), ...parseCopiedKeys(labels[LABEL.copiedKeys]) }
      : [];
  });
  const [furthest] = progressRecords.sort((a, b) => b.done - a.done || b.at - a.at);
  const notes = volumes.flatMap(({ [LABEL.exerciseNote]: packed }) =>
    packed ? (unpackRecordsFromLabel(packed, isExerciseNote) ?? []) : [],
  );
  const shape = furthest?.shape ?? exerciseNotesOfKind({ notes }, 'start')[0]?.plan.topology.shape;
  const done = shape && furthest ? Math.min(furthest.done, BUILT_IN_EXERCISE_STEPS[shape].length) : 0;
  return {
    progress:
      shape && mergeExerciseProgress({ shape, done, copiedKeys: furthest?.nodes }, { shape, done, notes }),
    isEnded: volumes.some((labels) => labels[LABEL.exercise] === 'ended'),
  };
}

/** An attempt at an exercise, without its transcript. Every later release reads it, so fields can only be added. */
export interface ExerciseAttempt {
  /** The id and the name of its topology. */
  readonly origin: string;
  readonly name: string;
  /** When it was in this state, ms since 1970. */
  readonly at: number;
  readonly progress: ExerciseProgress;
  /** The topology ids of all attempts at the exercise, this one included. */
  readonly attempts: readonly string[];
  /** Its nodes. Read it with `isReportNodeInfoList`. */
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

export const isExerciseAttempt = objectWith<ExerciseAttempt>({
  ...guardForFields(isString, 'origin', 'name'),
  ...guardForFields(optional(isString), 'engine', 'image', 'network', 'subnet'),
  ...guardForFields(listOf(isString), 'attempts', 'dockerRun'),
  at: isNumber,
  progress: objectWith({
    shape: oneOf(Object.keys(BUILT_IN_EXERCISE_STEPS)),
    done: isNumber,
    notes: optional(listOf(isExerciseNote)),
  }),
  findings: optional(listOf(objectWith(guardForFields(isText, 'what', 'why')))),
});
