/** What all commands of one start share: the container's files, the budget, and the programs that were launched. */

import { text } from '../../model/text';
import { type Container, containerPath, type Environment, type FileState } from '../container';
import { type Content, contentOf, joined } from '../content';
import { type Span, type Traced, textOf, type Word } from '../traced';
import { type Budget, Unknown, unlistedSyntax, wouldFail } from '../unknown';
import { isKnown, unknownText, unknownValue } from '../unknown-text';
import { type Known, Merger, type Outcome, outcomeOf, type State, type Variable } from './state';
import type { Command, Dialect } from './syntax';

/** A server that is started, or the client that creates a cluster. */
export interface Launch {
  /** The program, and its arguments. */
  readonly words: readonly Word[];
  /** What it gets on its standard input, if anything. */
  readonly input: string | undefined;
  /** Whether a command that waits or asks has run before it. */
  readonly isAfterWait: boolean;
}

export interface ServerLaunch {
  /** `image`: the image's own script starts it, and the words are that script's. */
  readonly by: 'command' | 'image';
  readonly words: readonly Word[];
  /** Whether the image's entry point appends its variable to these words. */
  readonly hasExtraFlags: boolean;
  readonly environment: Environment;
  readonly state: State;
  readonly isBehindShell: Known;
}

/** Collects the states in which a shell, a function or a loop is left early. */
export interface Exit {
  outcome: Outcome;
}

/** Where a command stands. Unlike a {@link State}, this does not depend on the way by which the script got there. */
export interface Context {
  readonly dialect: Dialect;
  /** Undefined unless it is given to this very command. */
  readonly input?: Content;
  /** A path or a pipe; undefined for the container's log, and for /dev/null. */
  readonly output?: string;
  readonly errors?: string;
  /** The files that the commands around it have open for writing. */
  readonly open: readonly string[];
  /** Whether its status is tested, so that `set -e` does not apply. */
  readonly isCondition: boolean;
  /** Whether it is the last command of `sh -c`, by which some shells replace themselves. */
  readonly isLast: boolean;
  /** Whether a shell stays between the present process and the stop signal. */
  readonly isBehindShell: Known;
  readonly isInPipeline: boolean;
  /** Whether it has come through the entry point of the image. */
  readonly isEntered: boolean;
  readonly depth: number;
  readonly exit: Exit;
  readonly function?: Exit;
  readonly loop?: { readonly break: Exit; readonly continue: Exit };
}

/** A command, after its words have been expanded. */
export interface Call {
  readonly name: string;
  readonly args: readonly Word[];
  readonly state: State;
  readonly context: Context;
  readonly span: Span | undefined;
  readonly run: Run;
}

export type Handler = (call: Call) => Outcome;

export type Evaluate = (command: Command, state: State, context: Context, run: Run) => Outcome;

/** The engine or a shell gives these a value if nobody else does. */
const PRESET = /^(?:HOSTNAME|HOME|PATH|TERM|SHELL|HOSTTYPE|OSTYPE|MACHTYPE)$/;

/** Some shell keeps these up to date itself, or changes its behavior by them. */
const SPECIAL =
  /^(?:_|BASH\w*|CDPATH|DIRSTACK|EPOCH\w+|E?UID|FUNCNAME|GLOBIGNORE|GROUPS|HISTCMD|IFS|LINENO|(?:OLD)?PWD|OPT(?:IND|ERR)|PIPESTATUS|POSIXLY_CORRECT|PPID|PS\d|S?RANDOM|SECONDS|SHELLOPTS|SHLVL)$/;

export class Run {
  readonly servers: ServerLaunch[] = [];
  readonly creators: Launch[] = [];
  /** The paths that were read or written, in order. */
  readonly accesses: { readonly path: string; readonly isWrite: boolean }[] = [];
  readonly merge: Merger;
  hasWaited = false;
  /** False to follow a start at which the cluster exists already. */
  doesCreationSucceed: Known;
  #pipes = 0;

  constructor(
    readonly container: Container,
    readonly budget: Budget,
    readonly evaluate: Evaluate,
  ) {
    this.merge = new Merger(budget);
  }

  /** Undefined if it is not set. */
  variable(state: State, name: string): Traced | undefined {
    if (/^(?:E?UID|PPID|S?RANDOM|SECONDS|PWD)$/.test(name)) return unknownValue();
    if (SPECIAL.test(name)) return unknownText();
    const variable = state.variables.get(name);
    const { image, environment } = this.container;
    // Bitnami's entry point exports its own defaults, and the contents of the files that variables name.
    const isBitnamis =
      image?.family === 'bitnami' && /^(?:REDIS_|VALKEY_|BITNAMI_|ALLOW_EMPTY_PASSWORD$)/.test(name);
    const isFromOutside = variable?.value === environment.get(name);
    const isOverridden = textOf(variable?.value ?? []) === '' || environment.has(`${name}_FILE`);
    if (isBitnamis && isFromOutside && isOverridden) return unknownValue();
    return variable?.value ?? (PRESET.test(name) ? unknownValue() : undefined);
  }

  /** @param change undefined to unset it @throws Unknown */
  withVariable(state: State, name: string, change: Partial<Variable> | undefined, span?: Span): State {
    if (SPECIAL.test(name) || name === 'PATH' || (!change && PRESET.test(name)))
      throw unlistedSyntax(name, span);
    this.budget.spend(state.variables.size + 1);
    const variables = new Map(state.variables);
    const old = variables.get(name) ?? { value: undefined, isExported: PRESET.test(name) };
    if (change) variables.set(name, { ...old, ...change });
    else variables.delete(name);
    return { ...state, variables };
  }

  /** @throws Unknown */
  path({ folder }: State, word: Word): string {
    const isAbsolute = word.value.startsWith('/');
    if (!isKnown(word) || (folder === undefined && !isAbsolute))
      throw new Unknown(text('the name of a file is known only when the script runs'), word.outer);
    if (word.value === '') throw wouldFail(word.outer);
    return containerPath(folder ?? '/', word.value);
  }

  file({ files }: State, path: string): FileState {
    this.accesses.push({ path, isWrite: false });
    if (path === '/dev/null') return { kind: 'text', content: [] };
    // A server's data can be huge.
    return files.get(path) ?? (/\.(?:rdb|aof)$/.test(path) ? { kind: 'unseen' } : this.container.file(path));
  }

  kindOf({ files }: State, path: string): FileState['kind'] {
    this.accesses.push({ path, isWrite: false });
    return files.get(path)?.kind ?? this.container.kindOf(path);
  }

  /** @throws Unknown if there is no such file */
  read(state: State, word: Word): Content {
    const file = this.file(state, this.path(state, word));
    if (file.kind === 'absent' || file.kind === 'folder') throw wouldFail(word.outer);
    return file.kind === 'text' ? file.content : contentOf(unknownText(word.chars));
  }

  /**
   * Changes a file. That is taken to succeed unless the mounts or a missing folder say otherwise.
   * @param how `replace` if the file is removed or renamed over, which fails for one that is mounted alone
   * @throws Unknown
   */
  write({ state, context, span }: Call, path: string, file: FileState, how?: 'replace'): State {
    const mount = this.container.mountAt(path);
    if (how === 'replace' && mount?.target === path) throw wouldFail(span, { kind: 'replacedMount', path });
    const isBusy = context.open.includes(path);
    const folder = containerPath(path, '..');
    const parent = state.files.get(folder)?.kind ?? this.container.kindOf(folder);
    const isInFolder = parent !== 'absent' && parent !== 'text';
    if (mount?.isReadOnly || isBusy || !isInFolder || /^\/(?:dev|proc|sys)\//.test(path))
      throw wouldFail(span);
    return this.withFile(state, path, file);
  }

  withFile(state: State, path: string, file: FileState | undefined): State {
    this.budget.spend(state.files.size + 1);
    if (path.startsWith('/')) this.accesses.push({ path, isWrite: true });
    const files = new Map(state.files);
    if (file) files.set(path, file);
    else files.delete(path);
    return { ...state, files };
  }

  /** Appends to a file or a pipe that is open. */
  print(state: State, output: string | undefined, content: Content): State {
    const file = output === undefined ? undefined : state.files.get(output);
    if (output === undefined || file?.kind !== 'text') return state;
    this.budget.spend(file.content.length + content.length + (file.content.at(-1)?.text.length ?? 0));
    return this.withFile(state, output, { kind: 'text', content: joined(file.content, content) });
  }

  /** Opens a pipe. @returns its name, and the state in which it is empty */
  pipe(state: State, kind: 'pipe' | 'value'): { readonly name: string; readonly state: State } {
    const name = `${kind}:${this.#pipes++}`;
    return { name, state: this.withFile(state, name, { kind: 'text', content: [] }) };
  }

  leave(exit: Exit, outcome: Outcome): Outcome {
    exit.outcome = this.merge.outcomes(exit.outcome, outcome);
    return {};
  }
}

/** Ends a command that has printed something. */
export function printing({ run, state, context }: Call, printed: Traced, succeeds: Known): Outcome {
  run.budget.spend(printed.length);
  return outcomeOf(run.print(state, context.output, contentOf(printed)), succeeds);
}

/** The context of a program that a shell starts without `exec`. */
export const inChild = (context: Context): Context => ({
  ...context,
  isBehindShell: context.isBehindShell === true || !context.isLast ? true : undefined,
});

/** Runs a function or a sourced script, which `return` leaves. */
export function untilReturn(body: Command, state: State, context: Context, run: Run): Outcome {
  const left: Exit = { outcome: {} };
  const inner: Context = { ...context, depth: context.depth + 1, function: left, loop: undefined };
  const ended = run.evaluate(body, state, inner, run);
  return run.merge.outcomes(ended, left.outcome);
}

/** Runs commands in another process. Of its state, only the files and the servers get back to its parent. */
export function inProcess(body: Command, start: State, context: Context, run: Run, parent = start): Outcome {
  const exit: Exit = { outcome: {} };
  const ended = run.evaluate(body, start, { ...context, exit, function: undefined, loop: undefined }, run);
  const { ok, failed } = run.merge.outcomes(ended, exit.outcome);
  const back = (child: State | undefined): State | undefined => {
    if (!child) return undefined;
    const { files, hasStartedServer } = child;
    const isSame = files === parent.files && hasStartedServer === parent.hasStartedServer;
    return isSame ? parent : { ...parent, files, hasStartedServer };
  };
  return { ok: back(ok), failed: back(failed) };
}
