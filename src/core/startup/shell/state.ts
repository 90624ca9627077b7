/**
 * The effects of a script so far. Where a condition is unknown, both branches are followed and then merged, and
 * whatever they disagree on becomes unknown.
 */
import type { ContainerFileState, TracedEnvironment } from '../container';
import type { TracedFileContent } from '../content';
import { type TracedText, type TracedWord, toTracedWord, tracedTextToString } from '../traced';
import { type StepBudget, unsupportedSyntaxError } from '../unknown';
import {
  hasUnknownChars,
  isSingleValue,
  unknownTextPlaceholder,
  unknownWordPlaceholder,
} from '../unknown-text';
import type { ShellSyntaxNode } from './syntax';

export interface ShellVariable {
  /** Undefined if it is exported, but not set. */
  readonly value: TracedText | undefined;
  readonly isExported: boolean;
}

/** Undefined if it is not known. */
export type MaybeBoolean = boolean | undefined;

export interface ShellState {
  readonly variables: ReadonlyMap<string, ShellVariable>;
  readonly functions: ReadonlyMap<string, ShellSyntaxNode>;
  /** `$0`, `$1` and so on. */
  readonly args: readonly TracedWord[];
  /** Undefined if it is not known. */
  readonly workingDir: string | undefined;
  /** `set -e`. */
  readonly exitsOnError: MaybeBoolean;
  /** Whether `set -u` may be on. */
  readonly mayHaveNounset: boolean;
  /** Whether `set -o pipefail` may be on. */
  readonly mayHavePipefail: boolean;
  /** The files that the script has changed, and the pipes that are open. */
  readonly changedFiles: ReadonlyMap<string, ContainerFileState>;
  readonly hasStartedServer: MaybeBoolean;
}

/** The states after a command has succeeded, and after it has failed. Each is undefined if that cannot happen. */
export interface ShellCommandOutcome {
  readonly stateOnSuccess?: ShellState | undefined;
  readonly stateOnFailure?: ShellState | undefined;
}

export const outcomeOfStatus = (state: ShellState, succeeds: MaybeBoolean): ShellCommandOutcome => ({
  stateOnSuccess: succeeds === false ? undefined : state,
  stateOnFailure: succeeds === true ? undefined : state,
});

export const mapOutcomeStates = (
  { stateOnSuccess: ok, stateOnFailure: failed }: ShellCommandOutcome,
  change: (state: ShellState) => ShellState,
): ShellCommandOutcome => {
  const changed = ok && change(ok);
  return { stateOnSuccess: changed, stateOnFailure: failed === ok ? changed : failed && change(failed) };
};

export function exportedVariables({ variables }: ShellState): TracedEnvironment {
  const environment = new Map<string, TracedText>();
  for (const [name, { value, isExported }] of variables)
    if (isExported && value) environment.set(name, value);
  return environment;
}

/** The part of the state that a new shell does not inherit. */
export const newShellState = (environment: TracedEnvironment) => ({
  variables: new Map([...environment].map(([name, value]) => [name, { value, isExported: true }])),
  functions: new Map<string, ShellSyntaxNode>(),
  exitsOnError: false,
  mayHaveNounset: false,
  mayHavePipefail: false,
});

const UNSEEN_FILE: ContainerFileState = { kind: 'unseen' };

/** Merges states. The result is the first itself if that already covers the second, which is how loops end. */
export class ShellStateMerger {
  constructor(readonly budget: StepBudget) {}

  mergeOutcomes(a: ShellCommandOutcome, b: ShellCommandOutcome): ShellCommandOutcome {
    return {
      stateOnSuccess: this.mergeStates(a.stateOnSuccess, b.stateOnSuccess),
      stateOnFailure: this.mergeStates(a.stateOnFailure, b.stateOnFailure),
    };
  }

  mergeOkAndFailed({
    stateOnSuccess: ok,
    stateOnFailure: failed,
  }: ShellCommandOutcome): ShellState | undefined {
    return this.mergeStates(ok, failed);
  }

  mergeStates(a: ShellState | undefined, b: ShellState | undefined): ShellState | undefined {
    if (!a || !b || a === b) return a ?? b;
    const merged: ShellState = {
      variables: this.#mergeMaps(a.variables, b.variables, (x, y) => this.#mergeVariables(x, y)),
      functions: this.#mergeMaps(a.functions, b.functions, (x, y) => {
        if (!x || x !== y) throw unsupportedSyntaxError('()', undefined);
        return x;
      }),
      args: this.#mergeArgs(a.args, b.args),
      workingDir: a.workingDir === b.workingDir ? a.workingDir : undefined,
      exitsOnError: a.exitsOnError === b.exitsOnError ? a.exitsOnError : undefined,
      mayHaveNounset: a.mayHaveNounset || b.mayHaveNounset,
      mayHavePipefail: a.mayHavePipefail || b.mayHavePipefail,
      changedFiles: this.#mergeMaps(a.changedFiles, b.changedFiles, (x, y) => this.#mergeFiles(x, y)),
      hasStartedServer: a.hasStartedServer === b.hasStartedServer ? a.hasStartedServer : undefined,
    };
    const keys = Object.keys(merged) as (keyof ShellState)[];
    return keys.every((key) => merged[key] === a[key]) ? a : merged;
  }

  #mergeMaps<T>(
    a: ReadonlyMap<string, T>,
    b: ReadonlyMap<string, T>,
    merge: (x: T | undefined, y: T | undefined) => T,
  ): ReadonlyMap<string, T> {
    if (a === b) return a;
    this.budget.spend(a.size + b.size);
    let merged: Map<string, T> | undefined;
    for (const key of new Set([...a.keys(), ...b.keys()])) {
      const valueInA = a.get(key);
      const value =
        valueInA !== undefined && valueInA === b.get(key) ? valueInA : merge(valueInA, b.get(key));
      if (value === valueInA) continue;
      merged ??= new Map(a);
      merged.set(key, value);
    }
    return merged ?? a;
  }

  #mergeVariables(a: ShellVariable | undefined, b: ShellVariable | undefined): ShellVariable {
    const isExported = Boolean(a?.isExported || b?.isExported);
    const hasSameExport = Boolean(a?.isExported) === Boolean(b?.isExported);
    const value = hasSameExport ? this.#mergeValues(a?.value, b?.value) : toUnknownText(a?.value);
    return a && a.value === value && a.isExported === isExported ? a : { value, isExported };
  }

  #mergeValues(a: TracedText | undefined, b: TracedText | undefined): TracedText | undefined {
    if (a === b || (a && b && this.#isSameText(a, b))) return a;
    const bothValues = [a ?? [], b ?? []];
    // A value that is looked up may be empty anyway, as it is before the first attempt.
    const isLookedUp = bothValues.some(hasUnknownChars);
    if (!bothValues.every((one) => isSingleValue(one) && (isLookedUp || tracedTextToString(one) !== '')))
      return toUnknownText(a);
    return a?.length === 1 && hasUnknownChars(a) ? a : unknownWordPlaceholder();
  }

  #isSameText(a: TracedText, b: TracedText): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every(({ char, isUnknown, mayBeSeveralValues: isOpenEnded }, i) => {
        const other = b[i];
        return (
          char === other?.char && isUnknown === other.isUnknown && isOpenEnded === other.mayBeSeveralValues
        );
      })
    );
  }

  #mergeArgs(a: readonly TracedWord[], b: readonly TracedWord[]): readonly TracedWord[] {
    if (a === b || (a.length === 2 && a[1]?.chars[0]?.mayBeSeveralValues)) return a;
    const isSame =
      a.length === b.length && a.every(({ chars }, i) => this.#isSameText(chars, b[i]?.chars ?? []));
    return isSame ? a : [...a.slice(0, 1), toTracedWord(unknownTextPlaceholder())];
  }

  #mergeFiles(a: ContainerFileState | undefined, b: ContainerFileState | undefined): ContainerFileState {
    if (a?.kind === 'unseen') return a;
    if (!a || a.kind !== b?.kind) return UNSEEN_FILE;
    return a.kind !== 'text' || (b.kind === 'text' && this.#isSameContent(a.content, b.content))
      ? a
      : UNSEEN_FILE;
  }

  #isSameContent(a: TracedFileContent, b: TracedFileContent): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every((line, i) => line === b[i] || this.#isSameText(line.chars, b[i]?.chars ?? []))
    );
  }
}

const toUnknownText = (value: TracedText | undefined): TracedText =>
  value?.length === 1 && value[0]?.mayBeSeveralValues ? value : unknownTextPlaceholder();
