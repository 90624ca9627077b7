/** A command with its assignments and redirections: a function, a builtin or a program. */
import { spanOf, type Traced, unknownText, type Word, wordOf } from '../traced';
import { LIMITS, tooComplex, unlistedCommand, unlistedSyntax } from '../unknown';
import { BUILTINS } from './builtins';
import { doubleBrackets } from './conditions';
import { Expander, splitFields } from './expand';
import { runProgram } from './launch';
import { redirected } from './redirect';
import { type Call, type Context, inChild, type Run, untilReturn } from './run';
import { mapOutcome, type Outcome, outcomeOf, type State } from './state';
import { type Assignment, assignmentOf, type Command, type Simple } from './syntax';

/** @throws Unknown */
export function simpleCommand(command: Simple, start: State, outer: Context, run: Run): Outcome {
  const { assignments, words: written, redirections, span } = command;
  const expander = new Expander(start, outer, run);
  const keyword = written[0]?.plain;
  if (keyword === 'export' || keyword === '[[') {
    const isPlain = assignments.length === 0 && redirections.length === 0 && !start.functions.has(keyword);
    if (!isPlain || (keyword === '[[' && outer.dialect !== 'bash')) throw unlistedSyntax(keyword, span);
    return keyword === 'export' ? exporting(command, expander) : doubleBrackets(command, expander);
  }
  const words = written.flatMap((word) => expander.fields(word));
  const [first, ...args] = words;
  if (!first) {
    if (assignments.length > 0 && redirections.length > 0) throw unlistedSyntax('>', span);
    for (const assignment of assignments) assign(assignment, expander, false, command);
    return outcomeOf(redirected(redirections, expander.state, outer, run).state, expander.succeeds);
  }
  const { state, context } = redirected(redirections, expander.state, outer, run);
  const call: Call = { name: first.value, args, state, context, span, run };
  if (first.chars.some(({ isUnknown }) => isUnknown)) throw unlistedCommand(span);
  const body = state.functions.get(call.name);
  const builtin = BUILTINS.get(call.name);
  if (body || builtin) {
    // Whether such assignments last depends on the shell, and so does whether a function can replace a builtin.
    if (assignments.length > 0 || (body && builtin)) throw unlistedSyntax(body ? '()' : call.name, span);
    return body ? callFunction(body, call) : (builtin?.(call) ?? {});
  }
  const prefixed = new Expander(state, context, run);
  for (const assignment of assignments) assign(assignment, prefixed, true, command);
  const own: Call = { ...call, state: prefixed.state };
  const outcome =
    call.name === 'exec' ? replaceShell(args, own) : runProgram(words, { ...own, context: inChild(context) });
  return mapOutcome(outcome, (after) =>
    assignments.length > 0 ? { ...after, variables: state.variables } : after,
  );
}

function assign(
  { name, appends, value }: Assignment,
  expander: Expander,
  isPrefix: boolean,
  { span }: Simple,
): void {
  const { variables } = expander.state;
  const added = expander.value(value);
  const { state, run } = expander;
  if (isPrefix && state.variables !== variables) throw unlistedSyntax('${', span);
  const chars: Traced = appends ? (run.variable(state, name) ?? []).concat(added) : added;
  run.budget.spend(chars.length);
  const change = { value: chars, ...(isPrefix && { isExported: true }) };
  expander.state = run.withVariable(state, name, change, span);
}

function exporting({ words, span }: Simple, expander: Expander): Outcome {
  const { run, context } = expander;
  // All words are expanded before the first is assigned.
  const changes = words.slice(1).map((word) => {
    const assignment = assignmentOf(word);
    const name = assignment?.name ?? word.plain ?? '';
    if (assignment?.appends || !/^[a-z_]\w*$/i.test(name)) throw unlistedSyntax('export', span);
    if (!assignment) return { name, change: { isExported: true } };
    const pieces = expander.pieces(assignment.value);
    const hasTilde = pieces.some(
      ({ chars, kind }) => kind === 'bare' && chars.some(({ char }) => /[~{]/.test(char)),
    );
    // Before version 0.5.11, dash splits the value.
    if (context.dialect === 'sh' && splitFields(pieces).length > 1) throw unlistedSyntax('export', span);
    const value = hasTilde ? unknownText(word.source) : pieces.flatMap(({ chars }) => chars);
    return { name, change: { value, isExported: true } };
  });
  if (changes.length === 0) throw unlistedSyntax('export', span);
  let { state } = expander;
  for (const { name, change } of changes) state = run.withVariable(state, name, change, span);
  return { ok: state };
}

function callFunction(body: Command, { args, state, context, span, run }: Call): Outcome {
  if (context.depth >= LIMITS.calls) throw tooComplex(span);
  const called: State = { ...state, args: [state.args[0] ?? wordOf([]), ...args] };
  return mapOutcome(untilReturn(body, called, context, run), (after) => ({ ...after, args: state.args }));
}

function replaceShell(words: readonly Word[], call: Call): Outcome {
  if (words.length === 0 || words[0]?.value.startsWith('-'))
    throw unlistedSyntax('exec', call.span ?? spanOf(words[0]?.chars ?? []));
  return call.run.leave(call.context.exit, runProgram(words, call));
}
