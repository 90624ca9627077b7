/**
 * The fields of an exercise file, from which the editor's JSON schema is generated. In a union of objects, the first field
 * of each tells its kind. Rules that involve several fields are in exercise-problems.ts.
 */

import * as z from 'zod/mini';
import { GROUPS, NODE_ACTIONS } from '../../../core/model/exercise-plan';

const needed = <T extends z.ZodMiniType>(type: T, description: string): T =>
  type.check(z.describe(description));

const field = <T extends z.ZodMiniType>(type: T, description: string): z.ZodMiniOptional<T> =>
  needed(z.optional(type), description);

const between = (least: number, most: number) => z.int().check(z.gte(least), z.lte(most));

const list = <T extends z.ZodMiniType>(item: T, most: number, least = 1) =>
  z.array(item).check(z.minLength(least), z.maxLength(most));

const filled = z.string().check(z.minLength(1));

const words = z.union([
  filled,
  z.strictObject({ en: needed(filled, 'In English.'), 'zh-cn': field(filled, 'In Simplified Chinese.') }),
]);

const on = needed(
  z.union([filled, list(filled, 100)]),
  `A node or a list of nodes, by the role that each was created for: \`master\` (in a cluster, \`master1\`), \`replica1\`, \`sentinel1\` and so on. Also ${GROUPS.map((one) => `\`${one}\``).join(', ')}.`,
);

const comparison = {
  is: field(
    z.union([z.string(), z.number()]),
    'The whole value. A missing key reads `(nil)`, an error is its message, and the items of an array are joined by spaces.',
  ),
  contains: field(filled, 'A part of the value.'),
  atLeast: field(z.number(), 'The lowest number that the value may be.'),
};

const expected = {
  field: field(filled, 'Compares only this field of a reply such as that of CONFIG GET or CLUSTER INFO.'),
  ...comparison,
};

const missing = field(words, 'What the learner reads while the check does not pass.');

const checks = [
  z.strictObject({
    reply: needed(filled, 'A command that only reads. Its reply is compared.'),
    on,
    ...expected,
    missing,
  }),
  z.strictObject({ info: needed(filled, 'The field of INFO that is compared.'), on, ...comparison, missing }),
  z.strictObject({
    role: needed(z.enum(['master', 'replica']), 'The role that the node must have.'),
    on,
    missing,
  }),
  z.strictObject({
    finding: needed(filled, 'The id of a finding, or `any` for every warning and error.'),
    present: needed(z.boolean(), 'Whether the finding must be present or absent.'),
    missing,
  }),
] as const;

const builtIn = z.strictObject({
  builtIn: needed(filled, 'A step of one of the wiring exercises that come with Topology Lab.'),
});

const action = z.union([
  z.strictObject({
    run: needed(
      z.union([filled, list(filled, 100)]),
      'A command, or a list that is sent on one connection. A comparison applies to the last reply.',
    ),
    on,
    ...expected,
  }),
  z.strictObject({
    do: needed(
      z.enum([...NODE_ACTIONS, 'heal']),
      'What happens to the nodes. `heal` ends a partition, and has no `on`.',
    ),
    on: z.optional(on),
  }),
  z.strictObject({
    traffic: needed(between(1, 20_000), 'Sets this many keys.'),
    on,
    prefix: field(z.string(), 'What comes before the number of each key. Default: `key:`.'),
    valueBytes: field(between(1, 2000), 'The size of each value. Default: 1.'),
    contains: field(filled, 'What every reply must contain.'),
  }),
  z.strictObject({ wait: needed(z.union(checks), 'Waits until this check passes.') }),
]);

const actions = list(action, 100);

const step = z.strictObject({
  title: needed(words, 'The heading of the step.'),
  text: needed(
    words,
    'What happens, or what the learner has to do. `<replica1>` becomes the name of that node.',
  ),
  question: field(
    z.strictObject({
      text: needed(words, 'The question.'),
      choices: needed(list(words, 8, 2), 'The answers to choose from.'),
      answer: field(z.int(), 'The number of the right choice, from 1.'),
    }),
    'The learner answers it before the actions run.',
  ),
  actions: field(actions, 'What happens when the learner clicks Run.'),
  check: field(list(z.union([...checks, builtIn]), 100), 'The step is done when all of these pass.'),
  explanation: field(words, 'Shown once the step is done.'),
  hint: field(words, 'Shown if the learner asks for it.'),
  solution: field(actions, 'What makes the checks pass. Do It for Me and `exercise test` run it.'),
});

export const exerciseSchema = z.strictObject({
  title: needed(words, 'The name of the exercise.'),
  summary: field(words, 'What it teaches, in one sentence.'),
  kind: field(
    z.enum(['experiment', 'repair', 'wiring']),
    '`repair` hides the findings, and `wiring` leaves the nodes unconnected. Default: `experiment`.',
  ),
  help: field(z.boolean(), '`false` removes hints and solutions.'),
  topology: needed(
    z.record(z.string(), z.unknown()),
    'The fields of a topology file, except `name` and `seed`.',
  ),
  prepare: field(actions, 'Actions that run unseen before the first step.'),
  steps: needed(list(step, 50), 'The steps, in their order.'),
});
