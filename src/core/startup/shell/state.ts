/**
 * What a script has done so far. Where a condition is unknown, both ways are followed, and then merged: what they
 * disagree on becomes unknown.
 */
import type { Environment, FileState } from '../container';
import type { Content } from '../content';
import { type Traced, textOf, type Word, wordOf } from '../traced';
import { type Budget, unlistedSyntax } from '../unknown';
import { hasUnknown, isOneValue, unknownText, unknownValue } from '../unknown-text';
import type { Command } from './syntax';

export interface Variable {
  /** Undefined if it is exported, but not set. */
  readonly value: Traced | undefined;
  readonly isExported: boolean;
}

/** Undefined if it is not known. */
export type Known = boolean | undefined;

export interface State {
  readonly variables: ReadonlyMap<string, Variable>;
  readonly functions: ReadonlyMap<string, Command>;
  /** `$0`, `$1` and so on. */
  readonly args: readonly Word[];
  /** Undefined if it is not known. */
  readonly folder: string | undefined;
  /** `set -e`. */
  readonly exitsOnError: Known;
  /** Whether `set -u` may be on. */
  readonly needsVariables: boolean;
  /** Whether `set -o pipefail` may be on. */
  readonly failsInPipes: boolean;
  /** The files that it has changed, and the pipes that are open. */
  readonly files: ReadonlyMap<string, FileState>;
  readonly hasStartedServer: Known;
}

/** The states after a command has succeeded, and after it has failed. Each is undefined if that cannot happen. */
export interface Outcome {
  readonly ok?: State | undefined;
  readonly failed?: State | undefined;
}

export const outcomeOf = (state: State, succeeds: Known): Outcome => ({
  ok: succeeds === false ? undefined : state,
  failed: succeeds === true ? undefined : state,
});

export const mapOutcome = ({ ok, failed }: Outcome, change: (state: State) => State): Outcome => {
  const changed = ok && change(ok);
  return { ok: changed, failed: failed === ok ? changed : failed && change(failed) };
};

export function exported({ variables }: State): Environment {
  const environment = new Map<string, Traced>();
  for (const [name, { value, isExported }] of variables)
    if (isExported && value) environment.set(name, value);
  return environment;
}

/** The part of the state that a new shell does not inherit. */
export const newShell = (environment: Environment) => ({
  variables: new Map([...environment].map(([name, value]) => [name, { value, isExported: true }])),
  functions: new Map<string, Command>(),
  exitsOnError: false,
  needsVariables: false,
  failsInPipes: false,
});

const UNSEEN: FileState = { kind: 'unseen' };

/** Merges states. The result is the first itself if that already covers the second, which is how loops end. */
export class Merger {
  constructor(readonly budget: Budget) {}

  outcomes(a: Outcome, b: Outcome): Outcome {
    return { ok: this.states(a.ok, b.ok), failed: this.states(a.failed, b.failed) };
  }

  either({ ok, failed }: Outcome): State | undefined {
    return this.states(ok, failed);
  }

  states(a: State | undefined, b: State | undefined): State | undefined {
    if (!a || !b || a === b) return a ?? b;
    const merged: State = {
      variables: this.#maps(a.variables, b.variables, (x, y) => this.#variables(x, y)),
      functions: this.#maps(a.functions, b.functions, (x, y) => {
        if (!x || x !== y) throw unlistedSyntax('()', undefined);
        return x;
      }),
      args: this.#args(a.args, b.args),
      folder: a.folder === b.folder ? a.folder : undefined,
      exitsOnError: a.exitsOnError === b.exitsOnError ? a.exitsOnError : undefined,
      needsVariables: a.needsVariables || b.needsVariables,
      failsInPipes: a.failsInPipes || b.failsInPipes,
      files: this.#maps(a.files, b.files, (x, y) => this.#files(x, y)),
      hasStartedServer: a.hasStartedServer === b.hasStartedServer ? a.hasStartedServer : undefined,
    };
    const keys = Object.keys(merged) as (keyof State)[];
    return keys.every((key) => merged[key] === a[key]) ? a : merged;
  }

  #maps<T>(
    a: ReadonlyMap<string, T>,
    b: ReadonlyMap<string, T>,
    merge: (x: T | undefined, y: T | undefined) => T,
  ): ReadonlyMap<string, T> {
    if (a === b) return a;
    this.budget.spend(a.size + b.size);
    let merged: Map<string, T> | undefined;
    for (const key of new Set([...a.keys(), ...b.keys()])) {
      const own = a.get(key);
      const value = own !== undefined && own === b.get(key) ? own : merge(own, b.get(key));
      if (value === own) continue;
      merged ??= new Map(a);
      merged.set(key, value);
    }
    return merged ?? a;
  }

  #variables(a: Variable | undefined, b: Variable | undefined): Variable {
    const isExported = Boolean(a?.isExported || b?.isExported);
    const isAlike = Boolean(a?.isExported) === Boolean(b?.isExported);
    const value = isAlike ? this.#values(a?.value, b?.value) : widest(a?.value);
    return a && a.value === value && a.isExported === isExported ? a : { value, isExported };
  }

  #values(a: Traced | undefined, b: Traced | undefined): Traced | undefined {
    if (a === b || (a && b && this.#isSame(a, b))) return a;
    const both = [a ?? [], b ?? []];
    // A value that is looked up may be empty anyway, as it is before the first attempt.
    const isLookedUp = both.some(hasUnknown);
    if (!both.every((one) => isOneValue(one) && (isLookedUp || textOf(one) !== ''))) return widest(a);
    return a?.length === 1 && hasUnknown(a) ? a : unknownValue();
  }

  #isSame(a: Traced, b: Traced): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every(({ char, isUnknown, isOpenEnded }, i) => {
        const other = b[i];
        return char === other?.char && isUnknown === other.isUnknown && isOpenEnded === other.isOpenEnded;
      })
    );
  }

  #args(a: readonly Word[], b: readonly Word[]): readonly Word[] {
    if (a === b || (a.length === 2 && a[1]?.chars[0]?.isOpenEnded)) return a;
    const isSame = a.length === b.length && a.every(({ chars }, i) => this.#isSame(chars, b[i]?.chars ?? []));
    return isSame ? a : [...a.slice(0, 1), wordOf(unknownText())];
  }

  #files(a: FileState | undefined, b: FileState | undefined): FileState {
    if (a?.kind === 'unseen') return a;
    if (!a || a.kind !== b?.kind) return UNSEEN;
    return a.kind !== 'text' || (b.kind === 'text' && this.#isSameContent(a.content, b.content)) ? a : UNSEEN;
  }

  #isSameContent(a: Content, b: Content): boolean {
    this.budget.spend(a.length);
    return (
      a.length === b.length &&
      a.every((line, i) => line === b[i] || this.#isSame(line.chars, b[i]?.chars ?? []))
    );
  }
}

const widest = (value: Traced | undefined): Traced =>
  value?.length === 1 && value[0]?.isOpenEnded ? value : unknownText();
