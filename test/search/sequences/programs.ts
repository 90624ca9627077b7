import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import type { startTopology, TestTopology, TopologyOptions } from '../../../src/cli/library-types';
import { cacheDir, projectDir } from '../../lab/paths';
import { run, tryRun } from '../../lab/run';

/** A command that takes longer cancels itself. ms */
export const TIMEOUT_MS = 75_000;

/** It then has so long to clean up. ms */
const CLEANED_UP_MS = 120_000;

/** The exit code after Ctrl+C. */
const INTERRUPTED = 130;

export interface Ended {
  /** Undefined if the command succeeded or was canceled. */
  readonly refusal: string | undefined;
  readonly isCanceled: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

/** The command line, the test library and `docker`, on one engine. `LAB_COMMAND_LINE` names another build, such as a release. */
export class Programs {
  readonly #env: NodeJS.ProcessEnv;

  /** @param socket that of an engine other than the one in the environment */
  constructor(socket?: string) {
    this.#env = {
      ...process.env,
      NODE_COMPILE_CACHE: join(cacheDir, 'compiled'),
      ...(socket && { DOCKER_HOST: `unix://${socket}` }),
    };
  }

  async docker(...args: string[]): Promise<string> {
    return (await run('docker', args, { timeoutMs: TIMEOUT_MS, env: this.#env })).trim();
  }

  /** Also the error of a container that is gone, which belongs in the log as well. */
  async logOf(container: string): Promise<string> {
    const args = ['logs', '--tail', '300', container];
    const { stdout, stderr } = await tryRun('docker', args, { timeoutMs: TIMEOUT_MS, env: this.#env });
    return stdout + stderr;
  }

  /** The library is that of the npm package, beside its command line. */
  startTopology(options: TopologyOptions): Promise<TestTopology> {
    const program = process.env.LAB_COMMAND_LINE;
    const file = resolve(program ? dirname(program) : join(projectDir, 'dist-npm'), 'library.js');
    const library: { startTopology: typeof startTopology } = createRequire(file)(file);
    const engine = this.#env.DOCKER_HOST;
    return library.startTopology<unknown, unknown, unknown>({ ...options, ...(engine && { engine }) });
  }

  /**
   * @param cancel presses Ctrl+C
   * @throws Error if the command crashes or hangs
   */
  async lab(args: readonly string[], cancel?: AbortSignal): Promise<Ended> {
    const { end, stdout, stderr } = await this.#spawn(args, cancel);
    const hasCrashed = /^\s+at .*:\d+:\d+\)?$/m.test(stderr);
    if (!hasCrashed && cancel?.aborted && (end === INTERRUPTED || end === 'SIGINT'))
      return { refusal: undefined, isCanceled: true, stdout, stderr };
    if ((end !== 0 && end !== 1) || !stdout || hasCrashed)
      throw new Error(`${args.join(' ')} ended with ${end}: ${stdout}${stderr}`);
    if (end === 0) return { refusal: undefined, isCanceled: false, stdout, stderr };
    const { error, summary } = JSON.parse(stdout) as {
      error?: { what: string; why?: string };
      summary?: string;
    };
    const refusal = error ? [error.what, error.why].filter(Boolean).join(': ') : (summary ?? stdout);
    return { refusal, isCanceled: false, stdout, stderr };
  }

  /** Runs a command, and ends it with SIGKILL unless it is done by then. @returns what it has printed */
  async killAfter(afterMs: number, args: readonly string[]): Promise<string> {
    const { stdout, stderr } = await this.#spawn(args, AbortSignal.timeout(afterMs), 'SIGKILL');
    return stdout + stderr;
  }

  /** @returns as `end`, the exit code or the signal */
  #spawn(
    args: readonly string[],
    cancel: AbortSignal | undefined,
    signal: NodeJS.Signals = 'SIGINT',
  ): Promise<{ end: number | string | undefined; stdout: string; stderr: string }> {
    const program = process.env.LAB_COMMAND_LINE ?? join(projectDir, 'dist', 'command-line.js');
    return new Promise((settle) => {
      const child = execFile(
        process.execPath,
        [program, '--json', '--timeout', `${TIMEOUT_MS / 1000}s`, ...args],
        { timeout: TIMEOUT_MS + CLEANED_UP_MS, killSignal: 'SIGKILL', env: this.#env },
        (error, stdout, stderr) => settle({ end: error ? (error.code ?? error.signal) : 0, stdout, stderr }),
      );
      cancel?.addEventListener('abort', () => child.kill(signal));
    });
  }

  /** For commands that a sequence does not test. @throws Error unless it succeeds */
  async succeed<Result>(...args: string[]): Promise<Result> {
    const { refusal, stdout } = await this.lab(args);
    if (refusal) throw new Error(`${args.join(' ')}: ${refusal}`);
    return JSON.parse(stdout);
  }
}
