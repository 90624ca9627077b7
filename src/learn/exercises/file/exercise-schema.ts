/**
 * The fields of an exercise file, from which the editor's JSON schema is generated. In a union of objects, the first field
 * of each tells its kind. Rules that involve several fields are in exercise-problems.ts.
 */

import * as z from 'zod/mini';
import { EXERCISE_NODE_ACTIONS, NODE_GROUPS } from '../../../core/stored/exercise-plan';

const withDescription = <T extends z.ZodMiniType>(type: T, description: string): T =>
  type.check(z.describe(description));

const optionalField = <T extends z.ZodMiniType>(type: T, description: string): z.ZodMiniOptional<T> =>
  withDescription(z.optional(type), description);

const intBetween = (min: number, max: number) => z.int().check(z.gte(min), z.lte(max));

const arrayOf = <T extends z.ZodMiniType>(item: T, max: number, min = 1) =>
  z.array(item).check(z.minLength(min), z.maxLength(max));

const nonEmptyString = z.string().check(z.minLength(1));

const localizedText = z.union([
  nonEmptyString,
  z.strictObject({
    en: withDescription(nonEmptyString, 'In English.'),
    'zh-cn': optionalField(nonEmptyString, 'In Simplified Chinese.'),
  }),
]);

const nodeSelectorSchema = withDescription(
  z.union([nonEmptyString, arrayOf(nonEmptyString, 100)]),
  `A node or a list of nodes, by the role that each was created for: \`master\` (in a cluster, \`master1\`), \`replica1\`, \`sentinel1\` and so on. Also ${NODE_GROUPS.map((one) => `\`${one}\``).join(', ')}.`,
);

const comparisonFields = {
  is: optionalField(
    z.union([z.string(), z.number()]),
    'The whole value. A missing key reads `(nil)`, an error is its message, and the items of an array are joined by spaces.',
  ),
  contains: optionalField(nonEmptyString, 'A part of the value.'),
  atLeast: optionalField(z.number(), 'The lowest number that the value may be.'),
};

const replyExpectationFields = {
  field: optionalField(
    nonEmptyString,
    'Compares only this field of a reply such as that of CONFIG GET or CLUSTER INFO.',
  ),
  ...comparisonFields,
};

const failedCheckMessageSchema = optionalField(
  localizedText,
  'What the learner reads while the check does not pass.',
);

const checkSchemas = [
  z.strictObject({
    reply: withDescription(nonEmptyString, 'A command that only reads. Its reply is compared.'),
    on: nodeSelectorSchema,
    ...replyExpectationFields,
    missing: failedCheckMessageSchema,
  }),
  z.strictObject({
    info: withDescription(nonEmptyString, 'The field of INFO that is compared.'),
    on: nodeSelectorSchema,
    ...comparisonFields,
    missing: failedCheckMessageSchema,
  }),
  z.strictObject({
    role: withDescription(z.enum(['master', 'replica']), 'The role that the node must have.'),
    on: nodeSelectorSchema,
    missing: failedCheckMessageSchema,
  }),
  z.strictObject({
    finding: withDescription(nonEmptyString, 'The id of a finding, or `any` for every warning and error.'),
    present: withDescription(z.boolean(), 'Whether the finding must be present or absent.'),
    missing: failedCheckMessageSchema,
  }),
] as const;

const builtInCheckSchema = z.strictObject({
  builtIn: withDescription(
    nonEmptyString,
    'A step of one of the wiring exercises that come with Topology Lab.',
  ),
});

const actionSchema = z.union([
  z.strictObject({
    run: withDescription(
      z.union([nonEmptyString, arrayOf(nonEmptyString, 100)]),
      'A command, or a list that is sent on one connection. A comparison applies to the last reply.',
    ),
    on: nodeSelectorSchema,
    ...replyExpectationFields,
  }),
  z.strictObject({
    do: withDescription(
      z.enum([...EXERCISE_NODE_ACTIONS, 'heal']),
      'What happens to the nodes. `heal` ends a partition, and has no `on`.',
    ),
    on: z.optional(nodeSelectorSchema),
  }),
  z.strictObject({
    traffic: withDescription(intBetween(1, 20_000), 'Sets this many keys.'),
    on: nodeSelectorSchema,
    prefix: optionalField(z.string(), 'What comes before the number of each key. Default: `key:`.'),
    valueBytes: optionalField(intBetween(1, 2000), 'The size of each value. Default: 1.'),
    contains: optionalField(nonEmptyString, 'What every reply must contain.'),
  }),
  z.strictObject({ wait: withDescription(z.union(checkSchemas), 'Waits until this check passes.') }),
]);

const actionListSchema = arrayOf(actionSchema, 100);

const stepSchema = z.strictObject({
  title: withDescription(localizedText, 'The heading of the step.'),
  text: withDescription(
    localizedText,
    'What happens, or what the learner has to do. `<replica1>` becomes the name of that node.',
  ),
  question: optionalField(
    z.strictObject({
      text: withDescription(localizedText, 'The question.'),
      choices: withDescription(arrayOf(localizedText, 8, 2), 'The answers to choose from.'),
      answer: optionalField(z.int(), 'The number of the right choice, from 1.'),
    }),
    'The learner answers it before the actions run.',
  ),
  actions: optionalField(actionListSchema, 'What happens when the learner clicks Run.'),
  check: optionalField(
    arrayOf(z.union([...checkSchemas, builtInCheckSchema]), 100),
    'The step is done when all of these pass.',
  ),
  explanation: optionalField(localizedText, 'Shown once the step is done.'),
  hint: optionalField(localizedText, 'Shown if the learner asks for it.'),
  solution: optionalField(
    actionListSchema,
    'What makes the checks pass. Do It for Me and `exercise test` run it.',
  ),
});

export const exerciseSchema = z.strictObject({
  title: withDescription(localizedText, 'The name of the exercise.'),
  summary: optionalField(localizedText, 'What it teaches, in one sentence.'),
  kind: optionalField(
    z.enum(['experiment', 'repair', 'wiring']),
    '`repair` hides the findings, and `wiring` leaves the nodes unconnected. Default: `experiment`.',
  ),
  help: optionalField(z.boolean(), '`false` removes hints and solutions.'),
  topology: withDescription(
    z.record(z.string(), z.unknown()),
    'The fields of a topology file, except `name` and `seed`.',
  ),
  prepare: optionalField(actionListSchema, 'Actions that run unseen before the first step.'),
  steps: withDescription(arrayOf(stepSchema, 50), 'The steps, in their order.'),
});
