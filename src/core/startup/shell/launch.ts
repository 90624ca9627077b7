/** Programs that start others: shells, scripts, wrappers and the entry points of images. And the servers themselves. */
import { text } from '../../model/text';
import { containerBaseName, resolveContainerPath } from '../container';
import { contentChars, contentLength, type TracedFileContent } from '../content';
import {
  BITNAMI_SCRIPT_PATTERN,
  isCliExecutable,
  isServerExecutable,
  type KnownImage,
  OFFICIAL_ENTRY_POINT,
  REDIS_STACK_COMMAND,
} from '../images';
import {
  sourceSpanOf,
  type TracedText,
  type TracedWord,
  toUntracedWord,
  tracedTextToString,
} from '../traced';
import {
  SCRIPT_LIMITS,
  scriptTooComplexError,
  UnknownStartError,
  unsupportedCommandError,
  unsupportedSyntaxError,
} from '../unknown';
import { isFullyKnownWord, unknownTextPlaceholder } from '../unknown-text';
import { parseShellOptions } from './options';
import { parseShellScript } from './parse';
import { PROGRAM_HANDLERS, unknownValueLine } from './programs';
import {
  evaluateInChildProcess,
  evaluateUntilReturn,
  outcomeWithOutput,
  type ServerLaunch,
  type ShellCommandCall,
  type ShellCommandHandler,
  type ShellContext,
} from './shell-simulation';
import { exportedVariables, mapOutcomeStates, newShellState, type ShellCommandOutcome } from './state';
import type { ScriptDialect } from './syntax';

const SYSTEM_PROGRAM_PATTERN = /^(?:(?:\/usr)?(?:\/local)?\/s?bin\/)?[^/]+$/;

const SHELLS = new Map<string, ScriptDialect>([
  ['sh', 'sh'],
  ['dash', 'sh'],
  ['ash', 'sh'],
  ['bash', 'bash'],
]);

/** Runs a program in the present process. @param hasExtraFlags whether the image appends its variable @throws UnknownStart */
export function evaluateProgram(
  words: readonly TracedWord[],
  outerCall: ShellCommandCall,
  hasExtraFlags = false,
): ShellCommandOutcome {
  const [program, ...args] = words;
  const { simulation, context } = outerCall;
  const span = outerCall.span ?? program?.spanWithQuotes;
  if (!program || !isFullyKnownWord(program)) throw unsupportedCommandError(span);
  if (context.callDepth >= SCRIPT_LIMITS.maxCallDepth) throw scriptTooComplexError(span);
  simulation.budget.spend(words.length);
  const name = containerBaseName(program.value);
  const call: ShellCommandCall = {
    ...outerCall,
    name,
    args,
    span,
    context: { ...context, callDepth: context.callDepth + 1 },
  };
  if (isServerExecutable(name))
    return recordServerLaunch({ startedBy: 'command', words, appendsExtraFlags: hasExtraFlags }, call);
  const { image } = simulation.container;
  const extraFlags = hasExtraFlags
    ? call.state.variables.get(image?.extraFlagsVariable ?? '')?.value
    : undefined;
  const isScriptInline = SHELLS.has(name) && args[0]?.value === '-c' && args.length === 2;
  // They would become arguments of a program that is not the server.
  if (tracedTextToString(extraFlags ?? []).trim() !== '' && !isScriptInline)
    throw unsupportedSyntaxError(image?.extraFlagsVariable ?? '', span);
  if (/^--\w|^[\w.-]+:\d+$/.test(program.value))
    throw new UnknownStartError(text('a line break cuts a command short'), program.spanWithQuotes, {
      kind: 'lineBreak',
    });
  simulation.hasRunWaitingCommand ||= /^(?:sleep|nc|ping|getent|nslookup|dig)$/.test(name);
  const imageOutcome = image && evaluateImageScript(program, image, call);
  if (imageOutcome) return imageOutcome;
  if (isCliExecutable(name)) return evaluateRedisCli(words, call);
  if (SYSTEM_PROGRAM_PATTERN.test(program.value)) {
    const dialect = SHELLS.get(name);
    if (dialect) return evaluateShell(dialect, args, call, extraFlags);
    const handler = WRAPPER_HANDLERS.get(name) ?? PROGRAM_HANDLERS.get(name);
    if (handler) return handler(call);
  }
  return evaluateScript(program, call);
}

function recordServerLaunch(
  launch: Pick<ServerLaunch, 'startedBy' | 'words' | 'appendsExtraFlags'>,
  call: ShellCommandCall,
): ShellCommandOutcome {
  const { state, context, simulation, span } = call;
  if (state.hasStartedServer !== false)
    throw new UnknownStartError(text('it may start several servers'), span);
  if (context.isInPipeline) throw unsupportedSyntaxError('|', span);
  simulation.serverLaunches.push({
    ...launch,
    environment: exportedVariables(state),
    state,
    isBehindShell: context.isBehindShell,
  });
  return outcomeWithOutput(
    { ...call, state: { ...state, hasStartedServer: true } },
    unknownTextPlaceholder(),
    undefined,
  );
}

const CLI_OPTIONS_WITH_VALUE = /^(?:-[hpauntir]|--(?:user|pass|cacert|cacertdir|cert|key|sni))$/;

const CLI_FLAGS = /^(?:-[ce]|--(?:raw|no-raw|csv|tls|insecure|no-auth-warning))$/;

const READ_ONLY_CLI_COMMANDS =
  /^(?:ping|info|role|dbsize|config get|cluster (?:info|nodes|myid|slots)|sentinel (?:get-(?:master|primary)-addr-by-name|masters?)|--cluster (?:check|info))(?: |$)/i;

/**
 * redis-cli may query a server, or create a cluster. The effect of any other command would be missing from a server's
 * settings.
 */
function evaluateRedisCli(words: readonly TracedWord[], call: ShellCommandCall): ShellCommandOutcome {
  const { args, context, simulation, span } = call;
  let index = 0;
  for (let option = args[0]?.value ?? ''; ; option = args[index]?.value ?? '') {
    if (!CLI_OPTIONS_WITH_VALUE.test(option) && !CLI_FLAGS.test(option)) break;
    index += CLI_OPTIONS_WITH_VALUE.test(option) ? 2 : 1;
  }
  const command = args.slice(index, index + 2).map(({ value }) => value);
  if (READ_ONLY_CLI_COMMANDS.test(command.join(' '))) {
    simulation.hasRunWaitingCommand = true;
    return outcomeWithOutput(call, unknownValueLine(), undefined);
  }
  if (!args.some(({ value }, i) => value === 'create' && args[i - 1]?.value === '--cluster'))
    throw unsupportedSyntaxError(call.name, span);
  simulation.clusterCreators.push({
    words,
    stdin: context.stdin?.[0]?.text,
    isAfterWait: simulation.hasRunWaitingCommand,
  });
  return outcomeWithOutput(call, unknownTextPlaceholder(), simulation.doesClusterCreationSucceed);
}

/** Undefined unless the program is one of the image's own scripts. */
function evaluateImageScript(
  program: TracedWord,
  image: KnownImage,
  call: ShellCommandCall,
): ShellCommandOutcome | undefined {
  const { args, state, simulation } = call;
  const path = program.value.includes('/')
    ? simulation.resolvePath(state, program)
    : `/usr/local/bin/${program.value}`;
  const isStockScript = (script: string) =>
    path === script && !simulation.container.isImageFileReplaced(path);
  const imageLaunch = { startedBy: 'image', words: [program, ...args], appendsExtraFlags: true } as const;
  if (image.family === 'official') {
    if (!isStockScript(OFFICIAL_ENTRY_POINT)) return undefined;
    const isServerImplied = /^-|\.conf$/.test(args[0]?.value ?? '');
    const words = isServerImplied ? [toUntracedWord(`${image.product}-server`), ...args] : args;
    return evaluateProgram(words, call, image.extraFlagsVariable !== undefined);
  }
  if (image.family === 'stack')
    return isStockScript(REDIS_STACK_COMMAND)
      ? recordServerLaunch(imageLaunch, { ...call, context: { ...call.context, isBehindShell: true } })
      : undefined;
  const name = simulation.container.isImageFileReplaced(path)
    ? undefined
    : BITNAMI_SCRIPT_PATTERN.exec(path)?.[1];
  if (name === 'entrypoint') {
    // It writes the configuration only if its arguments mention the script that starts the server.
    const requiredSubstrings = image.kind === 'sentinel' ? ['/opt/bitnami/', '/run.sh'] : ['/run.sh'];
    const writesConfiguration = args.some(({ value }) =>
      requiredSubstrings.every((one) => value.includes(one)),
    );
    return evaluateProgram(args, {
      ...call,
      context: { ...call.context, isViaEntryPoint: writesConfiguration },
    });
  }
  if (name !== 'run') return undefined;
  if (!call.context.isViaEntryPoint) throw unsupportedCommandError(call.span);
  return recordServerLaunch(imageLaunch, call);
}

/**
 * @param countLeadingArgs how many arguments come before the program; undefined if there is an option that is not
 * listed
 */
const createWrapperHandler =
  (countLeadingArgs: (args: readonly string[]) => number | undefined): ShellCommandHandler =>
  (call) => {
    const count = countLeadingArgs(call.args.map(({ value }) => value));
    if (count === undefined || !call.args.slice(0, count).every(isFullyKnownWord))
      throw unsupportedSyntaxError(call.name, call.span);
    return evaluateProgram(call.args.slice(count), call);
  };

const initWrapperHandler = createWrapperHandler((args) => {
  const index = args.findIndex((one) => !/^-[gsv]+$/.test(one));
  return args[index] === '--' ? index + 1 : Math.max(index, 0);
});

const setprivHandler = createWrapperHandler((args) => {
  let index = 0;
  while (/^--(?:re[ug]id(?:=.+)?|(?:clear|init|keep)-groups)$/.test(args[index] ?? ''))
    index += /^--re[ug]id$/.test(args[index] ?? '') ? 2 : 1;
  return args[index] === '--' ? index + 1 : index;
});

const envHandler: ShellCommandHandler = (call) => {
  const { args, simulation, span } = call;
  let { state } = call;
  let index = 0;
  for (let word = args[0]; word && /^[a-z_]\w*=/i.test(word.value); word = args[++index]) {
    const value = word.chars.slice(word.chars.findIndex(({ char }) => char === '=') + 1);
    state = simulation.withVariable(
      state,
      word.value.split('=', 1)[0] ?? '',
      { value, isExported: true },
      span,
    );
  }
  const outcome = evaluateProgram(args.slice(index), { ...call, state });
  return mapOutcomeStates(outcome, (after) => ({ ...after, variables: call.state.variables }));
};

const WRAPPER_HANDLERS = new Map<string, ShellCommandHandler>([
  ['tini', initWrapperHandler],
  ['dumb-init', initWrapperHandler],
  ['gosu', createWrapperHandler(() => 1)],
  ['su-exec', createWrapperHandler(() => 1)],
  ['setpriv', setprivHandler],
  ['env', envHandler],
]);

/** @param extraFlags the text that the image appends to the shell's own arguments */
function evaluateShell(
  dialect: ScriptDialect,
  args: readonly TracedWord[],
  call: ShellCommandCall,
  extraFlags?: TracedText,
): ShellCommandOutcome {
  const { state, context, simulation, span } = call;
  const environment = exportedVariables(state);
  const controlVariable = ['BASH_ENV', 'CDPATH', 'POSIXLY_CORRECT', 'SHELLOPTS'].find((name) =>
    environment.has(name),
  );
  if (controlVariable) throw unsupportedSyntaxError(controlVariable, span);
  simulation.budget.spend(environment.size);
  const options = parseShellOptions(args, { ...state, ...newShellState(environment) }, dialect, true);
  const [source, ...rest] = options?.operands ?? [];
  if (!options || !source) throw unsupportedSyntaxError(call.name, span);
  const { hasCommandFlag } = options;
  const chars = hasCommandFlag ? source.chars : readScriptText(simulation.resolvePath(state, source), call);
  const hasFlags = tracedTextToString(extraFlags ?? []).trim() !== '';
  const unknownArg = { ...toUntracedWord('?'), chars: unknownTextPlaceholder() };
  const positionalArgs = hasFlags ? [unknownArg, unknownArg] : rest.length > 0 ? rest : [unknownArg];
  simulation.budget.spend(chars.length);
  const body = parseShellScript(chars, dialect);
  const scriptContext: ShellContext = {
    ...context,
    dialect,
    stdin: undefined,
    isCondition: false,
    isLastCommand: hasCommandFlag,
  };
  return evaluateInChildProcess(
    body,
    { ...options.state, args: hasCommandFlag ? positionalArgs : [source, ...rest] },
    scriptContext,
    simulation,
    state,
  );
}

function readScriptContent(path: string, { state, simulation, span }: ShellCommandCall): TracedFileContent {
  const file = simulation.fileState(state, path);
  if (file.kind !== 'text')
    throw new UnknownStartError(text('it runs a script that cannot be read'), span, {
      kind: 'unreadFile',
      path,
    });
  if (contentLength(file.content) > SCRIPT_LIMITS.script) throw scriptTooComplexError(span);
  return file.content;
}

const readScriptText = (path: string, call: ShellCommandCall): TracedText =>
  contentChars(readScriptContent(path, call));

/** A script that is called by its name. Its first line says which shell runs it. */
function evaluateScript(program: TracedWord, call: ShellCommandCall): ShellCommandOutcome {
  const { args, state, simulation, span } = call;
  const isPath = program.value.includes('/');

  const path = isPath
    ? simulation.resolvePath(state, program)
    : resolveContainerPath('/usr/local/bin', program.value);
  // Any other program may be a large binary, which is not worth fetching.
  if (!path.endsWith('.sh') && simulation.entryKindAt(state, path) !== 'text')
    throw unsupportedCommandError(span);
  const [line] = readScriptContent(path, call);
  const firstLine = line?.text ?? '';
  if (line && /^#!\S+(?: \w+)?\r\n/.test(firstLine))
    throw new UnknownStartError(
      text('its script has Windows line ends'),
      sourceSpanOf(line.chars.slice(0, -2)),
      {
        kind: 'carriageReturn',
      },
    );
  const shebang = firstLine.startsWith('#!') ? firstLine.slice(2).trim() : '/bin/sh';
  const shebangWords = shebang.split(/[ \t]+/);
  const isThroughEnv = shebangWords[0] === '/usr/bin/env' && shebangWords.length === 2;
  const [interpreter = '', ...options] = shebangWords.slice(isThroughEnv ? 1 : 0);
  const dialect = SYSTEM_PROGRAM_PATTERN.test(interpreter)
    ? SHELLS.get(containerBaseName(interpreter))
    : undefined;
  if (!dialect || options.length > 1 || !options.every((one) => /^-[eux]+$/.test(one)))
    throw unsupportedCommandError(span);
  return evaluateShell(
    dialect,
    [...options.map(toUntracedWord), isPath ? program : toUntracedWord(path), ...args],
    call,
  );
}

/** `.` and bash's `source`, with a path and without arguments. */
export function sourceBuiltin(call: ShellCommandCall): ShellCommandOutcome {
  const { name, args, state, context, simulation, span } = call;
  const [file] = args;
  if (!file?.value.includes('/') || args.length > 1 || (name === 'source' && context.dialect !== 'bash'))
    throw unsupportedSyntaxError(name, span);
  if (context.callDepth >= SCRIPT_LIMITS.maxCallDepth) throw scriptTooComplexError(span);
  const chars = readScriptText(simulation.resolvePath(state, file), call);
  simulation.budget.spend(chars.length);
  return evaluateUntilReturn(
    parseShellScript(chars, context.dialect),
    state,
    { ...context, isLastCommand: false },
    simulation,
  );
}
