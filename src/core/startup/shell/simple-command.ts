/** A command with its assignments and redirections: a function, a builtin or a program. */

import { toFileContent } from '../content';
import { spanOf, type TracedText, type Word, wordOf } from '../traced';
import {
  SCRIPT_LIMITS,
  tooComplexError,
  unsupportedCommandError,
  unsupportedSyntaxError,
  wouldFailError,
} from '../unknown';
import { unknownText } from '../unknown-text';
import { BUILTINS } from './builtins';
import { evaluateDoubleBrackets } from './conditions';
import { Expander, splitFields } from './expand';
import { evaluateProgram } from './launch';
import { type CommandCall, childContext, evaluateUntilReturn, type ShellContext, type ShellRun } from './run';
import { type CommandOutcome, commandOutcomeOf, mapOutcome, type ShellState } from './state';
import {
  type Assignment,
  assignmentOf,
  type ShellCommand,
  type ShellRedirection,
  type SimpleCommand,
} from './syntax';

/** Writing to these paths changes nothing that a server reads. */
const DISCARD_PATHS = /^\/(?:dev\/null|proc\/1\/fd\/[12])$/;

/** Opens the files of a command's redirections, which happens before the command runs. @throws Unknown */
export function applyRedirections(
  redirections: readonly ShellRedirection[],
  startState: ShellState,
  outerContext: ShellContext,
  run: ShellRun,
): { readonly state: ShellState; readonly context: ShellContext } {
  let state = startState;
  let context = outerContext;
  let inputPath: string | undefined;
  for (const { descriptor, operator, target } of redirections) {
    const span = spanOf(target.source);
    const expander = new Expander(state, context, run);
    const document = operator === '<<' ? expander.expandValue(target.parts) : undefined;
    const words = document || operator === '>&' ? [] : expander.expandFields(target);
    // Whether an assignment in here lasts depends on the shell.
    if (expander.state !== state || words.length > 1) throw unsupportedSyntaxError(operator, span);
    const stream = descriptor === 1 ? 'output' : 'errors';
    const [word] = words;
    if (document) context = { ...context, input: toFileContent(document) };
    else if (operator === '>&') {
      if (target.plainText !== '1' && target.plainText !== '2') throw unsupportedSyntaxError(operator, span);
      context = { ...context, [stream]: target.plainText === '1' ? context.output : context.errors };
    } else if (!word) throw wouldFailError(span);
    else if (operator === '<') {
      inputPath = run.resolvePath(state, word);
      context = { ...context, input: run.readFile(state, word) };
    } else {
      const path = run.resolvePath(state, word);
      if (path === '/dev/stdout' || path === '/dev/stderr') {
        // Opening them again would empty a file to which they lead.
        if ((path === '/dev/stdout' ? context.output : context.errors) !== undefined)
          throw unsupportedSyntaxError(path, span);
        context = { ...context, [stream]: undefined };
      } else if (DISCARD_PATHS.test(path)) context = { ...context, [stream]: undefined };
      else {
        state = openForWriting(word, operator === '>>', state, context, run);
        context = { ...context, [stream]: path, open: [...context.open, path] };
      }
    }
  }
  if (inputPath !== undefined && context.open.includes(inputPath))
    throw unsupportedSyntaxError('<', undefined);
  // Error messages are not known.
  if (context.errors !== undefined) state = run.print(state, context.errors, toFileContent(unknownText()));
  return { state, context };
}

function openForWriting(
  word: Word,
  appends: boolean,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): ShellState {
  const path = run.resolvePath(state, word);
  const existingKind = run.kindOf(state, path);
  if (existingKind === 'folder' || word.value.endsWith('/')) throw wouldFailError(word.outerSpan);
  const call = { name: '>', args: [], state, context, span: word.outerSpan, run };
  if (!appends || existingKind === 'absent') return run.writeFile(call, path, { kind: 'text', content: [] });
  return run.writeFile(call, path, { kind: 'text', content: run.readFile(state, word) });
}

/** @throws Unknown */
export function evaluateSimpleCommand(
  command: SimpleCommand,
  startState: ShellState,
  outerContext: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const { assignments, words: shellWords, redirections, span } = command;
  const expander = new Expander(startState, outerContext, run);
  const keyword = shellWords[0]?.plainText;
  if (keyword === 'export' || keyword === '[[') {
    const isPlain =
      assignments.length === 0 && redirections.length === 0 && !startState.functions.has(keyword);
    if (!isPlain || (keyword === '[[' && outerContext.dialect !== 'bash'))
      throw unsupportedSyntaxError(keyword, span);
    return keyword === 'export'
      ? evaluateExport(command, expander)
      : evaluateDoubleBrackets(command, expander);
  }
  const words = shellWords.flatMap((word) => expander.expandFields(word));
  const [program, ...args] = words;
  if (!program) {
    if (assignments.length > 0 && redirections.length > 0) throw unsupportedSyntaxError('>', span);
    for (const assignment of assignments) assign(assignment, expander, false, command);
    return commandOutcomeOf(
      applyRedirections(redirections, expander.state, outerContext, run).state,
      expander.lastSubstitutionSucceeds,
    );
  }
  const { state, context } = applyRedirections(redirections, expander.state, outerContext, run);
  const call: CommandCall = { name: program.value, args, state, context, span, run };
  if (program.chars.some(({ isUnknown }) => isUnknown)) throw unsupportedCommandError(span);
  const body = state.functions.get(call.name);
  const builtin = BUILTINS.get(call.name);
  if (body || builtin) {
    // Whether such assignments last depends on the shell, and so does whether a function can replace a builtin.
    if (assignments.length > 0 || (body && builtin))
      throw unsupportedSyntaxError(body ? '()' : call.name, span);
    return body ? callFunction(body, call) : (builtin?.(call) ?? {});
  }
  const prefixExpander = new Expander(state, context, run);
  for (const assignment of assignments) assign(assignment, prefixExpander, true, command);
  const programCall: CommandCall = { ...call, state: prefixExpander.state };
  const outcome =
    call.name === 'exec'
      ? replaceShell(args, programCall)
      : evaluateProgram(words, { ...programCall, context: childContext(context) });
  return mapOutcome(outcome, (after) =>
    assignments.length > 0 ? { ...after, variables: state.variables } : after,
  );
}

function assign(
  { name, appends, value }: Assignment,
  expander: Expander,
  isPrefix: boolean,
  { span }: SimpleCommand,
): void {
  const { variables } = expander.state;
  const added = expander.expandValue(value);
  const { state, run } = expander;
  if (isPrefix && state.variables !== variables) throw unsupportedSyntaxError('${', span);
  const chars: TracedText = appends ? (run.readVariable(state, name) ?? []).concat(added) : added;
  run.budget.spend(chars.length);
  const change = { value: chars, ...(isPrefix && { isExported: true }) };
  expander.state = run.withVariable(state, name, change, span);
}

function evaluateExport({ words, span }: SimpleCommand, expander: Expander): CommandOutcome {
  const { run, context } = expander;
  // All words are expanded before the first is assigned.
  const changes = words.slice(1).map((word) => {
    const assignment = assignmentOf(word);
    const name = assignment?.name ?? word.plainText ?? '';
    if (assignment?.appends || !/^[a-z_]\w*$/i.test(name)) throw unsupportedSyntaxError('export', span);
    if (!assignment) return { name, change: { isExported: true } };
    const pieces = expander.expandPieces(assignment.value);
    const hasTilde = pieces.some(
      ({ chars, kind }) => kind === 'bare' && chars.some(({ char }) => /[~{]/.test(char)),
    );
    // Before version 0.5.11, dash splits the value.
    if (context.dialect === 'sh' && splitFields(pieces).length > 1)
      throw unsupportedSyntaxError('export', span);
    const value = hasTilde ? unknownText(word.source) : pieces.flatMap(({ chars }) => chars);
    return { name, change: { value, isExported: true } };
  });
  if (changes.length === 0) throw unsupportedSyntaxError('export', span);
  let { state } = expander;
  for (const { name, change } of changes) state = run.withVariable(state, name, change, span);
  return { ok: state };
}

function callFunction(body: ShellCommand, { args, state, context, span, run }: CommandCall): CommandOutcome {
  if (context.depth >= SCRIPT_LIMITS.calls) throw tooComplexError(span);
  const calleeState: ShellState = { ...state, args: [state.args[0] ?? wordOf([]), ...args] };
  return mapOutcome(evaluateUntilReturn(body, calleeState, context, run), (after) => ({
    ...after,
    args: state.args,
  }));
}

function replaceShell(words: readonly Word[], call: CommandCall): CommandOutcome {
  if (words.length === 0 || words[0]?.value.startsWith('-'))
    throw unsupportedSyntaxError('exec', call.span ?? spanOf(words[0]?.chars ?? []));
  return call.run.leave(call.context.exit, evaluateProgram(words, call));
}
