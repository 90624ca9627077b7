/**
 * The effects of a script so far. Where a condition is unknown, both branches are followed and then merged, and
 * whatever they disagree on becomes unknown.
 */
import type { Environment, FileState } from '../container';
import type { FileContent } from '../content';
import { type TracedText, textOf, type Word, wordOf } from '../traced';
import { type StepBudget, unsupportedSyntaxError } from '../unknown';
import { hasUnknownChars, isSingleValue, unknownText, unknownValue } from '../unknown-text';
import type { ShellCommand } from './syntax';

export interface ShellVariable {
  /** Undefined if it is exported, but not set. */
  readonly value: TracedText | undefined;
  readonly isExported: boolean;
}

/** Undefined if it is not known. */
export type MaybeBoolean = boolean | undefined;

export interface ShellState {
  readonly variables: ReadonlyMap<string, ShellVariable>;
  readonly functions: ReadonlyMap<string, ShellCommand>;
  /** `$0`, `$1` and so on. */
  readonly args: readonly Word[];
  /** Undefined if it is not known. */
  readonly folder: string | undefined;
  /** `set -e`. */
  readonly exitsOnError: MaybeBoolean;
  /** Whether `set -u` may be on. */
  readonly mayHaveNounset: boolean;
  /** Whether `set -o pipefail` may be on. */
  readonly mayHavePipefail: boolean;
  /** The files that the script has changed, and the pipes that are open. */
  readonly files: ReadonlyMap<string, FileState>;
  readonly hasStartedServer: MaybeBoolean;
}

/** The states after a command has succeeded, and after it has failed. Each is undefined if that cannot happen. */
export interface CommandOutcome {
  readonly ok?: ShellState | undefined;
  readonly failed?: ShellState | undefined;
}

export const commandOutcomeOf = (state: ShellState, succeeds: MaybeBoolean): CommandOutcome => ({
  ok: succeeds === false ? undefined : state,
  failed: succeeds === true ? undefined : state,
});

export const mapOutcome = (
  { ok, failed }: CommandOutcome,
  change: (state: ShellState) => ShellState,
): CommandOutcome => {
  const changed = ok && change(ok);
  return { ok: changed, failed: failed === ok ? changed : failed && change(failed) };
};

export function exportedVariables({ variables }: ShellState): Environment {
  const environment = new Map<string, TracedText>();
  for (const [name, { value, isExported }] of variables)
    if (isExported && value) environment.set(name, value);
  return environment;
}

/** The part of the state that a new shell does not inherit. */
export const newShellState = (environment: Environment) => ({
  variables: new Map([...environment].map(([name, value]) => [name, { value, isExported: true }])),
  functions: new Map<string, ShellCommand>(),
  exitsOnError: false,
  mayHaveNounset: false,
  mayHavePipefail: false,
});

const UNSEEN_FILE: FileState = { kind: 'unseen' };

/** Merges states. The result is the first itself if that already covers the second, which is how loops end. */
export class StateMerger {
  constructor(readonly budget: StepBudget) {}

  outcomes(a: CommandOutcome, b: CommandOutcome): CommandOutcome {
    return { ok: this.states(a.ok, b.ok), failed: this.states(a.failed, b.failed) };
  }

  okOrFailed({ ok, failed }: CommandOutcome): ShellState | undefined {
    return this.states(ok, failed);
  }

  states(a: ShellState | undefined, b: ShellState | undefined): ShellState | undefined {
    if (!a || !b || a === b) return a ?? b;
    const merged: ShellState = {
      variables: this.#mergeMaps(a.variables, b.variables, (x, y) => this.#mergeVariables(x, y)),
      functions: this.#mergeMaps(a.functions, b.functions, (x, y) => {
        if (!x || x !== y) throw unsupportedSyntaxError('()', undefined);
        return x;
      }),
      args: this.#mergeArgs(a.args, b.args),
      folder: a.folder === b.folder ? a.folder : undefined,
      exitsOnError: a.exitsOnError === b.exitsOnError ? a.exitsOnError : undefined,
      mayHaveNounset: a.mayHaveNounset || b.mayHaveNounset,
      mayHavePipefail: a.mayHavePipefail || b.mayHavePipefail,
      files: this.#mergeMaps(a.files, b.files, (x, y) => this.#mergeFiles(x, y)),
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
    if (a === b || (a && b && this.#isSame(a, b))) return a;
    const both = [a ?? [], b ?? []];
    // A value that is looked up may be empty anyway, as it is before the first attempt.
    const isLookedUp = both.some(hasUnknownChars);
    if (!both.every((one) => isSingleValue(one) && (isLookedUp || textOf(one) !== '')))
      return toUnknownText(a);
    return a?.length === 1 && hasUnknownChars(a) ? a : unknownValue();
  }

  #isSame(a: TracedText, b: TracedText): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every(({ char, isUnknown, isOpenEnded }, i) => {
        const other = b[i];
        return char === other?.char && isUnknown === other.isUnknown && isOpenEnded === other.isOpenEnded;
      })
    );
  }

  #mergeArgs(a: readonly Word[], b: readonly Word[]): readonly Word[] {
    if (a === b || (a.length === 2 && a[1]?.chars[0]?.isOpenEnded)) return a;
    const isSame = a.length === b.length && a.every(({ chars }, i) => this.#isSame(chars, b[i]?.chars ?? []));
    return isSame ? a : [...a.slice(0, 1), wordOf(unknownText())];
  }

  #mergeFiles(a: FileState | undefined, b: FileState | undefined): FileState {
    if (a?.kind === 'unseen') return a;
    if (!a || a.kind !== b?.kind) return UNSEEN_FILE;
    return a.kind !== 'text' || (b.kind === 'text' && this.#isSameContent(a.content, b.content))
      ? a
      : UNSEEN_FILE;
  }

  #isSameContent(a: FileContent, b: FileContent): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every((line, i) => line === b[i] || this.#isSame(line.chars, b[i]?.chars ?? []))
    );
  }
}

const toUnknownText = (value: TracedText | undefined): TracedText =>
  value?.length === 1 && value[0]?.isOpenEnded ? value : unknownText();
