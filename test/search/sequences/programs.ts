import { join } from 'node:path';
import { cacheDir, projectDir } from '../../lab/paths';
import { run, tryRun } from '../../lab/run';

/** A command that takes longer cancels itself. ms */
const TIMEOUT_MS = 75_000;

/** It then has so long to clean up. ms */
const CLEANED_UP_MS = 120_000;

export interface Ended {
  /** Undefined if the command succeeded. */
  readonly refusal: string | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** The command line and `docker`, on one engine. `LAB_COMMAND_LINE` names another build, such as a release. */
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

  /** @throws Error if the command crashes or hangs */
  async lab(...args: string[]): Promise<Ended> {
    const program = process.env.LAB_COMMAND_LINE ?? join(projectDir, 'dist', 'command-line.js');
    const { code, stdout, stderr, trouble } = await tryRun(
      process.execPath,
      [program, '--json', '--timeout', `${TIMEOUT_MS / 1000}s`, ...args],
      { timeoutMs: TIMEOUT_MS + CLEANED_UP_MS, env: this.#env },
    );
    if ((code !== 0 && code !== 1) || !stdout || /^\s+at .*:\d+:\d+\)?$/m.test(stderr))
      throw new Error(`${args.join(' ')} ended with ${code ?? trouble}: ${stdout}${stderr}`);
    if (code === 0) return { refusal: undefined, stdout, stderr };
    const { error } = JSON.parse(stdout) as { error?: { what: string; why?: string } };
    return { refusal: error ? [error.what, error.why].filter(Boolean).join(': ') : stdout, stdout, stderr };
  }

  /** For commands that a sequence does not test. @throws Error unless it succeeds */
  async succeed<Result>(...args: string[]): Promise<Result> {
    const { refusal, stdout } = await this.lab(...args);
    if (refusal) throw new Error(`${args.join(' ')}: ${refusal}`);
    return JSON.parse(stdout);
  }
}
