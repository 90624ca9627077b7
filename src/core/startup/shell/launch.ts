/** Programs that start others: shells, scripts, wrappers and the entry points of images. And the servers themselves. */
import { text } from '../../model/text';
import { containerBaseName, resolveContainerPath } from '../container';
import { contentChars, contentLength, type FileContent } from '../content';
import {
  BITNAMI_SCRIPT,
  isClientProgram,
  isServerProgram,
  type KnownImage,
  OFFICIAL_ENTRY_POINT,
  STACK_COMMAND,
} from '../images';
import { plainWord, spanOf, type TracedText, textOf, type Word } from '../traced';
import {
  SCRIPT_LIMITS,
  tooComplexError,
  UnknownStart,
  unsupportedCommandError,
  unsupportedSyntaxError,
} from '../unknown';
import { isKnownWord, unknownText } from '../unknown-text';
import { parseShellOptions } from './options';
import { parseScript } from './parse';
import { PROGRAM_HANDLERS, unknownValueLine } from './programs';
import {
  type CommandCall,
  type CommandHandler,
  evaluateInChildProcess,
  evaluateUntilReturn,
  outcomeWithOutput,
  type ServerLaunch,
  type ShellContext,
} from './run';
import { type CommandOutcome, exportedVariables, mapOutcome, newShellState } from './state';
import type { ShellDialect } from './syntax';

const SYSTEM_PROGRAM_PATTERN = /^(?:(?:\/usr)?(?:\/local)?\/s?bin\/)?[^/]+$/;

const SHELLS = new Map<string, ShellDialect>([
  ['sh', 'sh'],
  ['dash', 'sh'],
  ['ash', 'sh'],
  ['bash', 'bash'],
]);

/** Runs a program in the present process. @param hasExtraFlags whether the image appends its variable @throws UnknownStart */
export function evaluateProgram(
  words: readonly Word[],
  outerCall: CommandCall,
  hasExtraFlags = false,
): CommandOutcome {
  const [program, ...args] = words;
  const { run, context } = outerCall;
  const span = outerCall.span ?? program?.outerSpan;
  if (!program || !isKnownWord(program)) throw unsupportedCommandError(span);
  if (context.depth >= SCRIPT_LIMITS.calls) throw tooComplexError(span);
  run.budget.spend(words.length);
  const name = containerBaseName(program.value);
  const call: CommandCall = {
    ...outerCall,
    name,
    args,
    span,
    context: { ...context, depth: context.depth + 1 },
  };
  if (isServerProgram(name)) return startServer({ startedBy: 'command', words, hasExtraFlags }, call);
  const { image } = run.container;
  const flags = hasExtraFlags ? call.state.variables.get(image?.extraFlagsVariable ?? '')?.value : undefined;
  const isScriptInline = SHELLS.has(name) && args[0]?.value === '-c' && args.length === 2;
  // They would become arguments of a program that is not the server.
  if (textOf(flags ?? []).trim() !== '' && !isScriptInline)
    throw unsupportedSyntaxError(image?.extraFlagsVariable ?? '', span);
  if (/^--\w|^[\w.-]+:\d+$/.test(program.value))
    throw new UnknownStart(text('a line break cuts a command short'), program.outerSpan, {
      kind: 'lineBreak',
    });
  run.hasWaited ||= /^(?:sleep|nc|ping|getent|nslookup|dig)$/.test(name);
  const imageOutcome = image && evaluateImageScript(program, image, call);
  if (imageOutcome) return imageOutcome;
  if (isClientProgram(name)) return evaluateRedisCli(words, call);
  if (SYSTEM_PROGRAM_PATTERN.test(program.value)) {
    const dialect = SHELLS.get(name);
    if (dialect) return evaluateShell(dialect, args, call, flags);
    const handler = WRAPPERS.get(name) ?? PROGRAM_HANDLERS.get(name);
    if (handler) return handler(call);
  }
  return evaluateScript(program, call);
}

function startServer(
  launch: Pick<ServerLaunch, 'startedBy' | 'words' | 'hasExtraFlags'>,
  call: CommandCall,
): CommandOutcome {
  const { state, context, run, span } = call;
  if (state.hasStartedServer !== false) throw new UnknownStart(text('it may start several servers'), span);
  if (context.isInPipeline) throw unsupportedSyntaxError('|', span);
  run.servers.push({
    ...launch,
    environment: exportedVariables(state),
    state,
    isBehindShell: context.isBehindShell,
  });
  return outcomeWithOutput(
    { ...call, state: { ...state, hasStartedServer: true } },
    unknownText(),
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
function evaluateRedisCli(words: readonly Word[], call: CommandCall): CommandOutcome {
  const { args, context, run, span } = call;
  let index = 0;
  for (let option = args[0]?.value ?? ''; ; option = args[index]?.value ?? '') {
    if (!CLI_OPTIONS_WITH_VALUE.test(option) && !CLI_FLAGS.test(option)) break;
    index += CLI_OPTIONS_WITH_VALUE.test(option) ? 2 : 1;
  }
  const command = args.slice(index, index + 2).map(({ value }) => value);
  if (READ_ONLY_CLI_COMMANDS.test(command.join(' '))) {
    run.hasWaited = true;
    return outcomeWithOutput(call, unknownValueLine(), undefined);
  }
  if (!args.some(({ value }, i) => value === 'create' && args[i - 1]?.value === '--cluster'))
    throw unsupportedSyntaxError(call.name, span);
  run.clusterCreators.push({ words, input: context.input?.[0]?.text, isAfterWait: run.hasWaited });
  return outcomeWithOutput(call, unknownText(), run.doesCreationSucceed);
}

/** Undefined unless the program is one of the image's own scripts. */
function evaluateImageScript(
  program: Word,
  image: KnownImage,
  call: CommandCall,
): CommandOutcome | undefined {
  const { args, state, run } = call;
  const path = program.value.includes('/')
    ? run.resolvePath(state, program)
    : `/usr/local/bin/${program.value}`;
  const isStockScript = (script: string) => path === script && !run.container.isReplaced(path);
  const imageLaunch = { startedBy: 'image', words: [program, ...args], hasExtraFlags: true } as const;
  if (image.family === 'official') {
    if (!isStockScript(OFFICIAL_ENTRY_POINT)) return undefined;
    const isServerImplied = /^-|\.conf$/.test(args[0]?.value ?? '');
    const words = isServerImplied ? [plainWord(`${image.product}-server`), ...args] : args;
    return evaluateProgram(words, call, image.extraFlagsVariable !== undefined);
  }
  if (image.family === 'stack')
    return isStockScript(STACK_COMMAND)
      ? startServer(imageLaunch, { ...call, context: { ...call.context, isBehindShell: true } })
      : undefined;
  const name = run.container.isReplaced(path) ? undefined : BITNAMI_SCRIPT.exec(path)?.[1];
  if (name === 'entrypoint') {
    // It writes the configuration only if its arguments mention the script that starts the server.
    const mentions = image.kind === 'sentinel' ? ['/opt/bitnami/', '/run.sh'] : ['/run.sh'];
    const isEntered = args.some(({ value }) => mentions.every((one) => value.includes(one)));
    return evaluateProgram(args, { ...call, context: { ...call.context, isViaEntryPoint: isEntered } });
  }
  if (name !== 'run') return undefined;
  if (!call.context.isViaEntryPoint) throw unsupportedCommandError(call.span);
  return startServer(imageLaunch, call);
}

/** @param skip how many arguments come before the program; undefined if there is an option that is not listed */
const wrapperHandler =
  (skip: (args: readonly string[]) => number | undefined): CommandHandler =>
  (call) => {
    const count = skip(call.args.map(({ value }) => value));
    if (count === undefined || !call.args.slice(0, count).every(isKnownWord))
      throw unsupportedSyntaxError(call.name, call.span);
    return evaluateProgram(call.args.slice(count), call);
  };

const initWrapper = wrapperHandler((args) => {
  const index = args.findIndex((one) => !/^-[gsv]+$/.test(one));
  return args[index] === '--' ? index + 1 : Math.max(index, 0);
});

const setpriv = wrapperHandler((args) => {
  let index = 0;
  while (/^--(?:re[ug]id(?:=.+)?|(?:clear|init|keep)-groups)$/.test(args[index] ?? ''))
    index += /^--re[ug]id$/.test(args[index] ?? '') ? 2 : 1;
  return args[index] === '--' ? index + 1 : index;
});

const env: CommandHandler = (call) => {
  const { args, run, span } = call;
  let { state } = call;
  let index = 0;
  for (let word = args[0]; word && /^[a-z_]\w*=/i.test(word.value); word = args[++index]) {
    const value = word.chars.slice(word.chars.findIndex(({ char }) => char === '=') + 1);
    state = run.withVariable(state, word.value.split('=', 1)[0] ?? '', { value, isExported: true }, span);
  }
  const outcome = evaluateProgram(args.slice(index), { ...call, state });
  return mapOutcome(outcome, (after) => ({ ...after, variables: call.state.variables }));
};

const WRAPPERS = new Map<string, CommandHandler>([
  ['tini', initWrapper],
  ['dumb-init', initWrapper],
  ['gosu', wrapperHandler(() => 1)],
  ['su-exec', wrapperHandler(() => 1)],
  ['setpriv', setpriv],
  ['env', env],
]);

/** @param extraFlags the text that the image appends to the shell's own arguments */
function evaluateShell(
  dialect: ShellDialect,
  args: readonly Word[],
  call: CommandCall,
  extraFlags?: TracedText,
): CommandOutcome {
  const { state, context, run, span } = call;
  const environment = exportedVariables(state);
  const controlVariable = ['BASH_ENV', 'CDPATH', 'POSIXLY_CORRECT', 'SHELLOPTS'].find((name) =>
    environment.has(name),
  );
  if (controlVariable) throw unsupportedSyntaxError(controlVariable, span);
  run.budget.spend(environment.size);
  const options = parseShellOptions(args, { ...state, ...newShellState(environment) }, dialect, true);
  const [source, ...rest] = options?.rest ?? [];
  if (!options || !source) throw unsupportedSyntaxError(call.name, span);
  const { hasCommand } = options;
  const chars = hasCommand ? source.chars : scriptText(run.resolvePath(state, source), call);
  const hasFlags = textOf(extraFlags ?? []).trim() !== '';
  const unknownArg = { ...plainWord('?'), chars: unknownText() };
  const positionalArgs = hasFlags ? [unknownArg, unknownArg] : rest.length > 0 ? rest : [unknownArg];
  run.budget.spend(chars.length);
  const body = parseScript(chars, dialect);
  const inner: ShellContext = {
    ...context,
    dialect,
    input: undefined,
    isCondition: false,
    isLast: hasCommand,
  };
  return evaluateInChildProcess(
    body,
    { ...options.state, args: hasCommand ? positionalArgs : [source, ...rest] },
    inner,
    run,
    state,
  );
}

function scriptContent(path: string, { state, run, span }: CommandCall): FileContent {
  const file = run.fileState(state, path);
  if (file.kind !== 'text')
    throw new UnknownStart(text('it runs a script that cannot be read'), span, { kind: 'unreadFile', path });
  if (contentLength(file.content) > SCRIPT_LIMITS.script) throw tooComplexError(span);
  return file.content;
}

const scriptText = (path: string, call: CommandCall): TracedText => contentChars(scriptContent(path, call));

/** A script that is called by its name. Its first line says which shell runs it. */
function evaluateScript(program: Word, call: CommandCall): CommandOutcome {
  const { args, state, run, span } = call;
  const isPath = program.value.includes('/');

  const path = isPath
    ? run.resolvePath(state, program)
    : resolveContainerPath('/usr/local/bin', program.value);
  // Any other program may be a large binary, which is not worth fetching.
  if (!path.endsWith('.sh') && run.kindOf(state, path) !== 'text') throw unsupportedCommandError(span);
  const [line] = scriptContent(path, call);
  const firstLine = line?.text ?? '';
  if (line && /^#!\S+(?: \w+)?\r\n/.test(firstLine))
    throw new UnknownStart(text('its script has Windows line ends'), spanOf(line.chars.slice(0, -2)), {
      kind: 'carriageReturn',
    });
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
    [...options.map(plainWord), isPath ? program : plainWord(path), ...args],
    call,
  );
}

/** `.` and bash's `source`, with a path and without arguments. */
export function sourceScript(call: CommandCall): CommandOutcome {
  const { name, args, state, context, run, span } = call;
  const [file] = args;
  if (!file?.value.includes('/') || args.length > 1 || (name === 'source' && context.dialect !== 'bash'))
    throw unsupportedSyntaxError(name, span);
  if (context.depth >= SCRIPT_LIMITS.calls) throw tooComplexError(span);
  const chars = scriptText(run.resolvePath(state, file), call);
  run.budget.spend(chars.length);
  return evaluateUntilReturn(parseScript(chars, context.dialect), state, { ...context, isLast: false }, run);
}
