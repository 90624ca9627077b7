/** The commands that a shell carries out itself. */
import { contentChars, contentLength } from '../content';
import { commandWouldFailError, unsupportedSyntaxError } from '../unknown';
import {
  hasUnknownChars,
  isFullyKnownWord,
  isSingleValue,
  unknownTextPlaceholder,
  unknownWordPlaceholder,
} from '../unknown-text';
import { testBuiltin } from './conditions';
import { sourceBuiltin } from './launch';
import { parseShellOptions } from './options';
import { echoBuiltin, printfBuiltin } from './printing';
import {
  type ExitCollector,
  outcomeWithOutput,
  type ShellCommandCall,
  type ShellCommandHandler,
} from './shell-simulation';
import { outcomeOfStatus, type ShellCommandOutcome, type ShellState } from './state';

const unsupportedUseError = ({ name, span }: ShellCommandCall) => unsupportedSyntaxError(name, span);

const VARIABLE_NAME_PATTERN = /^[a-z_]\w*$/i;

const setBuiltin: ShellCommandHandler = (call) => {
  const options = parseShellOptions(call.args, call.state, call.context.dialect);
  if (!options || call.args.length === 0) throw unsupportedUseError(call);
  const { state, operands, hasDoubleDash } = options;
  if (!hasDoubleDash && operands.length === 0) return { stateOnSuccess: state };
  if (!hasDoubleDash && !operands.slice(0, 1).every(isFullyKnownWord)) throw unsupportedUseError(call);
  return { stateOnSuccess: { ...state, args: [...state.args.slice(0, 1), ...operands] } };
};

const shiftBuiltin: ShellCommandHandler = (call) => {
  const { args, state } = call;
  const count = args[0]?.value ?? '1';
  if (args.length > 1 || !/^\d$/.test(count) || !state.args.slice(1).every(isFullyKnownWord))
    throw unsupportedUseError(call);
  if (Number(count) >= state.args.length) throw commandWouldFailError(call.span);
  return { stateOnSuccess: { ...state, args: state.args.toSpliced(1, Number(count)) } };
};

const unsetBuiltin: ShellCommandHandler = (call) => {
  let { state } = call;
  for (const { value } of call.args) {
    // bash would remove a function of that name.
    if (!VARIABLE_NAME_PATTERN.test(value) || state.functions.has(value)) throw unsupportedUseError(call);
    state = call.simulation.withVariable(state, value, undefined, call.span);
  }
  return { stateOnSuccess: state };
};

const readBuiltin: ShellCommandHandler = (call) => {
  const { args, context, simulation, span } = call;
  const names = args.slice(args[0]?.value === '-r' ? 1 : 0).map(({ value }) => value);
  if (names.length === 0 || !names.every((name) => VARIABLE_NAME_PATTERN.test(name)))
    throw unsupportedUseError(call);
  const firstLine = context.stdin?.slice(0, 1);
  simulation.budget.spend(contentLength(firstLine ?? []));
  const line = firstLine && contentChars(firstLine).filter(({ char }) => char !== '\n');
  const isValue = line !== undefined && ((line.length === 1 && hasUnknownChars(line)) || isSingleValue(line));
  let { state } = call;
  for (const name of names)
    state = simulation.withVariable(
      state,
      name,
      { value: isValue ? unknownWordPlaceholder() : unknownTextPlaceholder() },
      span,
    );
  return outcomeOfStatus(state, undefined);
};

const cdBuiltin: ShellCommandHandler = (call) => {
  const { args, state, simulation } = call;
  const [target] = args;
  if (!target || args.length > 1 || target.value.startsWith('-')) throw unsupportedUseError(call);
  const folder = simulation.resolvePath(state, target);
  const kind = simulation.entryKindAt(state, folder);
  if (kind === 'absent' || kind === 'text') throw commandWouldFailError(call.span);
  // Like a command that writes a file, `cd` is assumed to succeed unless the files say otherwise.
  return { stateOnSuccess: { ...state, workingDir: folder } };
};

/** `exit` and `return`. */
function exitOrReturn(call: ShellCommandCall, exit: ExitCollector | undefined): ShellCommandOutcome {
  const [status] = call.args;
  const isNumber = status !== undefined && /^\d{1,2}$/.test(status.value);
  if (!exit || call.args.length > 1 || (status && isFullyKnownWord(status) && !isNumber))
    throw unsupportedUseError(call);
  return call.simulation.recordEarlyExit(
    exit,
    outcomeOfStatus(call.state, isNumber ? Number(status.value) === 0 : undefined),
  );
}

/** `break` and `continue`. */
function breakOrContinue(call: ShellCommandCall, exit: ExitCollector | undefined): ShellCommandOutcome {
  if (!exit || call.args.length > 0) throw unsupportedUseError(call);
  return call.simulation.recordEarlyExit(exit, { stateOnSuccess: call.state });
}

const commandBuiltin: ShellCommandHandler = (call) => {
  if (call.args[0]?.value !== '-v') throw unsupportedUseError(call);
  return outcomeWithOutput(call, unknownTextPlaceholder(), undefined);
};

const succeed = ({ state }: { readonly state: ShellState }): ShellCommandOutcome => ({
  stateOnSuccess: state,
});

export const SHELL_BUILTINS: ReadonlyMap<string, ShellCommandHandler> = new Map<string, ShellCommandHandler>([
  [':', succeed],
  ['true', succeed],
  ['false', ({ state }) => ({ stateOnFailure: state })],
  ['echo', echoBuiltin],
  ['printf', printfBuiltin],
  ['test', testBuiltin],
  ['[', testBuiltin],
  ['set', setBuiltin],
  ['shift', shiftBuiltin],
  ['unset', unsetBuiltin],
  ['read', readBuiltin],
  ['cd', cdBuiltin],
  ['.', sourceBuiltin],
  ['source', sourceBuiltin],
  ['exit', (call) => exitOrReturn(call, call.context.shellExit)],
  ['return', (call) => exitOrReturn(call, call.context.functionExit)],
  ['break', (call) => breakOrContinue(call, call.context.loop?.break)],
  ['continue', (call) => breakOrContinue(call, call.context.loop?.continue)],
  ['command', commandBuiltin],
  [
    'umask',
    (call) => outcomeWithOutput(call, call.args.length > 0 ? [] : unknownTextPlaceholder(), undefined),
  ],
  ['ulimit', (call) => outcomeWithOutput(call, unknownTextPlaceholder(), undefined)],
]);
