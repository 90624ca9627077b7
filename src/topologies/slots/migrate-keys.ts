import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import { text } from '../../core/model/text';
import { NoRoute } from '../../core/redis/dial';
import { type BytesReply, ConnectionLost, NoReply, ServerError } from '../../core/redis/reply';
import { retryable } from '../nodes/node-handle';
import { askWhatIsLeft, type KeysInDoubt } from './keys-in-doubt';
import type { MigrateConnections } from './migrate-connections';
import type { MigrationNode } from './migration-node';
import { migrateOutcome } from './plans/migration-method';

/** How long a source may wait for a silent target, in ms. It serves no clients in the meantime. */
const SILENCE_MS = 500;

/** The same for a big value, which is sent and restored in one piece. */
const BIG_SILENCE_MS = 20_000;

/** Added to the time that the source waits for the replies of the target. In ms. */
const MIGRATE_MS = 15_000;

/** Source and target of the keys of one slot, with everything needed to move them. */
export interface KeyTransfer {
  readonly source: MigrationNode;
  readonly target: MigrationNode;
  readonly slot: number;
  readonly connections: MigrateConnections;
  readonly breaker: CircuitBreaker;
  readonly doubts: KeysInDoubt;
  /** How the source logs in to the target; the same for all nodes. */
  readonly login: Login | undefined;
  /** Called for each key that the target had already. */
  readonly onReplaced?: (slot: number) => void;
}

/**
 * Moves keys of one slot with a single MIGRATE. A key that the target already has is only replaced if the values are
 * equal: an interrupted MIGRATE may have sent it.
 * @param big whether this is a single key that takes long
 * @throws Failure naming the nodes, and the key if only one is affected
 */
export async function migrateKeys(
  transfer: KeyTransfer,
  keys: readonly Buffer[],
  big = false,
): Promise<void> {
  const { breaker, doubts, slot, source, target } = transfer;
  for (;;) {
    const isTrial = await breaker.clear(target).catch((error: unknown) => {
      throw refused(transfer, keys, error);
    });
    let error: ServerError | undefined;
    try {
      await doubts.settle(slot, source, target);
      const reply = await migrate(transfer, keys, { big, isTrial });
      if (reply === 'held') continue;
      error = reply;
    } catch (cause) {
      breaker.bad(cause, isTrial);
      if (cause instanceof NoReply || cause instanceof NoRoute) continue;
      throw cause instanceof Failure ? cause : refused(transfer, keys, cause);
    }
    const outcome = migrateOutcome(error?.message);
    if (outcome === 'passing') {
      breaker.bad(error, isTrial);
      continue;
    }
    breaker.good();
    const [, more] = keys;
    // Retried one by one to find the key at fault. If several already existed on the target, the others have moved by
    // now.
    if (outcome !== 'done' && more) for (const key of keys) await migrateKeys(transfer, [key], big);
    else if (outcome === 'busy') await replaceSame(transfer, keys, big);
    else if (error) throw refused(transfer, keys, error);
    return;
  }
}

/** Replaces keys that the target already has, if the values are equal. */
async function replaceSame(transfer: KeyTransfer, keys: readonly Buffer[], big: boolean): Promise<void> {
  const { source, target } = transfer;
  for (const key of keys) if (!(await sameValue(source, target, key))) throw differs(transfer, key);
  const error = await migrate(transfer, keys, { big, isTrial: true, replace: true });
  if (error instanceof ServerError) throw refused(transfer, keys, error);
  transfer.onReplaced?.(transfer.slot);
}

interface MigrateOptions {
  readonly big: boolean;
  /** Whether this call tests a target that has not been responding. */
  readonly isTrial: boolean;
  readonly replace?: boolean;
}

/**
 * @returns the source's error; undefined on success; `held` when the call was not made because the target is not
 *   responding
 */
async function migrate(
  { target, connections, breaker, login, slot, doubts }: KeyTransfer,
  keys: readonly Buffer[],
  { big, isTrial, replace = false }: MigrateOptions,
): Promise<ServerError | 'held' | undefined> {
  const silenceMs = big ? BIG_SILENCE_MS : SILENCE_MS;
  const options = [...(replace ? ['REPLACE'] : []), ...migrateAuth(login)];
  const way = [target.address, String(target.port), '', '0', String(silenceMs)];
  const replies = await connections.call({
    commands: [['MIGRATE', ...way, ...options, 'KEYS', ...keys], askWhatIsLeft(keys)],
    keys: keys.length,
    withinMs: MIGRATE_MS + 2 * silenceMs,
    isHeld: () => !isTrial && breaker.isOpen,
  });
  if (!replies) return 'held';
  const [reply, left] = replies;
  if (!(reply instanceof ServerError)) return undefined;
  if (reply.code === 'IOERR') doubts.note(slot, target, left);
  return reply;
}

/** A key has different values on two nodes. Only the user knows which one is right. */
export class KeyConflict extends Failure {}

export function differs(
  { source, target }: Pick<KeyTransfer, 'source' | 'target'>,
  key: Buffer,
): KeyConflict {
  return new KeyConflict(
    text('Key {0} has different values on {1} and {2}', printableKey(key), source.name, target.name),
    {
      next: text(
        'Clients see the value that is on {0}. To keep it, send ASKING and then DEL for the key to {1}, over one connection. Without ASKING, the DEL is redirected and deletes the value on {0}. To keep the value on {1} instead, send DEL to {0}. Then continue.',
        source.name,
        target.name,
      ),
      remedies: ['openDashboard', 'showLog'],
    },
  );
}

function refused(
  { source, target, slot }: Pick<KeyTransfer, 'source' | 'target' | 'slot'>,
  keys: readonly Buffer[],
  error: unknown,
): Failure {
  const [key, ...more] = keys;
  return retryable(
    key && more.length === 0
      ? text(
          '{0} could not send key {1} of slot {2} to {3}',
          source.name,
          printableKey(key),
          slot,
          target.name,
        )
      : text('{0} could not send keys of slot {1} to {2}', source.name, slot, target.name),
    error,
  );
}

/** A source that waits for a silent target serves no clients, so it pauses before trying again. In ms. */
const PAUSE_MS = 400;

/** How many failed trials end the migration when the target responds to us but not to the source. */
const MAX_TRIALS = 4;

/** How long a target may be unreachable before the migration ends, in ms. */
const GONE_MS = 4000;

/**
 * A silent target may recover: its machine was asleep, it is loading its data, or it has lost the other nodes. In ms.
 */
const PATIENCE_MS = 20_000;

/** Long, because the reply arrives as soon as the target recovers. In ms. */
const PING_MS = 5000;

const STALLED_MS = 100;

const LOOK_MS = 20;

/**
 * Tracks whether keys currently get from a source to a target. After a failed call, only one call at a time is tried
 * again, once the target responds to us, while the others wait: each trial may block the source for half a second.
 */
export class CircuitBreaker {
  #openSince: number | undefined;
  #isTrying = false;
  #trials = 0;
  #givenUp: { readonly why: unknown } | undefined;

  /** Whether the last call failed, so that others have to wait. */
  get isOpen(): boolean {
    return this.#openSince !== undefined;
  }

  /**
   * Waits until a call is worth making.
   * @returns whether it is a trial
   * @throws the cause when the target has failed for too long
   */
  async clear({ control }: MigrationNode): Promise<boolean> {
    while (this.#openSince !== undefined) {
      if (this.#givenUp) throw this.#givenUp.why;
      if (this.#isTrying) {
        await sleep(LOOK_MS);
        continue;
      }
      this.#isTrying = true;
      await sleep(PAUSE_MS);
      try {
        const askedAt = performance.now();
        await control.run(['PING'], PING_MS);
        // It kept us waiting too, so the trials so far say nothing about the way from the source.
        if (performance.now() - askedAt > STALLED_MS) this.#trials = 0;
        return true;
      } catch (error) {
        this.#isTrying = false;
        const isGone = error instanceof NoRoute || error instanceof ConnectionLost;
        this.#giveUpAfter(isGone ? GONE_MS : PATIENCE_MS, error);
      }
    }
    return false;
  }

  /** A call reached the target, even if it failed for another reason. */
  good(): void {
    this.#openSince = undefined;
    this.#isTrying = false;
    this.#trials = 0;
  }

  bad(why: unknown, wasTrial: boolean): void {
    this.#openSince ??= performance.now();
    if (!wasTrial) return;
    this.#isTrying = false;
    // A rejection by the target does not block the source.
    if (!(why instanceof ServerError) || why.code === 'IOERR') this.#trials++;
    this.#giveUpAfter(this.#trials < MAX_TRIALS ? PATIENCE_MS : 0, why);
  }

  #giveUpAfter(ms: number, why: unknown): void {
    if (performance.now() - (this.#openSince ?? 0) >= ms) this.#givenUp = { why };
  }
}

/** The server reads the whole value to compute its digest. In ms. */
const DIGEST_MS = 20_000;

/**
 * Whether two nodes have the same value for a key. Uses DEBUG DIGEST-VALUE, which is equal for equal values of every
 * type. Where that is forbidden, DUMP is compared, which may differ for equal sets and hashes; they then count as
 * different. The target must be importing the slot.
 * @throws Failure when a node does not respond
 */
export async function sameValue(source: MigrationNode, target: MigrationNode, key: Buffer): Promise<boolean> {
  try {
    const [ours, theirs] = await Promise.all([digest(source, key), digest(target, key)]);
    if (ours && theirs) return ours.equals(theirs);
    const [[here], [, there]] = await Promise.all([
      source.control.batchBytes([['DUMP', key]], DIGEST_MS),
      target.control.batchBytes([['ASKING'], ['DUMP', key]], DIGEST_MS),
    ]);
    return Buffer.isBuffer(here) && Buffer.isBuffer(there) && here.equals(there);
  } catch (error) {
    throw retryable(
      text(
        'The values of key {2} on {0} and {1} could not be compared',
        source.name,
        target.name,
        printableKey(key),
      ),
      error,
    );
  }
}

/** Undefined when the server forbids it: `enable-debug-command local` only allows clients on the server's machine. */
async function digest(node: MigrationNode, key: Buffer): Promise<Buffer | undefined> {
  if (!node.inside) return undefined;
  const [reply] = await node.inside
    .batchBytes([['DEBUG', 'DIGEST-VALUE', key]], DIGEST_MS)
    // An unreachable engine says nothing about the value: DUMP then decides, or fails with its own error.
    .catch((): [undefined] => [undefined]);
  const value: BytesReply | ServerError | undefined = Array.isArray(reply) ? reply[0] : undefined;
  return Buffer.isBuffer(value) ? value : undefined;
}

/** The MIGRATE arguments with which the source logs in to the target. */
export function migrateAuth(login: Login | undefined): string[] {
  if (!login) return [];
  return login.user === undefined ? ['AUTH', login.password] : ['AUTH2', login.user, login.password];
}

const MAX_SHOWN_LENGTH = 80;

/** A key as readable text: special characters are escaped, and long keys are shortened. */
export function printableKey(key: Buffer): string {
  const escaped = JSON.stringify(key.toString('utf8')).slice(1, -1);
  return escaped.length > MAX_SHOWN_LENGTH ? `${escaped.slice(0, MAX_SHOWN_LENGTH)}…` : escaped;
}
