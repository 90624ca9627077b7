import { constants } from 'node:os';
import { finished } from 'node:stream/promises';
import type { Container } from './container';
import { type Conversation, conflict, frame, framing, notFound, Refusal } from './http';
import { launchBeside } from './launch';
import { terminalBelow } from './processes';
import { run } from './programs';
import { newId } from './records';

export interface ExecWish {
  readonly Cmd: readonly string[];
  readonly User?: string;
  readonly Env?: readonly string[] | null;
  readonly WorkingDir?: string;
  readonly AttachStdin?: boolean;
  readonly Tty?: boolean;
}

interface Exec {
  readonly id: string;
  readonly container: Container;
  readonly wish: ExecWish;
  running: boolean;
  exitCode: number | null;
  pid: number;
}

/** How long the exit code of a program can be queried after its end, ms. */
const REMEMBERED_MS = 300_000;

/** Programs run in containers next to their first one (`docker exec`). */
export class Execs {
  readonly #execs = new Map<string, Exec>();

  /** @throws Refusal */
  create(container: Container, wish: ExecWish): string {
    assertRunning(container);
    const id = newId();
    this.#execs.set(id, { id, container, wish, running: false, exitCode: null, pid: 0 });
    return id;
  }

  /** @throws Refusal */
  find(id: string): Exec {
    const found = this.#execs.get(id);
    if (!found) throw notFound(`No such exec instance: ${id}`);
    return found;
  }

  /** Runs the program. @param open connects the client to its input and output; undefined: detached. @throws Refusal */
  async start(exec: Exec, open: (() => Conversation) | undefined): Promise<void> {
    const { container, wish } = exec;
    assertRunning(container);
    const forgetLater = () => setTimeout(() => this.#execs.delete(exec.id), REMEMBERED_MS).unref();
    let program: ReturnType<Container['program']>;
    try {
      program = container.program(wish.Cmd, wish.User || undefined, wish.Env ?? []);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // Docker has accepted the connection by this point, and reports the error on it.
      exec.exitCode = 127;
      forgetLater();
      const words = Buffer.from(`OCI runtime exec failed: ${error.message}\r\n`);
      open?.().output.end(wish.Tty ? words : frame('stdout', words));
      return;
    }
    const folder = wish.WorkingDir || program.folder;
    const stdio = open ? 'pipe' : 'ignore';
    const child = launchBeside({ ...program, folder }, stdio, wish.Tty === true);
    container.beside.add(child);
    Object.assign(exec, { running: true, pid: child.pid ?? 0 });
    const over = (exitCode: number): void => {
      container.beside.delete(child);
      Object.assign(exec, { running: false, exitCode });
      forgetLater();
    };
    child.once('exit', (code, signal) => over(code ?? 128 + constants.signals[signal ?? 'SIGKILL']));
    child.once('error', () => over(126));
    const { stdin, stdout, stderr } = child;
    if (!open || !stdin || !stdout || !stderr) return;
    const { input, output } = open();
    if (wish.AttachStdin) input.pipe(stdin);
    else stdin.end();
    const framed = [stdout.pipe(framing('stdout')), stderr.pipe(framing('stderr'))];
    const said = wish.Tty ? [stdout] : framed;
    for (const stream of said) stream.pipe(output, { end: false });
    // Either side may leave first. The other notices when its own stream ends, which is not an error.
    const all = [stdin, stdout, stderr, ...framed];
    for (const stream of [...all, input, output]) stream.on('error', () => {});
    output.once('close', () => {
      for (const stream of all) stream.destroy();
    });
    await Promise.allSettled(said.map((stream) => finished(stream, { writable: false })));
    output.end();
  }

  /** Sets the size of the program's terminal. */
  async resize({ pid }: Exec, columns: string, rows: string): Promise<void> {
    const terminal = terminalBelow(pid);
    if (terminal) await run('stty', '-F', terminal, 'columns', columns, 'rows', rows);
  }
}

function assertRunning({ id, record }: Container): void {
  if (!record.running) throw conflict(`Container ${id} is not running`);
  if (record.paused) throw conflict(`Container ${id} is paused, unpause the container before exec`);
}
