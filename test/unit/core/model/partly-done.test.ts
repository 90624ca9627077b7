import { expect, test } from 'vitest';
import {
  addChangesToFailure,
  Cancelled,
  type Failure,
  formatFailure,
  NOTHING_CHANGED,
  withNothingChanged,
} from '../../../../src/core/model/failure';
import { LossNotAcceptedFailure } from '../../../../src/core/model/refuse-loss';
import { type Text, text } from '../../../../src/core/model/text';
import { readText, sourceFiles } from '../../../fixtures/offline/project-files';
import { templateCalls } from '../../project/manifest/templates';

const LOSS = text('b would lose its keys.');
const DONE = [text('Already restarted: a.')];

test.each<[string, Text, Text | undefined, string]>([
  ['alone', LOSS, text('Nothing was changed.'), 'b would lose its keys. Already restarted: a.'],
  [
    'before advice',
    LOSS,
    withNothingChanged(text('Stop b.')),
    'b would lose its keys. Stop b.\nAlready restarted: a.',
  ],
  [
    'after the cause',
    text('{0} {1}', LOSS, NOTHING_CHANGED),
    undefined,
    'b would lose its keys. Already restarted: a.',
  ],
  ['absent', LOSS, text('Stop {0}.', 'b'), 'b would lose its keys. Stop b.\nAlready restarted: a.'],
])(
  'a later refusal lists what was already done, and never says that nothing was changed (claim: %s)',
  (_, what, next, sentence) => {
    const error = addChangesToFailure(new LossNotAcceptedFailure(what, { ...(next && { next }) }), DONE);
    expect(error).toBeInstanceOf(LossNotAcceptedFailure);
    expect(formatFailure(error as Failure)).toBe(sentence);
  },
);

test('a first refusal and a cancellation stay as they are', () => {
  const first = addChangesToFailure(new LossNotAcceptedFailure(LOSS, { next: NOTHING_CHANGED }), []);
  expect(formatFailure(first as Failure)).toBe('b would lose its keys. Nothing was changed.');
  expect(addChangesToFailure(new Cancelled(), DONE)).toEqual(new Cancelled());
});

test('steps that can follow others make the claim only in a sentence that can be taken back', () => {
  // A restore is refused before anything else happens, or else its new topology is removed again.
  const isFirstStep = /^src\/topologies\/(backup\/|apply\/apply-plan)/;
  const claims = sourceFiles('src/core', 'src/topologies', 'src/diagnosis', 'src/drills')
    .filter((file) => !isFirstStep.test(file))
    .flatMap((file) => templateCalls(readText(file)).map(({ template = '' }) => template))
    .filter((template) => /nothing (was|has been) (changed|done)/i.test(template));
  expect(new Set(claims)).toEqual(new Set([NOTHING_CHANGED.key]));
});
