/** The commands that a shell carries out itself. */
import { contentChars, contentLength } from '../content';
import { unsupportedSyntaxError, wouldFailError } from '../unknown';
import { hasUnknownChars, isKnownWord, isSingleValue, unknownText, unknownValue } from '../unknown-text';
import { testBuiltin } from './conditions';
import { sourceScript } from './launch';
import { parseShellOptions } from './options';
import { echo, printf } from './printing';
import { type CommandCall, type CommandHandler, type ExitCollector, outcomeWithOutput } from './run';
import { type CommandOutcome, commandOutcomeOf, type ShellState } from './state';

const unsupportedUse = ({ name, span }: CommandCall) => unsupportedSyntaxError(name, span);

const VARIABLE_NAME_PATTERN = /^[a-z_]\w*$/i;

const set: CommandHandler = (call) => {
  const options = parseShellOptions(call.args, call.state, call.context.dialect);
  if (!options || call.args.length === 0) throw unsupportedUse(call);
  const { state, rest, hasDoubleDash } = options;
  if (!hasDoubleDash && rest.length === 0) return { ok: state };
  if (!hasDoubleDash && !rest.slice(0, 1).every(isKnownWord)) throw unsupportedUse(call);
  return { ok: { ...state, args: [...state.args.slice(0, 1), ...rest] } };
};

const shift: CommandHandler = (call) => {
  const { args, state } = call;
  const count = args[0]?.value ?? '1';
  if (args.length > 1 || !/^\d$/.test(count) || !state.args.slice(1).every(isKnownWord))
    throw unsupportedUse(call);
  if (Number(count) >= state.args.length) throw wouldFailError(call.span);
  return { ok: { ...state, args: state.args.toSpliced(1, Number(count)) } };
};

const unset: CommandHandler = (call) => {
  let { state } = call;
  for (const { value } of call.args) {
    // bash would remove a function of that name.
    if (!VARIABLE_NAME_PATTERN.test(value) || state.functions.has(value)) throw unsupportedUse(call);
    state = call.run.withVariable(state, value, undefined, call.span);
  }
  return { ok: state };
};

const read: CommandHandler = (call) => {
  const { args, context, run, span } = call;
  const names = args.slice(args[0]?.value === '-r' ? 1 : 0).map(({ value }) => value);
  if (names.length === 0 || !names.every((name) => VARIABLE_NAME_PATTERN.test(name)))
    throw unsupportedUse(call);
  const firstLine = context.input?.slice(0, 1);
  run.budget.spend(contentLength(firstLine ?? []));
  const line = firstLine && contentChars(firstLine).filter(({ char }) => char !== '\n');
  const isValue = line !== undefined && ((line.length === 1 && hasUnknownChars(line)) || isSingleValue(line));
  let { state } = call;
  for (const name of names)
    state = run.withVariable(state, name, { value: isValue ? unknownValue() : unknownText() }, span);
  return commandOutcomeOf(state, undefined);
};

const cd: CommandHandler = (call) => {
  const { args, state, run } = call;
  const [target] = args;
  if (!target || args.length > 1 || target.value.startsWith('-')) throw unsupportedUse(call);
  const folder = run.resolvePath(state, target);
  const kind = run.kindOf(state, folder);
  if (kind === 'absent' || kind === 'text') throw wouldFailError(call.span);
  // Like a command that writes a file, `cd` is assumed to succeed unless the files say otherwise.
  return { ok: { ...state, folder } };
};

/** `exit` and `return`. */
function exitOrReturn(call: CommandCall, exit: ExitCollector | undefined): CommandOutcome {
  const [status] = call.args;
  const isNumber = status !== undefined && /^\d{1,2}$/.test(status.value);
  if (!exit || call.args.length > 1 || (status && isKnownWord(status) && !isNumber))
    throw unsupportedUse(call);
  return call.run.leave(
    exit,
    commandOutcomeOf(call.state, isNumber ? Number(status.value) === 0 : undefined),
  );
}

/** `break` and `continue`. */
function breakOrContinue(call: CommandCall, exit: ExitCollector | undefined): CommandOutcome {
  if (!exit || call.args.length > 0) throw unsupportedUse(call);
  return call.run.leave(exit, { ok: call.state });
}

const lookUpProgram: CommandHandler = (call) => {
  if (call.args[0]?.value !== '-v') throw unsupportedUse(call);
  return outcomeWithOutput(call, unknownText(), undefined);
};

const succeed = ({ state }: { readonly state: ShellState }): CommandOutcome => ({ ok: state });

export const BUILTINS: ReadonlyMap<string, CommandHandler> = new Map<string, CommandHandler>([
  [':', succeed],
  ['true', succeed],
  ['false', ({ state }) => ({ failed: state })],
  ['echo', echo],
  ['printf', printf],
  ['test', testBuiltin],
  ['[', testBuiltin],
  ['set', set],
  ['shift', shift],
  ['unset', unset],
  ['read', read],
  ['cd', cd],
  ['.', sourceScript],
  ['source', sourceScript],
  ['exit', (call) => exitOrReturn(call, call.context.exit)],
  ['return', (call) => exitOrReturn(call, call.context.functionExit)],
  ['break', (call) => breakOrContinue(call, call.context.loop?.break)],
  ['continue', (call) => breakOrContinue(call, call.context.loop?.continue)],
  ['command', lookUpProgram],
  ['umask', (call) => outcomeWithOutput(call, call.args.length > 0 ? [] : unknownText(), undefined)],
  ['ulimit', (call) => outcomeWithOutput(call, unknownText(), undefined)],
]);
