import type { ForwardedCommand, ForwardedReply } from '../../forwarder/exchange';
import {
  findLockCycle,
  isSameLockStep,
  type LockKeyAction,
  type LockKeyStep,
  type LockStepRun,
  lockKeyActionOf,
  lockReplyOf,
} from './lock-cycle';
import { type KeyLocation, WatchedLock } from './watched-lock';

/** A key is forgotten once between this many and twice as many others have been used after it. */
const MAX_KEYS = 2000;
/** The most runs and actions that are kept for each key. */
const MAX_RUNS_PER_KEY = 100;
const MAX_ACTIONS_PER_KEY = 8;

interface LockKeyHistory {
  readonly location: KeyLocation;
  readonly actions: LockKeyAction[];
  readonly runs: LockStepRun[];
}

/** Finds the locks in the traffic of all programs, since one may release what another waits for. */
export class RedisLockDetector {
  #recentKeys = new Map<string, LockKeyHistory>();
  #olderKeys = new Map<string, LockKeyHistory>();
  readonly #watchedLocks = new Map<string, WatchedLock>();

  /** The keys that were used as locks before the last fault. */
  get watchedLocks(): WatchedLock[] {
    return [...this.#watchedLocks.values()];
  }

  /** Takes in a reply without an error, from a node that clients should use. */
  add(
    command: ForwardedCommand,
    serverReply: ForwardedReply,
    { node, database }: Omit<KeyLocation, 'key'>,
    program: object,
    recoveredAt: number,
  ): void {
    const { key } = command;
    const action = lockKeyActionOf(command);
    if (action === undefined || key === undefined) return;
    const reply = lockReplyOf(action, serverReply);
    if (!reply) return;
    const id = `${database} ${key}`;
    const location = { node, database, key };
    const step = { action, reply };
    this.#record(id, location, step, serverReply.receivedAt);
    const lock = this.#watchedLocks.get(id);
    if (!lock) return;
    lock.location = location;
    lock.add(step, program, serverReply.receivedAt, recoveredAt);
  }

  /**
   * @param previousRecoveryAt when the programs had recovered from the previous fault. The long holds that it caused
   * must not pass for usual ones
   */
  beginFault(at: number, previousRecoveryAt: number): void {
    this.#watchedLocks.clear();
    for (const [id, { location, actions, runs }] of new Map([...this.#olderKeys, ...this.#recentKeys])) {
      const cycle = findLockCycle(
        actions,
        runs.filter(({ from }) => from >= previousRecoveryAt),
      );
      if (cycle) this.#watchedLocks.set(id, new WatchedLock(location, cycle, at));
    }
  }

  #record(id: string, location: KeyLocation, step: LockKeyStep, at: number): void {
    const { action, reply } = step;
    let history = this.#recentKeys.get(id);
    if (!history) {
      const mayAcquire = action === 'create' || typeof action === 'number';
      history = this.#olderKeys.get(id) ?? (mayAcquire ? { location, actions: [], runs: [] } : undefined);
      if (!history) return;
      if (this.#recentKeys.size >= MAX_KEYS) {
        this.#olderKeys = this.#recentKeys;
        this.#recentKeys = new Map();
      }
      this.#recentKeys.set(id, history);
    }
    const { actions, runs } = history;
    if (actions.length < MAX_ACTIONS_PER_KEY && !actions.includes(action)) actions.push(action);
    const lastRun = runs.at(-1);
    if (lastRun && isSameLockStep(lastRun, step)) lastRun.to = at;
    else if (runs.push({ action, reply, from: at, to: at }) > MAX_RUNS_PER_KEY) runs.shift();
  }
}
