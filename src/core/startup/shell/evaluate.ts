/** Follows the control flow of a script. Nothing is run. */

import { text } from '../../model/text';
import { type TracedFileContent, toTracedFileContent } from '../content';
import { sourceSpanOf, type TracedText } from '../traced';
import { UnknownStartError, unsupportedSyntaxError } from '../unknown';
import {
  isFullyKnownWord,
  isSingleValue,
  unknownTextPlaceholder,
  unknownWordPlaceholder,
} from '../unknown-text';
import { matchesShellPattern } from './conditions';
import { WordExpander } from './expand';
import { applyRedirections } from './redirect';
import {
  childProcessContext,
  type ExitCollector,
  evaluateInChildProcess,
  type ShellCommandEvaluator,
  type ShellContext,
  type ShellSimulation,
} from './shell-simulation';
import { evaluateSimpleCommand } from './simple-command';
import { mapOutcomeStates, type ShellCommandOutcome, type ShellState } from './state';
import type { ShellSyntaxNode } from './syntax';

type CommandOfKind<Kind extends ShellSyntaxNode['kind']> = ShellSyntaxNode & { readonly kind: Kind };

/** @throws UnknownStart */
export const evaluateShellCommand: ShellCommandEvaluator = (command, state, outerContext, simulation) => {
  simulation.budget.spend(1);
  // Which of several commands reads the input is not followed.
  const context =
    command.kind === 'simple' || !outerContext.stdin ? outerContext : { ...outerContext, stdin: undefined };
  switch (command.kind) {
    case 'simple':
      return applyErrexit(evaluateSimpleCommand(command, state, context, simulation), context, simulation);
    case 'pipeline':
      return applyErrexit(
        evaluatePipeline(command.commands, state, context, simulation),
        context,
        simulation,
      );
    case 'subshell':
      return applyErrexit(evaluateSubshell(command.body, state, context, simulation), context, simulation);
    case 'list':
      return evaluateList(command.commands, state, context, simulation);
    case 'chain':
      return evaluateChain(command, state, context, simulation);
    case 'not': {
      const { stateOnSuccess: ok, stateOnFailure: failed } = evaluateShellCommand(
        command.body,
        state,
        asCondition(context),
        simulation,
      );
      return { stateOnSuccess: failed, stateOnFailure: ok };
    }
    case 'redirected': {
      const redirected = applyRedirections(command.redirections, state, context, simulation);
      return evaluateShellCommand(
        command.body,
        redirected.state,
        { ...redirected.context, stdin: undefined },
        simulation,
      );
    }
    case 'if': {
      const { stateOnSuccess: ok, stateOnFailure: failed } = evaluateShellCommand(
        command.condition,
        state,
        asCondition(context),
        simulation,
      );
      return simulation.stateMerger.mergeOutcomes(
        evaluateIfReached(ok, command.body, context, simulation),
        evaluateIfReached(failed, command.otherwise, context, simulation),
      );
    }
    case 'while':
      return evaluateWhile(command, state, context, simulation);
    case 'for':
      return evaluateFor(command, state, context, simulation);
    case 'case':
      return evaluateCase(command, state, context, simulation);
    case 'function':
      simulation.budget.spend(state.functions.size);
      return {
        stateOnSuccess: { ...state, functions: new Map(state.functions).set(command.name, command.body) },
      };
  }
};

const evaluateIfReached = (
  state: ShellState | undefined,
  command: ShellSyntaxNode,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome => (state ? evaluateShellCommand(command, state, context, simulation) : {});

const asCondition = (context: ShellContext): ShellContext => ({
  ...context,
  isCondition: true,
  isLastCommand: false,
});

/** Applies `set -e`. */
function applyErrexit(
  outcome: ShellCommandOutcome,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const { stateOnSuccess: ok, stateOnFailure: failed } = outcome;
  if (!failed || context.isCondition || failed.exitsOnError === false) return outcome;
  simulation.recordEarlyExit(context.shellExit, { stateOnFailure: failed });
  return failed.exitsOnError ? { stateOnSuccess: ok } : outcome;
}

function evaluateList(
  commands: readonly ShellSyntaxNode[],
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const nonFinalContext: ShellContext = { ...context, isLastCommand: false };
  let outcome: ShellCommandOutcome = { stateOnSuccess: state };
  for (const [i, command] of commands.entries()) {
    const next = simulation.stateMerger.mergeOkAndFailed(outcome);
    if (!next) break;
    outcome = evaluateShellCommand(
      command,
      next,
      i === commands.length - 1 ? context : nonFinalContext,
      simulation,
    );
  }
  return outcome;
}

function evaluateChain(
  { first, rest }: CommandOfKind<'chain'>,
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  let outcome = evaluateShellCommand(first, state, asCondition(context), simulation);
  for (const [i, { after, command }] of rest.entries()) {
    const skippedOutcome: ShellCommandOutcome =
      after === 'ok'
        ? { stateOnFailure: outcome.stateOnFailure }
        : { stateOnSuccess: outcome.stateOnSuccess };
    const commandOutcome = evaluateIfReached(
      after === 'ok' ? outcome.stateOnSuccess : outcome.stateOnFailure,
      command,
      i === rest.length - 1 ? context : asCondition(context),
      simulation,
    );
    outcome = simulation.stateMerger.mergeOutcomes(commandOutcome, skippedOutcome);
  }
  return outcome;
}

const evaluateSubshell = (
  body: ShellSyntaxNode,
  state: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome =>
  evaluateInChildProcess(body, state, { ...childProcessContext(context), isLastCommand: true }, simulation);

/** The commands of a pipeline run at the same time, so none may write a file that another one uses. */
function evaluatePipeline(
  commands: readonly ShellSyntaxNode[],
  start: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const isWrittenByPath = new Map<string, boolean>();
  let outcome: ShellCommandOutcome = { stateOnSuccess: start };
  let input: TracedFileContent | undefined;
  let mayHaveFailed = false;
  for (const [i, command] of commands.entries()) {
    const state = simulation.stateMerger.mergeOkAndFailed(outcome);
    if (!state) return {};
    const pipe = i < commands.length - 1 ? simulation.openPipe(state, 'pipe') : undefined;
    const firstAccess = simulation.fileAccesses.length;
    const commandContext: ShellContext = {
      ...context,
      stdin: input,
      stdoutPath: pipe?.name ?? context.stdoutPath,
      isInPipeline: true,
    };
    outcome = evaluateSubshell(command, pipe?.state ?? state, commandContext, simulation);
    const accesses = simulation.fileAccesses.slice(firstAccess);
    simulation.budget.spend(accesses.length);
    if (
      accesses.some(
        ({ path, isWrite }) => isWrittenByPath.has(path) && (isWrite || isWrittenByPath.get(path)),
      )
    )
      throw new UnknownStartError(
        text('the commands of a pipeline read and write the same file'),
        spanIn(command),
      );
    for (const { path, isWrite } of accesses)
      isWrittenByPath.set(path, isWrite || isWrittenByPath.get(path) === true);
    if (!pipe) break;
    // A command also fails if the next one stops reading.
    mayHaveFailed = state.mayHavePipefail;
    const pipedOutput = simulation.stateMerger.mergeOkAndFailed(outcome)?.changedFiles.get(pipe.name);
    input =
      pipedOutput?.kind === 'text' ? pipedOutput.content : toTracedFileContent(unknownTextPlaceholder());
    outcome = mapOutcomeStates(outcome, (after) => simulation.withFile(after, pipe.name, undefined));
  }
  return mayHaveFailed
    ? {
        stateOnSuccess: outcome.stateOnSuccess,
        stateOnFailure: simulation.stateMerger.mergeOkAndFailed(outcome),
      }
    : outcome;
}

const spanIn = (command: ShellSyntaxNode) => (command.kind === 'simple' ? command.span : undefined);

/**
 * One iteration of a loop.
 * @returns the outcome with which the next iteration begins
 */
function evaluateIteration(
  body: ShellSyntaxNode,
  state: ShellState | undefined,
  context: ShellContext,
  simulation: ShellSimulation,
  breakExit: ExitCollector,
): ShellCommandOutcome {
  const continueExit: ExitCollector = { outcome: {} };
  const bodyContext: ShellContext = {
    ...context,
    isLastCommand: false,
    loop: { break: breakExit, continue: continueExit },
  };
  const outcome = evaluateIfReached(state, body, bodyContext, simulation);
  return simulation.stateMerger.mergeOutcomes(outcome, continueExit.outcome);
}

/**
 * Repeats an iteration until it leads to nothing new. The first is kept apart, since variables are often empty before
 * it.
 */
function iterateToFixpoint(
  start: ShellState,
  simulation: ShellSimulation,
  iterate: (state: ShellState) => ShellState | undefined,
): void {
  let state = iterate(start);
  while (state) {
    const merged = simulation.stateMerger.mergeStates(state, iterate(state));
    state = merged === state ? undefined : merged;
  }
}

function evaluateWhile(
  { condition, body }: CommandOfKind<'while'>,
  start: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const breakExit: ExitCollector = { outcome: {} };
  let mayFail = false;
  iterateToFixpoint(start, simulation, (state) => {
    const conditionOutcome = evaluateShellCommand(
      condition,
      state,
      { ...asCondition(context), loop: undefined },
      simulation,
    );
    // The status of a loop is that of its last iteration.
    simulation.recordEarlyExit(breakExit, {
      stateOnSuccess: conditionOutcome.stateOnFailure,
      stateOnFailure: mayFail ? conditionOutcome.stateOnFailure : undefined,
    });
    const outcome = evaluateIteration(body, conditionOutcome.stateOnSuccess, context, simulation, breakExit);
    mayFail ||= outcome.stateOnFailure !== undefined;
    return simulation.stateMerger.mergeOkAndFailed(outcome);
  });
  return mayFail
    ? {
        stateOnSuccess: breakExit.outcome.stateOnSuccess,
        stateOnFailure: simulation.stateMerger.mergeOkAndFailed(breakExit.outcome),
      }
    : breakExit.outcome;
}

function evaluateFor(
  { name, words, body }: CommandOfKind<'for'>,
  start: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const expander = new WordExpander(start, context, simulation);
  const values = words.flatMap((word) => expander.expandFields(word));
  const span = sourceSpanOf(words[0]?.source ?? []);
  const breakExit: ExitCollector = { outcome: {} };
  let outcome: ShellCommandOutcome = { stateOnSuccess: expander.state };
  const iterateWith = (value: TracedText, state: ShellState | undefined): ShellCommandOutcome =>
    evaluateIteration(
      body,
      state && simulation.withVariable(state, name, { value }, span),
      context,
      simulation,
      breakExit,
    );
  if (values.every(isFullyKnownWord)) {
    for (const { chars } of values)
      outcome = iterateWith(chars, simulation.stateMerger.mergeOkAndFailed(outcome));
    return simulation.stateMerger.mergeOutcomes(outcome, breakExit.outcome);
  }
  const value = values.every(({ chars }) => isSingleValue(chars))
    ? unknownWordPlaceholder()
    : unknownTextPlaceholder();
  iterateToFixpoint(expander.state, simulation, (state) => {
    const iterationOutcome = iterateWith(value, state);
    outcome = simulation.stateMerger.mergeOutcomes(outcome, iterationOutcome);
    return simulation.stateMerger.mergeOkAndFailed(iterationOutcome);
  });
  return simulation.stateMerger.mergeOutcomes(outcome, breakExit.outcome);
}

function evaluateCase(
  { word, branches }: CommandOfKind<'case'>,
  start: ShellState,
  context: ShellContext,
  simulation: ShellSimulation,
): ShellCommandOutcome {
  const expander = new WordExpander(start, context, simulation);
  const value = expander.expandValue(word.parts);
  const { state } = expander;
  let outcome: ShellCommandOutcome = {};
  for (const { patterns, body } of branches) {
    const results = patterns.map(({ parts }) => matchesShellPattern(value, expander.expandPieces(parts)));
    simulation.budget.spend(value.length * patterns.length);
    if (expander.state !== state) throw unsupportedSyntaxError('case', sourceSpanOf(word.source));
    if (results.every((result) => result === false)) continue;
    outcome = simulation.stateMerger.mergeOutcomes(
      outcome,
      evaluateShellCommand(body, state, context, simulation),
    );
    if (results.includes(true)) return outcome;
  }
  return simulation.stateMerger.mergeOutcomes(outcome, { stateOnSuccess: state });
}
