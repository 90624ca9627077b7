import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import type { Engine } from '../../../../src/core/docker/engine';
import { openContainerTerminal } from '../../../../src/core/docker/exec/terminal';

/** Ends the output of a program of which the engine says this many times that it is still running. */
async function endAfter(lateAnswers: number) {
  const stream = new PassThrough();
  let asked = 0;
  const exec = {
    start: async () => stream,
    inspect: async () =>
      asked++ < lateAnswers ? { Running: true, ExitCode: null } : { Running: false, ExitCode: 0 },
  };
  const engine = { docker: { getContainer: () => ({ exec: async () => exec }) } } as unknown as Engine;
  const ended = Promise.withResolvers<{ code: number | undefined; error: unknown }>();
  const onEnd = (code: number | undefined, error: unknown) => ended.resolve({ code, error });
  await openContainerTerminal(engine, 'id', ['redis-cli'], { onData: () => {}, onEnd });
  stream.end();
  return ended.promise;
}

test('a terminal gets the exit code that the engine records only after the output has ended', async () => {
  expect(await endAfter(2)).toEqual({ code: 0 });
});

test('a terminal whose connection broke ends without an exit code, and says that its program may still run', async () => {
  expect(await endAfter(Number.POSITIVE_INFINITY)).toEqual({
    error: new Error('the engine has not seen it exit'),
  });
});
