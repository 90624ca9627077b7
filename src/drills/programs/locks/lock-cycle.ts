// Recognizes a lock by the commands on its key and their replies. A script's effect is unknown, so a script counts as
// part of a lock only if it alternates with another command.
import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';

/** The effect of a command on its key. A number stands for a script. */
export type LockKeyAction = 'create' | 'replace' | 'delete' | 'deleteIfOwn' | number;

/** `one` includes OK and true, and `number` is any other integer. */
export type LockReply = 'null' | 'zero' | 'one' | 'number';

export interface LockKeyStep {
  readonly action: LockKeyAction;
  readonly reply: LockReply;
}

/** Equal steps in a row. Times are in ms since 1970. */
export interface LockStepRun extends LockKeyStep {
  readonly from: number;
  to: number;
}

/** How a lock is taken and released. */
export interface LockCycle {
  readonly acquire: LockKeyStep;
  readonly release: LockKeyStep;
  readonly longestHoldMs: number;
}

/** A leader takes its lock only once, and so does a program that marks a message as seen. */
const MIN_LOCK_CYCLES = 2;

/** Replies on different connections can overtake each other, so some releases seem to be missing. */
const MIN_RELEASED_SHARE = 2 / 3;

/** Undefined for a command that can neither take nor release a lock. */
export function lockKeyActionOf({
  name,
  scriptHash: script,
  setCondition: condition,
}: ForwardedCommand): LockKeyAction | undefined {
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
export function lockReplyOf(action: LockKeyAction, { kind, scalar }: ForwardedReply): LockReply | undefined {
  // The key is gone whatever the reply, which in a transaction is only QUEUED.
  if (action === 'delete') return 'one';
  return kind === 'null' ? 'null' : scalar;
}

export const isSameLockStep = (a: LockKeyStep, b: LockKeyStep): boolean =>
  a.action === b.action && a.reply === b.reply;

/** A script either says yes or no, or returns nothing if it took the lock and otherwise the time to wait. */
export function isLockDenial({ action, reply }: LockKeyStep, acquire: LockKeyStep): boolean {
  if (action !== acquire.action) return false;
  return acquire.reply === 'null' ? reply === 'number' : reply === 'null' || reply === 'zero';
}

/**
 * @param actions in the order of their first use, since a lock is taken before it is released
 * @returns undefined unless the key was taken and released in turn
 */
export function findLockCycle(
  actions: readonly LockKeyAction[],
  runs: readonly LockStepRun[],
): LockCycle | undefined {
  if (actions.includes('create')) return findCycleWithAcquire({ action: 'create', reply: 'one' }, runs);
  for (const action of actions.filter((one) => typeof one === 'number'))
    for (const reply of ['one', 'null', 'number'] as const) {
      const cycle = findCycleWithAcquire({ action, reply }, runs);
      if (cycle) return cycle;
    }
  return undefined;
}

function findCycleWithAcquire(acquire: LockKeyStep, runs: readonly LockStepRun[]): LockCycle | undefined {
  const lockHolds: { readonly from: number; readonly steps: LockStepRun[] }[] = [];
  for (const run of runs)
    if (isSameLockStep(run, acquire)) lockHolds.push({ from: run.from, steps: [] });
    else lockHolds.at(-1)?.steps.push(run);
  // The last hold may not be over.
  const minHolds = Math.max(MIN_LOCK_CYCLES, MIN_RELEASED_SHARE * (lockHolds.length - 1));
  const occursInMostHolds = (step: LockKeyStep): boolean =>
    lockHolds.filter(({ steps }) => steps.some((one) => isSameLockStep(one, step))).length >= minHolds;
  const otherSteps = lockHolds
    .slice(0, -1)
    .flatMap(({ steps }) => steps)
    .filter(({ action }) => action !== acquire.action);
  // Renewals come before the release. Some clients also release what they did not get, and are answered with 0.
  const release =
    otherSteps.findLast((one) => one.reply !== 'zero' && occursInMostHolds(one)) ??
    (acquire.action === 'create' ? otherSteps.findLast(occursInMostHolds) : undefined);
  const holdDurationsMs = lockHolds.map(({ from, steps }) => (steps.at(-1)?.to ?? from) - from);
  return release && { acquire, release, longestHoldMs: Math.max(...holdDurationsMs) };
}
