import { spawnSync } from 'node:child_process';
// Node's own spawn cannot start npm and other .cmd files on Windows.
import { spawn } from 'cross-spawn';

export interface RunOptions {
  /** After this time the command is killed and the run fails. */
  readonly timeoutMs: number;
  /** The command is killed if it has printed nothing by then. */
  readonly firstWordWithinMs?: number;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

export interface RunResult {
  /** Exit status; undefined if the program could not be started, was killed or timed out. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
  /** Why there is no exit status. */
  readonly trouble: string | undefined;
}

/** Runs a program until it exits or times out. Never rejects. */
export function tryRun(program: string, args: readonly string[], options: RunOptions): Promise<RunResult> {
  return new Promise((resolve) => {
    let stdout = '';
    let stderr = '';
    let trouble: string | undefined;
    // A process group of its own, so that on timeout everything it started is killed with it.
    const child = spawn(program, args, {
      cwd: options.cwd,
      env: options.env ?? process.env,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: process.platform !== 'win32',
    });
    const end = (why: string): void => {
      trouble = why;
      if (child.pid !== undefined) killTree(child.pid);
    };
    const timer = setTimeout(() => end(`no end within ${options.timeoutMs / 1000} s`), options.timeoutMs);
    const first = options.firstWordWithinMs ?? options.timeoutMs;
    const firstTimer = setTimeout(
      () => stdout || stderr || end(`not a word within ${first / 1000} s`),
      first,
    );
    child.stdout?.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      stderr += chunk.toString();
    });
    const settle = (code: number | undefined): void => {
      clearTimeout(timer);
      clearTimeout(firstTimer);
      resolve({ code, stdout, stderr, trouble });
    };
    child.once('error', (error) => {
      trouble = error.message;
      settle(undefined);
    });
    child.once('close', (code, signal) => {
      if (signal) trouble ??= `killed by ${signal}`;
      settle(trouble ? undefined : (code ?? undefined));
    });
  });
}

function killTree(pid: number): void {
  if (process.platform === 'win32') spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
  else process.kill(-pid, 'SIGKILL');
}

/** Runs a program and returns its output. @throws Error with the program's name and last output if it fails */
export async function run(program: string, args: readonly string[], options: RunOptions): Promise<string> {
  const result = await tryRun(program, args, options);
  if (result.code === 0) return result.stdout;
  const said = (result.stderr.trim() || result.stdout.trim()).split('\n').slice(-15).join('\n');
  const how = result.trouble ?? `exit status ${result.code}`;
  throw new Error(`${[program, ...args].join(' ').slice(0, 200)}: ${how}${said ? `\n${said}` : ''}`);
}

/** Runs a program with its output shown in the terminal as it comes. @returns its exit status */
export function runVisibly(program: string, args: readonly string[], options: RunOptions): Promise<number> {
  return new Promise((resolve) => {
    // In our own process group, so that Ctrl-C reaches it too.
    const child = spawn(program, args, {
      cwd: options.cwd,
      env: options.env ?? process.env,
      stdio: 'inherit',
    });
    const timer = setTimeout(() => {
      console.error(`${program}: no end within ${options.timeoutMs / 1000} s`);
      child.kill('SIGKILL');
    }, options.timeoutMs);
    // If we are told to end, end the program too.
    const endWithUs = (): void => void child.kill('SIGTERM');
    process.once('exit', endWithUs);
    const settle = (code: number): void => {
      clearTimeout(timer);
      process.removeListener('exit', endWithUs);
      resolve(code);
    };
    child.once('error', (error) => {
      console.error(`${program}: ${error.message}`);
      settle(1);
    });
    child.once('exit', (code) => settle(code ?? 1));
  });
}
