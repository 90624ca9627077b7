/**
 * The state that all commands of one start share: the container's files, the budget, and the programs that were
 * launched.
 */

import { text } from '../../model/text';
import {
  type ContainerDefinition,
  type Environment,
  type FileState,
  resolveContainerPath,
} from '../container';
import { appendContent, type FileContent, toFileContent } from '../content';
import { type SourceSpan, type TracedText, textOf, type Word } from '../traced';
import { type StepBudget, UnknownStart, unsupportedSyntaxError, wouldFailError } from '../unknown';
import { isKnownWord, unknownText, unknownValue } from '../unknown-text';
import {
  type CommandOutcome,
  commandOutcomeOf,
  type MaybeBoolean,
  type ShellState,
  type ShellVariable,
  StateMerger,
} from './state';
import type { ShellCommand, ShellDialect } from './syntax';

/** A server that is started, or the client that creates a cluster. */
export interface ProgramLaunch {
  /** The program, and its arguments. */
  readonly words: readonly Word[];
  /** The text on its standard input, if any. */
  readonly input: string | undefined;
  /** Whether a command that waits or queries a server has run before it. */
  readonly isAfterWait: boolean;
}

export interface ServerLaunch {
  /** `image`: the image's own script starts it, and the words are that script's. */
  readonly startedBy: 'command' | 'image';
  readonly words: readonly Word[];
  /** Whether the image's entry point appends its variable to these words. */
  readonly hasExtraFlags: boolean;
  readonly environment: Environment;
  readonly state: ShellState;
  readonly isBehindShell: MaybeBoolean;
}

/** Collects the states in which a shell, a function or a loop is left early. */
export interface ExitCollector {
  outcome: CommandOutcome;
}

/**
 * Where a command stands. Unlike a {@link ShellState}, this does not depend on the way by which the script got there.
 */
export interface ShellContext {
  readonly dialect: ShellDialect;
  /** The standard input; undefined unless it is given to this very command. */
  readonly input?: FileContent;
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
  readonly isBehindShell: MaybeBoolean;
  readonly isInPipeline: boolean;
  /** Whether the command was started through the entry point of the image. */
  readonly isViaEntryPoint: boolean;
  readonly depth: number;
  readonly exit: ExitCollector;
  readonly functionExit?: ExitCollector;
  readonly loop?: { readonly break: ExitCollector; readonly continue: ExitCollector };
}

/** A command, after its words have been expanded. */
export interface CommandCall {
  readonly name: string;
  readonly args: readonly Word[];
  readonly state: ShellState;
  readonly context: ShellContext;
  readonly span: SourceSpan | undefined;
  readonly run: ShellRun;
}

export type CommandHandler = (call: CommandCall) => CommandOutcome;

export type Evaluate = (
  command: ShellCommand,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
) => CommandOutcome;

/** The engine or a shell gives these variables a value if nobody else does. */
const PRESET_VARIABLES = /^(?:HOSTNAME|HOME|PATH|TERM|SHELL|HOSTTYPE|OSTYPE|MACHTYPE)$/;

/** Some shell keeps these variables up to date itself, or changes its behavior by them. */
const SPECIAL_VARIABLES =
  /^(?:_|BASH\w*|CDPATH|DIRSTACK|EPOCH\w+|E?UID|FUNCNAME|GLOBIGNORE|GROUPS|HISTCMD|IFS|LINENO|(?:OLD)?PWD|OPT(?:IND|ERR)|PIPESTATUS|POSIXLY_CORRECT|PPID|PS\d|S?RANDOM|SECONDS|SHELLOPTS|SHLVL)$/;

export class ShellRun {
  readonly servers: ServerLaunch[] = [];
  readonly clusterCreators: ProgramLaunch[] = [];
  /** The paths that were read or written, in order. */
  readonly fileAccesses: { readonly path: string; readonly isWrite: boolean }[] = [];
  readonly merge: StateMerger;
  hasWaited = false;
  /** False to follow a start at which the cluster exists already. */
  doesCreationSucceed: MaybeBoolean;
  #pipeCount = 0;

  constructor(
    readonly container: ContainerDefinition,
    readonly budget: StepBudget,
    readonly evaluate: Evaluate,
  ) {
    this.merge = new StateMerger(budget);
  }

  /** Undefined if it is not set. */
  readVariable(state: ShellState, name: string): TracedText | undefined {
    if (/^(?:E?UID|PPID|S?RANDOM|SECONDS|PWD)$/.test(name)) return unknownValue();
    if (SPECIAL_VARIABLES.test(name)) return unknownText();
    const variable = state.variables.get(name);
    const { image, environment } = this.container;
    // Bitnami's entry point exports its own defaults, and the contents of the files that variables name.
    const isBitnamiVariable =
      image?.family === 'bitnami' && /^(?:REDIS_|VALKEY_|BITNAMI_|ALLOW_EMPTY_PASSWORD$)/.test(name);
    const isFromOutside = variable?.value === environment.get(name);
    const isOverridden = textOf(variable?.value ?? []) === '' || environment.has(`${name}_FILE`);
    if (isBitnamiVariable && isFromOutside && isOverridden) return unknownValue();
    return variable?.value ?? (PRESET_VARIABLES.test(name) ? unknownValue() : undefined);
  }

  /** @param change undefined to unset it @throws UnknownStart */
  withVariable(
    state: ShellState,
    name: string,
    change: Partial<ShellVariable> | undefined,
    span?: SourceSpan,
  ): ShellState {
    if (SPECIAL_VARIABLES.test(name) || name === 'PATH' || (!change && PRESET_VARIABLES.test(name)))
      throw unsupportedSyntaxError(name, span);
    this.budget.spend(state.variables.size + 1);
    const variables = new Map(state.variables);
    const current = variables.get(name) ?? { value: undefined, isExported: PRESET_VARIABLES.test(name) };
    if (change) variables.set(name, { ...current, ...change });
    else variables.delete(name);
    return { ...state, variables };
  }

  /** @throws UnknownStart */
  resolvePath({ folder }: ShellState, word: Word): string {
    const isAbsolute = word.value.startsWith('/');
    if (!isKnownWord(word) || (folder === undefined && !isAbsolute))
      throw new UnknownStart(text('the name of a file is known only when the script runs'), word.outerSpan);
    if (word.value === '') throw wouldFailError(word.outerSpan);
    return resolveContainerPath(folder ?? '/', word.value);
  }

  fileState({ files }: ShellState, path: string): FileState {
    this.fileAccesses.push({ path, isWrite: false });
    if (path === '/dev/null') return { kind: 'text', content: [] };
    // A server's data can be huge.
    return files.get(path) ?? (/\.(?:rdb|aof)$/.test(path) ? { kind: 'unseen' } : this.container.file(path));
  }

  kindOf({ files }: ShellState, path: string): FileState['kind'] {
    this.fileAccesses.push({ path, isWrite: false });
    return files.get(path)?.kind ?? this.container.kindOf(path);
  }

  /** @throws UnknownStart if there is no such file */
  readFile(state: ShellState, word: Word): FileContent {
    const file = this.fileState(state, this.resolvePath(state, word));
    if (file.kind === 'absent' || file.kind === 'folder') throw wouldFailError(word.outerSpan);
    return file.kind === 'text' ? file.content : toFileContent(unknownText(word.chars));
  }

  /**
   * Changes a file. That is assumed to succeed unless the mounts or a missing folder say otherwise.
   * @param mode `replace` if the file is removed or renamed over, which fails for one that is mounted alone
   * @throws UnknownStart
   */
  writeFile(
    { state, context, span }: CommandCall,
    path: string,
    file: FileState,
    mode?: 'replace',
  ): ShellState {
    const mount = this.container.mountAt(path);
    if (mode === 'replace' && mount?.target === path)
      throw wouldFailError(span, { kind: 'replacedMount', path });
    const isOpen = context.open.includes(path);
    const folder = resolveContainerPath(path, '..');
    const parent = state.files.get(folder)?.kind ?? this.container.kindOf(folder);
    const isInFolder = parent !== 'absent' && parent !== 'text';
    if (mount?.isReadOnly || isOpen || !isInFolder || /^\/(?:dev|proc|sys)\//.test(path))
      throw wouldFailError(span);
    return this.withFile(state, path, file);
  }

  withFile(state: ShellState, path: string, file: FileState | undefined): ShellState {
    this.budget.spend(state.files.size + 1);
    if (path.startsWith('/')) this.fileAccesses.push({ path, isWrite: true });
    const files = new Map(state.files);
    if (file) files.set(path, file);
    else files.delete(path);
    return { ...state, files };
  }

  /** Appends to a file or a pipe that is open. */
  print(state: ShellState, output: string | undefined, content: FileContent): ShellState {
    const file = output === undefined ? undefined : state.files.get(output);
    if (output === undefined || file?.kind !== 'text') return state;
    this.budget.spend(file.content.length + content.length + (file.content.at(-1)?.text.length ?? 0));
    return this.withFile(state, output, { kind: 'text', content: appendContent(file.content, content) });
  }

  /** Opens a pipe. @returns its name, and the state in which it is empty */
  openPipe(state: ShellState, kind: 'pipe' | 'value'): { readonly name: string; readonly state: ShellState } {
    const name = `${kind}:${this.#pipeCount++}`;
    return { name, state: this.withFile(state, name, { kind: 'text', content: [] }) };
  }

  leave(exit: ExitCollector, outcome: CommandOutcome): CommandOutcome {
    exit.outcome = this.merge.outcomes(exit.outcome, outcome);
    return {};
  }
}

/** Ends a command that has printed something. */
export function outcomeWithOutput(
  { run, state, context }: CommandCall,
  printed: TracedText,
  succeeds: MaybeBoolean,
): CommandOutcome {
  run.budget.spend(printed.length);
  return commandOutcomeOf(run.print(state, context.output, toFileContent(printed)), succeeds);
}

/** The context of a program that a shell starts without `exec`. */
export const childContext = (context: ShellContext): ShellContext => ({
  ...context,
  isBehindShell: context.isBehindShell === true || !context.isLast ? true : undefined,
});

/** Runs a function or a sourced script, which `return` leaves. */
export function evaluateUntilReturn(
  body: ShellCommand,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const returnExit: ExitCollector = { outcome: {} };
  const inner: ShellContext = {
    ...context,
    depth: context.depth + 1,
    functionExit: returnExit,
    loop: undefined,
  };
  const outcome = run.evaluate(body, state, inner, run);
  return run.merge.outcomes(outcome, returnExit.outcome);
}

/** Runs commands in another process. Of its state, only the files and the servers get back to its parent. */
export function evaluateInChildProcess(
  body: ShellCommand,
  start: ShellState,
  context: ShellContext,
  run: ShellRun,
  parent = start,
): CommandOutcome {
  const exit: ExitCollector = { outcome: {} };
  const outcome = run.evaluate(
    body,
    start,
    { ...context, exit, functionExit: undefined, loop: undefined },
    run,
  );
  const { ok, failed } = run.merge.outcomes(outcome, exit.outcome);
  const toParentState = (child: ShellState | undefined): ShellState | undefined => {
    if (!child) return undefined;
    const { files, hasStartedServer } = child;
    const isSame = files === parent.files && hasStartedServer === parent.hasStartedServer;
    return isSame ? parent : { ...parent, files, hasStartedServer };
  };
  return { ok: toParentState(ok), failed: toParentState(failed) };
}
