/** The commands that a shell carries out itself. */
import { charsOf, lengthOf } from '../content';
import { unlistedSyntax, wouldFail } from '../unknown';
import { hasUnknown, isKnown, isOneValue, unknownText, unknownValue } from '../unknown-text';
import { test } from './conditions';
import { sourceScript } from './launch';
import { withOptions } from './options';
import { echo, printf } from './printing';
import { type Call, type Exit, type Handler, printing } from './run';
import { type Outcome, outcomeOf, type State } from './state';

const unlisted = ({ name, span }: Call) => unlistedSyntax(name, span);

const NAME = /^[a-z_]\w*$/i;

const set: Handler = (call) => {
  const found = withOptions(call.args, call.state, call.context.dialect);
  if (!found || call.args.length === 0) throw unlisted(call);
  const { state, rest, hasEnd } = found;
  if (!hasEnd && rest.length === 0) return { ok: state };
  if (!hasEnd && !rest.slice(0, 1).every(isKnown)) throw unlisted(call);
  return { ok: { ...state, args: [...state.args.slice(0, 1), ...rest] } };
};

const shift: Handler = (call) => {
  const { args, state } = call;
  const count = args[0]?.value ?? '1';
  if (args.length > 1 || !/^\d$/.test(count) || !state.args.slice(1).every(isKnown)) throw unlisted(call);
  if (Number(count) >= state.args.length) throw wouldFail(call.span);
  return { ok: { ...state, args: state.args.toSpliced(1, Number(count)) } };
};

const unset: Handler = (call) => {
  let { state } = call;
  for (const { value } of call.args) {
    // bash would remove a function of that name.
    if (!NAME.test(value) || state.functions.has(value)) throw unlisted(call);
    state = call.run.withVariable(state, value, undefined, call.span);
  }
  return { ok: state };
};

const read: Handler = (call) => {
  const { args, context, run, span } = call;
  const names = args.slice(args[0]?.value === '-r' ? 1 : 0).map(({ value }) => value);
  if (names.length === 0 || !names.every((name) => NAME.test(name))) throw unlisted(call);
  const first = context.input?.slice(0, 1);
  run.budget.spend(lengthOf(first ?? []));
  const line = first && charsOf(first).filter(({ char }) => char !== '\n');
  const isValue = line !== undefined && ((line.length === 1 && hasUnknown(line)) || isOneValue(line));
  let { state } = call;
  for (const name of names)
    state = run.withVariable(state, name, { value: isValue ? unknownValue() : unknownText() }, span);
  return outcomeOf(state, undefined);
};

const cd: Handler = (call) => {
  const { args, state, run } = call;
  const [target] = args;
  if (!target || args.length > 1 || target.value.startsWith('-')) throw unlisted(call);
  const folder = run.path(state, target);
  const kind = run.kindOf(state, folder);
  if (kind === 'absent' || kind === 'text') throw wouldFail(call.span);
  // Like a command that writes a file, it is taken to succeed unless the files say otherwise.
  return { ok: { ...state, folder } };
};

/** `exit` and `return`. */
function leaving(call: Call, exit: Exit | undefined): Outcome {
  const [status] = call.args;
  const isNumber = status !== undefined && /^\d{1,2}$/.test(status.value);
  if (!exit || call.args.length > 1 || (status && isKnown(status) && !isNumber)) throw unlisted(call);
  return call.run.leave(exit, outcomeOf(call.state, isNumber ? Number(status.value) === 0 : undefined));
}

/** `break` and `continue`. */
function jumping(call: Call, exit: Exit | undefined): Outcome {
  if (!exit || call.args.length > 0) throw unlisted(call);
  return call.run.leave(exit, { ok: call.state });
}

const lookUpProgram: Handler = (call) => {
  if (call.args[0]?.value !== '-v') throw unlisted(call);
  return printing(call, unknownText(), undefined);
};

const succeeding = ({ state }: { readonly state: State }): Outcome => ({ ok: state });

export const BUILTINS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  [':', succeeding],
  ['true', succeeding],
  ['false', ({ state }) => ({ failed: state })],
  ['echo', echo],
  ['printf', printf],
  ['test', test],
  ['[', test],
  ['set', set],
  ['shift', shift],
  ['unset', unset],
  ['read', read],
  ['cd', cd],
  ['.', sourceScript],
  ['source', sourceScript],
  ['exit', (call) => leaving(call, call.context.exit)],
  ['return', (call) => leaving(call, call.context.function)],
  ['break', (call) => jumping(call, call.context.loop?.break)],
  ['continue', (call) => jumping(call, call.context.loop?.continue)],
  ['command', lookUpProgram],
  ['umask', (call) => printing(call, call.args.length > 0 ? [] : unknownText(), undefined)],
  ['ulimit', (call) => printing(call, unknownText(), undefined)],
]);
