/** The result that an HTML report carries for grading. */

import type { HELP } from '../../core/model/exercise-progress';
import {
  each,
  isBoolean,
  isCount,
  isString,
  listOf,
  matching,
  objectWith,
  optional,
} from '../../core/model/util/guards';
import { isRecord, parseJson } from '../../core/model/util/json';

/** Raise it only for a change that readers of this format would misread. */
export const FORMAT = 1;

const ID = 'redis-topology-lab-result';

/** Steps and choices count from 1. */
export interface ExerciseData {
  /** In English, if the exercise has several languages. */
  readonly exercise: string;
  /** The id of its topology. */
  readonly origin: string;
  readonly done: number;
  readonly steps: number;
  readonly attempts: number;
  /** `isRight` is missing if the step is not done, or if its question has no right choice. */
  readonly answers: readonly { readonly step: number; readonly choice: number; readonly isRight?: boolean }[];
  readonly help: readonly { readonly step: number; readonly help: (typeof HELP)[number] }[];
}

export interface ReportData {
  readonly format: typeof FORMAT;
  readonly name: string;
  readonly exercises: readonly ExerciseData[];
}

const isData = objectWith<ReportData>({
  format: (format) => format === FORMAT,
  name: isString,
  exercises: listOf(
    objectWith({
      ...each(isString, 'exercise', 'origin'),
      ...each(isCount, 'done', 'steps', 'attempts'),
      answers: listOf(objectWith({ step: isCount, choice: isCount, isRight: optional(isBoolean) })),
      help: listOf(objectWith({ step: isCount, help: matching(/^\w+$/) })),
    }),
  ),
});

/** The JSON is printable ASCII without spaces or markup, so no encoding and no wrapping of lines can change it. */
export function dataElement(data: ReportData): string {
  const escaped = (sign: string): string => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `<script type="application/json" id="${ID}">${JSON.stringify(data).replace(/[^!-~]|[<>&]/g, escaped)}</script>`;
}

const ELEMENT = new RegExp(`<script\\s[^<>]{0,200}\\bid=["']?${ID}\\b[^<>]{0,200}>([^<]*)`, 'gi');

/** @returns why there is no result, if so */
export function dataIn(html: string): ReportData | 'none' | 'several' | 'later' | 'damaged' {
  const [first, second] = html.matchAll(ELEMENT);
  if (!first) return 'none';
  if (second) return 'several';
  const data = parseJson(first[1]?.replace(/\s/g, ''));
  if (isData(data)) return data.exercises.length > 0 ? data : 'damaged';
  return isRecord(data) && Number(data.format) > FORMAT ? 'later' : 'damaged';
}
