import { constants } from 'node:os';
import { finished } from 'node:stream/promises';
import type { EngineContainer } from './container';
import { createFramingStream, type HijackedConnection, toDockerStreamFrame } from './http';
import { conflictError, HttpError, notFoundError } from './http-error';
import { launchExec } from './launch';
import { findChildTerminal } from './processes';
import { runHostProgram } from './programs';
import { newDockerId } from './records';

export interface ExecOptions {
  readonly Cmd: readonly string[];
  readonly User?: string;
  readonly Env?: readonly string[] | null;
  readonly WorkingDir?: string;
  readonly AttachStdin?: boolean;
  readonly Tty?: boolean;
}

interface Exec {
  readonly id: string;
  readonly container: EngineContainer;
  readonly options: ExecOptions;
  running: boolean;
  exitCode: number | null;
  pid: number;
}

/** How long the exit code of a program can be queried after its end, ms. */
const MAX_FINISHED_EXEC_AGE_MS = 300_000;

/** Programs run in containers next to their first one (`docker exec`). */
export class ExecManager {
  readonly #execs = new Map<string, Exec>();

  /** @throws HttpError */
  create(container: EngineContainer, options: ExecOptions): string {
    assertRunning(container);
    const id = newDockerId();
    this.#execs.set(id, { id, container, options, running: false, exitCode: null, pid: 0 });
    return id;
  }

  /** @throws HttpError */
  find(id: string): Exec {
    const exec = this.#execs.get(id);
    if (!exec) throw notFoundError(`No such exec instance: ${id}`);
    return exec;
  }

  /**
   * Runs the program.
   * @param attach connects the client to its input and output; undefined if it is detached.
   * @throws HttpError
   */
  async start(exec: Exec, attach: (() => HijackedConnection) | undefined): Promise<void> {
    const { container, options } = exec;
    assertRunning(container);
    const scheduleDeletion = () =>
      setTimeout(() => this.#execs.delete(exec.id), MAX_FINISHED_EXEC_AGE_MS).unref();
    let program: ReturnType<EngineContainer['prepareProgram']>;
    try {
      program = container.prepareProgram(options.Cmd, options.User || undefined, options.Env ?? []);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      // Docker has accepted the connection by this point, and reports the error on it.
      exec.exitCode = 127;
      scheduleDeletion();
      const message = Buffer.from(`OCI runtime exec failed: ${error.message}\r\n`);
      attach?.().output.end(options.Tty ? message : toDockerStreamFrame('stdout', message));
      return;
    }
    const folder = options.WorkingDir || program.workingDir;
    const stdio = attach ? 'pipe' : 'ignore';
    const child = launchExec({ ...program, workingDir: folder }, stdio, options.Tty === true);
    container.execProcesses.add(child);
    Object.assign(exec, { running: true, pid: child.pid ?? 0 });
    const onExit = (exitCode: number): void => {
      container.execProcesses.delete(child);
      Object.assign(exec, { running: false, exitCode });
      scheduleDeletion();
    };
    child.once('exit', (code, signal) => onExit(code ?? 128 + constants.signals[signal ?? 'SIGKILL']));
    child.once('error', () => onExit(126));
    const { stdin, stdout, stderr } = child;
    if (!attach || !stdin || !stdout || !stderr) return;
    const { input, output } = attach();
    if (options.AttachStdin) input.pipe(stdin);
    else stdin.end();
    const framedStreams = [
      stdout.pipe(createFramingStream('stdout')),
      stderr.pipe(createFramingStream('stderr')),
    ];
    const outputStreams = options.Tty ? [stdout] : framedStreams;
    for (const stream of outputStreams) stream.pipe(output, { end: false });
    // Either side may leave first. The other notices when its own stream ends, which is not an error.
    const childStreams = [stdin, stdout, stderr, ...framedStreams];
    for (const stream of [...childStreams, input, output]) stream.on('error', () => {});
    output.once('close', () => {
      for (const stream of childStreams) stream.destroy();
    });
    await Promise.allSettled(outputStreams.map((stream) => finished(stream, { writable: false })));
    output.end();
  }

  /** Sets the size of the program's terminal. */
  async resize({ pid }: Exec, columns: string, rows: string): Promise<void> {
    const terminal = findChildTerminal(pid);
    if (terminal) await runHostProgram('stty', '-F', terminal, 'columns', columns, 'rows', rows);
  }
}

function assertRunning({ id, record }: EngineContainer): void {
  if (!record.running) throw conflictError(`Container ${id} is not running`);
  if (record.paused) throw conflictError(`Container ${id} is paused, unpause the container before exec`);
}
