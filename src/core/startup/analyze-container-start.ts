/**
 * The one reader of how a container starts its server. It follows a short list of shell forms, programs and images
 * exactly, and says "unknown" for everything else.
 */
import { type Text, text } from '../model/text';
import { BitnamiVariables } from './bitnami';
import { type ContainerDefinition, type ContainerFileState, resolveContainerPath } from './container';
import type { TracedFileContent } from './content';
import { directivesOfArguments, directivesOfFile, type TracedDirective } from './directives';
import type { BitnamiImage } from './images';
import { configFileArgOf, isSentinelCommand } from './server-command';
import { evaluateShellCommand } from './shell/evaluate';
import { splitFields } from './shell/expand';
import { evaluateProgram } from './shell/launch';
import {
  type ProgramLaunch,
  type ServerLaunch,
  type ShellContext,
  ShellSimulation,
} from './shell/shell-simulation';
import { newShellState, type ShellState } from './shell/state';
import {
  type SourceSpan,
  type TracedText,
  type TracedWord,
  toTracedWord,
  toUntracedWord,
  tracedTextToString,
} from './traced';
import {
  SCRIPT_LIMITS,
  type StartMistake,
  StepBudget,
  scriptTooComplexError,
  UnknownStartError,
  unsupportedCommandError,
} from './unknown';
import { hasUnknownChars, isFullyKnownWord } from './unknown-text';

export type { ProgramLaunch };

export interface KnownServerStart {
  readonly kind: 'server';
  readonly isSentinel: boolean;
  /** In the order in which the server reads them. */
  readonly directives: readonly TracedDirective[];
  /** The program and its arguments; undefined if the image's scripts decide them. */
  readonly command: readonly TracedWord[] | undefined;
  /** Its configuration file, and whether a script writes that at each start. */
  readonly configFile: { readonly path: string; readonly isWrittenByScript: boolean } | undefined;
  readonly bitnamiVariables: BitnamiVariables | undefined;
  readonly workingDir: string;
  /** The name of the variable whose words the image appends to the server's arguments, whether or not it is set. */
  readonly extraFlagsVariable: string | undefined;
  /** Whether a shell stays between the server and the stop signal; undefined if that depends on the shell. */
  readonly isBehindShell: boolean | undefined;
  /** Whether, as a replica, it starts only once its master accepts connections. */
  readonly waitsForMaster: boolean;
  /** The `dir` and `logfile` directives whose folders the container is known to lack. */
  readonly directivesWithMissingFolder: readonly TracedDirective[];
}

export type NonServerOrUnknownStart =
  /** It runs `redis-cli --cluster create`. */
  | {
      readonly kind: 'creator';
      readonly launch: ProgramLaunch;
      /** Whether the service cannot succeed once the cluster exists. */
      readonly failsIfClusterExists: boolean;
    }
  /** What it starts is unknown. `why` names the first form that is not followed, and contains no values. */
  | {
      readonly kind: 'script';
      readonly why: Text;
      readonly span: SourceSpan | undefined;
      readonly mistake?: StartMistake | undefined;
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
export function analyzeContainerStart(
  container: ContainerDefinition,
  budget = new StepBudget(),
): KnownServerStart | NonServerOrUnknownStart {
  try {
    return interpretStart(container, budget);
  } catch (error) {
    if (!(error instanceof UnknownStartError)) throw error;
    return { kind: 'script', why: error.why, span: error.span, mistake: error.mistake };
  }
}

export const initialShellState = ({
  environment,
  workingDir: folder,
}: Pick<ContainerDefinition, 'environment' | 'workingDir'>): ShellState => ({
  ...newShellState(environment),
  args: [],
  workingDir: folder,
  changedFiles: new Map(),
  hasStartedServer: false,
});

export const initialShellContext = (): ShellContext => ({
  dialect: 'sh',
  pathsOpenForWriting: [],
  isCondition: false,
  isLastCommand: false,
  isBehindShell: false,
  isInPipeline: false,
  isViaEntryPoint: false,
  callDepth: 0,
  shellExit: { outcome: {} },
});

/** @returns the state in which the container's command has succeeded; undefined if it cannot */
function evaluateContainerCommand(simulation: ShellSimulation): ShellState | undefined {
  const { container } = simulation;
  const state = initialShellState(container);
  const call = {
    name: '',
    args: [],
    state,
    context: initialShellContext(),
    span: undefined,
    simulation,
  };
  return evaluateProgram(container.command, call).stateOnSuccess;
}

function failsIfClusterExists(container: ContainerDefinition, budget: StepBudget): boolean {
  const simulation = new ShellSimulation(container, budget, evaluateShellCommand);
  simulation.doesClusterCreationSucceed = false;
  return evaluateContainerCommand(simulation) === undefined;
}

function interpretStart(
  container: ContainerDefinition,
  budget: StepBudget,
): KnownServerStart | NonServerOrUnknownStart {
  const simulation = new ShellSimulation(container, budget, evaluateShellCommand);
  const successState = evaluateContainerCommand(simulation);
  const [launch, ...others] = simulation.serverLaunches;
  const [creator] = simulation.clusterCreators;
  if (!launch) {
    const differsFromFirstCreator = ({ words }: ProgramLaunch) =>
      serializeWords(words) !== serializeWords(creator?.words ?? []);
    if (creator && !simulation.clusterCreators.some(differsFromFirstCreator))
      return {
        kind: 'creator',
        launch: creator,
        failsIfClusterExists: failsIfClusterExists(container, budget),
      };
    throw new UnknownStartError(text('it starts no server'));
  }
  const span = launch.words[0]?.spanWithQuotes;
  if (creator)
    throw new UnknownStartError(text('it also creates a cluster'), creator.words[0]?.spanWithQuotes);
  if (others.length > 0 || (successState && successState.hasStartedServer !== true))
    throw new UnknownStartError(
      text('how the server starts depends on a condition that is known only when the script runs'),
      span,
    );
  const { image } = container;
  if (launch.startedBy === 'image' && image?.family === 'bitnami')
    return analyzeBitnamiStart(image, launch, simulation);
  return launch.startedBy === 'image'
    ? analyzeRedisStackStart(launch, simulation)
    : analyzeDirectStart(launch, launch.words, simulation);
}

const serializeWords = (words: readonly TracedWord[]): string =>
  JSON.stringify(words.map(({ value }) => value));

/** The words in the variable that an image appends without quotes. */
const splitFlags = (chars: TracedText = []): TracedWord[] =>
  splitFields([{ chars, kind: 'split' }]).map((field) => toTracedWord(field));

function analyzeDirectStart(
  launch: ServerLaunch,
  words: readonly TracedWord[],
  simulation: ShellSimulation,
): KnownServerStart | NonServerOrUnknownStart {
  const { state, environment, isBehindShell } = launch;
  const extraFlagsVariable = launch.appendsExtraFlags
    ? simulation.container.image?.extraFlagsVariable
    : undefined;
  const flags = splitFlags(
    extraFlagsVariable === undefined ? undefined : environment.get(extraFlagsVariable),
  );
  const configFileArg = configFileArgOf(words);
  const folder = simulation.resolvePath(state, toUntracedWord('.'));
  const path = configFileArg && simulation.resolvePath(state, configFileArg);
  const file = path === undefined ? undefined : simulation.fileState(state, path);
  const isWrittenByScript = path !== undefined && state.changedFiles.has(path);
  if (path !== undefined && file?.kind !== 'text') {
    if (!isWrittenByScript)
      return {
        kind: 'unreadable',
        path,
        isAbsent: file?.kind === 'absent',
        span: configFileArg?.spanWithQuotes,
      };
    throw new UnknownStartError(
      text('a part of the configuration is known only when the script runs'),
      configFileArg?.spanWithQuotes,
    );
  }
  const directives = [
    ...(file?.kind === 'text' ? directivesOfFile(file.content, simulation.budget) : []),
    ...directivesOfArguments(words, configFileArg ? 2 : 1),
    ...directivesOfArguments(flags, 0),
  ];
  return {
    kind: 'server',
    isSentinel: isSentinelCommand([...words, ...flags]),
    directives: expandIncludes(directives, state, simulation),
    command: words,
    configFile: path === undefined ? undefined : { path, isWrittenByScript },
    bitnamiVariables: undefined,
    workingDir: folder,
    extraFlagsVariable,
    isBehindShell,
    waitsForMaster: false,
    directivesWithMissingFolder: directives.filter((one) => namesMissingFolder(one, state, simulation)),
  };
}

function namesMissingFolder(
  { words: [name, value] }: TracedDirective,
  state: ShellState,
  simulation: ShellSimulation,
): boolean {
  if (
    !/^(?:dir|logfile)$/i.test(name?.value ?? '') ||
    !value?.value.startsWith('/') ||
    !isFullyKnownWord(value)
  )
    return false;
  const folder = resolveContainerPath(value.value, name?.value.toLowerCase() === 'dir' ? '.' : '..');
  return simulation.entryKindAt(state, folder) === 'absent';
}

/** Replaces each `include` by the directives of its file. The server changes its folder as soon as it reads `dir`. */
function expandIncludes(
  topLevel: readonly TracedDirective[],
  startState: ShellState,
  simulation: ShellSimulation,
): TracedDirective[] {
  const directives: TracedDirective[] = [];
  let state = startState;
  const add = (batch: readonly TracedDirective[], depth: number): void => {
    for (const directive of batch) {
      const [first, value] = directive.words;
      const name = first?.value.toLowerCase();
      if (name === 'dir' && value) {
        const isFolderKnown =
          isFullyKnownWord(value) && (state.workingDir !== undefined || value.value.startsWith('/'));
        state = {
          ...state,
          workingDir: isFolderKnown ? resolveContainerPath(state.workingDir ?? '/', value.value) : undefined,
        };
      }
      if (name !== 'include') {
        directives.push(directive);
        continue;
      }
      if (depth >= SCRIPT_LIMITS.maxCallDepth) throw scriptTooComplexError(first?.spanWithQuotes);
      const isLiteralPath = value !== undefined && directive.words.length === 2 && !/[*?[]/.test(value.value);
      const file = isLiteralPath
        ? simulation.fileState(state, simulation.resolvePath(state, value))
        : undefined;
      if (file?.kind !== 'text')
        throw new UnknownStartError(text('it includes a file that cannot be read'), first?.spanWithQuotes);
      add(directivesOfFile(file.content, simulation.budget), depth + 1);
    }
  };
  add(topLevel, 0);
  return directives;
}

const IMAGE_ORIGIN = { kind: 'image' } as const;

const imageDirective = (...words: string[]): TracedDirective => ({
  words: words.map(toUntracedWord),
  origin: IMAGE_ORIGIN,
});

/** A file for which an image's script looks. The image lacks it, so it is absent unless it is seen or mounted alone. */
function readOptionalImageFile(
  path: string,
  { state }: ServerLaunch,
  simulation: ShellSimulation,
): TracedFileContent | undefined {
  const file: ContainerFileState = simulation.fileState(state, path);
  if (file.kind === 'text') return file.content;
  if (state.changedFiles.has(path) || simulation.container.mountAt(path)?.target === path)
    throw new UnknownStartError(text('{0} is missing or cannot be read', path), undefined, {
      kind: 'unreadFile',
      path,
    });
  return undefined;
}

const REDIS_STACK_CONFIG_FILE = '/redis-stack.conf';

function analyzeRedisStackStart(
  launch: ServerLaunch,
  simulation: ShellSimulation,
): KnownServerStart | NonServerOrUnknownStart {
  const hasFile = readOptionalImageFile(REDIS_STACK_CONFIG_FILE, launch, simulation) !== undefined;
  const folder = launch.environment.get('REDIS_DATA_DIR') ?? [];
  if (hasUnknownChars(folder) || /\s/.test(tracedTextToString(folder)))
    throw unsupportedCommandError(launch.words[0]?.spanWithQuotes);
  const options = [
    '--dir',
    tracedTextToString(folder) || '/data',
    '--protected-mode',
    'no',
    '--daemonize',
    'no',
  ];
  const words = ['redis-server', ...(hasFile ? [REDIS_STACK_CONFIG_FILE] : []), ...options].map(
    toUntracedWord,
  );
  const start = analyzeDirectStart(
    { ...launch, state: { ...launch.state, workingDir: '/opt/redis-stack' } },
    words,
    simulation,
  );
  if (start.kind !== 'server') return start;
  const isAddedByImage = ({ origin }: TracedDirective): boolean =>
    origin.kind === 'argument' && origin.args === words;
  const directives = start.directives.map((one) =>
    isAddedByImage(one) ? { ...one, origin: IMAGE_ORIGIN } : one,
  );
  return { ...start, directives, command: undefined };
}

function analyzeBitnamiStart(
  image: BitnamiImage,
  launch: ServerLaunch,
  simulation: ShellSimulation,
): KnownServerStart {
  const { container, budget } = simulation;
  const { state, environment, words } = launch;
  // The entry point has written the configuration before any script of the user could change something.
  const isEnvironmentChanged = [...environment].some(
    ([name, value]) => container.environment.get(name) !== value,
  );
  if (isEnvironmentChanged || state.changedFiles.size > 0)
    throw unsupportedCommandError(words[0]?.spanWithQuotes);
  const hasStandardScriptPaths = [...image.defaults.cmd, '/run.sh'].includes(words[0]?.value ?? '');
  const variables = new BitnamiVariables(image, container, hasStandardScriptPaths);
  const { product, kind, configFile } = image;
  const mountedFolder = `/opt/bitnami/${product}/mounted-etc`;
  const path =
    kind === 'sentinel'
      ? `/bitnami/${product}-sentinel/conf/sentinel.conf`
      : `${mountedFolder}/${product}.conf`;
  const mountedConfig = readOptionalImageFile(path, launch, simulation);
  // The scripts edit these in place, and only in the lines that are there.
  if (container.isImageFileReplaced(configFile) || (mountedConfig && kind === 'cluster'))
    throw new UnknownStartError(text('the image edits a configuration file of yours at each start'));
  const overridesPath = variables.value('OVERRIDES_FILE') || `${mountedFolder}/overrides.conf`;
  const overridesConfig =
    mountedConfig || kind === 'sentinel'
      ? undefined
      : readOptionalImageFile(overridesPath, launch, simulation);
  const flags = splitFlags(
    image.extraFlagsVariable === undefined ? undefined : variables.tracedValue('EXTRA_FLAGS'),
  );
  const directives = [
    ...(mountedConfig
      ? directivesOfFile(mountedConfig, budget)
      : generatedDirectives(variables, launch, simulation)),
    ...(overridesConfig ? directivesOfFile(overridesConfig, budget) : []),
    ...(mountedConfig ? [imageDirective('daemonize', 'no')] : []),
    ...(kind === 'cluster' && overridesConfig ? clusterPasswordDirectives(variables) : []),
    ...directivesOfArguments(flags, 0),
    ...directivesOfArguments(words, 1),
  ];
  return {
    kind: 'server',
    isSentinel: kind === 'sentinel',
    directives: expandIncludes(directives, state, simulation),
    command: undefined,
    configFile: mountedConfig && kind === 'sentinel' ? { path, isWrittenByScript: false } : undefined,
    bitnamiVariables: mountedConfig ? undefined : variables,
    workingDir: simulation.resolvePath(state, toUntracedWord('.')),
    extraFlagsVariable: image.extraFlagsVariable,
    isBehindShell: launch.isBehindShell,
    waitsForMaster: kind === 'data' && !mountedConfig,
    directivesWithMissingFolder: [],
  };
}

/** A cluster node gets its password as arguments, which override its files. */
function clusterPasswordDirectives(variables: BitnamiVariables): TracedDirective[] {
  const directives = variables.allowsEmptyPassword ? [] : variables.directives();
  return directives.filter(({ words }) => /^(?:requirepass|masterauth)$/.test(words[0]?.value ?? ''));
}

/** The configuration that Bitnami's scripts write. */
function generatedDirectives(
  variables: BitnamiVariables,
  { state }: ServerLaunch,
  simulation: ShellSimulation,
): TracedDirective[] {
  const { product, kind, configFile } = variables.image;
  const previousConfig =
    simulation.container.hasRunBefore && kind !== 'sentinel'
      ? simulation.fileState(state, configFile)
      : undefined;
  if (previousConfig?.kind === 'text') {
    // After CONFIG REWRITE, the file may lack the line that a variable would replace.
    const names = new Set(previousConfig.content.map(({ text: line }) => /^#*\s*([\w-]+) /.exec(line)?.[1]));
    const overridingDirectives = variables.directives().filter(({ words }) => names.has(words[0]?.value));
    const fileDirectives = directivesOfFile(previousConfig.content, simulation.budget);
    return [...fileDirectives.filter(({ words }) => words[0]?.value !== 'include'), ...overridingDirectives];
  }
  if (kind === 'sentinel') return variables.directives();
  const modeDirective =
    kind === 'cluster' ? imageDirective('cluster-enabled', 'yes') : imageDirective('save', '');
  return [imageDirective('dir', `/bitnami/${product}/data`), modeDirective, ...variables.directives()];
}
