/** A command with its assignments and redirections: a function, a builtin or a program. */

import { spanOf, type TracedText, type Word, wordOf } from '../traced';
import { SCRIPT_LIMITS, tooComplexError, unsupportedCommandError, unsupportedSyntaxError } from '../unknown';
import { unknownText } from '../unknown-text';
import { BUILTINS } from './builtins';
import { evaluateDoubleBrackets } from './conditions';
import { Expander, splitFields } from './expand';
import { evaluateProgram } from './launch';
import { applyRedirections } from './redirect';
import { type CommandCall, childContext, evaluateUntilReturn, type ShellContext, type ShellRun } from './run';
import { type CommandOutcome, commandOutcomeOf, mapOutcome, type ShellState } from './state';
import { type Assignment, assignmentOf, type ShellCommand, type SimpleCommand } from './syntax';

/** @throws UnknownStart */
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
