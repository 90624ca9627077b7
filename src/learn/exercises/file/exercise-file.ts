import type { ExercisePlan } from '../../../core/model/exercise-plan';
import { Failure } from '../../../core/model/failure';
import { joinTexts, text } from '../../../core/model/text';
import { isRecord } from '../../../core/model/util/json';
import { packRecords } from '../../../core/stored/records';
import {
  type CheckedFields,
  checkFields,
  type FieldProblem,
} from '../../../topologies/topology-file/topology-fields';
import { type FileFormat, parseFile } from '../../../topologies/topology-file/topology-file';
import { ExerciseProblems } from './exercise-problems';
import { exerciseSchema } from './exercise-schema';
import { readFields } from './read-fields';

/** A label holds 250,000 characters, and that of a result needs room for the learner’s work beside the plan. */
const MAX_PACKED_PLAN = 200_000;

/** `NAME.redis-exercise.json`. It is read as a plan in its standard form. */
export const EXERCISE_FORMAT: FileFormat<ExercisePlan> = {
  example: '{ "title": …, "topology": …, "steps": … }',
  check(value) {
    const problems: FieldProblem[] = [];
    const read = readFields(exerciseSchema, value, [], problems) as Record<string, unknown>;
    const topology = isRecord(read.topology) ? checkTopology(read.topology) : { problems: [] };
    if ('problems' in topology)
      problems.push(...topology.problems.map((one) => ({ ...one, path: ['topology', ...one.path] })));
    if ('problems' in topology || problems.length > 0) return { problems };
    const plan = { ...read, topology: topology.fields } as ExercisePlan;
    problems.push(...new ExerciseProblems(plan, topology.spec).found);
    if ((packRecords([plan])?.length ?? Number.POSITIVE_INFINITY) > MAX_PACKED_PLAN)
      problems.push({
        path: [],
        what: text(
          '{0}. {1}',
          text('The exercise is too large to be stored'),
          text('Shorten its texts, or split it into two.'),
        ),
      });
    return problems.length > 0 ? { problems } : plan;
  },
  invalid: (file, problems) =>
    new Failure(text('{0} does not describe a valid exercise', file), { next: joinTexts(problems, ' ') }),
};

/** @throws Failure that says what is wrong, with line and column */
export const parseExerciseFile = (content: string, path: string): ExercisePlan =>
  parseFile(EXERCISE_FORMAT, content, path);

function checkTopology(fields: Record<string, unknown>): CheckedFields {
  const refused = ['name', 'seed'].find((name) => name in fields);
  if (!refused) return checkFields(fields, 'learn');
  const what =
    refused === 'name'
      ? text('The topology of an exercise has no “name”: it gets one when the exercise starts.')
      : text('An exercise may not read files, so it has no “seed”. Write its keys in “prepare”.');
  return { problems: [{ path: [refused], inName: true, what }] };
}
