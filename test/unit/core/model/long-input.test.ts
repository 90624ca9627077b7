import { expect, test } from 'vitest';
import { errorMessage, Failure, formatFailure } from '../../../../src/core/model/failure';
import { text } from '../../../../src/core/model/text';

const LONG = 'x'.repeat(100_000);

test('no part of an error repeats a very long input, and the advice stays', () => {
  const failure = new Failure(text('{0} is missing', text('“{0}”', LONG)), {
    why: `no such name: ${LONG}`,
    next: text('Rename {0}, then try again.', LONG),
  });
  for (const said of [failure.message, formatFailure(failure), errorMessage(new Error(LONG))])
    expect(said.length).toBeLessThan(1500);
  expect(formatFailure(failure)).toMatch(/^“x+…x+” is missing: no such name: x.*then try again\.$/);
});

test('a password is masked before the cut separates it from its address', () => {
  const { message } = new Failure(text('{0} is missing', `redis://:s3cret${'y'.repeat(500)}@host/${LONG}`));
  expect(message).not.toContain('s3cret');
});
