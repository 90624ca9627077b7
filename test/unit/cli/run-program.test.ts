import { expect, test } from 'vitest';
import { runProgramInForeground, startProgramInBackground } from '../../../src/cli/user-program/run-program';
import { Failure } from '../../../src/core/model/failure';

// Every platform refuses an empty name before it starts anything, as Windows does a name with ^ or %.
test.each([
  ['in the foreground', () => runProgramInForeground('', [], {}, undefined)],
  ['in the background', () => startProgramInBackground('', [], {})],
])('a program whose name is refused is reported as not started, %s', async (_, start) => {
  const failure = await start().catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(Failure);
  expect(failure).toHaveProperty('message', expect.stringContaining('could not be started'));
});
