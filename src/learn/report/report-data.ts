/** The result that an HTML report carries for grading. */

import {
  guardForFields,
  isBoolean,
  isCount,
  isString,
  listOf,
  objectWith,
  optional,
  stringMatching,
} from '../../core/model/util/guards';
import { isRecord, parseJson } from '../../core/model/util/json';
import type { EXERCISE_HELP_KINDS } from '../../core/stored/exercise-progress';

/** Raise it only for a change that readers of this format would misread. */
export const REPORT_FORMAT_VERSION = 1;

const DATA_ELEMENT_ID = 'redis-topology-lab-result';

/** Steps and choices count from 1. */
export interface ExerciseGradingData {
  /** In English, if the exercise has several languages. */
  readonly exercise: string;
  /** The id of its topology. */
  readonly origin: string;
  readonly done: number;
  readonly steps: number;
  readonly attempts: number;
  /** `isRight` is missing if the step is not done, or if its question has no right choice. */
  readonly answers: readonly { readonly step: number; readonly choice: number; readonly isRight?: boolean }[];
  readonly help: readonly { readonly step: number; readonly help: (typeof EXERCISE_HELP_KINDS)[number] }[];
}

export interface ReportGradingData {
  readonly format: typeof REPORT_FORMAT_VERSION;
  readonly name: string;
  readonly exercises: readonly ExerciseGradingData[];
}

const isReportData = objectWith<ReportGradingData>({
  format: (format) => format === REPORT_FORMAT_VERSION,
  name: isString,
  exercises: listOf(
    objectWith({
      ...guardForFields(isString, 'exercise', 'origin'),
      ...guardForFields(isCount, 'done', 'steps', 'attempts'),
      answers: listOf(objectWith({ step: isCount, choice: isCount, isRight: optional(isBoolean) })),
      help: listOf(objectWith({ step: isCount, help: stringMatching(/^\w+$/) })),
    }),
  ),
});

/** The JSON is printable ASCII without spaces or markup, so no encoding and no wrapping of lines can change it. */
export function gradingDataScriptElement(data: ReportGradingData): string {
  const escapeChar = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `<script type="application/json" id="${DATA_ELEMENT_ID}">${JSON.stringify(data).replace(/[^!-~]|[<>&]/g, escapeChar)}</script>`;
}

const DATA_ELEMENT_PATTERN = new RegExp(
  `<script\\s[^<>]{0,200}\\bid=["']?${DATA_ELEMENT_ID}\\b[^<>]{0,200}>([^<]*)`,
  'gi',
);

/** @returns why there is no result, if so */
export function parseGradingDataFromHtml(
  html: string,
): ReportGradingData | 'none' | 'several' | 'later' | 'damaged' {
  const [first, second] = html.matchAll(DATA_ELEMENT_PATTERN);
  if (!first) return 'none';
  if (second) return 'several';
  const data = parseJson(first[1]?.replace(/\s/g, ''));
  if (isReportData(data)) return data.exercises.length > 0 ? data : 'damaged';
  return isRecord(data) && Number(data.format) > REPORT_FORMAT_VERSION ? 'later' : 'damaged';
}
