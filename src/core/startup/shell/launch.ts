/** Programs that start others: shells, scripts, wrappers and the entry points of images. And the servers themselves. */
import { text } from '../../model/text';
import { baseName, containerPath } from '../container';
import { type Content, charsOf, lengthOf } from '../content';
import {
  BITNAMI_SCRIPT,
  type Image,
  isClientProgram,
  isServerProgram,
  OFFICIAL_ENTRY_POINT,
  STACK_COMMAND,
} from '../images';
import { plainWord, spanOf, type Traced, textOf, type Word } from '../traced';
import { LIMITS, tooComplex, Unknown, unlistedCommand, unlistedSyntax } from '../unknown';
import { isKnown, unknownText } from '../unknown-text';
import { withOptions } from './options';
import { parseScript } from './parse';
import { answer, PROGRAMS } from './programs';
import {
  type Call,
  type Context,
  type Handler,
  inProcess,
  printing,
  type ServerLaunch,
  untilReturn,
} from './run';
import { exported, mapOutcome, newShell, type Outcome } from './state';
import type { Dialect } from './syntax';

const SYSTEM_FOLDER = /^(?:(?:\/usr)?(?:\/local)?\/s?bin\/)?[^/]+$/;

const SHELLS = new Map<string, Dialect>([
  ['sh', 'sh'],
  ['dash', 'sh'],
  ['ash', 'sh'],
  ['bash', 'bash'],
]);

/** Runs a program in the present process. @param hasExtraFlags whether the image appends its variable @throws Unknown */
export function runProgram(words: readonly Word[], outer: Call, hasExtraFlags = false): Outcome {
  const [first, ...args] = words;
  const { run, context } = outer;
  const span = outer.span ?? first?.outer;
  if (!first || !isKnown(first)) throw unlistedCommand(span);
  if (context.depth >= LIMITS.calls) throw tooComplex(span);
  run.budget.spend(words.length);
  const name = baseName(first.value);
  const call: Call = { ...outer, name, args, span, context: { ...context, depth: context.depth + 1 } };
  if (isServerProgram(name)) return startServer({ by: 'command', words, hasExtraFlags }, call);
  const { image } = run.container;
  const flags = hasExtraFlags ? call.state.variables.get(image?.extraFlags ?? '')?.value : undefined;
  const isScriptInline = SHELLS.has(name) && args[0]?.value === '-c' && args.length === 2;
  // They would become arguments of a program that is not the server.
  if (textOf(flags ?? []).trim() !== '' && !isScriptInline)
    throw unlistedSyntax(image?.extraFlags ?? '', span);
  if (/^--\w|^[\w.-]+:\d+$/.test(first.value))
    throw new Unknown(text('a line break cuts a command short'), first.outer, { kind: 'lineBreak' });
  run.hasWaited ||= /^(?:sleep|nc|ping|getent|nslookup|dig)$/.test(name);
  const byImage = image && imageScript(first, image, call);
  if (byImage) return byImage;
  if (isClientProgram(name)) return client(words, call);
  if (SYSTEM_FOLDER.test(first.value)) {
    const dialect = SHELLS.get(name);
    if (dialect) return shell(dialect, args, call, flags);
    const handler = WRAPPERS.get(name) ?? PROGRAMS.get(name);
    if (handler) return handler(call);
  }
  return script(first, call);
}

function startServer(launch: Pick<ServerLaunch, 'by' | 'words' | 'hasExtraFlags'>, call: Call): Outcome {
  const { state, context, run, span } = call;
  if (state.hasStartedServer !== false) throw new Unknown(text('it may start several servers'), span);
  if (context.isInPipeline) throw unlistedSyntax('|', span);
  run.servers.push({ ...launch, environment: exported(state), state, isBehindShell: context.isBehindShell });
  return printing({ ...call, state: { ...state, hasStartedServer: true } }, unknownText(), undefined);
}

const CLIENT_VALUES = /^(?:-[hpauntir]|--(?:user|pass|cacert|cacertdir|cert|key|sni))$/;

const CLIENT_FLAGS = /^(?:-[ce]|--(?:raw|no-raw|csv|tls|insecure|no-auth-warning))$/;

const QUESTIONS =
  /^(?:ping|info|role|dbsize|config get|cluster (?:info|nodes|myid|slots)|sentinel (?:get-(?:master|primary)-addr-by-name|masters?)|--cluster (?:check|info))(?: |$)/i;

/** redis-cli may ask, or create a cluster. Whatever else it does would be missing from a server's settings. */
function client(words: readonly Word[], call: Call): Outcome {
  const { args, context, run, span } = call;
  let at = 0;
  for (let option = args[0]?.value ?? ''; ; option = args[at]?.value ?? '') {
    if (!CLIENT_VALUES.test(option) && !CLIENT_FLAGS.test(option)) break;
    at += CLIENT_VALUES.test(option) ? 2 : 1;
  }
  const command = args.slice(at, at + 2).map(({ value }) => value);
  if (QUESTIONS.test(command.join(' '))) {
    run.hasWaited = true;
    return printing(call, answer(), undefined);
  }
  if (!args.some(({ value }, i) => value === 'create' && args[i - 1]?.value === '--cluster'))
    throw unlistedSyntax(call.name, span);
  run.creators.push({ words, input: context.input?.[0]?.text, isAfterWait: run.hasWaited });
  return printing(call, unknownText(), run.doesCreationSucceed);
}

/** Undefined unless the program is one of the image's own scripts. */
function imageScript(program: Word, image: Image, call: Call): Outcome | undefined {
  const { args, state, run } = call;
  const path = program.value.includes('/') ? run.path(state, program) : `/usr/local/bin/${program.value}`;
  const isOwn = (script: string) => path === script && !run.container.isReplaced(path);
  const own = { by: 'image', words: [program, ...args], hasExtraFlags: true } as const;
  if (image.family === 'official') {
    if (!isOwn(OFFICIAL_ENTRY_POINT)) return undefined;
    const isImplied = /^-|\.conf$/.test(args[0]?.value ?? '');
    const words = isImplied ? [plainWord(`${image.product}-server`), ...args] : args;
    return runProgram(words, call, image.extraFlags !== undefined);
  }
  if (image.family === 'stack')
    return isOwn(STACK_COMMAND)
      ? startServer(own, { ...call, context: { ...call.context, isBehindShell: true } })
      : undefined;
  const name = run.container.isReplaced(path) ? undefined : BITNAMI_SCRIPT.exec(path)?.[1];
  if (name === 'entrypoint') {
    // It writes the configuration only if its arguments mention the script that starts the server.
    const mentions = image.kind === 'sentinel' ? ['/opt/bitnami/', '/run.sh'] : ['/run.sh'];
    const isEntered = args.some(({ value }) => mentions.every((one) => value.includes(one)));
    return runProgram(args, { ...call, context: { ...call.context, isEntered } });
  }
  if (name !== 'run') return undefined;
  if (!call.context.isEntered) throw unlistedCommand(call.span);
  return startServer(own, call);
}

/** @param skip how many arguments come before the program; undefined if there is an option that is not listed */
const wrapper =
  (skip: (args: readonly string[]) => number | undefined): Handler =>
  (call) => {
    const count = skip(call.args.map(({ value }) => value));
    if (count === undefined || !call.args.slice(0, count).every(isKnown))
      throw unlistedSyntax(call.name, call.span);
    return runProgram(call.args.slice(count), call);
  };

const init = wrapper((args) => {
  const at = args.findIndex((one) => !/^-[gsv]+$/.test(one));
  return args[at] === '--' ? at + 1 : Math.max(at, 0);
});

const setpriv = wrapper((args) => {
  let at = 0;
  while (/^--(?:re[ug]id(?:=.+)?|(?:clear|init|keep)-groups)$/.test(args[at] ?? ''))
    at += /^--re[ug]id$/.test(args[at] ?? '') ? 2 : 1;
  return args[at] === '--' ? at + 1 : at;
});

const env: Handler = (call) => {
  const { args, run, span } = call;
  let { state } = call;
  let at = 0;
  for (let word = args[0]; word && /^[a-z_]\w*=/i.test(word.value); word = args[++at]) {
    const value = word.chars.slice(word.chars.findIndex(({ char }) => char === '=') + 1);
    state = run.withVariable(state, word.value.split('=', 1)[0] ?? '', { value, isExported: true }, span);
  }
  const outcome = runProgram(args.slice(at), { ...call, state });
  return mapOutcome(outcome, (after) => ({ ...after, variables: call.state.variables }));
};

const WRAPPERS = new Map<string, Handler>([
  ['tini', init],
  ['dumb-init', init],
  ['gosu', wrapper(() => 1)],
  ['su-exec', wrapper(() => 1)],
  ['setpriv', setpriv],
  ['env', env],
]);

/** @param extraFlags what the image appends to the shell's own arguments */
function shell(dialect: Dialect, args: readonly Word[], call: Call, extraFlags?: Traced): Outcome {
  const { state, context, run, span } = call;
  const environment = exported(state);
  const steering = ['BASH_ENV', 'CDPATH', 'POSIXLY_CORRECT', 'SHELLOPTS'].find((name) =>
    environment.has(name),
  );
  if (steering) throw unlistedSyntax(steering, span);
  run.budget.spend(environment.size);
  const options = withOptions(args, { ...state, ...newShell(environment) }, dialect, true);
  const [source, ...rest] = options?.rest ?? [];
  if (!options || !source) throw unlistedSyntax(call.name, span);
  const { hasCommand } = options;
  const chars = hasCommand ? source.chars : scriptText(run.path(state, source), call);
  const hasFlags = textOf(extraFlags ?? []).trim() !== '';
  const unknown = { ...plainWord('?'), chars: unknownText() };
  const own = hasFlags ? [unknown, unknown] : rest.length > 0 ? rest : [unknown];
  run.budget.spend(chars.length);
  const body = parseScript(chars, dialect);
  const inner: Context = { ...context, dialect, input: undefined, isCondition: false, isLast: hasCommand };
  return inProcess(body, { ...options.state, args: hasCommand ? own : [source, ...rest] }, inner, run, state);
}

function scriptContent(path: string, { state, run, span }: Call): Content {
  const file = run.file(state, path);
  if (file.kind !== 'text')
    throw new Unknown(text('it runs a script that cannot be read'), span, { kind: 'unreadFile', path });
  if (lengthOf(file.content) > LIMITS.script) throw tooComplex(span);
  return file.content;
}

const scriptText = (path: string, call: Call): Traced => charsOf(scriptContent(path, call));

/** A script that is called by its name. Its first line says which shell runs it. */
function script(program: Word, call: Call): Outcome {
  const { args, state, run, span } = call;
  const isPath = program.value.includes('/');

  const path = isPath ? run.path(state, program) : containerPath('/usr/local/bin', program.value);
  // Any other program may be a large binary, which is not worth fetching.
  if (!path.endsWith('.sh') && run.kindOf(state, path) !== 'text') throw unlistedCommand(span);
  const [line] = scriptContent(path, call);
  const firstLine = line?.text ?? '';
  if (line && /^#!\S+(?: \w+)?\r\n/.test(firstLine))
    throw new Unknown(text('its script has Windows line ends'), spanOf(line.chars.slice(0, -2)), {
      kind: 'carriageReturn',
    });
  const shebang = firstLine.startsWith('#!') ? firstLine.slice(2).trim() : '/bin/sh';
  const written = shebang.split(/[ \t]+/);
  const isThroughEnv = written[0] === '/usr/bin/env' && written.length === 2;
  const [interpreter = '', ...options] = written.slice(isThroughEnv ? 1 : 0);
  const dialect = SYSTEM_FOLDER.test(interpreter) ? SHELLS.get(baseName(interpreter)) : undefined;
  if (!dialect || options.length > 1 || !options.every((one) => /^-[eux]+$/.test(one)))
    throw unlistedCommand(span);
  return shell(dialect, [...options.map(plainWord), isPath ? program : plainWord(path), ...args], call);
}

/** `.` and bash's `source`, with a path and without arguments. */
export function sourceScript(call: Call): Outcome {
  const { name, args, state, context, run, span } = call;
  const [file] = args;
  if (!file?.value.includes('/') || args.length > 1 || (name === 'source' && context.dialect !== 'bash'))
    throw unlistedSyntax(name, span);
  if (context.depth >= LIMITS.calls) throw tooComplex(span);
  const chars = scriptText(run.path(state, file), call);
  run.budget.spend(chars.length);
  return untilReturn(parseScript(chars, context.dialect), state, { ...context, isLast: false }, run);
}
