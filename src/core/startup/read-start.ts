/**
 * The one reader of how a container starts its server. It follows a short list of shell forms, programs and images
 * exactly, and says "unknown" for everything else.
 */
import { type Text, text } from '../model/text';
import { BitnamiVariables } from './bitnami';
import { type Container, containerPath, type FileState } from './container';
import type { Content } from './content';
import { type Directive, directivesOfArguments, directivesOfFile } from './directives';
import type { Bitnami } from './images';
import { fileOfCommand, isSentinelCommand } from './server-command';
import { evaluate } from './shell/evaluate';
import { splitFields } from './shell/expand';
import { runProgram } from './shell/launch';
import { type Context, type Launch, Run, type ServerLaunch } from './shell/run';
import { newShell, type State } from './shell/state';
import { plainWord, type Span, type Traced, textOf, type Word, wordOf } from './traced';
import { Budget, LIMITS, type StartFault, tooComplex, Unknown, unlistedCommand } from './unknown';
import { hasUnknown, isKnown } from './unknown-text';

export type { Launch };

export interface KnownServer {
  readonly kind: 'server';
  readonly isSentinel: boolean;
  /** In the order in which the server reads them. */
  readonly directives: readonly Directive[];
  /** The program and its arguments; undefined if the image's scripts decide them. */
  readonly command: readonly Word[] | undefined;
  /** Its configuration file, and whether a script writes that at each start. */
  readonly file: { readonly path: string; readonly isWritten: boolean } | undefined;
  readonly variables: BitnamiVariables | undefined;
  readonly folder: string;
  /** The name of the variable whose words the image appends to the server's arguments, whether or not it is set. */
  readonly extraFlags: string | undefined;
  /** Whether a shell stays between the server and the stop signal; undefined if that depends on the shell. */
  readonly isBehindShell: boolean | undefined;
  /** Whether, as a replica, it starts only once its master accepts connections. */
  readonly waitsForMaster: boolean;
  /** The `dir` and `logfile` directives whose folders the container is known to lack. */
  readonly withoutFolder: readonly Directive[];
}

export type OtherStart =
  /** It runs `redis-cli --cluster create`. */
  | {
      readonly kind: 'creator';
      readonly launch: Launch;
      /** Whether the service cannot succeed once the cluster exists. */
      readonly failsIfCreated: boolean;
    }
  /** What it starts is unknown. `why` names the first form that is not followed, and contains no values. */
  | {
      readonly kind: 'script';
      readonly why: Text;
      readonly span: Span | undefined;
      readonly fault?: StartFault | undefined;
    }
  /** The server's configuration file. */
  | {
      readonly kind: 'unreadable';
      readonly path: string;
      readonly isAbsent: boolean;
      readonly span: Span | undefined;
    };

/**
 * What a container starts. A script may still fail before that, for a reason that only its run shows, such as a name
 * that is not found.
 */
export function readStart(container: Container, budget = new Budget()): KnownServer | OtherStart {
  try {
    return follow(container, budget);
  } catch (error) {
    if (!(error instanceof Unknown)) throw error;
    return { kind: 'script', why: error.why, span: error.span, fault: error.fault };
  }
}

export const initialState = ({ environment, folder }: Pick<Container, 'environment' | 'folder'>): State => ({
  ...newShell(environment),
  args: [],
  folder,
  files: new Map(),
  hasStartedServer: false,
});

export const initialContext = (): Context => ({
  dialect: 'sh',
  open: [],
  isCondition: false,
  isLast: false,
  isBehindShell: false,
  isInPipeline: false,
  isEntered: false,
  depth: 0,
  exit: { outcome: {} },
});

/** @returns the state in which the container's command has succeeded; undefined if it cannot */
function runCommand(run: Run): State | undefined {
  const { container } = run;
  const state = initialState(container);
  const call = { name: '', args: [], state, context: initialContext(), span: undefined, run };
  return runProgram(container.command, call).ok;
}

function failsIfCreated(container: Container, budget: Budget): boolean {
  const run = new Run(container, budget, evaluate);
  run.doesCreationSucceed = false;
  return runCommand(run) === undefined;
}

function follow(container: Container, budget: Budget): KnownServer | OtherStart {
  const run = new Run(container, budget, evaluate);
  const ok = runCommand(run);
  const [launch, ...others] = run.servers;
  const [creator] = run.creators;
  if (!launch) {
    const differs = ({ words }: Launch) => spelled(words) !== spelled(creator?.words ?? []);
    if (creator && !run.creators.some(differs))
      return { kind: 'creator', launch: creator, failsIfCreated: failsIfCreated(container, budget) };
    throw new Unknown(text('it starts no server'));
  }
  const span = launch.words[0]?.outer;
  if (creator) throw new Unknown(text('it also creates a cluster'), creator.words[0]?.outer);
  if (others.length > 0 || (ok && ok.hasStartedServer !== true))
    throw new Unknown(
      text('how the server starts depends on a condition that is known only when the script runs'),
      span,
    );
  const { image } = container;
  if (launch.by === 'image' && image?.family === 'bitnami') return bitnamiStart(image, launch, run);
  return launch.by === 'image' ? stackStart(launch, run) : plainStart(launch, launch.words, run);
}

const spelled = (words: readonly Word[]): string => JSON.stringify(words.map(({ value }) => value));

/** The words in the variable that an image appends without quotes. */
const flagsIn = (chars: Traced = []): Word[] =>
  splitFields([{ chars, kind: 'split' }]).map((field) => wordOf(field));

function plainStart(launch: ServerLaunch, words: readonly Word[], run: Run): KnownServer | OtherStart {
  const { state, environment, isBehindShell } = launch;
  const extraFlags = launch.hasExtraFlags ? run.container.image?.extraFlags : undefined;
  const flags = flagsIn(extraFlags === undefined ? undefined : environment.get(extraFlags));
  const named = fileOfCommand(words);
  const folder = run.path(state, plainWord('.'));
  const path = named && run.path(state, named);
  const file = path === undefined ? undefined : run.file(state, path);
  const isWritten = path !== undefined && state.files.has(path);
  if (path !== undefined && file?.kind !== 'text') {
    if (!isWritten)
      return { kind: 'unreadable', path, isAbsent: file?.kind === 'absent', span: named?.outer };
    throw new Unknown(text('a part of the configuration is known only when the script runs'), named?.outer);
  }
  const directives = [
    ...(file?.kind === 'text' ? directivesOfFile(file.content, run.budget) : []),
    ...directivesOfArguments(words, named ? 2 : 1),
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
    extraFlags,
    isBehindShell,
    waitsForMaster: false,
    withoutFolder: directives.filter((one) => lacksFolder(one, state, run)),
  };
}

function lacksFolder({ words: [name, value] }: Directive, state: State, run: Run): boolean {
  if (!/^(?:dir|logfile)$/i.test(name?.value ?? '') || !value?.value.startsWith('/') || !isKnown(value))
    return false;
  const folder = containerPath(value.value, name?.value.toLowerCase() === 'dir' ? '.' : '..');
  return run.kindOf(state, folder) === 'absent';
}

/** Replaces each `include` by the directives of its file. The server changes its folder as soon as it reads `dir`. */
function withIncluded(own: readonly Directive[], start: State, run: Run): Directive[] {
  const directives: Directive[] = [];
  let state = start;
  const add = (more: readonly Directive[], depth: number): void => {
    for (const directive of more) {
      const [first, value] = directive.words;
      const name = first?.value.toLowerCase();
      if (name === 'dir' && value) {
        const isLocated = isKnown(value) && (state.folder !== undefined || value.value.startsWith('/'));
        state = { ...state, folder: isLocated ? containerPath(state.folder ?? '/', value.value) : undefined };
      }
      if (name !== 'include') {
        directives.push(directive);
        continue;
      }
      if (depth >= LIMITS.calls) throw tooComplex(first?.outer);
      const isPlain = value !== undefined && directive.words.length === 2 && !/[*?[]/.test(value.value);
      const file = isPlain ? run.file(state, run.path(state, value)) : undefined;
      if (file?.kind !== 'text')
        throw new Unknown(text('it includes a file that cannot be read'), first?.outer);
      add(directivesOfFile(file.content, run.budget), depth + 1);
    }
  };
  add(own, 0);
  return directives;
}

const BY_IMAGE = { kind: 'image' } as const;

const fixed = (...words: string[]): Directive => ({ words: words.map(plainWord), origin: BY_IMAGE });

/** A file for which an image's script looks. The image lacks it, so it is absent unless it is seen or mounted alone. */
function optionalFile(path: string, { state }: ServerLaunch, run: Run): Content | undefined {
  const file: FileState = run.file(state, path);
  if (file.kind === 'text') return file.content;
  if (state.files.has(path) || run.container.mountAt(path)?.target === path)
    throw new Unknown(text('{0} is missing or cannot be read', path), undefined, {
      kind: 'unreadFile',
      path,
    });
  return undefined;
}

const STACK_FILE = '/redis-stack.conf';

function stackStart(launch: ServerLaunch, run: Run): KnownServer | OtherStart {
  const hasFile = optionalFile(STACK_FILE, launch, run) !== undefined;
  const folder = launch.environment.get('REDIS_DATA_DIR') ?? [];
  if (hasUnknown(folder) || /\s/.test(textOf(folder))) throw unlistedCommand(launch.words[0]?.outer);
  const options = ['--dir', textOf(folder) || '/data', '--protected-mode', 'no', '--daemonize', 'no'];
  const words = ['redis-server', ...(hasFile ? [STACK_FILE] : []), ...options].map(plainWord);
  const start = plainStart({ ...launch, state: { ...launch.state, folder: '/opt/redis-stack' } }, words, run);
  if (start.kind !== 'server') return start;
  const isImplied = ({ origin }: Directive): boolean => origin.kind === 'argument' && origin.among === words;
  const directives = start.directives.map((one) => (isImplied(one) ? { ...one, origin: BY_IMAGE } : one));
  return { ...start, directives, command: undefined };
}

function bitnamiStart(image: Bitnami, launch: ServerLaunch, run: Run): KnownServer {
  const { container, budget } = run;
  const { state, environment, words } = launch;
  // The entry point has written the configuration before any script of the user could change something.
  const isChanged = [...environment].some(([name, value]) => container.environment.get(name) !== value);
  if (isChanged || state.files.size > 0) throw unlistedCommand(words[0]?.outer);
  const isUsualBuild = [...image.defaults.cmd, '/run.sh'].includes(words[0]?.value ?? '');
  const variables = new BitnamiVariables(image, container, isUsualBuild);
  const { product, kind, configFile } = image;
  const mounted = `/opt/bitnami/${product}/mounted-etc`;
  const path =
    kind === 'sentinel' ? `/bitnami/${product}-sentinel/conf/sentinel.conf` : `${mounted}/${product}.conf`;
  const given = optionalFile(path, launch, run);
  // The scripts edit these in place, and only in the lines that are there.
  if (container.isReplaced(configFile) || (given && kind === 'cluster'))
    throw new Unknown(text('the image edits a configuration file of yours at each start'));
  const overrides = variables.value('OVERRIDES_FILE') || `${mounted}/overrides.conf`;
  const included = given || kind === 'sentinel' ? undefined : optionalFile(overrides, launch, run);
  const flags = flagsIn(image.extraFlags === undefined ? undefined : variables.chars('EXTRA_FLAGS'));
  const directives = [
    ...(given ? directivesOfFile(given, budget) : generated(variables, launch, run)),
    ...(included ? directivesOfFile(included, budget) : []),
    ...(given ? [fixed('daemonize', 'no')] : []),
    ...(kind === 'cluster' && included ? clusterLogin(variables) : []),
    ...directivesOfArguments(flags, 0),
    ...directivesOfArguments(words, 1),
  ];
  return {
    kind: 'server',
    isSentinel: kind === 'sentinel',
    directives: withIncluded(directives, state, run),
    command: undefined,
    file: given && kind === 'sentinel' ? { path, isWritten: false } : undefined,
    variables: given ? undefined : variables,
    folder: run.path(state, plainWord('.')),
    extraFlags: image.extraFlags,
    isBehindShell: launch.isBehindShell,
    waitsForMaster: kind === 'data' && !given,
    withoutFolder: [],
  };
}

/** A cluster node gets its password as arguments, which override its files. */
function clusterLogin(variables: BitnamiVariables): Directive[] {
  const all = variables.allowsEmptyPassword ? [] : variables.directives();
  return all.filter(({ words }) => /^(?:requirepass|masterauth)$/.test(words[0]?.value ?? ''));
}

/** The configuration that Bitnami's scripts write. */
function generated(variables: BitnamiVariables, { state }: ServerLaunch, run: Run): Directive[] {
  const { product, kind, configFile } = variables.image;
  const left = run.container.isRestart && kind !== 'sentinel' ? run.file(state, configFile) : undefined;
  if (left?.kind === 'text') {
    // After CONFIG REWRITE, the file may lack the line that a variable would replace.
    const names = new Set(left.content.map(({ text: line }) => /^#*\s*([\w-]+) /.exec(line)?.[1]));
    const replacing = variables.directives().filter(({ words }) => names.has(words[0]?.value));
    const own = directivesOfFile(left.content, run.budget);
    return [...own.filter(({ words }) => words[0]?.value !== 'include'), ...replacing];
  }
  if (kind === 'sentinel') return variables.directives();
  const own = kind === 'cluster' ? fixed('cluster-enabled', 'yes') : fixed('save', '');
  return [fixed('dir', `/bitnami/${product}/data`), own, ...variables.directives()];
}
