import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, Failure, nothingChanged, throwIfCancelled } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseInfo } from '../../core/model/parse/info';
import { type Text, text } from '../../core/model/text';
import { poll, rest } from '../../core/wait';
import type { FailoverNode } from '../nodes/node-handle';
import { type Pausing, pauseWrites, type WritePause } from '../nodes/pause-writes';
import { positionIn } from '../start-stop/master-data';

/**
 * Waits until a replica has applied its master's replication stream up to an offset. Never throws.
 * @param forMs how long to wait, in ms; a replica that does not respond within this time has not caught up
 * @returns undefined when it has caught up, else what it lacks, worded for a failure's cause
 */
async function waitUntilCaughtUp(
  replica: FailoverNode,
  goal: { readonly offset: number; readonly replicationId: string },
  forMs: number,
): Promise<string | undefined> {
  const end = performance.now() + forMs;
  let last = `${replica.name} was not asked`;
  while (performance.now() < end) {
    try {
      const timeoutMs = Math.max(5, end - performance.now());
      const info = parseInfo(String(await replica.connection.run(['INFO', 'replication'], timeoutMs)));
      const isLinked = info.get('role') === 'slave' && info.get('master_link_status') === 'up';
      const offset = Number(info.get('slave_repl_offset') ?? 0);
      if (isLinked && positionIn(info).replicationId === goal.replicationId && offset >= goal.offset)
        return undefined;
      last = isLinked
        ? `${replica.name} lacks ${goal.offset - offset} bytes`
        : `${replica.name}: its link to the master is down`;
    } catch (error) {
      last = `${replica.name}: ${errorMessage(error)}`;
    }
    await sleep(1);
  }
  return last;
}

/** How long a replica may take to get close to its master while clients keep writing, in ms. */
const NEAR_MS = 8000;

/**
 * Waits, while clients keep writing, until the replica needs at most `withinMs` to reach the master's current offset.
 * Only then is it worth pausing writes.
 * @throws Failure saying what the replica lacks; Cancelled
 */
export async function waitUntilNear(
  master: FailoverNode,
  replica: FailoverNode,
  withinMs: number,
  signal: AbortSignal,
): Promise<void> {
  const catchUp = async (): Promise<string | undefined> => {
    throwIfCancelled(signal);
    const goal = positionIn(parseInfo(String(await master.connection.run(['INFO', 'replication']))));
    return waitUntilCaughtUp(replica, goal, withinMs);
  };
  const lacks = await poll(catchUp, (found) => found === undefined, { timeoutMs: NEAR_MS, everyMs: 50 });
  if (lacks === undefined) return;
  throw stillMaster(
    master,
    text('{0} cannot take over: it cannot keep up with {1}', replica.name, master.name),
    lacks,
  );
}

/** How often to try again when the replica did not catch up in time. */
const TRIES = 5;

/** How long clients can write between two attempts, in ms. */
const PAUSE_BETWEEN_MS = 250;

/**
 * Pauses writes on the master and waits until the replica has caught up. If that takes longer than `withinMs`, writes
 * are resumed and it is tried again a little later, so that writers never wait long in vain.
 * @returns the pause, with the replica in sync; the caller releases it
 * @throws Failure, Cancelled, and connection errors; writes have been resumed by then
 */
export async function pauseUntilSynced(
  master: FailoverNode,
  replica: FailoverNode,
  how: Pausing,
  withinMs: number,
  signal: AbortSignal,
  log: Log,
): Promise<WritePause> {
  for (let attempt = 1; ; attempt++) {
    await waitUntilNear(master, replica, withinMs / 2, signal);
    const pause = await pauseWrites(master, how, log);
    const lacks = await waitUntilCaughtUp(replica, pause, withinMs);
    if (lacks === undefined && !signal.aborted) return pause;
    await pause.release();
    throwIfCancelled(signal);
    log.info(`paused writes for ${withinMs} ms without success: ${lacks}`);
    if (attempt >= TRIES) {
      const what = text('{0} did not catch up within {1} ms, so it was not promoted', replica.name, withinMs);
      throw stillMaster(master, what, lacks);
    }
    await rest(PAUSE_BETWEEN_MS, signal);
  }
}

export const stillMaster = (
  master: FailoverNode,
  what: Text,
  why: string | undefined,
  cause?: unknown,
): Failure =>
  new Failure(what, {
    why,
    next: nothingChanged(text('{0} is still the master.', master.name)),
    remedies: ['retry', 'showLog'],
    cause,
  });
