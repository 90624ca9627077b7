import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../core/model/failure';
import type { Login } from '../../core/model/secrets';
import { text } from '../../core/model/text';
import { NoRouteError } from '../../core/redis/dial';
import { type BytesReply, ConnectionLostError, NoReplyError, ServerError } from '../../core/redis/reply';
import { retryableFailure } from '../nodes/server-errors';
import type { MigrateCommandPool } from './migrate-connections';
import type { MigrationNode } from './migration-node';
import { classifyMigrateError } from './plans/migration-method';
import { remainingKeysCommand, type UnconfirmedKeys } from './unconfirmed-keys';

/** How long a source may wait for a silent target. It serves no clients in the meantime. */
const TARGET_TIMEOUT_MS = 500;

/** A big value is sent and restored in one piece, so the source has to wait longer. */
const BIG_KEY_TARGET_TIMEOUT_MS = 20_000;

/** Added to the time that the source waits for the replies of the target. */
const MIGRATE_REPLY_GRACE_MS = 15_000;

/** Source and target of the keys of one slot, with everything needed to move them. */
export interface KeyTransfer {
  readonly source: MigrationNode;
  readonly target: MigrationNode;
  readonly slot: number;
  readonly connections: MigrateCommandPool;
  readonly circuitBreaker: CircuitBreaker;
  readonly unconfirmedKeys: UnconfirmedKeys;
  /** How the source logs in to the target; the same for all nodes. */
  readonly login: Login | undefined;
  /** Called for each key that the target had already. */
  readonly onKeyReplaced?: (slot: number) => void;
}

/**
 * Moves keys of one slot with a single MIGRATE. A key that the target already has is only replaced if the values are
 * equal: an interrupted MIGRATE may have sent it.
 * @param isBig whether this is a single key that takes long
 * @throws Failure naming the nodes, and the key if only one is affected
 */
export async function migrateKeys(
  transfer: KeyTransfer,
  keys: readonly Buffer[],
  isBig = false,
): Promise<void> {
  const { circuitBreaker: breaker, unconfirmedKeys, slot, source, target } = transfer;
  for (;;) {
    const isTrial = await breaker.waitForTurn(target).catch((error: unknown) => {
      throw sendFailure(transfer, keys, error);
    });
    let error: ServerError | undefined;
    try {
      await unconfirmedKeys.retractFromTarget(slot, source, target);
      const reply = await sendMigrate(transfer, keys, { isBigKey: isBig, isTrial });
      if (reply === 'held') continue;
      error = reply;
    } catch (cause) {
      breaker.onFailure(cause, isTrial);
      if (cause instanceof NoReplyError || cause instanceof NoRouteError) continue;
      throw cause instanceof Failure ? cause : sendFailure(transfer, keys, cause);
    }
    const outcome = classifyMigrateError(error?.message);
    if (outcome === 'passing') {
      breaker.onFailure(error, isTrial);
      continue;
    }
    breaker.onSuccess();
    const [, secondKey] = keys;
    // Retried one by one to find the key at fault. If several already existed on the target, the others have moved by
    // now.
    if (outcome !== 'done' && secondKey) for (const key of keys) await migrateKeys(transfer, [key], isBig);
    else if (outcome === 'busy') await replaceIfEqual(transfer, keys, isBig);
    else if (error) throw sendFailure(transfer, keys, error);
    return;
  }
}

/** Replaces keys that the target already has, if the values are equal. */
async function replaceIfEqual(transfer: KeyTransfer, keys: readonly Buffer[], isBig: boolean): Promise<void> {
  const { source, target } = transfer;
  for (const key of keys)
    if (!(await haveSameKeyValue(source, target, key))) throw keyConflictFailure(transfer, key);
  const error = await sendMigrate(transfer, keys, { isBigKey: isBig, isTrial: true, replace: true });
  if (error instanceof ServerError) throw sendFailure(transfer, keys, error);
  transfer.onKeyReplaced?.(transfer.slot);
}

interface MigrateOptions {
  readonly isBigKey: boolean;
  /** Whether this call tests a target that has not been responding. */
  readonly isTrial: boolean;
  readonly replace?: boolean;
}

/**
 * @returns the source's error; undefined on success; `held` when the call was not made because the target is not
 *   responding
 */
async function sendMigrate(
  { target, connections, circuitBreaker: breaker, login, slot, unconfirmedKeys }: KeyTransfer,
  keys: readonly Buffer[],
  { isBigKey: isBig, isTrial, replace = false }: MigrateOptions,
): Promise<ServerError | 'held' | undefined> {
  const targetTimeoutMs = isBig ? BIG_KEY_TARGET_TIMEOUT_MS : TARGET_TIMEOUT_MS;
  const options = [...(replace ? ['REPLACE'] : []), ...migrateAuthArgs(login)];
  const targetArgs = [target.address, String(target.port), '', '0', String(targetTimeoutMs)];
  const replies = await connections.call({
    commands: [['MIGRATE', ...targetArgs, ...options, 'KEYS', ...keys], remainingKeysCommand(keys)],
    keyCount: keys.length,
    timeoutMs: MIGRATE_REPLY_GRACE_MS + 2 * targetTimeoutMs,
    shouldSkip: () => !isTrial && breaker.isOpen,
  });
  if (!replies) return 'held';
  const [reply, remainingKeysReply] = replies;
  if (!(reply instanceof ServerError)) return undefined;
  if (reply.code === 'IOERR') unconfirmedKeys.record(slot, target, remainingKeysReply);
  return reply;
}

/** A key has different values on two nodes. Only the user knows which one is right. */
export class KeyConflictFailure extends Failure {}

export function keyConflictFailure(
  { source, target }: Pick<KeyTransfer, 'source' | 'target'>,
  key: Buffer,
): KeyConflictFailure {
  return new KeyConflictFailure(
    text('Key {0} has different values on {1} and {2}', formatKeyForMessage(key), source.name, target.name),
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

function sendFailure(
  { source, target, slot }: Pick<KeyTransfer, 'source' | 'target' | 'slot'>,
  keys: readonly Buffer[],
  error: unknown,
): Failure {
  const [key, ...otherKeys] = keys;
  return retryableFailure(
    key && otherKeys.length === 0
      ? text(
          '{0} could not send key {1} of slot {2} to {3}',
          source.name,
          formatKeyForMessage(key),
          slot,
          target.name,
        )
      : text('{0} could not send keys of slot {1} to {2}', source.name, slot, target.name),
    error,
  );
}

/** A source that waits for a silent target serves no clients, so it pauses before trying again. */
const RETRY_DELAY_MS = 400;

/** How many failed trials end the migration when the target responds to us but not to the source. */
const MAX_TRIALS = 4;

/** How long a target may be unreachable before the migration ends. */
const UNREACHABLE_TIMEOUT_MS = 4000;

/** A silent target may recover: its machine was asleep, it is loading its data, or it has lost the other nodes. */
const RECOVERY_TIMEOUT_MS = 20_000;

/** The timeout is long, because the reply arrives as soon as the target recovers. */
const PING_TIMEOUT_MS = 5000;

const PING_TOLERANCE_MS = 100;

const POLL_INTERVAL_MS = 20;

/**
 * Tracks whether keys currently get from a source to a target. After a failed call, only one call at a time is tried
 * again, once the target responds to us, while the others wait: each trial may block the source for half a second.
 */
export class CircuitBreaker {
  #openSince: number | undefined;
  #isTrialRunning = false;
  #failedTrialCount = 0;
  #finalFailure: { readonly why: unknown } | undefined;

  /** Whether the last call failed, so that others have to wait. */
  get isOpen(): boolean {
    return this.#openSince !== undefined;
  }

  /**
   * Waits until a call is worth making.
   * @returns whether it is a trial
   * @throws the cause when the target has failed for too long
   */
  async waitForTurn({ controlConnection }: MigrationNode): Promise<boolean> {
    while (this.#openSince !== undefined) {
      if (this.#finalFailure) throw this.#finalFailure.why;
      if (this.#isTrialRunning) {
        await sleep(POLL_INTERVAL_MS);
        continue;
      }
      this.#isTrialRunning = true;
      await sleep(RETRY_DELAY_MS);
      try {
        const sentAt = performance.now();
        await controlConnection.run(['PING'], PING_TIMEOUT_MS);
        // The target kept us waiting too, so the trials so far say nothing about the network path from the source.
        if (performance.now() - sentAt > PING_TOLERANCE_MS) this.#failedTrialCount = 0;
        return true;
      } catch (error) {
        this.#isTrialRunning = false;
        const isGone = error instanceof NoRouteError || error instanceof ConnectionLostError;
        this.#giveUpAfter(isGone ? UNREACHABLE_TIMEOUT_MS : RECOVERY_TIMEOUT_MS, error);
      }
    }
    return false;
  }

  /** A call reached the target, even if it failed for another reason. */
  onSuccess(): void {
    this.#openSince = undefined;
    this.#isTrialRunning = false;
    this.#failedTrialCount = 0;
  }

  onFailure(why: unknown, wasTrial: boolean): void {
    this.#openSince ??= performance.now();
    if (!wasTrial) return;
    this.#isTrialRunning = false;
    // A rejection by the target does not block the source.
    if (!(why instanceof ServerError) || why.code === 'IOERR') this.#failedTrialCount++;
    this.#giveUpAfter(this.#failedTrialCount < MAX_TRIALS ? RECOVERY_TIMEOUT_MS : 0, why);
  }

  #giveUpAfter(timeoutMs: number, why: unknown): void {
    if (performance.now() - (this.#openSince ?? 0) >= timeoutMs) this.#finalFailure = { why };
  }
}

/** The server reads the whole value to compute its digest. */
const DIGEST_TIMEOUT_MS = 20_000;

/**
 * Whether two nodes have the same value for a key. Uses DEBUG DIGEST-VALUE, which is equal for equal values of every
 * type. Where that is forbidden, DUMP is compared, which may differ for equal sets and hashes; they then count as
 * different. The target must be importing the slot.
 * @throws Failure when a node does not respond
 */
export async function haveSameKeyValue(
  source: MigrationNode,
  target: MigrationNode,
  key: Buffer,
): Promise<boolean> {
  try {
    const [sourceDigest, targetDigest] = await Promise.all([
      readDigest(source, key),
      readDigest(target, key),
    ]);
    if (sourceDigest && targetDigest) return sourceDigest.equals(targetDigest);
    const [[sourceDump], [, targetDump]] = await Promise.all([
      source.controlConnection.runAllSettledAsBytes([['DUMP', key]], DIGEST_TIMEOUT_MS),
      target.controlConnection.runAllSettledAsBytes([['ASKING'], ['DUMP', key]], DIGEST_TIMEOUT_MS),
    ]);
    return Buffer.isBuffer(sourceDump) && Buffer.isBuffer(targetDump) && sourceDump.equals(targetDump);
  } catch (error) {
    throw retryableFailure(
      text(
        'The values of key {2} on {0} and {1} could not be compared',
        source.name,
        target.name,
        formatKeyForMessage(key),
      ),
      error,
    );
  }
}

/** Undefined when the server forbids it: `enable-debug-command local` only allows clients on the server's machine. */
async function readDigest(node: MigrationNode, key: Buffer): Promise<Buffer | undefined> {
  if (!node.localConnection) return undefined;
  const [reply] = await node.localConnection
    .runAllSettledAsBytes([['DEBUG', 'DIGEST-VALUE', key]], DIGEST_TIMEOUT_MS)
    // An unreachable engine says nothing about the value: DUMP then decides, or fails with its own error.
    .catch((): [undefined] => [undefined]);
  const value: BytesReply | ServerError | undefined = Array.isArray(reply) ? reply[0] : undefined;
  return Buffer.isBuffer(value) ? value : undefined;
}

/** The MIGRATE arguments with which the source logs in to the target. */
export function migrateAuthArgs(login: Login | undefined): string[] {
  if (!login) return [];
  return login.user === undefined ? ['AUTH', login.password] : ['AUTH2', login.user, login.password];
}

const MAX_PRINTED_KEY_LENGTH = 80;

/** A key as readable text: special characters are escaped, and long keys are shortened. */
export function formatKeyForMessage(key: Buffer): string {
  const escaped = JSON.stringify(key.toString('utf8')).slice(1, -1);
  return escaped.length > MAX_PRINTED_KEY_LENGTH ? `${escaped.slice(0, MAX_PRINTED_KEY_LENGTH)}…` : escaped;
}
