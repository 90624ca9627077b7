/** Follows the control flow of a script. Nothing is run. */

import { text } from '../../model/text';
import { type FileContent, toFileContent } from '../content';
import { spanOf, type TracedText } from '../traced';
import { UnknownStart, unsupportedSyntaxError } from '../unknown';
import { isKnownWord, isSingleValue, unknownText, unknownValue } from '../unknown-text';
import { matchesPattern } from './conditions';
import { Expander } from './expand';
import { applyRedirections } from './redirect';
import {
  childContext,
  type Evaluate,
  type ExitCollector,
  evaluateInChildProcess,
  type ShellContext,
  type ShellRun,
} from './run';
import { evaluateSimpleCommand } from './simple-command';
import { type CommandOutcome, mapOutcome, type ShellState } from './state';
import type { ShellCommand } from './syntax';

type CommandOfKind<Kind extends ShellCommand['kind']> = ShellCommand & { readonly kind: Kind };

/** @throws UnknownStart */
export const evaluate: Evaluate = (command, state, outerContext, run) => {
  run.budget.spend(1);
  // Which of several commands reads the input is not followed.
  const context =
    command.kind === 'simple' || !outerContext.input ? outerContext : { ...outerContext, input: undefined };
  switch (command.kind) {
    case 'simple':
      return applyErrexit(evaluateSimpleCommand(command, state, context, run), context, run);
    case 'pipeline':
      return applyErrexit(evaluatePipeline(command.commands, state, context, run), context, run);
    case 'subshell':
      return applyErrexit(evaluateSubshell(command.body, state, context, run), context, run);
    case 'list':
      return evaluateList(command.commands, state, context, run);
    case 'chain':
      return evaluateChain(command, state, context, run);
    case 'not': {
      const { ok, failed } = evaluate(command.body, state, asCondition(context), run);
      return { ok: failed, failed: ok };
    }
    case 'redirected': {
      const inner = applyRedirections(command.redirections, state, context, run);
      return evaluate(command.body, inner.state, { ...inner.context, input: undefined }, run);
    }
    case 'if': {
      const { ok, failed } = evaluate(command.condition, state, asCondition(context), run);
      return run.merge.outcomes(
        evaluateIfReached(ok, command.body, context, run),
        evaluateIfReached(failed, command.otherwise, context, run),
      );
    }
    case 'while':
      return evaluateWhile(command, state, context, run);
    case 'for':
      return evaluateFor(command, state, context, run);
    case 'case':
      return evaluateCase(command, state, context, run);
    case 'function':
      run.budget.spend(state.functions.size);
      return { ok: { ...state, functions: new Map(state.functions).set(command.name, command.body) } };
  }
};

const evaluateIfReached = (
  state: ShellState | undefined,
  command: ShellCommand,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome => (state ? evaluate(command, state, context, run) : {});

const asCondition = (context: ShellContext): ShellContext => ({
  ...context,
  isCondition: true,
  isLast: false,
});

/** Applies `set -e`. */
function applyErrexit(outcome: CommandOutcome, context: ShellContext, run: ShellRun): CommandOutcome {
  const { ok, failed } = outcome;
  if (!failed || context.isCondition || failed.exitsOnError === false) return outcome;
  run.leave(context.exit, { failed });
  return failed.exitsOnError ? { ok } : outcome;
}

function evaluateList(
  commands: readonly ShellCommand[],
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const nonFinalContext: ShellContext = { ...context, isLast: false };
  let outcome: CommandOutcome = { ok: state };
  for (const [i, command] of commands.entries()) {
    const next = run.merge.okOrFailed(outcome);
    if (!next) break;
    outcome = evaluate(command, next, i === commands.length - 1 ? context : nonFinalContext, run);
  }
  return outcome;
}

function evaluateChain(
  { first, rest }: CommandOfKind<'chain'>,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  let outcome = evaluate(first, state, asCondition(context), run);
  for (const [i, { after, command }] of rest.entries()) {
    const skippedOutcome: CommandOutcome = after === 'ok' ? { failed: outcome.failed } : { ok: outcome.ok };
    const commandOutcome = evaluateIfReached(
      outcome[after],
      command,
      i === rest.length - 1 ? context : asCondition(context),
      run,
    );
    outcome = run.merge.outcomes(commandOutcome, skippedOutcome);
  }
  return outcome;
}

const evaluateSubshell = (
  body: ShellCommand,
  state: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome => evaluateInChildProcess(body, state, { ...childContext(context), isLast: true }, run);

/** The commands of a pipeline run at the same time, so none may write a file that another one uses. */
function evaluatePipeline(
  commands: readonly ShellCommand[],
  start: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const isWrittenByPath = new Map<string, boolean>();
  let outcome: CommandOutcome = { ok: start };
  let input: FileContent | undefined;
  let mayHaveFailed = false;
  for (const [i, command] of commands.entries()) {
    const state = run.merge.okOrFailed(outcome);
    if (!state) return {};
    const pipe = i < commands.length - 1 ? run.openPipe(state, 'pipe') : undefined;
    const firstAccess = run.fileAccesses.length;
    const commandContext: ShellContext = {
      ...context,
      input,
      output: pipe?.name ?? context.output,
      isInPipeline: true,
    };
    outcome = evaluateSubshell(command, pipe?.state ?? state, commandContext, run);
    const accesses = run.fileAccesses.slice(firstAccess);
    run.budget.spend(accesses.length);
    if (
      accesses.some(
        ({ path, isWrite }) => isWrittenByPath.has(path) && (isWrite || isWrittenByPath.get(path)),
      )
    )
      throw new UnknownStart(
        text('the commands of a pipeline read and write the same file'),
        spanIn(command),
      );
    for (const { path, isWrite } of accesses)
      isWrittenByPath.set(path, isWrite || isWrittenByPath.get(path) === true);
    if (!pipe) break;
    // A command also fails if the next one stops reading.
    mayHaveFailed = state.mayHavePipefail;
    const printed = run.merge.okOrFailed(outcome)?.files.get(pipe.name);
    input = printed?.kind === 'text' ? printed.content : toFileContent(unknownText());
    outcome = mapOutcome(outcome, (after) => run.withFile(after, pipe.name, undefined));
  }
  return mayHaveFailed ? { ok: outcome.ok, failed: run.merge.okOrFailed(outcome) } : outcome;
}

const spanIn = (command: ShellCommand) => (command.kind === 'simple' ? command.span : undefined);

/**
 * One iteration of a loop.
 * @returns the outcome with which the next iteration begins
 */
function evaluateIteration(
  body: ShellCommand,
  state: ShellState | undefined,
  context: ShellContext,
  run: ShellRun,
  breakExit: ExitCollector,
): CommandOutcome {
  const continueExit: ExitCollector = { outcome: {} };
  const inner: ShellContext = {
    ...context,
    isLast: false,
    loop: { break: breakExit, continue: continueExit },
  };
  const outcome = evaluateIfReached(state, body, inner, run);
  return run.merge.outcomes(outcome, continueExit.outcome);
}

/**
 * Repeats an iteration until it leads to nothing new. The first is kept apart, since variables are often empty before
 * it.
 */
function iterateToFixpoint(
  start: ShellState,
  run: ShellRun,
  iterate: (state: ShellState) => ShellState | undefined,
): void {
  let state = iterate(start);
  while (state) {
    const merged = run.merge.states(state, iterate(state));
    state = merged === state ? undefined : merged;
  }
}

function evaluateWhile(
  { condition, body }: CommandOfKind<'while'>,
  start: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const breakExit: ExitCollector = { outcome: {} };
  let mayFail = false;
  iterateToFixpoint(start, run, (state) => {
    const conditionOutcome = evaluate(condition, state, { ...asCondition(context), loop: undefined }, run);
    // The status of a loop is that of its last iteration.
    run.leave(breakExit, {
      ok: conditionOutcome.failed,
      failed: mayFail ? conditionOutcome.failed : undefined,
    });
    const outcome = evaluateIteration(body, conditionOutcome.ok, context, run, breakExit);
    mayFail ||= outcome.failed !== undefined;
    return run.merge.okOrFailed(outcome);
  });
  return mayFail
    ? { ok: breakExit.outcome.ok, failed: run.merge.okOrFailed(breakExit.outcome) }
    : breakExit.outcome;
}

function evaluateFor(
  { name, words, body }: CommandOfKind<'for'>,
  start: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const expander = new Expander(start, context, run);
  const values = words.flatMap((word) => expander.expandFields(word));
  const span = spanOf(words[0]?.source ?? []);
  const breakExit: ExitCollector = { outcome: {} };
  let outcome: CommandOutcome = { ok: expander.state };
  const iterateWith = (value: TracedText, state: ShellState | undefined): CommandOutcome =>
    evaluateIteration(body, state && run.withVariable(state, name, { value }, span), context, run, breakExit);
  if (values.every(isKnownWord)) {
    for (const { chars } of values) outcome = iterateWith(chars, run.merge.okOrFailed(outcome));
    return run.merge.outcomes(outcome, breakExit.outcome);
  }
  const value = values.every(({ chars }) => isSingleValue(chars)) ? unknownValue() : unknownText();
  iterateToFixpoint(expander.state, run, (state) => {
    const iterationOutcome = iterateWith(value, state);
    outcome = run.merge.outcomes(outcome, iterationOutcome);
    return run.merge.okOrFailed(iterationOutcome);
  });
  return run.merge.outcomes(outcome, breakExit.outcome);
}

function evaluateCase(
  { word, branches }: CommandOfKind<'case'>,
  start: ShellState,
  context: ShellContext,
  run: ShellRun,
): CommandOutcome {
  const expander = new Expander(start, context, run);
  const value = expander.expandValue(word.parts);
  const { state } = expander;
  let outcome: CommandOutcome = {};
  for (const { patterns, body } of branches) {
    const results = patterns.map(({ parts }) => matchesPattern(value, expander.expandPieces(parts)));
    run.budget.spend(value.length * patterns.length);
    if (expander.state !== state) throw unsupportedSyntaxError('case', spanOf(word.source));
    if (results.every((result) => result === false)) continue;
    outcome = run.merge.outcomes(outcome, evaluate(body, state, context, run));
    if (results.includes(true)) return outcome;
  }
  return run.merge.outcomes(outcome, { ok: state });
}
