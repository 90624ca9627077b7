import type { StuckLock } from '../../../core/model/observed/program-impact';
import { type Bytes, keyName } from '../../../core/model/slots/key-names';
import type { LockEvidence } from '../evidence';
import { TOKEN } from '../forwarded/pattern-trackers';
import { overdueAfterMs } from '../work/arrival-times';
import { isDenial, isSameStep, type KeyStep, type LockCycle } from './lock-cycle';

export interface KeyPlace {
  readonly node: string;
  readonly database: number;
  readonly key: Bytes;
}

/** The replies to TYPE and PTTL. */
export interface KeyState {
  readonly type: string;
  readonly expiresInMs: number;
}

/** A time in which a lock was not seen to be free. */
interface Hold {
  readonly since: number;
  /** The programs that asked for it in vain. */
  readonly denied: Set<object>;
  /** How often it was taken and released, and yet stayed locked, as a reentrant lock does after a lost unlock. */
  reentries: number;
  lastAt: number;
}

/** The lock of a session has the session's secret in its name. */
const withoutTokens = (name: string): string =>
  name.replace(/[\w+=-]{16,}/g, (word) => (/\d\D+\d/.test(word) || TOKEN.test(word) ? '*' : word));

/** Follows one lock from the beginning of a fault. Programs are only compared. Times are in ms since 1970. */
export class WatchedLock {
  /** Set once the server has been asked. */
  observed: KeyState | undefined;
  /** The programs that have asked for it since the recovery. */
  readonly #users = new Set<object>();
  #hold: Hold | undefined;
  /** The program that has taken it since the recovery and since its last release. */
  #holder: object | undefined;
  #awaitsRelease = false;
  #wasReleased = false;
  #freeAt: number;
  readonly #outages = new Map<object, LockEvidence['outage']>();

  constructor(
    public place: KeyPlace,
    private readonly cycle: LockCycle,
    faultAt: number,
  ) {
    this.#freeAt = faultAt;
  }

  add(step: KeyStep, program: object, at: number, recoveredAt: number): void {
    const { take, release } = this.cycle;
    if (step.action === 'delete' || isSameStep(step, release)) {
      this.#noteFree(at);
      this.#wasReleased = at >= recoveredAt;
      return;
    }
    if (at < recoveredAt) return;
    if (step.action === take.action) this.#users.add(program);
    if (isSameStep(step, take)) {
      if (!this.#hold?.reentries) this.#noteFree(at);
      this.#holder = program;
      // SET NX succeeds only if the lock was free. A script may also succeed for a holder that takes its lock a second time.
      this.#awaitsRelease = take.action !== 'create';
    } else if (isDenial(step, take)) this.#noteHeld(at).denied.add(program);
    else if (step.action === release.action && this.#awaitsRelease) {
      this.#awaitsRelease = false;
      this.#noteHeld(at).reentries++;
    }
  }

  /** Whether it has been held for much longer than ever before the fault. */
  isOverdue(now: number): boolean {
    return this.#hold !== undefined && now - this.#hold.since > this.#overdueMs;
  }

  /** Undefined if the program has not asked for it since the recovery. */
  evidence(program: object, now: number): LockEvidence | undefined {
    if (!this.#users.has(program)) return undefined;
    const stuck = this.#stuckFor(program, now);
    const from = stuck && stuck.state !== 'held' ? this.#freeAt : now;
    return {
      node: this.place.node,
      isDue:
        !this.#wasReleased && (this.#hold ? !this.isOverdue(now) : now - this.#freeAt <= this.#overdueMs),
      stuck,
      outage: this.#outages.get(program) ?? { from, ms: now - from },
    };
  }

  get #overdueMs(): number {
    return overdueAfterMs(this.cycle.longestHoldMs);
  }

  #stuckFor(program: object, now: number): StuckLock | undefined {
    const hold = this.#hold;
    if (!hold || !this.isOverdue(now)) return undefined;
    const isDenied = hold.denied.has(program);
    if (!isDenied && this.#holder !== program) return undefined;
    const { type = 'string', expiresInMs } = this.observed ?? {};
    const hasJustExpired =
      type === 'none' && this.cycle.take.action === 'create' && now - hold.lastAt <= this.#overdueMs;
    // A queue's push and pop scripts alternate just as lock and unlock do. But the key of a lock is a string or a hash.
    if (type !== 'string' && type !== 'hash' && !hasJustExpired) return undefined;
    const whenHeld = isDenied && hold.reentries > 1 ? 'monopolized' : 'held';
    return {
      key: withoutTokens(keyName(this.place.key)),
      state: this.#holder ? whenHeld : 'blocked',
      expiresInMs: hasJustExpired ? 0 : expiresInMs,
    };
  }

  #noteHeld(at: number): Hold {
    this.#hold ??= { since: at, denied: new Set(), reentries: 0, lastAt: at };
    this.#hold.lastAt = at;
    return this.#hold;
  }

  #noteFree(at: number): void {
    const outage = { from: this.#freeAt, ms: at - this.#freeAt };
    // Whoever waits for a holder that is working is not interrupted.
    if (this.#hold && !this.#holder && !this.#wasReleased && this.isOverdue(at))
      for (const program of this.#hold.denied) this.#outages.set(program, outage);
    this.#freeAt = at;
    this.#hold = undefined;
    this.#holder = undefined;
    this.#awaitsRelease = false;
  }
}
