// Recognizes a lock by the commands on its key and their replies. A script's effect is unknown, so a script counts as
// part of a lock only if it alternates with another command.
import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';

/** The effect of a command on its key. A number stands for a script. */
export type KeyAction = 'create' | 'replace' | 'delete' | 'deleteIfOwn' | number;

/** `one` includes OK and true, and `number` is any other integer. */
export type LockReply = 'null' | 'zero' | 'one' | 'number';

export interface KeyStep {
  readonly action: KeyAction;
  readonly reply: LockReply;
}

/** Equal steps in a row. Times are in ms since 1970. */
export interface StepRun extends KeyStep {
  readonly from: number;
  to: number;
}

/** How a lock is taken and released. */
export interface LockCycle {
  readonly acquire: KeyStep;
  readonly release: KeyStep;
  readonly longestHoldMs: number;
}

/** A leader takes its lock only once, and so does a program that marks a message as seen. */
const MIN_CYCLES = 2;

/** Replies on different connections can overtake each other, so some releases seem to be missing. */
const MIN_RELEASED_SHARE = 2 / 3;

/** Undefined for a command that can neither take nor release a lock. */
export function keyActionOf({ name, script, condition }: ForwardedCommand): KeyAction | undefined {
  if (condition) return condition === 'nx' ? 'create' : 'replace';
  switch (name) {
    case 'setnx':
      return 'create';
    case 'del':
    case 'unlink':
    case 'getdel':
      return 'delete';
    case 'delex':
    case 'delifeq':
      return 'deleteIfOwn';
    default:
      return script;
  }
}

/** Undefined for a reply with data, which lock commands never get. */
export function lockReplyOf(action: KeyAction, { kind, scalar }: ForwardedReply): LockReply | undefined {
  // The key is gone whatever the reply, which in a transaction is only QUEUED.
  if (action === 'delete') return 'one';
  return kind === 'null' ? 'null' : scalar;
}

export const isSameStep = (a: KeyStep, b: KeyStep): boolean => a.action === b.action && a.reply === b.reply;

/** A script either says yes or no, or returns nothing if it took the lock and otherwise the time to wait. */
export function isDenial({ action, reply }: KeyStep, acquire: KeyStep): boolean {
  if (action !== acquire.action) return false;
  return acquire.reply === 'null' ? reply === 'number' : reply === 'null' || reply === 'zero';
}

/**
 * @param actions in the order of their first use, since a lock is taken before it is released
 * @returns undefined unless the key was taken and released in turn
 */
export function findLockCycle(
  actions: readonly KeyAction[],
  runs: readonly StepRun[],
): LockCycle | undefined {
  if (actions.includes('create')) return findCycleWithAcquire({ action: 'create', reply: 'one' }, runs);
  for (const action of actions.filter((one) => typeof one === 'number'))
    for (const reply of ['one', 'null', 'number'] as const) {
      const cycle = findCycleWithAcquire({ action, reply }, runs);
      if (cycle) return cycle;
    }
  return undefined;
}

function findCycleWithAcquire(acquire: KeyStep, runs: readonly StepRun[]): LockCycle | undefined {
  const holds: { readonly from: number; readonly steps: StepRun[] }[] = [];
  for (const run of runs)
    if (isSameStep(run, acquire)) holds.push({ from: run.from, steps: [] });
    else holds.at(-1)?.steps.push(run);
  // The last hold may not be over.
  const minHolds = Math.max(MIN_CYCLES, MIN_RELEASED_SHARE * (holds.length - 1));
  const isUsual = (step: KeyStep): boolean =>
    holds.filter(({ steps }) => steps.some((one) => isSameStep(one, step))).length >= minHolds;
  const otherSteps = holds
    .slice(0, -1)
    .flatMap(({ steps }) => steps)
    .filter(({ action }) => action !== acquire.action);
  // Renewals come before the release. Some clients also release what they did not get, and are answered with 0.
  const release =
    otherSteps.findLast((one) => one.reply !== 'zero' && isUsual(one)) ??
    (acquire.action === 'create' ? otherSteps.findLast(isUsual) : undefined);
  const holdDurationsMs = holds.map(({ from, steps }) => (steps.at(-1)?.to ?? from) - from);
  return release && { acquire, release, longestHoldMs: Math.max(...holdDurationsMs) };
}
