import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, throwIfCancelled, withNothingChanged } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseInfo } from '../../core/model/parse/info';
import { type Text, text } from '../../core/model/text';
import { cancelableDelay, poll } from '../../core/wait';
import { streamPositionFromInfo } from '../nodes/master-data';
import type { FailoverNode } from '../nodes/node-handle';
import { pauseWrites, type WritePause, type WritePauseStrategy } from '../write-pause/pause-writes';

/**
 * Waits until a replica has applied its master's replication stream up to an offset.
 * @param waitMs how long to wait; a replica that does not respond within this time has not caught up
 * @returns undefined when it has caught up, else what it lacks, worded for a failure's cause
 */
async function waitUntilCaughtUp(
  replica: FailoverNode,
  targetPosition: { readonly offset: number; readonly replicationId: string },
  waitMs: number,
): Promise<string | undefined> {
  const deadline = performance.now() + waitMs;
  let lastReason = `${replica.name} was not asked`;
  while (performance.now() < deadline) {
    try {
      const timeoutMs = Math.max(5, deadline - performance.now());
      const info = parseInfo(String(await replica.connection.run(['INFO', 'replication'], timeoutMs)));
      const isLinked = info.get('role') === 'slave' && info.get('master_link_status') === 'up';
      const offset = Number(info.get('slave_repl_offset') ?? 0);
      if (
        isLinked &&
        streamPositionFromInfo(info).replicationId === targetPosition.replicationId &&
        offset >= targetPosition.offset
      )
        return undefined;
      lastReason = isLinked
        ? `${replica.name} lacks ${targetPosition.offset - offset} bytes`
        : `${replica.name}: its link to the master is down`;
    } catch (error) {
      lastReason = `${replica.name}: ${errorMessage(error)}`;
    }
    await sleep(1);
  }
  return lastReason;
}

/** How long a replica may take to get close to its master while clients keep writing. */
const NEARLY_SYNCED_TIMEOUT_MS = 8000;

/**
 * Waits, while clients keep writing, until the replica needs at most `catchUpTimeoutMs` to reach the master's current
 * offset. Only then is it worth pausing writes.
 * @throws Failure saying what the replica lacks; Cancelled
 */
export async function waitUntilNearlySynced(
  master: FailoverNode,
  replica: FailoverNode,
  catchUpTimeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const catchUp = async (): Promise<string | undefined> => {
    throwIfCancelled(signal);
    const goal = streamPositionFromInfo(
      parseInfo(String(await master.connection.run(['INFO', 'replication']))),
    );
    return waitUntilCaughtUp(replica, goal, catchUpTimeoutMs);
  };
  const lagReason = await poll(catchUp, (reason) => reason === undefined, {
    timeoutMs: NEARLY_SYNCED_TIMEOUT_MS,
    intervalMs: 50,
  });
  if (lagReason === undefined) return;
  throw masterUnchangedFailure(
    master,
    text('{0} cannot take over: it cannot keep up with {1}', replica.name, master.name),
    lagReason,
  );
}

const MAX_PAUSE_ATTEMPTS = 5;

/** Clients can write during this delay between two attempts. */
const PAUSE_RETRY_DELAY_MS = 250;

/**
 * Pauses writes on the master and waits until the replica has caught up. If that takes longer than `catchUpTimeoutMs`,
 * writes are resumed and it is tried again a little later, so that writers never wait long in vain.
 * @returns the pause, with the replica in sync; the caller releases it
 * @throws Failure, Cancelled, and connection errors; writes have been resumed by then
 */
export async function pauseUntilSynced(
  master: FailoverNode,
  replica: FailoverNode,
  pauseStrategy: WritePauseStrategy,
  catchUpTimeoutMs: number,
  signal: AbortSignal,
  log: Log,
): Promise<WritePause> {
  for (let attempt = 1; ; attempt++) {
    await waitUntilNearlySynced(master, replica, catchUpTimeoutMs / 2, signal);
    const pause = await pauseWrites(master, pauseStrategy, log);
    let lagReason: string | undefined;
    let keepsPause = false;
    try {
      lagReason = await waitUntilCaughtUp(replica, pause, catchUpTimeoutMs);
      keepsPause = lagReason === undefined && !signal.aborted;
      if (keepsPause) return pause;
    } finally {
      if (!keepsPause) await pause.release();
    }
    throwIfCancelled(signal);
    log.info(`paused writes for ${catchUpTimeoutMs} ms without success: ${lagReason}`);
    if (attempt >= MAX_PAUSE_ATTEMPTS) {
      const what = text(
        '{0} did not catch up within {1} ms, so it was not promoted',
        replica.name,
        catchUpTimeoutMs,
      );
      throw masterUnchangedFailure(master, what, lagReason);
    }
    await cancelableDelay(PAUSE_RETRY_DELAY_MS, signal);
  }
}

export const masterUnchangedFailure = (
  master: FailoverNode,
  what: Text,
  why: string | undefined,
  cause?: unknown,
): Failure =>
  new Failure(what, {
    why,
    next: withNothingChanged(text('{0} is still the master.', master.name)),
    remedies: ['retry', 'showLog'],
    cause,
  });
