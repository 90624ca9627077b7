/** Follows the control flow of a script. Nothing is run. */

import { text } from '../../model/text';
import { type Content, contentOf } from '../content';
import { spanOf, type Traced } from '../traced';
import { Unknown, unlistedSyntax } from '../unknown';
import { isKnown, isOneValue, unknownText, unknownValue } from '../unknown-text';
import { matches } from './conditions';
import { Expander } from './expand';
import { type Context, type Evaluate, type Exit, inChild, inProcess, type Run } from './run';
import { redirected, simpleCommand } from './simple-command';
import { mapOutcome, type Outcome, type State } from './state';
import type { Command } from './syntax';

type Of<Kind extends Command['kind']> = Command & { readonly kind: Kind };

/** @throws Unknown */
export const evaluate: Evaluate = (command, state, given, run) => {
  run.budget.spend(1);
  // Which of several commands reads the input is not followed.
  const context = command.kind === 'simple' || !given.input ? given : { ...given, input: undefined };
  switch (command.kind) {
    case 'simple':
      return checked(simpleCommand(command, state, context, run), context, run);
    case 'pipeline':
      return checked(pipeline(command.commands, state, context, run), context, run);
    case 'subshell':
      return checked(subshell(command.body, state, context, run), context, run);
    case 'list':
      return list(command.commands, state, context, run);
    case 'chain':
      return chain(command, state, context, run);
    case 'not': {
      const { ok, failed } = evaluate(command.body, state, asCondition(context), run);
      return { ok: failed, failed: ok };
    }
    case 'redirected': {
      const inner = redirected(command.redirections, state, context, run);
      return evaluate(command.body, inner.state, { ...inner.context, input: undefined }, run);
    }
    case 'if': {
      const { ok, failed } = evaluate(command.condition, state, asCondition(context), run);
      return run.merge.outcomes(
        from(ok, command.body, context, run),
        from(failed, command.otherwise, context, run),
      );
    }
    case 'while':
      return whileLoop(command, state, context, run);
    case 'for':
      return forLoop(command, state, context, run);
    case 'case':
      return caseOf(command, state, context, run);
    case 'function':
      run.budget.spend(state.functions.size);
      return { ok: { ...state, functions: new Map(state.functions).set(command.name, command.body) } };
  }
};

const from = (state: State | undefined, command: Command, context: Context, run: Run): Outcome =>
  state ? evaluate(command, state, context, run) : {};

const asCondition = (context: Context): Context => ({ ...context, isCondition: true, isLast: false });

/** Applies `set -e`. */
function checked(outcome: Outcome, context: Context, run: Run): Outcome {
  const { ok, failed } = outcome;
  if (!failed || context.isCondition || failed.exitsOnError === false) return outcome;
  run.leave(context.exit, { failed });
  return failed.exitsOnError ? { ok } : outcome;
}

function list(commands: readonly Command[], state: State, context: Context, run: Run): Outcome {
  const earlier: Context = { ...context, isLast: false };
  let outcome: Outcome = { ok: state };
  for (const [i, command] of commands.entries()) {
    const next = run.merge.either(outcome);
    if (!next) break;
    outcome = evaluate(command, next, i === commands.length - 1 ? context : earlier, run);
  }
  return outcome;
}

function chain({ first, rest }: Of<'chain'>, state: State, context: Context, run: Run): Outcome {
  let outcome = evaluate(first, state, asCondition(context), run);
  for (const [i, { after, command }] of rest.entries()) {
    const skipping: Outcome = after === 'ok' ? { failed: outcome.failed } : { ok: outcome.ok };
    const own = from(outcome[after], command, i === rest.length - 1 ? context : asCondition(context), run);
    outcome = run.merge.outcomes(own, skipping);
  }
  return outcome;
}

const subshell = (body: Command, state: State, context: Context, run: Run): Outcome =>
  inProcess(body, state, { ...inChild(context), isLast: true }, run);

/** Its commands run at the same time, so none may write a file that another one uses. */
function pipeline(commands: readonly Command[], start: State, context: Context, run: Run): Outcome {
  const used = new Map<string, boolean>();
  let outcome: Outcome = { ok: start };
  let input: Content | undefined;
  let mayHaveFailed = false;
  for (const [i, command] of commands.entries()) {
    const state = run.merge.either(outcome);
    if (!state) return {};
    const pipe = i < commands.length - 1 ? run.pipe(state, 'pipe') : undefined;
    const first = run.accesses.length;
    const own: Context = { ...context, input, output: pipe?.name ?? context.output, isInPipeline: true };
    outcome = subshell(command, pipe?.state ?? state, own, run);
    const accesses = run.accesses.slice(first);
    run.budget.spend(accesses.length);
    if (accesses.some(({ path, isWrite }) => used.has(path) && (isWrite || used.get(path))))
      throw new Unknown(text('the commands of a pipeline read and write the same file'), spanIn(command));
    for (const { path, isWrite } of accesses) used.set(path, isWrite || used.get(path) === true);
    if (!pipe) break;
    // A command also fails if the next one stops reading.
    mayHaveFailed = state.failsInPipes;
    const printed = run.merge.either(outcome)?.files.get(pipe.name);
    input = printed?.kind === 'text' ? printed.content : contentOf(unknownText());
    outcome = mapOutcome(outcome, (after) => run.withFile(after, pipe.name, undefined));
  }
  return mayHaveFailed ? { ok: outcome.ok, failed: run.merge.either(outcome) } : outcome;
}

const spanIn = (command: Command) => (command.kind === 'simple' ? command.span : undefined);

/** One round of a loop. @returns the outcome with which the next round begins */
function round(body: Command, state: State | undefined, context: Context, run: Run, left: Exit): Outcome {
  const next: Exit = { outcome: {} };
  const inner: Context = { ...context, isLast: false, loop: { break: left, continue: next } };
  const outcome = from(state, body, inner, run);
  return run.merge.outcomes(outcome, next.outcome);
}

/** Repeats a round until it leads to nothing new. The first is kept apart, since variables are often empty before it. */
function repeat(start: State, run: Run, once: (state: State) => State | undefined): void {
  let state = once(start);
  while (state) {
    const merged = run.merge.states(state, once(state));
    state = merged === state ? undefined : merged;
  }
}

function whileLoop({ condition, body }: Of<'while'>, start: State, context: Context, run: Run): Outcome {
  const left: Exit = { outcome: {} };
  let mayFail = false;
  repeat(start, run, (state) => {
    const tested = evaluate(condition, state, { ...asCondition(context), loop: undefined }, run);
    // The status of a loop is that of its last round.
    run.leave(left, { ok: tested.failed, failed: mayFail ? tested.failed : undefined });
    const outcome = round(body, tested.ok, context, run, left);
    mayFail ||= outcome.failed !== undefined;
    return run.merge.either(outcome);
  });
  return mayFail ? { ok: left.outcome.ok, failed: run.merge.either(left.outcome) } : left.outcome;
}

function forLoop({ name, words, body }: Of<'for'>, start: State, context: Context, run: Run): Outcome {
  const expander = new Expander(start, context, run);
  const values = words.flatMap((word) => expander.fields(word));
  const span = spanOf(words[0]?.source ?? []);
  const left: Exit = { outcome: {} };
  let outcome: Outcome = { ok: expander.state };
  const roundWith = (value: Traced, state: State | undefined): Outcome =>
    round(body, state && run.withVariable(state, name, { value }, span), context, run, left);
  if (values.every(isKnown)) {
    for (const { chars } of values) outcome = roundWith(chars, run.merge.either(outcome));
    return run.merge.outcomes(outcome, left.outcome);
  }
  const value = values.every(({ chars }) => isOneValue(chars)) ? unknownValue() : unknownText();
  repeat(expander.state, run, (state) => {
    const own = roundWith(value, state);
    outcome = run.merge.outcomes(outcome, own);
    return run.merge.either(own);
  });
  return run.merge.outcomes(outcome, left.outcome);
}

function caseOf({ word, branches }: Of<'case'>, start: State, context: Context, run: Run): Outcome {
  const expander = new Expander(start, context, run);
  const value = expander.value(word.parts);
  const { state } = expander;
  let outcome: Outcome = {};
  for (const { patterns, body } of branches) {
    const results = patterns.map(({ parts }) => matches(value, expander.pieces(parts)));
    run.budget.spend(value.length * patterns.length);
    if (expander.state !== state) throw unlistedSyntax('case', spanOf(word.source));
    if (results.every((result) => result === false)) continue;
    outcome = run.merge.outcomes(outcome, evaluate(body, state, context, run));
    if (results.includes(true)) return outcome;
  }
  return run.merge.outcomes(outcome, { ok: state });
}
