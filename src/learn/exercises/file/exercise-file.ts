import { Failure } from '../../../core/model/failure';
import { joinTexts, text } from '../../../core/model/text';
import { isRecord } from '../../../core/model/util/json';
import type { ExercisePlan } from '../../../core/stored/exercise-plan';
import { packRecordsForLabel } from '../../../core/stored/records';
import {
  checkTopologyFields,
  type FieldCheckResult,
  type FieldProblem,
} from '../../../topologies/topology-file/topology-fields';
import { type JsonFileFormat, parseJsonFile } from '../../../topologies/topology-file/topology-file';
import { ExerciseValidator } from './exercise-problems';
import { exerciseSchema } from './exercise-schema';
import { readFieldsBySchema } from './read-fields';

/** A label holds 250,000 characters, and that of a result needs room for the learner’s work beside the plan. */
const MAX_PACKED_PLAN_LENGTH = 200_000;

/** `NAME.redis-exercise.json`. It is read as a plan in its standard form. */
export const EXERCISE_FILE_FORMAT: JsonFileFormat<ExercisePlan> = {
  example: '{ "title": …, "topology": …, "steps": … }',
  check(value) {
    const problems: FieldProblem[] = [];
    const fields = readFieldsBySchema(exerciseSchema, value, [], problems) as Record<string, unknown>;
    const checkedTopology = isRecord(fields.topology) ? checkTopology(fields.topology) : { problems: [] };
    if ('problems' in checkedTopology)
      problems.push(...checkedTopology.problems.map((one) => ({ ...one, path: ['topology', ...one.path] })));
    if ('problems' in checkedTopology || problems.length > 0) return { problems };
    const plan = { ...fields, topology: checkedTopology.fields } as ExercisePlan;
    problems.push(...new ExerciseValidator(plan, checkedTopology.spec).problems);
    if ((packRecordsForLabel([plan])?.length ?? Number.POSITIVE_INFINITY) > MAX_PACKED_PLAN_LENGTH)
      problems.push({
        path: [],
        message: text(
          '{0}. {1}',
          text('The exercise is too large to be stored'),
          text('Shorten its texts, or split it into two.'),
        ),
      });
    return problems.length > 0 ? { problems } : plan;
  },
  createFailure: (file, problems) =>
    new Failure(text('{0} does not describe a valid exercise', file), { next: joinTexts(problems, ' ') }),
};

/** @throws Failure that says what is wrong, with line and column */
export const parseExerciseFile = (content: string, path: string): ExercisePlan =>
  parseJsonFile(EXERCISE_FILE_FORMAT, content, path);

function checkTopology(fields: Record<string, unknown>): FieldCheckResult {
  const forbiddenField = ['name', 'seed'].find((name) => name in fields);
  if (!forbiddenField) return checkTopologyFields(fields, 'learn');
  const message =
    forbiddenField === 'name'
      ? text('The topology of an exercise has no “name”: it gets one when the exercise starts.')
      : text('An exercise may not read files, so it has no “seed”. Write its keys in “prepare”.');
  return { problems: [{ path: [forbiddenField], isInFieldName: true, message }] };
}
