import { vi } from 'vitest';
import { createCliProgram } from '../../../../src/cli/program';
import { withProgramSeparator } from '../../../../src/cli/run/run-arguments';

export interface Result {
  readonly code: number;
  readonly stdout: string;
  /** Standard output and standard error, in the order in which they were written. */
  readonly output: string;
}

/** A command never removes its listeners, because its process ends with it. */
const LISTENED_TO = [
  [process, 'SIGINT'],
  [process, 'SIGTERM'],
  [process, 'SIGHUP'],
  [process.stdout, 'error'],
  [process.stderr, 'error'],
] as const satisfies readonly (readonly [NodeJS.EventEmitter, string])[];

/**
 * Runs the real command line in this process, which saves a start of Node for each of many hundred commands. It takes
 * over the standard streams and the exit code, so only one command can run at a time.
 */
export async function runInProcess(...given: readonly string[]): Promise<Result> {
  const written = { stdout: '', stderr: '', output: '' };
  const spies = (['stdout', 'stderr'] as const).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((data, ...rest: unknown[]) => {
      written[name] += data;
      written.output += data;
      const done = rest.at(-1);
      if (typeof done === 'function') done();
      return true;
    }),
  );
  const restores = LISTENED_TO.map(([emitter, event]: readonly [NodeJS.EventEmitter, string]) => {
    const before = emitter.rawListeners(event);
    return () => {
      for (const listener of emitter.rawListeners(event))
        if (!before.includes(listener)) emitter.off(event, listener as () => void);
    };
  });
  try {
    const program = await createCliProgram(given);
    await program.parseAsync(withProgramSeparator(program, given), { from: 'user' });
    return { code: Number(process.exitCode ?? 0), stdout: written.stdout, output: written.output };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
    for (const restore of restores) restore();
  }
}

/** Like {@link runInProcess}, for a command that must succeed. @returns its standard output */
export async function mustRun(...args: readonly string[]): Promise<string> {
  const { code, stdout, output } = await runInProcess(...args);
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${output}`);
  return stdout;
}
