/**
 * The one reader of how a container starts its server. It follows a short list of shell forms, programs and images
 * exactly, and says "unknown" for everything else.
 */
import { type Text, text } from '../model/text';
import { BitnamiVariables } from './bitnami';
import { type ContainerDefinition, type FileState, resolveContainerPath } from './container';
import type { FileContent } from './content';
import { directivesOfArguments, directivesOfFile, type TracedDirective } from './directives';
import type { BitnamiImage } from './images';
import { configFileArgOf, isSentinelCommand } from './server-command';
import { evaluate } from './shell/evaluate';
import { splitFields } from './shell/expand';
import { evaluateProgram } from './shell/launch';
import { type ProgramLaunch, type ServerLaunch, type ShellContext, ShellRun } from './shell/run';
import { newShellState, type ShellState } from './shell/state';
import { plainWord, type SourceSpan, type TracedText, textOf, type Word, wordOf } from './traced';
import {
  SCRIPT_LIMITS,
  type StartFault,
  StepBudget,
  tooComplexError,
  UnknownStart,
  unsupportedCommandError,
} from './unknown';
import { hasUnknownChars, isKnownWord } from './unknown-text';

export type { ProgramLaunch };

export interface KnownServer {
  readonly kind: 'server';
  readonly isSentinel: boolean;
  /** In the order in which the server reads them. */
  readonly directives: readonly TracedDirective[];
  /** The program and its arguments; undefined if the image's scripts decide them. */
  readonly command: readonly Word[] | undefined;
  /** Its configuration file, and whether a script writes that at each start. */
  readonly file: { readonly path: string; readonly isWritten: boolean } | undefined;
  readonly variables: BitnamiVariables | undefined;
  readonly folder: string;
  /** The name of the variable whose words the image appends to the server's arguments, whether or not it is set. */
  readonly extraFlagsVariable: string | undefined;
  /** Whether a shell stays between the server and the stop signal; undefined if that depends on the shell. */
  readonly isBehindShell: boolean | undefined;
  /** Whether, as a replica, it starts only once its master accepts connections. */
  readonly waitsForMaster: boolean;
  /** The `dir` and `logfile` directives whose folders the container is known to lack. */
  readonly directivesWithMissingFolder: readonly TracedDirective[];
}

export type OtherStart =
  /** It runs `redis-cli --cluster create`. */
  | {
      readonly kind: 'creator';
      readonly launch: ProgramLaunch;
      /** Whether the service cannot succeed once the cluster exists. */
      readonly failsIfCreated: boolean;
    }
  /** What it starts is unknown. `why` names the first form that is not followed, and contains no values. */
  | {
      readonly kind: 'script';
      readonly why: Text;
      readonly span: SourceSpan | undefined;
      readonly fault?: StartFault | undefined;
    }
  /** The server's configuration file. */
  | {
      readonly kind: 'unreadable';
      readonly path: string;
      readonly isAbsent: boolean;
      readonly span: SourceSpan | undefined;
    };

/**
 * What a container starts. A script may still fail before that, for a reason that only its run shows, such as a name
 * that is not found.
 */
export function readStart(
  container: ContainerDefinition,
  budget = new StepBudget(),
): KnownServer | OtherStart {
  try {
    return interpretStart(container, budget);
  } catch (error) {
    if (!(error instanceof UnknownStart)) throw error;
    return { kind: 'script', why: error.why, span: error.span, fault: error.fault };
  }
}

export const initialState = ({
  environment,
  folder,
}: Pick<ContainerDefinition, 'environment' | 'folder'>): ShellState => ({
  ...newShellState(environment),
  args: [],
  folder,
  files: new Map(),
  hasStartedServer: false,
});

export const initialContext = (): ShellContext => ({
  dialect: 'sh',
  open: [],
  isCondition: false,
  isLast: false,
  isBehindShell: false,
  isInPipeline: false,
  isViaEntryPoint: false,
  depth: 0,
  exit: { outcome: {} },
});

/** @returns the state in which the container's command has succeeded; undefined if it cannot */
function runCommand(run: ShellRun): ShellState | undefined {
  const { container } = run;
  const state = initialState(container);
  const call = { name: '', args: [], state, context: initialContext(), span: undefined, run };
  return evaluateProgram(container.command, call).ok;
}

function failsIfCreated(container: ContainerDefinition, budget: StepBudget): boolean {
  const run = new ShellRun(container, budget, evaluate);
  run.doesCreationSucceed = false;
  return runCommand(run) === undefined;
}

function interpretStart(container: ContainerDefinition, budget: StepBudget): KnownServer | OtherStart {
  const run = new ShellRun(container, budget, evaluate);
  const successState = runCommand(run);
  const [launch, ...others] = run.servers;
  const [creator] = run.clusterCreators;
  if (!launch) {
    const differs = ({ words }: ProgramLaunch) =>
      serializeWords(words) !== serializeWords(creator?.words ?? []);
    if (creator && !run.clusterCreators.some(differs))
      return { kind: 'creator', launch: creator, failsIfCreated: failsIfCreated(container, budget) };
    throw new UnknownStart(text('it starts no server'));
  }
  const span = launch.words[0]?.outerSpan;
  if (creator) throw new UnknownStart(text('it also creates a cluster'), creator.words[0]?.outerSpan);
  if (others.length > 0 || (successState && successState.hasStartedServer !== true))
    throw new UnknownStart(
      text('how the server starts depends on a condition that is known only when the script runs'),
      span,
    );
  const { image } = container;
  if (launch.startedBy === 'image' && image?.family === 'bitnami') return bitnamiStart(image, launch, run);
  return launch.startedBy === 'image' ? stackStart(launch, run) : plainStart(launch, launch.words, run);
}

const serializeWords = (words: readonly Word[]): string => JSON.stringify(words.map(({ value }) => value));

/** The words in the variable that an image appends without quotes. */
const splitFlags = (chars: TracedText = []): Word[] =>
  splitFields([{ chars, kind: 'split' }]).map((field) => wordOf(field));

function plainStart(launch: ServerLaunch, words: readonly Word[], run: ShellRun): KnownServer | OtherStart {
  const { state, environment, isBehindShell } = launch;
  const extraFlagsVariable = launch.hasExtraFlags ? run.container.image?.extraFlagsVariable : undefined;
  const flags = splitFlags(
    extraFlagsVariable === undefined ? undefined : environment.get(extraFlagsVariable),
  );
  const configFileArg = configFileArgOf(words);
  const folder = run.resolvePath(state, plainWord('.'));
  const path = configFileArg && run.resolvePath(state, configFileArg);
  const file = path === undefined ? undefined : run.fileState(state, path);
  const isWritten = path !== undefined && state.files.has(path);
  if (path !== undefined && file?.kind !== 'text') {
    if (!isWritten)
      return { kind: 'unreadable', path, isAbsent: file?.kind === 'absent', span: configFileArg?.outerSpan };
    throw new UnknownStart(
      text('a part of the configuration is known only when the script runs'),
      configFileArg?.outerSpan,
    );
  }
  const directives = [
    ...(file?.kind === 'text' ? directivesOfFile(file.content, run.budget) : []),
    ...directivesOfArguments(words, configFileArg ? 2 : 1),
    ...directivesOfArguments(flags, 0),
  ];
  return {
    kind: 'server',
    isSentinel: isSentinelCommand([...words, ...flags]),
    directives: withIncluded(directives, state, run),
    command: words,
    file: path === undefined ? undefined : { path, isWritten },
    variables: undefined,
    folder,
    extraFlagsVariable,
    isBehindShell,
    waitsForMaster: false,
    directivesWithMissingFolder: directives.filter((one) => lacksFolder(one, state, run)),
  };
}

function lacksFolder({ words: [name, value] }: TracedDirective, state: ShellState, run: ShellRun): boolean {
  if (!/^(?:dir|logfile)$/i.test(name?.value ?? '') || !value?.value.startsWith('/') || !isKnownWord(value))
    return false;
  const folder = resolveContainerPath(value.value, name?.value.toLowerCase() === 'dir' ? '.' : '..');
  return run.kindOf(state, folder) === 'absent';
}

/** Replaces each `include` by the directives of its file. The server changes its folder as soon as it reads `dir`. */
function withIncluded(
  topLevel: readonly TracedDirective[],
  startState: ShellState,
  run: ShellRun,
): TracedDirective[] {
  const directives: TracedDirective[] = [];
  let state = startState;
  const add = (batch: readonly TracedDirective[], depth: number): void => {
    for (const directive of batch) {
      const [first, value] = directive.words;
      const name = first?.value.toLowerCase();
      if (name === 'dir' && value) {
        const isLocated = isKnownWord(value) && (state.folder !== undefined || value.value.startsWith('/'));
        state = {
          ...state,
          folder: isLocated ? resolveContainerPath(state.folder ?? '/', value.value) : undefined,
        };
      }
      if (name !== 'include') {
        directives.push(directive);
        continue;
      }
      if (depth >= SCRIPT_LIMITS.calls) throw tooComplexError(first?.outerSpan);
      const isPlain = value !== undefined && directive.words.length === 2 && !/[*?[]/.test(value.value);
      const file = isPlain ? run.fileState(state, run.resolvePath(state, value)) : undefined;
      if (file?.kind !== 'text')
        throw new UnknownStart(text('it includes a file that cannot be read'), first?.outerSpan);
      add(directivesOfFile(file.content, run.budget), depth + 1);
    }
  };
  add(topLevel, 0);
  return directives;
}

const IMAGE_ORIGIN = { kind: 'image' } as const;

const imageDirective = (...words: string[]): TracedDirective => ({
  words: words.map(plainWord),
  origin: IMAGE_ORIGIN,
});

/** A file for which an image's script looks. The image lacks it, so it is absent unless it is seen or mounted alone. */
function optionalFile(path: string, { state }: ServerLaunch, run: ShellRun): FileContent | undefined {
  const file: FileState = run.fileState(state, path);
  if (file.kind === 'text') return file.content;
  if (state.files.has(path) || run.container.mountAt(path)?.target === path)
    throw new UnknownStart(text('{0} is missing or cannot be read', path), undefined, {
      kind: 'unreadFile',
      path,
    });
  return undefined;
}

const STACK_FILE = '/redis-stack.conf';

function stackStart(launch: ServerLaunch, run: ShellRun): KnownServer | OtherStart {
  const hasFile = optionalFile(STACK_FILE, launch, run) !== undefined;
  const folder = launch.environment.get('REDIS_DATA_DIR') ?? [];
  if (hasUnknownChars(folder) || /\s/.test(textOf(folder)))
    throw unsupportedCommandError(launch.words[0]?.outerSpan);
  const options = ['--dir', textOf(folder) || '/data', '--protected-mode', 'no', '--daemonize', 'no'];
  const words = ['redis-server', ...(hasFile ? [STACK_FILE] : []), ...options].map(plainWord);
  const start = plainStart({ ...launch, state: { ...launch.state, folder: '/opt/redis-stack' } }, words, run);
  if (start.kind !== 'server') return start;
  const isImplied = ({ origin }: TracedDirective): boolean =>
    origin.kind === 'argument' && origin.args === words;
  const directives = start.directives.map((one) => (isImplied(one) ? { ...one, origin: IMAGE_ORIGIN } : one));
  return { ...start, directives, command: undefined };
}

function bitnamiStart(image: BitnamiImage, launch: ServerLaunch, run: ShellRun): KnownServer {
  const { container, budget } = run;
  const { state, environment, words } = launch;
  // The entry point has written the configuration before any script of the user could change something.
  const isChanged = [...environment].some(([name, value]) => container.environment.get(name) !== value);
  if (isChanged || state.files.size > 0) throw unsupportedCommandError(words[0]?.outerSpan);
  const isUsualBuild = [...image.defaults.cmd, '/run.sh'].includes(words[0]?.value ?? '');
  const variables = new BitnamiVariables(image, container, isUsualBuild);
  const { product, kind, configFile } = image;
  const mountedFolder = `/opt/bitnami/${product}/mounted-etc`;
  const path =
    kind === 'sentinel'
      ? `/bitnami/${product}-sentinel/conf/sentinel.conf`
      : `${mountedFolder}/${product}.conf`;
  const mountedConfig = optionalFile(path, launch, run);
  // The scripts edit these in place, and only in the lines that are there.
  if (container.isReplaced(configFile) || (mountedConfig && kind === 'cluster'))
    throw new UnknownStart(text('the image edits a configuration file of yours at each start'));
  const overridesPath = variables.value('OVERRIDES_FILE') || `${mountedFolder}/overrides.conf`;
  const overridesConfig =
    mountedConfig || kind === 'sentinel' ? undefined : optionalFile(overridesPath, launch, run);
  const flags = splitFlags(
    image.extraFlagsVariable === undefined ? undefined : variables.tracedValue('EXTRA_FLAGS'),
  );
  const directives = [
    ...(mountedConfig
      ? directivesOfFile(mountedConfig, budget)
      : generatedDirectives(variables, launch, run)),
    ...(overridesConfig ? directivesOfFile(overridesConfig, budget) : []),
    ...(mountedConfig ? [imageDirective('daemonize', 'no')] : []),
    ...(kind === 'cluster' && overridesConfig ? clusterLogin(variables) : []),
    ...directivesOfArguments(flags, 0),
    ...directivesOfArguments(words, 1),
  ];
  return {
    kind: 'server',
    isSentinel: kind === 'sentinel',
    directives: withIncluded(directives, state, run),
    command: undefined,
    file: mountedConfig && kind === 'sentinel' ? { path, isWritten: false } : undefined,
    variables: mountedConfig ? undefined : variables,
    folder: run.resolvePath(state, plainWord('.')),
    extraFlagsVariable: image.extraFlagsVariable,
    isBehindShell: launch.isBehindShell,
    waitsForMaster: kind === 'data' && !mountedConfig,
    directivesWithMissingFolder: [],
  };
}

/** A cluster node gets its password as arguments, which override its files. */
function clusterLogin(variables: BitnamiVariables): TracedDirective[] {
  const directives = variables.allowsEmptyPassword ? [] : variables.directives();
  return directives.filter(({ words }) => /^(?:requirepass|masterauth)$/.test(words[0]?.value ?? ''));
}

/** The configuration that Bitnami's scripts write. */
function generatedDirectives(
  variables: BitnamiVariables,
  { state }: ServerLaunch,
  run: ShellRun,
): TracedDirective[] {
  const { product, kind, configFile } = variables.image;
  const previousConfig =
    run.container.isRestart && kind !== 'sentinel' ? run.fileState(state, configFile) : undefined;
  if (previousConfig?.kind === 'text') {
    // After CONFIG REWRITE, the file may lack the line that a variable would replace.
    const names = new Set(previousConfig.content.map(({ text: line }) => /^#*\s*([\w-]+) /.exec(line)?.[1]));
    const replacing = variables.directives().filter(({ words }) => names.has(words[0]?.value));
    const fileDirectives = directivesOfFile(previousConfig.content, run.budget);
    return [...fileDirectives.filter(({ words }) => words[0]?.value !== 'include'), ...replacing];
  }
  if (kind === 'sentinel') return variables.directives();
  const modeDirective =
    kind === 'cluster' ? imageDirective('cluster-enabled', 'yes') : imageDirective('save', '');
  return [imageDirective('dir', `/bitnami/${product}/data`), modeDirective, ...variables.directives()];
}
