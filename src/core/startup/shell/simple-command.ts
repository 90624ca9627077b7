/** A command with its assignments and redirections: a function, a builtin or a program. */

import { sourceSpanOf, type TracedText, type TracedWord, toTracedWord } from '../traced';
import {
  SCRIPT_LIMITS,
  scriptTooComplexError,
  unsupportedCommandError,
  unsupportedSyntaxError,
} from '../unknown';
import { unknownTextPlaceholder } from '../unknown-text';
import { SHELL_BUILTINS } from './builtins';
import { evaluateDoubleBrackets } from './conditions';
import { splitFields, WordExpander } from './expand';
import { evaluateProgram } from './launch';
import { applyRedirections } from './redirect';
import {
  childProcessContext,
  evaluateUntilReturn,
  type ShellCommandCall,
  type ShellContext,
  type ShellSimulation,
} from './shell-simulation';
import { mapOutcomeStates, outcomeOfStatus, type ShellCommandOutcome, type ShellState } from './state';
import {
  parseShellAssignment,
  type ShellAssignment,
  type ShellSyntaxNode,
  type SimpleCommand,
} from './syntax';

/** @throws UnknownStart */
export function evaluateSimpleCommand(
  command: SimpleCommand,
  startState: ShellState,
  outerContext: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const { assignments, words: shellWords, redirections, span } = command;
  const expander = new WordExpander(startState, outerContext, simulation);
  const keyword = shellWords[0]?.literalText;
  if (keyword === 'export' || keyword === '[[') {
    const isSupportedForm =
      assignments.length === 0 && redirections.length === 0 && !startState.functions.has(keyword);
    if (!isSupportedForm || (keyword === '[[' && outerContext.dialect !== 'bash'))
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
    return outcomeOfStatus(
      applyRedirections(redirections, expander.state, outerContext, simulation).state,
      expander.lastSubstitutionSucceeds,
    );
  }
  const { state, context } = applyRedirections(redirections, expander.state, outerContext, simulation);
  const call: ShellCommandCall = { name: program.value, args, state, context, span, simulation };
  if (program.chars.some(({ isUnknown }) => isUnknown)) throw unsupportedCommandError(span);
  const body = state.functions.get(call.name);
  const builtin = SHELL_BUILTINS.get(call.name);
  if (body || builtin) {
    // Whether such assignments last depends on the shell, and so does whether a function can replace a builtin.
    if (assignments.length > 0 || (body && builtin))
      throw unsupportedSyntaxError(body ? '()' : call.name, span);
    return body ? callFunction(body, call) : (builtin?.(call) ?? {});
  }
  const prefixExpander = new WordExpander(state, context, simulation);
  for (const assignment of assignments) assign(assignment, prefixExpander, true, command);
  const programCall: ShellCommandCall = { ...call, state: prefixExpander.state };
  const outcome =
    call.name === 'exec'
      ? evaluateExec(args, programCall)
      : evaluateProgram(words, { ...programCall, context: childProcessContext(context) });
  return mapOutcomeStates(outcome, (after) =>
    assignments.length > 0 ? { ...after, variables: state.variables } : after,
  );
}

function assign(
  { name, appends, value }: ShellAssignment,
  expander: WordExpander,
  isPrefix: boolean,
  { span }: SimpleCommand,
): void {
  const { variables } = expander.state;
  const assignedValue = expander.expandValue(value);
  const { state, simulation } = expander;
  if (isPrefix && state.variables !== variables) throw unsupportedSyntaxError('${', span);
  const chars: TracedText = appends
    ? (simulation.readVariable(state, name) ?? []).concat(assignedValue)
    : assignedValue;
  simulation.budget.spend(chars.length);
  const change = { value: chars, ...(isPrefix && { isExported: true }) };
  expander.state = simulation.withVariable(state, name, change, span);
}

function evaluateExport({ words, span }: SimpleCommand, expander: WordExpander): ShellCommandOutcome {
  const { simulation, context } = expander;
  // All words are expanded before the first is assigned.
  const changes = words.slice(1).map((word) => {
    const assignment = parseShellAssignment(word);
    const name = assignment?.name ?? word.literalText ?? '';
    if (assignment?.appends || !/^[a-z_]\w*$/i.test(name)) throw unsupportedSyntaxError('export', span);
    if (!assignment) return { name, change: { isExported: true } };
    const pieces = expander.expandPieces(assignment.value);
    const hasTilde = pieces.some(
      ({ chars, kind }) => kind === 'bare' && chars.some(({ char }) => /[~{]/.test(char)),
    );
    // Before version 0.5.11, dash splits the value.
    if (context.dialect === 'sh' && splitFields(pieces).length > 1)
      throw unsupportedSyntaxError('export', span);
    const value = hasTilde ? unknownTextPlaceholder(word.source) : pieces.flatMap(({ chars }) => chars);
    return { name, change: { value, isExported: true } };
  });
  if (changes.length === 0) throw unsupportedSyntaxError('export', span);
  let { state } = expander;
  for (const { name, change } of changes) state = simulation.withVariable(state, name, change, span);
  return { stateOnSuccess: state };
}

function callFunction(
  body: ShellSyntaxNode,
  { args, state, context, span, simulation }: ShellCommandCall,
): ShellCommandOutcome {
  if (context.callDepth >= SCRIPT_LIMITS.maxCallDepth) throw scriptTooComplexError(span);
  const calleeState: ShellState = { ...state, args: [state.args[0] ?? toTracedWord([]), ...args] };
  return mapOutcomeStates(evaluateUntilReturn(body, calleeState, context, simulation), (after) => ({
    ...after,
    args: state.args,
  }));
}

function evaluateExec(words: readonly TracedWord[], call: ShellCommandCall): ShellCommandOutcome {
  if (words.length === 0 || words[0]?.value.startsWith('-'))
    throw unsupportedSyntaxError('exec', call.span ?? sourceSpanOf(words[0]?.chars ?? []));
  return call.simulation.recordEarlyExit(call.context.shellExit, evaluateProgram(words, call));
}
