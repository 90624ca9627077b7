/** A command with its assignments and redirections: a function, a builtin or a program. */

import { contentOf } from '../content';
import { spanOf, type Traced, type Word, wordOf } from '../traced';
import { LIMITS, tooComplex, unlistedCommand, unlistedSyntax, wouldFail } from '../unknown';
import { unknownText } from '../unknown-text';
import { BUILTINS } from './builtins';
import { doubleBrackets } from './conditions';
import { Expander, splitFields } from './expand';
import { runProgram } from './launch';
import { type Call, type Context, inChild, type Run, untilReturn } from './run';
import { mapOutcome, type Outcome, outcomeOf, type State } from './state';
import { type Assignment, assignmentOf, type Command, type Redirection, type Simple } from './syntax';

/** Writing to these changes nothing that a server reads. */
const NOWHERE = /^\/(?:dev\/null|proc\/1\/fd\/[12])$/;

/** Opens the files of a command's redirections, which happens before the command runs. @throws Unknown */
export function redirected(
  redirections: readonly Redirection[],
  start: State,
  outer: Context,
  run: Run,
): { readonly state: State; readonly context: Context } {
  let state = start;
  let context = outer;
  let inputPath: string | undefined;
  for (const { descriptor, operator, target } of redirections) {
    const span = spanOf(target.source);
    const expander = new Expander(state, context, run);
    const document = operator === '<<' ? expander.value(target.parts) : undefined;
    const words = document || operator === '>&' ? [] : expander.fields(target);
    // Whether an assignment in here lasts depends on the shell.
    if (expander.state !== state || words.length > 1) throw unlistedSyntax(operator, span);
    const stream = descriptor === 1 ? 'output' : 'errors';
    const [word] = words;
    if (document) context = { ...context, input: contentOf(document) };
    else if (operator === '>&') {
      if (target.plain !== '1' && target.plain !== '2') throw unlistedSyntax(operator, span);
      context = { ...context, [stream]: target.plain === '1' ? context.output : context.errors };
    } else if (!word) throw wouldFail(span);
    else if (operator === '<') {
      inputPath = run.path(state, word);
      context = { ...context, input: run.read(state, word) };
    } else {
      const path = run.path(state, word);
      if (path === '/dev/stdout' || path === '/dev/stderr') {
        // Opening them again would empty a file to which they lead.
        if ((path === '/dev/stdout' ? context.output : context.errors) !== undefined)
          throw unlistedSyntax(path, span);
        context = { ...context, [stream]: undefined };
      } else if (NOWHERE.test(path)) context = { ...context, [stream]: undefined };
      else {
        state = opened(word, operator === '>>', state, context, run);
        context = { ...context, [stream]: path, open: [...context.open, path] };
      }
    }
  }
  if (inputPath !== undefined && context.open.includes(inputPath)) throw unlistedSyntax('<', undefined);
  // Error messages are not known.
  if (context.errors !== undefined) state = run.print(state, context.errors, contentOf(unknownText()));
  return { state, context };
}

function opened(word: Word, appends: boolean, state: State, context: Context, run: Run): State {
  const path = run.path(state, word);
  const old = run.kindOf(state, path);
  if (old === 'folder' || word.value.endsWith('/')) throw wouldFail(word.outer);
  const call = { name: '>', args: [], state, context, span: word.outer, run };
  if (!appends || old === 'absent') return run.write(call, path, { kind: 'text', content: [] });
  return run.write(call, path, { kind: 'text', content: run.read(state, word) });
}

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
