import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, existing, Failure } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { parseInfo } from '../../core/model/parse/info';
import { text } from '../../core/model/text';
import type { NodeControl } from '../../core/monitor/roles';
import { ServerError } from '../../core/redis/reply';
import {
  type PauseMethod,
  pauseCommands,
  REFUSING_WRITES,
  RELEASE,
  WRITE_PAUSE_MS,
} from '../failover/failover-plan';
import { changeSettings } from '../temporary-changes/note-changes';
import type { FailoverNode } from './node-handle';

/** Resuming writes must not fail, so it is tried this often, at this interval. */
const RELEASE_TRIES = 20;

const RELEASE_EVERY_MS = 100;

/** A pause of the writes on a master. It lasts until released, or until it expires. */
export interface WritePause {
  /** When the pause began (performance.now(), ms). */
  readonly since: number;
  /** When the pause may expire (performance.now(), ms). Counted from before the request, so it is never too late. */
  readonly until: number;
  /** The master's replication offset after writes stopped, in bytes. */
  readonly offset: number;
  readonly replicationId: string;
  /**
   * Resumes writes; harmless when they are not paused. Never throws: if it fails, the pause expires by itself or the
   * failure is logged.
   */
  release(): Promise<void>;
}

type PausedMaster = Pick<FailoverNode, 'name' | 'connection'>;

/** How to hold a master's writes: with CLIENT PAUSE, or with a function that makes it refuse them for a while. */
export type Pausing = Exclude<PauseMethod, 'refuse'> | (() => Promise<AsyncDisposable>);

export function pausingOf(monitor: NodeControl, nodeId: string, how: PauseMethod): Pausing {
  if (how !== 'refuse') return how;
  return () => changeSettings(monitor, [existing(monitor.store.findNode(nodeId)).node], REFUSING_WRITES);
}

/**
 * Pauses writes on a master.
 * @param ms when the pause expires by itself
 * @throws NoRoute, NoReply, ServerError; writes are then not paused, or the pause expires by itself
 */
export async function pauseWrites(
  master: PausedMaster,
  how: Pausing,
  log: Log,
  ms: number = WRITE_PAUSE_MS,
  replyMs = 500,
): Promise<WritePause> {
  const refusal = typeof how === 'function' ? await how() : undefined;
  const since = performance.now();
  const release = async (): Promise<void> => (refusal ? refusal[Symbol.asyncDispose]() : resume(master, log));
  try {
    const commands = [...(how === 'pause' ? pauseCommands(how, ms) : []), ['INFO', 'replication']];
    const replies = await master.connection.runAll(commands, replyMs);
    const info = parseInfo(String(replies.at(-1)));
    // The snapshot behind the plan may be a second old.
    if (info.get('role') !== 'master') throw new Failure(text('{0} is no longer the master', master.name));
    return {
      since,
      until: how === 'pause' ? since + ms : Number.POSITIVE_INFINITY,
      offset: Number(info.get('master_repl_offset')),
      replicationId: info.get('master_replid') ?? '',
      release,
    };
  } catch (error) {
    await release();
    throw error;
  }
}

async function resume(master: PausedMaster, log: Log): Promise<void> {
  for (let i = 0; i < RELEASE_TRIES; i++) {
    try {
      const replies = await master.connection.batch([RELEASE], 500);
      for (const reply of replies)
        if (reply instanceof ServerError) log.warn(`${master.name}: ${reply.message}`);
      return;
    } catch (error) {
      log.warn(`${master.name}: writes could not be resumed: ${errorMessage(error)}`);
      await sleep(RELEASE_EVERY_MS);
    }
  }
}
