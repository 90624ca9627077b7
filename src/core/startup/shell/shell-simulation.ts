/**
 * The state that all commands of one start share: the container's files, the budget, and the programs that were
 * launched.
 */

import { text } from '../../model/text';
import {
  type ContainerDefinition,
  type ContainerFileState,
  resolveContainerPath,
  type TracedEnvironment,
} from '../container';
import { appendContent, type TracedFileContent, toTracedFileContent } from '../content';
import { type SourceSpan, type TracedText, type TracedWord, tracedTextToString } from '../traced';
import {
  commandWouldFailError,
  type StepBudget,
  UnknownStartError,
  unsupportedSyntaxError,
} from '../unknown';
import { isFullyKnownWord, unknownTextPlaceholder, unknownWordPlaceholder } from '../unknown-text';
import {
  type MaybeBoolean,
  outcomeOfStatus,
  type ShellCommandOutcome,
  type ShellState,
  ShellStateMerger,
  type ShellVariable,
} from './state';
import type { ScriptDialect, ShellSyntaxNode } from './syntax';

/** A server that is started, or the client that creates a cluster. */
export interface ProgramLaunch {
  /** The program, and its arguments. */
  readonly words: readonly TracedWord[];
  /** The text on its standard input, if any. */
  readonly stdin: string | undefined;
  /** Whether a command that waits or queries a server has run before it. */
  readonly isAfterWait: boolean;
}

export interface ServerLaunch {
  /** `image`: the image's own script starts it, and the words are that script's. */
  readonly startedBy: 'command' | 'image';
  readonly words: readonly TracedWord[];
  /** Whether the image's entry point appends its variable to these words. */
  readonly appendsExtraFlags: boolean;
  readonly environment: TracedEnvironment;
  readonly state: ShellState;
  readonly isBehindShell: MaybeBoolean;
}

/** Collects the states in which a shell, a function or a loop is left early. */
export interface ExitCollector {
  outcome: ShellCommandOutcome;
}

/**
 * Where a command stands. Unlike a {@link ShellState}, this does not depend on the way by which the script got there.
 */
export interface ShellContext {
  readonly dialect: ScriptDialect;
  /** The standard input; undefined unless it is given to this very command. */
  readonly stdin?: TracedFileContent;
  /** A path or a pipe; undefined for the container's log, and for /dev/null. */
  readonly stdoutPath?: string;
  readonly stderrPath?: string;
  /** The files that the commands around it have open for writing. */
  readonly pathsOpenForWriting: readonly string[];
  /** Whether its status is tested, so that `set -e` does not apply. */
  readonly isCondition: boolean;
  /** Whether it is the last command of `sh -c`, by which some shells replace themselves. */
  readonly isLastCommand: boolean;
  /** Whether a shell stays between the present process and the stop signal. */
  readonly isBehindShell: MaybeBoolean;
  readonly isInPipeline: boolean;
  /** Whether the command was started through the entry point of the image. */
  readonly isViaEntryPoint: boolean;
  readonly callDepth: number;
  readonly shellExit: ExitCollector;
  readonly functionExit?: ExitCollector;
  readonly loop?: { readonly break: ExitCollector; readonly continue: ExitCollector };
}

/** A command, after its words have been expanded. */
export interface ShellCommandCall {
  readonly name: string;
  readonly args: readonly TracedWord[];
  readonly state: ShellState;
  readonly context: ShellContext;
  readonly span: SourceSpan | undefined;
  readonly simulation: ShellSimulation;
}

export type ShellCommandHandler = (call: ShellCommandCall) => ShellCommandOutcome;

export type ShellCommandEvaluator = (
  command: ShellSyntaxNode,
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
) => ShellCommandOutcome;

/** The engine or a shell gives these variables a value if nobody else does. */
const PRESET_VARIABLES = /^(?:HOSTNAME|HOME|PATH|TERM|SHELL|HOSTTYPE|OSTYPE|MACHTYPE)$/;

/** Some shell keeps these variables up to date itself, or changes its behavior by them. */
const SPECIAL_VARIABLES =
  /^(?:_|BASH\w*|CDPATH|DIRSTACK|EPOCH\w+|E?UID|FUNCNAME|GLOBIGNORE|GROUPS|HISTCMD|IFS|LINENO|(?:OLD)?PWD|OPT(?:IND|ERR)|PIPESTATUS|POSIXLY_CORRECT|PPID|PS\d|S?RANDOM|SECONDS|SHELLOPTS|SHLVL)$/;

export class ShellSimulation {
  readonly serverLaunches: ServerLaunch[] = [];
  readonly clusterCreators: ProgramLaunch[] = [];
  /** The paths that were read or written, in order. */
  readonly fileAccesses: { readonly path: string; readonly isWrite: boolean }[] = [];
  readonly stateMerger: ShellStateMerger;
  hasRunWaitingCommand = false;
  /** False to follow a start at which the cluster exists already. */
  doesClusterCreationSucceed: MaybeBoolean;
  #pipeCount = 0;

  constructor(
    readonly container: ContainerDefinition,
    readonly budget: StepBudget,
    readonly evaluate: ShellCommandEvaluator,
  ) {
    this.stateMerger = new ShellStateMerger(budget);
  }

  /** Undefined if it is not set. */
  readVariable(state: ShellState, name: string): TracedText | undefined {
    if (/^(?:E?UID|PPID|S?RANDOM|SECONDS|PWD)$/.test(name)) return unknownWordPlaceholder();
    if (SPECIAL_VARIABLES.test(name)) return unknownTextPlaceholder();
    const variable = state.variables.get(name);
    const { image, environment } = this.container;
    // Bitnami's entry point exports its own defaults, and the contents of the files that variables name.
    const isBitnamiVariable =
      image?.family === 'bitnami' && /^(?:REDIS_|VALKEY_|BITNAMI_|ALLOW_EMPTY_PASSWORD$)/.test(name);
    const isInherited = variable?.value === environment.get(name);
    const isOverridden = tracedTextToString(variable?.value ?? []) === '' || environment.has(`${name}_FILE`);
    if (isBitnamiVariable && isInherited && isOverridden) return unknownWordPlaceholder();
    return variable?.value ?? (PRESET_VARIABLES.test(name) ? unknownWordPlaceholder() : undefined);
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
  resolvePath({ workingDir: folder }: ShellState, word: TracedWord): string {
    const isAbsolute = word.value.startsWith('/');
    if (!isFullyKnownWord(word) || (folder === undefined && !isAbsolute))
      throw new UnknownStartError(
        text('the name of a file is known only when the script runs'),
        word.spanWithQuotes,
      );
    if (word.value === '') throw commandWouldFailError(word.spanWithQuotes);
    return resolveContainerPath(folder ?? '/', word.value);
  }

  fileState({ changedFiles: files }: ShellState, path: string): ContainerFileState {
    this.fileAccesses.push({ path, isWrite: false });
    if (path === '/dev/null') return { kind: 'text', content: [] };
    // A server's data can be huge.
    return (
      files.get(path) ?? (/\.(?:rdb|aof)$/.test(path) ? { kind: 'unseen' } : this.container.fileStateAt(path))
    );
  }

  entryKindAt({ changedFiles: files }: ShellState, path: string): ContainerFileState['kind'] {
    this.fileAccesses.push({ path, isWrite: false });
    return files.get(path)?.kind ?? this.container.entryKindAt(path);
  }

  /** @throws UnknownStart if there is no such file */
  readFile(state: ShellState, word: TracedWord): TracedFileContent {
    const file = this.fileState(state, this.resolvePath(state, word));
    if (file.kind === 'absent' || file.kind === 'folder') throw commandWouldFailError(word.spanWithQuotes);
    return file.kind === 'text' ? file.content : toTracedFileContent(unknownTextPlaceholder(word.chars));
  }

  /**
   * Changes a file. That is assumed to succeed unless the mounts or a missing folder say otherwise.
   * @param mode `replace` if the file is removed or renamed over, which fails for one that is mounted alone
   * @throws UnknownStart
   */
  writeFile(
    { state, context, span }: ShellCommandCall,
    path: string,
    file: ContainerFileState,
    mode?: 'replace',
  ): ShellState {
    const mount = this.container.mountAt(path);
    if (mode === 'replace' && mount?.target === path)
      throw commandWouldFailError(span, { kind: 'replacedMount', path });
    const isOpen = context.pathsOpenForWriting.includes(path);
    const folder = resolveContainerPath(path, '..');
    const parentKind = state.changedFiles.get(folder)?.kind ?? this.container.entryKindAt(folder);
    const isInFolder = parentKind !== 'absent' && parentKind !== 'text';
    if (mount?.isReadOnly || isOpen || !isInFolder || /^\/(?:dev|proc|sys)\//.test(path))
      throw commandWouldFailError(span);
    return this.withFile(state, path, file);
  }

  withFile(state: ShellState, path: string, file: ContainerFileState | undefined): ShellState {
    this.budget.spend(state.changedFiles.size + 1);
    if (path.startsWith('/')) this.fileAccesses.push({ path, isWrite: true });
    const files = new Map(state.changedFiles);
    if (file) files.set(path, file);
    else files.delete(path);
    return { ...state, changedFiles: files };
  }

  /** Appends to a file or a pipe that is open. */
  appendOutput(state: ShellState, output: string | undefined, content: TracedFileContent): ShellState {
    const file = output === undefined ? undefined : state.changedFiles.get(output);
    if (output === undefined || file?.kind !== 'text') return state;
    this.budget.spend(file.content.length + content.length + (file.content.at(-1)?.text.length ?? 0));
    return this.withFile(state, output, { kind: 'text', content: appendContent(file.content, content) });
  }

  /** Opens a pipe. @returns its name, and the state in which it is empty */
  openPipe(state: ShellState, kind: 'pipe' | 'value'): { readonly name: string; readonly state: ShellState } {
    const name = `${kind}:${this.#pipeCount++}`;
    return { name, state: this.withFile(state, name, { kind: 'text', content: [] }) };
  }

  recordEarlyExit(exit: ExitCollector, outcome: ShellCommandOutcome): ShellCommandOutcome {
    exit.outcome = this.stateMerger.mergeOutcomes(exit.outcome, outcome);
    return {};
  }
}

/** Ends a command that has printed something. */
export function outcomeWithOutput(
  { simulation, state, context }: ShellCommandCall,
  output: TracedText,
  succeeds: MaybeBoolean,
): ShellCommandOutcome {
  simulation.budget.spend(output.length);
  return outcomeOfStatus(
    simulation.appendOutput(state, context.stdoutPath, toTracedFileContent(output)),
    succeeds,
  );
}

/** The context of a program that a shell starts without `exec`. */
export const childProcessContext = (context: ShellContext): ShellContext => ({
  ...context,
  isBehindShell: context.isBehindShell === true || !context.isLastCommand ? true : undefined,
});

/** Runs a function or a sourced script, which `return` leaves. */
export function evaluateUntilReturn(
  body: ShellSyntaxNode,
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const returnExit: ExitCollector = { outcome: {} };
  const functionContext: ShellContext = {
    ...context,
    callDepth: context.callDepth + 1,
    functionExit: returnExit,
    loop: undefined,
  };
  const outcome = simulation.evaluate(body, state, functionContext, simulation);
  return simulation.stateMerger.mergeOutcomes(outcome, returnExit.outcome);
}

/** Runs commands in another process. Of its state, only the files and the servers get back to its parent. */
export function evaluateInChildProcess(
  body: ShellSyntaxNode,
  startState: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
  parentState = startState,
): ShellCommandOutcome {
  const exit: ExitCollector = { outcome: {} };
  const outcome = simulation.evaluate(
    body,
    startState,
    { ...context, shellExit: exit, functionExit: undefined, loop: undefined },
    simulation,
  );
  const { stateOnSuccess: ok, stateOnFailure: failed } = simulation.stateMerger.mergeOutcomes(
    outcome,
    exit.outcome,
  );
  const toParentState = (child: ShellState | undefined): ShellState | undefined => {
    if (!child) return undefined;
    const { changedFiles: files, hasStartedServer } = child;
    const isSame = files === parentState.changedFiles && hasStartedServer === parentState.hasStartedServer;
    return isSame ? parentState : { ...parentState, changedFiles: files, hasStartedServer };
  };
  return { stateOnSuccess: toParentState(ok), stateOnFailure: toParentState(failed) };
}
