import { setFlagsFromString } from 'node:v8';
import { CommanderError } from 'commander';
import { warnIfPasswordFlagHasValue } from './core/arguments/password';
import { EXIT_OK, EXIT_USAGE_ERROR } from './core/exit-codes';
import { handleClosedOutputStreams } from './core/output';
import { createCliProgram } from './program';
import { withProgramSeparator } from './run/run-arguments';

/**
 * Polling and copying keep almost nothing, but V8 answers their steady garbage by growing the heap by 100 MB or more. V8
 * reads these flags at each collection. Only the command line sets them: the editor and the library do not own their process.
 */
function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=50');
}

async function main(rawArgs: readonly string[]): Promise<void> {
  handleClosedOutputStreams();
  const program = await createCliProgram(rawArgs);
  const args = withProgramSeparator(program, rawArgs);
  warnIfPasswordFlagHasValue(program, args);
  keepHeapSmall();
  await program.parseAsync(args, { from: 'user' });
}

/** Runs a command, and ends the process. */
export const runCli = (rawArgs: readonly string[]): Promise<unknown> =>
  main(rawArgs)
    .catch((error: unknown) => {
      // Commander has printed what is wrong, or the help that was asked for.
      if (!(error instanceof CommanderError)) throw error;
      process.exitCode = error.exitCode === 0 ? EXIT_OK : EXIT_USAGE_ERROR;
    })
    // A connection that a hanging server keeps open must not keep a CI job waiting. A write error is emitted after the
    // callback, so the exit waits one more turn.
    .then(() => process.stdout.write('', () => setImmediate(() => process.exit())));
