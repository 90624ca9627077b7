import type { StuckLock } from '../../../core/model/observed/program-impact';
import { type ByteString, printableKey } from '../../../core/model/slots/key-names';
import type { LockEvidence } from '../evidence';
import { overdueAfterMs } from '../workloads/arrival-times';
import { RANDOM_TOKEN_PATTERN } from '../workloads/pattern-trackers';
import { isLockDenial, isSameLockStep, type LockCycle, type LockKeyStep } from './lock-cycle';

export interface KeyLocation {
  readonly node: string;
  readonly database: number;
  readonly key: ByteString;
}

/** The replies to TYPE and PTTL. */
export interface KeyTypeAndTtl {
  readonly type: string;
  readonly expiresInMs: number;
}

/** A time in which a lock was not seen to be free. */
interface LockedPeriod {
  readonly since: number;
  /** The programs that asked for the lock in vain. */
  readonly deniedPrograms: Set<object>;
  /** How often the lock was taken and released, and yet stayed locked, as a reentrant lock does after a lost unlock. */
  reentries: number;
  lastSeenLockedAt: number;
}

/** The lock of a session has the session's secret in its name. */
const maskTokens = (name: string): string =>
  name.replace(/[\w+=-]{16,}/g, (word) =>
    /\d\D+\d/.test(word) || RANDOM_TOKEN_PATTERN.test(word) ? '*' : word,
  );

/**
 * Follows one lock from the beginning of a fault. Programs are only compared by identity. Times are in ms since 1970.
 */
export class WatchedLock {
  /** The key's type and expiry, once the server has been asked. */
  keyState: KeyTypeAndTtl | undefined;
  /** The programs that have asked for the lock since the recovery. */
  readonly #requesters = new Set<object>();
  #lockedPeriod: LockedPeriod | undefined;
  /** The program that has taken the lock since the recovery and since its last release. */
  #holder: object | undefined;
  #awaitsRelease = false;
  #wasReleased = false;
  #lastFreeAt: number;
  readonly #outages = new Map<object, LockEvidence['longestOutage']>();

  constructor(
    public location: KeyLocation,
    private readonly cycle: LockCycle,
    faultAt: number,
  ) {
    this.#lastFreeAt = faultAt;
  }

  add(step: LockKeyStep, program: object, at: number, recoveredAt: number): void {
    const { acquire, release } = this.cycle;
    if (step.action === 'delete' || isSameLockStep(step, release)) {
      this.#noteFree(at);
      this.#wasReleased = at >= recoveredAt;
      return;
    }
    if (at < recoveredAt) return;
    if (step.action === acquire.action) this.#requesters.add(program);
    if (isSameLockStep(step, acquire)) {
      if (!this.#lockedPeriod?.reentries) this.#noteFree(at);
      this.#holder = program;
      // SET NX succeeds only if the lock was free. A script may also succeed for a holder that takes its lock a second time.
      this.#awaitsRelease = acquire.action !== 'create';
    } else if (isLockDenial(step, acquire)) this.#noteLocked(at).deniedPrograms.add(program);
    else if (step.action === release.action && this.#awaitsRelease) {
      this.#awaitsRelease = false;
      this.#noteLocked(at).reentries++;
    }
  }

  /** Whether the lock has been held for much longer than ever before the fault. */
  isOverdue(now: number): boolean {
    return this.#lockedPeriod !== undefined && now - this.#lockedPeriod.since > this.#overdueMs;
  }

  /** Undefined if the program has not asked for the lock since the recovery. */
  evidence(program: object, now: number): LockEvidence | undefined {
    if (!this.#requesters.has(program)) return undefined;
    const stuckLock = this.#stuckLockFor(program, now);
    const outageStart = stuckLock && stuckLock.state !== 'held' ? this.#lastFreeAt : now;
    return {
      node: this.location.node,
      isTooEarlyToJudge:
        !this.#wasReleased &&
        (this.#lockedPeriod ? !this.isOverdue(now) : now - this.#lastFreeAt <= this.#overdueMs),
      stuckLock,
      longestOutage: this.#outages.get(program) ?? { from: outageStart, ms: now - outageStart },
    };
  }

  get #overdueMs(): number {
    return overdueAfterMs(this.cycle.longestHoldMs);
  }

  #stuckLockFor(program: object, now: number): StuckLock | undefined {
    const lockedPeriod = this.#lockedPeriod;
    if (!lockedPeriod || !this.isOverdue(now)) return undefined;
    const isDenied = lockedPeriod.deniedPrograms.has(program);
    if (!isDenied && this.#holder !== program) return undefined;
    const { type = 'string', expiresInMs } = this.keyState ?? {};
    const hasJustExpired =
      type === 'none' &&
      this.cycle.acquire.action === 'create' &&
      now - lockedPeriod.lastSeenLockedAt <= this.#overdueMs;
    // A queue's push and pop scripts alternate just as lock and unlock do. But the key of a lock is a string or a hash.
    if (type !== 'string' && type !== 'hash' && !hasJustExpired) return undefined;
    const heldState = isDenied && lockedPeriod.reentries > 1 ? 'monopolized' : 'held';
    return {
      key: maskTokens(printableKey(this.location.key)),
      state: this.#holder ? heldState : 'blocked',
      expiresInMs: hasJustExpired ? 0 : expiresInMs,
    };
  }

  #noteLocked(at: number): LockedPeriod {
    this.#lockedPeriod ??= { since: at, deniedPrograms: new Set(), reentries: 0, lastSeenLockedAt: at };
    this.#lockedPeriod.lastSeenLockedAt = at;
    return this.#lockedPeriod;
  }

  #noteFree(at: number): void {
    const outage = { from: this.#lastFreeAt, ms: at - this.#lastFreeAt };
    // A program that waits for a working holder is not interrupted.
    if (this.#lockedPeriod && !this.#holder && !this.#wasReleased && this.isOverdue(at))
      for (const program of this.#lockedPeriod.deniedPrograms) this.#outages.set(program, outage);
    this.#lastFreeAt = at;
    this.#lockedPeriod = undefined;
    this.#holder = undefined;
    this.#awaitsRelease = false;
  }
}
