import { STEPS } from '../model/exercise-steps';
import type { ExerciseProgress } from '../model/snapshot';
import type { Shape } from '../model/spec';
import { isNumber, isString, objectWith, recordOf } from '../model/util/guards';
import { parseJson } from '../model/util/json';
import type { ExerciseRecord } from '../monitor/store';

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
export function parseCopies(json: string | undefined): Copies {
  const value = parseJson(json);
  return isCopies(value) ? { at: value.at, nodes: value.nodes } : { at: 0, nodes: undefined };
}

/** Anyone can write labels, so an invalid one yields undefined. */
export function readExerciseRecord(value = ''): ExerciseRecord | undefined {
  if (value === 'ended') return value;
  const match = /^(replication|sentinel|cluster)-(\d+)$/.exec(value);
  if (!match) return undefined;
  const shape = match[1] as Shape;
  return { shape, done: Math.min(Number(match[2]), STEPS[shape].length) };
}
